"""Plan the orders of an erasure."""

from collections.abc import Iterable, Mapping
from operator import itemgetter
from pathlib import Path

from es.name_validation import clean_text, is_name
from nodes.config.cluster import ClusterConfig
from ops.errors import REFUSED, USAGE, OperationError
from ops.services.erasure.mentions import MentionIndex, Mentions
from projections.rooms.directory.erasure import ERASED_NAMES_MAX
from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.directory.state import Directory
from projections.rooms.domain.accounts import account_of


def plan_erasures(directory: Directory, people: Mapping[str, Iterable[str]]) -> list[ErasureOrdered]:
    """Return the pending orders and the new ones, in the sequence in which they will apply. Raises OperationError."""
    by_seq = sorted(directory.pending_erasures.items(), key=itemgetter(1))
    pending = {account: ErasureOrdered(account, tuple(names)) for account, (_, names) in by_seq}
    new = []
    for account, names in people.items():
        # A new order replaces the account's pending one, so it must have that one's names too.
        order = _build_order(account, [*names, *(pending[account].names if account in pending else ())])
        if order != pending.get(account):
            pending.pop(account, None)
            new.append(order)
    # Erasing `Ana Ruiz` before `Ana Ruiz Gómez` would leave `* Gómez`.
    index = MentionIndex(dict(enumerate(new)))
    new.sort(key=lambda order: -max((len(index.find_orders(name)) for name in order.names), default=1))
    return [*pending.values(), *new]


def _build_order(account: str, names: Iterable[str]) -> ErasureOrdered:
    clean_names = sorted(set(map(clean_text, names)))
    if len(clean_names) > ERASED_NAMES_MAX:
        raise OperationError(f"{account} has more than {ERASED_NAMES_MAX} names; remove some", USAGE)
    for name in clean_names:
        if not is_name(name) or sum(map(str.isalpha, name)) < 2:
            raise OperationError(f"{name!r} is not a name; enter it as it was written, such as 'Ana Ruiz'", USAGE)
        if account_of(name):  # it would be erased without being blocked
            raise OperationError(f"{name} is an address, not a name; order its erasure separately", USAGE)
    return ErasureOrdered(account, tuple(clean_names))


def require_erasable_configuration(config: ClusterConfig, path: Path, account: str) -> None:
    """Raise OperationError if the cluster uses NATS, or its configuration in `path` names the account."""
    if config.engine is not None:
        raise OperationError(
            "cannot erase a log that is stored in NATS; back it up, and restore it as a cluster without NATS", REFUSED
        )
    text = " ".join([*config.web.people, path.read_text(errors="replace") if path.exists() else ""])
    if Mentions(0, ErasureOrdered(account)).redact(text) != text:
        raise OperationError(f"{path} names {account}; delete that entry on every machine first", REFUSED)
