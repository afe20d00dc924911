"""The outcome of a background job, which `/status` and the metrics report in the same way for every job."""

import json
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final

lazy from prometheus_client.core import GaugeMetricFamily
lazy from prometheus_client.metrics_core import Metric

BACKUP_STATUS_FILE: Final = "backup-status.json"
"""`aulario backup` leaves this file in each local server's directory, and the server reports it."""

_FORMAT: Final = 1


@dataclass(slots=True)
class JobStatus:
    """A job's last success and last error. Times are seconds since the Unix epoch."""

    failing: bool = False
    last_success_s: float | None = None
    last_error_s: float | None = None
    last_error: str | None = None

    def record_success(self) -> None:
        self.last_success_s = time.time()
        self.failing = False

    def record_error(self, message: str) -> None:
        self.last_error_s = time.time()
        self.last_error = message
        self.failing = True

    def describe(self) -> dict[str, Any]:
        age_s = None if self.last_success_s is None else round(time.time() - self.last_success_s)
        return asdict(self) | {"last_success_age_s": age_s}


Jobs = Callable[[], Mapping[str, JobStatus]]
"""Returns a process's jobs by name."""


def encode_job_status(job: JobStatus) -> str:
    return json.dumps({"format": _FORMAT, "job": asdict(job)})


def read_job_status(path: Path) -> JobStatus:
    """Return the status in a file, or that of a job that has never run if the file is missing or unreadable."""
    try:
        stored = json.loads(path.read_bytes())
        return JobStatus(**stored["job"]) if stored["format"] == _FORMAT else JobStatus()
    except OSError, ValueError, TypeError, KeyError:
        return JobStatus()


class JobMetrics:
    def __init__(self, jobs: Jobs) -> None:
        self._jobs = jobs

    def collect(self) -> Iterator[Metric]:
        jobs = self._jobs()
        for metric, field, description in (
            ("rsm_job_failing", "failing", "1 while a background job needs attention."),
            ("rsm_job_last_success_timestamp_seconds", "last_success_s", "When a background job last succeeded, or 0."),
            ("rsm_job_last_error_timestamp_seconds", "last_error_s", "When a background job last failed, or 0."),
        ):
            gauge = GaugeMetricFamily(
                metric,
                f"{description} By name: backup, import, snapshot, mail, oidc, certificate or register.",
                labels=["name"],
            )
            for name, job in jobs.items():
                gauge.add_metric([name], getattr(job, field) or 0)
            yield gauge
