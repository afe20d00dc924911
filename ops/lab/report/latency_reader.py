"""Collect request timings from a running or stopped cluster, and cache them so that later reads are incremental."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from es.atomic_files import write_file
from es.log.lmdb_log import LmdbLog
from nodes.config.cluster import ClusterConfig
from nodes.rooms.latency_file import read_timings
from ops.log.log_source import (
    choose_longest_log,
)
from ops.log.reader import committed_batches, local_log_directories, open_log_readonly
from projections.rooms.history.latency import FACULTY, SERVER, FinalReply, LatencyReadModel, LatencySource

TIMINGS_FILE: Final = "timings.json"


def read_request_latencies(config: ClusterConfig, keep_in: Path, replies: Sequence[FinalReply]) -> LatencyReadModel:
    """Return the latencies of all requests, from the longest committed log and the timing files on this host.

    The result is cached in `keep_in`. May raise `LogError` or `OSError`.
    """
    path = keep_in / TIMINGS_FILE
    with open_log_readonly(longest_log_directory(config)) as log:
        model = _load_cached_latencies(path, log)
        for batch in committed_batches(log, model.checkpoint.seq + 1):
            model.apply_batch(batch)
    for server in config.servers:
        _add_timings(model, SERVER, server.name, server.data)
    for faculty in config.faculties:
        _add_timings(model, FACULTY, f"faculty-{faculty.id}", faculty.data)
    for result in replies:
        model.add_final_reply(result)
    write_file(path, json.dumps(model.to_plain(), ensure_ascii=False, indent=0) + "\n")
    return model


def longest_log_directory(config: ClusterConfig) -> Path:
    """Return the data directory of the local server with the longest committed log.

    Raise `OperationError` if no server is on this machine, or `LogError` if a log cannot be read.
    """
    return choose_longest_log(config, local_log_directories(config)).data_dir


def _load_cached_latencies(path: Path, log: LmdbLog) -> LatencyReadModel:
    """Load the cached request latencies if they were computed from this log, and otherwise return an empty model."""
    try:
        model = LatencyReadModel.from_plain(json.loads(path.read_text(encoding="utf-8")))
    except OSError, ValueError, KeyError, TypeError:
        return LatencyReadModel()
    seq = model.checkpoint.seq
    if seq == 0:
        return model
    batch = next(log.batches(seq), None)
    return (
        model
        if batch is not None and (batch.last_seq, batch.hash) == (seq, model.checkpoint.hash)
        else (LatencyReadModel())
    )


def _add_timings(model: LatencyReadModel, kind: str, name: str, data: Path) -> None:
    timings = read_timings(data)
    if timings is not None:
        source = LatencySource(kind, name, timings.since_us)
        for timing in timings.timings:
            model.add_sample(source, timing)
