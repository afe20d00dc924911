"""Choose a log on this machine, read it in a child process, and return its request history."""

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager, nullcontext, suppress
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

from es.errors import EsError, LogError
from es.log.lmdb_log import DATA_FILE, decode_stored_batches
from es.log.snapshot import restore
from nodes.config.cluster import ClusterConfig
from nodes.process.preloading import freezing_new_objects
from ops.config.time_zone import initial_zone, set_logged_zone
from ops.errors import OperationError
from ops.log import reader
from ops.log.backup_directory import check_backup_is_complete
from ops.log.commit_points import CommittedEvent
from ops.log.log_coverage import describe_backup_time
from ops.log.log_point import LogPoint
from ops.log.log_source import LogSource, choose_current_log, choose_longest_log, wait_for_event
from ops.log.subprocess_reader import NowReading, SubprocessKilled, call_in_child_process, iterate_in_child_process
lazy from es.replication.fold import Fold
lazy from nodes.rooms.wire.messages import Receipt
lazy from ops.config.catalog_file import create_configured_machine
lazy from projections.rooms.history.store import RequestHistory

_ChooseLog = Callable[[ClusterConfig, Sequence[Path]], LogSource]


class LocalLog:
    """The log in `data_dir` or, without one, the cluster's longest on this machine. Use it in the main thread.

    It keeps one history and applies only new events to it, so a later call advances the object that an earlier call
    returned. Reading raises OperationError if there is no log, and LogError or PermissionError if it is unreadable.
    """

    def __init__(self, load_config: Callable[[], ClusterConfig], data_dir: Path | None = None) -> None:
        self._load_config = load_config
        self._data_dir = data_dir
        self._history: RequestHistory | None = None
        self._file_version = Path(), 0

    def current(self) -> RequestHistory:
        """Return the history on which to plan a change. Raise LogOutdated if it may lack confirmed events."""
        return self.longest(LogSource.require_current)[0]

    def longest(
        self, check: Callable[[LogSource], None], at: LogPoint | None = None
    ) -> tuple[RequestHistory, LogSource]:
        """Return the history for a listing. `check` gets its source first, and reports if that may be outdated."""
        return self._read(choose_current_log, check, at)

    def stored(self) -> RequestHistory:
        """Return the history for a hint. This does not ask the primary, so it never waits."""
        return self._read(choose_longest_log, lambda _source: None)[0]

    def after(self, receipt: Receipt | None) -> RequestHistory | None:
        """Return the history once it has this event or, without one, is current. None if no readable log gets there."""
        choose: _ChooseLog = choose_current_log if receipt is None else partial(_wait_for_receipt, receipt)
        with suppress(OperationError, EsError, OSError, SubprocessKilled):
            return self._read(choose, LogSource.require_current)[0]
        return None

    def kept(self) -> RequestHistory | None:
        """Return the last history without reading, unless its file has changed, as by a restore or an erasure."""
        return self._history if self._file_version == _file_version(self._file_version[0]) else None

    def query_state[Result](self, read: Callable[[Fold], Iterable[Result]]) -> Iterator[Result]:
        """Yield from `read(state)` in a child process, which has its own copy of the state. Raise LogOutdated."""
        state = Fold([create_configured_machine(self._load_config())])

        def replay_and_read() -> Iterator[Result]:
            with freezing_new_objects():  # the state lives as long as the child
                reader.replay_committed_events(source.data_dir, state, source.replicated_seq)
            yield from read(state)

        with self.select() as source:
            source.require_current()
            yield from iterate_in_child_process(source.data_dir, replay_and_read)

    @contextmanager
    def select(self) -> Iterator[LogSource]:
        """Choose the log. If it cannot be read inside the block, the error also names the other servers' logs."""
        with self._prepare_choice(choose_current_log) as (path, choose_source):
            yield call_in_child_process(path, choose_source) if self._data_dir is None else choose_source()

    @contextmanager
    def _prepare_choice(self, choose: _ChooseLog) -> Iterator[tuple[Path, Callable[[], LogSource]]]:
        """Yield the path to blame for a crash, and the function with which a child process chooses the log."""
        if self._data_dir is not None:
            note = describe_backup_time(self._data_dir) or "a server's log on another machine may go further"
            yield self._data_dir, partial(LogSource, self._data_dir, note)
            return
        config = self._load_config()
        logs = reader.local_log_directories(config)
        hint = f": to read another server's log, name its directory ({', '.join(map(str, logs))})" if logs[1:] else ""
        try:
            yield reader.path_for_crash_message(logs), partial(choose, config, logs)
        except PermissionError as error:
            raise PermissionError(error.errno, f"{error.strerror}{hint}", error.filename) from None
        except LogError as error:
            raise type(error)(f"{error}{hint}") from None

    def _read(
        self, choose: _ChooseLog, check: Callable[[LogSource], None], at: LogPoint | None = None
    ) -> tuple[RequestHistory, LogSource]:
        """Choose a log and read it in the same child, because a fork takes longer than reading a few new events."""
        with self._prepare_choice(choose) as (path, choose_source):
            history = self._history if self._history is not None and at is None else empty_history()
            history.zone = initial_zone()  # the configuration may have changed
            send = partial(_choose_and_send_log, choose_source, history, at)
            with closing(iterate_in_child_process(path, send)) as messages:
                source, file_version = next(messages)
                check(source)
                if at is not None:
                    return _receive_history(source, history, messages), source
                self._history = None  # a failure may leave it half updated
                self._file_version = file_version
                self._history = history = _receive_history(source, history, messages)
        if history.directory.time_zone:  # a log that lags must not clear the zone that the servers reported
            set_logged_zone(history.directory.time_zone)
        return history, source


def empty_history() -> RequestHistory:
    """Return a history that dates events in the configured time zone until the log records one."""
    history = RequestHistory()
    history.zone = initial_zone()
    return history


def _file_version(data_dir: Path) -> tuple[Path, int]:
    with suppress(OSError):
        return data_dir, (data_dir / DATA_FILE).stat().st_ctime_ns
    return data_dir, 0


def _wait_for_receipt(receipt: Receipt, config: ClusterConfig, logs: Sequence[Path]) -> LogSource:
    deadline_s = time.monotonic() + config.timing.position_wait_s
    return wait_for_event(config, logs, CommittedEvent(receipt.seq, receipt.hash), deadline_s)


def _receive_history(source: LogSource, history: RequestHistory, messages: Iterator[Any]) -> RequestHistory:
    """Advance and return `history`, or a new one if this log does not continue it, as when it lags behind."""
    continues, snapshot, end_seq = next(messages)
    history = history if continues else empty_history()
    with nullcontext() if history.seq else freezing_new_objects():  # it usually lives as long as this process
        if snapshot is not None:
            restore(history, snapshot)
        batches = decode_stored_batches(source.data_dir, chain.from_iterable(messages))
        for batch in reader.limit_batches(batches, history.seq + 1, end_seq):
            history.apply(batch)
    return history


def _choose_and_send_log(
    choose_source: Callable[[], LogSource], history: RequestHistory, at: LogPoint | None
) -> Iterator[Any]:
    source = choose_source()
    yield NowReading(source.data_dir)
    yield source, _file_version(source.data_dir)
    yield from _send_log(source, history, at)


def _send_log(source: LogSource, history: RequestHistory, at: LogPoint | None) -> Iterator[Any]:
    """Yield where to start and end, and then chunks of stored batches. Only the parent spends time decoding them."""
    with reader.open_log_readonly(source.data_dir) as log:
        check_backup_is_complete(source.data_dir, log)
        end_seq = reader.last_seq_to_read(log, source.replicated_seq, at)
        stamp = log.stamp_at(history.seq) if 0 < history.seq <= end_seq else None
        continues = stamp is not None and (stamp.last_seq, stamp.hash) == (history.seq, history.head.hash)
        snapshot = None if continues else reader.find_snapshot(source.data_dir, log, history, end_seq)
        yield continues, snapshot, end_seq
        if continues:
            known_seq = history.seq
        elif snapshot:
            known_seq = snapshot.seq
        else:
            known_seq = 0
        yield from log.stored_chunks(known_seq + 1)
