"""`aulario init --machine`: write the bundles of a new cluster on several machines."""

import shutil
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import click

from es.atomic_files import create_directory, write_file
from nodes.config.cluster import SERVERS_MIN
from nodes.config.file import render_toml
from nodes.config.jetstream import JetStreamConfig
from nodes.config.schema import ENGINE, validate_table
from ops.cluster.machines import bundle
from ops.cluster.machines.bundle import SUFFIX
from ops.cluster.machines.bundle_contents import write_bundles
from ops.commands.machines.https import config_with_certificate
from ops.commands.terminal.output import print_notes
from ops.commands.terminal.wrapping import echo
from ops.config.directory import config_path, prepare_cluster
from ops.config.machines import WITNESS, ClusterMachine, config_with_hosts
from ops.errors import REFUSED, OperationError


def create_bundles(
    output: Path,
    hosts: Mapping[str, str],
    nats_urls: Sequence[str],
    nats_credentials: Path | None,
    https_files: tuple[Path, Path] | None,
    *,
    servers: int | None,
    min_copies: int | None,
    **options: Any,
) -> None:
    """Write a bundle for each machine into `output`. The keyword options are those of `prepare_cluster`."""
    for name in hosts:
        if (path := output / f"{name}{SUFFIX}").exists():
            raise OperationError(f"{path} already exists; use it, or delete the old bundles to start over", REFUSED)
    named_server_count = max(SERVERS_MIN, len(hosts.keys() - {WITNESS}))

    with TemporaryDirectory() as temporary:
        directory = Path(temporary)
        config = prepare_cluster(directory, servers=named_server_count, overrides={}, **options)
        if nats_urls:
            urls = validate_table({"urls": list(nats_urls)}, "engine.", ENGINE)["urls"]
            credentials = None
            if nats_credentials is not None:
                credentials = shutil.copyfile(nats_credentials, directory / "nats.creds")
            engine = JetStreamConfig(urls, config.cluster_id, credentials=credentials)
            config = replace(config, engine=engine, min_copies=1)
        config = config_with_hosts(config, hosts, adds_reserve=servers != SERVERS_MIN)
        if servers not in (None, len(config.servers)):
            raise click.UsageError(
                f"these machines would run {len(config.servers)} servers, not {servers}; omit --servers"
            )
        if min_copies is not None:
            config = replace(config, min_copies=min_copies)
        if https_files:
            config = config_with_certificate(config, directory, *https_files)
        write_file(config_path(directory), render_toml(config, directory, for_editing=True))
        create_directory(output)
        bundles, notes = write_bundles(config, directory, output, {})
        print_notes(notes)
    click.echo(f"cluster {config.cluster_id}")
    print_bundles(bundles)
    if not config.sample_rooms:
        echo(
            "then load your rooms with `aulario term open TERM --rooms FILE`; until then, requests are refused",
            err=True,
        )


def print_bundles(bundles: Mapping[Path, ClusterMachine], join_options: str = "") -> None:
    """List bundles, and the commands that use them."""
    for path, machine in bundles.items():
        echo(f"{path}: for {machine.host}, which runs {machine.description}")
    echo(
        f"next: copy each bundle to its machine, and run `aulario join NAME{bundle.SUFFIX}{join_options}` there",
        err=True,
    )
