"""Look up what an import needs from a term's history, to read its file and to compare it with earlier imports."""

from __future__ import annotations

from collections import Counter
from itertools import pairwise
from typing import Final

from es.replication.events import EpochStarted, InSyncChanged
from nodes.config.cluster import ClusterConfig
from nodes.imports.requests import TermDetails
from nodes.rooms.catalog_file import configured_calendars, configured_catalog
from nodes.rooms.wire.messages import Receipt
from nodes.rooms.wire.schema import ProgramRequest
from ops.terminal.time_zone import configured_zone
from ops.text.reasons import HOURS_CHANGED, IMPORT_UNDONE, MOVED_FOR_LIST, ROW_CHANGED, ROW_MISSING
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import ANY, Requirements, section_name
from projections.rooms.history.store import CONFIRMED, DENIED, NOTE, RELEASED, RESULTS, RequestHistory
from projections.rooms.planning.preview_results import ListPreview
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.planning.term_bookings import ImportHistory
from projections.rooms.queries.pending_decisions import names_of_row, open_denials

_CONFIRMED, _RELEASED = RESULTS.index(CONFIRMED), RESULTS.index(RELEASED)
_IMPORT_REASONS: Final = ROW_CHANGED, ROW_MISSING, HOURS_CHANGED, IMPORT_UNDONE


def term_details(history: RequestHistory | None, config: ClusterConfig, term: str) -> TermDetails:
    """Return a term's details from the log or, if it is not open or there is no log, from the configuration."""
    if history is None or term not in history.terms:
        return TermDetails(
            configured_calendars(config).get(term), configured_catalog(config), time_zone=configured_zone()
        )
    cross_listed, series_counts = set[str](), Counter[tuple[str, int, str, bool]]()
    for row, origin in _requests_for_row_matching(history, term).items():
        parameters = history.parameters_of(row)
        requirements = parameters.fit or ANY
        name = (origin and origin.name) or section_name(history.program_of(row), requirements.group)
        names = name, *requirements.also
        if names[1:]:
            cross_listed.update(names)
        if origin and not is_short_event(requirements):
            # A section's lab, or its tutorial in another list, is no part of the same classes.
            owner = history.requester_of(row).faculty_id, origin.list_name, parameters.classrooms > 0
            series_counts.update((name, *owner) for name in names)
    divided = frozenset(name for (name, *_), count in series_counts.items() if count > 1)
    calendar, catalog = history.terms[term].calendar_at(history.seq), history.terms[term].catalog
    return TermDetails(calendar, catalog, frozenset(cross_listed), configured_zone(), divided)


def _requests_for_row_matching(history: RequestHistory, term: str) -> dict[int, Origin | None]:
    """Return the requests that a row may stand for, with their origins. They include those that were ended by hand."""
    denials, origins = set(open_denials(history, term)), {}
    for row in range(history.row_count_until(history.terms[term].opened_seq), len(history.result)):
        parameters = history.parameters_of(row)
        if parameters.term != term or parameters.fit is None:
            continue
        is_ended_by_hand = _release_or_dismissal_reason(history, row) not in (None, *_IMPORT_REASONS)
        if history.result[row] == _CONFIRMED or row in denials or is_ended_by_hand:
            origins[row] = Origin.from_stored(parameters.fit.origin)
    replaced = {seq for origin in origins.values() if origin for seq in origin.replaces}
    return {
        row: origin
        for row, origin in origins.items()
        if history.result[row] == _CONFIRMED or history.answered[row] not in replaced
    }


def _release_or_dismissal_reason(history: RequestHistory, row: int) -> str | None:
    """Return why a request was released or its denial dismissed, or None if neither happened."""
    if history.result[row] == _RELEASED:
        return history.release_record(row).reason
    return _event_reason(history, history.dismissed[row]) if row in history.dismissed else None


def inherit_denied_row_origin(
    history: RequestHistory, number: int, faculty_id: int, request: ProgramRequest
) -> ProgramRequest:
    """Give a request that repeats the denied request `number` by hand the origin of that request's row, if it has one.

    The next import then finds the row's booking, and treats the differences as changes made by hand.
    """
    denial, requirements, origin = history.row_of(number), request.fit or ANY, None
    if denial is not None and history.result_of(denial) == DENIED:
        names = section_name(request.program, requirements.group), *requirements.also
        origin = _origin_of_unbooked_row(history, denial, (request.term, faculty_id, names))
    return request._replace(fit=request.fit and request.fit._replace(origin=origin.to_stored() if origin else ()))


def _origin_of_unbooked_row(history: RequestHistory, denial: int, section: tuple[object, ...]) -> Origin | None:
    """Return None if the denial is another section's, or if its row has left the list or has a booking by now."""
    origin, attempts = None, set[int]()
    for row in range(denial, len(history.result)):  # later imports and attempts may have replaced the denial
        if (history.term_of(row), history.requester_of(row).faculty_id, names_of_row(history, row)) != section:
            continue
        parameters = history.parameters_at(row, 0)
        own = Origin.from_stored((parameters.fit or ANY).origin)
        if own is None or (row != denial and attempts.isdisjoint(own.replaces)):
            continue
        if history.result_of(row) == CONFIRMED or _release_or_dismissal_reason(history, row) in _IMPORT_REASONS:
            return None
        origin = own._replace(room_counts=own.room_counts or (parameters.classrooms, parameters.labs))
        attempts.add(history.answered[row])
    return origin and origin._replace(replaces=tuple(sorted(attempts.union(origin.replaces))))


def read_import_history(history: RequestHistory | None, term: str) -> ImportHistory:
    """Return which of a term's requests an import withdrew or amended, and which were dismissed or moved by hand."""
    if history is None or term not in history.terms:
        return ImportHistory(amended={})
    withdrawn, dismissed, moved, amended = set[int](), set[int](), set[int](), {}
    for row in range(history.row_count_until(history.terms[term].opened_seq), len(history.result)):
        if history.result[row] == _RELEASED and history.release_record(row).reason in _IMPORT_REASONS:
            withdrawn.add(history.answered[row])
    for row, seq in history.dismissed.items():
        (withdrawn if _event_reason(history, seq) in _IMPORT_REASONS else dismissed).add(history.answered[row])
    for row in history.versions:
        parameters = history.parameters_of(row)
        has_no_origin = parameters.term == term and not (parameters.fit or ANY).origin
        if has_no_origin and (requirements := _imported_requirements(history, row)) is not None:
            amended[history.answered[row]] = requirements
        if parameters.term == term and _was_moved_by_hand(history, row):
            moved.add(history.answered[row])
    denials = {history.decided[row] for row in open_denials(history, term)}
    undone = {history.answered[row] for row in history.rows_of_term(term) if history.is_undone(row)}
    return ImportHistory(withdrawn, dismissed, amended, denials, moved, undone)


def _was_moved_by_hand(history: RequestHistory, row: int) -> bool:
    for before, after in pairwise(history.versions[row]):
        new_rooms = {room for room, _, _ in after.placements} - {room for room, _, _ in before.placements}
        if new_rooms and _event_reason(history, after.seq) not in (*_IMPORT_REASONS, MOVED_FOR_LIST):
            return True
    return False


def _event_reason(history: RequestHistory, seq: int) -> str:
    note = history.event_summary(seq)
    return "" if note is None else str(dict(note.body)["reason"])


def _imported_requirements(history: RequestHistory, row: int) -> Requirements | None:
    """Return a request's first requirements with the changes that imports made, or None if they made none."""
    imported = None
    for version in history.versions[row][1:]:
        if _event_reason(history, version.seq) in (ROW_CHANGED, IMPORT_UNDONE):
            old, new = (history.parameters_at(row, seq).fit or ANY for seq in (version.seq - 1, version.seq))
            if new.origin:  # the request has none now, so this import was undone
                continue
            changes = {name: value for name, value in new._asdict().items() if value != getattr(old, name)}
            imported = (imported or history.parameters_at(row, 0).fit or ANY)._replace(**changes)
    return imported


def sections_corrected_since_preview(history: RequestHistory, preview: ListPreview) -> list[str]:
    """Return the sections that a preview would change or release, and that someone has corrected since."""
    affected = {allocation[:2] for row in preview.changed_rows for allocation in row.former}
    affected.update(booking[:2] for booking in preview.withdrawn_bookings)
    return [
        names_of_row(history, row)[0]
        for row, versions in history.versions.items()
        if versions[-1].seq > preview.seq
        and (history.transaction_id(row), history.requester_of(row).faculty_id) in affected
    ]


def stored_receipts(history: RequestHistory, preview: ListPreview) -> dict[str, Receipt]:
    """Return, by transaction id, the receipt that a retry would get for each row that need not be sent."""
    copies, end = 1, history.seq
    while (end := history.kinds.rfind(NOTE, 0, end)) >= 0:
        note = history.event_summary(end + 1)
        if note is not None and note.type in (EpochStarted.__name__, InSyncChanged.__name__):
            copies = len(dict(note.body)["in_sync"])
            break
    return {
        row.wish.transaction_id: Receipt(history.epoch(row.seq), row.seq, history.hash_of(row.seq).hex(), copies)
        for row in preview.rows
        if 0 < row.seq <= history.seq
    }
