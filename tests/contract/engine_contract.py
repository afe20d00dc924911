"""What an engine must do for the servers whose log it holds (es.external_log.replica). The tests of each engine inherit
this suite.
"""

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
    def tell(self, server: str, message: Frame | Fetch) -> None:
        """A server asks."""

    @abstractmethod
    def hear(self, server: str) -> Message:
        """The next answer that it gets."""

    @abstractmethod
    def forget(self) -> None:
        """The engine comes back from a copy of its first batch."""


def append(batch: Batch) -> Frame:
    return Frame(CLUSTER, EPOCH, 0, batch.data)


def read(after: LogHead = EMPTY) -> Fetch:
    return Fetch(CLUSTER, EPOCH, Member("a", "1"), after.seq, after.hash)


def stands(batch: Batch) -> Ack:
    return Ack(CLUSTER, EPOCH, ENGINE, batch.last_seq, batch.hash)


def answers(engine: Engine, server: str, *asked: Frame | Fetch) -> list[Message]:
    for message in asked:
        engine.tell(server, message)
    return [engine.hear(server) for _ in asked]


def what_follows(engine: Engine, server: str, after: LogHead = EMPTY) -> list[bytes]:
    """What a server reads up to the end."""
    found: list[bytes] = []
    while True:
        (answer,) = answers(engine, server, read(after))
        assert isinstance(answer, Batches)
        assert (answer.after_seq, answer.hash) == (after.seq, after.hash)
        if not answer.batches:
            assert answer.head_seq == answer.commit_seq == after.seq
            return found
        found += answer.batches
        after = head_of(decode_batch(found[-1]))


class EngineContract(ABC):
    @pytest.fixture
    @abstractmethod
    def engine(self) -> Engine: ...

    def fill(self, engine: Engine, server: str, batches: Sequence[Batch]) -> None:
        assert answers(engine, server, read(), *map(append, batches))[1:] == [stands(batch) for batch in batches]

    def test_a_batch_stands_after_the_one_that_it_follows(self, engine: Engine) -> None:
        batches = chain(300)
        self.fill(engine, "a", batches)
        assert what_follows(engine, "b") == datas(batches)
        assert what_follows(engine, "b", head_of(batches[7])) == datas(batches[8:])

    def test_of_two_batches_after_the_same_one_the_engine_takes_one(self, engine: Engine) -> None:
        end = EMPTY
        for epoch in range(1, 2 * ROUNDS, 2):
            ours, others = chain(2, after=end, epoch=epoch), chain(2, after=end, epoch=epoch + 1)
            for server in "ab":
                assert what_follows(engine, server, end) == []
            for server, batches in ("a", ours), ("b", others):
                for batch in batches:
                    engine.tell(server, append(batch))
            heard = {"a": engine.hear("a"), "b": engine.hear("b")}
            winner, loser = ("a", "b") if heard["b"] == REFUSED else ("b", "a")
            won = ours if winner == "a" else others
            assert heard == {winner: stands(won[0]), loser: REFUSED}
            assert engine.hear(winner) == stands(won[1])
            assert what_follows(engine, loser, end) == datas(won), "what built on a refused batch was dropped"
            end = head_of(won[1])

    def test_a_log_that_was_put_back_to_an_older_state_takes_what_it_lacks(self, engine: Engine) -> None:
        batches = chain(3)
        self.fill(engine, "a", batches)
        engine.forget()
        first, end = head_of(batches[0]), head_of(batches[-1])
        for server in "bc":
            assert answers(engine, server, read(end)) == [
                Batches(CLUSTER, EPOCH, first.seq, first.seq, first.hash, first.seq, ())
            ]
        for server in "bc":
            missing = batches[1:]
            assert answers(engine, server, *map(append, missing)) == [stands(batch) for batch in missing]
        assert what_follows(engine, "d") == datas(batches)
