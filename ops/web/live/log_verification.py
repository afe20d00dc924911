"""Verify the local logs and their signatures in the background, by running `aulario log verify` on each."""

import asyncio
import json
import os
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import ops
from es.log.lmdb_log import has_log
from nodes.config.cluster import ClusterConfig, ServerConfig
from ops.errors import INTEGRITY
from ops.web.background_priority import lower_priority

AGAIN_AFTER_S: Final = 600.0
"""A result older than this is refreshed when a page shows it."""

WITHIN_S: Final = 600.0
"""The time limit for verifying one log."""

SIGNED: Final = "signed"
UNSIGNED: Final = "unsigned"
UNSHOWN: Final = "unshown"
ALTERED: Final = "altered"
DAMAGED: Final = "damaged"
_WORST_FIRST: Final = (DAMAGED, ALTERED, UNSHOWN, UNSIGNED, SIGNED)


class LogVerification(NamedTuple):
    """The result of verifying one server's log at time `at_us`.

    `verdict` is SIGNED (unchanged up to `signed_seq`), UNSIGNED, UNSHOWN (could not be determined), ALTERED (between
    `first_seq` and `last_seq`, which are 0 if the location is unknown) or DAMAGED.
    """

    server: str
    log: Path
    at_us: int
    verdict: str
    signed_seq: int = 0
    first_seq: int = 0
    last_seq: int = 0


class LogVerifier:
    """Run log verifications and cache the latest results. Use it only from the event loop's thread."""

    def __init__(self, config: ClusterConfig) -> None:
        self._servers = config.servers
        self._on_result: Callable[[], None] = lambda: None
        self._results: Sequence[LogVerification] = ()
        self._last_verified_s = float("-inf")
        self._task: asyncio.Task[None] | None = None

    def start(self, on_result: Callable[[], None]) -> None:
        """Set the callback that is called after each verification."""
        self._on_result = on_result

    async def stop(self) -> None:
        """Cancel the running verification, if any."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])

    @property
    def is_verifying(self) -> bool:
        """Whether a verification is running."""
        return self._task is not None and not self._task.done()

    def worst_result(self) -> LogVerification | None:
        """Return the worst result across all logs, or None if there is no result yet."""
        return min(self._results, key=lambda result: _WORST_FIRST.index(result.verdict), default=None)

    def verify_if_stale(self, *, now: bool = False) -> None:
        """Start a verification if the last result is stale or `now` is set, unless one is already running."""
        if not self.is_verifying and (now or time.monotonic() - self._last_verified_s > AGAIN_AFTER_S):
            self._task = asyncio.create_task(self._verify_all_logs())

    async def _verify_all_logs(self) -> None:
        local_servers = [server for server in self._servers if has_log(server.data)]
        self._results = [await _verify_log(server) for server in local_servers]
        self._last_verified_s = time.monotonic()
        self._task = None
        self._on_result()


async def _verify_log(server: ServerConfig) -> LogVerification:
    at_us = time.time_ns() // 1_000
    report, exit_code = await _run_verify(server.data)
    verdict = {0: SIGNED, INTEGRITY: ALTERED if report else DAMAGED}.get(exit_code, UNSHOWN)
    if verdict == SIGNED and not report["signed_seq"] and report["events"]:
        verdict = UNSIGNED
    first_seq, last_seq = report.get("altered") or (0, 0)
    return LogVerification(server.name, server.data, at_us, verdict, report.get("signed_seq", 0), first_seq, last_seq)


async def _run_verify(data_dir: Path) -> tuple[dict[str, Any], int]:
    """Run `aulario log verify` and return its JSON output (empty if the log is unreadable) and exit status."""
    root = str(Path(ops.__file__).resolve().parents[1])
    process = await asyncio.create_subprocess_exec(
        sys.executable,
        "-P",
        "-m",
        "ops.cli",
        "log",
        "verify",
        str(data_dir),
        "-o",
        "json",
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.DEVNULL,
        env={**os.environ, "PYTHONPATH": os.pathsep.join([root, *filter(None, [os.environ.get("PYTHONPATH")])])},
    )
    lower_priority(process.pid)
    try:
        async with asyncio.timeout(WITHIN_S):
            output, _ = await process.communicate()
    except TimeoutError:
        return {}, -1
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()
    return json.loads(output) if output else {}, process.returncode or 0
