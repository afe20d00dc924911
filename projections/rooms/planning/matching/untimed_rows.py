"""The rows of a list that have no meeting times. Their ids derive from their values, so a changed row has a new id."""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence

from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import ANY
from projections.rooms.planning.import_ids import derive_next_id
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.changed_meanings import find_reinterpreted_groups, have_same_hours
from projections.rooms.planning.matching.inherited_values import with_origin
from projections.rooms.planning.matching.list_row import ListRow, section_key
from projections.rooms.planning.matching.pairing_pool import Item, PairingPool, PairTest
from projections.rooms.planning.matching.regrouping import Section, sections_of
from projections.rooms.planning.term_bookings import TermBooking, used_keys
from projections.rooms.state.outcomes import CONFIRMED
from projections.rooms.state.write_model import WriteModel


def untimed_request(request: ImportedRequest, list_name: str) -> ImportedRequest:
    """Return the request to send for a row.

    A plain row of an unnamed list gets no origin, so that its event keeps the form that older releases read.
    """
    if request.fit is None and not list_name and not request.meanings:
        return request
    requirements = request.requirements
    origin = Origin.of(requirements)._replace(list_name=list_name, meanings=request.meanings, sources=request.sources)
    return with_origin(request, requirements, origin._replace(enrolled=request.enrolled))


def untimed_list_rows(requests: Sequence[ImportedRequest]) -> list[ListRow]:
    return [ListRow(index, request, request.names, Origin(ANY)) for index, request in enumerate(requests)]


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


class UntimedPairing:
    """Pair the rows that their ids do not identify with those bookings of their programs that no row matches.

    `bookings` are the list's. `may_change` and `is_complete` are as in `RowPairing`.
    """

    def __init__(
        self,
        bookings: Sequence[TermBooking],
        state: WriteModel,
        is_unchanged: PairTest,
        may_change: PairTest,
        is_complete: Callable[[Section], bool],
    ) -> None:
        self._state = state
        self._is_unchanged = is_unchanged
        self._may_change = may_change
        self._is_complete = is_complete
        self._by_key = {booking.request.key: booking for booking in bookings}
        self._unmatched = {each.outcome.seq: each for each in bookings if each.outcome.ending == CONFIRMED}

    def run(self, requests: Mapping[int, ImportedRequest], *, retries_denials: bool) -> list[ListRow]:
        """Return the rows that need a comparison. `requests` are by index."""
        rows = []
        identified: dict[ListRow, TermBooking] = {}
        for index, request in requests.items():
            origin = Origin.from_stored(request.requirements.origin) or Origin.of(request.requirements)
            row = ListRow(index, request, request.names, origin)
            known = [booking for booking in self._bookings_with_id(row) if not is_amended(booking)]
            if confirmed := [booking for booking in known if self._unmatched.pop(booking.outcome.seq, None)]:
                identified[row] = confirmed[0]
            elif retries_denials or not known:
                rows.append(row)
        unfinished = self._pair_unfinished_rows(identified)
        self._pair_within_programs(rows)
        changed = [row for row in rows if not row.is_unpaired]
        for row in rows:
            # An amended booking keeps its first row's id, so a further row with those values needs the next id.
            taken = [each for each in self._bookings_with_id(row) if each.is_active and each is not row.booking]
            if taken:
                row.request = row.request._replace(transaction_id=derive_next_id(taken[-1].request.transaction_id))
                changed += [row] if row.is_unpaired else []
        return [*unfinished, *changed]

    def _bookings_with_id(self, row: ListRow) -> list[TermBooking]:
        return [self._by_key[key] for key in used_keys(self._state, *row.request.key) if key in self._by_key]

    def _pair_unfinished_rows(self, identified: Mapping[ListRow, TermBooking]) -> list[ListRow]:
        """Return the rows that an interrupted import has booked without releasing the bookings that they replace."""
        rows = []
        for row, booking in identified.items():
            replaced = [self._unmatched.pop(seq) for seq in booking.origin.replaces if seq in self._unmatched]
            if replaced:
                row.booking = booking
                rows.append(row)
        return rows

    def _pair_within_programs(self, rows: Sequence[ListRow]) -> None:
        active = [booking for booking in self._unmatched.values() if booking.is_active]
        pool = PairingPool(rows, self._may_change)
        pool.pair_first_matches(active, _program_key, self._is_unchanged)
        pool.pair_first_matches(filter(is_amended, self._unmatched.values()), _program_key, self._is_unchanged)
        pool.pair_unambiguous_matches(active, _program_key, lambda row, each: each in self._bookings_with_id(row))
        pool.pair_unambiguous_matches(active, section_key, _share_room_kind)
        pool.pair_unambiguous_matches(active, _program_key, _share_room_kind)
        for own_rows, candidates in pool.group_by_key(active, _program_key):
            # A complete list releases all the candidates, so it does not matter which row stands for which.
            if not all(self._is_complete(sections_of(booking)[0]) for booking in candidates):
                pool.mark_unclear(own_rows, candidates)


def is_amended(booking: TermBooking) -> bool:
    """Return whether an import has changed the values from which a booking's id was derived."""
    if booking.outcome.now is None:
        return False
    first = Origin.of(booking.request.requirements)
    return (first.seats, first.needs) != (booking.origin.seats, booking.origin.needs)


def _program_key(item: Item) -> Hashable:
    return item.request.course


def _share_room_kind(row: ListRow, booking: TermBooking) -> bool:
    """A request for labs alone may be an addition to one for classrooms, and the reverse."""
    return any(new and old for new, old in zip(row.request.room_counts, booking.room_counts, strict=True))
