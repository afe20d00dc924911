"""Populate the JetStream stream that stores a cluster's log, and find a NATS server."""

import asyncio
import re
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterable
from itertools import batched
from pathlib import Path
from typing import Final, NamedTuple

lazy from nats.errors import Error as NatsError
lazy from nats.js.errors import NotFoundError

from es.codec import GENESIS_HASH, Batch, BatchBuilder
from es.log.signed_checkpoint import Checkpoint, find_contradiction
from es.replication import events
from es.replication.messages import ENGINE
from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.config.jetstream import JetStreamConfig
from nodes.replication.datadir import is_external_log_copy
from nodes.replication.signed_checkpoints.files import HEADS_BYTES_MAX, newest_checkpoints_path, read
from ops.config.directory import (
    local_nats_engine_config,
)
from ops.errors import INTEGRITY, REFUSED, UNREACHABLE, OperationError
from ops.log.reader import (
    committed_batches,
    exclude_unused_log_copies,
    local_log_directories,
    open_log_readonly,
    path_for_crash_message,
)
from ops.log.subprocess_reader import call_in_child_process
from ops.text.formatting import format_count
lazy from nodes.jetstream.stream import LogStream

PROGRAM: Final = "nats-server"
OLDEST: Final = (2, 12, 3)
"""The minimum NATS server version. Older versions may lose acknowledged writes."""

SERVE: Final = "engine-serve"
"""The supervisor's name for the `aulario engine serve` process."""

ANSWERS_WITHIN_S: Final = 20.0
AGAIN_S: Final = 0.1
BATCHES_AT_ONCE: Final = 64


def find_nats_server() -> str:
    """Return the path of `nats-server` in this Python environment or on PATH. Raise `OperationError` if missing or too
    old.
    """
    path = shutil.which(PROGRAM, path=Path(sys.executable).parent) or shutil.which(PROGRAM)
    install_advice = f"install `{PROGRAM}` {'.'.join(map(str, OLDEST))} or newer from https://nats.io/download"
    if path is None:
        raise OperationError(f"`{PROGRAM}` was not found on this host: {install_advice}", UNREACHABLE)
    output = subprocess.run([path, "--version"], capture_output=True, text=True, check=False).stdout
    version = re.findall(r"\d+", output)
    if tuple(map(int, version[:3])) < OLDEST:
        raise OperationError(f"{path} is version {'.'.join(version[:3])}: {install_advice}", UNREACHABLE)
    return path


def why_nats_unreachable(config: ClusterConfig) -> str | None:
    """Return why the NATS server started by `aulario up --engine` is not reachable yet, or None if it is reachable."""
    try:
        socket.create_connection(nats_address(config), timeout=1.0).close()
    except OSError as error:
        return f"could not connect to {PROGRAM}: {error}"
    return None


def nats_address(config: ClusterConfig) -> tuple[str, int]:
    """Return the host and port of the NATS server of `aulario up --engine`."""
    host, _, port = local_nats_engine_config(config).urls[0].partition("//")[2].rpartition(":")
    return host, int(port)


# -- populating the stream


def copy_log_to_stream(config: ClusterConfig, engine: JetStreamConfig) -> tuple[int, int]:
    """Copy a log's missing event batches to the JetStream stream. Return the numbers already present and added.

    May raise `OperationError` or `LogError`.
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
            sys.stderr.write(f"warning: {found_replicas}, but engine.replicas is {engine.replicas}\n")
        with open_log_readonly(data) as log:
            stream_position = await stream.find(end.seq)
            local_stamp = log.stamp_at(stream_position.seq) if stream_position.seq else None
            if local_stamp is not None and (local_stamp.last_seq, local_stamp.hash) != (
                stream_position.seq,
                stream_position.hash,
            ):
                problem = f"the history in stream {stream.name} diverges from the log in {data}"
                raise OperationError(f"{problem}: compare the logs", INTEGRITY)
            if present > stream_position.position:
                return present, 0
            for checkpoint in signed_checkpoints:
                if (checkpoint.epoch, checkpoint.seq) > end:
                    reason = (
                        f"server {checkpoint.node} committed events up to {checkpoint.seq}, but no local log has them"
                    )
                    raise OperationError(f"{reason}: run this command on that server's machine", REFUSED)
            missing_batches = (
                committed_batches(log, stream_position.seq + 1, end.seq) if end.seq else [build_first_batch(config)]
            )
            return present, await _append_batches(stream, stream_position.position, missing_batches)
    finally:
        await stream.close()


async def _open_stream(engine: JetStreamConfig) -> tuple[LogStream, int]:
    """Connect to the JetStream stream, creating it if necessary, and return it with its length.

    Raise `OperationError` with the last NATS error on failure.
    """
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
        raise OperationError(f"could not open the stream at {urls}: {reason}", UNREACHABLE) from None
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
    added_count = 0
    for chunk in batched(batches, BATCHES_AT_ONCE):
        begin = position + added_count
        appended = await asyncio.gather(*(stream.append(batch.data, begin + i) for i, batch in enumerate(chunk)))
        if not all(appended):
            raise OperationError("another process is writing to the stream: stop it, and run this again", REFUSED)
        added_count += len(chunk)
    return added_count
