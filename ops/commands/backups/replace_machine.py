"""`aulario replace-machine` and `accept-machine`: give a new machine its own keys, and revoke the old ones.

The keys file has the format of a bundle. It holds `replacement.json` and the new public keys, and no secret.
"""

from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import click
import msgspec

from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.config.web_interfaces import web_interface, web_interfaces
from nodes.keys.allow_list import PROCESS_KINDS, AllowList
from nodes.keys.key_management import LOCAL
from nodes.keys.machine_keys import create_machine_keys, recorded_fingerprints, replace_machine_keys
from nodes.keys.public_keys import PublicKeys, add_to_allow_list
from nodes.keys.secret_keys import stored_secrets
from nodes.replication.status_client import fetch_status
from ops.cluster.grants.store import COMPROMISED, GrantStore
from ops.cluster.machines import bundle
from ops.cluster.machines.bundle_contents import add_program_ids, copy_public_keys, copy_settings, machine_principals
from ops.cluster.session_key import (
    SESSION_KEY_FILE,
    SESSION_KEY_OWNER,
    SessionKey,
    generate_session_key,
    read_session_key,
)
from ops.cluster.status_polling import Plain, connected_processes, fetch_cluster_status, process_label
from ops.commands.cluster.grants import open_grant_store, warn_if_not_replicated
from ops.commands.terminal.options import FILE_THERE, directory_option
from ops.commands.terminal.output import print_notes
from ops.commands.terminal.wrapping import echo
from ops.config.application_lookup import principal_kinds
from ops.config.certificate import load_certificate
from ops.config.directory import load_next_start_config
from ops.config.local_servers import is_local_host
from ops.config.machines import ClusterMachine, find_machine, list_machines
from ops.config.web_address import is_reserve_machine
from ops.errors import REFUSED, USAGE, OperationError
from ops.log.program_ids import read_program_ids
from ops.log.reader import local_log_directories
from ops.text.formatting import format_count

REPLACEMENT_FILE: Final = "replacement.json"
_RESTORE_ADVICE: Final = "run `aulario backup --final` here, and restore that backup to all machines"


class Replacement(msgspec.Struct):
    """The machine that was replaced, and the fingerprints of its former keys."""

    cluster_id: str
    machine: str
    revoked: list[str]


@click.command("replace-machine")
@click.argument("name")
@directory_option
@click.option("--compromised", is_flag=True, help="Also revoke that machine's links, tokens, feeds and session key.")
def replace_machine(name: str, directory: Path, compromised: bool) -> None:
    """Write NAME.bundle for a machine that replaces NAME (a, b, … or witness), at the same address.

    Run this on a surviving server's machine; the cluster keeps serving. The bundle has new keys, and the old machine's
    keys are revoked here. To do the same on each other machine, pass NAME.keys to aulario accept-machine.
    To replace the witness's machine, the servers on the other machines must be running, and the reserve must not be
    in sync.

    \b
    Examples:
      aulario replace-machine b --dir cluster
      aulario replace-machine witness --dir cluster
    """
    directory = directory.absolute()
    config = load_next_start_config(directory)
    machine = find_machine(config, name)
    local_logs = local_log_directories(config)
    _require_secrets_of_pages(config)
    _check_replaceable(config, machine, compromised=compromised)
    generation = _next_witness_generation(config, machine) if machine.has_witness else None
    program_ids = read_program_ids(local_logs[0]) if machine.faculties else {}
    unrecorded_keys = _find_unrecorded_keys(config)
    also_revoke = []
    if config.servers[0] in machine.servers and not recorded_fingerprints(config.keys, name):
        # Clusters installed without bundles kept the default users' keys on the first machine.
        also_revoke = [key.fingerprint for key in unrecorded_keys if key.principal in LOCAL]
    exposed_session_key = read_session_key(directory) if compromised and machine.has_web_interface else None
    new_session_key = generate_session_key()

    bundle_path = Path(f"{name}{bundle.SUFFIX}")
    keys_path = Path(f"{name}.keys")
    with TemporaryDirectory() as contents_name, TemporaryDirectory() as announcement_name:
        contents = Path(contents_name)
        announcement = Path(announcement_name)
        keys = contents / bundle.KEYS
        copy_public_keys(config.keys, keys)
        new_keys = create_machine_keys(keys, machine_principals(machine, config), AllowList(keys))
        revoked = [key.fingerprint for key in replace_machine_keys(keys, name, new_keys, also_revoke)]
        print_notes(copy_settings(config, directory, machine, contents / bundle.CLUSTER))
        if exposed_session_key is not None:
            new_session_key.save(contents / bundle.CLUSTER)
        add_program_ids(contents, machine, program_ids)
        if generation is not None:
            (contents / bundle.GENERATION).write_text(f"{generation}\n", encoding="utf-8")
        bundle.pack_bundle(contents, bundle_path, config)

        for key in new_keys:
            add_to_allow_list(announcement, key)
        (announcement / REPLACEMENT_FILE).write_bytes(
            msgspec.json.encode(Replacement(config.cluster_id, name, revoked))
        )
        bundle.pack_bundle(announcement, keys_path)
    _apply_key_replacement(config, name, new_keys, revoked)
    store = open_grant_store(config, directory)
    _list_or_revoke_grants(store, name, compromised=compromised)
    if compromised and machine.has_web_interface and store.log.directory.people:
        echo("warning: the old machine could change people's roles; review `aulario people list`", err=True)
    if exposed_session_key is not None:
        new_session_key.save(directory)
        _revoke_session_key(config, store, exposed_session_key)
    _warn_of_certificate(config, machine, compromised=compromised)

    if other_owners := sorted({str(key.principal) for key in unrecorded_keys if key.fingerprint not in revoked}):
        echo(f"still allowed; revoke any whose secret was on the old machine: {', '.join(other_owners)}")
    for other in list_machines(config):
        if other != machine and not is_local_host(other.host):
            echo(
                f"next: copy {keys_path} to {other.host}, and run `aulario accept-machine {keys_path}` there", err=True
            )
    echo(f"next: copy {bundle_path} to the new {machine.host}, and run `aulario join {bundle_path}` there", err=True)


@click.command("accept-machine")
@click.argument("path", metavar="KEYS", type=FILE_THERE)
@directory_option
def accept_machine(path: Path, directory: Path) -> None:
    """Allow the keys of a replacement machine on this machine, and revoke those of the old one.

    KEYS is the file that aulario replace-machine wrote. Running processes notice the change by themselves.

    \b
    Example:
      aulario accept-machine b.keys --dir cluster
    """
    config = load_next_start_config(directory.absolute())
    with TemporaryDirectory() as temporary:
        contents = Path(temporary)
        bundle.unpack_bundle(path, contents)
        if (contents / bundle.RESERVE_CLUSTER).exists():
            raise OperationError(f"{path} has the key of a new reserve; pass it to `aulario add-reserve`", USAGE)
        if not (contents / REPLACEMENT_FILE).exists():
            raise OperationError(f"{path} is a machine's bundle; pass the .keys file that was written with it", USAGE)
        replacement = msgspec.json.decode((contents / REPLACEMENT_FILE).read_bytes(), type=Replacement)
        new_keys = AllowList.load_trusted(contents).all()

    if replacement.cluster_id != config.cluster_id:
        raise OperationError(f"{path} is for cluster {replacement.cluster_id}, not {config.cluster_id}", REFUSED)
    find_machine(config, replacement.machine)
    allow_list = AllowList(config.keys)
    for key in new_keys:
        current = allow_list.newest(key.principal)
        if key.principal.kind in PROCESS_KINDS and current is not None and current.created > key.created:
            raise OperationError(f"{path} is outdated: {key.principal} has a newer key; use the latest file", REFUSED)
    _apply_key_replacement(config, replacement.machine, new_keys, replacement.revoked)


def _apply_key_replacement(
    config: ClusterConfig, name: str, new_keys: Sequence[PublicKeys], also_revoke: Sequence[str]
) -> None:
    revoked_keys = replace_machine_keys(config.keys, name, new_keys, also_revoke)
    click.echo(f"machine {name}: allowed {format_count(len(new_keys), 'new key')}, revoked {len(revoked_keys)}")
    for key in new_keys:
        if key.signing is not None:
            click.echo(f"new key: {key.principal} {key.fingerprint}")


def _list_or_revoke_grants(store: GrantStore, name: str, *, compromised: bool) -> None:
    """List the links, tokens and feeds that were created on a machine, and revoke them if it was compromised."""
    grants = store.grants_created_on_machine(name)
    if not grants:
        return
    if compromised:
        warn_if_not_replicated(store, store.revoke(grants, reason=COMPROMISED), "the revocation applies")
        click.echo(f"revoked, because they were created on machine {name}:")
    else:
        click.echo(f"created on machine {name}, and still valid unless you repeat this with --compromised:")
    for grant in grants:
        click.echo(f"  {grant.describe()}")


def _revoke_session_key(config: ClusterConfig, store: GrantStore, key: SessionKey) -> None:
    warn_if_not_replicated(store, store.revoke_keys(SESSION_KEY_OWNER, [key.fingerprint]), "the session key is revoked")
    click.echo(f"revoked and replaced the session key {key.fingerprint}, so its users must sign in again")
    remedy = "replace it at the provider, and on every server's machine"
    echo(f"warning: the old machine has the client secret of [web.oidc]; {remedy}", err=True)
    if len(web_interfaces(config)) > 2:
        echo(f"next: copy {SESSION_KEY_FILE} to the machines of the other surviving servers", err=True)


def _warn_of_certificate(config: ClusterConfig, machine: ClusterMachine, *, compromised: bool) -> None:
    """Warn if the new machine needs another certificate. A certificate must not delay the replacement of a server."""
    if config.web.certificate is None or config.web.key is None or not machine.has_web_interface:
        return
    if compromised:
        echo("warning: the old machine has the certificate's key; have it revoked, and renew with a new key", err=True)
    try:
        load_certificate(config.web.certificate, config.web.key, web_interface(config, machine.servers[0]).https_host)
    except ConfigError as error:
        echo(f"warning: the new web interface cannot start with this machine's certificate: {error}", err=True)


def _require_secrets_of_pages(config: ClusterConfig) -> None:
    """Raise OperationError on the reserve's machine, which cannot give a new web interface its secrets."""
    if is_reserve_machine(config):
        raise OperationError(
            "the reserve's machine lacks the secrets for a bundle; run this command on another server's machine or, "
            f"if none remains, {_RESTORE_ADVICE}",
            REFUSED,
        )


def _check_replaceable(config: ClusterConfig, machine: ClusterMachine, *, compromised: bool) -> None:
    if is_local_host(machine.host) and any(server.data.exists() for server in machine.servers):
        raise OperationError(f"this is machine {machine.name}; run this command on another server's machine", REFUSED)
    if machine.has_witness and machine.regular_servers:
        raise OperationError(
            f"machine {machine.name} also has the witness, whose rebuild needs that server's data; {_RESTORE_ADVICE}",
            REFUSED,
        )

    status = fetch_cluster_status(config)
    connected = connected_processes(status)  # its HTTP port may be closed to this machine
    running_error = f"machine {machine.name} is still running; stop it first, or pass --compromised"
    names = {server.name for server in machine.servers}
    servers = [server for server in status["servers"] if server["name"] in names]
    has_running_server = any(server["alive"] or process_label(server) in connected for server in servers)
    if machine.has_witness:
        if (status["witness"]["alive"] or "witness" in connected or has_running_server) and not compromised:
            raise OperationError(running_error, REFUSED)
        _require_resting_reserve(status["servers"], machine)
        return

    in_sync = status.get("witness", {}).get("in_sync")
    if in_sync and set(in_sync) <= names:
        raise OperationError(
            f"only machine {machine.name} has the newest events, so no other server can take over; "
            f"repair it, or, to accept their loss, {_RESTORE_ADVICE}",
            REFUSED,
        )
    if not has_running_server:
        return
    if not compromised:
        raise OperationError(running_error, REFUSED)
    # A primary whose keys are revoked here would remove this server from the in-sync set and so prevent a failover.
    if not any(server["active"] for server in status["servers"] if server not in servers):
        raise OperationError(
            f"machine {machine.name} may still be the primary; switch it off, or run `aulario switchover` there",
            REFUSED,
        )


def _require_resting_reserve(servers: Sequence[Plain], machine: ClusterMachine) -> None:
    """Raise OperationError if the machine's reserve is in sync, because its disk may have a newer register (R10)."""
    in_sync = max(servers, key=lambda server: server["epoch"] or 0)["in_sync"] or ()
    if any(server.name in in_sync for server in machine.servers):
        raise OperationError(
            f"the reserve is in sync ({', '.join(in_sync)}), so a new witness would need its data; if machine "
            f"{machine.name} can run, start it and run `aulario status --wait` first; otherwise run "
            "`aulario backup --final` on the machine of an in-sync server, and restore that backup to all machines",
            REFUSED,
        )


def _next_witness_generation(config: ClusterConfig, machine: ClusterMachine) -> int:
    """Return a generation above any that a server knows. Raise OperationError if the witness cannot be replaced now."""
    statuses = []
    for server in config.servers:
        if server in machine.servers:
            continue
        status = fetch_status(server.http) or {}
        if (status.get("cluster_id"), status.get("name")) != (config.cluster_id, server.name):
            raise OperationError(
                f"could not get the status of server {server.name} at {server.http}; start it, or if it is lost, "
                "see `aulario status`; if that port is closed to this machine, see `aulario replace-witness --help`",
                REFUSED,
            )
        statuses.append(status)

    in_sync = max(statuses, key=lambda status: status["epoch"])["in_sync"]
    if not in_sync:
        raise OperationError("the cluster has never started; join the witness with its original bundle", REFUSED)
    # The new faculties take their program ids from this machine's log, and must not give a used id to another program.
    if not any(config.server(name).data.exists() for name in in_sync):
        raise OperationError(f"this machine's server is not in sync; run this command on machine {in_sync[0]}", REFUSED)
    return 1 + max(int(status["witness_generation"]) for status in statuses)


def _find_unrecorded_keys(config: ClusterConfig) -> list[PublicKeys]:
    """Return the allowed keys of people and programs that came from no bundle, and whose secrets are not here."""
    known = recorded_fingerprints(config.keys)
    for secret in stored_secrets(config.keys, principal_kinds(config)):
        if secret.public is not None:
            known.add(secret.public.fingerprint)
    allowed_keys = AllowList(config.keys).all()
    return [key for key in allowed_keys if key.fingerprint not in known and key.principal.kind not in PROCESS_KINDS]
