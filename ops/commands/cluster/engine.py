"""`aulario engine`: store the log in a NATS JetStream stream."""

import os
from pathlib import Path
from typing import Final

import click

from es.atomic_files import write_file
from es.replication.messages import ENGINE
from nodes.config.cluster import ConfigError
from nodes.process.parent_death import die_with_parent
from ops.cluster.jetstream_setup import copy_log_to_stream, find_nats_server, nats_address, why_nats_unreachable
from ops.cluster.status_polling import fetch_cluster_status
from ops.commands.terminal.options import directory_option, parent_option
from ops.config.directory import (
    config_in_force,
    uses_local_nats_engine,
)
from ops.errors import REFUSED, OperationError
from ops.text.formatting import format_count

CONFIGURATION: Final = """\
listen: "{place}"
jetstream {{ sync_interval: always }}
"""


@click.group()
def engine() -> None:
    """Store the log in a NATS JetStream stream.

    \b
    Examples:
      aulario engine fill --dir cluster
      aulario engine serve --dir cluster
    """


@engine.command()
@directory_option
def fill(directory: Path) -> None:
    """Create the stream configured in [engine], and append any events from the local servers' logs that it lacks.

    Run this for a new cluster, for one that previously used a witness, or after losing the stream. If the servers are
    on several machines, run it on the machine of the most recent primary.

    \b
    Example:
      aulario engine fill --dir cluster
    """
    config = config_in_force(directory.absolute())
    if config.engine is None:
        raise ConfigError("engine", "this cluster does not store its log in JetStream; add an [engine] section first")
    for server in fetch_cluster_status(config)["servers"]:
        if server["in_sync"] and ENGINE.node not in server["in_sync"]:
            raise OperationError(
                f"server {server['name']} is still running without JetStream: stop the whole cluster first", REFUSED
            )
    present, added_count = copy_log_to_stream(config, config.engine)
    click.echo(
        f"stream {config.engine.stream}: {format_count(present, 'batch', 'batches')} already present, "
        f"{added_count} added"
    )


@engine.command()
@directory_option
@parent_option
def serve(directory: Path, parent: int | None) -> None:
    """Run the NATS server of a cluster created by `aulario up --engine`. For testing only: it is not replicated.

    \b
    Example:
      aulario engine serve --dir cluster
    """
    directory = directory.absolute()
    config = config_in_force(directory)
    if not uses_local_nats_engine(config):
        raise ConfigError("engine", "this command requires a cluster created by `aulario up --engine`")
    if parent is not None:
        die_with_parent(parent)
    data = directory / "nats"
    data.mkdir(exist_ok=True)
    address = ":".join(map(str, nats_address(config)))
    # NATS opens its store before it binds its port, so a second server would open the files of the running one.
    if why_nats_unreachable(config) is None:
        raise OperationError(f"{address} is already in use; `aulario up` may be running this NATS server", REFUSED)
    write_file(data / "nats.conf", CONFIGURATION.format(place=address))
    program = find_nats_server()
    os.execv(program, [program, "--config", str(data / "nats.conf"), "--store_dir", str(data)])
