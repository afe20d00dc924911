"""The filters, rows and notes of a weekly timetable, for tables, pages and the API."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date
from typing import Any, NamedTuple

from ops.services.bookings.placement_fields import non_empty_fields
from ops.services.export_rows import meeting_export_row
from ops.text.breaks import exchange_in_words
from ops.text.dates import date_limits_in_words, date_range_in_words
from ops.text.placements import append_date_limits, closures_in_words
from ops.text.translations import Translations
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import format_time_of_day
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.real_week import weekday_code
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import DatedMeeting, PlacementQuery
from projections.rooms.queries.request_schedules import BookedTimes, limited_closures
from projections.rooms.queries.room_lookup import find_name_in_term
from projections.rooms.queries.timetable import (
    Meeting,
    displayed_meeting,
    listed_names,
    meeting_dates,
    program_names,
    requirements_of,
)

APPENDED_COLUMNS = ("also", "dates")


class TimetableFilters(NamedTuple):
    room: str | None
    building: str | None
    program: str | None


class UnknownName(LookupError):
    """A filter names no room, building or program (`kind`)."""

    def __init__(self, kind: str, name: str) -> None:
        super().__init__(f"there is no {kind} {name}")
        self.kind = kind
        self.name = name


def resolve_filters(
    history: RequestHistory, term: str, rooms: Sequence[Room], filters: TimetableFilters, seq: int | None = None
) -> TimetableFilters:
    """Return the registered spelling of each name, given the term's rooms now or after `seq`. Raises UnknownName."""
    single_rooms = [room for room in rooms if not room.parts]
    programs = list(history.programs.values())
    for requirements in history.distinct_requirements(term) if filters.program else ():
        programs += sorted(listed_names(requirements.further_names))
    return TimetableFilters(
        filters.room and resolve_room(history, term, rooms, filters.room, seq).id,
        filters.building and _resolve_name("building", filters.building, [room.building for room in single_rooms]),
        filters.program and _resolve_name("program", filters.program, programs),
    )


def resolve_room(history: RequestHistory, term: str, rooms: Sequence[Room], text: str, seq: int | None = None) -> Room:
    """Return the room with a current or former name among a term's rooms now or after `seq`. Raises UnknownName."""
    rooms_by_id = {room.id: room for room in rooms}
    name = find_name_in_term(history, term, text)
    term_history = history.terms.get(term)  # None until the first request opens the term
    if term_history and seq is not None and term_history.catalog_at(seq) is not term_history.catalog:
        ids = enumerate(term_history.catalog_at(seq).ids)
        earlier_ids = (old_id for position, old_id in ids if term_history.latest_id(position, seq) == name)
        name = text if text in rooms_by_id else next(earlier_ids, text)
    return rooms_by_id.get(name) or rooms_by_id[_resolve_name("room", text, list(rooms_by_id))]


def _resolve_name(kind: str, typed_name: str, names: Sequence[str]) -> str:
    if typed_name in names:
        return typed_name
    match = next((name for name in names if normalize_name(name) == normalize_name(typed_name)), None)
    if match is None:
        raise UnknownName(kind, typed_name)
    return match


def timetable_row(
    history: RequestHistory, meeting: Meeting, translate: Translations, seq: int | None = None
) -> dict[str, Any]:
    """Return a meeting of `weekly_timetable` as a table row.

    The row has `also` and `details` if the section has any, and `dates` if the term has dates and the meeting is not in
    its room every week.
    """
    dated_times = meeting_dates(history, meeting, seq) if meeting.weeks else None
    dates = date_limits_in_words(dated_times, translate) if dated_times and dated_times.calendar else ""
    requirements = requirements_of(history, meeting, seq)
    also = "; ".join(requirements.also)
    details = dict(requirements.details)
    row = meeting_export_row(displayed_meeting(history, meeting, seq))
    return {**row, **non_empty_fields(also=also, dates=dates, details=details)}


def dated_meeting_row(history: RequestHistory, term: str, meeting: DatedMeeting, room: Room | None) -> dict[str, Any]:
    """Return a meeting on one date as a table row, with the columns of a weekly one after `date` and `term`."""
    section = meeting.section
    return {
        "date": str(meeting.day),
        "term": term,
        "day": weekday_code(meeting.day),
        "start": format_time_of_day(meeting.start),
        "end": format_time_of_day(meeting.end),
        "room": meeting.room,
        "building": room and room.building,
        "program": section.program,
        "group": section.fit.group or None,
        "seats": meeting.seats or None,
        "faculty": history.faculties[section.faculty_id],
        "weeks": None,
        **non_empty_fields(also="; ".join(section.fit.also), details=section.details),
        "display_name": section.name,
    }


def date_footnotes(
    bookings: Mapping[str, Sequence[BookedTimes]], meetings: Iterable[Meeting], translate: Translations
) -> dict[str, set[tuple[str, int]]]:
    """Return the (room, request) pairs of the meetings that are limited to some dates, by the text of those dates."""
    footnotes = defaultdict[str, set[tuple[str, int]]](set)
    for room, request in dict.fromkeys((meeting.room.id, meeting.request) for meeting in meetings):
        for booking in bookings.get(room, ()):
            if booking.request == request and (dates := date_limits_in_words(booking.when, translate)):
                footnotes[dates].add((room, request))
    return footnotes


def term_break_notes(calendar: TermCalendar | None, translate: Translations) -> list[str]:
    """Name the breaks, during which single bookings may take the place of weekly meetings, and the exchanges."""
    if calendar is None or not calendar.breaks:
        return []
    breaks = (f"{date_range_in_words(first, last, translate)} ({name})" for first, last, name, _ in calendar.breaks)
    notes = [translate("placements.breaks", breaks="; ".join(breaks))]
    for holiday, class_day in calendar.exchanges:
        if calendar.break_made_up_on(class_day):
            notes.append(exchange_in_words(holiday, class_day, translate))
    return notes


def closure_notes(
    history: RequestHistory, term: str, rooms: Collection[str], translate: Translations, today: date | None = None
) -> list[str]:
    """Describe the limited closures of these rooms, from `today` on if it is given."""
    return closures_in_words(
        (closure for room, closure in limited_closures(history, term, today=today).items() if room in rooms), translate
    )


def unplaced_meeting_notes(
    history: RequestHistory, term: str, program: str, translate: Translations, today: date | None = None
) -> list[str]:
    """Describe the meetings of a program that have no room, and are therefore missing from its timetable."""
    sections = (section.from_day(today) for section in PlacementQuery(history, term).unplaced_sections())
    return [
        f"{section.name}: {append_date_limits(translate('placements.no_room'), section.unplaced, translate)}"
        for section in sections
        if section.unplaced is not None and program in program_names(section.program, section.fit)
    ]
