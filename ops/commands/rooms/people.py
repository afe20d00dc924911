"""`aulario people`, which manages the people in the log."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import IO, Final

import click

from nodes.rooms import principals
from nodes.rooms.principals import OPERATOR, PERSON_ROLE_KINDS, Principal
from ops.cluster.grants.log import grant_from_log
from ops.commands.cluster.keys import parse_principal
from ops.commands.log.options import at_option, log_options
from ops.commands.log.queries import listed_history, longest_history, open_log_source
from ops.commands.rooms.options.meeting_times import print_notes
from ops.commands.terminal.confirmation import ask_confirmation, yes_option
from ops.commands.terminal.encoding_option import encoding_advice, encoding_option
from ops.commands.terminal.options import cluster_options
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.progress import progress_reporter
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.directory import config_path
from ops.config.time_zone import today
from ops.errors import USAGE, OperationError
from ops.log.log_point import LogPoint
from ops.services.outside_accounts import outside_account_notes
from ops.services.people import faculty_roles, plan_removal, plan_roles, plan_unbinding
from ops.services.plans import Actor
from ops.services.server_requests import send_directory_change
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import CSV, JSON, TABLE
from projections.rooms.directory.events import ErasureOrdered, PersonRemoved
from projections.rooms.domain.accounts import account_of
lazy from ops.lists.files.diagnostics import InvalidImportFile
lazy from ops.services.erasure.order import plan_erasures, require_erasable_configuration
lazy from ops.services.erasure.people_file import read_people
lazy from ops.services.erasure.preview import ErasurePreview, preview_erasure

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

    The account stays in the log until it is erased. With --as none, aulario.toml decides what the person may do.

    \b
    Examples:
      aulario people add ana@example.edu --as operator --dir cluster
      aulario people add luis@example.edu --as faculty:1 --as faculty:2 --dir cluster
    """
    config = cluster.load_configuration()
    directory = longest_history(cluster).directory
    faculties = {**config.faculty_names(), **directory.faculties}
    plan = plan_roles(Actor.with_key(key), account, _parse_roles(role_names, faculties), faculties)
    send_directory_change(config, plan.command, plan.role, f"add {account}")
    roles = plan.command.roles
    echo(f"Roles of {account}: {', '.join(roles) or _NO_ROLE}")
    print_notes(outside_account_notes(config, [account]))
    if lost_roles := [role for role in directory.person(account).roles if role not in roles]:
        echo(f"No longer: {', '.join(lost_roles)}. Existing links and tokens keep their own roles.")


@people.command("list")
@log_options
@at_option
@output_option(TABLE, JSON, CSV)
def list_people(cluster: ClusterOptions, at: LogPoint | None, output: str) -> None:
    """List the accounts in the log, with their roles and whether they are blocked or bound.

    \b
    Examples:
      aulario people list --dir cluster
      aulario people list /backups/aulario --at "2026-08-03 14:30"
    """
    rows = []
    history = longest_history(cluster) if at is None else listed_history(cluster, at)
    for person in history.directory.list_people():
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

    Its classes and confirmed bookings remain, and `aulario today` lists the future ones. The tokens and unused links
    that the person created end too, because the person has seen their secrets.

    \b
    Example:
      aulario people remove luis@example.edu --dir cluster
    """
    directory = longest_history(cluster).directory
    kept_grants = directory.grants_ended_by(PersonRemoved(account)) if keep_created else ()
    plan = plan_removal(Actor.with_key(key), account, [grant.id for grant in kept_grants])
    send_directory_change(cluster.load_configuration(), plan.command, plan.role, f"remove {account}")
    click.echo(f"Removed {account}, who can no longer sign in.")
    ended_grants = directory.grants_ended_by(plan.command)
    for grant in ended_grants:
        click.echo(f"Revoked {printable_text(grant_from_log(grant).describe())}")
    click.echo("`aulario today` lists any future classes and bookings of theirs.")
    if account not in directory.people and not ended_grants:
        echo("note: this account had no logged role, link or token; check its spelling", err=True)


@people.command()
@click.argument("account", type=_parse_account, required=False)
@click.option("--name", "names", multiple=True, metavar="TEXT", help="Also erase this name. Repeat for each spelling.")
@click.option("--file", type=click.File("rb"), help="A CSV file or workbook with an account and a name in each row.")
@encoding_option
@yes_option
@_key_option
@cluster_options
def erase(
    account: str | None,
    names: tuple[str, ...],
    file: IO[bytes] | None,
    encoding: str | None,
    yes: bool,
    key: Principal,
    cluster: ClusterOptions,
) -> None:
    """Show what an erasure of ACCOUNT would change and leave, remove the person, and order the erasure.

    Nothing is erased until you stop the cluster and run aulario erase on each machine. Until then, aulario people add
    cancels a person's order.

    \b
    Examples:
      aulario people erase ana@example.edu --name "Ana Ruiz" --name "Ruiz, Ana" --dir cluster
      aulario people erase --file leavers.csv --dir cluster
    """
    if bool(account) == bool(file) or (file and names):
        raise OperationError("give either ACCOUNT, with any --name, or --file", USAGE)
    config = cluster.load_configuration()
    actor = Actor.with_key(key)
    role = actor.operator_role()
    leavers = _read_leavers(file, encoding) if file else {account or "": list(names)}
    orders = plan_erasures(longest_history(cluster).directory, leavers)
    for leaver in leavers:
        require_erasable_configuration(config, cluster.config_file or config_path(cluster.directory), leaver)
    with open_log_source(cluster) as source:
        preview = preview_erasure(source.data_dir, orders, today(), progress_reporter)
    _print_erasure_preview(orders, preview)
    ask_confirmation(f"Remove {account or format_count(len(leavers), 'account')} and order the erasure?", yes)
    seqs = preview.directory.list_pending_erasures()
    for order in (order for order in orders if order.account in leavers):
        # A second removal would end the grants that the first kept.
        if not preview.directory.person(order.account).is_blocked:
            send_directory_change(config, plan_removal(actor, order.account).command, role, f"remove {order.account}")
        seqs.append(send_directory_change(config, order, role, f"order the erasure of {order.account}"))
        click.echo(f"Removed {order.account}, and logged erasure order {seqs[-1]}.")
    echo(f"Next: stop the cluster, run `aulario erase {max(seqs)}` on every machine, and start the cluster.")


def _read_leavers(file: IO[bytes], encoding: str | None) -> dict[str, list[str]]:
    try:
        return read_people(file, encoding)
    except InvalidImportFile as error:
        raise OperationError(f"{file.name}: {error}{encoding_advice(error)}", USAGE) from None


def _print_erasure_preview(orders: Sequence[ErasureOrdered], preview: ErasurePreview) -> None:
    directory, accounts = preview.directory, {order.account for order in orders}
    removals = [PersonRemoved(account) for account in accounts if not directory.person(account).is_blocked]
    sections = {
        "To erase, including any pending orders:": [" | ".join((order.account, *order.names)) for order in orders],
        "These texts would change. Check that none is about another person:": [
            f"{old} -> {new} ({format_count(count, 'time')})" for (old, new), count in preview.changes.items()
        ],
        "These reasons and contacts would remain, because they were entered for a faculty:": preview.staff_texts,
        "These matches would remain, as names of programs, keys, links or namesakes:": preview.matching_texts,
        "These names stand beside an account, but were not given. Add any that is theirs:": preview.other_names,
        "Remove the account from the list of these classes, or its next import restores it:": preview.listed_classes,
        "These would be revoked. To keep those that the person created, run `people remove --keep-created` first:": [
            grant_from_log(grant).describe() for removal in removals for grant in directory.grants_ended_by(removal)
        ],
    }
    for heading, lines in sections.items():
        if lines:
            echo(heading)
            click.echo("\n".join(f"  {printable_text(line)}" for line in sorted(lines)))
    for account in sorted(preview.unknown_accounts):
        echo(f"note: the log does not have the account {account}; check the spelling", err=True)
    echo("An erased address is no longer blocked: first disable it at the identity provider, proxy and messenger.")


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
        raise OperationError("give either ACCOUNT or --all", USAGE)
    plan = plan_unbinding(lambda: longest_history(cluster), Actor.with_key(key), account)
    send_directory_change(cluster.load_configuration(), plan.command, plan.role, "clear the binding")
    click.echo(f"Cleared the binding of {account or 'every account'}.")


def _without_implied_programs(roles: Sequence[str]) -> list[str]:
    implied = {f"program:{role.removeprefix('faculty:')}/*" for role in roles if role.startswith("faculty:")}
    return [role for role in roles if role not in implied]


def _parse_roles(names: Sequence[str], faculties: Mapping[int, str]) -> list[Principal]:
    roles = [_parse_role(name, faculties) for name in names if name != _NO_ROLE]
    if _NO_ROLE in names and roles:
        raise OperationError("none cannot be combined with another role; give only the other role", USAGE)
    return roles


def _parse_role(name: str, faculties: Mapping[int, str]) -> Principal:
    with suppress(ValueError):
        if (role := principals.principal(_SHORT_ROLES.get(name, name))).kind in PERSON_ROLE_KINDS:
            return role
    known = faculty_roles(faculties)
    raise OperationError(f"{name!r} is not a role; use operator, reader, lecturer, none, {known}", USAGE)
