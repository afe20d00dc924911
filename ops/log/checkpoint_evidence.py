"""Collect the signed checkpoints for a log: its own, those stored on peer nodes, and those that a user saved."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from es.log.signed_checkpoint import SignedCheckpoint, is_signed_by
from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.allow_list import AllowList
from nodes.keys.public_keys import PublicKeys, allowed_directory, load_public_key
from nodes.replication.signed_checkpoints.files import (
    HEADS_BYTES_MAX,
    HEADS_DIRECTORY,
    HISTORY_BYTES_MAX,
    RECORD_BYTES_MAX,
    CheckpointFileContents,
    history_path,
    read,
)
from ops.log.backup_directory import SIGNERS, find_backup_of_log
from ops.log.checkpoint_text import SavedCheckpoint, is_forged, read_saved_checkpoints
from ops.log.reader import server_of_data_dir

BESIDE = "beside it"
NODES_MAX = 64
"""The maximum number of files read from one `heads` directory. A cluster has far fewer servers."""


@dataclass(slots=True)
class CheckpointEvidence:
    """The checkpoints and public keys found for a log.

    locations          the locations of each checkpoint
    history            the content of the log's own checkpoint file; None if it is missing or unreadable
    is_history_read    False if that file is unreadable
    file_errors        messages about checkpoint files that are corrupt or unreadable
    notes              messages about minor problems, such as locations on other machines
    keys               raw Ed25519 public keys, by server
    saved_checkpoints  checkpoints that a user saved, by file
    """

    locations: dict[SignedCheckpoint, list[str]] = field(default_factory=dict)
    history: CheckpointFileContents | None = None
    is_history_read: bool = True
    file_errors: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    keys: dict[str, list[bytes]] = field(default_factory=dict)
    saved_checkpoints: dict[Path, list[SavedCheckpoint]] = field(default_factory=dict)

    def is_signed_by_known_key(self, signed_checkpoint: SignedCheckpoint) -> bool:
        """Return whether a checkpoint is signed by a known key of its server."""
        return self.find_signing_key(signed_checkpoint) is not None

    def find_signing_key(self, signed_checkpoint: SignedCheckpoint) -> bytes | None:
        """Return the known server key that signed a checkpoint, or None."""
        keys = self.keys.get(signed_checkpoint.checkpoint.node, ())
        return next((key for key in keys if is_signed_by(signed_checkpoint, [key])), None)

    def verified_checkpoints(self) -> Mapping[SignedCheckpoint, Sequence[str]]:
        """Return the checkpoints signed by known keys, with their locations, in sequence order."""
        sorted_items = sorted(self.locations.items(), key=lambda item: item[0].checkpoint.seq)
        return {
            signed_checkpoint: location
            for signed_checkpoint, location in sorted_items
            if self.is_signed_by_known_key(signed_checkpoint)
        }

    def checkpoints_with_unknown_key(self) -> Mapping[SignedCheckpoint, Sequence[str]]:
        """Return the checkpoints not signed by a known key, with their locations. Forged ones are excluded."""
        forged = {
            saved_checkpoint.signed
            for saved_checkpoints in self.saved_checkpoints.values()
            for saved_checkpoint in filter(is_forged, saved_checkpoints)
        }
        return {
            signed_checkpoint: location
            for signed_checkpoint, location in self.locations.items()
            if signed_checkpoint not in forged and not self.is_signed_by_known_key(signed_checkpoint)
        }

    def add(self, signed_checkpoints: Iterable[SignedCheckpoint], location: str) -> None:
        """Record signed checkpoints, and the location `location` in which they were found."""
        for checkpoint in signed_checkpoints:
            locations = self.locations.setdefault(checkpoint, [])
            if location not in locations:
                locations.append(location)


def collect_checkpoint_evidence(
    data: Path, config: ClusterConfig | None, against: Sequence[Path] = (), keys: Sequence[PublicKeys] = ()
) -> CheckpointEvidence:
    """Collect all checkpoints on this machine for the log in `data`.

    Call this before reading the log, which may grow meanwhile. If `data` belongs to a server in `config`, include the
    checkpoints stored on its peers. Signatures are checked against `keys` and the allow-list. Raise OperationError if a
    file in `against` contains no checkpoints.
    """
    collected_evidence = CheckpointEvidence()
    _add_public_keys(collected_evidence, data, config, keys)
    _add_log_checkpoint_file(collected_evidence, data)
    _add_newest_checkpoints(collected_evidence, data, BESIDE)
    if config is not None and (own_server := server_of_data_dir(data, config)) is not None:
        peer_directories = {f"server {server.name}": server.data for server in config.servers if server != own_server}
        if config.engine is None:
            peer_directories["the witness"] = config.witness.data
        for name, directory in peer_directories.items():
            if directory.is_dir():
                _add_newest_checkpoints(collected_evidence, directory, f"kept by {name}")
            else:
                collected_evidence.notes.append(f"the checkpoints kept by {name} are not on this host")
    for path in against:
        collected_evidence.saved_checkpoints[path] = read_saved_checkpoints(path)
        collected_evidence.add(
            [saved_checkpoint.signed for saved_checkpoint in collected_evidence.saved_checkpoints[path]], str(path)
        )
    return collected_evidence


def _add_public_keys(
    collected_evidence: CheckpointEvidence, data: Path, config: ClusterConfig | None, keys: Sequence[PublicKeys]
) -> None:
    """Add the public keys for verifying checkpoints. Allow-list problems become notes if the cluster uses keys."""
    allowed_keys: tuple[PublicKeys, ...] = ()
    if (backup := find_backup_of_log(data)) is not None:
        if not keys:
            allowed_keys = tuple(map(load_public_key, sorted(allowed_directory(backup / SIGNERS).glob("*.toml"))))
        if allowed_keys:
            collected_evidence.notes.append(
                "the servers' public keys were taken from the backup itself; --key uses your own copies"
            )
    elif config is not None:
        allow_list = AllowList(config.keys)
        allowed_keys = allow_list.all()
        collected_evidence.notes.extend(allow_list.problems if config.security == CURVE else ())
    for public_keys in (*keys, *allowed_keys):
        if public_keys.signing is not None:
            collected_evidence.keys.setdefault(public_keys.principal.name, []).append(public_keys.signing)


def _add_log_checkpoint_file(collected_evidence: CheckpointEvidence, data: Path) -> None:
    """Add the log's own checkpoint file.

    An incomplete last record does not count as damage: it may be torn by a power failure, or still being written.
    """
    path = history_path(data)
    try:
        records = collected_evidence.history = read(path, HISTORY_BYTES_MAX)
    except OSError as error:
        collected_evidence.is_history_read = False
        collected_evidence.file_errors.append(_unreadable_file_message(path, error))
        return
    if records is None:
        return
    collected_evidence.add(records.signed, BESIDE)
    if records.torn_offset is None:
        return
    if path.stat().st_size - records.torn_offset < RECORD_BYTES_MAX:
        collected_evidence.notes.append(f"{path} is torn at byte {records.torn_offset}")
    else:
        collected_evidence.file_errors.append(_no_checkpoints_message(path, records.torn_offset))


def _add_newest_checkpoints(collected_evidence: CheckpointEvidence, directory: Path, location: str) -> None:
    """Add each server's newest checkpoints stored in `directory`.

    These files are replaced atomically, so an empty one counts as damaged.
    """
    try:
        paths = sorted(path for path in (directory / HEADS_DIRECTORY).iterdir() if not path.name.startswith("."))
    except FileNotFoundError:
        return
    except OSError as error:
        collected_evidence.file_errors.append(_unreadable_file_message(directory / HEADS_DIRECTORY, error))
        return
    for path in paths[:NODES_MAX]:
        try:
            records = read(path, HEADS_BYTES_MAX)
        except OSError as error:
            collected_evidence.file_errors.append(_unreadable_file_message(path, error))
            continue
        if records is None:
            continue
        collected_evidence.add(records.signed, location)
        if records.torn_offset is not None or not records.signed:
            collected_evidence.file_errors.append(_no_checkpoints_message(path, records.torn_offset))


def _no_checkpoints_message(path: Path, torn: int | None) -> str:
    return f"{path} is empty" if torn is None else f"{path} holds no checkpoints from byte {torn} on"


def _unreadable_file_message(path: Path, error: OSError) -> str:
    return f"{path} cannot be read: {error.strerror}"
