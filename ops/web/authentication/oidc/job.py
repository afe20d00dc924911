"""The status of the job `oidc`, which reports a failed sign-in until its cause is fixed."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Final

from nodes.process.jobs import JobStatus
from ops.web.authentication.oidc.errors import CallbackFailed, SignInUnavailable

RECHECK_S: Final = 10


class SignInJob:
    """Tracks the last failure. `read_credentials` and `check_provider` raise SignInUnavailable."""

    def __init__(self, read_credentials: Callable[[], object], check_provider: Callable[[], Awaitable[None]]) -> None:
        self._read_credentials = read_credentials
        self._check_provider = check_provider
        self._status = JobStatus()
        self._failed_credentials: object = None
        self._callback_error: CallbackFailed | None = None
        self._recheck: asyncio.Task[None] | None = None

    def status(self) -> JobStatus:
        """Return the outcome of the last sign-in, or the error that this machine's files would give the next one."""
        status = replace(self._status)
        try:
            if self._read_credentials() != self._failed_credentials:
                status.failing = False  # the failure concerned a file or setting that has been replaced
        except SignInUnavailable as error:
            status.record_error(str(error))
        return status

    def record_success(self) -> None:
        self._stop_rechecking()
        self._callback_error = None
        self._status.record_success()

    def record_failure(self, error: SignInUnavailable) -> None:
        """Record a failure, and keep checking the provider if a check can detect its end. Needs an event loop."""
        self._record_error(error)
        if isinstance(error, CallbackFailed):
            self._callback_error = error
            self._stop_rechecking()
        elif self._recheck is None or self._recheck.done():
            self._recheck = asyncio.create_task(self._recheck_until_fixed())

    def _record_error(self, error: SignInUnavailable) -> None:
        if not self._status.failing or self._status.last_error != str(error):  # any visitor can repeat it
            logging.getLogger(__name__).warning("could not sign in with OpenID Connect: %s", error)
        try:
            credentials = self._read_credentials()
        except SignInUnavailable:
            credentials = None
        if credentials != self._failed_credentials:
            self._failed_credentials, self._callback_error = credentials, None
        self._status.record_error(str(error))

    async def _recheck_until_fixed(self) -> None:
        while True:
            await asyncio.sleep(RECHECK_S)
            try:
                await self._check_provider()
                break
            except SignInUnavailable as error:
                self._record_error(error)
        if self._callback_error is None:
            self._status.failing = False
        else:  # a check cannot show that this earlier failure is fixed
            self._status.record_error(str(self._callback_error))

    def _stop_rechecking(self) -> None:
        if self._recheck is not None:
            self._recheck.cancel()
            self._recheck = None
