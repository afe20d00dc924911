"""Change the name, seats, features, reservations or departments of one room in a term's list."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from es.name_validation import TEXT_CHARS_MAX, clean_text, is_name
from nodes.config.cluster import ClusterConfig
from ops.errors import REFUSED
from ops.lists.tables.cells import split_labels
from ops.services.errors import InvalidInput, NotFound
from ops.services.terms.joined_rooms import propose_joined_changes, with_joined_changes
from ops.services.terms.opening import TermRoomList
from ops.services.terms.renames import rename_rooms
from ops.services.terms.room_changes import RoomRevision, apply_room_changes
from ops.services.terms.room_names import rooms_by_name
from projections.rooms.domain.catalog import SEATS_MAX, CatalogInvalid, OwningFaculty, Room
from projections.rooms.domain.department_names import split_departments
from projections.rooms.domain.limits import DEPARTMENTS_MAX, LABELS_MAX
from projections.rooms.domain.name_matching import distinct_names, normalize_name
from projections.rooms.history.store import RequestHistory


class TypedRoom(NamedTuple):
    """A room's values as a user types them."""

    name: str
    seats: str
    features: str
    owner_ids: Sequence[str]
    departments: str

    @staticmethod
    def of(room: Room) -> TypedRoom:
        owner_ids = [str(owner.faculty_id) for owner in room.kept_for]
        return TypedRoom(room.id, str(room.seats or ""), ", ".join(room.labels), owner_ids, ", ".join(room.departments))


class RoomEdit(NamedTuple):
    """A room of a term as its user saw it, and as the user wants it. Only the differences are saved."""

    term: str
    shown: Room
    edited: Room

    def room_list(self, history: RequestHistory, *, changes_joined: bool) -> TermRoomList:
        """Apply the edit to the newest list, so that it keeps what others have saved since. Raises InvalidInput."""
        name = require_editable_room(history, self.term, self.shown.id).id
        old = history.terms[self.term].catalog
        change = RoomRevision(self.shown._replace(id=name), self.edited._replace(id=name))
        try:
            rooms = TermRoomList(self.term, apply_room_changes(old, [change]))
            if changes_joined:
                rooms = with_joined_changes(rooms, propose_joined_changes(old, rooms))
        except CatalogInvalid:
            raise InvalidInput("features", "room_edit.too_large", kind=REFUSED) from None
        # Together with a colleague's features, or a joined room's own, there can be more than were typed.
        if any(len(room.labels) > LABELS_MAX for room in rooms.catalog.current_rooms):
            raise _bad_features()
        if self.edited.id in (self.shown.id, name):
            return rooms
        return rename_rooms(history, rooms, {name: self.edited.id})

    def joined_changes(self, history: RequestHistory) -> list[RoomRevision]:
        """Return what `changes_joined` would change. Raises InvalidInput."""
        return propose_joined_changes(history.terms[self.term].catalog, self.room_list(history, changes_joined=False))

    def overwritten_change(self, history: RequestHistory) -> RoomRevision | None:
        """Return the values that someone else has changed meanwhile, and that this edit changes differently.

        Features cannot conflict, because each is added or removed separately.
        """
        current = require_editable_room(history, self.term, self.shown.id)
        overwritten = {}
        for field in ("id", "seats", "kept_for", "departments"):
            if len({getattr(room, field) for room in (self.shown, self.edited, current)}) == 3:
                overwritten[field] = getattr(current, field)
        return RoomRevision(self.shown, self.shown._replace(**overwritten)) if overwritten else None


def find_editable_room(history: RequestHistory, term: str, name: str) -> Room | None:
    """Return a room of an open term, which may have been renamed since.

    An edit of one sample room would make all of them count as real.
    """
    term_history = history.terms.get(term)
    if term_history is None or term_history.closed_seq is not None or term_history.catalog.is_sample:
        return None
    rooms = rooms_by_name(term_history.catalog)
    return rooms.get(name) or rooms.get(term_history.find_latest_id(name) or "")


def require_editable_room(history: RequestHistory, term: str, name: str) -> Room:
    """Like `find_editable_room`, but raises NotFound."""
    if (room := find_editable_room(history, term, name)) is None:
        raise NotFound("", "room_edit.not_listed", {"room": name, "term": term}, REFUSED)
    return room


def find_earlier_room(history: RequestHistory, term: str, room: Room, seq: int) -> Room:
    """Return a room as it was after event `seq`, or as it is if the term did not have it yet."""
    term_history = history.terms[term]
    for position, earlier in enumerate(term_history.catalog_at(seq).rooms):
        if term_history.latest_id(position, seq) == room.id:
            return earlier
    return room


def possible_owners(config: ClusterConfig, room: Room) -> Mapping[int, str]:
    """Return the faculties for which a room can be reserved. A joined room has the reservations of its parts."""
    return {} if room.parts else config.faculty_names() | dict(room.kept_for)


def parse_room_edit(config: ClusterConfig, room: Room, typed: TypedRoom) -> Room:
    """Return the room with the typed values. Empty seats mean an unknown capacity. Raises InvalidInput."""
    shown = TypedRoom.of(room)
    room = room._replace(seats=_parse_seats(typed.seats))
    if typed.name != shown.name:
        room = room._replace(id=_parse_name(room, typed.name))
    if typed.features != shown.features:  # an imported feature may itself contain a comma
        room = room._replace(labels=_parse_features(typed.features))
    if typed.departments != shown.departments:
        room = room._replace(departments=_parse_departments(typed.departments))
    if set(typed.owner_ids) == set(shown.owner_ids):
        return room
    if room.parts:
        raise InvalidInput("", "room_edit.joined_owners", kind=REFUSED)
    owners = [OwningFaculty(*owner) for owner in sorted(possible_owners(config, room).items())]
    return room._replace(kept_for=tuple(owner for owner in owners if str(owner.faculty_id) in typed.owner_ids))


def _parse_name(room: Room, text: str) -> str:
    # An imported list recognizes a joined room and its parts only by the + in its name.
    if room.parts:
        raise InvalidInput("name", "room_edit.joined_name", kind=REFUSED)
    name = " ".join(clean_text(text).split())
    if not is_name(name):
        raise InvalidInput("name", "room_edit.bad_name", {"length": TEXT_CHARS_MAX})
    if "+" in name and "+" not in room.id:
        raise InvalidInput("name", "room_edit.plus_in_name")
    return name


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
        raise _bad_features()
    return tuple(features.values())


def _parse_departments(text: str) -> tuple[str, ...]:
    names = distinct_names(split_departments(text))
    if len(names) > DEPARTMENTS_MAX or not all(map(is_name, names)):
        limits = {"most": DEPARTMENTS_MAX, "length": TEXT_CHARS_MAX}
        raise InvalidInput("departments", "room_edit.bad_departments", limits)
    return tuple(names)


def _bad_features() -> InvalidInput:
    return InvalidInput("features", "room_edit.bad_features", {"most": LABELS_MAX, "length": TEXT_CHARS_MAX})
