"""Find the changes of rooms' values between two room lists, and apply them to a third."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import NamedTuple

from ops.services.terms.room_names import rooms_by_name
from projections.rooms.domain.catalog import Catalog, OwningFaculty, Room
from projections.rooms.domain.name_matching import find_renamed_rooms, normalize_name
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year


class RoomRevision(NamedTuple):
    """A room before and after a change, which may also rename it."""

    old: Room
    new: Room

    def apply_to(self, room: Room) -> Room:
        """Return the same room of another list with the changed values. Its other values may differ on purpose."""
        if self.new.seats != self.old.seats:
            room = room._replace(seats=self.new.seats)
        if _owner_ids(self.new) != _owner_ids(self.old):
            room = room._replace(kept_for=self.new.kept_for)
        if set(self.new.departments) != set(self.old.departments):
            room = room._replace(departments=self.new.departments)
        old_features = _features_of(self.old)
        new_features = _features_of(self.new)
        removed = old_features - new_features
        added = new_features - old_features - _features_of(room)
        labels = [label for label in room.labels if normalize_name(label) not in removed]
        labels += [label for label in self.new.labels if normalize_name(label) in added]
        return room._replace(labels=tuple(labels))

    def limited_to(self, earlier: Catalog) -> RoomRevision:
        """Return the change without the seats and features that the room does not have yet in an earlier list."""
        rooms = rooms_by_name(earlier)
        room = rooms.get(self.new.id) or rooms.get(self.old.id, self.old)
        seats = self.new.seats
        if seats != self.old.seats:
            seats = min(seats, room.seats)
        features = _features_of(room) | _features_of(self.old)
        labels = tuple(label for label in self.new.labels if normalize_name(label) in features)
        return self._replace(new=self.new._replace(seats=seats, labels=labels))


def _owner_ids(room: Room) -> set[int]:
    return {owner.faculty_id for owner in room.kept_for}


def _features_of(room: Room) -> set[str]:
    return set(map(normalize_name, room.labels))


def find_room_changes(old: Catalog, new: Catalog, renamed: Iterable[tuple[str, str]] = ()) -> list[RoomRevision]:
    """Return the rooms of both lists that differ. Sample rooms are not real, so they have no changes."""
    if old.is_sample or new.is_sample:
        return []
    new_names = find_renamed_rooms(old, new, renamed)
    new_rooms = rooms_by_name(new)
    changes = []
    for room in old.current_rooms:
        new_room = new_rooms.get(new_names.get(room.id, room.id))
        if new_room is not None and new_room != room:
            changes.append(RoomRevision(room, new_room))
    return changes


def find_changes_since(history: RequestHistory, name: str, first_day: date) -> list[RoomRevision]:
    """Return the changes in a term, in later terms and in years since that term was opened, oldest first.

    They are for a list that applies from `first_day` on, so it gains nothing that a room has only from a later day.
    """
    source = history.terms[name]
    source_calendar = source.calendar_at(history.seq)
    lists: list[tuple[int, Catalog, Catalog, Mapping[str, str], bool]] = []
    for term in list(history.terms.values()):  # a copy, because another thread may apply an event
        calendar = term.calendar_at(history.seq)
        is_earlier = calendar and source_calendar and calendar.last < source_calendar.first
        if is_earlier or (term.closed_seq is not None and term is not source):
            continue
        is_later = term is not source and (calendar is None or calendar.first > first_day)
        for seq in (term.opened_seq, *term.catalog_change_seqs):
            if seq <= source.opened_seq:
                continue
            is_first_list = seq == term.opened_seq or term.catalog_at(seq - 1).is_sample
            if not is_first_list:
                lists.append((seq, term.catalog_at(seq - 1), term.catalog_at(seq), term.renames_at(seq), is_later))
            elif not is_year(history, term.name):  # a year's first list is only a copy
                lists.append((seq, source.catalog_at(seq), term.catalog_at(seq), {}, is_later))
    changes = []
    # Newest first, so that each change gets the name that its room has today.
    latest_names: dict[str, str] = {}
    for _, old, new, renames, is_later in sorted(lists, key=lambda entry: entry[0], reverse=True):
        for old_room, new_room in find_room_changes(old, new, renames.items()):
            change = RoomRevision(old_room, new_room._replace(id=latest_names.get(new_room.id, new_room.id)))
            changes.append(change.limited_to(source.catalog) if is_later else change)
        latest_names |= {old_name: latest_names.get(new_name, new_name) for old_name, new_name in renames.items()}
    return changes[::-1]


def apply_room_changes(catalog: Catalog, changes: Sequence[RoomRevision]) -> Catalog:
    """Return a list with the changes of the rooms that it has, or `catalog` itself if none has an effect.

    Raises CatalogInvalid.
    """
    if catalog.is_sample:
        return catalog
    old_rooms = rooms_by_name(catalog)
    rooms = dict(old_rooms)
    for change in changes:
        # A term that overlaps no other may keep a renamed room's old name.
        name = change.new.id if change.new.id in rooms else change.old.id
        if name in rooms:
            rooms[name] = change.apply_to(rooms[name])
    for name, room in rooms.items():
        if any(rooms[part].kept_for != old_rooms[part].kept_for for part in room.parts):
            rooms[name] = room._replace(kept_for=_owners_of_parts(room, rooms))
    return catalog if rooms == old_rooms else Catalog.in_given_order(rooms.values())


def _owners_of_parts(joined: Room, rooms: Mapping[str, Room]) -> tuple[OwningFaculty, ...]:
    owners = {owner for part in joined.parts for owner in rooms[part].kept_for}
    return tuple(sorted(owners))
