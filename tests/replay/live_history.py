"""Run a sequence of commands on a real primary, and record its state after every event."""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import sha256
from pathlib import Path
from typing import Any, NamedTuple

import msgpack

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from es.machine import Event
from projections.rooms.commands import Answer, Reserve
from projections.rooms.domain.periods import Times
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.machine import RoomsMachine
from tests.unit.replication.driver import CLUSTER, Driver
from tests.unit.rooms.histories import HOLD_MS, LABELLED
from tests.unit.rooms.term_histories import NEW_ID, retarget

Key = tuple[str, int, str]
"""An allocation's term, faculty and transaction id."""


class LiveState(NamedTuple):
    """The server's state digest, and the positions, names and times of each confirmed allocation's rooms."""

    digest: bytes
    positions: dict[Key, set[int]]
    rooms: dict[Key, set[str]]
    times: dict[Key, dict[int, Times]]


class RecordingRooms(RoomsMachine):
    def __init__(self) -> None:
        super().__init__(LABELLED, hold_ms=HOLD_MS)
        self.states = {0: self._state()}

    def evolve(self, event: Event, seq: int, ts_us: int) -> None:
        super().evolve(event, seq, ts_us)
        self.states[seq] = self._state()

    def _state(self) -> LiveState:
        state = LiveState(sha256(msgpack.packb((self.to_plain(),))).digest(), {}, {}, {})
        for name, term in self.inventory.terms.items():
            for (faculty_id, request_id), allocation in self.inventory.confirmed(term):
                key = name, faculty_id, transaction_id_of(request_id)
                state.positions[key], state.rooms[key] = (
                    set(allocation.positions),
                    set(term.catalog.names(allocation.positions)),
                )
                _, placements = self.inventory.placements((faculty_id, request_id))
                state.times[key] = {placement.room: placement.times for placement in placements}
        return state


class LivePrimary:
    """A primary without a backup. Commands that arrive together share a batch, as on a busy server."""

    def __init__(self) -> None:
        self._driver = Driver(machines=[RecordingRooms()])
        self._driver.become_primary()

    @property
    def machine(self) -> Any:
        return self._driver.replica.node.fold.machines[RoomsMachine.name]

    def play(self, steps: Iterable[Any]) -> None:
        """Run the steps of tests.unit.rooms.term_histories, sealing a batch after every third one."""
        for number, step in enumerate(steps):
            if isinstance(step, int):
                self._commit()
                self._driver.run_for(step / 1_000)
            elif isinstance(step, Reserve) and step.transaction_id == NEW_ID:
                self._submit(step._replace(transaction_id=f"t{number}"))
                self._submit(Answer(f"t{number}", step.faculty_id, accept=True))
            else:
                self._submit(retarget(self, step))
            if number % 3 == 2:
                self._commit()
        self._commit()

    def do(self, command: Any) -> None:
        """Commit one command as it is."""
        self._submit(command)
        self._commit()

    def states(self) -> list[LiveState]:
        """Return the state after each event, starting at seq 0. Kernel events leave the state unchanged."""
        states = [self.machine.states[0]]
        for seq in range(1, self._driver.head_seq + 1):
            states.append(self.machine.states.get(seq, states[-1]))
        return states

    def store(self, data_dir: Path) -> None:
        log = LmdbLog.create(data_dir, NodeIdentity(CLUSTER, "a", "a1"))
        log.write(LogWrite(tuple(self._driver.log.batches(1)), commit_seq=self._driver.replica.node.commit_seq))
        log.close()

    def _submit(self, command: Any) -> None:
        self._driver.replica.submit(object(), RoomsMachine.name, command, self._driver.now)

    def _commit(self) -> None:
        self._driver.collect(self._driver.replica.flush(self._driver.now))
        self._driver.fsync()
