"""The server process, which acts as primary or backup as the protocol decides.

    other servers, witness ─── PeerLinks ──┐                        ┌─→ LogWriter   write to disk
    clients ── ClientSockets ── frontend ──┼─→ Replica ─→ effects ──┼─→ PeerLinks   send to peers
    the disk ───────────────── LogWriter ──┘                        └─→ frontend    answer clients

The replica (es.replication.replica) makes all decisions and does no I/O. `Server` feeds it inputs and carries out the
effects that it returns. The application (nodes.replication.application) defines the events and the client protocol.
"""

import signal
from collections.abc import Iterable, Sequence
from functools import partial
from typing import Final

from es.errors import Halted
from es.log.base import EventLog
from es.log.file_identity import FileLost
from es.replication.clock_reading import ClockReading
from es.replication.effects import (
    WITNESS,
    ApplicationFailed,
    Committed,
    Effect,
    EmitBeacon,
    Halt,
    PersistWrite,
    PublishFrame,
    RoleChanged,
    SendAnswers,
    SendMessage,
)
from es.replication.messages import Batches, Checkpointed, Heartbeat, Message, StateDigest
from es.replication.replica import Replica
from es.replication.role_transitions import Role
from nodes.config.cluster import ClusterConfig, ServerConfig, http_address
from nodes.config.protocol_timing import protocol_timing
from nodes.keys import principals
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.signing_keys import SigningKeys
from nodes.process.exporter import HttpExporter, build_registry
from nodes.process.jobs import BACKUP_STATUS_FILE, read_job_status
from nodes.process.logs import logger
from nodes.process.loop import Loop, read_clock, run_process
from nodes.process.own_address import AddressWatcher
from nodes.replication.application import Application, FrontendContext
from nodes.replication.application_failures import FailureReporter
from nodes.replication.client_sockets import ClientSockets
from nodes.replication.datadir import lost_log_advice
from nodes.replication.digests.manager import DigestManager
from nodes.replication.digests.metrics import DigestMetrics
from nodes.replication.frontend_guard import FrontendGuard
from nodes.replication.heartbeat_schedule import HeartbeatSchedule
from nodes.replication.log_writer import LogWriter
from nodes.replication.longest_pause import LongestPause
from nodes.replication.metrics import ReplicaMetrics
from nodes.replication.peer_links import PeerLinks
from nodes.replication.replaced_states import ReplacedStateCollector
from nodes.replication.replication_logger import ReplicationLogger
from nodes.replication.server_status import ServerStatus
from nodes.replication.signed_checkpoints.issuer import CheckpointIssuer, rollback_recovery_advice
from nodes.replication.slow_commands import SlowCommandMonitor
from nodes.replication.snapshots.manager import SnapshotManager
from nodes.replication.startup_progress import ProgressLogger
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.connection_limits import connection_limits
from nodes.transport.curve import security_of
from nodes.transport.listener_names import BATCHES, BEACONS, HEARTBEATS, REPAIR, REQUESTS
from nodes.transport.reopen_on_key_change import reopen
lazy from es.external_log.replica import ExternalLogReplica
lazy from nodes.jetstream.replica_link import JetStreamLink

DOORS: Final = (
    REQUESTS,
    HEARTBEATS,
    BATCHES,
    BEACONS,
    REPAIR,
)

PASSIVE_INTERVAL_MAX_US: Final = 400_000
"""Limit on the interval between the heartbeats of a backup or an idle primary, which reloads keys with each."""


class Server:
    """Connect a replica to the network, the disk and the application. It runs in the event loop."""

    def __init__(
        self,
        config: ClusterConfig,
        server_config: ServerConfig,
        log: EventLog,
        application: Application,
        snapshots: SnapshotManager,
        keys: SigningKeys,
        loop: Loop,
        context: sockets.Context,
        authenticator: Authenticator,
    ) -> None:
        now = read_clock()
        self._server_config = server_config
        self._loop = loop
        self._authenticator = authenticator
        self._log = log
        self._checkpoint_issuer = CheckpointIssuer(config, server_config, log, keys, self._explain_different_history)
        self._snapshot_manager = snapshots
        replica_args = log, [application.machine], protocol_timing(config.timing), now, partial(snapshots.state, log)
        self._peer_links: PeerLinks | JetStreamLink
        if config.engine is None:
            self.replica = Replica(*replica_args, config.min_copies, config.reserve_name)
            self._peer_links = PeerLinks(
                config,
                server_config,
                loop,
                context,
                authenticator,
                self._on_message,
                self._on_peer_gone,
                self.replica.on_peer_connected,
            )
        else:
            replica = ExternalLogReplica(
                *replica_args, rank=config.primary_rank(server_config), copies=1
            )  # the link sets the true count
            self._peer_links = JetStreamLink(config, server_config, loop, replica, self._on_message)
            self.replica = replica
        self.metrics = ReplicaMetrics(server_config.name, self.replica, log.bytes_used, server_config.data, now)
        self._digest_manager = DigestManager(
            self.replica.node, [server.name for server in config.servers], snapshots.fork_digest_process
        )
        self.digest_metrics = DigestMetrics(server_config.name, self._digest_manager)
        self.longest_pause = LongestPause()
        self.failures = FailureReporter()
        self._replaced_state_collector = ReplacedStateCollector(self.replica.node)
        self._log_writer = LogWriter(log, server_config.data / "quarantine", self.metrics.observe_fsync)
        self.slow_commands = SlowCommandMonitor(self.replica.node.timing, self._send_heartbeat_while_computing)
        self.front = application.front(FrontendContext(self.replica, loop, context))
        self._frontend_guard = FrontendGuard(self.front, self.replica, self.failures)
        self.front.contain_failure = self._frontend_guard.report_or_raise
        interval_us = config.timing.hb_interval_ms * 1_000
        half_timeout_us = config.timing.hb_liveness // 2 * interval_us
        self._heartbeat_schedule = HeartbeatSchedule(
            server_config.name,
            server_config.requests,
            self.replica,
            interval_us,
            passive_us=max(interval_us, min(half_timeout_us, PASSIVE_INTERVAL_MAX_US)),
        )
        self._replica_due_us = now.boot_us
        self._progress_logger = ProgressLogger(self.replica, now)
        self._replication_logger = ReplicationLogger(self.replica)
        self._is_shutting_down = False
        self.status = ServerStatus(
            config,
            server_config,
            replica=self.replica,
            checkpoints=self._checkpoint_issuer,
            digests=self._digest_manager,
            frontend=self.front,
            authenticator=authenticator,
            links=self._peer_links if isinstance(self._peer_links, PeerLinks) else None,
        )
        loop.register(self._log_writer.ready_fd, self._on_log_written)
        self._client_sockets = ClientSockets(
            server_config,
            frontend=self.front,
            heartbeats=self._heartbeat_schedule,
            loop=loop,
            context=context,
            authenticator=authenticator,
            on_ready=self._frontend_guard.on_ready,
        )
        self._address_watcher = AddressWatcher(self._client_sockets.address, now.boot_us)
        parts = (
            self.replica.node,
            self._peer_links,
            self._client_sockets,
            self._checkpoint_issuer.peer_store,
            self._digest_manager,
        )
        self.metrics.ignored_count_sources = [self.front.ignored, *(partial(dict, part.ignored) for part in parts)]

    # -- the loop

    def deadline(self) -> int:
        """Return the time, in µs since boot, at which `on_turn` must be called."""
        due_us = min(self._replica_due_us, self._heartbeat_schedule.next_us)
        front_us = self._frontend_guard.deadline()
        return due_us if front_us is None else min(due_us, front_us)

    def on_turn(self, now: ClockReading) -> None:
        """Submit queued requests, write their events as one batch, run timers and send replies."""
        self._frontend_guard.admit(now)
        now = self.slow_commands.finish_commands(now)
        if self.replica.node.is_disk_stalled(now.boot_us) and not self._log_writer.current_write_us():
            self._on_log_written(now)  # the write ended during a slow command, and must not suppress the beacon (R9)
        if effects := self.replica.flush(now):
            self._execute_effects(effects, now)
        self._replica_due_us = self.replica.deadline(now)
        if now.boot_us >= self._replica_due_us:
            self._execute_effects(self.replica.tick(now), now)
            self._replica_due_us = self.replica.deadline(now)
        self._frontend_guard.on_turn(now)
        self._replication_logger.on_turn(now)
        if now.boot_us >= self._heartbeat_schedule.next_us:
            self._on_heartbeat(now)
        self.longest_pause.end_turn(self._loop.turn_began_s, self.replica.leading is not None)
        if self._is_shutting_down and self.replica.has_left(now):
            self._loop.stop()

    def _on_heartbeat(self, now: ClockReading) -> None:
        """Publish a heartbeat and do the other periodic work."""
        self._client_sockets.publish(now)
        self._peer_links.tick(now)
        self._address_watcher.on_turn(now.boot_us)
        self._progress_logger.on_turn(now)
        self._send(self._checkpoint_issuer.on_turn(now, self.replica.node.chain.durable.seq))
        self._send(self._digest_manager.on_turn(now))
        self.metrics.on_turn(now)
        self._replaced_state_collector.on_turn()
        self._snapshot_manager.on_turn(self.replica.node.commit_seq)
        if self._authenticator.tick(now):  # keys changed; messages lost by reopening are recovered or retried
            reopen(self._loop, partial(self._close_sockets, will_reopen=True), self._open_sockets)

    def _send_heartbeat_while_computing(self) -> None:
        node = self.replica.node
        # The replica learns of finished writes only between commands, so the writer is asked instead (R9).
        if isinstance(self._peer_links, PeerLinks) and self._log_writer.current_write_us() <= node.timing.stall_us:
            node.witness_requests.add()
            self._peer_links.send_to_peer(SendMessage(WITNESS, Heartbeat(node.cluster_id, node.epoch, node.me)))

    def hand_over_primary(self, now: ClockReading) -> None:
        """Handle SIGUSR1: hand over the primary role, if this server has it, and keep running."""
        self._execute_effects(self.replica.leave(now), now)

    def begin_shutdown(self, now: ClockReading) -> None:
        """Handle SIGTERM: leave the cluster gracefully. The loop stops once no other node depends on this server."""
        if not self._is_shutting_down:
            self._is_shutting_down = True
            self._execute_effects(self.replica.leave(now, ends=True), now)

    def _on_message(self, message: Message, sender: str, now: ClockReading) -> None:
        if isinstance(message, Checkpointed):
            self._send(self._checkpoint_issuer.on_message(message, now))
        elif isinstance(message, StateDigest):
            self._digest_manager.on_message(message)
        else:
            self._execute_effects(self.replica.step(message, sender, now), now)
            if isinstance(message, Batches):
                self._replication_logger.on_batches(message, now)

    def _on_peer_gone(self, peer: str, closed_us: int) -> None:
        assert isinstance(self._peer_links, PeerLinks)
        if self.replica.leading is not None and self._peer_links.may_be_changing_keys(peer):
            return
        now = self._loop.clock()
        self._execute_effects(self.replica.on_peer_gone(peer, now, closed_us), now)

    def _on_log_written(self, now: ClockReading) -> None:
        try:
            serial = self._log_writer.last_durable_serial()
        except FileLost as error:
            raise FileLost(f"{error}; {lost_log_advice(self._server_config)}") from None
        self._execute_effects(self.replica.on_persisted(serial, now), now)

    # -- effects

    def _execute_effects(self, effects: Sequence[Effect], now: ClockReading) -> None:
        for effect in effects:
            match effect:
                case PersistWrite():
                    self._log_writer.submit(effect)
                    self._heartbeat_schedule.hasten(now)
                case PublishFrame():
                    self._peer_links.publish(effect)
                case SendAnswers():
                    self.metrics.on_answers(effect, now)
                    self._frontend_guard.on_answers(effect, now)
                case Committed(batches):
                    self._frontend_guard.on_committed(batches, now)
                    self.metrics.recent_failovers.on_committed(batches, now)
                    self.status.recent_epochs.on_committed(batches)
                    self._checkpoint_issuer.on_committed(batches, now)
                    self._snapshot_manager.on_committed(batches)
                case SendMessage():
                    self._peer_links.send_to_peer(effect)
                case EmitBeacon():
                    self._peer_links.send_beacon(effect)
                case RoleChanged():
                    self._on_role_change(effect, now)
                case ApplicationFailed():
                    self.failures.report(effect, now)
                case Halt("ROLLED_BACK", sentence):
                    raise Halted(
                        f"{sentence}; {rollback_recovery_advice(self._server_config.name, self._server_config.data)}"
                    )
                case Halt("HISTORY_DIVERGED", sentence):
                    raise Halted("; ".join(filter(None, (sentence, self._explain_different_history()))))
                case Halt(_, sentence):
                    raise Halted(sentence)

    def _explain_different_history(self) -> str:
        return self.front.explain_different_history(self._log)

    def _send(self, messages: Iterable[SendMessage]) -> None:
        for message in messages:
            self._peer_links.send_to_peer(message)

    def _on_role_change(self, change: RoleChanged, now: ClockReading) -> None:
        self.metrics.on_role(change, now)
        self._heartbeat_schedule.make_due_now()
        logger().debug(
            "role changed", before=change.before.value, role=change.after.value, epoch=change.epoch, why=change.reason
        )

    # -- sockets and shutdown

    def _open_sockets(self) -> None:
        self._peer_links.open()
        self._client_sockets.open()

    def _close_sockets(self, *, will_reopen: bool = False) -> None:
        self._client_sockets.close()
        if isinstance(self._peer_links, PeerLinks):
            self._peer_links.close(will_reopen=will_reopen)
        else:
            self._peer_links.close()

    def close(self) -> None:
        """Sign a final checkpoint of the log, finish pending writes and release all resources.

        After a clean shutdown, also store the number of the last committed event.
        """
        now = read_clock()
        if self._loop.stopped_cleanly:
            self._execute_effects(self.replica.stop(now), now)
        is_halted = self.replica.role is Role.HALTED  # a halted server must not sign its log
        self._send(
            self._checkpoint_issuer.sign_final_checkpoint(now, 0 if is_halted else self.replica.node.chain.durable.seq)
        )
        self._loop.unregister(self._log_writer.ready_fd)
        self.front.close()
        self._digest_manager.close()
        self._snapshot_manager.close()
        self._checkpoint_issuer.close()
        self._close_sockets()
        self._log_writer.close()


def run(config: ClusterConfig, name: str, application: Application, *, advice: str = "") -> None:
    """Run the named server until SIGTERM (graceful shutdown) or SIGINT (immediate shutdown).

    `advice` is logged once the server has started.

    Raises the errors of `open_log`, KeysError, TooFewDescriptors, LogContradicted, BindFailed, LogWriteFailed or
    Halted, each with a one-line message.
    """
    server_config = config.server(name)
    watcher = AllowListWatcher(config.keys)
    keys = SigningKeys(config.keys, name, watcher)
    snapshots = SnapshotManager(config, server_config, application, keys)
    log = snapshots.open_log()
    watcher.refresh()  # a key may have been revoked while a long log was read
    security = security_of(config, principals.server(name), watcher)
    loop = Loop()
    context = sockets.context()
    authenticator = Authenticator(security, loop, context, application.roles, connection_limits(*DOORS))
    server = Server(
        config,
        server_config,
        log=log,
        application=application,
        snapshots=snapshots,
        keys=keys,
        loop=loop,
        context=context,
        authenticator=authenticator,
    )
    host, port = http_address(server_config.http)
    loop.stop_on_signals()  # before the HTTP port opens, because a supervisor may send a signal from then on
    loop.on_signal(signal.SIGTERM, server.begin_shutdown)
    loop.on_signal(signal.SIGUSR1, server.hand_over_primary)
    exporter = HttpExporter(
        host,
        port,
        status=server.status.describe,
        registry=build_registry(
            server.metrics,
            server.digest_metrics,
            server.longest_pause,
            server.failures,
            *server.front.metrics,
            authenticator.refusals,
        ),
        ready=server.status.is_ready,
        primary=server.status.is_active,
        backup=server.status.is_backup,
        documents=server.front.documents(),
        jobs=lambda: {
            "backup": read_job_status(server_config.data / BACKUP_STATUS_FILE),
            "snapshot": snapshots.job,
            **server.front.background_jobs(),
        },
    )
    logger().info(
        "server started", requests=server_config.requests, head=log.head().seq, epoch=server.replica.node.epoch
    )
    if advice:
        logger().info(advice)
    closers = exporter.close, server.close, authenticator.close, loop.close, context.term, log.close
    server.slow_commands.start()
    run_process(loop, server, server.slow_commands.stop, *closers, is_ready=False)
    logger().info("server stopped")
