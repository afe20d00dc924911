"""`aulario upgrade finish`: activate the features that older releases cannot read."""

import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import closing
from typing import Final

import click

from nodes.config.cluster import CURVE, ROOMS, ClusterConfig
from nodes.config.web_interfaces import web_interfaces
from nodes.keys.allow_list import AllowList
from nodes.keys.key_management import create_missing_keys
from nodes.keys.public_keys import allowed_directory, file_name
from nodes.keys.secret_keys import load_secret
from nodes.process.version import version
from nodes.replication.status_client import fetch_status
from nodes.rooms import principals
from nodes.rooms.clients.direct import DirectClient
from nodes.rooms.key_provisioning import web_principals
from nodes.rooms.principals import Principal
from ops.cluster.status_polling import urls_by_process_name
from ops.commands.rooms.operator_requests import as_option
from ops.commands.terminal.confirmation import ask_confirmation
from ops.commands.terminal.options import cluster_options
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.local_servers import has_local_address
from ops.config.web_address import local_web_interface
from ops.errors import REFUSED, UNREACHABLE, USAGE, OperationError
from ops.services.logged_settings import describe_keys_ended_by_activation, fetch_logged_settings
from ops.services.server_requests import send_directory_change
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import DIRECTORY_LEVEL, NEWEST_LEVEL

CONNECT_WITHIN_S: Final = 5.0
POLL_S: Final = 0.05


@click.group()
def upgrade() -> None:
    """Finish an upgrade from an older release.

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

    This raises the log's format level, which enables the features of this version. Afterwards older releases cannot
    read the log. `aulario up` does this by itself for a cluster on one machine.

    Run it on a server's machine. It creates the key of that machine's web interface, and stops if the other servers do
    not allow that key yet. It is safe to repeat, and on another server's machine it then only creates the key.

    It first names any revoked key that a server still allows, and on a terminal asks before it ends those keys.

    Exit status 0 if the cluster is activated, 1 if a step is missing, 3 if a server was not reached.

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
    if config.security == CURVE:
        local_names = [server.name for server in config.servers if server.data.exists() and has_local_address(server)]
        problems = list(_set_up_web_keys(config, local_names))
        if level < DIRECTORY_LEVEL:  # from this level on, web interfaces send under their own keys
            problems += _check_remote_web_keys(config, local_names)
        if problems:
            outcome = "this machine's web interface is not ready" if was_active else "the cluster was not activated"
            raise OperationError(f"{outcome}: {'; '.join(problems)}", REFUSED)
    if not was_active:
        if warnings := describe_keys_ended_by_activation(config):
            for warning in warnings:
                echo(warning, err=True)
            ask_confirmation("Activate the cluster now?", yes=not sys.stdin.isatty())
        send_directory_change(config, FormatLevelRaised(NEWEST_LEVEL), principal, "activate the cluster")
    click.echo("The cluster was already activated." if was_active else "The cluster is activated.")
    if config.security == CURVE:
        _note_missing_web_keys(config)


def _note_missing_web_keys(config: ClusterConfig) -> None:
    allow_list = AllowList(config.keys)
    for owner in allow_list.find_missing(web_principals(config)):
        remedy = f"to serve people on the machine of server {owner.name}, run this command there too"
        echo(f"note: {allow_list.explain_missing([owner], remedy)}", err=True)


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
    # An older web interface has no status port, so it can be found only on this machine.
    pages_status = fetch_status(local_web_interface(config).url)
    if pages_status is not None and "version" not in pages_status:
        outdated.append("the web interface")
    if outdated:
        problem = f"not running version {version()}: {', '.join(outdated)}"
        raise OperationError(f"{problem}; upgrade and restart them, then run this command again", REFUSED)
    if unchecked := [name for name, status in statuses.items() if status is None]:
        problem = f"could not check the version of {', '.join(unchecked)}"
        echo(f"note: {problem}; upgrade and restart any of them that runs an older release", err=True)


def _set_up_web_keys(config: ClusterConfig, local_names: Sequence[str]) -> Iterator[str]:
    """Create the web keys of this machine's servers, and yield what remains to be done on other machines."""
    create_missing_keys(config.keys, [principals.web(name) for name in local_names])
    for name in local_names:
        owner = principals.web(name)
        if refusing_servers := _servers_rejecting_key(config, owner):
            fingerprint = load_secret(config.keys, owner).public.fingerprint
            path = allowed_directory(config.keys) / f"{file_name(owner)}.{fingerprint}.toml"
            yield (
                f"server {', '.join(refusing_servers)} does not allow the key of {owner}; copy {path} to its machine, "
                f"run `aulario keys allow {path.name}` there, and run this command again"
            )


def _check_remote_web_keys(config: ClusterConfig, local_names: Sequence[str]) -> Iterator[str]:
    """Yield a problem for each web interface on another machine that could not send after the activation."""
    for interface in web_interfaces(config):
        status = None if interface.name in local_names else fetch_status(interface.http)
        # If the status addresses are 127.0.0.1, the answer comes from this machine's interface.
        if status and status.get("name") == interface.name and len(status.get("reaches", ())) < len(config.servers):
            yield f"web-{interface.name} has no key that every server allows; run this command on its machine"


def _servers_rejecting_key(config: ClusterConfig, owner: Principal) -> Sequence[str]:
    """Return the servers that send no heartbeat to this key."""
    silence_s = config.timing.hb_interval_ms * config.timing.hb_liveness / 1_000  # a backup sends few heartbeats
    deadline_s = time.monotonic() + CONNECT_WITHIN_S + silence_s
    with closing(DirectClient(config, owner)) as client:
        while len(client.heartbeats) < len(config.servers) and time.monotonic() < deadline_s:
            time.sleep(POLL_S)
        return [server.name for server in config.servers if server.name not in client.heartbeats]
