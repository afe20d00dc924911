"""Read whom to erase, and plan the orders."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import IO, Final

from es.name_validation import clean_text, is_name
from nodes.config.cluster import ClusterConfig
from ops.errors import REFUSED, USAGE, OperationError
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import read_candidate_tables, read_content
from ops.lists.tables.cells import is_placeholder
from ops.services.erasure.mentions import Mentions
from ops.services.plans import Actor, CommandPlan
from projections.rooms.directory.erasure import ERASED_NAMES_MAX
from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.domain.accounts import account_of

PEOPLE_MAX: Final = 5_000


def plan_erasure(actor: Actor, account: str, names: Iterable[str]) -> CommandPlan[ErasureOrdered]:
    """Order the erasure of a removed person. Raises OperationError."""
    clean_names = sorted(set(map(clean_text, names)))
    if len(clean_names) > ERASED_NAMES_MAX:
        raise OperationError(f"{account} has more than {ERASED_NAMES_MAX} names; remove some", USAGE)
    for name in clean_names:
        if not is_name(name) or sum(map(str.isalpha, name)) < 2:
            raise OperationError(f"{name!r} is not a name; enter it as it was written, such as 'Ana Ruiz'", USAGE)
        if account_of(name):  # it would be erased without being blocked
            raise OperationError(f"{name} is an address, not a name; order its erasure separately", USAGE)
    return CommandPlan(ErasureOrdered(account, tuple(clean_names)), actor.operator_role())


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
    """Return the names of each account in a table whose rows have an address, and one name in each other cell."""
    try:
        tables = read_candidate_tables(read_content(file), allows_one_column=True).tables
    except InvalidImportFile as error:
        raise OperationError(f"{file.name}: {error}", USAGE) from None
    if len(tables) > 1 and tables[0].sheet is not None:
        raise OperationError(f"{file.name} has several sheets; save only the one with the people to erase", USAGE)
    table = max(tables, key=lambda table: sum(any(map(account_of, row.cells)) for row in table.rows))
    people: dict[str, list[str]] = {}
    for row in table.rows:
        cells = [cell for cell in map(clean_text, row.cells) if not is_placeholder(cell)]
        accounts = list(filter(None, map(account_of, cells)))
        if "@" not in "".join(header := table.rows[0].cells) and "".join(row.cells[len(header) :]):
            problem = f"{file.name}, line {row.line}, has more cells than the header"
            raise OperationError(f"{problem}; put quotes around a name with a comma", USAGE)
        if len(accounts) == 1:
            people.setdefault(accounts[0], []).extend(cell for cell in cells if not account_of(cell))
        elif row is not table.rows[0] or "@" in "".join(cells):
            problem = f"{file.name}, line {row.line}, has {len(accounts)} addresses"
            raise OperationError(f"{problem}; give each row one address, and one name in each other cell", USAGE)
        elif sum(not title.lower().startswith(("name", "nombre")) for title in cells) > 1:
            # A department or a first name would be erased from everyone's texts.
            problem = f"{file.name} has the columns {', '.join(cells)}"
            raise OperationError(f"{problem}; keep only the addresses, and full names under the title name", USAGE)
    if not 0 < len(people) <= PEOPLE_MAX or table.is_truncated:
        raise OperationError(f"{file.name} has no addresses or too many; list 1 to {PEOPLE_MAX} people", USAGE)
    return people
