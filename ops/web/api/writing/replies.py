"""Turn the cluster's replies into results or problem documents."""

from typing import Final

from nodes.rooms.wire.messages import FAILED, NOT_RETRIED, UNKNOWN, Res
from ops.web.api.handler_context import ApiContext
from ops.web.api.problems import ApiError, unavailable_error
from projections.rooms.commands import BAD_FIELD, FORBIDDEN, INVALID, UNAVAILABLE, UNKNOWN_TERM, UNKNOWN_TRANSACTION
from projections.rooms.decisions.read_position import overtaking_seq

_STATUSES: Final[dict[str | None, int]] = {
    BAD_FIELD: 422,
    FORBIDDEN: 403,
    UNKNOWN_TERM: 404,
    UNKNOWN_TRANSACTION: 404,
    FAILED: 500,
}
"""The HTTP status of each final refusal, if it is not 409."""


def plain_reason(response: Res) -> str | None:
    """Return a reply's reason as a plain string. A `DetailedReason` cannot be encoded as JSON."""
    return None if response.reason is None else str(response.reason)


def refusal_error(response: Res) -> ApiError:
    """Return the problem for a reply that is not a result."""
    if response.status == UNKNOWN or (response.status == UNAVAILABLE and response.code not in NOT_RETRIED):
        return unavailable_error(response.reason or "the outcome is not known yet")
    if overtaking_seq(response.reason):  # the call is still valid, and its repetition is planned from the new state
        return unavailable_error(str(response.reason))
    return ApiError(_STATUSES.get(response.code, 409), plain_reason(response) or response.status, code=response.code)


def require_result[Reply](reply: Reply | None) -> Reply:
    """Return a reply of `CommandSender`. Raises ApiError if there is none yet, or if it is a refusal."""
    if reply is None:
        raise unavailable_error("the outcome is not known yet")
    if isinstance(reply, Res) and reply.status in (INVALID, UNAVAILABLE, UNKNOWN):
        raise refusal_error(reply)
    return reply


async def wait_until_readable(api: ApiContext, seq: int) -> None:
    """Wait until the reading routes reflect an event. Raises a 503 if that takes too long."""
    await api.follower.wait_for_seq(seq)
    if api.history.seq < seq:
        raise not_yet_readable_error()


def not_yet_readable_error() -> ApiError:
    return unavailable_error("the web server has not read the result from the log yet")
