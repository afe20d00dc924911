"""Return a copy of an import file with each row's current room, or the reason why it has none."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.files.tables import SourceRow, read_candidate_tables
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import REQUEST_COLUMNS, SECTIONS
from ops.lists.tables.columns import format_columns_option
from ops.lists.tables.result_columns import ROOM_SEPARATOR, FileCopy, with_result_columns
from ops.services.imports.later_lists import match_list
from ops.services.imports.line_meetings import LineMeetings, select_line_meetings
from ops.services.imports.list_reader import ReadOptions
from ops.services.imports.list_readings import ListReadings
from ops.services.imports.row_matching import BookedRow, TermRequests
from ops.text.dates import dates_in_words, meetings_in_words
from ops.text.formatting import printable_text
from ops.text.meeting_times import hours_in_words
from ops.text.output_formats import escape_csv_field
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.headcount import seats_in
from projections.rooms.domain.meeting_times import has_weeks_per_meeting, meetings
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import times_by_overlap_count
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.history.columns import DENIED, RELEASED
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.queries.placements import PlacedSection

_SKIPPED: Final = (
    "hidden",
    "total",
    "no_program",
    "no_rooms",
    "no_hours",
    "cancelled",
    "online",
    "other_sheet_row",
    "skipped_value",
)
"""The import notes that explain why a row requests nothing."""


class FileWithRooms(NamedTuple):
    """A copy, the import notes on its original, and its numbers of rows with a room and with only a note."""

    copy: FileCopy
    notes: Sequence[Diagnostic]
    rows_with_room: int
    rows_without_room: int


def copy_file_with_rooms(
    data: bytes,
    requests: TermRequests,
    faculties: Mapping[int, str],
    options: ReadOptions,
    translate: Translations,
    describe: Callable[[Diagnostic], str] = str,
    *,
    encoding: str | None = None,
) -> FileWithRooms:
    """Copy an import file and add the results of its rows. Raise `InvalidImportFile`.

    `describe` translates an import note.
    """
    source = read_candidate_tables(data, encoding=encoding)
    read = partial(ListReadings, source, requests, faculties)
    imported, (matches, ambiguous) = match_list(read, options, is_term_over=requests.is_over)
    results = dict(_skipped_rows(imported, describe))
    for line, match in matches.items():
        if line in ambiguous:
            results[line] = "", translate("copy.ambiguous")
        elif match.booking is not None or line not in results:
            results[line] = _row_rooms_and_note(match, requests, translate)
    text = printable_text if imported.sheets else _escape_csv_text
    cells = {row: (text(room), text(note)) for row, (room, note) in results.items()}
    words = SECTIONS if imported.has_hours else REQUEST_COLUMNS
    has_kept_columns = Diagnostic("kept_columns") in imported.answer_notes
    columns = format_columns_option(imported.columns) if has_kept_columns else options.columns
    copy = with_result_columns(data, source, cells, words, columns, imported.sheets)
    with_room = sum(bool(room) for room, _ in results.values())
    return FileWithRooms(copy, imported.notes, with_room, len(results) - with_room)


def _escape_csv_text(text: str) -> str:
    """Escape text for a CSV file. A hyphen replaces the dash in times, so that an ASCII file stays ASCII."""
    return escape_csv_field(text.replace("\N{EN DASH}", "-") if ":" in text else text)


def _skipped_rows(
    imported: RequestImport, describe: Callable[[Diagnostic], str]
) -> Iterator[tuple[SourceRow, tuple[str, str]]]:
    """Yield the rows that request nothing, each with an empty room and the reasons."""
    notes = [note for note in imported.notes if note.code in _SKIPPED]
    errors = [
        error._replace(lines=(skipped.row.line,), sheet=skipped.row.sheet)
        for skipped in imported.skipped_rows
        for error in skipped.reasons
    ]
    reasons = defaultdict[SourceRow, list[str]](list)
    for diagnostic in (*notes, *imported.problems, *errors):
        text = describe(diagnostic._replace(lines=(), sheet=None))
        for line in diagnostic.lines:
            reasons[SourceRow(diagnostic.sheet or next(iter(imported.sheets), None), line)].append(text)
    for row, texts in reasons.items():
        yield row, ("", "; ".join(texts))


def _row_rooms_and_note(match: BookedRow, requests: TermRequests, translate: Translations) -> tuple[str, str]:
    """Return a row's rooms and note."""
    requirements = match.row.requirements
    with suppress(InvalidDates):  # such a row was never requested
        requirements = resolve_dates(requirements._replace(since=""), requests.calendar)
    booking = match.booking
    if booking is not None and booking.headcount:  # no single room has to seat everyone
        requirements = requirements._replace(seats=booking.requirements.seats)
    # Earlier releases did not log a request that no room could satisfy.
    if (booking is None or booking.state == DENIED) and not rooms_suitable_for(requests.catalog, requirements):
        largest = max((room.seats for room in requests.catalog.rooms), default=0)
        if requirements.seats > largest > 0:
            return "", translate("copy.too_large", count=largest)
        return "", translate("copy.unsuitable")
    if booking is None:
        return "", translate("copy.not_requested", term=requests.term)
    if (section := requests.section_of(match)) is None:
        result = booking.reported_state if match.borrowed_times is None else RELEASED
        return "", translate(f"copy.results.{result}")
    first_day = requests.first_day if match.borrowed_times is None else None
    line = select_line_meetings(section, Times.of(requirements.times), match.line_times, first_day)
    if not line.times:
        return "", translate("copy.cancelled" if line.is_cancelled else "copy.no_meetings")
    section = line.section
    rooms_at_once = len(times_by_overlap_count(placement.when.times & line.times for placement in section.placements))
    rooms = _usual_rooms(line, max(sum(booking.listed_room_counts), rooms_at_once))
    notes = list(_describe_room_exceptions(section, rooms, translate))
    has_other_weeks = requirements.weeks and section.fit.weeks and requirements.weeks != section.fit.weeks
    if requirements.hours != section.fit.hours or has_other_weeks or line.is_rescheduled:
        dated_times = section.meeting_times
        times = (
            meetings_in_words(dated_times, translate)
            if has_weeks_per_meeting(dated_times.hours)
            else hours_in_words(dated_times.hours, translate)
        )
        notes.insert(0, translate("copy.other_times", times=times))
    seats = section.fit.seats if section.fit.also else max(section.fit.seats, requirements.seats)
    for room in (
        requests.catalog.rooms[requests.catalog.ids.index(placement.room)] for placement in section.placements
    ):
        if 0 < room.seats < seats:
            notes.append(translate("copy.over_capacity", room=room.id, seats=room.seats, students=seats))
    total = seats_in(requests.catalog, map(requests.catalog.ids.index, rooms))
    if 0 < total < booking.headcount:
        notes.append(translate("copy.over_capacity", room=", ".join(rooms), seats=total, students=booking.headcount))
    if section.fit.also:
        notes.append(translate("copy.cross_listed", names=", ".join(section.names)))
    return ROOM_SEPARATOR.join(rooms), "; ".join(dict.fromkeys(notes))


def _usual_rooms(line: LineMeetings, count: int) -> Sequence[str]:
    """Return the `count` rooms that have most of a line's meetings, in catalog order."""
    placements = []
    for room, when in line.section.placements:
        if when.times.overlaps(line.times):
            placements.append(RoomPlacement(room, when._replace(stored=when.stored & line.times)))
    if len(placements) > count:
        usual_rooms = sorted(placements, key=lambda placement: -_meeting_count(placement.when))[:count]
        placements = [placement for placement in placements if placement in usual_rooms]
    return [placement.room for placement in placements]


def _meeting_count(dated_times: DatedTimes) -> int:
    if dated_times.calendar is not None:
        return len(dated_times.occurrences())
    return sum(len(list(meetings(period.hours))) * (period.weeks.bit_count() or 53) for period in dated_times.periods)


def _describe_room_exceptions(
    section: PlacedSection, usual_rooms: Sequence[str], translate: Translations
) -> Iterator[str]:
    """Describe the dates on which a section meets in another room, or has none."""
    for room, dated_times in section.placements:
        if room not in usual_rooms and dated_times.times:
            yield f"{dates_in_words(dated_times, translate)}: {room}"
    dates = "" if section.unplaced is None else dates_in_words(section.unplaced, translate)
    if dates:
        yield translate("copy.unplaced_on", dates=dates)
    elif not usual_rooms:
        yield translate("copy.unplaced")
