"""A request that was read from a row of a list."""

from __future__ import annotations

from typing import NamedTuple

from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.tuple_compatibility import added_fields


@added_fields("row_id", "stated")
class ImportedRequest(NamedTuple):
    """A request read from an import file.

    - `transaction_id`: derived from the term and the row's content, so that importing a file again is idempotent
    - `row_id`: the row's own id, such as a registration number; empty if it has none
    - `stated`: the fields that the list has a column for, among `seats`, `needs`, `wishes`, `rooms` (the numbers of
      classrooms and labs), `dates` (weeks or dates) and `details.NAME`; None if that is unknown. An empty cell states
      that there is no value, except for `seats`, where it means that the enrollment is not known
    """

    line: int
    transaction_id: str
    faculty_id: int
    program: str
    classrooms: int
    labs: int
    fit: Requirements | None = None
    row_id: str = ""
    stated: frozenset[str] | None = None

    @property
    def key(self) -> tuple[int, str]:
        return self.faculty_id, self.transaction_id

    @property
    def course(self) -> tuple[int, str]:
        return self.faculty_id, self.program
