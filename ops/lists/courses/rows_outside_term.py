"""Find the rows whose single dates lie outside the term, as those of resits may."""

from collections.abc import Sequence
from datetime import date
from typing import NamedTuple

from ops.lists.courses.sections import ImportedSection, SkippedRow
from ops.lists.list_options import ListOptions
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.date_cells import RowDates
from projections.rooms.domain.requirements import section_name


class OutsideMeeting(NamedTuple):
    """A row's section and date. `faculty_id` is None if the row names no known faculty."""

    faculty_id: int | None
    section: str
    day: date


class RowsOutsideTerm(NamedTuple):
    """`is_whole_list` is False if other rows meet within the term, or on more than one date."""

    meetings: Sequence[OutsideMeeting]
    is_whole_list: bool

    @property
    def first(self) -> date:
        return min(meeting.day for meeting in self.meetings)

    @property
    def last(self) -> date:
        return max(meeting.day for meeting in self.meetings)


def find_rows_outside_term(
    table: DetectedTable, sections: Sequence[ImportedSection], skipped_rows: Sequence[SkippedRow], options: ListOptions
) -> RowsOutsideTerm | None:
    """Return None if there are no such rows. A row with an unreadable date counts for neither side."""
    calendar = options.details.calendar
    if calendar is None or not skipped_rows:
        return None
    dates = RowDates(table, options.first_day, calendar)
    meetings = []
    has_other_rows = bool(sections)
    for skipped in skipped_rows:
        day = dates.single_date(skipped.row)
        if day is not None and day not in calendar:
            meetings.append(OutsideMeeting(skipped.faculty_id, section_name(skipped.program, skipped.group), day))
        elif day is not None or (dates.cells(skipped.row) and not dates.is_single_day(skipped.row)):
            has_other_rows = True
    return RowsOutsideTerm(meetings, is_whole_list=not has_other_rows) if meetings else None
