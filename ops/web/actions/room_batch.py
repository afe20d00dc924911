"""Plan and send a batch of rooms in threads."""

from functools import partial

from nodes.config.cluster import ClusterConfig
from ops.services.bookings.room_batch import RoomBatch, plan_room_batch
from ops.services.bookings.room_batch_sending import BatchOutcome, send_room_batch
from ops.web.actions.commands import sender_for_user, start_thread
from ops.web.actions.followed_log import FollowedLog
from ops.web.authentication import SignedInUser
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.live.log_follower import LogFollower


class BatchJob:
    """One user's batch. The methods raise what `plan_room_batch` and `send_room_batch` do."""

    def __init__(
        self, config: ClusterConfig, follower: LogFollower, workers: ForkedWorkerPool, person: SignedInUser
    ) -> None:
        self._config = config
        self._follower = follower
        self._person = person
        self._log = FollowedLog(config, follower, workers)

    async def plan(self, term: str, batch_id: str) -> RoomBatch:
        return await start_thread(partial(plan_room_batch, self._log, self._config, self._person.actor, term, batch_id))

    async def send_if_unchanged(self, term: str, batch_id: str, digest: str) -> BatchOutcome:
        """Plan the batch again, and send it only if its outcome is still the one that the user saw."""
        batch = await self.plan(term, batch_id)
        if batch.digest != digest or batch.refusal or not (batch.corrections or batch.requests):
            return BatchOutcome.NOT_BOOKED
        sender = sender_for_user(self._config, self._follower, self._person)
        return await start_thread(partial(send_room_batch, self._log, sender, self._person.actor, batch))
