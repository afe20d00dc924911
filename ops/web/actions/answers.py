"""Approve or reject pending requests for a user."""

from collections.abc import Sequence
from typing import Final

from starlette.concurrency import run_in_threadpool

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Res
from ops.cluster.grants.model import GrantRefused
from ops.services.bookings.room_requests import AnswerResult, PlannedAnswer, send_answers
from ops.web.actions.commands import sender_for_user
from ops.web.authentication import SignedInUser
from ops.web.live.log_follower import LogFollower
from projections.rooms.directory.commands import INVALID_GRANT

ANSWERS_MAX: Final = 100


async def answer_requests(
    config: ClusterConfig, follower: LogFollower, person: SignedInUser, planned: Sequence[PlannedAnswer]
) -> list[AnswerResult]:
    """Send the answers, and wait briefly until the read model has them. Raises GrantRefused or KeysError."""
    results = await run_in_threadpool(send_answers, sender_for_user(config, follower, person), planned)
    replies = [result.reply for result in results]
    if all(isinstance(reply, Res) and reply.code == INVALID_GRANT for reply in replies):
        raise GrantRefused
    receipts = [reply.receipt for reply in replies if reply.receipt is not None]
    if receipts:
        last = max(receipts, key=lambda receipt: receipt.seq)
        follower.record_receipt(last)
        await follower.wait_for_seq(last.seq)
    return results
