"""Catalogs: room order, catalog ids and validation messages."""

import random

import pytest

from projections.rooms.domain.catalog import Catalog, CatalogInvalid, Room, default_catalog
from projections.rooms.policies.base import choose_with_mobile_labs
from tests.unit.rooms.histories import LABELLED


def test_default_catalog_has_ten_buildings_of_38_classrooms_and_6_labs() -> None:
    catalog = default_catalog()
    assert (catalog.classrooms.bit_count(), catalog.labs_total, catalog.total) == (380, 60, 440)
    assert len(catalog.buildings) == 10
    assert {"B03-C12", "B03-L04"} <= set(catalog.ids)
    assert len(set(catalog.ids)) == 440


def test_catalog_id_does_not_depend_on_room_order() -> None:
    rooms = list(default_catalog().rooms)
    random.Random(5).shuffle(rooms)
    assert Catalog.of(rooms).rooms == default_catalog().rooms
    assert Catalog.of(rooms).catalog_id == default_catalog().catalog_id


def test_changed_capacity_changes_the_catalog_id() -> None:
    rooms = list(default_catalog().rooms)
    rooms[7] = rooms[7]._replace(seats=rooms[7].seats + 1)
    assert Catalog.of(rooms).catalog_id != default_catalog().catalog_id


def test_bit_masks_agree_with_the_room_list() -> None:
    catalog = default_catalog()
    for position, room in enumerate(catalog.rooms):
        building = catalog.buildings[catalog.building_at[position]]
        assert building.name == room.building
        kind_mask = building.labs if room.kind == "lab" else building.classrooms
        assert kind_mask >> (position - building.base) & 1
        assert bool(catalog.labs & catalog.bits[position]) == (room.kind == "lab")
    assert catalog.mask(range(440)) == catalog.every == catalog.classrooms | catalog.labs


@pytest.mark.parametrize(
    ("rooms", "message"),
    [
        ([], "1 to 2048 rooms"),
        ([Room(f"{n}", "lab", "B", 1) for n in range(2_049)], "1 to 2048 rooms"),
        ([Room(f"{n}", "lab", f"{n}", 1) for n in range(257)], "at most 256 buildings"),
        ([Room(f"{n:0200}", "lab", "B", 1) for n in range(400)], "the catalog is too large"),
    ],
    ids=["none", "rooms", "buildings", "bytes"],
)
def test_empty_or_oversized_catalog_is_rejected(rooms: list[Room], message: str) -> None:
    with pytest.raises(CatalogInvalid, match=message):
        Catalog.of(rooms)


def test_labels_and_joined_rooms_round_trip_through_event_rows() -> None:
    catalog = Catalog.of(reversed(LABELLED.rooms))
    assert catalog.rooms == LABELLED.rooms
    decoded = Catalog.from_rows(catalog.rows)
    assert (decoded.rooms, decoded.catalog_id, decoded.bits) == (catalog.rooms, catalog.catalog_id, catalog.bits)


def test_joined_room_covers_its_parts_and_is_not_counted_in_totals() -> None:
    assert (LABELLED.total, LABELLED.labs_total, LABELLED.classrooms) == (5, 1, 0b01111)
    assert LABELLED.mask((LABELLED.ids.index("A1+A2"),)) == 0b00011


@pytest.mark.parametrize(
    ("parts", "message"),
    [
        (("A1", "C9"), "part 'C9' of joined room 'X' is not a single room in the list"),
        (("A1", "A1+A2"), "part 'A1.A2' of joined room 'X' is not a single room"),
        (("A1", "B2"), "part 'B2' of joined room 'X' is a lab, not a classroom"),
        (("A1", "A1"), "'X' needs two or more different parts"),
    ],
)
def test_a_joined_room_is_made_of_single_rooms_of_its_kind(parts: tuple[str, ...], message: str) -> None:
    with pytest.raises(CatalogInvalid, match=message):
        Catalog.of([*LABELLED.rooms, Room("X", "classroom", "A", 1, (), parts)])


def test_2048_rooms_with_five_labels_fit_one_event() -> None:
    labels = [f"equipment {n}" for n in range(100)]
    rooms = [
        Room(f"B{n // 50:02}-{n:04}", "classroom", f"Edificio {n // 50}", 40, tuple(labels[n % 90 : n % 90 + 5]))
        for n in range(2_048)
    ]
    assert set(Catalog.from_rows(Catalog.of(rooms).rows).rooms) == set(rooms)


def test_updated_catalog_keeps_the_indexes_of_existing_rooms() -> None:
    remaining_rooms = [room for room in LABELLED.rooms if room.id in ("A2", "A3", "B2")]
    relisted_catalog = LABELLED.with_room_list(Catalog.of([*remaining_rooms, Room("A0", "classroom", "A", 9)]))
    assert relisted_catalog.ids == (*LABELLED.ids, "A0")
    assert relisted_catalog.names(tuple(sorted(relisted_catalog.missing))) == ("A1", "B1", "A1+A2")
    assert (relisted_catalog.total, relisted_catalog.classrooms, relisted_catalog.labs) == (4, 0b1000110, 0b0010000)
    assert [room.id for room in relisted_catalog.current_rooms] == ["A2", "A3", "B2", "A0"]
    decoded = Catalog.from_rows(relisted_catalog.rows)
    assert (decoded.missing, decoded.buildings, decoded.catalog_id) == (
        relisted_catalog.missing,
        relisted_catalog.buildings,
        relisted_catalog.catalog_id,
    )


def test_policy_groups_a_room_added_by_a_later_import_with_its_building() -> None:
    first_catalog = Catalog.of(
        [Room("A1", "classroom", "A", 1), Room("B1", "classroom", "B", 1), Room("B2", "classroom", "B", 1)]
    )
    relisted_catalog = first_catalog.with_room_list(Catalog.of([*first_catalog.rooms, Room("A2", "classroom", "A", 1)]))
    free = relisted_catalog.every ^ relisted_catalog.mask((0,))
    selection = choose_with_mobile_labs(relisted_catalog, free, 1, 0, partial=False)
    assert selection is not None
    assert relisted_catalog.names(selection.classrooms) == ("A2",)
