"""Run the undo of an import in threads, for the page and the API."""

from functools import partial

from nodes.config.cluster import ClusterConfig
from ops.services.imports.undo_sending import UndoPreview, preview_undo, send_undo
from ops.web.actions.commands import sender_for_user, start_thread
from ops.web.actions.followed_log import FollowedLog
from ops.web.authentication import SignedInUser
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.live.log_follower import LogFollower
from projections.rooms.queries.import_changes import ImportChange


class UndoJob:
    """One user's undo. The methods raise what `preview_undo` and `send_undo` do."""

    def __init__(
        self, config: ClusterConfig, follower: LogFollower, workers: ForkedWorkerPool, person: SignedInUser
    ) -> None:
        self._config = config
        self._follower = follower
        self._person = person
        self._log = FollowedLog(config, follower, workers)
        self.sent_steps = self.total_steps = 0

    async def preview(self, import_id: str, *, whole_term: bool) -> UndoPreview:
        # Not in the shared pool of threads, which the forked workers need while this thread waits for them.
        return await start_thread(
            partial(preview_undo, self._log, self._person.actor, import_id, whole_term=whole_term)
        )

    async def send(self, preview: UndoPreview) -> list[ImportChange]:
        sender = sender_for_user(self._config, self._follower, self._person)

        def send_and_wait() -> list[ImportChange]:
            result = send_undo(self._log, sender, self._person.actor, preview, self._set_progress)
            self._log.query_after(lambda _history: None, result.receipt)  # so that the next page or call shows the undo
            return result.changes

        return await start_thread(send_and_wait)

    def _set_progress(self, sent_steps: int, total_steps: int) -> None:
        self.sent_steps, self.total_steps = sent_steps, total_steps
