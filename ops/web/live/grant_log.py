"""The grants in a web interface's read model."""

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Receipt
from ops.cluster.grants.log import GrantLog
from ops.web.live.log_follower import LogFollower
from projections.rooms.directory.state import Directory


class FollowedGrantLog(GrantLog):
    """A `GrantLog` that stays current. Methods that send must not run in the event loop's thread."""

    def __init__(self, config: ClusterConfig, follower: LogFollower) -> None:
        super().__init__(config, machine=follower.primary.name)
        self._follower = follower

    @property
    def directory(self) -> Directory:
        return self._follower.history.directory

    def is_complete(self) -> bool:
        return self._follower.has_caught_up()

    def is_behind(self) -> bool:
        if self._follower.positions.failure is not None:
            return True
        return not self.is_complete() or (self.is_active and self._follower.why_not_ready() is not None)

    def teaches_in_open_term(self, account: str) -> bool:
        return self._follower.history.teaches_in_open_term(account)

    def wait_for_receipt(self, receipt: Receipt) -> None:
        self._follower.wait_for_receipt_from_thread(receipt)
