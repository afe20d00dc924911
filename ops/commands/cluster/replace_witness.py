"""`aulario replace-witness`: prepare the cluster directory for a machine that replaces the witness's machine."""

from pathlib import Path

import click

from es.atomic_files import create_directory, remove_file
from es.log.directory_lock import lock_holder_pid
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.keys.allow_list import AllowList
from nodes.keys.key_management import allow_key, revoke_keys
from nodes.keys.machine_keys import create_machine_keys, replace_machine_keys
from nodes.keys.public_keys import PublicKeys
from nodes.keys.secret_keys import stored_secrets
from nodes.rooms.faculty import program_registry
from ops.cluster.machines.bundle_contents import copy_public_keys, copy_settings, machine_principals
from ops.commands.terminal.options import directory_option
from ops.commands.terminal.output import print_notes
from ops.commands.terminal.wrapping import echo
from ops.config.application_lookup import principal_kinds
from ops.config.directory import config_path, load_next_start_config
from ops.config.machines import MACHINE_FILE, ClusterMachine, list_machines
from ops.errors import REFUSED, OperationError
from ops.log.program_ids import create_program_registry, read_program_ids
lazy from nodes.replication.datadir import export_registers, exported_register_servers, initialise_server


@click.command("replace-witness")
@click.argument("new", type=click.Path(file_okay=False, path_type=Path))
@click.option("--witness-only", is_flag=True, help="Keep the faculties' keys, because they ran on another machine.")
@directory_option
def replace_witness(new: Path, witness_only: bool, directory: Path) -> None:
    """Create NEW, the cluster directory for a machine that replaces the lost witness and faculty machine.

    This needs an outage, so prefer aulario replace-machine witness.

    Stop all servers first. Run this on each server's machine in turn, copying NEW from one to the next and finally to
    the new machine. The first run creates new keys for the lost machine's processes, and every run allows them.
    The faculties keep the program ids that are in the log, and a reserve starts with an empty log.

    Run aulario witness --rebuild on the new machine before you start any server. Then delete the other copies of NEW,
    whose records are outdated as soon as a server starts.

    \b
    Example:
      aulario replace-witness new --dir cluster
    """
    config = load_next_start_config(directory)
    local_servers = _require_stopped_servers(config, directory)
    machine = next((machine for machine in list_machines(config) if machine.has_witness), None)
    if machine is None:
        raise OperationError(
            "this cluster keeps its log in NATS, and has no witness; see aulario replace-machine", REFUSED
        )
    if not config_path(new).exists():
        _create_replacement_directory(
            new, config, directory, machine._replace(faculties=()) if witness_only else machine
        )
    new_config = load_next_start_config(new.absolute())
    witness = new_config.witness
    new_keys = [
        secret.public for secret in stored_secrets(new / "keys", principal_kinds(config)) if secret.public is not None
    ]
    for server in machine.servers:
        if server.reserve:
            initialise_server(new_config, new_config.server(server.name))
    keeps_faculties = bool(machine.faculties) and all(key.principal.kind != "faculty" for key in new_keys)
    for server in local_servers:
        export_registers(server, witness.data)
        if not keeps_faculties:
            _save_program_ids(server.data, new_config, machine)
    for keys in (new / "keys", config.keys):
        if machine.regular_servers or keeps_faculties:  # the machine's other keys remain in use
            for key in new_keys:
                _allow_replacement_key(keys, key)
        else:
            replace_machine_keys(keys, machine.name, new_keys)
    known_names = exported_register_servers(witness.data)
    # The rebuild names the reserve if it needs that server's state too.
    missing_servers = [
        server.name for server in config.servers if not server.reserve and server.name not in known_names
    ]
    server_names = ", ".join(f"server {name}" for name in known_names)
    echo(f"{new}: saved the state of {server_names}")
    if missing_servers:
        echo(f"next: copy {new} to the machine of server {missing_servers[0]}, and run this command there")
    else:
        echo(f"next: make {new} the cluster directory of the new machine, and run `aulario witness --rebuild` there")


def _require_stopped_servers(config: ClusterConfig, directory: Path) -> list[ServerConfig]:
    """Return this machine's servers. Raise OperationError if there are none, or one is running."""
    local_servers = [server for server in config.servers if server.data.exists()]
    if not local_servers:
        raise OperationError(f"no server data found in {directory.absolute()}: run this on a server's machine", REFUSED)
    for server in local_servers:
        if (pid := lock_holder_pid(server.data)) is not None:
            raise OperationError(f"server {server.name} is running as process {pid}; stop all servers first", REFUSED)
    return local_servers


def _create_replacement_directory(new: Path, config: ClusterConfig, directory: Path, machine: ClusterMachine) -> None:
    """Create the new cluster directory, with new keys for the processes of the lost machine."""
    create_directory(new, 0o700)
    copy_public_keys(config.keys, new / "keys")
    reserves = tuple(server for server in machine.servers if server.reserve)
    owners = machine_principals(machine._replace(servers=reserves), config)
    create_machine_keys(new / "keys", owners, AllowList(config.keys))
    # Last, because aulario.toml marks it as complete.
    print_notes(copy_settings(config, directory.absolute(), machine, new))
    if len(list_machines(config)) == 1:
        remove_file(new / MACHINE_FILE)


def _save_program_ids(data: Path, new_config: ClusterConfig, machine: ClusterMachine) -> None:
    """Give the new faculties the program ids in a log, unless another server's log had more."""
    program_ids = read_program_ids(data)
    for lost_faculty in machine.faculties:
        faculty_data = new_config.faculty(lost_faculty.id).data
        ids = program_ids.get(lost_faculty.id, {})
        if not faculty_data.exists() or len(ids) > len(program_registry.load(faculty_data)):
            create_program_registry(faculty_data, ids)


def _allow_replacement_key(keys: Path, public_keys: PublicKeys) -> None:
    """Add a replacement key to the allow-list, and revoke the lost machine's key.

    Program keys are not revoked, because programs on other machines may share the principal.
    """
    for old_fingerprint in allow_key(keys, public_keys):
        if public_keys.principal.kind != "program":
            revoke_keys(keys, public_keys.principal, old_fingerprint)
