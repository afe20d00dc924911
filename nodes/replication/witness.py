"""The witness process: sockets, storage and metrics around the protocol in es.replication.witness."""

import os
import secrets
from collections.abc import Iterator
from typing import Any, Final

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from es.errors import Halted, LogDamaged, LogMissing, RemoteProtocolError, WrongCluster
from es.log.directory_lock import DirectoryLock
from es.replication.bootstrap import Bootstrap
from es.replication.clock_reading import ClockReading
from es.replication.effects import Halt
from es.replication.messages import Checkpointed, Register, WitnessClock, pack, sender_of, unpack, unpack_register
from es.replication.rebuild import Rebuild
from es.replication.witness import WITNESS_WHYS, SaveRegister, SendReply, Witness, WitnessEffect
from nodes.config.cluster import ClusterConfig, http_address
from nodes.config.digests import process_digests
from nodes.config.protocol_timing import protocol_timing
from nodes.keys import principals
from nodes.process.disk_space import disk_status
from nodes.process.exporter import HttpExporter, build_registry
from nodes.process.logs import logger
from nodes.process.loop import Loop, read_clock, run_process
from nodes.replication import witness_state_file
from nodes.replication.datadir import load_rebuild_challenge, may_bootstrap, register_path
from nodes.replication.metrics import ignored_messages_metric
from nodes.replication.register_writer import RegisterWriter
from nodes.replication.signed_checkpoints.witness import WitnessCheckpoints
from nodes.replication.witness_advice import witness_remedy
from nodes.transport import authorization, sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.connection_limits import connection_limits
from nodes.transport.curve import security_of
from nodes.transport.listener import PEER_FULL, PEER_GONE, Listener, PeerSession
from nodes.transport.listener_names import WITNESS
from nodes.transport.rejection_log import IDENTITY
from nodes.transport.reopen_on_key_change import reopen

SHELL_WHYS: Final = ("malformed", PEER_GONE)

KEY_CHECK_SLACK_US: Final = 100_000
"""How long a due check of the keys waits for a server's heartbeat to wake the witness, which saves a wake-up."""

MISSING: Final = "{path} is missing: for a new cluster, run `aulario init`; otherwise {remedy}"


class WitnessProcess(Collector):
    """Connect the witness protocol to its socket and state file, run it in the event loop, and export its metrics."""

    def __init__(
        self, config: ClusterConfig, loop: Loop, context: sockets.Context, authenticator: Authenticator
    ) -> None:
        self._config = config
        self._path = register_path(config.witness.data)
        self.writer = RegisterWriter(self._path)
        names = [server.name for server in config.servers]
        register = bootstrap = rebuild = None
        if not may_bootstrap(config.witness.data):
            register = self._load_register()
        elif (challenge := load_rebuild_challenge(config)) is not None:
            rebuild = Rebuild(challenge, names)
        else:
            bootstrap = Bootstrap(config.cluster_id, names, config.preferred, secrets.token_hex(16))
        self.core = Witness(register, protocol_timing(config.timing), read_clock().boot_us, names, bootstrap, rebuild)
        self.checkpoints = WitnessCheckpoints(config, lambda: self._epoch, authenticator.security.allow_list_watcher)
        self.undelivered_count = 0
        self._loop = loop
        self._context = context
        self._authenticator = authenticator
        self._listener: Listener | None = None
        self._latest_sessions: dict[str, PeerSession] = {}
        """The connection that carried each server's latest message."""
        self._closed_sessions: dict[str, PeerSession] = {}
        self._open()

    def deadline(self) -> int | None:
        """Return the latest time for the next check for changed keys, which is frequent enough to check the disk."""
        return self._authenticator.deadline() + KEY_CHECK_SLACK_US

    def on_turn(self, now: ClockReading) -> None:
        """Report closed connections to the protocol, reopen the socket if the keys have changed, and check the disk."""
        while self._closed_sessions:
            server, session = self._closed_sessions.popitem()
            self._on_ready(now)  # a queued message would otherwise count as a sign of life after the close
            if self._latest_sessions.get(server) == session:
                del self._latest_sessions[server]
                self.core.on_connection_closed(server)
        if self._authenticator.tick(now):
            reopen(self._loop, self._close_listener, self._open)
        self.writer.check_disk_if_due()

    def close(self) -> None:
        """Write pending checkpoints and close the socket."""
        self.checkpoints.close()
        self._close_listener()

    @property
    def _epoch(self) -> int:
        return 0 if self.writer.register is None else self.writer.register.epoch

    def _load_register(self) -> Register:
        try:
            stored_state = witness_state_file.load(self._path)
        except LogDamaged as error:
            raise LogDamaged(f"{error}; {witness_remedy(self._config)}") from None
        if stored_state is None:
            raise LogMissing(MISSING.format(path=self._path, remedy=witness_remedy(self._config)))
        register = unpack_register(stored_state)
        cluster_id = self._config.cluster_id
        if register.cluster_id != cluster_id:
            raise WrongCluster(f"{self._path} belongs to cluster {register.cluster_id!r}, not to {cluster_id!r}")
        self.writer.save(register)  # a crash may have left the file visible but not yet flushed
        return register

    def _close_listener(self) -> None:
        if self._listener is not None:
            self._listener.close()
            self._listener = None
            self._latest_sessions.clear()

    def _open(self) -> None:
        router = sockets.bind_witness_router(self._context, self._config.witness.endpoint, self._authenticator.security)
        self._listener = Listener(
            WITNESS,
            router,
            self._authenticator,
            self._loop,
            self._context,
            self._on_ready,
            on_peer_closed=self._on_peer_closed,
        )

    def _on_peer_closed(self, fd: int) -> None:
        for server, session in self._latest_sessions.items():
            if session.fd == fd:
                self._closed_sessions[server] = session

    def _on_ready(self, _: ClockReading) -> None:
        assert self._listener is not None
        for received_message in self._listener.messages():
            route, session, frames = received_message.route, received_message.session, received_message.frames
            now = self._loop.clock()  # read after receiving, so that a message delayed by a freeze is old (R16)
            try:
                message = unpack(frames[0]) if len(frames) == 1 else None
            except RemoteProtocolError:
                message = None
            if message is None:
                self.core.ignored["malformed"] += 1
                continue
            if session.peer is not None and not authorization.may_send(WITNESS, session.peer.principal, message):
                self._listener.refuse(session, IDENTITY, type(message).__name__)
                continue
            for reply in self.checkpoints.on_message(route, message, now):
                self._reply(session, pack(reply))
            if isinstance(message, Checkpointed):
                continue
            sender = sender_of(message)
            if sender is not None and sender in self.core.names:
                self._latest_sessions[sender] = session
            self._execute_effects(self.core.step(message, now.boot_us), session)

    def _execute_effects(self, effects: list[WitnessEffect], session: PeerSession) -> None:
        for effect in effects:
            match effect:
                case SaveRegister(register):
                    if not self._save_register(register):
                        return
                case SendReply(_, message, needs_clock):
                    if needs_clock:
                        self._reply(session, pack(WitnessClock(self._config.cluster_id, self._loop.clock().wall_us)))
                    self._reply(session, pack(message))
                case Halt(_, sentence):
                    raise Halted(f"{self._path}: {sentence}; {witness_remedy(self._config)}")

    def _save_register(self, register: Register) -> bool:
        """Store the register, report the outcome to the protocol, and return whether the write succeeded."""
        is_changed = register != self.writer.register
        if not self.writer.try_save(register):
            self.core.on_save_failed()
            return False
        self.core.on_saved(self._loop.clock().boot_us)
        if is_changed:
            logger().info(
                "primary or in-sync servers changed",
                epoch=register.epoch,
                primary=register.primary.node,
                in_sync=[member.node for member in register.in_sync],
            )
            if register.epoch - 1 in self.core.stuck_primary.ended_epochs:
                logger().warning("replaced a primary that was running but stuck; check the links between the servers")
        return True

    def _reply(self, session: PeerSession, payload: bytes) -> None:
        assert self._listener is not None
        if self._listener.send(session, payload) in (PEER_GONE, PEER_FULL):
            self.undelivered_count += 1

    def status(self) -> dict[str, Any]:
        """Return the JSON object for `/status`."""
        register, bootstrap, rebuild = self.writer.register, self.core.bootstrap, self.core.rebuild
        waiting: dict[str, Any] | None = None
        if register is None and bootstrap is not None:
            waiting = {"missing": bootstrap.missing_servers, "registered": sorted(bootstrap.registered)}
        elif register is None and rebuild is not None:
            waiting = {
                "missing": rebuild.missing_servers,
                "registered": [],
                "generation": rebuild.challenge.generation,
                "witness_id": rebuild.challenge.witness_id,
                "lost": rebuild.lost_servers,
            }
        return {
            "kind": "witness",
            "pid": os.getpid(),
            "endpoint": self._config.witness.endpoint,
            "data": str(self._config.witness.data),
            "cluster_id": self._config.cluster_id,
            "key": self._authenticator.key_fingerprint,
            "epoch": self._epoch,
            "primary": None if register is None else register.primary.node,
            "in_sync": [] if register is None else [member.node for member in register.in_sync],
            "bootstrap": waiting,
            "configuration_digests": process_digests(self._config),
            "key_digests": self._authenticator.key_digests,
            "allowed_keys": self._authenticator.allowed_process_keys,
            "key_problems": self._authenticator.key_problems,
            "disk": disk_status(self._config.witness.data),
        }

    def collect(self) -> Iterator[Metric]:
        """Yield the witness's Prometheus metrics."""
        register = self.writer.register
        in_sync = () if register is None else register.in_sync
        for name, help_, value in (
            ("rsm_epoch", "Epoch in the witness's register; never decreases.", self._epoch),
            ("rsm_in_sync", "Number of servers whose copy a commit requires.", len(in_sync)),
        ):
            gauge = GaugeMetricFamily(name, help_, labels=["node"])
            gauge.add_metric(["witness"], value)
            yield gauge
        yield CounterMetricFamily(
            "rsm_register_changes",
            "Changes to the witness's register; each starts a new epoch.",
            value=self.core.changes,
        )
        drop_counts = dict.fromkeys(SHELL_WHYS + WITNESS_WHYS, 0)
        ignored_counts = (
            dict(self.core.ignored) | dict(self.checkpoints.peer_store.ignored) | {PEER_GONE: self.undelivered_count}
        )
        yield ignored_messages_metric((drop_counts | ignored_counts).items())


def run(config: ClusterConfig, *, advice: str = "") -> None:
    """Run the witness until SIGTERM or SIGINT, and log `advice` once it has started.

    Raises LogMissing, LogDamaged, LogInUse, WrongCluster, LogWriteFailed, KeysError, TooFewDescriptors or BindFailed,
    each with a one-line message.
    """
    if not config.witness.data.is_dir():
        raise LogMissing(MISSING.format(path=config.witness.data, remedy=witness_remedy(config)))
    security = security_of(config, principals.WITNESS)
    lock = DirectoryLock(config.witness.data)
    loop = Loop()
    context = sockets.context()
    authenticator = Authenticator(security, loop, context, authorization.NODES_ALONE, connection_limits(WITNESS))
    shell = WitnessProcess(config, loop, context, authenticator)
    host, port = http_address(config.witness.http)
    loop.stop_on_signals()  # before the HTTP port opens, because a supervisor may send a signal from then on
    exporter = HttpExporter(
        host,
        port,
        status=shell.status,
        registry=build_registry(shell, authenticator.refusals),
        jobs=lambda: {"register": shell.writer.job_status()},
    )
    logger().info("witness started", endpoint=config.witness.endpoint, epoch=shell.status()["epoch"])
    if advice:
        logger().info(advice)
    run_process(loop, shell, exporter.close, shell.close, authenticator.close, loop.close, context.term, lock.release)
    logger().info("witness stopped")
