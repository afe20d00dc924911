"""Find the bookings whose room lost a required feature through a new room list."""

from collections.abc import Iterator
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.best_fit import rooms_suitable_for


class LostFeatures(NamedTuple):
    """The required features that a booking's room lacks, and the booking's meetings there."""

    booking: Booking
    room: Room
    features: tuple[str, ...]
    when: DatedTimes


def find_lost_features(history: RequestHistory, term_name: str) -> Iterator[LostFeatures]:
    """Yield each booking and room. A room that already lacked a feature when the booking got it was a choice."""
    term = history.terms[term_name]
    catalog = term.catalog
    for position, change_seqs in _find_changed_rooms(history, term_name).items():
        for booking in history.bookings_in_rooms(term, [position]):
            lacking = [need for need in booking.requirements.needs if not has_feature(catalog, position, need)]
            times = next((each.times for each in booking.placements if each.room == position), None)
            if booking.state != CONFIRMED or not lacking or times is None:
                continue
            earlier_catalogs = [term.catalog_at(seq - 1) for seq in change_seqs if _had_room(booking, position, seq)]
            lost = [need for need in lacking if any(has_feature(old, position, need) for old in earlier_catalogs)]
            # A booking that asked for the room by name has lost nothing through a rename.
            former_names = {normalize_name(old.ids[position]) for old in earlier_catalogs}
            lost = [need for need in lost if normalize_name(need) not in former_names]
            if lost:
                yield LostFeatures(booking, catalog.rooms[position], tuple(lost), booking.dated_times(times))


def has_feature(catalog: Catalog, position: int, feature: str) -> bool:
    return bool(rooms_suitable_for(catalog, Requirements(needs=(feature,))) >> position & 1)


def _find_changed_rooms(history: RequestHistory, term_name: str) -> dict[int, list[int]]:
    """Return the events that changed each room, by its position. A room keeps its position while it is booked."""
    term = history.terms[term_name]
    change_seqs: dict[int, list[int]] = {}
    for seq in term.catalog_change_seqs:
        pairs = zip(term.catalog_at(seq - 1).rooms, term.catalog_at(seq).rooms, strict=False)
        for position, (old, new) in enumerate(pairs):
            if old != new and position < len(term.catalog.rooms):
                change_seqs.setdefault(position, []).append(seq)
    return change_seqs


def _had_room(booking: Booking, position: int, seq: int) -> bool:
    return booking.number < seq and any(each.room == position for each in booking.at(seq).placements)
