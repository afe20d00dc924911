"""Match the rooms of two terms' catalogs. A room id in both is the same room, and so are a joined room's parts."""

from functools import lru_cache

from projections.rooms.domain.catalog import Catalog, positions_in


@lru_cache(maxsize=256)  # a correction asks again for each section with the same times
def translate_room_mask(rooms: int, source: Catalog, target: Catalog) -> int:
    """Convert a bitmask of single rooms in the catalog `source` to one of the same rooms in `target`."""
    if source.catalog_id == target.catalog_id:
        return rooms
    converted = 0
    for shift, mask in _rooms_by_shift(source, target).items():
        converted |= (rooms & mask) << shift if shift >= 0 else (rooms & mask) >> -shift
    return converted


@lru_cache(maxsize=64)
def _rooms_by_shift(source: Catalog, target: Catalog) -> dict[int, int]:
    """Group the single rooms of `source` by how far their position in `target` is. Similar lists have few groups."""
    positions = {room: position for position, room in enumerate(target.ids) if position not in target.missing}
    masks: dict[int, int] = {}
    for position, room in enumerate(source.rooms):
        other = positions.get(room.id)
        # If both catalogs list the parts of a joined room, those are matched one by one.
        if other is not None and position not in source.missing and not (room.parts and target.rooms[other].parts):
            for part in positions_in(source.bits[position]):
                for other_part in positions_in(target.bits[other]):
                    shift = other_part - part
                    masks[shift] = masks.get(shift, 0) | 1 << part
    return masks
