"""Change the seats, features or reservations of one room in a term's list."""

from collections.abc import Mapping, Sequence

from es.name_validation import TEXT_CHARS_MAX, is_name
from nodes.config.cluster import ClusterConfig
from ops.lists.tables.cells import split_labels
from ops.services.errors import InvalidInput
from ops.services.terms.room_names import rooms_by_name
from projections.rooms.domain.catalog import SEATS_MAX, OwningFaculty, Room
from projections.rooms.domain.limits import LABELS_MAX
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.history.store import RequestHistory


def find_editable_room(history: RequestHistory, term: str, name: str) -> Room | None:
    """Return a room of an open term. An edit of one sample room would make all of them count as real."""
    term_history = history.terms.get(term)
    if term_history is None or term_history.closed_seq is not None or term_history.catalog.is_sample:
        return None
    return rooms_by_name(term_history.catalog).get(name)


def possible_owners(config: ClusterConfig, room: Room) -> Mapping[int, str]:
    """Return the faculties for which a room can be reserved. A joined room has the reservations of its parts."""
    return {} if room.parts else config.faculty_names() | dict(room.kept_for)


def parse_room_edit(config: ClusterConfig, room: Room, seats: str, features: str, owner_ids: Sequence[str]) -> Room:
    """Return the room with the typed values. Empty `seats` mean an unknown capacity. Raises InvalidInput."""
    room = room._replace(seats=_parse_seats(seats))
    if features != ", ".join(room.labels):  # an imported feature may itself contain a comma
        room = room._replace(labels=_parse_features(features))
    if room.parts:
        return room
    owners = [OwningFaculty(*owner) for owner in sorted(possible_owners(config, room).items())]
    return room._replace(kept_for=tuple(owner for owner in owners if str(owner.faculty_id) in owner_ids))


def _parse_seats(text: str) -> int:
    digits = text.strip() or "0"
    is_number = digits.isdecimal() and len(digits) <= len(str(SEATS_MAX))
    if not is_number or int(digits) > SEATS_MAX:
        raise InvalidInput("seats", "room_edit.bad_seats", {"most": SEATS_MAX})
    return int(digits)


def _parse_features(text: str) -> tuple[str, ...]:
    features: dict[str, str] = {}
    for feature in split_labels(text):
        features.setdefault(normalize_name(feature), feature)
    if len(features) > LABELS_MAX or not all(map(is_name, features.values())):
        raise InvalidInput("features", "room_edit.bad_features", {"most": LABELS_MAX, "length": TEXT_CHARS_MAX})
    return tuple(features.values())
