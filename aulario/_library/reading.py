"""Internal: read bookings and events, in the worker process."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from functools import lru_cache, partial
from itertools import islice
from pathlib import Path
from typing import Annotated, Final

import click
import msgspec

from aulario._library.errors import InvalidArgument, LogUnavailable
from aulario._library.results import Booking, Event, Meeting, Receipt
from ops.log.backup_directory import check_backup_is_complete
from ops.log.log_coverage import incomplete_log_warning
from ops.log.log_point import LOG_POINT, TimePoint
from ops.log.log_source import LogSource
from ops.log.most_recent_log import select_log_source
from ops.log.reader import (
    LOG_DIRECTORY,
    last_seq_to_read,
    open_log_readonly,
    read_batches_until,
    replay_committed_events,
)
from ops.log.subprocess_reader import call_in_child_process, iterate_in_child_process
from ops.rooms.options.allocation_filter import AllocationFilter
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions
from ops.terminal.time_zone import local_datetime, local_interval
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RELEASED, RequestHistory
from projections.rooms.queries.allocations import Allocation

EVENTS_PER_REPLY: Final = 1_000


class BookingsCall(msgspec.Struct):
    term: str | None
    faculty: int | None
    program: str | None
    room: str | None
    at: int | str | None
    include_ended: bool


class EventsCall(msgspec.Struct):
    after: Annotated[int, msgspec.Meta(ge=0)]


@contextmanager
def checking(argument: str) -> Iterator[None]:
    """Report an error in the block as a wrong value of `argument`."""
    try:
        yield
    except (click.UsageError, CommandExit, ValueError) as error:
        raise InvalidArgument(f"{argument}: {error}") from None


class Reader:
    def __init__(self, cluster: ClusterOptions) -> None:
        self.cluster = cluster
        self._event_chunks: Iterator[list[Event]] | None = None

    @staticmethod
    def of_log(path: Path) -> "Reader":
        with checking("path"):
            return Reader(ClusterOptions(path, data_dir=LOG_DIRECTORY.convert(path, None, None)))

    def bookings(self, call: BookingsCall) -> list[Booking]:
        source = self._current_log()
        return call_in_child_process(source.data_dir, partial(_read_bookings, source, call))

    def next_events(self, call: EventsCall) -> list[Event]:
        """Return the next events of this worker's one iteration, and none at its end."""
        if self._event_chunks is None:
            source = self._current_log()
            self._event_chunks = iterate_in_child_process(source.data_dir, partial(_read_events, source, call.after))
        return next(self._event_chunks, [])

    def _current_log(self) -> LogSource:
        with select_log_source(self.cluster, quiet=True) as source:
            if source.why_outdated:
                remedy = f"see aulario status, or read it as it is with open_log({str(source.data_dir)!r})"
                raise LogUnavailable(f"the log on this machine may be outdated: {source.why_outdated}; {remedy}")
            return source


def _read_bookings(source: LogSource, call: BookingsCall) -> list[Booking]:
    with checking("at"):
        point = None if call.at is None else LOG_POINT.convert(str(call.at), None, None)
        history = replay_committed_events(source.data_dir, RequestHistory(), source.replicated_seq, point)
    if isinstance(point, TimePoint) and not source.replicas:  # a backup or copy may end before that time
        problem = incomplete_log_warning(source.data_dir, source.replicated_seq, (), point)
        if problem:
            raise LogUnavailable(f"at: {problem}; give an earlier time, or none")
    selected = AllocationFilter(call.term, call.faculty, call.program, call.room, call.include_ended)
    selected._replace(program=None).check(history)  # a program may well have no booking yet
    day = selected.first_day_to_show(history, point)
    allocations = selected._replace(room=None if call.include_ended else call.room).select_allocations(history, day)
    if call.include_ended and call.room is not None:
        # That filter yields each period in the room instead of the booking.
        requests = {period.request for period in selected.select_allocations(history, day)}
        allocations = (allocation for allocation in allocations if allocation.request in requests)
    return [_to_booking(history, allocation) for allocation in allocations]


def _to_booking(history: RequestHistory, allocation: Allocation) -> Booking:
    booking = history.booking_by_number(allocation.request)
    meetings: list[Meeting] = []
    if booking.hours:
        for room, times, _ in booking.past_placements if booking.state == RELEASED else booking.placements:
            for start, end in _intervals(booking.dated_times(times - booking.dropped_times)):
                meetings.append(Meeting(room=booking.term.catalog.ids[room], start=start, end=end))
    return Booking(
        id=allocation.transaction_id,
        term=allocation.term,
        faculty=allocation.faculty_id,
        program=allocation.program,
        group=allocation.group,
        name=booking.name,
        seats=booking.requirements.seats or None,
        hours=tuple(allocation.hours),
        rooms=(*allocation.classrooms, *allocation.mobile, *allocation.labs),
        meetings=tuple(sorted(meetings, key=lambda meeting: meeting.start)),
        details=dict(booking.requirements.details),
        accounts=booking.requirements.accounts,
        person=allocation.person,
        confirmed_at=local_datetime(allocation.confirmed),
        ended_at=None if allocation.ended is None else local_datetime(allocation.ended),
        receipt=Receipt(seq=allocation.seq, epoch=allocation.epoch, hash=allocation.hash),
    )


@lru_cache(maxsize=4_096)  # a term has few distinct meeting times
def _intervals(times: DatedTimes) -> list[tuple[datetime, datetime]]:
    return [local_interval(*occurrence) for occurrence in times.occurrences()]


def _read_events(source: LogSource, after: int) -> Iterator[list[Event]]:
    exporter, events = EventExporter(), []
    with open_log_readonly(source.data_dir) as log:
        check_backup_is_complete(source.data_dir, log)
        for batch in read_batches_until(log, 1, last_seq_to_read(log, source.replicated_seq)):
            if batch.last_seq <= after:
                exporter.skip(batch)  # later events need its names
                continue
            for fields in islice(exporter.export_batch(batch), max(0, after + 1 - batch.first_seq), None):
                # The same plain types as in the export, and none that the caller would have to import.
                fields["body"] = json.loads(json.dumps(fields["body"]))
                events.append(Event(time=local_datetime(fields.pop("ts")), **fields))
            if len(events) >= EVENTS_PER_REPLY:
                yield events
                events = []
    yield events
