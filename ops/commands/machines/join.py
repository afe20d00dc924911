"""`aulario join`: create this machine's cluster directory from its bundle."""

import json
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from es.atomic_files import copy_directory, copy_file
from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.config.file import load
from nodes.replication.datadir import initialise_server, initialise_witness
from ops.cluster.machines import bundle
from ops.cluster.systemd_units import describe_installation, write_units
from ops.commands.terminal.options import FILE_THERE, directory_option
from ops.commands.terminal.wrapping import echo
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.directory import config_path, list_directory_contents
from ops.config.local_servers import is_local_host
from ops.config.machines import ClusterMachine, check_reachable_address, machine_of_directory
from ops.config.sample_faculties import sample_faculty_names
from ops.errors import REFUSED, USAGE, OperationError
from ops.log.copying import restore_log
from ops.log.program_ids import create_program_registry


@click.command()
@click.argument("path", metavar="BUNDLE", type=FILE_THERE)
@directory_option
@click.option("--systemd", is_flag=True, help="Also write systemd units for this machine's processes to DIR/systemd.")
def join(path: Path, directory: Path, systemd: bool) -> None:
    """Create this machine's cluster directory from a BUNDLE written by init --machine, restore or replace-machine.

    The directory must be new or empty. Afterwards, `aulario up` runs this machine's processes. A bundle contains secret
    keys, so delete its copies once the machine has joined.

    \b
    Examples:
      aulario join a.bundle
      aulario join a.bundle --dir /srv/aulario/cluster --systemd
    """
    directory = directory.absolute()
    _require_empty_directory(directory)
    with TemporaryDirectory() as temporary:
        contents = Path(temporary)
        bundle.unpack_bundle(path, contents)
        if not (contents / bundle.CLUSTER).exists():
            command = "add-reserve" if (contents / bundle.RESERVE_CLUSTER).exists() else "accept-machine"
            raise OperationError(f"{path} has only public keys; pass it to `aulario {command}`", USAGE)
        config = load(config_path(contents / bundle.CLUSTER), {}, {}, root=directory, names=sample_faculty_names())
        machine = machine_of_directory(contents / bundle.CLUSTER, config)
        assert machine is not None, "every bundle names its machine"
        _check_address_is_local(path, machine)

        # The configuration may place data outside the cluster's directory.
        targets = [directory, config.keys, *(server.data for server in machine.servers)]
        targets += [faculty.data for faculty in machine.faculties]
        if machine.has_witness:
            targets.append(config.witness.data)
        for target in targets:
            _require_empty_directory(target)
        existing = {target for target in targets if target.exists()}
        try:
            _install_bundle(contents, config, machine, directory)
            unit_paths = write_units(config, directory) if systemd else []
        except BaseException:
            for target in targets:
                _remove_installed_files(target, keep_directory=target in existing)
            raise

    echo(f"{directory}: {machine.description} of cluster {config.cluster_id}")
    if systemd:
        click.echo(describe_installation(unit_paths), err=True)
    else:
        click.echo(f"next: {pasteable_command('up', [], pasteable_option('--dir', directory))}", err=True)
    echo(f"{path} contains secret keys; delete it and its copies", err=True)


def _list_existing_entries(directory: Path) -> list[Path]:
    """Return a directory's contents, except bundles."""
    return [path for path in list_directory_contents(directory) if path.suffix != bundle.SUFFIX]


def _require_empty_directory(directory: Path) -> None:
    if entries := _list_existing_entries(directory):
        raise OperationError(
            f"{directory} already has data ({entries[0].name}); move it aside, or choose another --dir", REFUSED
        )


def _check_address_is_local(path: Path, machine: ClusterMachine) -> None:
    if not is_local_host(machine.host):
        raise OperationError(
            f"{path} is for machine {machine.name} at {machine.host}, which is not an address of this machine; "
            "copy it there, or use this machine's bundle",
            REFUSED,
        )
    try:
        check_reachable_address(machine)
    except ConfigError as error:
        raise OperationError(str(error), REFUSED) from None


def _install_bundle(contents: Path, config: ClusterConfig, machine: ClusterMachine, directory: Path) -> None:
    """Create the directories of a machine. The configuration comes last, so an interrupted join cannot be started."""
    settings = config_path(contents / bundle.CLUSTER).rename(config_path(contents))
    copy_directory(contents / bundle.CLUSTER, directory)
    copy_directory(contents / bundle.KEYS, config.keys)
    for server in machine.servers:
        if server.name == config.preferred and (contents / bundle.LOG).exists():
            restore_log(contents / bundle.LOG, config)
        else:
            initialise_server(config, server)
    if machine.has_witness:
        generation = contents / bundle.GENERATION
        initialise_witness(config, int(generation.read_bytes()) if generation.exists() else None)
    for faculty in machine.faculties:
        create_program_registry(faculty.data, json.loads((contents / bundle.PROGRAMS / str(faculty.id)).read_bytes()))
    copy_file(settings, config_path(directory))


def _remove_installed_files(directory: Path, *, keep_directory: bool) -> None:
    if not keep_directory:
        shutil.rmtree(directory, ignore_errors=True)
    for path in _list_existing_entries(directory):
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
