"""Read the accounts of a request's instructors from the columns of its rows."""

from collections.abc import Iterable, Sequence

from ops.lists.courses.roomless_rows import is_undecided
from ops.lists.courses.section_dates import RowSchedule
from ops.lists.files.diagnostics import Diagnostics, RowLocation
from ops.lists.files.tables import Row
from ops.lists.list_options import TermDetails
from ops.lists.request_rows import ACCOUNTS
from ops.lists.tables.columns import IGNORED, cell_at
from ops.lists.tables.table_detection import DetectedTable
from projections.rooms.domain.accounts import account_of, find_outside_accounts
from projections.rooms.domain.instructor_accounts import InvalidAccounts, parse_accounts
from projections.rooms.domain.instructors import with_instructors
from projections.rooms.domain.limits import ACCOUNTS_MAX
from projections.rooms.domain.periods import ALWAYS, Period, Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar


class AccountsReader:
    """Read the columns of accounts. If a table has none, suggest the unused columns that contain addresses."""

    def __init__(self, table: DetectedTable, notes: Diagnostics, term: TermDetails) -> None:
        self._columns = table.extra_column_indexes(ACCOUNTS)
        self._notes = notes
        self._domains = term.account_domains
        for index in self._columns:
            notes.add("stored_accounts", table.title(index))
        if not self._columns:
            for index in table.column_indexes(IGNORED):
                if index not in table.extra_fields and any(map(account_of, table.distinct_cells(index))):
                    notes.add("unused_addresses", table.title(index))

    def read(self, rows: Sequence[Row]) -> tuple[str, ...] | None:
        """Return a request's accounts, or None if its rows do not state them."""
        if not self._columns:
            return None
        accounts = read_accounts((cell_at(row, index) for row in rows for index in self._columns), self._notes, rows)
        for account in find_outside_accounts(accounts or (), self._domains):
            # One warning for each domain, because a whole list may use a domain that is not configured.
            self._notes.add("outside_domain", account.partition("@")[2], ", ".join(self._domains), rows=rows)
        return accounts

    def assign_by_row(
        self,
        section: Requirements,
        rows: Sequence[Row],
        schedules: Sequence[RowSchedule],
        calendar: TermCalendar | None,
    ) -> Requirements:
        """Give each account of a section the meetings of its own rows."""
        if len(rows) == 1 or not self._columns:
            return section
        has_same_hours = len({schedule.hours for schedule in schedules}) == 1
        has_same_days = len({(schedule.weeks, schedule.first, schedule.last) for schedule in schedules}) == 1
        parts = []
        for row, schedule in zip(rows, schedules, strict=True):
            # What all rows share stays open, so that it may change without a change of instructors.
            times = ALWAYS if has_same_hours else Times.of(schedule.hours)
            if not has_same_days:
                times &= schedule.days(calendar) if calendar else Times.of(Period(weeks=schedule.weeks).times)
            # Rows that overlap were joined into one meeting.
            times |= whole_meetings(section.times, times)
            parts.append(([cell_at(row, index) for index in self._columns], times))
        return with_instructors_of_rows(section, parts)


def with_instructors_of_rows(section: Requirements, rows: Sequence[tuple[Sequence[str], Times]]) -> Requirements:
    """Assign the accounts in each row's cells to the row's times, unless `read_accounts` ignores the cells."""
    accounts = read_accounts((cell for cells, _ in rows for cell in cells), Diagnostics(), ())
    if accounts is None:
        return section
    accounts_by_row = [read_accounts(cells, Diagnostics(), ()) or () for cells, _ in rows]
    times = {}
    for account in accounts:
        own_times = [part for (_, part), listed in zip(rows, accounts_by_row, strict=True) if account in listed]
        times[account] = ALWAYS if len(own_times) == len(rows) else union(own_times)
    return with_instructors(section, times, accounts)


def read_accounts(cells: Iterable[str], notes: Diagnostics, rows: Sequence[RowLocation]) -> tuple[str, ...] | None:
    """Return the accounts in some cells, or None with a warning. A mistyped address must not cost a class its room."""
    try:
        return parse_accounts(*(cell for cell in cells if "@" in cell or not is_undecided(cell)))
    except InvalidAccounts as error:
        if error.value:
            notes.add("bad_account", rows=rows)
        else:
            notes.add("many_accounts", str(ACCOUNTS_MAX), rows=rows)
        return None
