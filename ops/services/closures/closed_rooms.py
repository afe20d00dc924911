"""Find the rooms of a closure in other terms, which may list them as parts or as joined rooms."""

from collections.abc import Sequence

from ops.services.bookings.correction_scope import InvalidCorrection
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.shared_rooms import translate_room_mask


class ClosedRooms:
    """Rooms of one catalog, in any spelling. Raises InvalidCorrection for a room that the catalog lacks."""

    def __init__(self, catalog: Catalog, names: Sequence[str]) -> None:
        self._catalog = catalog
        if unknown_room := find_unknown_room(catalog, names):
            raise InvalidCorrection("no_such_room", {"room": unknown_room})
        positions = _positions_by_name(catalog)
        self._mask = catalog.mask(positions.get(name, positions[normalize_name(name)]) for name in names)
        self.ids = self.ids_in(catalog)

    def mask_in(self, catalog: Catalog) -> int:
        return translate_room_mask(self._mask, self._catalog, catalog)

    def ids_in(self, catalog: Catalog) -> tuple[str, ...]:
        """Return the single rooms of a catalog that share space with these rooms."""
        return catalog.names(tuple(positions_in(self.mask_in(catalog))))


def find_unknown_room(catalog: Catalog, names: Sequence[str]) -> str | None:
    positions = _positions_by_name(catalog)
    return next((name for name in names if normalize_name(name) not in positions), None)


def _positions_by_name(catalog: Catalog) -> dict[str, int]:
    """Return the position of each current room by its id, and by its normalized id."""
    positions = {room: position for position, room in enumerate(catalog.ids) if position not in catalog.missing}
    return {normalize_name(room): position for room, position in positions.items()} | positions
