"""Lock table that allows at most one writer per group. It does no I/O: time is an argument and waiters are opaque.

A lock is a lease with a strictly increasing number, which identifies the message written under it. A service grants
locks only if the manager confirmed within the last CONFIRMED_US that it is the latest service, and a new service waits
until all its predecessor's locks have expired. A group therefore never has two valid locks.
"""

from collections.abc import Hashable, Iterator
from typing import Final, NamedTuple

from nodes.chat.wire import BUSY, EPOCH_NUMBERS, LOST, OK
from nodes.keys.principals import Principal

LEASE_US: Final = 2_000_000
WAIT_US: Final = 2_000_000
WAITING_MAX: Final = 1_000
CONFIRMED_US: Final = 1_000_000
SUCCESSION_US: Final = CONFIRMED_US + LEASE_US
"""How long after a new service obtains its epoch a lock from its predecessor may still be valid."""


class _LockOwner(NamedTuple):
    """The principal and transaction that request a lock. A retried request gets the same lock."""

    principal: Principal
    transaction_id: str


class _LockRequest[W: Hashable](NamedTuple):
    group: str
    waiter: W
    until_us: int


class _Lease(NamedTuple):
    owner: _LockOwner
    number: int
    until_us: int


class LockAnswer[W: Hashable](NamedTuple):
    """The reply to a queued lock request: OK with the lock's number, or BUSY if it waited too long."""

    waiter: W
    code: str
    number: int = 0


class LockTable[W: Hashable]:
    """Grant per-group write locks, at most one per person. No locks are granted before `begin_epoch` is called."""

    def __init__(self) -> None:
        self.epoch = 0
        self.given = self.refused = 0
        """`given` counts the granted locks, and `refused` the refused requests."""
        self.held: dict[str, _Lease] = {}
        """Current locks by group."""

        self._queued_requests: dict[_LockOwner, _LockRequest[W]] = {}
        self._earliest_grant_us = 0
        self._epoch_confirmed_us = -CONFIRMED_US

    def begin_epoch(self, epoch: int, now_us: int) -> None:
        """Set this lock service's epoch (its generation number).

        After epoch 1, wait SUCCESSION_US before granting locks, so that those of the previous service have expired.
        """
        self.epoch = epoch
        self._earliest_grant_us = now_us + (SUCCESSION_US if epoch > 1 else 0)

    def confirm_epoch(self, asked_us: int) -> None:
        """Record the chat server's confirmation, requested at `asked_us`, that no newer lock service has started."""
        self._epoch_confirmed_us = max(self._epoch_confirmed_us, asked_us)

    def can_grant(self, now_us: int) -> bool:
        """Return whether locks can be granted now."""
        return self.epoch > 0 and now_us >= self._earliest_grant_us and now_us - self._epoch_confirmed_us < CONFIRMED_US

    def lock(self, group: str, who: Principal, transaction_id: str, waiter: W, now_us: int) -> LockAnswer[W] | None:
        """Request a group's lock. Return the reply, or None if the request is queued and `tick` will answer it."""
        writer = _LockOwner(who, transaction_id)
        lease = self.held.get(group)
        if lease is not None and lease.owner == writer and lease.until_us > now_us:
            return LockAnswer(waiter, OK, lease.number)
        queued_request = self._queued_requests.get(writer)
        if queued_request is None and len(self._queued_requests) >= WAITING_MAX:
            self.refused += 1
            return LockAnswer(waiter, BUSY)
        self._queued_requests[writer] = _LockRequest(
            group, waiter, now_us + WAIT_US if queued_request is None else queued_request.until_us
        )
        return None

    def renew_lease(self, group: str, who: Principal, number: int, now_us: int) -> str:
        """Renew a lock's lease. Return OK, or LOST if the lock has expired or is not held by `who`."""
        lease = self._find_lease(group, who, number)
        if lease is None or lease.until_us <= now_us:
            return LOST
        self.held[group] = lease._replace(until_us=now_us + LEASE_US)
        return OK

    def unlock(self, group: str, who: Principal, number: int) -> str:
        """Release a lock if `who` holds it. Always return OK."""
        if self._find_lease(group, who, number) is not None:
            del self.held[group]
        return OK

    def tick(self, now_us: int) -> Iterator[LockAnswer[W]]:
        """Expire leases and yield replies. Waiters are served in arrival order, and get BUSY after WAIT_US."""
        for group in [group for group, lease in self.held.items() if lease.until_us <= now_us]:
            del self.held[group]
        writing = {lease.owner.principal for lease in self.held.values()}
        gives = self.can_grant(now_us)
        for writer, (group, waiter, until_us) in list(self._queued_requests.items()):
            if gives and group not in self.held and writer.principal not in writing:
                self.given += 1
                number = self.epoch * EPOCH_NUMBERS + self.given
                self.held[group] = _Lease(writer, number, now_us + LEASE_US)
                writing.add(writer.principal)
                yield LockAnswer(waiter, OK, number)
            elif until_us <= now_us:
                self.refused += 1
                yield LockAnswer(waiter, BUSY)
            else:
                continue
            del self._queued_requests[writer]

    def deadline(self) -> int | None:
        """Return the time, in µs since boot, at which `tick` next has work to do, or None."""
        deadlines = [request.until_us for request in self._queued_requests.values()]
        return min([*deadlines, *(lease.until_us for lease in self.held.values())], default=None) if deadlines else None

    def _find_lease(self, group: str, principal: Principal, number: int) -> _Lease | None:
        lease = self.held.get(group)
        return lease if lease is not None and (lease.owner.principal, lease.number) == (principal, number) else None
