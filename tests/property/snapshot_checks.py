"""Check that a state or a history continues unchanged after a snapshot."""

from typing import Any

import msgpack

from es.machine import Machine
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.room_status import RoomStatusQuery
from tests.unit.rooms.driver import Driver, fold


def serialized(machine: Machine) -> bytes:
    data: bytes = msgpack.packb(machine.to_plain())
    return data


def restored_copy(machine: Machine) -> Any:
    """Return a machine restored from the serialized state."""
    restored = machine.fresh()
    restored.restore(msgpack.unpackb(serialized(machine), use_list=False))
    return restored


def check_state_resumes_from_a_snapshot(driver: Driver, cut: int, commands: list[Any]) -> None:
    """Check that restoring a snapshot taken at `cut` and applying the remaining batches yields the original state."""
    machine = driver.machine.fresh()
    restored: RoomsMachine | None = None
    cut_index = cut % (len(driver.batches) + 1)
    for number, batch in enumerate(driver.batches):
        if number == cut_index:
            restored = restored_copy(machine)
        fold(machine, batch)
        if restored is not None:
            fold(restored, batch)
            assert serialized(restored) == serialized(machine)
    restored = restored or restored_copy(machine)
    assert serialized(restored) == serialized(driver.machine)
    now_us = driver.now_us
    for command in commands:
        assert restored.decide(command, now_us) == driver.machine.decide(command, now_us)
    for later_us in (now_us, now_us + 1_000_000_000):
        assert restored.due(later_us, 100) == driver.machine.due(later_us, 100)
    assert restored.next_deadline() == driver.machine.next_deadline()


def check_history_resumes_from_a_snapshot(batches: list[Any], cut: int) -> None:
    cut_index = cut % (len(batches) + 1)
    history = RequestHistory.of(batches[:cut_index])
    restored = RequestHistory()
    restored.restore(msgpack.unpackb(msgpack.packb(history.to_plain()), use_list=False))
    restored.seq = history.seq
    for batch in batches[cut_index:]:
        history.apply(batch)
        restored.apply(batch)
    assert restored.to_plain() == history.to_plain()
    assert RequestQuery(restored).search(limit=100) == RequestQuery(history).search(limit=100)
    for name in history.terms:
        assert RoomStatusQuery(restored).rooms(name) == RoomStatusQuery(history).rooms(name)
        assert RoomStatusQuery(restored).occupants_by_room(name) == RoomStatusQuery(history).occupants_by_room(name)
