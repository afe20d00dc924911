"""Dry-run a change for the routes that take `dry_run`."""

from starlette.concurrency import run_in_threadpool

from nodes.rooms.wire.messages import Res
from ops.services.bookings.correction_effects import BookingCommand, DryRunResult
from ops.web.actions.dry_runs import dry_run_in_child
from ops.web.api.handler_context import ApiContext
from ops.web.api.problems import unavailable_error
from ops.web.api.writing.replies import refusal_error


async def preview_command(api: ApiContext, command: BookingCommand) -> DryRunResult:
    """Return the result that a command would have. Raises the ApiError with which it would be refused."""
    result = await run_in_threadpool(dry_run_in_child, api.config, command, api.history.head)
    if result is None:
        raise unavailable_error("no log on this machine can be read")
    if (answer := result.refusal) is not None:
        raise refusal_error(Res(answer.transaction_id, answer.status, answer.code, answer.reason))
    return result
