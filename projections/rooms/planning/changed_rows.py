"""The released interface for matching rows to existing requests. Imports use `list_comparison`, and so does this."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.requirements import ANY, Requirements, section_name
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.term_bookings import SupersededAllocation, TermBooking
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


class ExistingRequest(NamedTuple):
    """A confirmed request with meeting times. `original` is the request as it was first sent."""

    original: ImportedRequest
    outcome: TransactionOutcome
    names: frozenset[str]

    def as_superseded(self, catalog: Catalog) -> SupersededAllocation:
        original, outcome = self.original, self.outcome
        rooms = catalog.names(outcome.positions)
        return SupersededAllocation(
            original.transaction_id, original.faculty_id, outcome.hours, rooms, outcome.fit.seats
        )


class RowMatch(NamedTuple):
    """The existing requests of one row.

    - `unchanged`: the request that already has the row's values
    - `former`: the requests that were made for earlier versions of the row
    - `amendable`: the one of `former` that an amendment can bring up to date
    """

    unchanged: ExistingRequest | None = None
    former: Sequence[ExistingRequest] = ()
    amendable: ExistingRequest | None = None


def listed_section_names(program: str, fit: Requirements | None) -> frozenset[str]:
    """Return the names of all sections that a request is for, such as `CHEM 3400 A`."""
    fit = fit or ANY
    return frozenset((section_name(program, fit.group), *fit.also))


def match_rows(
    rows: Sequence[ImportedRequest], state: WriteModel, term: Term, *, again: bool = False, replaces: bool = False
) -> Mapping[int, RowMatch]:
    """Return the matches of the rows with meeting times, by index. Rows without existing requests are omitted."""
    options = ImportOptions(again, replaces or None)
    comparison = ListComparison(rows, state, term, list(state.outcomes_in(term)), options, ListContext())
    matches = {}
    for index, row in enumerate(comparison.rows):
        serving = _existing_request(row.booking) if row.booking and row.booking.is_active else None
        former = [_existing_request(booking) for booking in row.former if booking.is_active]
        if serving or former:
            matches[index] = RowMatch(None, former, serving) if row.amendment else RowMatch(serving, former)
    return matches


def _existing_request(booking: TermBooking) -> ExistingRequest:
    return ExistingRequest(booking.request, booking.outcome, frozenset(booking.names))
