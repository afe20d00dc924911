"""Internal: `aulario people`, which manages the people in the log."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

import click

from nodes.rooms import principals
from nodes.rooms.principals import OPERATOR, PERSON_ROLE_KINDS, REQUESTER, Principal
from ops.cluster.grants.log import grant_from_log
from ops.cluster.keys import parse_principal
from ops.log.most_recent_log import query_longest_log
from ops.services.server_requests import send_directory_change
from ops.terminal.exit_codes import REFUSED, USAGE, CommandExit
from ops.terminal.options import ClusterOptions, cluster_options
from ops.terminal.output import CSV, JSON, TABLE, output_option, print_rows, printable_text
from ops.terminal.wrapping import echo
from projections.rooms.directory.events import AllBindingsCleared, BindingCleared, PersonRemoved, RolesAssigned
from projections.rooms.directory.state import Directory
from projections.rooms.domain.accounts import account_of
from projections.rooms.history.store import RequestHistory

_NO_ROLE: Final = "none"
_SHORT_ROLES: Final = {
    "operator": "operator:local", "auditor": "auditor:local", "reader": "auditor:local", "lecturer": "requester",
}  # fmt: skip

_key_option = click.option(
    "--key",
    type=parse_principal,
    default=str(OPERATOR),
    show_default=True,
    metavar="PRINCIPAL",
    help="Authenticate as this operator.",
)


def _parse_account(text: str) -> str:
    if account := account_of(text):
        return account
    raise click.BadParameter(f"{text!r} is not an account; enter a full address in ASCII, such as ana@example.edu")


@click.group()
def people() -> None:
    """Manage the roles of people who sign in with the university's account.

    Run these commands on a server's machine. A change applies on every machine, without a restart.

    \b
    Examples:
      aulario people add luis@example.edu --as faculty:1 --dir cluster
      aulario people list --dir cluster
    """


@people.command()
@click.argument("account", type=_parse_account)
@click.option(
    "--as",
    "role_names",
    multiple=True,
    required=True,
    metavar="PRINCIPAL",
    help="The role: operator, reader, lecturer, faculty:ID for a coordinator, or none. May be repeated.",
)
@_key_option
@cluster_options
def add(account: str, role_names: tuple[str, ...], key: Principal, cluster: ClusterOptions) -> None:
    """Give ACCOUNT exactly these roles, and unblock it if it was removed.

    The account stays in the log permanently. With --as none, aulario.toml decides what the person may do.

    \b
    Examples:
      aulario people add ana@example.edu --as operator --dir cluster
      aulario people add luis@example.edu --as faculty:1 --as faculty:2 --dir cluster
    """
    config = cluster.load_configuration()
    directory = _read_directory(cluster)
    roles = _parse_roles(role_names, {**config.faculty_names(), **directory.faculties})
    send_directory_change(config, RolesAssigned(account, roles), key, f"add {account}")
    echo(f"Roles of {account}: {', '.join(roles) or _NO_ROLE}")
    if lost_roles := [role for role in directory.person(account).roles if role not in roles]:
        echo(f"No longer: {', '.join(lost_roles)}. Existing links and tokens keep their own roles.")


@people.command("list")
@output_option(TABLE, JSON, CSV)
@cluster_options
def list_people(output: str, cluster: ClusterOptions) -> None:
    """List the accounts in the log, with their roles and whether they are blocked or bound.

    \b
    Example:
      aulario people list --dir cluster
    """
    rows = []
    for person in _read_directory(cluster).list_people():
        shown = _without_implied_programs(person.roles) if output == TABLE else list(person.roles)
        roles = shown if output == JSON else ", ".join(shown)
        is_bound = bool(person.subject_hash)
        rows.append({"account": person.account, "as": roles, "blocked": person.is_blocked, "bound": is_bound})
    print_rows(rows, ("account", "as", "blocked", "bound"), output)


@people.command()
@click.argument("account", type=_parse_account)
@click.option("--keep-created", is_flag=True, help="Keep the tokens and unused links that the person created.")
@_key_option
@cluster_options
def remove(account: str, keep_created: bool, key: Principal, cluster: ClusterOptions) -> None:
    """Block ACCOUNT, end its sessions and grants, and withdraw its pending requests.

    Its confirmed bookings remain. The tokens and unused links that the person created end too, because the person has
    seen their secrets.

    \b
    Example:
      aulario people remove luis@example.edu --dir cluster
    """
    directory, removal = _read_directory(cluster), PersonRemoved(account)
    if keep_created:
        removal = PersonRemoved(account, tuple(grant.id for grant in directory.grants_ended_by(removal)))
    send_directory_change(cluster.load_configuration(), removal, key, f"remove {account}")
    click.echo(f"Removed {account}, who can no longer sign in.")
    ended_grants = directory.grants_ended_by(removal)
    for grant in ended_grants:
        click.echo(f"Revoked {printable_text(grant_from_log(grant).describe())}")
    if account not in directory.people and not ended_grants:
        echo("note: this account had no logged role, link or token; check its spelling", err=True)


@people.command()
@click.argument("account", type=_parse_account, required=False)
@click.option("--all", "is_for_all", is_flag=True, help="Clear all bindings, for a new identity provider.")
@_key_option
@cluster_options
def unbind(account: str | None, is_for_all: bool, key: Principal, cluster: ClusterOptions) -> None:
    """Let another user of the identity provider sign in as ACCOUNT.

    That user gets the account's roles and bookings. The previous user's sessions end.

    \b
    Example:
      aulario people unbind luis@example.edu --dir cluster
    """
    if bool(account) == is_for_all:
        raise CommandExit("give either ACCOUNT or --all", USAGE)
    if account and not _read_directory(cluster).person(account).subject_hash:
        raise CommandExit(f"{account} is not bound; `aulario people list` shows the bound accounts", REFUSED)
    change = BindingCleared(account) if account else AllBindingsCleared()
    send_directory_change(cluster.load_configuration(), change, key, "clear the binding")
    click.echo(f"Cleared the binding of {account or 'every account'}.")


def _without_implied_programs(roles: Sequence[str]) -> list[str]:
    implied = {f"program:{role.removeprefix('faculty:')}/*" for role in roles if role.startswith("faculty:")}
    return [role for role in roles if role not in implied]


def _read_directory(cluster: ClusterOptions) -> Directory:
    return query_longest_log(cluster, RequestHistory(), lambda history: history.directory, quiet=True)


def _parse_roles(names: Sequence[str], faculties: Mapping[int, str]) -> tuple[str, ...]:
    roles = {_parse_role(name, faculties) for name in names if name != _NO_ROLE}
    if (_NO_ROLE in names and roles) or (REQUESTER in roles and len(roles) > 1):
        raise CommandExit("lecturer and none cannot be combined with another role; give only the other role", USAGE)
    # A coordinator needs both: programs request rooms, and the faculty changes and cancels them.
    roles |= {principals.program(int(role.name)) for role in roles if role.kind == "faculty"}
    return tuple(sorted(map(str, roles)))


def _parse_role(name: str, faculties: Mapping[int, str]) -> Principal:
    try:
        role = principals.principal(_SHORT_ROLES.get(name, name))
    except ValueError:
        role = None
    known = printable_text(", ".join(f"faculty:{number} ({faculty})" for number, faculty in faculties.items()))
    if role is None or role.kind not in PERSON_ROLE_KINDS:
        raise CommandExit(f"{name!r} is not a role; use operator, reader, lecturer, none, {known}", USAGE)
    if role.kind in ("faculty", "program") and int(role.name.partition("/")[0]) not in faculties:
        raise CommandExit(f"{role} names an unknown faculty; use one of {known}", USAGE)
    return role
