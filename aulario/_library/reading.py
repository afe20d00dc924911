"""Read bookings and events, in the worker process."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from aulario._library.errors import InvalidArgument, LogUnavailable
from aulario._library.following import EventChunk, is_at_end, read_events, require_current
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import set_logged_zone
from ops.errors import OperationError
from ops.log.local_log import LocalLog, empty_history
from ops.log.log_coverage import incomplete_log_warning
from ops.log.log_point import TimePoint, parse_log_point
from ops.log.log_source import LogSource
from ops.log.logged_zone import use_logged_zone
from ops.log.reader import replay_committed_events, resolve_log_directory
from ops.log.subprocess_reader import call_in_child_process, iterate_in_child_process
from ops.services.client_calls.arguments import BookingsCall, EventsCall, MeetingsCall
from ops.services.client_calls.listing import check_filters, list_bookings, list_meetings
from ops.services.errors import InvalidInput
from projections.rooms.history.store import RequestHistory


@contextmanager
def checking(argument: str) -> Iterator[None]:
    """Report an error in the block as a wrong value of `argument`."""
    try:
        yield
    except (OperationError, ValueError) as error:
        raise InvalidArgument(f"{argument}: {error}") from None


class Reader:
    def __init__(self, cluster: ClusterOptions) -> None:
        self.cluster = cluster
        self.log = LocalLog(lambda: self.cluster.load_configuration(), cluster.data_dir)  # a writer replaces `cluster`
        self._event_chunks: Iterator[EventChunk] | None = None

    @staticmethod
    def of_log(path: Path) -> Reader:
        with checking("path"):
            return Reader(ClusterOptions(path, data_dir=resolve_log_directory(path)))

    def bookings(self, call: BookingsCall) -> list[dict[str, Any]]:
        if call.at is None:
            history = self._current_history()
            check_filters(history, call)
            return list_bookings(history, call)
        source = self._current_log()  # a past state is built in a child, so that its memory is returned
        use_logged_zone(self.cluster)
        return call_in_child_process(source.data_dir, partial(_read_bookings, source, call))

    def meetings(self, call: MeetingsCall) -> list[dict[str, Any]]:
        if call.at is not None and (history := self.log.kept()):
            with suppress(InvalidInput):  # the event or the booking may be newer than this history
                return list_meetings(call, history)
        return list_meetings(call, self._current_history())

    def next_event_chunk(self, call: EventsCall) -> EventChunk | None:
        """Start or continue an iteration. Return its next events, or None at its end."""
        if self._event_chunks is None:
            if not call.follow and is_at_end(self.cluster, call):
                return None
            source = self._current_log()
            use_logged_zone(self.cluster)
            read = partial(read_events, self.cluster, source, call)
            self._event_chunks = iterate_in_child_process(source.data_dir, read)
        chunks, self._event_chunks = self._event_chunks, None  # an error ends the iteration too
        if chunk := next(chunks, None):
            self._event_chunks = chunks
        return chunk

    def _current_history(self) -> RequestHistory:
        history, _ = self.log.longest(require_current)
        set_logged_zone(history.directory.time_zone)  # a restore may have removed it
        return history

    def _current_log(self) -> LogSource:
        with self.log.select() as source:
            require_current(source)
            return source


def _read_bookings(source: LogSource, call: BookingsCall) -> list[dict[str, Any]]:
    with checking("at"):
        point = parse_log_point(str(call.at))
        history = replay_committed_events(source.data_dir, empty_history(), source.replicated_seq, point)
    if isinstance(point, TimePoint) and not source.replicas:  # a backup or copy may end before that time
        problem = incomplete_log_warning(source.data_dir, source.replicated_seq, (), point)
        if problem:
            raise LogUnavailable(f"at: {problem}; give an earlier time, or none")
    check_filters(history, call)
    return list_bookings(history, call, point)
