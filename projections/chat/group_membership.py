"""Replicated state machine (`es.machine`) of chat groups and their members.

Every user belongs to at least one group. Requests are idempotent: one that would change nothing returns OK and writes
no event.
"""

from collections.abc import Iterable, Sequence
from typing import Any, Final, NamedTuple, TypeAlias

from es.codec import Plain
from es.machine import Accepted, Decision, Event, ReadResult
from projections.chat.events import (
    EpochBegun,
    GroupCreated,
    GroupDestroyed,
    Joined,
    Left,
    Record,
    UserCreated,
    UserDestroyed,
    event_of,
    record_of,
)

NAME: Final = "chat"

GROUPS_MAX: Final = 5_000
USERS_MAX: Final = 100_000
GROUPS_OF_USER_MAX: Final = 200
LIVES_MAX: Final = 1_000

OK: Final = "OK"
UNKNOWN_GROUP: Final = "UNKNOWN_GROUP"
UNKNOWN_USER: Final = "UNKNOWN_USER"
LAST_GROUP: Final = "LAST_GROUP"
EXISTS: Final = "EXISTS"
FULL: Final = "FULL"


class CreateGroup(NamedTuple):
    group: str


class DestroyGroup(NamedTuple):
    group: str


class CreateUser(NamedTuple):
    user: str
    groups: tuple[str, ...]


class DestroyUser(NamedTuple):
    user: str


class Join(NamedTuple):
    user: str
    group: str


class Leave(NamedTuple):
    user: str
    group: str


class BeginEpoch(NamedTuple):
    """Request an epoch for a newly started lock service. A retry with the same `life` (run id) gets the same epoch."""

    life: str


class Confirm(NamedTuple):
    """Request the current epoch number, which identifies the most recently started lock service."""


Request: TypeAlias = CreateGroup | DestroyGroup | CreateUser | DestroyUser | Join | Leave | BeginEpoch | Confirm


class RegistryCommand(NamedTuple):
    """A request to the group registry, and the actor who made it."""

    actor: str
    request: Request


class RegistryAnswer(NamedTuple):
    """Reply to a request: OK, or an error code with a reason. `epoch` is the lock service epoch, where relevant."""

    code: str
    reason: str = ""
    epoch: int = 0


_DONE: Final = RegistryAnswer(OK)


class GroupRegistry:
    """State machine (es.machine.Machine) of groups, users and lock service epochs."""

    name = NAME
    layout = 1

    def __init__(self) -> None:
        self.groups: dict[str, set[str]] = {}
        """Members by group."""

        self.users: dict[str, set[str]] = {}
        """Groups by user."""

        self.epoch = 0
        self._epochs_by_run: dict[str, int] = {}
        """Epochs of recent lock services by run id. A service's retry may arrive after its successor has started."""

    def fresh(self) -> GroupRegistry:
        return GroupRegistry()

    def decide(self, command: RegistryCommand, now_us: int) -> Decision:
        if isinstance(command.request, Confirm):
            return ReadResult(RegistryAnswer(OK, epoch=self.epoch))
        outcome = self._decide(command.request)
        if isinstance(outcome, RegistryAnswer):
            return ReadResult(outcome)  # an error depends on the state too, so it must wait until that is committed
        epoch = outcome.epoch if isinstance(outcome, EpochBegun) else 0
        return Accepted((event_of(outcome, command.actor),), RegistryAnswer(OK, epoch=epoch))

    def _decide(self, request: Request) -> Record | RegistryAnswer:
        """Return the event that a request causes, or the reply if it causes none."""
        match request:
            case CreateGroup(group):
                if group in self.groups:
                    return _DONE
                return GroupCreated(group) if len(self.groups) < GROUPS_MAX else _limit_refusal(f"{GROUPS_MAX} groups")
            case DestroyGroup(group):
                return self._destroy_group(group)
            case CreateUser(user, groups):
                return self._create_user(user, tuple(dict.fromkeys(groups)))
            case DestroyUser(user):
                return UserDestroyed(user) if user in self.users else _DONE
            case Join(user, group):
                return self._join(user, group)
            case Leave(user, group):
                return self._leave(user, group)
            case BeginEpoch(incarnation):
                if incarnation in self._epochs_by_run:
                    return RegistryAnswer(OK, epoch=self._epochs_by_run[incarnation])
                return EpochBegun(self.epoch + 1, incarnation)
            case Confirm():
                raise AssertionError("Confirm must be handled by decide()")

    def _destroy_group(self, group: str) -> Record | RegistryAnswer:
        if group not in self.groups:
            return _DONE
        stranded_user = min((user for user in self.groups[group] if len(self.users[user]) == 1), default=None)
        return GroupDestroyed(group) if stranded_user is None else _last_group_refusal(stranded_user, group)

    def _join(self, user: str, group: str) -> Record | RegistryAnswer:
        if refusal := self._refuse_unknown(user, [group]):
            return refusal
        if group in self.users[user]:
            return _DONE
        if len(self.users[user]) >= GROUPS_OF_USER_MAX:
            return _limit_refusal(f"{GROUPS_OF_USER_MAX} groups per user")
        return Joined(user, group)

    def _leave(self, user: str, group: str) -> Record | RegistryAnswer:
        if refusal := self._refuse_unknown(user, [group]):
            return refusal
        if group not in self.users[user]:
            return _DONE
        return Left(user, group) if len(self.users[user]) > 1 else _last_group_refusal(user, group)

    def _create_user(self, user: str, groups: tuple[str, ...]) -> Record | RegistryAnswer:
        current_groups = self.users.get(user)
        if current_groups is not None:
            if current_groups.issuperset(groups):
                return _DONE
            return RegistryAnswer(EXISTS, f"user {user} already exists with different groups; use join to add a group")
        if refusal := self._refuse_unknown(None, groups):
            return refusal
        if not groups:
            return RegistryAnswer(LAST_GROUP, f"user {user} must belong to at least one group")
        if len(groups) > GROUPS_OF_USER_MAX:
            return _limit_refusal(f"{GROUPS_OF_USER_MAX} groups per user")
        return UserCreated(user, groups) if len(self.users) < USERS_MAX else _limit_refusal(f"{USERS_MAX} users")

    def _refuse_unknown(self, user: str | None, groups: Iterable[str]) -> RegistryAnswer | None:
        if user is not None and user not in self.users:
            return RegistryAnswer(UNKNOWN_USER, f"there is no user {user}")
        group = next((group for group in groups if group not in self.groups), None)
        return None if group is None else RegistryAnswer(UNKNOWN_GROUP, f"there is no group {group!r}")

    def evolve(self, event: Event, seq: int, ts_us: int) -> None:
        self.record(record_of(event))

    def record(self, record: Record) -> None:
        """Apply an event record to the state."""
        match record:
            case GroupCreated(group):
                self.groups[group] = set()
            case GroupDestroyed(group):
                for user in sorted(self.groups.pop(group)):
                    self.users[user].remove(group)
            case UserCreated(user, groups):
                self.users[user] = set(groups)
                for group in groups:
                    self.groups[group].add(user)
            case UserDestroyed(user):
                for group in sorted(self.users.pop(user)):
                    self.groups[group].remove(user)
            case Joined(user, group):
                self.users[user].add(group)
                self.groups[group].add(user)
            case Left(user, group):
                self.users[user].remove(group)
                self.groups[group].remove(user)
            case EpochBegun(epoch, incarnation):
                self.epoch = self._epochs_by_run[incarnation] = epoch
                if len(self._epochs_by_run) > LIVES_MAX:
                    del self._epochs_by_run[next(iter(self._epochs_by_run))]

    def next_deadline(self) -> int | None:
        return None

    def due(self, now_us: int, events_max: int) -> Sequence[Event]:
        return ()

    def extend(self, by_us: int) -> None:
        """Do nothing: `Machine` requires this method to postpone deadlines, but the group registry has none."""

    def to_plain(self) -> Plain:
        users = tuple((user, tuple(sorted(groups))) for user, groups in sorted(self.users.items()))
        return tuple(sorted(self.groups)), users, tuple(self._epochs_by_run.items())

    def restore(self, plain: Any) -> None:
        groups, users, epochs_by_run = plain
        self.groups = {group: set() for group in groups}
        for user, user_groups in users:
            self.record(UserCreated(user, user_groups))
        for incarnation, epoch in epochs_by_run:
            self.record(EpochBegun(epoch, incarnation))


def _limit_refusal(limit: str) -> RegistryAnswer:
    return RegistryAnswer(FULL, f"limit of {limit} reached")


def _last_group_refusal(user: str, group: str) -> RegistryAnswer:
    return RegistryAnswer(LAST_GROUP, f"{group!r} is the only group of user {user}; add them to another group first")
