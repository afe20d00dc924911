"""`aulario upgrade finish`: activate the features that the previous release cannot read."""

import click

from nodes.config.cluster import ROOMS, ClusterConfig
from nodes.config.web_interfaces import web_interfaces
from nodes.process.version import version
from nodes.replication.status_client import fetch_status
from nodes.rooms.principals import Principal
from ops.cluster.status_polling import urls_by_process_name
from ops.commands.rooms.operator_requests import as_option
from ops.commands.terminal.options import cluster_options
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import REFUSED, UNREACHABLE, USAGE, OperationError
from ops.services.logged_settings import fetch_logged_settings
from ops.services.server_requests import send_directory_change
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL


@click.group()
def upgrade() -> None:
    """Finish an upgrade from the previous release.

    \b
    Example:
      aulario upgrade finish --dir cluster
    """


@upgrade.command()
@click.option("--no-version-check", is_flag=True, help="Do not ask the processes for their versions.")
@as_option
@cluster_options
def finish(no_version_check: bool, principal: Principal, cluster: ClusterOptions) -> None:
    """Activate the cluster once every process runs this version. Requires an operator's key.

    This raises the log's format level, which enables the features of this version. Afterwards the previous release
    cannot read the log. It is safe to repeat. `aulario up` does this by itself for a cluster on one machine.

    Exit status 0 if the cluster is activated, 1 if a process runs another version, 3 if a server was not reached.

    \b
    Example:
      aulario upgrade finish --dir cluster
    """
    config = cluster.load_configuration()
    if config.application != ROOMS:
        raise OperationError("a messenger needs no activation", USAGE)
    if not no_version_check:
        _require_current_versions(config)
    settings = fetch_logged_settings(config)
    level = 0 if settings is None else settings.format_level
    was_active = level >= NEWEST_LEVEL
    if not was_active:
        send_directory_change(config, FormatLevelRaised(NEWEST_LEVEL), principal, "activate the cluster")
    click.echo("The cluster was already activated." if was_active else "The cluster is activated.")


def _require_current_versions(config: ClusterConfig) -> None:
    """Raise OperationError if a server does not respond, or any process runs another version."""
    urls = urls_by_process_name(config) | {
        f"web-{interface.name}": interface.http for interface in web_interfaces(config)
    }
    statuses = {name: fetch_status(url) for name, url in urls.items()}
    for server in config.servers:
        if statuses[f"server-{server.name}"] is None:
            problem = f"could not check the version of server {server.name} at {server.http}"
            remedy = "start it or, if it runs this version but is unreachable over HTTP, add --no-version-check"
            raise OperationError(f"{problem}; {remedy}", UNREACHABLE)
    outdated = [name for name, status in statuses.items() if status is not None and status.get("version") != version()]
    if outdated:
        problem = f"not running version {version()}: {', '.join(outdated)}"
        raise OperationError(f"{problem}; upgrade and restart them, then run this command again", REFUSED)
    if unchecked := [name for name, status in statuses.items() if status is None]:
        problem = f"could not check the version of {', '.join(unchecked)}"
        echo(f"note: {problem}; upgrade and restart any of them that runs an older release", err=True)
