"""`aulario allocations --grid`: print the exams or make-up classes that a grid gives a term's classes."""

import sys
from collections.abc import Iterator
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any, Final

from ops.commands.rooms.options.grid_file import read_grid_file
from ops.commands.rooms.options.import_files import print_diagnostics
from ops.commands.terminal.output import print_rows
from ops.commands.terminal.wrapping import echo
from ops.services.grids.entries import GridEntry
from ops.services.grids.term_classes import TermClass
from ops.text.formatting import printable_text
from projections.rooms.domain.meeting_times import format_hours_compactly, format_time_of_day
from projections.rooms.domain.section_titles import section_title
from projections.rooms.history.store import RequestHistory

COLUMNS: Final = (
    "faculty", "course", "section", "crn", "date", "start", "end", "enrollment", "classrooms", "labs", "needs",
    "preference", "cross_list", "title", "instructor", "accounts",
)  # fmt: skip
"""An import recognizes these titles. A column `room` would combine unrelated exams that name the same one."""


def print_grid_rows(path: Path, history: RequestHistory, term: str, encoding: str | None, output: str) -> bool:
    """Print a row for each section's meeting, and name the other classes on stderr. Return whether all have a row."""
    grid_list = read_grid_file(path, lambda read: read(history), term, encoding=encoding)
    entries = grid_list.included
    print_rows([row for entry in entries for row in _rows_of(entry)], COLUMNS, output)
    unmatched = [entry for entry in entries if entry.problem]
    with redirect_stdout(sys.stderr):
        print_diagnostics(grid_list.notes, ())
        for entry in unmatched:
            name = f"{entry.term_class.name} {format_hours_compactly(entry.hours)}".strip()
            echo(printable_text(f"PROBLEM  {name}: {entry.problem}"))
    return not unmatched


def _rows_of(entry: GridEntry) -> Iterator[dict[str, Any]]:
    term_class = entry.term_class
    requirements = term_class.requirements
    classrooms, labs = term_class.room_counts
    for section, seats in zip(term_class.sections, _divide_seats(term_class), strict=True):
        for day, start, end in entry.meetings:
            yield {
                "faculty": section.faculty_id,
                "course": section.program,
                "section": section.group,
                "crn": section.crn,
                "date": day,
                "start": format_time_of_day(start),
                "end": format_time_of_day(end),
                "enrollment": seats,
                "classrooms": classrooms,
                "labs": labs,
                "needs": ", ".join(requirements.needs),
                "preference": ", ".join(term_class.usual_rooms(entry.hours)),
                "cross_list": f"XL{term_class.number}" if term_class.sections[1:] else "",
                "title": section_title(requirements, section.name),
                "instructor": "; ".join(requirements.instructor_names),
                "accounts": "; ".join(entry.accounts),
            }


def _divide_seats(term_class: TermClass) -> list[int]:
    """Return shares that add up to the class's size. Each cross-listed section's own limit often counts them all."""
    total = sum(section.seats for section in term_class.sections) or 1
    others = [section.seats * term_class.seats // total for section in term_class.sections[1:]]
    return [term_class.seats - sum(others), *others]
