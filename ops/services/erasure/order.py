"""Read whom to erase, and plan the orders."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from operator import itemgetter
from pathlib import Path
from typing import IO, Final

from es.name_validation import clean_text, is_name
from nodes.config.cluster import ClusterConfig
from ops.errors import REFUSED, USAGE, OperationError
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import read_candidate_tables, read_content
from ops.lists.tables.cells import is_placeholder
from ops.services.erasure.mentions import MentionIndex, Mentions
from ops.text.formatting import printable_text
from projections.rooms.directory.erasure import ERASED_NAMES_MAX
from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.directory.state import Directory
from projections.rooms.domain.accounts import account_of

PEOPLE_MAX: Final = 5_000


def plan_erasures(directory: Directory, people: Mapping[str, Iterable[str]]) -> list[ErasureOrdered]:
    """Return the pending orders and the new ones, in the sequence in which they will apply. Raises OperationError."""
    by_seq = sorted(directory.pending_erasures.items(), key=itemgetter(1))
    pending, new = {account: ErasureOrdered(account, tuple(names)) for account, (_, names) in by_seq}, []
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


def read_people(file: IO[bytes]) -> dict[str, list[str]]:
    """Return the names of each account in a table whose rows have an address and at most one name."""
    try:
        tables = read_candidate_tables(read_content(file), allows_one_column=True).tables
    except InvalidImportFile as error:
        raise OperationError(f"{file.name}: {error}", USAGE) from None
    if len(tables) > 1 and tables[0].sheet is not None:
        raise OperationError(f"{file.name} has several sheets; save only the one with the people to erase", USAGE)
    table = max(tables, key=lambda table: sum(any(map(account_of, row.cells)) for row in table.rows))
    if any(row.is_hidden for row in table.rows):  # such as all staff, filtered by who has left
        raise OperationError(f"{file.name} has hidden rows; copy the people to erase into a new file", USAGE)
    people: dict[str, list[str]] = {}
    for row in table.rows:
        cells = [cell for cell in map(clean_text, row.cells) if not is_placeholder(cell)]
        accounts = list(filter(None, map(account_of, cells)))
        is_header = row is table.rows[0] and "@" not in "".join(cells)
        # A department or a first name would be erased from everyone's texts.
        has_only_names = len(cells) < 2 or any(word in "".join(cells).lower() for word in ("name", "nombre"))
        if len(cells) > 2 or not (has_only_names if is_header else len(accounts) == 1):
            raise OperationError(
                f"{file.name}: line {row.line} is not an address and a full name: {printable_text(' | '.join(cells))}; "
                "remove other columns, use one row for each spelling, and put quotes around a name with a comma",
                USAGE,
            )
        for account in accounts:
            people.setdefault(account, []).extend(cell for cell in cells if not account_of(cell))
    if not 0 < len(people) <= PEOPLE_MAX or table.is_truncated:
        raise OperationError(f"{file.name} has no addresses or too many; list 1 to {PEOPLE_MAX} people", USAGE)
    return people
