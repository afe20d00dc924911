"""`aulario add-reserve`: give a pair on three machines a reserve beside its witness, while it serves.

The reserve's secret key never leaves its machine. The keys file has the format of a bundle, and holds the public key
and a file `reserve` with the cluster's id.
"""

import os
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import click

from es.replication.reserve import ReserveState
from nodes.config.cluster import SERVERS_MIN, ClusterConfig, ServerConfig, default_min_copies
from nodes.config.digests import process_digests
from nodes.keys.allow_list import AllowList
from nodes.keys.key_management import allow_key, make_keys
from nodes.keys.machine_keys import record_machine_key
from nodes.keys.public_keys import PublicKeys, add_to_allow_list, is_key_revoked
from nodes.keys.secret_keys import has_secret, load_secret
from nodes.replication.datadir import initialise_server
from nodes.rooms import principals
from ops.cluster.machines import bundle
from ops.cluster.status_polling import fetch_cluster_status, process_label
from ops.commands.terminal.options import FILE_THERE, directory_option
from ops.commands.terminal.wrapping import echo
from ops.config.catalog_file import configured_catalog
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.directory import config_path, load_next_start_config
from ops.config.file_edits import edited_settings, save_settings
from ops.config.local_servers import is_local_host
from ops.config.machines import RESERVE, WITNESS, ClusterMachine, list_machines, new_reserve
from ops.errors import REFUSED, UNREACHABLE, USAGE, OperationError

KEYS_FILE: Final = Path(f"{RESERVE}.keys")


@click.command("add-reserve")
@click.argument("path", metavar="[KEYS]", type=FILE_THERE, required=False)
@directory_option
@click.option("--finish", is_flag=True, help="Require two copies, once the reserve has the log.")
def add_reserve(path: Path | None, directory: Path, finish: bool) -> None:
    """Add a reserve server to the witness's machine of a pair, so that every booking is on two disks.

    The cluster keeps serving, and no key is revoked. First run this on the witness's machine, where it creates the
    reserve and writes reserve.keys. Then pass that file to this command on each server's machine. Restart each
    machine's processes after its step, one machine at a time.

    Until the reserve has the log, min_copies stays 1, so a booking can be on one disk. Run this command with
    --finish on every machine, and restart its server, to require two copies. Each step is safe to repeat.

    \b
    Examples:
      aulario add-reserve --dir cluster
      aulario add-reserve reserve.keys --dir cluster
      aulario add-reserve --finish --dir cluster
    """
    if finish and path is not None:
        raise click.UsageError("give either KEYS or --finish")
    cluster_option = pasteable_option("--dir", directory)
    directory = directory.absolute()
    config = load_next_start_config(directory)
    if config_path(directory).stat().st_uid != os.geteuid():  # the cluster could not open the new files
        owner = config_path(directory).owner()
        raise OperationError(f"{config_path(directory)} belongs to another user; run this command as {owner}", REFUSED)
    if finish:
        _require_two_copies(config, directory)
        return

    machine = _find_witness_machine(config)
    _check_step_is_for_this_machine(config, machine, path)
    settings = None
    if config.reserve_name is None:
        reserve = _build_reserve(config, directory, machine)
        config = replace(config, servers=(*config.servers, reserve))
        # With the default of two copies, a restart would stop service until the reserve has the whole log.
        settings = edited_settings(directory, min_copies=config.min_copies, new_server=reserve)
    if path is None:
        _create_reserve(config)
    else:
        _allow_reserve_key(config, path)
    if settings is not None:  # last, so that no process starts with a reserve that lacks its key or log
        save_settings(directory, settings)
    click.echo(f"{config_path(directory)}: reserve at {machine.host}, min_copies = {config.min_copies}")
    _print_next_steps(config, directory, cluster_option, is_reserve_here=path is None)


def _find_witness_machine(config: ClusterConfig) -> ClusterMachine:
    """Return the witness's machine. Raise OperationError unless the cluster is a pair that can have a reserve there."""
    machine = next((machine for machine in list_machines(config) if machine.has_witness), None)
    if machine is None:
        raise OperationError("this cluster keeps its log in NATS, and needs no reserve; see engine.replicas", REFUSED)
    if config.reserve_name not in (None, RESERVE):
        raise OperationError(f"server {config.reserve_name} is already the reserve; see `aulario status`", REFUSED)
    if sum(not server.reserve for server in config.servers) > SERVERS_MIN:
        remedy = "if one shares the witness's machine, set reserve = true in its [[servers]] table"
        raise OperationError(f"this cluster already has {len(config.servers)} servers; {remedy}", REFUSED)
    if machine.regular_servers:
        raise OperationError(
            f"the witness shares a machine with server {machine.regular_servers[0].name}, and a reserve needs a third "
            "machine; restore a backup to three machines with `aulario restore --machine`",
            REFUSED,
        )
    return machine


def _check_step_is_for_this_machine(config: ClusterConfig, machine: ClusterMachine, keys_path: Path | None) -> None:
    is_witness_here = config.witness.data.exists() and is_local_host(machine.host)
    if keys_path is None and not is_witness_here:
        remedy = f"run this command on {machine.host} first, and then here with the {KEYS_FILE} that it writes"
        raise OperationError(f"this is not the witness's machine; {remedy}", REFUSED)
    if keys_path is not None and is_witness_here:  # the reserve would have neither its secret key nor a log
        raise OperationError(f"this is the witness's machine; run this command without {keys_path}", REFUSED)


def _build_reserve(config: ClusterConfig, directory: Path, machine: ClusterMachine) -> ServerConfig:
    reserve = new_reserve(config, directory, machine.host)
    # The status port is unprotected, so it stays on loopback if the operator has moved the witness's there.
    witness_address = config.witness.http.rpartition(":")[0]
    return replace(reserve, http=f"{witness_address}:{reserve.http.rpartition(':')[2]}")


def _create_reserve(config: ClusterConfig) -> None:
    """Create the reserve's key and empty log if they are missing, and write the keys file."""
    configured_catalog(config)  # the witness never read the room list, but a server does not start without it
    owner = principals.server(RESERVE)
    if not has_secret(config.keys, owner):
        make_keys(config.keys, owner, let_in=True)
    key = load_secret(config.keys, owner).public
    _allow_key(config, key)
    initialise_server(config, config.server(RESERVE))
    with TemporaryDirectory() as temporary:
        contents = Path(temporary)
        add_to_allow_list(contents, key)
        (contents / bundle.RESERVE_CLUSTER).write_text(f"{config.cluster_id}\n", encoding="utf-8")
        bundle.pack_bundle(contents, KEYS_FILE, config)


def _allow_reserve_key(config: ClusterConfig, path: Path) -> None:
    with TemporaryDirectory() as temporary:
        contents = Path(temporary)
        bundle.unpack_bundle(path, contents)
        if not (contents / bundle.RESERVE_CLUSTER).exists():
            remedy = f"pass the {KEYS_FILE} that this command wrote on the witness's machine"
            raise OperationError(f"{path} does not have the key of a new reserve; {remedy}", USAGE)
        cluster_id = (contents / bundle.RESERVE_CLUSTER).read_text(encoding="utf-8").strip()
        [key] = AllowList.load_trusted(contents).all()
    if cluster_id != config.cluster_id:
        raise OperationError(f"{path} is for cluster {cluster_id}, not {config.cluster_id}", REFUSED)
    _allow_key(config, key)


def _allow_key(config: ClusterConfig, key: PublicKeys) -> None:
    if is_key_revoked(config.keys, key.fingerprint):
        remedy = f"run `aulario keys rotate {key.principal}` on the witness's machine"
        raise OperationError(f"the reserve's key {key.fingerprint} was revoked; {remedy}", REFUSED)
    allow_key(config.keys, key)
    record_machine_key(config.keys, WITNESS, key)
    click.echo(f"allowed: {key.principal} {key.fingerprint}")


def _print_next_steps(config: ClusterConfig, directory: Path, cluster_option: str, *, is_reserve_here: bool) -> None:
    steps = []
    if is_reserve_here:
        steps.append(f"open the reserve's ports; see `{pasteable_command('config ports', [], cluster_option)}`")
        if (directory / "systemd").exists():
            steps.append(f"write its unit with `{pasteable_command('init', [], '--systemd', cluster_option)}`")
    steps.append("restart this machine's processes, and wait until both other servers are in sync")
    if is_reserve_here:
        steps.append(f"copy {KEYS_FILE} to each server's machine, and run `aulario add-reserve {KEYS_FILE}` there")
    for step in steps:
        echo(f"next: {step}", err=True)
    if config.min_copies == 1:
        remedy = "once every machine has restarted, run `aulario add-reserve --finish` on each"
        echo(f"warning: a booking can still be confirmed on one disk; {remedy}", err=True)


def _require_two_copies(config: ClusterConfig, directory: Path) -> None:
    if config.reserve_name is None:
        remedy = "first run `aulario add-reserve` without --finish, beginning on the witness's machine"
        raise OperationError(f"{config_path(directory)} has no reserve; {remedy}", REFUSED)
    min_copies = max(config.min_copies, default_min_copies(len(config.servers)))
    if config.min_copies < min_copies:
        _check_reserve_is_usable(config)
        save_settings(directory, edited_settings(directory, min_copies=min_copies))
    click.echo(f"{config_path(directory)}: min_copies = {min_copies}")
    echo("next: restart this machine's server, run `aulario status --wait`, and repeat this on each machine", err=True)


def _check_reserve_is_usable(config: ClusterConfig) -> None:
    """Raise OperationError unless the reserve could replace another server at once."""
    status = fetch_cluster_status(config)
    for process in (*status["servers"], status["witness"]):
        label = process_label(process)
        if not process["alive"]:
            raise OperationError(
                f"could not get the status of {label} at {process['http']}; start it or, if that port is closed to "
                "this machine, check the reserve with `aulario status` there, and set min_copies = 2 yourself",
                UNREACHABLE,
            )
        if process["configuration_digests"]["servers"] != process_digests(config)["servers"]:
            command = "aulario add-reserve" if label == WITNESS else f"aulario add-reserve {KEYS_FILE}"
            remedy = f"run `{command}` on its machine, and restart it"
            raise OperationError(f"{label} does not know the reserve yet; {remedy}", REFUSED)
    if any(server["reserve_state"] == ReserveState.LAGGING for server in status["servers"]):
        raise OperationError("the reserve does not have the log yet; run `aulario status --wait` first", REFUSED)
