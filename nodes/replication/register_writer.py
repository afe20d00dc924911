"""Write the witness's register, and report whether its disk works."""

import time
from dataclasses import replace
from pathlib import Path
from typing import Final

from es.errors import LogWriteFailed
from es.replication.messages import Register
from nodes.process.jobs import JobStatus
from nodes.process.logs import logger
from nodes.replication import witness_state_file
from nodes.replication.datadir import BOOTSTRAP_FILE

CHECK_INTERVAL_S: Final = 10
"""The register is written this often, so that a failed disk is reported before a failover needs it."""

HUNG_AFTER_S: Final = 2
"""A write that has taken this long is reported as a failure."""


class RegisterWriter:
    """Write the register to `path`. `register` is the last one that became durable."""

    def __init__(self, path: Path) -> None:
        self.register: Register | None = None
        self._path = path
        self._job = JobStatus()
        self._write_began_s: float | None = None
        self._check_due_s = 0.0

    def save(self, register: Register) -> None:
        """Store the register durably. Raises LogWriteFailed."""
        self._write_began_s = time.monotonic()
        try:
            witness_state_file.save(self._path, register.pack())
            # A witness that loses this register must report the loss instead of waiting for a new cluster.
            self._path.with_name(BOOTSTRAP_FILE).unlink(missing_ok=True)
        finally:
            self._write_began_s = None
            self._check_due_s = time.monotonic() + CHECK_INTERVAL_S
        self.register = register
        self._job.record_success()

    def try_save(self, register: Register) -> bool:
        """Store the register and return whether that succeeded. Only the start and the end of a failure are logged."""
        was_failing = self._job.failing
        try:
            self.save(register)
        except LogWriteFailed as error:
            self._job.record_error(str(error))
            if not was_failing:
                logger().error("no role can change until the witness's disk is repaired", error=str(error))
            return False
        if was_failing:
            logger().info("the witness's disk works again")
        return True

    def check_disk_if_due(self) -> None:
        if self.register is not None and time.monotonic() >= self._check_due_s:
            self.try_save(self.register)

    def job_status(self) -> JobStatus:
        """Return the outcome of the last write, or a failure if the current one hangs. Safe from any thread."""
        job = replace(self._job)
        began_s = self._write_began_s
        if began_s is not None and (waited_s := time.monotonic() - began_s) >= HUNG_AFTER_S:
            job.record_error(f"a write to {self._path} has not finished after {waited_s:.0f} s")
        return job
