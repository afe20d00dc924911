"""`aulario web token`: manage the tokens of the HTTP API."""

from pathlib import Path

import click

from nodes.keys.principals import Principal
from nodes.rooms.principals import REQUESTER, VISITOR
from ops.commands.cluster.grants import open_grant_log, warn_if_not_replicated
from ops.commands.cluster.keys import parse_principal
from ops.commands.terminal.options import directory_option
from ops.commands.terminal.output import output_option, print_rows
from ops.config.cluster_options import ClusterOptions, load_configuration
from ops.config.time_zone import local_datetime
from ops.config.web_address import refuse_on_reserve_machine
from ops.errors import USAGE, OperationError
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.directory.grants import TOKEN
lazy from ops.commands.log.queries import longest_history
lazy from ops.text.translations import get_translations
lazy from ops.web.api.tokens import TokenRefused, create_token, find_tokens_by_name
lazy from ops.web.authentication import UserSessions
lazy from projections.rooms.queries.people import creators_of_grants


def parse_role(text: str) -> Principal:
    """Parse the value of `--as`: the owner of a key, or `requester`."""
    return REQUESTER if text == str(REQUESTER) else parse_principal(text)


def _parse_token_role(text: str) -> Principal:
    return VISITOR if text == str(VISITOR) else parse_role(text)


@click.group()
def token() -> None:
    """Manage the tokens with which other programs call the HTTP API.

    \b
    Examples:
      aulario web token new door-signs --as visitor --dir cluster
      aulario web token list --dir cluster
    """


@token.command()
@click.argument("name")
@click.option(
    "--as",
    "principals",
    type=_parse_token_role,
    multiple=True,
    metavar="PRINCIPAL",
    help="Act for this principal. Required, and may be repeated.",
)
@directory_option
def new(name: str, principals: tuple[Principal, ...], directory: Path) -> None:
    """Create a token and print it. It works at once and is shown only this time.

    With --as visitor, the token reads only the published timetable. With --as auditor:local, it reads everything,
    including personal data, and changes nothing. With --as requester, NAME is the requester's account name or address.

    \b
    Examples:
      aulario web token new door-signs --as visitor --dir cluster
      aulario web token new sis --as operator:local --as 'program:1/*' --dir cluster
    """
    if not principals:
        raise click.UsageError(
            "the token has no role; add --as visitor for the published timetable, "
            "or --as auditor:local to read everything, including personal data"
        )
    people = _open_user_sessions(directory)
    try:
        secret, is_shared = create_token(people, name, principals)
    except TokenRefused as error:
        raise OperationError(get_translations("en")(error.key, **error.values), USAGE) from None
    click.echo(secret)
    warn_if_not_replicated(people.grants, is_shared, "the token works")


@token.command("list")
@directory_option
@output_option(TABLE, JSON)
def list_tokens(directory: Path, output: str) -> None:
    """List the tokens by name, with the principals whose keys are still valid.

    \b
    Example:
      aulario web token list --dir cluster
    """
    grants = _open_user_sessions(directory).grants
    creators = {}
    rows = []
    if grants.log.is_active:  # the account that ran `token new` is only in the event, not in the grant
        creators = creators_of_grants(longest_history(ClusterOptions(directory)))
    for entry in grants.list_valid_grants(TOKEN):
        principals = list(map(str, entry.principals))
        rows.append(
            {
                "name": entry.name,
                "as": principals if output == JSON else ", ".join(principals) or "keys revoked",
                "created": str(local_datetime(entry.created_us).date()),
                "created_by": entry.creator or creators.get(entry.id),
            }
        )
    print_rows(rows, ("name", "as", "created", "created_by"), output)


@token.command()
@click.argument("name")
@directory_option
def revoke(name: str, directory: Path) -> None:
    """Revoke a token and end its open streams.

    \b
    Example:
      aulario web token revoke door-signs --dir cluster
    """
    people = _open_user_sessions(directory)
    tokens = find_tokens_by_name(people, name)
    if not tokens:
        raise OperationError(
            f"there is no token {printable_text(name)}; `aulario web token list` shows the names", USAGE
        )
    is_shared = people.grants.revoke(tokens)
    click.echo(f"Revoked token {name}.")
    warn_if_not_replicated(people.grants, is_shared, "the revocation applies")


def _open_user_sessions(directory: Path) -> UserSessions:
    directory = directory.absolute()
    config = load_configuration(directory, None)
    if not any(server.data.exists() for server in config.servers):
        raise OperationError(f"{directory} has no server's data; manage tokens on a server's machine", USAGE)
    refuse_on_reserve_machine(config)
    return UserSessions(config, directory, open_grant_log(config))
