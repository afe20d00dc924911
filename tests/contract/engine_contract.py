"""The contract of an external log engine (es.external_log.replica). Each engine's tests inherit this suite."""

from abc import ABC, abstractmethod
from collections.abc import Sequence

import pytest

from es.codec import Batch, decode_batch
from es.log.base import EMPTY, LogHead
from es.log.chain_rules import head_of
from es.replication.messages import ENGINE, Ack, Batches, Fetch, Frame, Member, Message, Outdated
from tests.contract.chains import IDENTITY, chain, datas

CLUSTER, EPOCH, ROUNDS = IDENTITY.cluster_id, 7, 50
REFUSED = Outdated(CLUSTER, EPOCH)


class Engine(ABC):
    """An engine with an empty log."""

    @abstractmethod
    def send(self, server: str, message: Frame | Fetch) -> None:
        """Send a request from a server to the engine."""

    @abstractmethod
    def receive(self, server: str) -> Message:
        """Return the server's next reply."""

    @abstractmethod
    def restore_old_copy(self) -> None:
        """Restore the engine from a copy that has only the first batch."""


def append(batch: Batch) -> Frame:
    return Frame(CLUSTER, EPOCH, 0, batch.data)


def read(after: LogHead = EMPTY) -> Fetch:
    return Fetch(CLUSTER, EPOCH, Member("a", "1"), after.seq, after.hash)


def ack_of(batch: Batch) -> Ack:
    return Ack(CLUSTER, EPOCH, ENGINE, batch.last_seq, batch.hash)


def answers(engine: Engine, server: str, *messages: Frame | Fetch) -> list[Message]:
    for message in messages:
        engine.send(server, message)
    return [engine.receive(server) for _ in messages]


def read_all(engine: Engine, server: str, after: LogHead = EMPTY) -> list[bytes]:
    """Return the encoded batches that a server reads after `after`."""
    batches: list[bytes] = []
    while True:
        (answer,) = answers(engine, server, read(after))
        assert isinstance(answer, Batches)
        assert (answer.after_seq, answer.hash) == (after.seq, after.hash)
        if not answer.batches:
            assert answer.head_seq == answer.commit_seq == after.seq
            return batches
        batches += answer.batches
        after = head_of(decode_batch(batches[-1]))


class EngineContract(ABC):
    @pytest.fixture
    @abstractmethod
    def engine(self) -> Engine: ...

    def fill(self, engine: Engine, server: str, batches: Sequence[Batch]) -> None:
        assert answers(engine, server, read(), *map(append, batches))[1:] == [ack_of(batch) for batch in batches]

    def test_appended_batches_are_read_back_in_order(self, engine: Engine) -> None:
        batches = chain(300)
        self.fill(engine, "a", batches)
        assert read_all(engine, "b") == datas(batches)
        assert read_all(engine, "b", head_of(batches[7])) == datas(batches[8:])

    def test_only_one_of_two_competing_appends_is_accepted(self, engine: Engine) -> None:
        end = EMPTY
        for epoch in range(1, 2 * ROUNDS, 2):
            batches_a, batches_b = chain(2, after=end, epoch=epoch), chain(2, after=end, epoch=epoch + 1)
            for server in "ab":
                assert read_all(engine, server, end) == []
            for server, batches in ("a", batches_a), ("b", batches_b):
                for batch in batches:
                    engine.send(server, append(batch))
            replies = {"a": engine.receive("a"), "b": engine.receive("b")}
            winner, loser = ("a", "b") if replies["b"] == REFUSED else ("b", "a")
            winning_batches = batches_a if winner == "a" else batches_b
            assert replies == {winner: ack_of(winning_batches[0]), loser: REFUSED}
            assert engine.receive(winner) == ack_of(winning_batches[1])
            assert read_all(engine, loser, end) == datas(winning_batches), "what built on a refused batch was dropped"
            end = head_of(winning_batches[1])

    def test_engine_restored_from_an_old_copy_accepts_the_missing_batches(self, engine: Engine) -> None:
        batches = chain(3)
        self.fill(engine, "a", batches)
        engine.restore_old_copy()
        first, end = head_of(batches[0]), head_of(batches[-1])
        for server in "bc":
            assert answers(engine, server, read(end)) == [
                Batches(CLUSTER, EPOCH, first.seq, first.seq, first.hash, first.seq, ())
            ]
        for server in "bc":
            missing_batches = batches[1:]
            assert answers(engine, server, *map(append, missing_batches)) == [
                ack_of(batch) for batch in missing_batches
            ]
        assert read_all(engine, "d") == datas(batches)
