"""`aulario replace-witness`: prepare the cluster directory for a machine that replaces the witness's machine."""

from __future__ import annotations

import shutil
from pathlib import Path

import click

from es.log.directory_lock import holder_of
from nodes.config.cluster import ClusterConfig
from nodes.keys.key_management import allow_key, make_keys, revoke_keys
from nodes.keys.principals import WITNESS
from nodes.keys.public_keys import PublicKeys
from nodes.keys.secret_keys import stored_secrets
from nodes.rooms import principals
from ops.config.application_lookup import kinds_of
from ops.config.directory import config_path, next_config
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import directory_option
from ops.terminal.wrapping import echo


@click.command("replace-witness")
@click.argument("new", type=click.Path(file_okay=False, path_type=Path))
@click.option("--witness-only", is_flag=True, help="Keep the faculties' keys, because they ran on another machine.")
@directory_option
def replace_witness(new: Path, witness_only: bool, directory: Path) -> None:
    """Create NEW, the cluster directory for a machine that replaces the lost witness and faculty machine.

    Stop all servers first. Run this on each server's machine in turn, copying NEW from one to the next and finally to
    the new machine. The first run creates new keys for the lost machine's processes, and every run allows them.

    \b
    Example:
      aulario replace-witness new --dir cluster
    """
    from nodes.replication.datadir import known_servers, save_known

    config = next_config(directory)
    local_servers = [server for server in config.servers if server.data.exists()]
    if not local_servers:
        raise CommandExit(f"no server data found in {directory.absolute()}: run this on a server's machine", REFUSED)
    for server in local_servers:
        if (pid := holder_of(server.data)) is not None:
            raise CommandExit(f"server {server.name} is running as process {pid}; stop all servers first", REFUSED)
    if not config_path(new).exists():
        _create_directory(new, config, directory, witness_only=witness_only)
    witness = next_config(new.absolute()).witness
    for server in local_servers:
        save_known(server, witness.data)
    for stored_secret in stored_secrets(new / "keys", kinds_of(config)):
        if stored_secret.public is not None:
            _allow(config.keys, stored_secret.public)
    known_names = known_servers(witness.data)
    missing_servers = [server.name for server in config.servers if server.name not in known_names]
    server_names = ", ".join(f"server {name}" for name in known_names)
    echo(f"{new}: saved the state of {server_names}")
    if missing_servers:
        echo(f"next: copy {new} to the machine of server {missing_servers[0]}, and run this command there")
    else:
        echo(f"next: make {new} the cluster directory of the new machine, and run `aulario witness --rebuild` there")


def _create_directory(new: Path, config: ClusterConfig, directory: Path, *, witness_only: bool) -> None:
    """Create the new cluster directory, with new keys for the processes of the lost machine."""
    new.mkdir(mode=0o700, parents=True, exist_ok=True)
    shutil.copytree(config.keys, new / "keys", ignore=shutil.ignore_patterns("secret", "public"), dirs_exist_ok=True)
    lost_principals = [WITNESS]
    for faculty in () if witness_only else config.faculties:
        (new / faculty.data.name).mkdir(mode=0o700, exist_ok=True)
        lost_principals += principals.faculty(faculty.id), principals.program(faculty.id)
    for owner in lost_principals:
        _allow(new / "keys", make_keys(new / "keys", owner, let_in=True))
    shutil.copy(config_path(directory), new)  # last, because this file marks the directory as complete


def _allow(keys: Path, public_keys: PublicKeys) -> None:
    """Add a replacement key to the allow-list, and revoke the lost machine's key.

    Program keys are not revoked, because programs on other machines may share the principal.
    """
    for old_fingerprint in allow_key(keys, public_keys):
        if public_keys.principal.kind != "program":
            revoke_keys(keys, public_keys.principal, old_fingerprint)
