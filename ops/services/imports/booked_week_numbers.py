"""Find what an imported file's numbers of weeks counted. The user's choice is not stored."""

from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import date

from ops.lists.files.tables import DecodedFile
from ops.lists.list_options import ANY_FACULTY
from ops.lists.request_rows import WEEKS
from ops.lists.times.week_numbering import CALENDAR_WEEKS, TEACHING_WEEKS, WeekNumbering
from ops.services.imports.list_reader import ReadOptions
from ops.services.imports.row_matching import TermRequests
from ops.times.teaching_weeks import recess_weeks
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.imported_request import ImportedRequest


def find_booked_week_numbers(
    file: DecodedFile, requests: TermRequests, faculties: Mapping[int, str], options: ReadOptions
) -> WeekNumbering | None:
    """Return the choice with which most rows have the weeks of their bookings. Raises InvalidImportFile."""
    if requests.calendar is None:
        return None
    faculty_id = ANY_FACULTY if options.faculty_id is None else options.faculty_id
    options = options._replace(faculty_id=faculty_id, first_day=None)

    def count_booked(rows: Sequence[ImportedRequest]) -> int:
        return sum(row.requirements.weeks in requests.imported_weeks(row) for row in rows if row.requirements.weeks)

    parsed_file = requests.reader.read(file, faculties, options)
    rows = [row for row in parsed_file.requests if row.requirements.weeks]
    counts: dict[WeekNumbering | None, int] = {None: count_booked(rows)}
    has_weeks = any(column.field == WEEKS for column in parsed_file.columns)
    if not has_weeks or (counts[None] == len(rows) and not parsed_file.skipped_rows):
        return None
    choices: list[WeekNumbering] = [CALENDAR_WEEKS, *_likely_first_week(rows, requests, requests.calendar)]
    if recess_weeks(requests.calendar):
        choices.insert(0, TEACHING_WEEKS)
    for choice in choices:
        other_file = requests.reader.read(file, faculties, options._replace(week_numbers=choice))
        counts[choice] = count_booked(other_file.requests)
    return max(counts, key=counts.__getitem__)


def _likely_first_week(rows: Sequence[ImportedRequest], requests: TermRequests, calendar: TermCalendar) -> list[date]:
    """Return a date in the week that most rows seem to count from, if any row has a booking."""
    shifts = Counter[int]()
    for row in rows:
        # The last weeks are compared, because those before the term were not booked.
        shifts.update(
            weeks.bit_length() - row.requirements.weeks.bit_length() for weeks in requests.imported_weeks(row)
        )
    return [calendar.date_of(1 + shift, 0) for shift, _ in shifts.most_common(1)]
