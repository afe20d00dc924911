"""Detect requests that are probably mistakes or can never be satisfied.

These are requests that misspell a term, duplicate an allocation that the program already has, or have requirements that
no room in the catalog meets.
"""

from itertools import accumulate

from es.name_validation import TEXT_CHARS_MAX
from projections.rooms import commands
from projections.rooms.commands import DetailedReason, ReasonCode, ReasonValues, Reserve, Result
from projections.rooms.decisions.field_validation import term_reason, truncate_reason
from projections.rooms.domain.catalog import CLASSROOM, LAB, Catalog, positions_in
from projections.rooms.domain.name_matching import normalize_name, normalize_term_name
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import recorded_requirements_of
from projections.rooms.policies.best_fit import catalog_index, rooms_suitable_for
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


def find_likely_mistake(state: WriteModel, command: Reserve, term: Term | None) -> Result | None:
    """Return a refusal if the request looks like a mistake, otherwise None. `term` is None if it is not open yet."""
    if term is None:
        normalized_name = normalize_term_name(command.term)
        similar_term = next(
            (term_name for term_name in state.terms if normalize_term_name(term_name) == normalized_name), None
        )
        if similar_term is None:
            return None
        reason = f"the term (semester) {command.term} is spelled like the existing term {similar_term}"
        return _refusal(command, commands.SIMILAR_NAME, reason, similar_term)
    latest_request = _latest_request(state, command, term)
    if latest_request is None or latest_request[1] != _content(command.classrooms, command.labs, command.fit):
        return None
    reason = f"the program already has an identical request in this term: transaction {latest_request[0]}"
    return _refusal(command, commands.REPEATED, reason, latest_request[0])


def _content(classrooms: int, labs: int, requirements: Requirements | None) -> tuple[object, ...]:
    fit = requirements or ANY
    return classrooms, labs, fit.identity, 0 if classrooms or labs else fit.headcount


def _refusal(command: Reserve, code: str, reason: str, known: str) -> Result:
    return Result(command.transaction_id, commands.INVALID, code, truncate_reason(reason), known=known)


def _latest_request(state: WriteModel, command: Reserve, term: Term) -> tuple[str, tuple[object, ...]] | None:
    """Return the id and content of the program's latest request that has confirmed or held rooms, or None."""
    program = command.faculty_id, command.program_id
    latest_request, latest_seq = None, 0
    if (allocation := state.latest_allocation(term, program)) is not None:
        (_, request_id), outcome = allocation
        latest_seq = outcome.seq
        latest_request = (
            transaction_id_of(request_id),
            _content(outcome.asked_classrooms, outcome.asked_labs, outcome.fit),
        )
    for hold in state.holds.holds_in_term(term):
        reserved_event = hold.reserved
        if (reserved_event.faculty_id, reserved_event.program_id) == program and hold.seq > latest_seq:
            latest_seq = hold.seq
            latest_request = (
                transaction_id_of(hold.request_id),
                _content(
                    reserved_event.asked_classrooms, reserved_event.asked_labs, recorded_requirements_of(reserved_event)
                ),
            )
    return latest_request


def why_no_room_fits(catalog: Catalog, classrooms: int, labs: int, fit: Requirements) -> str | None:
    """Return the reason why no room, free or not, meets the requirements, or None if one does.

    The reason names the closest match. A classroom may serve as a lab (requirement A7).
    """
    index = catalog_index(catalog)
    for label in (*fit.needs, *fit.wishes):
        if normalize_name(label) not in index.labelled:
            return _unknown_label_reason(catalog, label)
    suitable_rooms = rooms_suitable_for(catalog, fit)
    if (classrooms or not labs) and not suitable_rooms & ~index.labs:
        return _unmet_requirement_reason(catalog, CLASSROOM, index.everywhere.rooms & ~index.labs, fit)
    return _unmet_requirement_reason(catalog, LAB, index.everywhere.rooms, fit) if labs and not suitable_rooms else None


def _unknown_label_reason(catalog: Catalog, label: str) -> str:
    labels = sorted({normalize_name(name): name for room in catalog.current_rooms for name in room.labels}.values())
    if not labels:
        return term_reason("no room has the label", label, "in this term; its rooms have no labels")
    # A catalog can have thousands of labels, so the reply lists only the first ones.
    listed_count = sum(chars <= TEXT_CHARS_MAX for chars in accumulate(map(len, labels)))
    values: ReasonValues = {"label": label, "labels": labels[:listed_count], "more": len(labels) - listed_count}
    text = term_reason("no room has the label", label, "in this term; there are", labels)
    return DetailedReason.of(text, ReasonCode.UNKNOWN_LABEL, values)


def _unmet_requirement_reason(catalog: Catalog, kind: str, room_mask: int, requirements: Requirements) -> str:
    labelled_rooms = rooms_suitable_for(catalog, requirements._replace(seats=0)) & room_mask
    if not labelled_rooms:
        return truncate_reason(f"no {kind} has {requirements._replace(seats=0)}")
    largest_capacity = max(catalog.rooms[position].seats for position in positions_in(labelled_rooms))
    description = f"{kind} with {requirements._replace(seats=0)}" if requirements.needs else kind
    if not largest_capacity:
        return truncate_reason(f"no {description} has {requirements.seats} seats; the room list gives no capacities")
    text = truncate_reason(f"no {description} has {requirements.seats} seats; the largest has {largest_capacity}")
    return DetailedReason.of(text, ReasonCode.TOO_FEW_SEATS, {"seats": requirements.seats, "largest": largest_capacity})
