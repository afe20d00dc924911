"""Background load: programs send requests in sequence, retrying each with the same id until it has a final result."""

from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from threading import Event, Thread
from typing import Final

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.clients.program_client import AdaptiveTimeout, NoAnswer, ask
from nodes.rooms.wire.messages import UNKNOWN, ProgramRequest, Res
from nodes.rooms.wire.schema import fields_of
from nodes.transport import sockets
from nodes.transport.curve import security_of
from projections.rooms.commands import UNAVAILABLE
from tests.process.verdict import Journal
from tests.process.wire_client import new_id

PER_TERM: Final = 300
ATTEMPT_LIMIT_US: Final = 6_000_000


class SteadyLoad:
    """Sends requests to one faculty from a thread until it is stopped."""

    def __init__(self, config: ClusterConfig, faculty_id: int) -> None:
        self._config = config
        self._faculty_id = faculty_id
        self._endpoint = config.faculty(faculty_id).endpoint
        self._stop_event = Event()
        self._thread = Thread(target=self._run)
        self.results: list[Res] = []
        self._thread.start()

    def stop(self) -> None:
        """Stop after the current request finishes."""
        self._stop_event.set()
        self._thread.join()

    def _run(self) -> None:
        prefix = f"steady-{new_id()[:8]}"  # earlier loads on the same cluster may have filled their terms
        with sockets.context() as context:
            for number in count():
                if self._stop_event.is_set():
                    return
                term = f"{prefix}-{number // PER_TERM}"
                request = ProgramRequest("Constante", 1, 0, term)
                self.results.append(final_result(self._config, self._faculty_id, request, self._endpoint, context))


def final_result(
    config: ClusterConfig, faculty_id: int, request: ProgramRequest, endpoint: str, context: sockets.Context
) -> Res:
    """Send a request to the faculty at `endpoint` until it has a final result. Each attempt reloads the keys."""
    while True:
        reply = ask(
            principals.faculty(faculty_id),
            endpoint,
            request,
            AdaptiveTimeout(max_us=ATTEMPT_LIMIT_US),
            context=context,
            security=security_of(config, principals.program(faculty_id)),
        )
        if isinstance(reply, NoAnswer):
            request = request._replace(transaction_id=reply.transaction_id)
        elif reply.res.status in (UNKNOWN, UNAVAILABLE):
            request = request._replace(transaction_id=reply.res.transaction_id)
        else:
            return reply.res


@contextmanager
def steady_load(config: ClusterConfig, journal: Journal) -> Iterator[list[SteadyLoad]]:
    """Run a load at every faculty, and record the results in the journal afterwards."""
    loads = [SteadyLoad(config, faculty.id) for faculty in config.faculties]
    try:
        yield loads
    finally:
        for load, faculty in zip(loads, config.faculties, strict=True):
            load.stop()
            for res in load.results:
                journal.saw(faculty.id, fields_of(res))
