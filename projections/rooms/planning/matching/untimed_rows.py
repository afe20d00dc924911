"""The rows of a list that have no meeting times. Only their ids identify them."""

from collections.abc import Iterator, Sequence

from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import ANY
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.changed_meanings import find_reinterpreted_groups, have_same_hours
from projections.rooms.planning.matching.inherited_values import with_origin
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.term_bookings import TermBooking, used_keys
from projections.rooms.state.write_model import WriteModel


def untimed_request(request: ImportedRequest, list_name: str) -> ImportedRequest:
    """Return the request to send for a row.

    A plain row of an unnamed list gets no origin, so that its event keeps the form that older releases read.
    """
    if request.fit is None and not list_name and not request.meanings:
        return request
    requirements = request.requirements
    origin = Origin.of(requirements)._replace(list_name=list_name, meanings=request.meanings, sources=request.sources)
    return with_origin(request, requirements, origin)


def untimed_keys(requests: Sequence[ImportedRequest], state: WriteModel) -> set[tuple[int, str]]:
    """Return the keys of the finished requests that a list's rows without meeting times have made."""
    untimed = (request for request in requests if not request.requirements.hours)
    return {key for request in untimed for key in used_keys(state, *request.key)}


def pair_reinterpreted_rows(
    requests: Sequence[ImportedRequest], bookings: Sequence[TermBooking], state: WriteModel
) -> Iterator[tuple[ListRow, TermBooking]]:
    """Pair rows with their list's active bookings if a meaning or a role has given the rows other ids."""
    listed_keys = untimed_keys(requests, state)
    active_keys = {booking.request.key for booking in bookings}
    by_key = {booking.request.key: booking for booking in bookings if booking.request.key not in listed_keys}
    other_rows = []
    for index, request in enumerate(requests if by_key else ()):
        if not active_keys.isdisjoint(used_keys(state, *request.key)):
            continue
        row = ListRow(index, request, request.names, Origin.from_stored(request.requirements.origin) or Origin(ANY))
        if keys := [key for old in request.former_keys for key in used_keys(state, *old) if key in by_key]:
            yield row, by_key.pop(keys[0])
        else:
            other_rows.append(row)
    for rows, group in find_reinterpreted_groups(other_rows, [*by_key.values()], have_same_hours):
        yield from zip(rows, group, strict=False)
