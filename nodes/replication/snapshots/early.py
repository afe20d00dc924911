"""Decide when a quiet server writes its snapshots early, so that listings replay few events."""

from typing import Final

QUIET_S: Final = 2.0
"""Snapshots wait for a pause in the log, so that they do not slow down an import or become outdated by it."""

EVENTS_MIN: Final = 500
"""Replaying fewer events delays a listing by only a few milliseconds."""

BYTES_PER_EVENT_MAX: Final = 1_000
"""Snapshots are rewritten whole, so larger ones wait for more events. From 10 MB on, only regular ones are written."""


class EarlySnapshotSchedule:
    """Track a server's commit point and the size of its snapshots. Times are monotonic seconds."""

    def __init__(self) -> None:
        self.snapshot_bytes = 0
        self._commit_seq = 0
        self._committed_at_s = 0.0

    def on_turn(self, commit_seq: int, now_s: float) -> None:
        if commit_seq != self._commit_seq:
            self._commit_seq, self._committed_at_s = commit_seq, now_s

    def is_due(self, seq: int, snapshot_seq: int, now_s: float, delay_s: float = 0.0) -> bool:
        """Return whether snapshots at event `seq` have been due for `delay_s`, given the event of the previous ones."""
        events_needed = max(EVENTS_MIN, self.snapshot_bytes // BYTES_PER_EVENT_MAX)
        is_quiet = seq == self._commit_seq and now_s >= self._committed_at_s + QUIET_S + delay_s
        return is_quiet and seq - snapshot_seq >= events_needed
