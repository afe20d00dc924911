"""NATS JetStream satisfies the engine contract."""

import asyncio
import json
from collections import deque
from collections.abc import Callable, Coroutine, Iterator
from contextlib import closing
from dataclasses import replace
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from nats.aio.client import Client
from nats.js.api import StreamConfig

from es.limits import BATCH_BYTES_MAX
from es.replication.clock_reading import ClockReading
from es.replication.effects import PublishFrame, SendMessage
from es.replication.messages import ENGINE, Fetch, Frame, Message
from nodes.config.cluster import ClusterConfig, ConfigError, single_host_config
from nodes.config.jetstream import JetStreamConfig
from nodes.jetstream.replica_link import JetStreamLink
from nodes.jetstream.stream import LogStream
from nodes.process.loop import Loop
from ops.lab.scratch_directory import find_free_base_port
from tests.contract.chains import chain, datas
from tests.contract.engine_contract import CLUSTER, Engine, EngineContract, ack_of, append, read, read_all
from tests.contract.nats_server import TWO_ACCOUNTS, NatsServer
from tests.process.running_cluster import wait_for
from tests.unit.ops.command import aulario
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow

NUMBERS = count()


class IdleParticipant:
    """An event loop participant that does no work of its own."""

    def deadline(self) -> None:
        return None

    def on_turn(self, now: ClockReading) -> None: ...


class Peer:
    """One server's link to JetStream."""

    def __init__(self, config: ClusterConfig, server: str) -> None:
        self.loop = Loop()
        self.received: deque[Message] = deque()
        server_config = replace(config.servers[0], name=server)
        self.replica = SimpleNamespace(trouble=None)
        self.link = JetStreamLink(config, server_config, self.loop, self.replica, self._deliver)  # type: ignore[arg-type]

    def _deliver(self, message: Message, sender: str, now: ClockReading) -> None:
        self.received.append(message)

    def until(self, condition: Callable[[], Any]) -> None:
        while not condition():
            self.loop.turn(IdleParticipant())

    def trouble(self) -> str:
        """Return the problem that the link reports to the replica, or an empty string."""
        self.link.tick(self.loop.clock())
        return self.replica.trouble or ""

    def close(self) -> None:
        self.link.close()
        self.loop.close()


class RealEngine(Engine):
    def __init__(self, nats: NatsServer) -> None:
        self.engine = JetStreamConfig((nats.url_of("all"),), f"stream-{next(NUMBERS)}", replicas=1)
        server_engine = replace(self.engine, urls=(nats.url_of("server"),))
        self.config = replace(single_host_config(Path("/"), cluster_id=CLUSTER), engine=server_engine)
        self.peers: dict[str, Peer] = {}
        self.manage(lambda stream: stream.create())

    def manage(self, action: Callable[[LogStream], Coroutine[Any, Any, Any]]) -> None:
        async def managed() -> None:
            async def on_error(error: Exception) -> None:
                raise error

            stream = LogStream(self.engine, "test", on_error)
            await stream.connect()
            await action(stream)
            await stream.close()

        asyncio.run(managed())

    def peer(self, server: str) -> Peer:
        if server not in self.peers:
            self.peers[server] = Peer(self.config, server)
        return self.peers[server]

    def send(self, server: str, message: Frame | Fetch) -> None:
        link = self.peer(server).link
        if isinstance(message, Fetch):
            link.send_to_peer(SendMessage(ENGINE.node, message))
        else:
            link.publish(PublishFrame(message))

    def receive(self, server: str) -> Message:
        peer = self.peer(server)
        peer.until(lambda: peer.received)
        return peer.received.popleft()

    def restore_old_copy(self) -> None:
        async def recreate(stream: LogStream) -> None:
            first, _ = await stream.read(0)
            await stream.nats.jetstream().delete_stream(stream.name)
            await stream.create()
            assert await stream.append(first[0], 0)

        self.manage(recreate)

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

    def test_append_is_acknowledged_after_its_confirmation_timed_out(
        self, engine: RealEngine, nats: NatsServer
    ) -> None:
        first, second = chain(2)
        self.fill(engine, "a", [first])
        nats.freeze()
        engine.send("a", append(second))
        link = engine.peer("a").link
        wait_for(lambda: link.ignored["engine silent"], "no confirmation comes")
        nats.thaw()
        assert engine.receive("a") == ack_of(second)
        assert read_all(engine, "b") == [first.data, second.data]

    def test_lost_connection_is_reported_until_it_is_restored(self, engine: RealEngine, nats: NatsServer) -> None:
        self.fill(engine, "a", chain(1))
        nats.stop()
        wait_for(engine.peer("a").trouble, "the link reports the outage")
        nats.start()
        wait_for(lambda: not engine.peer("a").trouble(), "the idle link recovers")

    def assert_config_error(self, engine: RealEngine, message: str, **settings: Any) -> None:
        """Check that a server with these engine settings stops with a ConfigError."""
        assert engine.config.engine is not None
        peer = Peer(replace(engine.config, engine=replace(engine.config.engine, **settings)), "a")
        peer.link.send_to_peer(SendMessage(ENGINE.node, read()))
        with closing(peer), pytest.raises(ConfigError, match=message):
            peer.until(lambda: peer.received)

    def test_wrong_credentials_stop_the_server(self, engine: RealEngine, nats: NatsServer) -> None:
        self.assert_config_error(engine, "engine.credentials: .*Authorization Violation", urls=(nats.url_of("nobody"),))

    def configure(self, engine: RealEngine, **settings: Any) -> None:
        """Create the stream again, with some settings changed."""

        async def recreate(stream: LogStream) -> None:
            info = await stream.nats.request(f"$JS.API.STREAM.INFO.{stream.name}", timeout=WITHIN_S)
            config = json.loads(info.data)["config"] | {"duplicate_window": 0} | settings
            await stream.nats.jetstream().delete_stream(stream.name)
            reply = await stream.nats.request(
                f"$JS.API.STREAM.CREATE.{stream.name}", json.dumps(config).encode(), WITHIN_S
            )
            assert "error" not in json.loads(reply.data)

        engine.manage(recreate)

    @pytest.mark.parametrize(
        ("settings", "message"),
        [
            ({"max_age": 60 * 10**9}, "max_age = 0, not 60"),
            ({"storage": "memory"}, "storage = file, not memory"),
            ({"persist_mode": "async"}, "persist_mode = default, not async"),
            ({"max_msgs_per_subject": 3}, "max_msgs_per_subject = -1, not 3"),
            ({"max_msg_size": 4096}, "max_msg_size = -1, not 4096"),
            ({"allow_direct": False}, "allow_direct = True, not False"),
            ({"no_ack": True}, "no_ack = False, not True"),
            ({"first_seq": 5}, "first_seq = 0, not 5"),
            ({"subjects": ["other.>"]}, "subjects = "),
            ({"discard": "old", "storage": "memory"}, "discard = new, not old; storage = file, not memory"),
        ],
    )
    def test_unsafe_stream_settings_stop_the_server(
        self, engine: RealEngine, settings: dict[str, Any], message: str
    ) -> None:
        self.configure(engine, **settings)
        self.assert_config_error(engine, f"engine.stream: the stream '{engine.engine.stream}' must have {message}")

    def test_engine_fill_names_the_wrong_setting(self, engine: RealEngine, tmp_path: Path) -> None:
        self.configure(engine, storage="memory")
        assert (
            aulario("init", "--dir", tmp_path, "--base-port", find_free_base_port(), "--faculties", 0).returncode == 0
        )
        with (tmp_path / "aulario.toml").open("a") as file:
            file.write(f'\n[engine]\nurls = ["{engine.engine.urls[0]}"]\nstream = "{engine.engine.stream}"\n')
        result = aulario("engine", "fill", "--dir", tmp_path)
        assert result.returncode == 2, result.stderr
        assert result.stderr.endswith("must have storage = file, not memory\n")

    def test_limits_that_reject_new_messages_are_accepted(self, engine: RealEngine) -> None:
        self.configure(engine, max_bytes=1 << 30, max_msgs=100, max_msgs_per_subject=50, discard_new_per_subject=True)
        self.fill(engine, "a", chain(2))

    def test_stream_that_dropped_messages_stops_the_server(self, engine: RealEngine) -> None:
        self.fill(engine, "a", chain(3))
        engine.peers.pop("a").close()

        async def limit_briefly(stream: LogStream) -> None:
            manager = stream.nats.jetstream()
            config: StreamConfig = (await manager.stream_info(stream.name)).config
            for limit in (2, -1):
                await manager.update_stream(replace(config, max_msgs_per_subject=limit))

        engine.manage(limit_briefly)
        self.assert_config_error(engine, "has only 2 of its 3 messages; delete it and run `aulario engine fill`")

    def test_copies_are_counted_from_the_stream_not_the_configuration(self, engine: RealEngine) -> None:
        engine.config = replace(engine.config, engine=replace(engine.engine, replicas=5))
        self.fill(engine, "a", chain(1))
        assert engine.peer("a").replica.engine_copies == 1

    def test_the_largest_batch_fits_and_a_larger_one_is_refused(self, engine: RealEngine) -> None:
        async def append_large(stream: LogStream) -> None:
            largest = bytes(BATCH_BYTES_MAX)
            assert await stream.append(largest, 0)
            assert await stream.append(largest, 0), "a retry finds the stored batch"
            assert await stream.read(0) == ([largest], 0)
            with pytest.raises(ConfigError, match="max_payload is 1048576 bytes; raise it"):
                await stream.append(bytes(stream.nats.max_payload - 30), 1)
            assert await stream.length() == 1

        engine.manage(append_large)

    @pytest.mark.parametrize("lost", [1, 3, 5])
    def test_a_message_lost_in_a_read_is_fetched_again(
        self, engine: RealEngine, monkeypatch: pytest.MonkeyPatch, lost: int
    ) -> None:
        batches = chain(5)
        self.fill(engine, "a", batches)
        receive, to_drop = Client._process_msg, [f"Nats-Sequence: {lost}\r\n".encode()]

        async def lossy(client, sid, subject, reply, data, headers):
            if to_drop and to_drop[0] in (headers or b""):
                to_drop.clear()
            else:
                await receive(client, sid, subject, reply, data, headers)

        monkeypatch.setattr(Client, "_process_msg", lossy)
        engine.send("b", read())
        first = engine.receive("b")
        assert not to_drop
        assert list(first.batches) == datas(batches)[: len(first.batches)]
        assert (first.head_seq > first.commit_seq) == (len(first.batches) < 5), "the replica knows that more remains"
        assert read_all(engine, "b") == datas(batches)

    def test_a_server_reconnects_after_nats_has_rejected_it(self, engine: RealEngine, nats: NatsServer) -> None:
        first, second = chain(2)
        self.fill(engine, "a", [first])
        peer = engine.peer("a")
        users = [user | {"password": "changed"} for user in TWO_ACCOUNTS["authorization"]["users"]]
        nats.reload({"authorization": {"users": users}})
        try:
            wait_for(lambda: "authorization violation" in peer.trouble().lower(), "it reports the outage")
        finally:
            nats.reload(TWO_ACCOUNTS)
        wait_for(lambda: not peer.trouble(), "it reconnects")
        engine.send("a", append(second))
        assert engine.receive("a") == ack_of(second)
        assert read_all(engine, "b") == datas([first, second])
        engine.peer("b").link.send_to_peer(SendMessage("a", ack_of(first)))
        assert engine.receive("a") == ack_of(first), "it has subscribed again"

    def test_an_idle_server_notices_that_the_stream_is_gone(self, engine: RealEngine) -> None:
        self.fill(engine, "a", chain(1))
        engine.manage(lambda stream: stream.nats.jetstream().delete_stream(stream.name))
        wait_for(lambda: "NATS has no stream" in engine.peer("a").trouble(), "it reports the outage")

    def test_non_batch_message_in_the_stream_stops_the_server(self, engine: RealEngine) -> None:
        engine.manage(lambda stream: stream.nats.jetstream().publish(f"{stream.name}.log", b"hello"))
        self.assert_config_error(engine, "engine.stream: .* contains a message that is not a batch")

    def test_server_reports_a_missing_stream_and_waits_for_it(self, engine: RealEngine) -> None:
        engine.manage(lambda stream: stream.nats.jetstream().delete_stream(stream.name))
        engine.send("a", read())
        wait_for(lambda: "create it with `aulario engine fill`" in engine.peer("a").trouble(), "it names the remedy")
        engine.manage(lambda stream: stream.create())
        assert read_all(engine, "a") == []
