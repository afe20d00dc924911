"""`aulario init` and `aulario config`: create, show and validate a configuration."""

import os
from collections.abc import Iterator
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import click
from click.core import ParameterSource

from es.limits import MEMBERS_MAX
from nodes.config.cluster import BOTH, PATTERNS, SERVERS_MIN, ClusterConfig
from nodes.config.file import has_no_settings, render_toml, unused_profile_warning
from nodes.config.web_interfaces import HTTPS_PORT, web_interfaces
from ops.cluster.status_polling import urls_by_process_name
from ops.commands.cluster.next_step import describe_next_step
from ops.commands.machines.options import certificate_files, certificate_option, key_option, machine_option
from ops.commands.terminal.options import FILE_THERE, config_option, directory_option
from ops.commands.terminal.output import output_option, print_json, print_rows
from ops.config.application_lookup import initial_principals, listener_access_rules
from ops.config.cluster_options import load_configuration
from ops.config.command_lines import pasteable_option
from ops.config.directory import (
    config_in_force,
    config_path,
    load_next_start_config,
    load_running_config,
    lock_cluster_directory,
    missing_cluster_error,
    prepare_cluster,
)
from ops.config.machines import list_machines, machine_of_directory
from ops.errors import REFUSED, OperationError
from ops.text.formatting import format_count
from ops.text.output_formats import CSV, JSON, TABLE
lazy from es.log.lmdb_log import has_log
lazy from nodes.keys.key_management import create_missing_keys
lazy from nodes.replication.datadir import create_data_directories, initialise_server
lazy from nodes.replication.server import DOORS
lazy from nodes.rooms.configured_machine import configured_calendars
lazy from nodes.rooms.permissions import PROGRAMS
lazy from nodes.transport.authorization import REQUESTS
lazy from nodes.transport.listener_names import HEARTBEATS, WITNESS
lazy from ops.cluster.systemd_units import describe_installation, write_units
lazy from ops.commands.machines.new_cluster import create_bundles
lazy from ops.config.catalog_file import (
    catalog_encoding_note,
    cell_format_note,
    configured_catalog,
    describe_reserved_rooms_column,
)
lazy from ops.log.subprocess_reader import call_in_child_process


@click.command()
@directory_option
@machine_option
@certificate_option
@key_option
@click.option(
    "--nats",
    "nats_urls",
    metavar="URL",
    multiple=True,
    help="With --machine: keep the log in this NATS server. Repeat it for each one.",
)
@click.option("--nats-credentials", type=FILE_THERE, help="With --nats: the credentials file of the NATS account.")
@click.option("--sample-rooms", is_flag=True, help="With --machine: keep the sample rooms and faculties, for a trial.")
@click.option(
    "--servers", type=click.IntRange(SERVERS_MIN, MEMBERS_MAX), help="Number of servers in a new cluster (default: 2)."
)
@click.option(
    "--min-copies", type=click.IntRange(1), help="Refuse requests unless this many servers can store them (default: 1)."
)
@click.option("--base-port", type=int, help="Use the 200 ports starting at this one instead of the default ports.")
@click.option("--faculties", type=click.IntRange(0), help="Number of faculties (default: 10).")
@click.option(
    "--pattern",
    type=click.Choice((*PATTERNS, BOTH)),
    help="Messaging pattern (default: async). both: async for odd ids, lbb for even.",
)
@click.option("--full-exchange", is_flag=True, help="Make async faculties wait for each proposal before accepting it.")
@click.option("--only", metavar="SERVER", help="In an existing cluster, create only this server's data directory.")
@click.option("--systemd", is_flag=True, help="Write systemd units for this machine's processes to DIR/systemd.")
@click.option("--data-only", is_flag=True, hidden=True, help="Create only the data directories and keys.")
def init(
    directory: Path,
    hosts: dict[str, str],
    certificate: Path | None,
    key: Path | None,
    nats_urls: tuple[str, ...],
    nats_credentials: Path | None,
    sample_rooms: bool,
    servers: int | None,
    min_copies: int | None,
    base_port: int | None,
    faculties: int | None,
    pattern: str | None,
    full_exchange: bool,
    only: str | None,
    systemd: bool,
    data_only: bool,
) -> None:
    """Create a cluster's aulario.toml, data directories and keys, if they are missing.

    An existing aulario.toml is never changed, and options that conflict with it are rejected.

    With --machine, write a bundle for each machine instead, to the current directory unless --dir is given; see
    aulario join. The faculties run beside the witness, which by default runs beside the last server. With three
    machines, the witness's also runs a reserve server, so that every booking is on two disks even after a failure;
    --servers 2 omits it. A cluster on several machines refuses requests until you import its rooms.

    \b
    Examples:
      aulario init --dir cluster
      aulario init --machine a=10.0.0.11 --machine b=10.0.0.12 --machine witness=10.0.0.13
      aulario init --dir cluster --servers 3 --min-copies 2
      aulario init --dir lab --base-port 20000 --faculties 2
      aulario init --dir cluster --only b
      aulario init --dir cluster --systemd
    """
    if (nats_urls and not hosts) or (nats_credentials and not nats_urls):
        raise click.UsageError("--nats requires --machine, and --nats-credentials requires --nats")
    https_files = certificate_files(certificate, key)
    if https_files and not hosts:
        raise click.UsageError("--certificate requires --machine; otherwise set web.certificate in aulario.toml")
    options: dict[str, Any] = {
        "servers": servers,
        "min_copies": min_copies,
        "base_port": base_port,
        "faculties": faculties,
        "pattern": pattern,
        "one_round_trip": not full_exchange,
    }
    if hosts:
        if only is not None or systemd:
            raise click.UsageError("--only and --systemd cannot be used with --machine; pass --systemd to aulario join")
        options["sample_rooms"] = sample_rooms
        is_default = click.get_current_context().get_parameter_source("directory") is ParameterSource.DEFAULT
        create_bundles(Path() if is_default else directory, hosts, nats_urls, nats_credentials, https_files, **options)
        return

    cluster_flag = pasteable_option("--dir", directory)
    directory = directory.absolute()
    if only is not None:
        _init_server(directory, only)
    elif data_only:
        _create_data_directories(config_in_force(directory), directory, data_only=True)
    elif not systemd or not config_path(directory).exists():
        # With --systemd, an existing cluster gets no data directories: the missing ones are on other machines.
        config = prepare_cluster(directory, overrides={}, **options)
        if config != load_next_start_config(directory):
            remedy = "init does not change it: edit it, or pass these options to `aulario up`"
            raise click.UsageError(f"{config_path(directory)} conflicts with these options, and {remedy}")
        _create_data_directories(config, directory, data_only=False)
        click.echo(
            f"{config_path(directory)}: cluster {config.cluster_id}, {len(config.servers)} servers, "
            f"{format_count(len(config.faculties), 'faculty', 'faculties')}"
        )
        if not systemd and len(list_machines(config)) == 1:
            click.echo(describe_next_step(config, cluster_flag), err=True)
    if systemd:
        paths = write_units(load_next_start_config(directory), directory)
        for path in paths:
            click.echo(path)
        click.echo(describe_installation(paths), err=True)


def _create_data_directories(config: ClusterConfig, directory: Path, *, data_only: bool) -> None:
    if machine_of_directory(directory, config) is not None:
        return  # the missing data and keys belong on other machines
    with lock_cluster_directory(directory):
        if data_only or not any(has_log(server.data) for server in config.servers):
            # Under `up`, the server reports a damaged log itself.
            create_data_directories(config, leaves_unusable=data_only)
        else:
            call_in_child_process(directory, partial(create_data_directories, config))
        create_missing_keys(config.keys, initial_principals(config))


def _init_server(directory: Path, name: str) -> None:
    if not config_path(directory).exists():
        remedy = "copy it there from another machine of the cluster, or omit --only to create a new cluster"
        raise missing_cluster_error(directory, remedy)
    config = load_next_start_config(directory)
    server = config.server(name)
    exists = has_log(server.data)
    with lock_cluster_directory(directory):
        if exists:
            call_in_child_process(server.data, partial(initialise_server, config, server))
        else:
            initialise_server(config, server)
    outcome = "already exists" if exists else "created"
    click.echo(f"{server.data}: {outcome}, server {name} of cluster {config.cluster_id}")


@click.group()
def config() -> None:
    """Show or validate a configuration.

    \b
    Examples:
      aulario config show --dir cluster
      aulario config validate --config aulario.toml
    """


@config.command()
@directory_option
@config_option
def validate(directory: Path, config_file: Path | None) -> None:
    """Validate a configuration. On an error, print the file, line and key, and exit with 2.

    Checks what the next start would read, including environment variables, whether or not a cluster is running.

    \b
    Example:
      aulario config validate --config aulario.toml
    """
    config = _load_next_start_config(directory, config_file)
    configured_catalog(config)
    configured_calendars(config)
    click.echo(
        f"ok: cluster {config.cluster_id}, {len(config.servers)} servers, "
        f"{format_count(len(config.faculties), 'faculty', 'faculties')}"
    )
    path = config_path(directory.absolute()) if config_file is None else config_file
    for note in filter(
        None,
        (
            describe_reserved_rooms_column(config),
            cell_format_note(config),
            catalog_encoding_note(config),
            unused_profile_warning(path, os.environ),
        ),
    ):
        click.echo(note, err=True)
    if has_no_settings(path):
        click.echo(f"{path} is empty: using the defaults", err=True)
    if config_file is None and load_running_config(directory.absolute()) not in (None, config):
        click.echo("the running cluster uses a different configuration: see aulario config show --running", err=True)


@config.command()
@directory_option
@config_option
@click.option("--running", is_flag=True, help="Show the configuration of the cluster that `up` is running in --dir.")
@output_option("toml", JSON)
def show(directory: Path, config_file: Path | None, running: bool, output: str) -> None:
    """Show the configuration that the next start would use, merged from the file, environment and defaults.

    Passwords in NATS URLs are shown as ***.

    \b
    Examples:
      aulario config show --dir cluster
      AULARIO_TIMING_PROFILE=slow aulario config show -o json
      aulario config show --dir cluster --running
    """
    config = (
        _load_running_config(directory, config_file) if running else _load_next_start_config(directory, config_file)
    )
    config = replace(config, engine=config.engine and config.engine.redacted())
    root = directory if config_file is None else config_file.parent
    if output == JSON:
        print_json(asdict(config))
    else:
        click.echo(render_toml(config, root.absolute()), nl=False)


@config.command()
@directory_option
@config_option
@output_option(TABLE, JSON, CSV)
def ports(directory: Path, config_file: Path | None, output: str) -> None:
    """List a cluster's ports and the clients of each, for setting up a firewall.

    \b
    Example:
      aulario config ports --dir cluster
    """
    print_rows(
        _port_rows(_load_next_start_config(directory, config_file)), ("host", "port", "process", "use", "from"), output
    )


def _port_rows(config: ClusterConfig) -> Iterator[dict[str, object]]:
    """Yield a row for each port, naming listeners as the configuration and `nodes.transport.authorization` do."""
    server_keys = DOORS if config.engine is None else (REQUESTS, HEARTBEATS)
    listeners = [
        (f"server-{server.name}", listener, getattr(server, listener))
        for server in config.servers
        for listener in server_keys
    ]
    if config.engine is None:
        listeners.append(("witness", WITNESS, config.witness.endpoint))
    listeners += [(f"faculty-{faculty.id}", PROGRAMS, faculty.endpoint) for faculty in config.faculties]
    callers = listener_access_rules(config).table
    for part in config.parts:
        kind = part.name.partition("-")[0]
        listener = next(name for name in callers if name.startswith(kind))
        listeners.append((part.name, listener, part.endpoint))
    for process, listener, endpoint in listeners:
        yield _port_row(process, listener, endpoint, ", ".join(callers[listener]))
    for process, endpoint in urls_by_process_name(config, with_standby=True).items():
        yield _port_row(process, "http", endpoint, "aulario status, Prometheus")
    for interface in web_interfaces(config):
        yield _port_row(f"web-{interface.name}", "http", interface.http, "aulario status, Prometheus")
        if interface.https_host is not None:
            yield _port_row(f"web-{interface.name}", "https", interface.browser_url, "browsers, API clients")


def _port_row(process: str, use: str, endpoint: str, callers: str) -> dict[str, object]:
    address = urlsplit(endpoint)
    port = address.port or HTTPS_PORT
    return {"host": address.hostname, "port": port, "process": process, "use": use, "from": callers}


def _load_next_start_config(directory: Path, config_file: Path | None) -> ClusterConfig:
    return (
        load_next_start_config(directory.absolute())
        if config_file is None
        else load_configuration(directory, config_file)
    )


def _load_running_config(directory: Path, config_file: Path | None) -> ClusterConfig:
    if config_file is not None:
        raise click.UsageError("--running cannot be used with --config: pass the cluster's directory with --dir")
    config = load_running_config(directory.absolute())
    if config is None:
        raise OperationError(f"no cluster started by `aulario up` is running in {directory.absolute()}", REFUSED)
    return config
