"""Check a chat log: every user always belongs to a group, and each lock service start gets the next epoch number.

The checker is deliberately independent of `group_membership`, so that it does not share that module's bugs.
"""

from collections.abc import Iterable, Iterator

from es.codec import Batch
from es.replication.log_invariants import BrokenRule
from projections.chat.group_membership import NAME


def check_registry(batches: Iterable[Batch]) -> Iterator[BrokenRule]:
    """Yield every invariant violation in a committed log. `batches` must start at the first event."""
    checker = MembershipChecker()
    for batch in batches:
        yield from checker.check_batch(batch)


class MembershipChecker:
    """Incremental checker that tracks the groups, memberships and epoch seen so far."""

    def __init__(self) -> None:
        self._groups: set[str] = set()
        self._groups_by_user: dict[str, set[str]] = {}
        """Groups by user."""

        self._epoch = 0

    def check_batch(self, batch: Batch) -> Iterator[BrokenRule]:
        """Apply the next batch and yield its invariant violations."""
        for entry in batch.entries:
            if entry.application == NAME:
                seq = batch.first_seq + entry.offset
                yield from (BrokenRule(seq, "chat", message) for message in self._apply(entry.type, *entry.body))

    def _apply(self, kind: str, first: str | int, second: str | tuple[str, ...] = "") -> Iterator[str]:
        """Apply one event and yield a message for each invariant that it violates."""
        match kind, first, second:
            case "GroupCreated", str(group), _:
                if group in self._groups:
                    yield f"group {group!r} was created twice"
                self._groups.add(group)
            case "GroupDestroyed", str(group), _:
                yield from self._check_groups_exist([group])
                self._groups.discard(group)
                for user in [user for user, user_groups in self._groups_by_user.items() if group in user_groups]:
                    yield from self._set_groups(user, self._groups_by_user[user] - {group})
            case "UserCreated", str(user), tuple(groups):
                yield from self._check_groups_exist(groups)
                yield from self._set_groups(user, set(groups))
            case "UserDestroyed", str(user), _:
                self._groups_by_user.pop(user, None)
            case "Joined", str(user), str(group):
                yield from self._check_groups_exist([group])
                yield from self._set_groups(user, self._groups_by_user.get(user, set()) | {group})
            case "Left", str(user), str(group):
                yield from self._set_groups(user, self._groups_by_user.get(user, set()) - {group})
            case "EpochBegun", int(epoch), _:
                if epoch != self._epoch + 1:
                    yield f"lock service epoch {epoch} does not directly follow epoch {self._epoch}"
                self._epoch = epoch

    def _check_groups_exist(self, groups: Iterable[str]) -> Iterator[str]:
        yield from (f"there is no group {group!r}" for group in groups if group not in self._groups)

    def _set_groups(self, user: str, groups: set[str]) -> Iterator[str]:
        self._groups_by_user[user] = groups
        if not groups:
            yield f"{user} is in no group"
