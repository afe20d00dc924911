"""The simulated engine satisfies the engine contract."""

from collections import defaultdict

import pytest

from es.replication.messages import Fetch, Frame, Message
from tests.contract.engine_contract import Engine, EngineContract
from tests.simulation.engine_cluster import Connection, SimulatedEngine


class Simulated(Engine):
    def __init__(self) -> None:
        self.engine = SimulatedEngine()
        self.connections: defaultdict[str, Connection] = defaultdict(Connection)

    def send(self, server: str, message: Frame | Fetch) -> None:
        self.connections[server].pending.append(message)

    def receive(self, server: str) -> Message:
        connection = self.connections[server]
        answer = self.engine.ask(connection.pending[0])
        connection.on_answer(answer)
        return answer

    def restore_old_copy(self) -> None:
        del self.engine.log[1:]


class TestSimulatedEngine(EngineContract):
    @pytest.fixture
    def engine(self) -> Engine:
        return Simulated()
