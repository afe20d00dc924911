"""Select the sections that a calendar shows."""

from collections.abc import Collection, Iterable, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from ops.config.time_zone import today
from ops.services.calendars.class_bookings import announced_denials, course_booking_numbers
from ops.services.calendars.meeting_notices import MeetingNotice, find_notices
from ops.text.places import Place
from projections.rooms.directory.grants import PERSON
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.requirements import EXAM
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import (
    PersonalBooking,
    limited_to,
    personal_bookings,
    scheduled_among,
    seen_among,
)
from projections.rooms.queries.room_lookup import find_name_in_term, find_room
from projections.rooms.queries.timetable import program_names

ROOM: Final = "room"
BUILDING: Final = "building"
PROGRAM: Final = "program"
SECTION: Final = "section"

NO_ROOM: Final = Place("Sin aula / No room")
"""The location of a meeting that has no room. A calendar application does not state its user's language."""

_EXAM_LABEL: Final = "Examen / Exam"
_CLOSED_TERM_RETENTION: Final = timedelta(days=365)


class ChangeStamp(NamedTuple):
    """A section's revision number, which is 0 when it is confirmed, and the log time of that revision."""

    sequence: int
    changed_us: int


class SectionVersion(NamedTuple):
    """A section after one event.

    hours        its meeting times (`Requirements.times`)
    meetings     those that take place; fewer than `hours` after a release from some day on
    placements   when it has each single room
    summary      its names and title
    """

    hours: Hours
    meetings: Times
    is_all_week: bool
    placements: tuple[tuple[Place, Times], ...]
    summary: str
    stamp: ChangeStamp


class CalendarSection(NamedTuple):
    """A confirmed request and its earlier versions, or a class that was denied a room.

    id           the transaction id and the request number, since a later term may reuse a transaction id
    versions     the request as confirmed, after each correction, and after its release
    term_stamp   the last change of the term's dates or catalog, which can affect every meeting
    notices      the former meetings that a feed keeps as cancelled events
    """

    id: str
    versions: tuple[SectionVersion, ...]
    term_stamp: ChangeStamp
    notices: tuple[MeetingNotice, ...] = ()


class TermSections(NamedTuple):
    """The sections of one term that a calendar shows. `rooms` limits it to the meetings in these rooms."""

    calendar: TermCalendar | None
    sections: tuple[CalendarSection, ...]
    rooms: tuple[str, ...] | None = None


def select_sections(
    history: RequestHistory,
    term: str,
    *,
    room: str | None = None,
    building: str | None = None,
    program: str | None = None,
) -> TermSections:
    """Return a term's confirmed sections, and the released ones that have met, optionally filtered.

    A joined room stands for its parts. A closed term is shown in its final state.
    """
    term_history = history.terms[term]
    rooms = None if room is None and building is None else select_single_rooms(history, term, room, building)
    sections = tuple(
        _build_calendar_section(booking)
        for booking in bookings_with_meetings(history, term_history, rooms)
        if program is None or program in _program_names(booking)
    )
    return TermSections(term_history.calendar_at(term_history.last_seq or history.seq), sections, rooms)


def select_single_rooms(
    history: RequestHistory, term: str, room: str | None, building: str | None = None
) -> tuple[str, ...]:
    catalog = history.terms[term].catalog
    candidates = [single.id for single in catalog.single_rooms if building in (None, single.building)]
    if room is None:
        return tuple(candidates)
    found = find_room(history, room, term)  # a subscription keeps the name that the room had
    position = None if found is None else found.position_in(history.terms[term])
    parts = () if position is None else catalog.rooms[position].parts or (catalog.ids[position],)
    return tuple(candidate for candidate in candidates if candidate in parts)


def select_feed_sections(history: RequestHistory, kind: str, name: str) -> tuple[TermSections, ...]:
    """Return the sections of a room, building, program or person in all terms that feeds show.

    The feed of a room or building shows when rooms are in use, so its sections have no notices.
    """
    terms = terms_shown_in_feeds(history, kind)
    if kind in (ROOM, BUILDING):
        return tuple(select_sections(history, term, **{kind: name}) for term in terms)
    if kind == PERSON:
        sections = _select_personal_sections(history, name)
    else:
        sections = _select_course_sections(history, terms, name)
    sections_by_term: dict[str, list[CalendarSection]] = {term: [] for term in terms}
    for number, section in sections.items():
        sections_by_term[history.booking_by_number(number).term.name].append(section)
    return tuple(
        TermSections(history.terms[term].calendar_at(history.seq), tuple(sections_by_term[term])) for term in terms
    )


def personal_feed_bookings(history: RequestHistory, account: str) -> list[PersonalBooking]:
    """Return a person's bookings in the terms that feeds show. Those of a closed term are as they were before."""
    term_names = terms_shown_in_feeds(history, PERSON)
    bookings = {booking.number: booking for booking in personal_bookings(history, account)}
    for term in term_names:
        if history.terms[term].closed_seq is not None:
            for booking in history.bookings_of_instructor_in_term(term, account):
                bookings[booking.number] = PersonalBooking(booking, account)
    shown = (booking for _, booking in sorted(bookings.items()) if booking.term.name in term_names)
    return [booking.at(booking.term.last_seq or history.seq) for booking in shown]


def _select_course_sections(history: RequestHistory, terms: Sequence[str], course: str) -> dict[int, CalendarSection]:
    bookings = final_versions(history, terms, course_booking_numbers(history, terms, course))
    denials = announced_denials(history, bookings)
    notices = find_notices(history, bookings, denials)
    sections = {}
    for booking in bookings:
        number = booking.number
        if has_meetings(booking) or number in denials or number in notices:
            shown = limited_to(booking, denials.get(number, NEVER)) if booking.state == DENIED else booking
            sections[number] = _build_calendar_section(shown, notices.get(number, ()))
    return sections


def _select_personal_sections(history: RequestHistory, account: str) -> dict[int, CalendarSection]:
    bookings = personal_feed_bookings(history, account)
    scheduled = {booking.number for booking in scheduled_among(history, bookings)}
    seen = [booking for booking in seen_among(history, bookings) if not booking.is_pending_request]
    denials = {booking.number: booking.denied_times for booking in seen if booking.state == DENIED}
    notices = find_notices(history, seen, denials)
    sections = {}
    for booking in seen:
        if booking.number in scheduled or booking.number in notices:
            sections[booking.number] = _build_calendar_section(booking, notices.get(booking.number, ()))
    return sections


def final_versions(history: RequestHistory, terms: Collection[str], numbers: Iterable[int]) -> list[Booking]:
    """Return the bookings with these numbers in `terms`, oldest first, as they were before a term's closing."""
    bookings = map(history.booking_by_number, sorted(numbers))
    return [booking.at(booking.term.last_seq or history.seq) for booking in bookings if booking.term.name in terms]


def terms_shown_in_feeds(history: RequestHistory, kind: str | None) -> list[str]:
    """Return the terms that feeds of this kind show: the published ones that have dates.

    Calendar applications delete the meetings that leave a feed, so a closed term stays for a year after its end. A
    building's feed omits closed terms, because it is already the largest.
    """
    earliest_end = today() - _CLOSED_TERM_RETENTION
    term_names = []
    for name, term in history.terms.items():
        calendar = term.calendar_at(history.seq)
        if calendar is None or not history.is_published(name):
            continue
        closed = history.closing_moment(term, history.seq)
        if closed is None or (kind != BUILDING and min(calendar.last, closed.day) >= earliest_end):
            term_names.append(name)
    return term_names


def find_feed_subject(history: RequestHistory, kind: str, text: str, term_names: Iterable[str]) -> str | None:
    """Return the name of a room or building of these terms, or of a program, ignoring spelling variants.

    A room's former name gives its name in the last of these terms that lists it.
    """
    terms = [history.terms[term_name] for term_name in term_names]
    if kind == PROGRAM:
        bookings = (booking for term in terms for booking in bookings_with_meetings(history, term))
        names = {*history.programs.values(), *(name for booking in bookings for name in _program_names(booking))}
    else:
        names = {room.id if kind == ROOM else room.building for term in terms for room in term.catalog.current_rooms}
    if text in names:
        return text
    for term in reversed(terms) if kind == ROOM else ():
        if (name := find_name_in_term(history, term.name, text)) in names:
            return name
    return min((term_name for term_name in names if normalize_name(term_name) == normalize_name(text)), default=None)


def bookings_with_meetings(
    history: RequestHistory, term: TermRoomHistory, single_rooms: Iterable[str] | None = None
) -> list[Booking]:
    """Return the confirmed requests with meetings that have or once had one of these rooms, or any room."""
    positions = None
    if single_rooms is not None:
        wanted = set(single_rooms)
        rooms = enumerate(term.catalog.rooms)
        positions = [position for position, room in rooms if not wanted.isdisjoint(room.parts or (room.id,))]
    bookings = history.bookings_in_rooms(term, positions, term.last_seq)
    return list(filter(has_meetings, bookings))


def has_meetings(booking: Booking) -> bool:
    return booking.state == CONFIRMED or bool(booking.past_placements)


def _program_names(booking: Booking) -> set[str]:
    return program_names(booking.program, booking.requirements)


def _build_calendar_section(booking: Booking, notices: Iterable[MeetingNotice] = ()) -> CalendarSection:
    steps = [step for step in booking.timeline(with_term_changes=True) if step.seq >= booking.answered_seq]
    zone_seqs = [seq for seq, _ in booking.history.directory.earlier_time_zones if seq > booking.number]
    zone_changed_us = booking.history.ts_us(zone_seqs[-1]) if zone_seqs else 0

    def build_stamp(sequence: int, changed_us: int) -> ChangeStamp:
        # Calendars state times in UTC, so a new time zone revises the meetings of every version.
        return ChangeStamp(sequence + len(zone_seqs), max(changed_us, zone_changed_us))

    versions = []
    term_stamp = build_stamp(0, steps[0].ts_us)
    sequence = -1
    for step in steps:
        # The notice of such a meeting has already taken the next number (see `build_feed_events`).
        sequence += 2 if step.kind == "TermDated" and _may_restore_meetings(step.before, step.after) else 1
        is_term_change = step.kind in ("TermDated", "TermRelisted")
        if is_term_change:
            term_stamp = build_stamp(sequence, step.ts_us)
        # A denied class keeps its dates through an exchange of days, so its stored times change.
        if not is_term_change or step.after.hours != step.before.hours:
            versions.append(build_section_version(step.after, build_stamp(sequence, step.ts_us)))
    if (closed_seq := booking.term.closed_seq) is not None and (dropped_times := booking.at(closed_seq).dropped_times):
        stamp = build_stamp(sequence + 1, booking.history.ts_us(closed_seq))
        versions.append(versions[-1]._replace(meetings=versions[-1].meetings - dropped_times, stamp=stamp))
    return CalendarSection(f"{booking.transaction_id}-{booking.number}", tuple(versions), term_stamp, tuple(notices))


def _may_restore_meetings(before: Booking, after: Booking) -> bool:
    """Return whether new dates of a booking's term remove a break, or change an exchange of days."""
    old, new = before.calendar, after.calendar
    if old is None or new is None:
        return False
    return old.exchanges != new.exchanges or not set(old.breaks) <= set(new.breaks)


def build_section_version(
    booking: Booking, change_stamp: ChangeStamp, catalog: Catalog | None = None
) -> SectionVersion:
    """Describe a booking with the names that its rooms have in `catalog`, by default the current one."""
    requirements, names, placements = booking.requirements, booking.full_name, []
    for placement in booking.placements:
        room = (catalog or booking.term.catalog).rooms[placement.room]
        placements += [(Place(part, room.building), placement.times) for part in room.parts or (room.id,)]
    meetings = Times.of(booking.hours) - booking.to_state().released
    if unplaced := meetings - union(times for _, times in placements):
        placements.append((NO_ROOM, unplaced))
    summary = names if requirements.title in names else f"{names}: {requirements.title}"
    return SectionVersion(
        hours=booking.hours,
        meetings=meetings,
        is_all_week=not requirements.hours,
        placements=tuple(placements),
        summary=f"{_EXAM_LABEL} · {summary}" if requirements.class_event == EXAM else summary,
        stamp=change_stamp,
    )
