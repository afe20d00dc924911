"""`aulario web`: serve a cluster's web interface, and manage its sign-in links, API tokens and calendar feeds."""

import sys
from contextlib import suppress
from pathlib import Path

import click

from es.name_validation import clean_text
from nodes.config.cluster import CURVE, ROOMS, ClusterConfig
from nodes.keys.key_file import KeysError
from nodes.keys.key_management import create_missing_keys
from nodes.keys.principals import Principal
from nodes.keys.secret_keys import has_secret, load_secret
from nodes.process.service import ignore_hangup_without_terminal, with_priority
from nodes.rooms import principals
from nodes.rooms.principals import REQUESTER
from ops.cluster.listen_address import IpAddress, format_host_and_port, is_exposed, open_listeners
from ops.cluster.sign_in_codes import create_sign_in_code, sign_in_link_command
from ops.commands.cluster.grants import open_grant_log, open_grant_store, warn_if_not_replicated
from ops.commands.cluster.listen_option import listen_option
from ops.commands.log.queries import print_note_if_renamed
from ops.commands.terminal.options import NAME, directory_option, parent_option
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.wrapping import echo
from ops.commands.web.oidc import oidc
from ops.commands.web.tokens import parse_role, token
from ops.config.cluster_options import ClusterOptions, load_configuration
from ops.config.directory import config_in_force
from ops.config.time_zone import is_zone_unknown, local_datetime
from ops.config.web_address import local_web_interface, refuse_on_reserve_machine, web_base_url, web_port
from ops.errors import USAGE, OperationError
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.directory.grants import FEED
lazy from nodes.process.parent_death import die_with_parent
lazy from ops.commands.log.queries import longest_history
lazy from ops.services.calendars.calendar_sections import (
    BUILDING,
    PROGRAM,
    ROOM,
    find_feed_subject,
    terms_shown_in_feeds,
)
lazy from ops.text.translations import get_translations
lazy from ops.web.actions.account_names import is_account_name
lazy from ops.web.authentication import UserSessions
lazy from ops.web.https import open_https_listener
lazy from ops.web.process import serve


def create_sign_in_link(directory: Path, config: ClusterConfig, restricted_to: str = "") -> str:
    """Create and return a single-use sign-in link (see `create_sign_in_code`). Raises OSError."""
    return f"{web_base_url(config)}/entrar#{create_sign_in_code(directory, restricted_to)}"


def create_requester_link(directory: Path, config: ClusterConfig, account: str) -> str:
    """Create and return a named sign-in link for a requester. Raises OperationError or OSError."""
    account = clean_text(account)
    if not is_account_name(account):
        raise OperationError(get_translations("en")("access.bad_account"), USAGE)
    code = UserSessions(config, directory, open_grant_log(config)).create_named_link(None, account, [REQUESTER])
    return f"{web_base_url(config)}/entrar#{code}"


def exposed_web_warning(config: ClusterConfig, address: IpAddress | None) -> str:
    """Return the warning for a web interface that other machines may reach."""
    return (
        f"warning: the web interface listens on {format_host_and_port(address, web_port(config))} without encryption. "
        "Anyone who can watch that network can steal a session and act as its user. Use a trusted network or "
        "HTTPS; in a container, publish the port only on 127.0.0.1"
    )


@click.group(invoke_without_command=True)
@directory_option
@listen_option("--listen", "Also listen on this IP address, unencrypted without a certificate; 0.0.0.0 means all.")
@click.option("--server", metavar="NAME", help="Use this server's web settings and key (default: the server here).")
@parent_option
@click.pass_context
def web(
    context: click.Context, directory: Path, listen: IpAddress | None, server: str | None, parent: int | None
) -> None:
    """Serve a cluster's web interface until Ctrl-C, by default only to browsers on this machine.

    `aulario up` starts it automatically. The pages show data from the logs of the servers on this machine. With a
    certificate in aulario.toml, it also serves HTTPS, on this machine's address or that of --listen.

    \b
    Examples:
      aulario web --dir cluster
      aulario web --dir cluster --listen 10.0.0.12
      aulario web link --dir cluster
    """
    if context.invoked_subcommand is not None:
        return
    ignore_hangup_without_terminal()
    directory = directory.absolute()
    config = load_configuration(directory, None)
    refuse_on_reserve_machine(config)
    interface = local_web_interface(config, server)
    if config.security == CURVE and config.application == ROOMS:
        # A cluster that an early release created has no such key. Pages report a key that is still missing.
        with suppress(KeysError, OSError):
            create_missing_keys(config.keys, [principals.web(interface.name)])
    http_address = listen if config.web.certificate is None else None
    with (
        open_listeners("the web server", http_address, interface.port) as listeners,
        open_https_listener(config, interface, listen) as https,
    ):
        if is_exposed(http_address):
            echo(with_priority("warning", exposed_web_warning(config, listen)), err=True)
        if parent is not None:  # `up` prints the address itself
            die_with_parent(parent)
        elif sys.stdout.isatty():
            click.echo(f"rooms: {interface.browser_url}/entrar#{create_sign_in_code(directory, '')}")
        else:  # keep sign-in links out of log files
            click.echo(
                f"rooms: {interface.browser_url}/entrar; `{sign_in_link_command(directory)}` prints a sign-in link"
            )
        serve(directory, config, listeners, interface, https)


@web.command()
@directory_option
@click.option(
    "--as",
    "principals",
    type=parse_role,
    multiple=True,
    metavar="PRINCIPAL",
    help="Act only as this principal; repeatable (default: all keys on this machine).",
)
@click.option("--name", metavar="ACCOUNT", help="With --as requester, the person's account name or address.")
def link(directory: Path, principals: tuple[Principal, ...], name: str | None) -> None:
    """Print a single-use sign-in link that is valid for ten minutes.

    A faculty's coordinator needs two principals: its programs to book rooms, and the faculty to change and cancel
    bookings. Operators can also create longer-lasting links on the page /sistema/accesos. A requester's link is always
    such a link, and is valid for a week.

    \b
    Examples:
      aulario web link --dir cluster
      aulario web link --as auditor:local --dir cluster
      aulario web link --as faculty:1 --as 'program:1/*' --dir cluster
      aulario web link --as requester --name ana@example.edu --dir cluster
    """
    directory = directory.absolute()
    config = config_in_force(directory)
    refuse_on_reserve_machine(config)
    if REQUESTER in principals or name is not None:
        if set(principals) != {REQUESTER} or name is None:
            raise click.UsageError("--as requester and --name need each other, and allow no other --as")
        click.echo(create_requester_link(directory, config, name))
        return
    # Only the log shows whether a principal without a key on this machine may act.
    keyless = [owner for owner in principals if config.security == CURVE and not has_secret(config.keys, owner)]
    sessions = UserSessions(config, directory, open_grant_log(config) if keyless else None)
    for owner in keyless:
        if owner not in sessions.local_principals():
            load_secret(config.keys, owner)  # raises, and names the missing file
    names = list(dict.fromkeys(map(str, principals)))
    for owner_text in names or [""]:
        sessions.keys.key_for_new_session(owner_text)  # raises if the key is not allowed
    click.echo(create_sign_in_link(directory, config, "\n".join(names)))


web.add_command(token)
web.add_command(oidc)


@web.group()
def calendar() -> None:
    """Manage calendar feeds, which anyone with their URL can subscribe to.

    \b
    Examples:
      aulario web calendar new A-101 --dir cluster
      aulario web calendar list --dir cluster
    """


@calendar.command()
@click.argument("room", type=NAME, required=False)
@click.option("--building", type=NAME, help="Publish the meetings in this building.")
@click.option("--program", type=NAME, help="Publish the meetings of this program.")
@directory_option
def new(room: str | None, building: str | None, program: str | None, directory: Path) -> None:
    """Publish the meetings of ROOM, a building or a program, and print the feed's URL.

    The URL needs no sign-in and is shown only once. The feed covers every open term that has dates and is
    published, so a subscription continues into the next term. A feed that would exceed 1 MB has only the weeks
    around today.

    \b
    Examples:
      aulario web calendar new A-101 --dir cluster
      aulario web calendar new --program "Cálculo I" --dir cluster
    """
    subjects = [(kind, name) for kind, name in ((ROOM, room), (BUILDING, building), (PROGRAM, program)) if name]
    if len(subjects) != 1:
        raise click.UsageError("name exactly one of ROOM, --building and --program")
    [(kind, text)] = subjects
    config = load_configuration(directory, None)
    grants = open_grant_store(config, directory)  # first, because it warns of an outdated log
    history = longest_history(ClusterOptions(directory))
    name = find_feed_subject(history, kind, text, history.terms)
    if name is None:
        raise OperationError(f"there is no {kind} {text}", USAGE)
    print_note_if_renamed(history, room)
    feed, path, is_shared = grants.create_feed(kind, name)
    click.echo(f"Created feed {feed.id} for {kind} {printable_text(name)}. Its URL is shown only once:", err=True)
    click.echo(f"{_proxy_url(config) or web_base_url(config)}{path}")
    warn_if_not_replicated(grants, is_shared, "the feed works")
    if _proxy_url(config) is None and local_web_interface(config).https_host is None:
        click.echo("The URL works only on this machine, because [web] has no proxy and no certificate.", err=True)
    if not terms_shown_in_feeds(history, kind):
        remedy = "see `aulario term dates` and `aulario term rules`"
        echo(f"warning: the feed is empty until an open term has dates and is published; {remedy}", err=True)
    warn_if_zone_is_unknown()


def _proxy_url(config: ClusterConfig) -> str | None:
    host = next((name for name in config.web.hosts if "*" not in name), None)
    return None if config.web.socket is None or host is None else f"https://{host}"


@calendar.command("list")
@directory_option
@output_option(TABLE, JSON)
def list_feeds(directory: Path, output: str) -> None:
    """List the calendar feeds. Their URLs are not stored, so they cannot be shown.

    \b
    Example:
      aulario web calendar list --dir cluster
    """
    rows = [
        {"id": feed.id, "kind": feed.subject, "name": feed.name, "created": str(local_datetime(feed.created_us).date())}
        for feed in open_grant_store(load_configuration(directory, None), directory).list_valid_grants(FEED)
    ]
    print_rows(rows, ("id", "kind", "name", "created"), output)


@calendar.command()
@click.argument("feed_id", metavar="ID")
@directory_option
def revoke(feed_id: str, directory: Path) -> None:
    """Revoke a calendar feed, so that its URL stops working at once.

    \b
    Example:
      aulario web calendar revoke 3f9a1c07be --dir cluster
    """
    grants = open_grant_store(load_configuration(directory, None), directory)
    feed = next((feed for feed in grants.list_valid_grants(FEED) if feed.id == feed_id), None)
    if feed is None:
        raise OperationError("no calendar feed has that id; `aulario web calendar list` shows the ids", USAGE)
    is_shared = grants.revoke([feed])
    click.echo(f"Revoked feed {feed.id} for {feed.subject} {printable_text(feed.name)}.")
    warn_if_not_replicated(grants, is_shared, "the revocation applies")


def warn_if_zone_is_unknown() -> None:
    if is_zone_unknown():
        echo(
            "warning: no time_zone is set and this machine uses UTC, so deadlines use UTC and calendars are "
            "unavailable; choose one with a command such as `aulario term zone America/Bogota`",
            err=True,
        )
