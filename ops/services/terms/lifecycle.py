"""Choose the current term, and close a term."""

from __future__ import annotations

from typing import NamedTuple
from uuid import uuid4

from es.errors import LogError
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.schema import CloseRequest
from ops.errors import REFUSED, OperationError
from ops.services.plans import Actor, CommandPlan, Note, ReadHistory
from ops.text.formatting import printable_text
from projections.rooms.decisions.term_admission import similar_term_reason
from projections.rooms.directory.events import CurrentTermChosen
from projections.rooms.domain.name_matching import find_similar_term
from projections.rooms.history.store import RequestHistory


class ClosingEffects(NamedTuple):
    """The numbers of allocations that closing a term ends, of their rooms, and of the proposals that it cancels."""

    allocations: int
    rooms: int
    proposals: int


def plan_current_term(
    read_history: ReadHistory, config: ClusterConfig, actor: Actor, term: str
) -> CommandPlan[CurrentTermChosen]:
    """Make a term the current one. Raises OperationError if requests could not open it."""
    role = actor.operator_role()
    try:
        has_real_rooms = {name: not each.catalog.is_sample for name, each in read_history().terms.items()}
    except (OperationError, LogError, OSError):  # this machine has no readable log
        has_real_rooms = None
    is_known = term in (has_real_rooms or ()) or term in (config.terms or ())
    if config.terms is not None and not is_known:
        message = f"{printable_text(term)} is not listed in terms; add it to aulario.toml and restart"
        raise OperationError(message, REFUSED)
    if has_real_rooms is None:
        return CommandPlan(CurrentTermChosen(term), role)
    if not is_known and (similar_term := find_similar_term(term, has_real_rooms)):
        raise OperationError(printable_text(similar_term_reason(term, similar_term)), REFUSED)
    notes = []
    values = {"term": printable_text(term)}
    if any(has_real_rooms.values()) and not has_real_rooms.get(term, config.catalog is not None):
        notes.append(Note("terms.needs_rooms", values))
    elif term not in has_real_rooms:  # a mistyped name would otherwise go unnoticed until a request had opened it
        notes.append(Note("terms.opens_on_request", values))
    return CommandPlan(CurrentTermChosen(term), role, tuple(notes))


def plan_closing(actor: Actor, term: str, transaction_id: str = "") -> CommandPlan[CloseRequest]:
    return CommandPlan(CloseRequest(transaction_id or str(uuid4()), term), actor.operator_role())


def preview_closing(history: RequestHistory, name: str) -> ClosingEffects:
    """Return what closing an open term would end."""
    term = history.terms[name]
    holders = list(history.room_occupants(term, history.seq))
    confirmed_holders = [holder for holder in holders if not holder.waits]
    return ClosingEffects(
        allocations=len({holder.row for holder in confirmed_holders}),
        rooms=term.catalog.mask(holder.position for holder in confirmed_holders).bit_count(),
        proposals=len({holder.row for holder in holders if holder.waits}),
    )
