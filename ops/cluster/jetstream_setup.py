"""`aulario engine`: populate the JetStream stream that stores a cluster's log, and run a test NATS server."""

from __future__ import annotations

import asyncio
import os
import re
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterable
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

import click

from es.codec import GENESIS_HASH, Batch, BatchBuilder
from es.log.signed_checkpoint import Checkpoint, find_contradiction
from es.replication import events
from es.replication.messages import ENGINE
from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.config.jetstream import JetStreamConfig
from nodes.process.parent_death import die_with_parent
from nodes.replication.datadir import is_external_log_copy
from nodes.replication.signed_checkpoints.files import HEADS_BYTES_MAX, newest_checkpoints_path, read
from ops.cluster.status_polling import fetch_cluster_status
from ops.config.directory import (
    config_in_force,
    local_nats_engine_config,
    uses_local_nats_engine,
    write_file_atomically,
)
from ops.log.reader import (
    committed_batches,
    exclude_unused_log_copies,
    local_log_directories,
    open_log_readonly,
    path_for_crash_message,
)
from ops.log.subprocess_reader import call_in_child_process
from ops.terminal.exit_codes import INTEGRITY, REFUSED, UNREACHABLE, CommandExit
from ops.terminal.options import directory_option, parent_option
from ops.terminal.output import format_count

if TYPE_CHECKING:
    from nodes.jetstream.stream import LogStream

PROGRAM: Final = "nats-server"
OLDEST: Final = (2, 12, 3)
"""The minimum NATS server version. Older versions may lose acknowledged writes."""

SERVE: Final = "engine-serve"
"""The supervisor's name for the `aulario engine serve` process."""

ANSWERS_WITHIN_S: Final = 20.0
AGAIN_S: Final = 0.1
BATCHES_AT_ONCE: Final = 64

CONFIGURATION: Final = """\
listen: "{place}"
jetstream {{ sync_interval: always }}
"""


@click.group()
def engine() -> None:
    """Store the log in a NATS JetStream stream.

    \b
    Examples:
      aulario engine fill --dir cluster
      aulario engine serve --dir cluster
    """


@engine.command()
@directory_option
def fill(directory: Path) -> None:
    """Create the stream configured in [engine], and append any events from the local servers' logs that it lacks.

    Run this for a new cluster, for one that previously used a witness, or after losing the stream. If the servers are
    on several machines, run it on the machine of the most recent primary.

    \b
    Example:
      aulario engine fill --dir cluster
    """
    config = config_in_force(directory.absolute())
    if config.engine is None:
        raise ConfigError("engine", "this cluster does not store its log in JetStream; add an [engine] section first")
    for server in fetch_cluster_status(config)["servers"]:
        if server["in_sync"] and ENGINE.node not in server["in_sync"]:
            raise CommandExit(
                f"server {server['name']} is still running without JetStream: stop the whole cluster first", REFUSED
            )
    present, added_count = copy_log_to_stream(config, config.engine)
    click.echo(
        f"stream {config.engine.stream}: {format_count(present, 'batch', 'batches')} already present, "
        f"{added_count} added"
    )


@engine.command()
@directory_option
@parent_option
def serve(directory: Path, parent: int | None) -> None:
    """Run the NATS server of a cluster created by `aulario up --engine`. For testing only: it is not replicated.

    \b
    Example:
      aulario engine serve --dir cluster
    """
    directory = directory.absolute()
    config = config_in_force(directory)
    if not uses_local_nats_engine(config):
        raise ConfigError("engine", "this command requires a cluster created by `aulario up --engine`")
    if parent is not None:
        die_with_parent(parent)
    data = directory / "nats"
    data.mkdir(exist_ok=True)
    address = ":".join(map(str, _nats_address(config)))
    # NATS opens its store before it binds its port, so a second server would open the files of the running one.
    if why_nats_unreachable(config) is None:
        raise CommandExit(f"{address} is already in use; `aulario up` may be running this NATS server", REFUSED)
    write_file_atomically(data / "nats.conf", CONFIGURATION.format(place=address))
    program = find_nats_server()
    os.execv(program, [program, "--config", str(data / "nats.conf"), "--store_dir", str(data)])


def find_nats_server() -> str:
    """Return the path of `nats-server` in this Python environment or on PATH. Raise `CommandExit` if missing or too
    old.
    """
    path = shutil.which(PROGRAM, path=Path(sys.executable).parent) or shutil.which(PROGRAM)
    install_advice = f"install `{PROGRAM}` {'.'.join(map(str, OLDEST))} or newer from https://nats.io/download"
    if path is None:
        raise CommandExit(f"`{PROGRAM}` was not found on this host: {install_advice}", UNREACHABLE)
    output = subprocess.run([path, "--version"], capture_output=True, text=True, check=False).stdout
    version = re.findall(r"\d+", output)
    if tuple(map(int, version[:3])) < OLDEST:
        raise CommandExit(f"{path} is version {'.'.join(version[:3])}: {install_advice}", UNREACHABLE)
    return path


def why_nats_unreachable(config: ClusterConfig) -> str | None:
    """Return why the NATS server started by `aulario up --engine` is not reachable yet, or None if it is reachable."""
    try:
        socket.create_connection(_nats_address(config), timeout=1.0).close()
    except OSError as error:
        return f"could not connect to {PROGRAM}: {error}"
    return None


def _nats_address(config: ClusterConfig) -> tuple[str, int]:
    """Return the host and port of the NATS server of `aulario up --engine`."""
    host, _, port = local_nats_engine_config(config).urls[0].partition("//")[2].rpartition(":")
    return host, int(port)


# -- populating the stream


def copy_log_to_stream(config: ClusterConfig, engine: JetStreamConfig) -> tuple[int, int]:
    """Copy a log's missing event batches to the JetStream stream. Return the numbers already present and added.

    May raise `CommandExit` or `LogError`.
    """
    local_logs = exclude_unused_log_copies(config, local_log_directories(config))
    signed_checkpoints = [
        checkpoint
        for data in local_logs
        for server in config.servers
        for checkpoint in _stored_checkpoints(data, server.name)
    ]
    end, data = call_in_child_process(
        path_for_crash_message(local_logs),
        lambda: max((_last_possibly_committed_event(data, signed_checkpoints), data) for data in local_logs),
    )
    return call_in_child_process(
        data, lambda: asyncio.run(_copy_missing_batches(config, engine, data, end, signed_checkpoints))
    )


class LogEnd(NamedTuple):
    """The epoch and sequence number of a log's last event that may have been acknowledged to a client."""

    epoch: int
    seq: int


def _stored_checkpoints(data: Path, server: str) -> Iterable[Checkpoint]:
    """Return a server's signed checkpoints stored in a data directory. All events up to them were committed."""
    stored_bytes = read(newest_checkpoints_path(data, server), HEADS_BYTES_MAX)
    return [] if stored_bytes is None else [item.checkpoint for item in stored_bytes.signed]


def _last_possibly_committed_event(data: Path, signed_checkpoints: Iterable[Checkpoint]) -> LogEnd:
    """Return the epoch and sequence number of the last event that may have been acknowledged to a client.

    The stored commit position lags behind it, so in a log replicated between servers every event counts. In a local
    copy of a JetStream log, only events up to the last checkpoint count, because JetStream may never have accepted
    later ones.
    """
    with open_log_readonly(data) as log:
        head_seq = log.head().seq
        matching = (
            item.seq for item in signed_checkpoints if item.seq <= head_seq and find_contradiction(log, item) is None
        )
        last = log.batch_at(max([log.commit_seq(), *matching]) if is_external_log_copy(log) else head_seq)
        return LogEnd(0, 0) if last is None else LogEnd(last.epoch, last.last_seq)


async def _copy_missing_batches(
    config: ClusterConfig, engine: JetStreamConfig, data: Path, end: LogEnd, signed_checkpoints: Iterable[Checkpoint]
) -> tuple[int, int]:
    stream, present = await _open_stream(engine)
    try:
        if stream.replicas != engine.replicas:
            found_replicas = f"the stream {stream.name} has {format_count(stream.replicas, 'replica')}"
            click.echo(f"warning: {found_replicas}, but engine.replicas is {engine.replicas}", err=True)
        with open_log_readonly(data) as log:
            stream_position = await stream.find(end.seq)
            local_stamp = log.stamp_at(stream_position.seq) if stream_position.seq else None
            if local_stamp is not None and (local_stamp.last_seq, local_stamp.hash) != (
                stream_position.seq,
                stream_position.hash,
            ):
                problem = f"the history in stream {stream.name} diverges from the log in {data}"
                raise CommandExit(f"{problem}: compare the logs", INTEGRITY)
            if present > stream_position.position:
                return present, 0
            for checkpoint in signed_checkpoints:
                if (checkpoint.epoch, checkpoint.seq) > end:
                    reason = (
                        f"server {checkpoint.node} committed events up to {checkpoint.seq}, but no local log has them"
                    )
                    raise CommandExit(f"{reason}: run this command on that server's machine", REFUSED)
            missing_batches = (
                committed_batches(log, stream_position.seq + 1, end.seq) if end.seq else [build_first_batch(config)]
            )
            return present, await _append_batches(stream, stream_position.position, missing_batches)
    finally:
        await stream.close()


async def _open_stream(engine: JetStreamConfig) -> tuple[LogStream, int]:
    """Connect to the JetStream stream, creating it if necessary, and return it with its length.

    Raise `CommandExit` with the last NATS error on failure.
    """
    from nats.errors import Error as NatsError
    from nats.js.errors import NotFoundError

    from nodes.jetstream.stream import LogStream

    errors = ["no connection"]

    async def on_error(error: Exception) -> None:
        errors.append(str(error))

    stream = LogStream(engine, "fill", on_error)
    try:
        async with asyncio.timeout(ANSWERS_WITHIN_S):
            await stream.connect()
            while True:
                try:
                    return stream, await stream.length()
                except NotFoundError:
                    await stream.create()
                except NatsError as error:  # a NATS cluster that is still starting has no leader
                    await on_error(error)
                    await asyncio.sleep(AGAIN_S)
    except (TimeoutError, NatsError) as error:
        await stream.close()
        reason = errors[-1] if isinstance(error, TimeoutError) else str(error)
        urls = " ".join(engine.redacted().urls)
        raise CommandExit(f"could not open the stream at {urls}: {reason}", UNREACHABLE) from None
    except ConfigError:
        await stream.close()
        raise


def build_first_batch(config: ClusterConfig) -> Batch:
    """Build the first batch of a new cluster's log.

    Servers never write it themselves, because an empty stream could also be one that has lost its events.
    """
    batch = BatchBuilder(1, 1, GENESIS_HASH, time.time_ns() // 1_000)
    in_sync = (config.preferred, ENGINE.node)
    batch.add(events.APPLICATION, events.encode_event(events.EpochStarted(config.preferred, in_sync, "start", 0, 0)))
    return batch.seal()


async def _append_batches(stream: LogStream, position: int, batches: Iterable[Batch]) -> int:
    """Append event batches to the JetStream stream after message `position`, and return how many were added.

    The writes can be pipelined because no server is writing to the stream yet.
    """
    batches, added_count = iter(batches), 0
    while chunk := tuple(islice(batches, BATCHES_AT_ONCE)):
        begin = position + added_count
        appended = await asyncio.gather(*(stream.append(batch.data, begin + i) for i, batch in enumerate(chunk)))
        if not all(appended):
            raise CommandExit("another process is writing to the stream: stop it, and run this again", REFUSED)
        added_count += len(chunk)
    return added_count
