"""`aulario chat group` and `aulario chat person`: manage groups, people and memberships."""

import sys
from collections.abc import Container, Mapping, Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import BinaryIO, Final

import click

from es.name_validation import fold_for_search, normalize_nfc
from nodes.chat.principals import KINDS, MANAGER, PERSONS, USER
from nodes.chat.rpc_client import RequestFailed, open_rpc_client
from nodes.chat.wire import ShowGroup, ShowUser
from nodes.keys.key_management import revoke_keys
from nodes.keys.principals import Principal
from nodes.keys.public_keys import list_allow_list_files, owner_of
from ops.chat.bootstrap import NOTICES, OPERATOR, ChatLocation, add_user, create_and_allow_keys, locate_chat
from ops.chat.sign_in_links import create_sign_in_link
from ops.commands.chat.command_helpers import (
    WITHIN_S,
    match_group_name,
    parse_person_name,
    person_argument,
    run_chat_coroutine,
    send_to_group_manager,
)
from ops.commands.terminal.encoding_option import encoding_advice, encoding_option
from ops.commands.terminal.options import directory_option
from ops.commands.terminal.output import output_option, print_rows
from ops.errors import REFUSED, OperationError
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import CSV, JSON, TABLE
from projections.chat.group_membership import UNKNOWN_USER, CreateGroup, DestroyGroup, DestroyUser, Join, Leave
lazy from ops.chat.people_import import UnknownNameColumn, read_people
lazy from ops.lists.files.diagnostics import InvalidImportFile
lazy from ops.lists.files.tables import read_content

MERGE: Final = "merge"
SEPARATE: Final = "separate"
SIMILAR_MAX: Final = 5
MERGED_SHOWN_MAX: Final = 10

role_option = click.option(
    "--as", "role", type=click.Choice(PERSONS), default=USER, show_default=True, help="The person's role in the chat."
)


def fetch_group_names(location: ChatLocation) -> Sequence[str]:
    """Return the names of all chat groups."""

    async def request_group_names() -> Sequence[str]:
        async with open_rpc_client(location.config, OPERATOR) as caller:
            return await caller.groups()

    return run_chat_coroutine(request_group_names())


def resolve_group_name(location: ChatLocation, typed_name: str) -> str:
    """Return the group that matches `typed_name`, ignoring case and accents. Exits unless exactly one group matches."""

    async def find_matching_group() -> str:
        return match_group_name(typed_name, groups)

    groups = fetch_group_names(location)
    return run_chat_coroutine(find_matching_group())


def list_people_with_keys(location: ChatLocation) -> Sequence[Principal]:
    """Return everyone who has a key for the chat, sorted by role and name."""
    owners = {owner_of(name, KINDS) for name, _ in list_allow_list_files(location.config.keys)}
    return sorted(owner for owner in owners if owner is not None and owner.kind in PERSONS)


def require_person(location: ChatLocation, principal: Principal) -> None:
    """Exit, suggesting similar names, unless the person has a key or is a member of a group."""
    people = list_people_with_keys(location)
    if principal in people or (principal.kind == USER and run_chat_coroutine(_is_member(location, principal.name))):
        return
    normalized_name = fold_for_search(principal.name)
    names = list(dict.fromkeys(fold_for_search(other.name) for other in people))
    close = get_close_matches(normalized_name, names, SIMILAR_MAX, cutoff=0.75) + [
        name for name in names if normalized_name in name
    ]
    similar = [
        other.name if other.kind == principal.kind else f"{other.name} ({other.kind})"
        for name in list(dict.fromkeys(close))[:SIMILAR_MAX]
        for other in people
        if fold_for_search(other.name) == name
    ]
    hint = f"similar names: {', '.join(similar)}" if similar else "run `aulario chat person list` to see everyone"
    raise OperationError(
        printable_text(f"{UNKNOWN_USER}: no such person: {principal.name!r} ({principal.kind}); {hint}"), REFUSED
    )


async def _is_member(location: ChatLocation, name: str) -> bool:
    async with open_rpc_client(location.config, OPERATOR) as caller:
        try:
            await caller.ask(MANAGER, ShowUser(name), WITHIN_S)
        except RequestFailed as error:
            if error.code != UNKNOWN_USER:
                raise
            return False
        return True


@click.group()
def group() -> None:
    """Create, remove and list groups.

    \b
    Example:
      aulario chat group add "Club de ajedrez" --dir campus
    """


@group.command("add")
@click.argument("name")
@directory_option
def add_group(name: str, directory: Path) -> None:
    """Create a group. Does nothing if the group already exists.

    \b
    Example:
      aulario chat group add "Club de ajedrez" --dir campus
    """
    send_to_group_manager(locate_chat(directory), CreateGroup(normalize_nfc(name)))


@group.command("remove")
@click.argument("name")
@directory_option
def remove_group(name: str, directory: Path) -> None:
    """Remove a group. Fails if it is some user's only group.

    \b
    Example:
      aulario chat group remove "Club de ajedrez" --dir campus
    """
    location = locate_chat(directory)
    send_to_group_manager(location, DestroyGroup(resolve_group_name(location, name)))


@group.command("list")
@directory_option
@output_option(TABLE, JSON, CSV)
def list_groups(directory: Path, output: str) -> None:
    """List all groups, with the number of members and of members online.

    \b
    Example:
      aulario chat group list --dir campus
    """
    location = locate_chat(directory)
    names = fetch_group_names(location)
    replies = zip(names, send_to_group_manager(location, *map(ShowGroup, names)), strict=True)
    rows = ({"group": name, "members": reply["count"], "here": len(reply["here"])} for name, reply in replies)
    print_rows(rows, ("group", "members", "here"), output, headings={"here": "online"})


@click.group()
def person() -> None:
    """Manage chat participants and their group memberships.

    \b
    Example:
      aulario chat person add maria --group Biología --dir campus
    """


@person.command("add")
@click.argument("name", type=parse_person_name, required=False)
@click.option(
    "--list", "file", type=click.File("rb"), metavar="FILE", help="CSV file or spreadsheet of people; - reads stdin."
)
@encoding_option
@click.option("--group", "groups", multiple=True, help=f"A group to join in addition to {NOTICES}. Repeatable.")
@click.option(
    "--same-name",
    type=click.Choice([MERGE, SEPARATE]),
    help="Whether rows with the same name and no e-mail address or number are one person or several "
    "(default: ask in a terminal, otherwise merge them with a warning).",
)
@role_option
@directory_option
@output_option(TABLE, JSON, CSV)
def add_people_to_chat(
    name: str | None,
    file: BinaryIO | None,
    encoding: str | None,
    groups: tuple[str, ...],
    same_name: str | None,
    role: str,
    directory: Path,
    output: str,
) -> None:
    """Add people to the chat and print a sign-in link for each. Removed people can be added again.

    The file given to --list has one name per line, or columns such as `First name`, `Last name` and `Program`. A
    program is treated as a group. People with the same name get their e-mail address or number appended to it.

    \b
    Examples:
      aulario chat person add maría --group Biología --group "Facultad de Ciencias" --dir campus
      aulario chat person add editorial --as advertiser --dir campus
      aulario chat person add --list students.csv -o csv --dir campus > links.csv
    """
    groups_by_person: dict[str, Sequence[str]] = {}
    if file is not None:
        existing_names = {
            principal.name for principal in list_people_with_keys(locate_chat(directory)) if principal.kind == role
        }
        groups_by_person |= _read_people_file(file, encoding, same_name, existing_names)
    if name is not None:
        groups_by_person[name] = ()
    if not groups_by_person:
        raise click.UsageError("give a NAME or --list FILE")
    location = locate_chat(directory)
    add_people(
        location,
        role,
        {principal: (*listed_groups, *groups, NOTICES) for principal, listed_groups in groups_by_person.items()},
    )
    if file is None:
        for principal in groups_by_person:
            click.echo(create_sign_in_link(location, Principal(role, principal)))
    else:
        rows = (
            {"person": principal, "link": create_sign_in_link(location, Principal(role, principal))}
            for principal in groups_by_person
        )
        print_rows(rows, ("person", "link"), output)


def _read_people_file(
    file: BinaryIO, encoding: str | None, same_name: str | None, existing_names: Container[str]
) -> Mapping[str, Sequence[str]]:
    """Read a file of people and return their groups by name. Exits if the file or any name is invalid."""
    merged_names: list[str] = []

    def is_same_person(name: str, lines: Sequence[int]) -> bool:
        if same_name is not None:
            return same_name == MERGE
        duplicate_message = f"{printable_text(name)} is on lines {', '.join(map(str, lines))}"
        if sys.stdin.isatty():
            question = f"{file.name}: {duplicate_message}. Is this one person? (--same-name answers for all names)"
            return click.confirm(question, default=None, err=True)
        merged_names.append(duplicate_message)  # scripts rely on this for lists with one row per person and group
        return True

    try:
        people = read_people(read_content(file), is_same_person, existing_names, encoding=encoding)
    except InvalidImportFile as error:
        raise OperationError(f"{file.name}: {printable_text(str(error))}{encoding_advice(error)}", REFUSED) from None
    except UnknownNameColumn as error:
        raise OperationError(f"{file.name}: {printable_text(str(error))}", REFUSED) from None
    for principal in people:
        parse_person_name(principal)
    if merged_names:
        _warn_of_merged_names(file.name, merged_names)
    return people


def _warn_of_merged_names(file_name: str, merged_names: Sequence[str]) -> None:
    shown_names = [*merged_names[:MERGED_SHOWN_MAX], *["..."] * (len(merged_names) > MERGED_SHOWN_MAX)]
    click.echo(
        f"warning: {file_name}: rows with the same name are treated as one person "
        f"({format_count(len(merged_names), 'name')}): "
        f"{'; '.join(shown_names)}. If they are different people, add a column `Email` or `ID`, or pass --same-name "
        f"{SEPARATE}; --same-name {MERGE} hides this warning",
        err=True,
    )


def add_people(location: ChatLocation, role: str, people: Mapping[str, Sequence[str]]) -> None:
    """Create keys for people, and add users to their groups. Exits if a group does not exist."""
    all_groups = fetch_group_names(location)

    async def create_keys_and_users() -> None:
        memberships = {
            name: [match_group_name(group, all_groups) for group in groups] for name, groups in people.items()
        }
        async with open_rpc_client(location.config, OPERATOR) as caller:
            create_and_allow_keys(location.config.keys, [Principal(role, name) for name in people])
            for name, groups in memberships.items():
                if role == USER:
                    await add_user(caller, name, groups)

    run_chat_coroutine(create_keys_and_users())


@person.command("remove")
@person_argument
@role_option
@directory_option
def remove_person(name: str, role: str, directory: Path) -> None:
    """Revoke a person's access. Their stored messages are kept.

    Exit status 1 if nobody has exactly this name; similar names are listed.

    \b
    Example:
      aulario chat person remove maria --dir campus
    """
    location = locate_chat(directory)
    require_person(location, Principal(role, name))
    if role == USER:
        send_to_group_manager(location, DestroyUser(name))
    revoke_keys(location.config.keys, Principal(role, name))


@person.command("join")
@person_argument
@click.argument("group")
@directory_option
def join_group(name: str, group: str, directory: Path) -> None:
    """Add a user to a group.

    \b
    Example:
      aulario chat person join maria "Ingeniería Civil" --dir campus
    """
    location = locate_chat(directory)
    require_person(location, Principal(USER, name))
    send_to_group_manager(location, Join(name, resolve_group_name(location, group)))


@person.command("leave")
@person_argument
@click.argument("group")
@directory_option
def leave_group(name: str, group: str, directory: Path) -> None:
    """Remove a user from a group. A user cannot leave their only group.

    \b
    Example:
      aulario chat person leave maria Biología --dir campus
    """
    location = locate_chat(directory)
    require_person(location, Principal(USER, name))
    group = resolve_group_name(location, group)
    user, _ = send_to_group_manager(location, ShowUser(name), Leave(name, group))
    if group not in user["groups"]:
        click.echo(printable_text(f"note: {name} was not a member of {group}"), err=True)


@person.command("show")
@person_argument
@directory_option
def show_person_groups(name: str, directory: Path) -> None:
    """Print a user's groups, one per line.

    \b
    Example:
      aulario chat person show maria --dir campus
    """
    location = locate_chat(directory)
    require_person(location, Principal(USER, name))
    [answer] = send_to_group_manager(location, ShowUser(name))
    click.echo("\n".join(answer["groups"]))


@person.command("list")
@directory_option
@output_option(TABLE, JSON, CSV)
def list_people(directory: Path, output: str) -> None:
    """List all chat participants and their roles.

    \b
    Example:
      aulario chat person list --dir campus
    """
    people = list_people_with_keys(locate_chat(directory))
    print_rows(({"person": principal.name, "role": principal.kind} for principal in people), ("person", "role"), output)


@person.command("link")
@person_argument
@role_option
@directory_option
def print_sign_in_link(name: str, role: str, directory: Path) -> None:
    """Print a single-use sign-in link for a person's chat page.

    \b
    Example:
      aulario chat person link maria --dir campus
    """
    click.echo(create_sign_in_link(locate_chat(directory), Principal(role, name)))
