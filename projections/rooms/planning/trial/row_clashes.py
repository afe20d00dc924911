"""Find what an import's rows clash with: their instructors' other classes, and pending requests."""

from collections import defaultdict
from collections.abc import Sequence

from projections.rooms.commands import DENIED
from projections.rooms.decisions.blocking_requests import HeldRoom, PendingRequests, suitable_rooms
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.clashes import Clash, TaughtClass, find_clashes
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import display_name
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.domain.transaction_ids import request_id_of, transaction_id_of
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.preview_results import PreviewRow, RowsByIndex, UnpairedBooking
from projections.rooms.planning.term_bookings import ImportHistory, Outcomes
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.state.outcomes import CONFIRMED, TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey


def rows_with_clashes(
    dry_run: DryRun,
    term: Term,
    rows: RowsByIndex,
    withdrawn: Sequence[UnpairedBooking],
    before: Outcomes,
    history: ImportHistory,
) -> RowsByIndex:
    """Return the decided rows that get `clashes`. `before` are the term's outcomes from before the import."""
    state = dry_run.state
    sent = {}
    for index, row in rows.items():
        is_changed_or_new = row.former or not row.seq
        if is_changed_or_new and (outcome := dry_run.outcome(row.wish)):
            sent[row.wish.key] = index, outcome
    # A list's author has seen who teaches when. A grid makes new times, so instructors without accounts count too.
    compares_names = any(outcome.fit.class_event for _, outcome in sent.values())
    if not compares_names and not any(outcome.fit.instructors for _, outcome in sent.values()):
        return {}

    def build(term: Term, key: TransactionKey, outcome: TransactionOutcome) -> TaughtClass:
        fit, program = outcome.fit, state.programs[key[0], outcome.program_id]
        name = " / ".join((display_name(program, fit), *fit.also))
        owner = "" if fit.accounts else state.owner_of(key)
        if compares_names:
            fit = fit._replace(accounts=(*fit.accounts, *fit.instructor_names))
        return TaughtClass(term.name, (key[0], transaction_id_of(key[1])), name, fit, term.calendar, owner)

    classes = {}  # by the event that confirmed or denied them
    for each in (term, *term.neighbors):
        for key, outcome in before if each is term else state.outcomes_in(each):
            is_booked = outcome.ending == CONFIRMED and not outcome.released_seq
            if is_booked or outcome.seq in (history.open_denials or ()):
                classes[outcome.seq] = build(each, key, outcome)
    denials = {classes[seq].name: classes[seq] for seq in history.open_denials or () if seq in classes}
    changes = []
    replaced = {(each.faculty_id, each.transaction_id) for each in withdrawn}
    for (faculty_id, transaction_id), (index, outcome) in sent.items():
        origin = Origin.from_stored(outcome.fit.origin)
        predecessors = [classes[seq] for seq in (outcome.seq, *(origin.replaces if origin else ())) if seq in classes]
        if outcome.fit.also:  # a cross-listed class takes the place of its denied sections
            predecessors += [denials[name] for name in rows[index].wish.names if name in denials]
        changes.append((build(term, (faculty_id, request_id_of(transaction_id)), outcome), predecessors))
        replaced.update(old.key for old in predecessors)
    by_account = defaultdict[str, list[TaughtClass]](list)
    for taught in (*(old for old in classes.values() if old.key not in replaced), *(new for new, _ in changes)):
        for account in taught.accounts:
            by_account[account].append(taught)
    updated: dict[int, PreviewRow] = {}
    for clash in _without_repeated_names(list(find_clashes(changes, by_account.__getitem__, dry_run.now.day))):
        index, _ = sent[clash.key]
        row = updated.get(index, rows[index])
        updated[index] = row._replace(clashes=(*row.clashes, clash))
    return updated


def _without_repeated_names(clashes: Sequence[Clash]) -> list[Clash]:
    """Drop the clashes that were found by an instructor's name if an account shows them too."""
    by_account = {(clash.key, clash.other) for clash in clashes if "@" in clash.account}
    return [clash for clash in clashes if "@" in clash.account or (clash.key, clash.other) not in by_account]


def rows_with_held_rooms(dry_run: DryRun, term: Term, rows: RowsByIndex) -> RowsByIndex:
    """Return the decided rows that get a `held_room`."""
    requests = PendingRequests(dry_run.state, term)
    if not requests:
        return {}
    free_rooms = FreeRooms(term)
    remaining_times = date_scope(term.calendar, dry_run.since).times
    updated = {}
    for index, row in rows.items():
        # Only the refusal of a change can tell the section's own meetings from other obstacles.
        held_room = HeldRoom.from_reason(row.result.reason)
        if held_room is None and (rooms := _missed_rooms(row, term)):
            try:
                hours = resolve_dates(row.wish.requirements, term.calendar).times
            except InvalidDates:
                continue
            held_room = requests.find_held_room(rooms, free_rooms, Times.of(hours) & remaining_times, hours)
        if held_room is not None:
            updated[index] = row._replace(held_room=held_room)
    return updated


def _missed_rooms(row: PreviewRow, term: Term) -> int:
    """Return all suitable rooms if a row is denied, or the room that it names if it cannot have that one."""
    request, catalog = row.wish, term.catalog
    is_denied = row.result.status == DENIED
    is_new = not row.is_known and not row.former
    is_displaced = is_new and request.keeps_room and row.planned != request.room
    if not (is_denied or is_displaced or row.conflict == Conflict.ROOM_UNAVAILABLE):
        return 0
    rooms = suitable_rooms(
        catalog,
        request.faculty_id,
        (request.as_sent() if is_denied else request).requirements,
        is_lab=bool(request.labs),
    )
    if is_denied:
        return rooms
    return rooms & (1 << catalog.ids.index(request.room)) if request.room in catalog.ids else 0
