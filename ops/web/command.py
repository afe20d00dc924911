"""`aulario web`: serve a cluster's web interface."""

from __future__ import annotations

import os
import sys
from pathlib import Path

import click

from nodes.config.cluster import BASE_PORTS, CURVE, HOST, ClusterConfig
from nodes.keys.principals import Principal
from nodes.keys.secret_keys import load_secret
from ops.cluster.directory import config_in_force
from ops.cluster.keys import named_principal
from ops.terminal.options import configuration, directory_option, parent_option
from ops.web.sign_in_codes import link_command, new_code

PORT = 9680
"""Default web port. A cluster with a base port uses the second-to-last port of its range instead."""

NICENESS = 10
"""Nice value of the web server, which gives the cluster's processes priority over it."""


def listen_port(config: ClusterConfig) -> int:
    """Return the port of a cluster's web interface."""
    return PORT if config.base_port is None else config.base_port + BASE_PORTS - 2


def page_url(config: ClusterConfig) -> str:
    """Return the base URL of a cluster's web interface."""
    return f"http://{HOST}:{listen_port(config)}"


def new_link(directory: Path, config: ClusterConfig, alone: str = "") -> str:
    """Create and return a single-use sign-in link (see `new_code`). Raises OSError."""
    return f"{page_url(config)}/entrar#{new_code(directory, alone)}"


def is_in_journal() -> bool:
    """Return whether stdout goes to the systemd journal, which other users may be able to read."""
    status = os.fstat(1)
    return os.environ.get("JOURNAL_STREAM") == f"{status.st_dev}:{status.st_ino}"


@click.group(invoke_without_command=True)
@directory_option
@parent_option
@click.pass_context
def web(context: click.Context, directory: Path, parent: int | None) -> None:
    """Serve a cluster's web interface to browsers on this machine, until Ctrl-C.

    `aulario up` starts it automatically. The pages show data from the logs of the servers on this machine.

    \b
    Examples:
      aulario web --dir cluster
      aulario web link --dir cluster
    """
    if context.invoked_subcommand is not None:
        return
    directory = directory.absolute()
    config = configuration(directory, None)
    os.nice(NICENESS)
    from nodes.process.parent_death import die_with_parent
    from ops.web.process import listening, serve

    with listening(listen_port(config)) as port:
        if parent is not None:  # `up` prints the address itself
            die_with_parent(parent)
        elif sys.stdout.isatty():
            click.echo(f"rooms: {new_link(directory, config)}")
        else:  # keep sign-in links out of log files
            click.echo(f"rooms: {page_url(config)}/entrar; `{link_command(directory)}` prints a sign-in link")
        serve(directory, config, port)


@web.command()
@directory_option
@click.option("--as", "speaker", type=named_principal, metavar="PRINCIPAL",
              help="Restrict the session to this principal (default: all keys on this machine).")  # fmt: skip
def link(directory: Path, speaker: Principal | None) -> None:
    """Print a single-use sign-in link that is valid for ten minutes.

    \b
    Examples:
      aulario web link --dir cluster
      aulario web link --as auditor:local --dir cluster
    """
    directory = directory.absolute()
    config = config_in_force(directory)
    if speaker is not None and config.security == CURVE:
        load_secret(config.keys, speaker)  # raises if the key is missing
    from ops.web.authentication import UserSessions

    UserSessions(config, directory).own_key("" if speaker is None else str(speaker))  # raises if the key is missing
    click.echo(new_link(directory, config, "" if speaker is None else str(speaker)))
