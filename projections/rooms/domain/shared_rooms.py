"""Match the rooms of two terms' catalogs. A room id in both is the same room, and so are a joined room's parts."""

from __future__ import annotations

from functools import lru_cache

from projections.rooms.domain.catalog import Catalog, positions_in


def translate_room_mask(rooms: int, source: Catalog, target: Catalog) -> int:
    """Convert a bitmask of single rooms in the catalog `source` to one of the same rooms in `target`."""
    if source.catalog_id == target.catalog_id:
        return rooms
    masks = _target_masks_by_position(source, target)
    converted = 0
    for position in positions_in(rooms):
        converted |= masks.get(position, 0)
    return converted


@lru_cache(maxsize=64)
def _target_masks_by_position(source: Catalog, target: Catalog) -> dict[int, int]:
    """Map the position of each single room in `source` to its bitmask in `target`."""
    positions = {room: position for position, room in enumerate(target.ids) if position not in target.missing}
    masks: dict[int, int] = {}
    for position, room in enumerate(source.rooms):
        other = positions.get(room.id)
        # If both catalogs list the parts of a joined room, those are matched one by one.
        if other is not None and position not in source.missing and not (room.parts and target.rooms[other].parts):
            for part in positions_in(source.bits[position]):
                masks[part] = masks.get(part, 0) | target.bits[other]
    return masks
