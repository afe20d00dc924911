"""Every failure that a server survives is counted, and its log messages are rate-limited."""

from structlog.testing import capture_logs

from es.replication.clock_reading import ClockReading
from es.replication.effects import ApplicationFailed
from nodes.replication.application_failures import FailureReporter


def test_at_most_five_failures_are_logged_per_second():
    reporter = FailureReporter()
    with capture_logs() as lines:
        for ms in range(0, 1_010, 10):
            reporter.report(ApplicationFailed("loans", "decide", "KeyError: 3"), ClockReading(ms * 1_000, 0))
    assert [(line["error"], line["suppressed"]) for line in lines] == [("KeyError: 3", 0)] * 5 + [("KeyError: 3", 95)]
    [metric] = reporter.collect()
    counts = {sample.labels["step"]: sample.value for sample in metric.samples}
    assert counts == {"decide": 101, "evolve": 0, "due": 0, "extend": 0, "frontend": 0}
