"""A stream of NATS JetStream follows the contract of engines."""

import asyncio
import gc
from collections import deque
from collections.abc import Callable, Coroutine, Iterator
from contextlib import closing
from dataclasses import replace
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from nats.js.api import StreamConfig

from es.replication.clock_reading import ClockReading
from es.replication.effects import PublishFrame, SendMessage
from es.replication.messages import ENGINE, Fetch, Frame, Message
from nodes.config.cluster import ClusterConfig, ConfigError, one_host
from nodes.config.jetstream import JetStreamConfig
from nodes.jetstream.replica_link import JetStreamLink
from nodes.jetstream.stream import LogStream
from nodes.process.loop import Loop
from tests.contract.chains import chain
from tests.contract.engine_contract import CLUSTER, Engine, EngineContract, append, read, stands, what_follows
from tests.contract.nats_server import NatsServer
from tests.process.running_cluster import wait_for

NUMBERS = count()


class Waiting:
    """A participant that only listens."""

    def deadline(self) -> None:
        return None

    def on_turn(self, now: ClockReading) -> None: ...


class Peer:
    """The link of one server."""

    def __init__(self, config: ClusterConfig, server: str) -> None:
        self.loop = Loop()
        self.heard: deque[Message] = deque()
        own = replace(config.servers[0], name=server)
        self.replica = SimpleNamespace(trouble=None)
        self.link = JetStreamLink(config, own, self.loop, self.replica, self._deliver)  # type: ignore[arg-type]

    def _deliver(self, message: Message, sender: str, now: ClockReading) -> None:
        self.heard.append(message)

    def until(self, fact: Callable[[], Any]) -> None:
        while not fact():
            self.loop.turn(Waiting())

    def trouble(self) -> str:
        """What the replica is told."""
        self.link.tick(self.loop.clock())
        return self.replica.trouble or ""

    def close(self) -> None:
        self.link.close()
        self.loop.close()


class RealEngine(Engine):
    def __init__(self, nats: NatsServer) -> None:
        self.engine = JetStreamConfig((nats.url_of("all"),), f"stream-{next(NUMBERS)}", replicas=1)
        of_servers = replace(self.engine, urls=(nats.url_of("server"),))
        self.config = replace(one_host(Path("/"), cluster_id=CLUSTER), engine=of_servers)
        self.peers: dict[str, Peer] = {}
        self.manage(lambda stream: stream.create())

    def manage(self, act: Callable[[LogStream], Coroutine[Any, Any, Any]]) -> None:
        async def managed() -> None:
            async def on_error(error: Exception) -> None:
                raise error

            stream = LogStream(self.engine, "test", on_error)
            await stream.connect()
            await act(stream)
            await stream.close()

        asyncio.run(managed())

    def peer(self, server: str) -> Peer:
        if server not in self.peers:
            self.peers[server] = Peer(self.config, server)
        return self.peers[server]

    def tell(self, server: str, message: Frame | Fetch) -> None:
        link = self.peer(server).link
        if isinstance(message, Fetch):
            link.tell(SendMessage(ENGINE.node, message))
        else:
            link.publish(PublishFrame(message))

    def hear(self, server: str) -> Message:
        peer = self.peer(server)
        peer.until(lambda: peer.heard)
        return peer.heard.popleft()

    def forget(self) -> None:
        async def again(stream: LogStream) -> None:
            first, _ = await stream.read(0)
            await stream.nats.jetstream().delete_stream(stream.name)
            await stream.create()
            assert await stream.append(first[0], 0)

        self.manage(again)

    def close(self) -> None:
        for peer in self.peers.values():
            peer.close()


@pytest.fixture(scope="module")
def nats(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NatsServer]:
    server = NatsServer(tmp_path_factory.mktemp("nats"))
    yield server
    server.stop()


class TestJetStream(EngineContract):
    @pytest.fixture
    def engine(self, nats: NatsServer) -> Iterator[RealEngine]:
        with closing(RealEngine(nats)) as engine:
            yield engine

    def test_a_lost_confirmation_is_found_out(self, engine: RealEngine, nats: NatsServer) -> None:
        first, second = chain(2)
        self.fill(engine, "a", [first])
        nats.freeze()
        engine.tell("a", append(second))
        link = engine.peer("a").link
        wait_for(lambda: link.ignored["engine silent"], "no confirmation comes")
        nats.thaw()
        assert engine.hear("a") == stands(second)
        assert what_follows(engine, "b") == [first.data, second.data]

    def test_a_lost_connection_is_a_trouble_until_it_is_back(self, engine: RealEngine, nats: NatsServer) -> None:
        self.fill(engine, "a", chain(1))
        nats.stop()
        wait_for(engine.peer("a").trouble, "it says what is wrong")
        nats.start()
        wait_for(lambda: not engine.peer("a").trouble(), "nothing is wrong, though the server has nothing to ask")

    def ends_with(self, engine: RealEngine, why: str, **other: Any) -> None:
        """A server that reads from another place ends, and says so."""
        assert engine.config.engine is not None
        peer = Peer(replace(engine.config, engine=replace(engine.config.engine, **other)), "a")
        peer.link.tell(SendMessage(ENGINE.node, read()))
        with closing(peer), pytest.raises(ConfigError, match=why):
            peer.until(lambda: peer.heard)

    @pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
    def test_wrong_credentials_end_a_server(self, engine: RealEngine, nats: NatsServer) -> None:
        self.ends_with(engine, "engine.credentials: .*Authorization Violation", urls=(nats.url_of("nobody"),))
        gc.collect()  # the client of NATS forgets to close a connection that was refused

    def test_a_stream_that_may_lose_events_ends_a_server(self, engine: RealEngine) -> None:
        config = StreamConfig(name="aged", subjects=["aged.log"], max_age=60)
        engine.manage(lambda stream: stream.nats.jetstream().add_stream(config))
        self.ends_with(engine, "engine.stream: the stream 'aged' must have max_age = 0, not 60", stream="aged")

    def test_a_message_that_is_no_batch_ends_a_server(self, engine: RealEngine) -> None:
        engine.manage(lambda stream: stream.nats.jetstream().publish(f"{stream.name}.log", b"hello"))
        self.ends_with(engine, "engine.stream: .* contains a message that is not a batch")

    def test_a_server_waits_for_a_missing_stream_and_says_so(self, engine: RealEngine) -> None:
        engine.manage(lambda stream: stream.nats.jetstream().delete_stream(stream.name))
        engine.tell("a", read())
        wait_for(lambda: "create it with `aulario engine fill`" in engine.peer("a").trouble(), "it names the remedy")
        engine.manage(lambda stream: stream.create())
        assert what_follows(engine, "a") == []
