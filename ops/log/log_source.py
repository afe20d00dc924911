"""Choose the longest of a cluster's logs on this machine, and find out whether it is current."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from es.errors import EsError
from es.log.directory_lock import is_unlocked
from nodes.config.cluster import ROOMS, ClusterConfig
from nodes.config.web_interfaces import spans_machines
from ops.log.commit_points import CommittedEvent
from ops.log.reader import exclude_unused_log_copies, read_commit_points
from ops.text.formatting import format_count
lazy from nodes.rooms.clients.position import NoPosition, ask_position

POLL_S: Final = 0.02


class LogOutdated(EsError):
    """The log may lack confirmed events. It is no LogError or OperationError, which callers take for a missing log."""

    code = "LOG_OUTDATED"


class LogSource(NamedTuple):
    """The log to read.

    - `note`: says that another log may be longer, if the primary was not asked
    - `replicated_seq`: the last event that is known to be committed, even if this log has not recorded that yet
    - `replicas`: the logs that it was chosen from, if it was not named
    - `position`: the primary's position, if it is known
    - `why_outdated`: why the log is behind or unconfirmed, if it is
    """

    data_dir: Path
    note: str = ""
    replicated_seq: int = 0
    replicas: Sequence[Path] = ()
    position: CommittedEvent | None = None
    why_outdated: str = ""

    @property
    def missing_events(self) -> int:
        """The number of events that the log is known to lack."""
        return 0 if self.position is None else max(self.position.seq - self.replicated_seq, 0)

    def require_current(self) -> None:
        """Raise LogOutdated if the log may lack confirmed events."""
        if self.why_outdated:
            raise LogOutdated(
                f"the log on this machine may be outdated: {self.why_outdated}; nothing was changed. "
                "Check the cluster with aulario status, or run the command on the primary's machine"
            )


def choose_longest_log(
    config: ClusterConfig, local_logs: Sequence[Path], receipts: Sequence[CommittedEvent] = ()
) -> LogSource:
    """Return the longest of the cluster's logs on this machine, without asking the primary."""
    logs = exclude_unused_log_copies(config, local_logs)
    remote_servers = ", ".join(server.name for server in config.servers if server.data not in logs)
    points = read_commit_points(logs, receipts, has_every_log=not remote_servers)
    longest = max(logs, key=points.__getitem__)
    note = f"the log of server {remote_servers}, which is not here, may go further" if remote_servers else ""
    return LogSource(longest, note, points[longest], logs)


def choose_current_log(config: ClusterConfig, local_logs: Sequence[Path]) -> LogSource:
    """Like `choose_longest_log`, but read up to the primary's position, or else set `why_outdated`.

    With NATS, there is no position, and the source has only its `note`.
    """
    source = choose_longest_log(config, local_logs)
    # Together, the servers' logs show all that was confirmed. But a server that has moved may have left its log here.
    has_every_log = len(source.replicas) == len(config.servers)
    if has_every_log and (not spans_machines(config) or all(map(is_unlocked, source.replicas))):
        return source
    if config.engine is not None or config.application != ROOMS:
        return source
    deadline_s = time.monotonic() + config.timing.position_wait_s
    try:
        receipt = ask_position(config, deadline_s)
    except NoPosition as error:
        return source._replace(note="", why_outdated=str(error))
    return wait_for_event(config, local_logs, CommittedEvent(receipt.seq, receipt.hash), deadline_s)


def wait_for_event(
    config: ClusterConfig, local_logs: Sequence[Path], event: CommittedEvent, deadline_s: float
) -> LogSource:
    """Return the longest log once it has `event`, or else set `why_outdated`. An in-sync server has it already."""
    while True:
        source = choose_longest_log(config, local_logs, [event])._replace(note="", position=event)
        if not source.missing_events:
            return source
        # A stopped server does not catch up.
        if time.monotonic() >= deadline_s or all(map(is_unlocked, source.replicas)):
            return source._replace(
                why_outdated=f"it is {format_count(source.missing_events, 'event')} behind the primary"
            )
        time.sleep(POLL_S)
