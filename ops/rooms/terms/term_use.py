"""`aulario term use`: choose the current term."""

from __future__ import annotations

import click

from es.errors import LogError
from nodes.rooms.principals import Principal
from ops.log.most_recent_log import query_longest_log
from ops.rooms.operator_requests import as_option
from ops.services.server_requests import send_directory_change
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import NAME, ClusterOptions, cluster_options, require_valid_name
from ops.terminal.output import printable_text
from ops.terminal.wrapping import echo
from projections.rooms.directory.events import CurrentTermChosen
from projections.rooms.history.store import RequestHistory


@click.command()
@click.argument("name", metavar="TERM", type=NAME)
@as_option
@cluster_options
def use(name: str, principal: Principal, cluster: ClusterOptions) -> None:
    """Make TERM the current term on every machine. Requires an operator's key.

    Requests that name no term go to it, and pages and commands show it by default. From then on, `term` in aulario.toml
    is ignored. Nothing needs a restart.

    Exit status 0 if TERM is the current term, 1 if that is refused, 3 if no primary was reached or the outcome is
    unknown. It is safe to repeat.

    \b
    Example:
      aulario term use 2026-2 --dir cluster
    """
    require_valid_name("TERM", name)
    config = cluster.load_configuration()
    if config.terms is not None and name not in config.terms and not _term_exists(cluster, name):
        raise CommandExit(f"{printable_text(name)} is not listed in terms; add it to aulario.toml and restart", REFUSED)
    send_directory_change(config, CurrentTermChosen(name), principal, "choose the term")
    click.echo(f"The current term is {printable_text(name)}.")
    # A mistyped name would otherwise go unnoticed until requests had opened a term with it.
    if _term_exists(cluster, name) is False:
        echo(f"note: {printable_text(name)} does not exist yet; the next request will open it", err=True)


def _term_exists(cluster: ClusterOptions, name: str) -> bool | None:
    """Return whether the log has the term, or None if this machine has no readable log."""
    try:
        return query_longest_log(cluster, RequestHistory(), lambda history: name in history.terms, quiet=True)
    except (CommandExit, LogError, OSError):
        return None
