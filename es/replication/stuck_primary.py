"""The witness's test for a primary that sends heartbeats but cannot commit (R21).

A working primary removes a backup that keeps asking to take over, because that backup no longer acknowledges in time.
A primary that fails to do so is stuck. The verdict only permits a takeover (R5), so a wrong one loses nothing.
"""

from collections.abc import Collection
from typing import Final, NamedTuple

from es.replication.clock_reading import LONG_AGO_US
from es.replication.messages import CompareAndSwap, Heartbeat, Leaving, Member, Prevote, Register
from es.replication.timing import COMPUTING_US_MAX, Timing

TAKEOVERS_MAX: Final = 10
"""The limit on consecutive takeovers from a live primary. More would only fill the log with useless epochs."""


class _Requests(NamedTuple):
    """A backup's uninterrupted requests to take over: when the last one arrived, and how much time has counted."""

    last_us: int = LONG_AGO_US
    counted_us: int = 0


class StuckPrimaryDetector:
    """Measure how long each in-sync backup has asked to take over. A restart of the witness forgets everything."""

    def __init__(self, timing: Timing, names: Collection[str]) -> None:
        self._grace_us = timing.grace_us
        # A slow command silences the beacons, but not the heartbeats (R9).
        self.initial_wait_us = COMPUTING_US_MAX + 2 * timing.grace_us
        self._heard_us = dict.fromkeys(names, LONG_AGO_US)
        self._last_request_us = LONG_AGO_US
        self._missed_reply_us = LONG_AGO_US
        self._epoch = 0
        self._requests: dict[Member, _Requests] = {}
        self.ended_epochs: set[int] = set()
        """The epochs that consecutive takeovers from a live primary have ended."""

    def on_message(
        self, message: Heartbeat | Prevote | CompareAndSwap | Leaving, register: Register, now_us: int
    ) -> None:
        member = message.member
        if register.epoch != self._epoch:
            self._epoch, self._requests, self._missed_reply_us = register.epoch, {}, LONG_AGO_US
        if member.node in self._heard_us:
            self._heard_us[member.node] = now_us
        if member == register.primary:
            if message.epoch < register.epoch:
                self.on_missed_reply(now_us)
            elif isinstance(message, Prevote):  # the primary is replaying its log or filling a new disk
                self._requests.clear()
        elif isinstance(message, Prevote | CompareAndSwap) and message.epoch == register.epoch:
            self._record_request(member, register, now_us)

    def on_missed_reply(self, now_us: int) -> None:
        """Record evidence that the primary does not receive the witness's replies, so it cannot remove a backup."""
        self._missed_reply_us = now_us

    def on_takeover(self) -> None:
        """Record that the witness has accepted a claim although the primary is alive."""
        self.ended_epochs.add(self._epoch)

    def _record_request(self, member: Member, register: Register, now_us: int) -> None:
        if member not in register.in_sync:
            return
        if now_us - self._last_request_us >= self.initial_wait_us:
            self.ended_epochs.clear()
        self._last_request_us = now_us
        last_us, counted_us = self._requests.get(member, _Requests())
        if now_us - last_us >= self._grace_us:
            counted_us = 0
        elif self._may_takeover_help(member, register, now_us):
            counted_us += now_us - last_us
        self._requests[member] = _Requests(now_us, counted_us)

    def _may_takeover_help(self, member: Member, register: Register, now_us: int) -> bool:
        """Return whether the primary misses the witness's replies, or a third server is running.

        Otherwise `min_copies` keeps the backup in sync, and as primary it would lack the same copy.
        """
        pair = (member.node, register.primary.node)
        third_servers_us = [heard_us for name, heard_us in self._heard_us.items() if name not in pair]
        return now_us - max([self._missed_reply_us, *third_servers_us]) < self._grace_us

    @property
    def wait_us(self) -> int | None:
        """How long a backup must ask in this epoch, or None after `TAKEOVERS_MAX` takeovers."""
        # A takeover from the current epoch does not count, because the witness's write of it has failed.
        takeovers = len(self.ended_epochs - {self._epoch})
        return self.initial_wait_us << takeovers if takeovers < TAKEOVERS_MAX else None

    def permits_takeover(self, member: Member) -> bool:
        """Return whether `member`, whose request has just been recorded, has asked for long enough."""
        wait_us = self.wait_us
        return wait_us is not None and self._requests.get(member, _Requests()).counted_us >= wait_us
