"""Look up what an import needs from a term's history, to read its file and to compare it with earlier imports."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from itertools import chain, starmap
from typing import Final

from es.replication.events import EpochStarted, InSyncChanged
from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from nodes.rooms.wire.messages import ProgramRequest, Receipt
from ops.config.catalog_file import configured_catalog
from ops.config.time_zone import configured_zone, current_moment
from ops.lists.list_options import BookedPart, ListedBooking, TermDetails
from ops.services.imports.booked_rooms import find_booked_rooms
from ops.services.imports.continuation import continuable_imports
from ops.services.imports.default_rooms import find_room_records
from ops.services.imports.edit_history import (
    awaits_division,
    is_answer_void,
    is_by_import,
    is_edited_replacement,
    reassigned_dates,
)
from ops.services.imports.room_history import read_requested_rooms, read_room_sources
from ops.services.imports.unseated_meetings import read_unseated_meetings
from ops.services.outside_accounts import university_domains
from ops.text.reasons import HOURS_CHANGED, IMPORT_UNDONE, ROW_CHANGED, ROW_MISSING
from projections.rooms.commands import Reserve
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.origin import Origin, origin_of_answer
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import ANY, NamedTexts, Requirements, section_name
from projections.rooms.domain.series import occurrence_of
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.events import OVER_CAPACITY
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.matching.row_instructors import RowInstructors
from projections.rooms.planning.preview_results import ListPreview
from projections.rooms.planning.term_bookings import ImportHistory
from projections.rooms.queries.pending_decisions import open_denials
from projections.rooms.queries.room_lookup import find_former_names
from projections.rooms.queries.undo import state_in_current_term

_IMPORT_REASONS: Final = ROW_CHANGED, ROW_MISSING, HOURS_CHANGED, IMPORT_UNDONE


def term_details(
    history: RequestHistory, config: ClusterConfig | None, term: str, list_name: str | None = ""
) -> TermDetails:
    """Return a term's details from the log or, if it is not open, from the configuration.

    If `list_name` is None, the list is unknown, and `listed_bookings` has the bookings of all lists.
    """
    if term not in history.terms:
        assert config is not None
        return TermDetails(
            configured_calendars(config).get(term),
            configured_catalog(config),
            time_zone=configured_zone(),
            account_domains=university_domains(config),
        )
    cross_listed = defaultdict[str, frozenset[int]](frozenset)
    sections_to_divide = set[str]()
    listed_bookings = defaultdict[tuple[int, str], list[ListedBooking]](list)
    origins = defaultdict[tuple[int, str], list[tuple[Booking, Origin]]](list)
    timed_programs = set[tuple[int, str]]()
    sections = set[tuple[int, str]]()
    listed_sections = set[tuple[int, str]]()
    booked_faculty_ids = set() if list_name else _faculties_without_origins(history, term)
    other_lists = defaultdict[str, set[tuple[str, Hours]]](set)
    requests = _requests_for_row_matching(history, term)
    for booking, origin in requests.items():
        requirements = booking.requirements
        name = (origin and origin.name) or section_name(booking.program, requirements.group)
        names = name, *requirements.also
        sections.update((booking.faculty_id, name) for name in names)
        # An exam from a list of its own is no part of its section, unlike a single date in the list of classes.
        if origin and (origin.is_beside_classes or origin.meanings or not is_short_event(requirements)):
            for name in names:
                origins[booking.faculty_id, name].append((booking, origin))
        if _release_or_dismissal_reason(booking) == ROW_MISSING:  # it only keeps a returning lab apart from its lecture
            continue
        listed_sections.update((booking.faculty_id, name) for name in names)
        if origin and origin.list_name == (list_name or ""):
            booked_faculty_ids.add(booking.faculty_id)
        if origin and origin.list_name != list_name:
            course = names[0].removesuffix(f" {requirements.group}")
            other_lists[origin.list_name].update((each, origin.times.hours) for each in (*names, course))
        if origin and requirements.hours:
            timed_programs.add((booking.faculty_id, booking.sent_program))
            if origin.name:  # a later list may have renamed the course
                timed_programs.add((booking.faculty_id, origin.name.removesuffix(f" {requirements.group}")))
        if names[1:] and awaits_division(booking):
            sections_to_divide.update(names)
        elif names[1:]:
            for name in names:
                cross_listed[name] |= {booking.number}
        if origin and list_name in (None, origin.list_name):
            listed = ListedBooking(origin.times.hours, is_short_event(origin.times), origin.has_kept_rooms)
            faculty_ids = [faculty_id for faculty_id, _ in origin.members] or [booking.faculty_id]
            for section in zip(faculty_ids, names, strict=False):
                listed_bookings[section].append(listed)
    parts = {section: list(starmap(_booked_part, pairs)) for section, pairs in origins.items() if len(pairs) > 1}
    calendar = history.terms[term].calendar_at(history.seq)
    catalog = history.terms[term].catalog
    renamed_rooms = find_former_names(history, term)
    return TermDetails(
        calendar,
        catalog,
        dict(cross_listed),
        configured_zone(),
        dict(listed_bookings),
        parts,
        university_domains(config),
        frozenset(timed_programs),
        frozenset(sections),
        frozenset(listed_sections),
        frozenset(booked_faculty_ids),
        booked_rooms=find_booked_rooms(requests, renamed_rooms),
        room_records=find_room_records(requests, list_name),
        stored_names=frozenset(chain(sections, _further_names(history, term, requests))),
        other_lists=dict(other_lists),
        sections_to_divide=frozenset(sections_to_divide),
        renamed_rooms=renamed_rooms,
    )


def _further_names(
    history: RequestHistory, term: str, requests: Mapping[Booking, Origin | None]
) -> Iterator[tuple[int, str]]:
    for booking, origin in requests.items():
        if origin and origin.members:
            faculty_ids = [faculty_id for faculty_id, _ in origin.members[1:]]
            yield from zip(faculty_ids, booking.requirements.also, strict=False)
    for booking in history.bookings(term):
        if not booking.parameters.fit and _release_or_dismissal_reason(booking) != IMPORT_UNDONE:
            yield booking.faculty_id, booking.program


def _faculties_without_origins(history: RequestHistory, term: str) -> set[int]:
    """Return the faculties of plain rows without times, and of imports by releases that recorded no origin."""
    faculty_ids = set()
    for booking in history.bookings(term, [CONFIRMED]):
        if not booking.requirements.has_list_row:
            attribution = history.attribution(booking.number)
            if attribution is None or attribution.import_id:
                faculty_ids.add(booking.faculty_id)
    return faculty_ids


def _booked_part(booking: Booking, origin: Origin) -> BookedPart:
    values = {
        "rooms": origin.room_counts or booking.listed_room_counts,
        "dates": origin.times._replace(hours=()),
        "needs": origin.needs,
        "seats": origin.seats,
    }
    return BookedPart(Times.of(origin.times.hours), tuple(values.items()), bool(origin.meanings))


def _requests_for_row_matching(history: RequestHistory, term: str) -> dict[Booking, Origin | None]:
    """Return the requests that a row may stand for, with their origins. Those whose rows left the list are last."""
    denials = set(open_denials(history, term))
    # The lists of a closed term are still read, to write their rooms back.
    seq = history.terms[term].last_seq or history.seq
    bookings = [booking.at(seq) for booking in history.bookings(term)]
    origins = {}
    for booking in sorted(bookings, key=lambda each: _release_or_dismissal_reason(each) == ROW_MISSING):
        may_return = _release_or_dismissal_reason(booking) not in (None, ROW_CHANGED, HOURS_CHANGED, IMPORT_UNDONE)
        is_current = booking.state == CONFIRMED or booking.row in denials
        if booking.parameters.fit and (is_current or may_return):
            origins[booking] = booking.origin
    replaced = {seq for origin in origins.values() if origin for seq in origin.replaces}
    return {
        booking: origin
        for booking, origin in origins.items()
        if booking.state == CONFIRMED or booking.answered_seq not in replaced
    }


def _release_or_dismissal_reason(booking: Booking) -> str | None:
    """Return why a request was released or its denial dismissed, or None if neither happened."""
    seq = booking.ended_seq if booking.state == RELEASED else booking.dismissed_seq
    return booking.step_at(seq).reason if seq else None


def inherit_denied_row_origin[RoomRequest: (ProgramRequest, Reserve)](
    history: RequestHistory, number: int, faculty_id: int, request: RoomRequest
) -> RoomRequest:
    """Give a request that repeats the denied or released request `number` by hand the origin of its row, if any.

    The next import then finds the row's booking, and treats the differences as changes made by hand. Without a row, the
    request only records which denial it answers, because its section may have several.
    """
    requirements: Requirements = request.fit or ANY
    denial = history.find_booking(number)
    stored_origin: NamedTexts = ()
    if denial is not None and denial.state in (DENIED, RELEASED) and denial.term.name == request.term:
        names = section_name(request.program, requirements.group), *requirements.also
        origin = _origin_of_unbooked_row(history, denial, (faculty_id, names))
        if origin is not None:
            stored_origin = origin.to_stored()
        elif denial.state == DENIED and (denial.faculty_id, denial.registered_names) == (faculty_id, names):
            stored_origin = origin_of_answer(number)
        if origin and request.fit and not requirements.accounts:
            instructors = RowInstructors(denial.calendar, requirements.since)
            request = request._replace(fit=instructors.inherit(requirements, [denial.requirements]))
    return request._replace(fit=request.fit and request.fit._replace(origin=stored_origin))


def is_row_unbooked(history: RequestHistory, booking: Booking) -> bool:
    """Return whether the row of a denied or released request is still in its list, and has no other booking."""
    return _origin_of_unbooked_row(history, booking, (booking.faculty_id, booking.registered_names)) is not None


def _origin_of_unbooked_row(history: RequestHistory, denial: Booking, section: tuple[object, ...]) -> Origin | None:
    """Return None if the denial is another section's, or if its row has left the list or has a booking by now."""
    origin = None
    attempts = set[int]()
    # Later imports and attempts may have replaced the denial.
    for booking in history.bookings(denial.term.name, after=denial.number - 1):
        if (booking.faculty_id, booking.registered_names) != section:
            continue
        own = booking.at(0).origin
        if own is None or (booking.number != denial.number and attempts.isdisjoint(own.replaces)):
            continue
        if booking.number != denial.number and _release_or_dismissal_reason(booking) == IMPORT_UNDONE:
            continue  # the undo gave the row back to the denial
        if booking.reported_state == CONFIRMED or _release_or_dismissal_reason(booking) in _IMPORT_REASONS:
            return None
        # With the row's first values, the changes of later imports would count as changes made by hand.
        latest = booking.origin or own
        origin = latest._replace(replaces=own.replaces, room_counts=own.room_counts or booking.listed_room_counts)
        origin = origin._replace(question=(), is_unfinished=False, awaits_rooms=False)
        attempts.add(booking.answered_seq)
    return origin and origin._replace(replaces=tuple(sorted(attempts.union(origin.replaces))))


def read_import_history(history: RequestHistory, term: str) -> ImportHistory:
    """Return which of a term's requests an import withdrew or amended, and which were dismissed or moved by hand."""
    if term not in history.terms:
        return ImportHistory(amended={})
    withdrawn: set[int] = set()
    dismissed: set[int] = set()
    undone: set[int] = set()
    amended = {}
    last_states = {}
    for booking in history.bookings(term, (RELEASED, DENIED)):
        reason = _release_or_dismissal_reason(booking)
        if reason == ROW_MISSING and booking.confirmed_seq and (booking.revision_seqs or booking.replaced_bookings):
            last_states[booking.answered_seq] = state_in_current_term(booking.at(booking.ended_seq - 1))
        if reason in _IMPORT_REASONS:
            withdrawn.add(booking.answered_seq)
        elif booking.dismissed_seq:
            dismissed.add(booking.answered_seq)
        if booking.is_undone:
            undone.add(booking.answered_seq)
    revised = history.revised_bookings(term)
    for booking in revised:
        if not booking.requirements.has_list_row and (requirements := _imported_requirements(booking)) is not None:
            amended[booking.answered_seq] = requirements
    room_sources = read_room_sources(history, term)
    moved = {seq for seq, sources in room_sources.items() if sources.by_hand}
    denials = {history.booking(row).number for row in open_denials(history, term)}
    continuable = continuable_imports(history, term, current_moment())
    over_capacity = {
        (booking.faculty_id, booking.transaction_id, room)
        for booking in history.bookings(term, (CONFIRMED,))
        if booking.parameters.policy == OVER_CAPACITY
        for room in booking.proposed_room_ids
    }
    cancelled_dates = {booking.answered_seq: _cancelled_dates(booking) for booking in revised}
    unseated = read_unseated_meetings(history, term, room_sources)
    return ImportHistory(
        withdrawn,
        dismissed,
        amended,
        denials,
        moved,
        undone,
        continuable,
        over_capacity,
        room_sources,
        cancelled_dates,
        unseated.waiting,
        void_answers={booking.answered_seq for booking in revised if is_answer_void(booking)},
        edited={booking.answered_seq for booking in revised if is_edited_replacement(booking)},
        last_states=last_states,
        replaced_states=_read_replaced_states(history, term, moved),
        released_meetings=unseated.released,
        requested_rooms=read_requested_rooms(history, term),
        reassigned={booking.answered_seq: reassigned_dates(booking) for booking in revised},
        renamed_rooms=find_former_names(history, term),
    )


def _read_replaced_states(history: RequestHistory, term: str, moved: Collection[int]) -> dict[int, list[BookingState]]:
    """Return the last states of the released predecessors of each booking that awaits their chosen rooms."""
    states = {}
    for booking in history.bookings(term, (CONFIRMED,)) if moved else ():
        if booking.answered_seq in moved and (origin := booking.origin) and origin.awaits_rooms:
            released = [each for each in booking.replaced_bookings if each.state == RELEASED]
            states[booking.answered_seq] = [state_in_current_term(each.at(each.ended_seq - 1)) for each in released]
    return states


def _cancelled_dates(booking: Booking) -> set[Occurrence]:
    """A booking forgets where a meeting was moved once that meeting is cancelled, so only its history has the date."""
    cancelled: set[Occurrence] = set()
    for step in map(booking.step_at, booking.revision_seqs):
        if step.before.requirements.dates and not is_by_import(step) and not step.effect().added:
            old = set(map(occurrence_of, step.before.requirements.dates))
            cancelled |= old.difference(map(occurrence_of, step.after.requirements.dates))
    return cancelled


def _imported_requirements(booking: Booking) -> Requirements | None:
    """Return a request's first requirements with the changes that imports made, or None if they made none."""
    imported = None
    for step in map(booking.step_at, booking.revision_seqs):
        if step.reason in (ROW_CHANGED, IMPORT_UNDONE):
            old, new = step.before.requirements, step.after.requirements
            if new.has_list_row:  # the request has none now, so this import was undone
                continue
            changes = {name: value for name, value in new._asdict().items() if value != getattr(old, name)}
            imported = (imported or booking.at(0).requirements)._replace(**changes)
    return imported


def sections_corrected_since_preview(history: RequestHistory, preview: ListPreview) -> list[str]:
    """Return the sections that a preview would change or release, and that someone has corrected since."""
    affected = {(each.transaction_id, each.faculty_id) for row in preview.changed_rows for each in row.former}
    affected.update((booking.transaction_id, booking.faculty_id) for booking in preview.withdrawn_bookings)
    bookings = chain.from_iterable(history.bookings_with_id(*key) for key in sorted(affected))
    return [each.name for each in bookings if each.state != DENIED and max(each.version_seqs, default=0) > preview.seq]


def stored_receipts(history: RequestHistory, preview: ListPreview) -> dict[str, Receipt]:
    """Return, by transaction id, the receipt that a retry would get for each row that need not be sent."""
    in_sync_seq = next(history.event_seqs(types=(EpochStarted.__name__, InSyncChanged.__name__)), 0)
    summary = history.event_summary(in_sync_seq) if in_sync_seq else None
    copies = 1 if summary is None else len(dict(summary.body)["in_sync"])
    return {
        row.wish.transaction_id: Receipt(history.epoch(row.seq), row.seq, history.hash_of(row.seq).hex(), copies)
        for row in preview.rows
        if 0 < row.seq <= history.seq
    }
