"""Internal: read the accounts of a request's instructors from the columns of its rows."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from nodes.imports.files.diagnostics import Diagnostics, RowLocation
from nodes.imports.files.tables import Row
from nodes.imports.request_rows import ACCOUNTS
from nodes.imports.tables.cells import is_placeholder
from nodes.imports.tables.columns import IGNORED, cell_at
from nodes.imports.tables.table_detection import DetectedTable
from projections.rooms.domain.accounts import account_of
from projections.rooms.domain.instructor_accounts import InvalidAccounts, parse_accounts
from projections.rooms.domain.limits import ACCOUNTS_MAX


class AccountsReader:
    """Read the columns of accounts. If a table has none, suggest the unused columns that contain addresses."""

    def __init__(self, table: DetectedTable, notes: Diagnostics, *, stores_accounts: bool) -> None:
        self._columns, self._notes = table.extra_column_indexes(ACCOUNTS), notes
        for index in self._columns:
            notes.add("stored_accounts" if stores_accounts else "accounts_need_upgrade", table.title(index))
        if not stores_accounts:
            self._columns = ()  # the primary would refuse rows that earlier releases imported
        elif not self._columns:
            for index in table.column_indexes(IGNORED):
                if index not in table.extra_fields and any(map(account_of, table.distinct_cells(index))):
                    notes.add("unused_addresses", table.title(index))

    def read(self, rows: Sequence[Row]) -> tuple[str, ...] | None:
        """Return a request's accounts, or None if its rows do not state them."""
        if not self._columns:
            return None
        return read_accounts((cell_at(row, index) for row in rows for index in self._columns), self._notes, rows)


def read_accounts(cells: Iterable[str], notes: Diagnostics, rows: Sequence[RowLocation]) -> tuple[str, ...] | None:
    """Return the accounts in some cells, or None with a warning. A mistyped address must not cost a class its room."""
    try:
        return parse_accounts(*(cell for cell in cells if "@" in cell or not is_placeholder(cell)))
    except InvalidAccounts as error:
        if error.value:
            notes.add("bad_account", rows=rows)
        else:
            notes.add("many_accounts", str(ACCOUNTS_MAX), rows=rows)
        return None
