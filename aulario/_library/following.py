"""Read the events after a position from this machine's logs, and wait for more, in the worker process."""

import gc
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from itertools import islice
from pathlib import Path
from typing import Final, TypeAlias

import msgspec

from aulario._library.channel import OUTAGE_S
from aulario._library.errors import LogUnavailable, PositionNotInLog
from es.codec import Batch
from es.errors import EsError
from es.log.lmdb_log import DATA_FILE, LmdbLog
from ops.cluster.status_polling import explain_no_response, fetch_server_statuses
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import local_datetime
from ops.errors import OperationError
from ops.log.backup_directory import check_backup_is_complete
from ops.log.log_source import LogSource, choose_current_log
from ops.log.reader import (
    group_into_chunks,
    last_seq_to_read,
    local_log_directories,
    open_log_readonly,
    read_batches_until,
)
from ops.services.client_calls.arguments import EventsCall
from projections.rooms.history.export import EventExporter

POLL_S: Final = 0.025
RECHECK_S: Final = 5.0
"""How often an idle follower checks that its log is current. The log of a stopped server never changes."""

EventChunk: TypeAlias = tuple[list[datetime], bytes]
"""The times of some events, and a JSON array of their other fields.

JSON gives a body the same types as in the export, and the worker passes it from its child without decoding it.
"""


def require_current(source: LogSource) -> None:
    if source.why_outdated:
        remedy = f"see aulario status, or read it as it is with open_log({str(source.data_dir)!r})"
        raise LogUnavailable(f"the log on this machine may be outdated: {source.why_outdated}; {remedy}")


def is_at_end(cluster: ClusterOptions, call: EventsCall) -> bool:
    """Return whether no event follows the position. Unlike other reads, this starts no child, so polls are cheap."""
    with suppress(EsError, OperationError, OSError):  # the full read explains them
        source = _choose_log(cluster)
        require_current(source)
        with open_log_readonly(source.data_dir) as log:
            return _committed_seq(log, source, call.after, call.hash) == call.after
    return False


def read_events(cluster: ClusterOptions, source: LogSource, call: EventsCall) -> Iterator[EventChunk]:
    """Yield the events after the position. An idle follower yields empty chunks, to notice that its caller is gone."""
    if not call.follow:
        gc.disable()  # this child process creates no cycles, and collections would rescan each chunk
    exporter = EventExporter()
    exported_seq = 0
    seq = call.after
    batch_hash = call.hash
    for current in _watch_logs(cluster, source, call.timeout or OUTAGE_S) if call.follow else [source]:
        if current is not None:
            with open_log_readonly(current.data_dir) as log:
                last_seq = _committed_seq(log, current, seq, batch_hash)
                for batches in filter(None, group_into_chunks(read_batches_until(log, exported_seq + 1, last_seq))):
                    times, events = _export(exporter, batches, call.after)
                    exported_seq = seq = batches[-1].last_seq
                    batch_hash = batches[-1].hash.hex()
                    if times:
                        yield times, events
        if call.follow:
            yield [], b"[]"


def _export(exporter: EventExporter, batches: Sequence[Batch], after: int) -> EventChunk:
    times, events = [], []
    for batch in batches:
        if batch.last_seq <= after:
            exporter.skip(batch)  # later events need its names
            continue
        logged_at = local_datetime(batch.ts_us)
        for fields in islice(exporter.export_batch(batch), max(0, after + 1 - batch.first_seq), None):
            del fields["ts"]
            times.append(logged_at)
            events.append(fields)
    return times, msgspec.json.encode(events)


def _committed_seq(log: LmdbLog, source: LogSource, seq: int, batch_hash: str) -> int:
    """Return the last committed event. Raises PositionNotInLog unless the log has event `seq` with this hash."""
    check_backup_is_complete(source.data_dir, log)
    last_seq = last_seq_to_read(log, source.replicated_seq)
    stamp = log.stamp_at(seq) if batch_hash and 0 < seq <= log.head().seq else None
    if stamp is not None and stamp.hash.hex() == batch_hash:
        return max(last_seq, stamp.last_seq)  # a receipt can be ahead of the stored commit point
    if seq > last_seq or stamp is not None:
        problem = f"event {seq} has another hash" if stamp else f"there is no event {seq}; the log ends at {last_seq}"
        raise PositionNotInLog(f"after: {problem}. Was the cluster restored from a backup?")
    return last_seq


def _choose_log(cluster: ClusterOptions) -> LogSource:
    if cluster.data_dir is not None:
        return LogSource(cluster.data_dir)
    config = cluster.load_configuration()
    return choose_current_log(config, local_log_directories(config))


def _require_primary(cluster: ClusterOptions) -> None:
    statuses = []
    for status in fetch_server_statuses(cluster.load_configuration()):
        if status.get("active"):
            return
        statuses.append(status)
    cause = explain_no_response(statuses)
    raise LogUnavailable(f"could not follow the log: {cause}; check the cluster with aulario status")


def _watch_logs(cluster: ClusterOptions, source: LogSource, outage_s: float) -> Iterator[LogSource | None]:
    """Yield the current log whenever it may have grown, or None during an outage. Raises if that lasts too long."""
    logs, failing_since_s = source.replicas or [source.data_dir], None
    seen_times = _modification_times(logs)
    has_changed = True
    yield source
    while True:
        # A file's time changes before its commit is readable, so look once more after each change.
        recheck_at_s = time.monotonic() + (0 if has_changed or failing_since_s else RECHECK_S)
        time.sleep(POLL_S)
        while (times := _modification_times(logs)) == seen_times and time.monotonic() < recheck_at_s:
            time.sleep(POLL_S)
        is_idle = not has_changed and times == seen_times
        seen_times, has_changed = times, times != seen_times
        try:
            source = _choose_log(cluster)
            require_current(source)
            # A machine that has every log reads without a primary, so an outage would look like an idle cluster.
            if is_idle and source.position is None and cluster.data_dir is None:
                _require_primary(cluster)
        except LogUnavailable, EsError, OperationError:
            failing_since_s = failing_since_s or time.monotonic()
            if time.monotonic() - failing_since_s > outage_s:
                raise
            yield None
        else:
            logs, failing_since_s = source.replicas or logs, None
            yield source


def _modification_times(logs: Sequence[Path]) -> list[int]:
    times = []
    for directory in logs:
        with suppress(OSError):  # its server is being rebuilt
            times.append((directory / DATA_FILE).stat().st_mtime_ns)
    return times
