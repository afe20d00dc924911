"""Create, check and rebuild a cluster's data directories: the servers' logs and the witness's membership record.

That record, the register, names the primary and the servers in sync. An incarnation is a random id that identifies one
data directory of a server.
"""

import secrets
import shutil
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from shlex import quote
from typing import Final, NamedTuple

from es.atomic_files import create_directory
from es.durable_files import flush_directory
from es.errors import EsError, LogDamaged, LogError, LogMissing, WrongCluster
from es.log.base import LogWrite, NodeIdentity
from es.log.directory_lock import DirectoryLock
from es.log.lmdb_log import LmdbLog
from es.log.verify import verify_in_child
from es.replication.messages import ENGINE, Member, RebuildChallenge, Register, pack, unpack_challenge, unpack_register
from es.replication.messages import sorted_members as in_sync
from es.replication.metadata_keys import CHALLENGE, PROPOSED, REGISTER
from es.replication.rebuild import (
    KnownRegisters,
    members_to_consult,
    newest_known_register,
    read_known_registers,
    rebuild_register,
)
from nodes.config.cluster import ClusterConfig, ConfigError, ServerConfig
from nodes.process.logs import READING, logger
from nodes.replication import witness_state_file
from nodes.replication.witness_advice import witness_remedy

REGISTER_FILE = "register"
BOOTSTRAP_FILE = "bootstrap"
"""A file that allows a witness to start without a register, and to ask the servers for one.

It is empty in a new cluster (R18), and has the challenge of a replacement witness (R19).
"""
KNOWN = "known"
"""The witness's subdirectory for membership records saved from servers on other machines, used to rebuild its own."""
FIRST_EPOCH = 1

REBUILD_CONDITION: Final = (
    "nothing was changed; this log may be the only copy, so keep it unless aulario status shows another server up "
    "and in sync; in that case, to rebuild it from that server"
)
"""The start of all advice to replace a log. It states the precondition of docs/operate/troubleshooting.md."""


class RegisterMissing(EsError):
    """The witness's membership record (register) is missing but the servers have data, so the primary is unknown."""

    code = "REGISTER_MISSING"


class RegistersDiffer(EsError):
    """Two servers store different membership records (registers) for one epoch.

    This means that a witness restored from an old copy granted the epoch twice.
    """

    code = "REGISTERS_DIFFER"


def register_path(witness_data: Path) -> Path:
    """Return the path of the membership record (register) in a witness's data directory."""
    return witness_data / REGISTER_FILE


def create_data_directories(config: ClusterConfig, *, leaves_unusable: bool = False) -> None:
    """Create the missing data directories of a cluster. A second call changes nothing.

    A missing log is created with a new random disk id (incarnation), so that the cluster does not mistake it for the
    log that was lost. The witness's membership record is created only while every log is empty. It starts at epoch 1,
    with the preferred server as primary and all servers in sync.

    A damaged log is skipped, and its server reports the damage when it starts. If `leaves_unusable` is set and the
    membership record exists, a log that belongs to another server, or cannot be opened or created, is skipped too.

    Raises WrongCluster, RegisterMissing, or errors of the log and the file system.
    """
    path = register_path(config.witness.data)
    if may_bootstrap(config.witness.data):
        return  # the servers are on other machines, and logs created here would not be theirs
    has_register = config.engine is not None or path.exists()
    left_to_server = (LogError, OSError) if leaves_unusable and has_register else ()
    members: list[Member | None] = []
    for server in config.servers:
        try:
            members.append(_ensure_empty_log(config, server))
        except left_to_server:
            members.append(None)
    if config.engine is not None or _stored_register(config, path) is not None:
        return
    if None in members:
        raise RegisterMissing(f"{path} is missing, but the servers have a history: {witness_remedy(config)}")
    witness_state_file.create(path, _first_register(config, [member for member in members if member]).pack())


def initialise_server(config: ClusterConfig, server: ServerConfig) -> None:
    """Create only this server's log, if it is missing; the other data directories may be on other machines.

    Raises WrongCluster, or errors of the log and the file system.
    """
    _ensure_empty_log(config, server)


def initialise_witness(config: ClusterConfig, generation: int | None) -> None:
    """Create only the witness's directory, without a register; the servers may be on other machines.

    The witness creates the register once every server has answered that it never adopted one (replication rule R18).
    With a `generation`, it replaces an earlier witness, and rebuilds the register from the servers' answers (R19).
    Raises OSError or LogWriteFailed.
    """
    data = config.witness.data
    create_directory(data, 0o700)
    if register_path(data).exists():
        return
    if generation is None:
        (data / BOOTSTRAP_FILE).touch(mode=0o600)
        flush_directory(data)
    else:
        challenge = RebuildChallenge(config.cluster_id, generation, witness_id=secrets.token_hex(16))
        witness_state_file.save(data / BOOTSTRAP_FILE, pack(challenge))


def load_rebuild_challenge(config: ClusterConfig) -> RebuildChallenge | None:
    """Return the challenge of a replacement witness, or None in a new cluster. Raises LogDamaged or WrongCluster."""
    path = config.witness.data / BOOTSTRAP_FILE
    record = witness_state_file.load(path) if path.stat().st_size else None
    if record is None:
        return None
    challenge = unpack_challenge(record)
    _check_cluster(path, challenge.cluster_id, config.cluster_id)
    return challenge


def may_bootstrap(witness_data: Path) -> bool:
    """Return whether `initialise_witness` created this directory, and the witness has not stored a register since."""
    return (witness_data / BOOTSTRAP_FILE).exists() and not register_path(witness_data).exists()


def restore_register(config: ClusterConfig, server: ServerConfig) -> None:
    """Create the witness's membership record (register) after one server's log has been restored from a backup.

    The register names only this server, in a later epoch than the log's. Raises errors of the log and the file system.
    """
    log = LmdbLog.open(server.data, readonly=True)
    try:
        member = Member(server.name, log.identity.incarnation)
        epoch = log.head().epoch + 1
    finally:
        log.close()
    register = Register(config.cluster_id, epoch, member, (member,), witness_generation=1)
    witness_state_file.create(register_path(config.witness.data), register.pack())


def open_log(config: ClusterConfig, server: ServerConfig, from_seq: int = 1) -> LmdbLog:
    """Verify a server's log starting at event `from_seq`, then open it.

    Raises LogDamaged, LogMissing, LogInUse, WrongCluster or PermissionError, each with a one-line message.
    """
    try:
        verify_in_child(server.data, from_seq, on_progress=lambda seq: logger().info(READING, seq=seq))
    except LogDamaged as damage:
        raise with_rebuild_advice(damage, server) from None
    log = LmdbLog.open(server.data)
    identity = log.identity
    if (identity.cluster_id, identity.node) != (config.cluster_id, server.name):
        log.close()
        raise WrongCluster(
            f"{server.data} belongs to server {identity.node!r} of cluster {identity.cluster_id!r}, "
            f"not to {server.name!r} of {config.cluster_id!r}"
        )
    if config.engine is None and is_external_log_copy(log):
        log.close()
        reason = (
            f"is missing, but {server.data} is a copy of a log kept in NATS JetStream; restore the [engine] section"
        )
        raise ConfigError("engine", reason)
    return log


def is_external_log_copy(log: LmdbLog) -> bool:
    """Return whether this log is a local copy of one kept in an external system, such as NATS JetStream."""
    register = log.record(REGISTER)
    return register is not None and ENGINE in unpack_register(register).in_sync


def with_rebuild_advice(damage: LogDamaged, server: ServerConfig) -> LogDamaged:
    """Return the error with instructions for rebuilding the server's log appended."""
    return LogDamaged(
        f"{damage}; {REBUILD_CONDITION}, run "
        f"`aulario server {server.name} --rebuild --dir {quote(str(server.data.parent))}`"
    )


def lost_log_advice(server: ServerConfig) -> str:
    """Return instructions for recovering a server whose log was deleted, moved or replaced."""
    location = f"--dir {quote(str(server.data.parent))}"
    return (
        f"put the original back or, if another server is in sync, move any remains of {server.data} away and run "
        f"`aulario init --only {server.name} {location}`; then run `aulario server {server.name} {location}`"
    )


def rebuild(config: ClusterConfig, server: ServerConfig) -> Path | None:
    """Move a server's damaged log aside, create an empty one for a peer to fill, and return the old log's new path.

    If the log is intact, change nothing and return None. The new log gets a new id (incarnation), so the server cannot
    lead until it is in sync; events that only the damaged log held are therefore never dropped silently.

    Raises LogInUse if the server is running, LogMissing if there is no log, or OSError.
    """
    try:
        verify_in_child(server.data)
    except LogDamaged:
        lock = DirectoryLock(server.data)
        backup_path = server.data.with_name(f"{server.data.name}.damaged-{secrets.token_hex(4)}")
        try:
            server.data.rename(backup_path)
        finally:
            lock.release()
        _ensure_empty_log(config, server)
        return backup_path
    return None


class RegisterRebuildResult(NamedTuple):
    """The result of `rebuild_witness`.

    `is_new_register` is true if a new membership record (register) was written. `absent_servers` names the servers that
    have no directory on this machine, whose registers could not be consulted.
    """

    is_new_register: bool
    absent_servers: tuple[str, ...]


def export_registers(server: ServerConfig, witness_data: Path) -> None:
    """Export a stopped server's membership records (registers), so that another machine can run `rebuild_witness`.

    They are written to `witness_data`. Raises LogInUse, LogMissing, LogDamaged, LogWriteFailed or OSError.
    """
    path = witness_data / KNOWN / server.name
    log = LmdbLog.open(server.data)
    try:
        if path.exists():
            shutil.rmtree(path)
        copy = LmdbLog.create(path, log.identity)
        records = ((name, log.record(name)) for name in (REGISTER, PROPOSED, CHALLENGE))
        copy.write(LogWrite(records=[(name, record) for name, record in records if record is not None]))
        copy.close()
    finally:
        log.close()


def exported_register_servers(witness_data: Path) -> list[str]:
    """Return the names of the servers whose membership records `export_registers` has saved."""
    return sorted(path.name for path in (witness_data / KNOWN).iterdir())


def rebuild_witness(config: ClusterConfig) -> RegisterRebuildResult:
    """Rebuild the witness's membership record (register) from the servers' copies.

    This is needed if it is missing, damaged or older than theirs (replication rule R10).

    An existing register is moved aside, or left unchanged if it is the newest one available. Every server that may have
    changed the newest register must be stopped, and either its unmodified data directory or its output of
    `export_registers` must be on this machine.

    Raises LogInUse, LogMissing, LogDamaged, WrongCluster, RegisterMissing, RegistersDiffer or OSError.
    """
    copies = [entry for server in config.servers for entry in _register_copies_of(config, server)]
    local_knowledge = {member: known for member, known, _ in copies}
    # A server that has answered a replacement witness ignores every register of a lower generation (R19).
    answered_generation = max((generation for _, _, generation in copies), default=0)
    local_servers = {member.node for member in local_knowledge}
    absent = tuple(server.name for server in config.servers if server.name not in local_servers)
    create_directory(config.witness.data, 0o700)
    lock = DirectoryLock(config.witness.data)
    try:
        path = register_path(config.witness.data)
        try:
            stored_register = _stored_register(config, path)
        except LogDamaged:
            stored_register = None
        newest = newest_known_register(local_knowledge.values())
        if (
            stored_register is not None
            and stored_register.witness_generation >= answered_generation
            and (newest is None or stored_register.epoch > newest.epoch or stored_register == newest)
        ):
            _delete_exported_registers(config)
            return RegisterRebuildResult(False, absent)
        if newest is None:
            raise RegisterMissing(
                "cannot determine the last primary: no server on this machine has the witness's membership record"
            )
        for member in members_to_consult(local_knowledge.values()) - local_knowledge.keys():
            raise RegisterMissing(
                f"the last primary may be known only by server {member.node} as of epoch {newest.epoch}: copy its "
                f"data directory (incarnation {member.incarnation}) to this machine; if it is lost, run "
                "`aulario backup --final` on a remaining server, and restore that backup"
            )
        registers = (stored_register, *(log_knowledge.register for log_knowledge in local_knowledge.values()))
        register = _register_from_copies([candidate for candidate in registers if candidate is not None])
        register = register._replace(witness_generation=max(register.witness_generation, answered_generation + 1))
        if path.exists():
            path.rename(path.with_name(f"{REGISTER_FILE}.aside-{secrets.token_hex(4)}"))
        witness_state_file.create(path, register.pack())
        _delete_exported_registers(config)
        return RegisterRebuildResult(True, absent)
    finally:
        lock.release()


def _delete_exported_registers(config: ClusterConfig) -> None:
    """Delete the membership records saved by `export_registers`, so that a later rebuild cannot use outdated ones."""
    shutil.rmtree(config.witness.data / KNOWN, ignore_errors=True)
    flush_directory(config.witness.data)


def _register_copies_of(config: ClusterConfig, server: ServerConfig) -> Iterator[tuple[Member, KnownRegisters, int]]:
    """Yield the server's identity, its registers and the last generation it answered, if they are on this machine."""
    saved_path = config.witness.data / KNOWN / server.name
    try:
        log = LmdbLog.open(saved_path if saved_path.exists() else server.data)
    except LogMissing:
        return
    try:
        identity = log.identity
        challenge = log.record(CHALLENGE)
        member, known = read_known_registers(log)
    finally:
        log.close()
    _check_owner(config, server, identity)
    yield member, known, 0 if challenge is None else unpack_challenge(challenge).generation


def _stored_register(config: ClusterConfig, path: Path) -> Register | None:
    """Return the witness's membership record, or None if there is none. Raises LogDamaged or WrongCluster."""
    record = witness_state_file.load(path)
    if record is None:
        return None
    register = unpack_register(record)
    _check_cluster(path, register.cluster_id, config.cluster_id)
    return register


def _register_from_copies(registers: Collection[Register]) -> Register:
    try:
        return rebuild_register(registers)
    except ValueError as error:
        raise RegistersDiffer(f"{error}: keep every data directory as it is, and compare the logs") from None


def _ensure_empty_log(config: ClusterConfig, server: ServerConfig) -> Member | None:
    """Create the server's log if it is missing. Return its identity, or None if it has events or is damaged."""
    try:
        log = LmdbLog.open(server.data, readonly=True)
    except LogMissing:
        log = LmdbLog.create(server.data, NodeIdentity(config.cluster_id, server.name, secrets.token_hex(8)))
    except LogDamaged:
        return None
    try:
        identity = log.identity
        has_history = log.head().seq > 0 or log.record(REGISTER) is not None
    finally:
        log.close()
    _check_owner(config, server, identity)
    return None if has_history else Member(identity.node, identity.incarnation)


def _check_owner(config: ClusterConfig, server: ServerConfig, identity: NodeIdentity) -> None:
    _check_cluster(server.data, identity.cluster_id, config.cluster_id)
    if identity.node != server.name:
        raise WrongCluster(f"{server.data} belongs to server {identity.node!r}, not to {server.name!r}")


def _check_cluster(path: Path, found_id: str, expected_id: str) -> None:
    if found_id != expected_id:
        raise WrongCluster(f"{path} belongs to cluster {found_id!r}, not to {expected_id!r}")


def _first_register(config: ClusterConfig, members: Sequence[Member]) -> Register:
    primary = next(member for member in members if member.node == config.preferred)
    return Register(config.cluster_id, FIRST_EPOCH, primary, in_sync(*members), witness_generation=1)
