"""`aulario program list`: summarize each program's requests and rooms in a term."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any, Final

import click

from ops.commands.log.options import log_options
from ops.commands.log.queries import listed_history
from ops.commands.rooms.listings.allocation_output import ALL_WEEK
from ops.commands.rooms.listings.closed_term_note import print_closed_term_note
from ops.commands.rooms.options.default_term import default_term, term_option
from ops.commands.terminal.listing import print_compact_table
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.wrapping import terminal_width
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.services.bookings.placement_fields import non_empty_columns, non_empty_fields
from ops.services.listings import require_term, viewed_day
from ops.text.dates import meetings_in_words
from ops.text.formatting import natural_sort_key
from ops.text.output_formats import CSV, JSON, TABLE, XLSX
from ops.text.placements import placements_in_words
from ops.text.room_ranges import room_cell
from ops.text.translations import get_translations
from projections.rooms.domain.catalog import LAB
from projections.rooms.domain.meeting_times import format_hours_compactly, has_weeks_per_meeting
from projections.rooms.domain.name_matching import SimilarNameIndex
from projections.rooms.history.columns import DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import PlacedSection, PlacementQuery
from projections.rooms.queries.room_status import RoomStatusQuery

_Program = tuple[int, int]
"""A faculty id and a program id."""

PROGRAM: Final = "program"
FACULTY: Final = "faculty"
FACULTY_COLUMNS: Final = ("faculty_id", "faculty", "requests", "denied", "asked_classrooms", "asked_labs")
COLUMNS: Final = (
    "faculty", "program", "requests", "denied", "asked_classrooms", "asked_labs", "classrooms", "labs", "alike"
)  # fmt: skip
APPENDED_COLUMNS: Final = ("also", "dates")
TERMINAL_COLUMNS: Final = (
    "faculty", "program", "requests", "denied", "requested", "allocated", "hours", "rooms", "matches", "also", "dates"
)  # fmt: skip


@click.group()
def program() -> None:
    """Show the requests and rooms of academic programs.

    \b
    Examples:
      aulario program list --term 2038-1
    """


@program.command("list")
@log_options
@term_option
@click.option(
    "--by", type=click.Choice((PROGRAM, FACULTY)), default=PROGRAM, show_default=True, help="How to group the rows."
)
@output_option(TABLE, JSON, CSV, XLSX)
def list_programs(cluster: ClusterOptions, term: str | None, by: str, output: str) -> None:
    """List every program with its number of requests and denials in a term, the total rooms it requested, and the rooms
    it has from today on.

    A terminal also shows the meeting times and rooms. Its columns "requested" and "allocated" count classrooms and labs
    together; piped output counts them separately.

    The column "matches" ("alike" in JSON, CSV and XLSX) lists programs of the same faculty whose names may be other
    spellings of this one. "also" lists its cross-listed sections, and "dates" the sections whose rooms differ between
    meetings; each of those rooms is counted.

    With --by faculty, total the requests and denials of each faculty.

    Like `aulario allocations`, this command reads a log.

    \b
    Examples:
      aulario program list --dir cluster
      aulario program list --by faculty
      aulario program list --term 2038-1 -o xlsx > programs.xlsx
    """
    is_for_terminal = output == TABLE and terminal_width() is not None
    history = listed_history(cluster)
    if term is not None:
        require_term(term, history.terms)
    term_name = default_term(cluster, history) if term is None else term
    if by == FACULTY:
        print_rows(_rows_by_faculty(history, term_name), FACULTY_COLUMNS, output)
        return
    list_command = pasteable_command("allocations", [], "--all", pasteable_option("--term", term_name))
    print_closed_term_note(history, term_name, f"for the rooms that its programs had, use `{list_command}`")
    today = viewed_day(history)
    sections = PlacementQuery(history, term_name).sections if term_name in history.terms else ()
    sections = [section.from_day(today) for section in sections]
    programs = _rows_by_program(history, term_name, sections, today)
    rows = list(programs.values())
    if is_for_terminal:
        schedules = _schedule_cells(history, sections)
        rows = [{**row, **_room_total_fields(row), **schedules.get(program, {})} for program, row in programs.items()]
    if output != JSON:
        rows = [{**row, "alike": ", ".join(row["alike"]) or None} for row in rows]
    if is_for_terminal:
        optional_columns = "matches", "requested", "also", "dates"
        print_compact_table(
            rows, TERMINAL_COLUMNS, keep=("program", "hours", "rooms", "matches"), optional=optional_columns
        )
    else:
        print_rows(rows, [*COLUMNS, *non_empty_columns(rows, APPENDED_COLUMNS)], output, headings={"alike": "matches"})


def _room_total_fields(row: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "requested": row["asked_classrooms"] + row["asked_labs"],
        "allocated": row["classrooms"] + row["labs"],
        "matches": ", ".join(row["alike"]),
    }


def _schedule_cells(
    history: RequestHistory, all_sections: Sequence[PlacedSection]
) -> Mapping[_Program, Mapping[str, str | None]]:
    """Return each program's meeting times and rooms. If its sections meet at different times, count the times."""
    sections = defaultdict[_Program, list[PlacedSection]](list)
    for section in all_sections:
        sections[_program_key(history, section.request)].append(section)
    cells = {}
    for program, program_sections in sections.items():
        times = {_format_times_cell(section) for section in program_sections}
        rooms = {room for section in program_sections for room, _ in section.placements}
        hours = times.pop() if len(times) == 1 else f"{len(times)} different times"
        cells[program] = {"hours": hours, "rooms": room_cell(sorted(rooms, key=natural_sort_key))}
    return cells


def _format_times_cell(section: PlacedSection) -> str:
    dated_times = section.meeting_times
    return (
        meetings_in_words(dated_times, get_translations("en"))
        if has_weeks_per_meeting(dated_times.hours)
        else format_hours_compactly(dated_times.hours) or ALL_WEEK
    )


def _count_requests(history: RequestHistory, term: str) -> defaultdict[_Program, Counter[str]]:
    counts: defaultdict[_Program, Counter[str]] = defaultdict(Counter)
    for booking in history.bookings(term):
        counts[booking.faculty_id, booking.program_id].update(
            requests=1,
            denied=int(booking.state == DENIED),
            asked_classrooms=booking.parameters.classrooms,
            asked_labs=booking.parameters.labs,
        )
    return counts


def _rows_by_faculty(history: RequestHistory, term: str) -> list[Mapping[str, Any]]:
    totals: defaultdict[int, Counter[str]] = defaultdict(Counter)
    for (faculty_id, _), counts in _count_requests(history, term).items():
        totals[faculty_id].update(counts)
    rows: list[Mapping[str, Any]] = []
    for faculty_id, name in sorted(history.faculties.items()):
        figures = {column: totals[faculty_id][column] for column in FACULTY_COLUMNS[2:]}
        rows.append({"faculty_id": faculty_id, "faculty": name, **figures})
    return rows


def _rows_by_program(
    history: RequestHistory, term: str, sections: Sequence[PlacedSection], today: date
) -> Mapping[_Program, Mapping[str, Any]]:
    counts = _count_requests(history, term)
    if term in history.terms:
        labs = {room.id for room in history.terms[term].catalog.single_rooms if room.kind == LAB}
        for room, tenants in RoomStatusQuery(history).occupants_by_room(term, today=today).items():
            for program in {_program_key(history, tenant.request) for tenant in tenants if not tenant.waits}:
                counts[program]["labs" if room in labs else "classrooms"] += 1
    names: defaultdict[int, SimilarNameIndex] = defaultdict(SimilarNameIndex)
    for (faculty_id, _), name in history.programs.items():
        names[faculty_id].add(name)
    extra_fields = _extra_fields_by_program(history, sections)
    rows = {}
    for key, name in sorted(history.programs.items()):
        faculty_id, _ = key
        rows[key] = {
            "faculty": history.faculties[faculty_id],
            "program": name,
            **{column: counts[key][column] for column in COLUMNS[2:-1]},
            "alike": names[faculty_id].similar_names(name),
            **extra_fields.get(key, {}),
        }
    return rows


def _extra_fields_by_program(
    history: RequestHistory, sections: Sequence[PlacedSection]
) -> Mapping[_Program, Mapping[str, str]]:
    cross_listed = defaultdict[_Program, list[str]](list)
    dates = defaultdict[_Program, list[str]](list)
    for section in sections:
        program = _program_key(history, section.request)
        cross_listed[program] += section.fit.also
        if section.revisions and (
            section.unplaced or not all(placement.when.covers_all_times for placement in section.placements)
        ):
            rooms = "; ".join(placements_in_words(section.placements, section.unplaced, get_translations("en")))
            dates[program].append(f"{section.name}: {rooms}")
    return {
        program: non_empty_fields(also="; ".join(cross_listed[program]), dates=". ".join(dates[program]))
        for program in cross_listed
    }


def _program_key(history: RequestHistory, number: int) -> _Program:
    booking = history.booking_by_number(number)
    return booking.faculty_id, booking.program_id
