"""Log and count the application failures that a process has contained."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import Final, TypeAlias

from prometheus_client.core import CounterMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from es.durable_files import DISK_REFUSES
from es.errors import Halted, LogError
from es.exception_summary import summarize_exception
from es.machine import UnknownEvent
from es.replication.clock_reading import ClockReading
from es.replication.effects import FAILED_STEPS, ApplicationFailed
from nodes.process.logs import logger

LINES_PER_SECOND: Final = 5
SECOND_US: Final = 1_000_000

FRONTEND: Final = "frontend"
"""The `step` label of a failure in the code that handles clients' messages."""

OnFailure: TypeAlias = Callable[[Exception, ClockReading], None]
"""Callback for an exception that one client message caused. It raises the exception if the process must stop."""


def reraise(error: Exception, now: ClockReading) -> None:  # noqa: ARG001
    """The default `OnFailure`, which contains nothing, so that the simulator and tests see every exception."""
    raise error


class FailureReporter(Collector):
    """Count every failure, and log at most LINES_PER_SECOND so that a retrying client cannot fill the disk."""

    def __init__(self, steps: Sequence[str] = (*FAILED_STEPS, FRONTEND)) -> None:
        self._counts = dict.fromkeys(steps, 0)
        self._recent_log_times_us: deque[int] = deque(maxlen=LINES_PER_SECOND)
        self._suppressed_count = 0

    def report(self, failure: ApplicationFailed, now: ClockReading) -> None:
        """Count and log a failure of a state machine."""
        message = "application failed; nothing was recorded"
        self._record(failure.step, message, now, application=failure.application, error=failure.message)

    def report_or_raise(self, error: Exception, now: ClockReading) -> None:
        """Count and log an exception of a front end. Raise it instead if the log or the disk has failed."""
        is_disk_failure = isinstance(error, OSError) and error.errno in DISK_REFUSES
        if is_disk_failure or isinstance(error, LogError | Halted | UnknownEvent):
            raise error
        self._record(
            FRONTEND, "application failed; a message or its reply was dropped", now, error=summarize_exception(error)
        )

    def _record(self, step: str, message: str, now: ClockReading, **fields: str) -> None:
        """Count a failure and log it. `suppressed` in the line is the number of failures skipped before it."""
        self._counts[step] += 1
        if (
            len(self._recent_log_times_us) == LINES_PER_SECOND
            and now.boot_us - self._recent_log_times_us[0] < SECOND_US
        ):
            self._suppressed_count += 1
            return
        self._recent_log_times_us.append(now.boot_us)
        logger().error(message, step=step, **fields, suppressed=self._suppressed_count)
        self._suppressed_count = 0

    def collect(self) -> Iterator[Metric]:
        failures = CounterMetricFamily(
            "rsm_application_failures",
            "Application errors by step: decide, evolve, due or extend in the state machine, or frontend.",
            labels=["step"],
        )
        for step, count in self._counts.items():
            failures.add_metric([step], count)
        yield failures
