"""The file format of a bundle, which holds everything that one machine needs to join a cluster.

A bundle is the line `aulario-bundle FORMAT SHA256`, followed by a ZIP archive that has this checksum:

    cluster/      files for the cluster's directory: `aulario.toml`, `machine`, any room list, and for a web
                  interface any certificate and its key in `tls/`, and any client secret and session key in `oidc/`
    keys/         the cluster's public keys, and this machine's secret keys
    programs/ID   the program ids of a faculty that runs on this machine
    log/          after a restore, the backup's events; only in the bundle of the preferred server
    generation    in the bundle of a replacement witness, the generation of its register (R19); needs format 2

It never has a server's or the witness's data directory, so a bundle that is used twice cannot make an empty machine
look like the original (replication rule R18).
"""

import hashlib
import re
import zipfile
from pathlib import Path
from typing import IO, Final

from es.atomic_files import replace_file
from nodes.config.cluster import ClusterConfig
from ops.errors import INTEGRITY, USAGE, OperationError

FORMAT: Final = 4
SUFFIX: Final = ".bundle"
CLUSTER, KEYS, PROGRAMS, LOG = "cluster", "keys", "programs", "log"
GENERATION: Final = "generation"
RESERVE_CLUSTER: Final = "reserve"
"""The file that marks the keys file of `aulario add-reserve`. It has the cluster's id."""

_HEADER: Final = re.compile(rb"aulario-bundle (\d+) ([0-9a-f]{64})\n")
_HEADER_BYTES_MAX: Final = 100


def pack_bundle(contents: Path, path: Path, config: ClusterConfig | None = None) -> None:
    """Write the files under `contents` to a bundle that only its owner can read. The file is replaced atomically."""
    bundle_format = 1 if config is None else _lowest_format(contents, config)
    with replace_file(path, 0o600) as file:
        archive_offset = file.write(_bundle_header(bundle_format, "0" * 64))
        with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as archive:
            for member in sorted(contents.rglob("*")):
                if member.is_file():
                    archive.write(member, member.relative_to(contents))
        file.seek(archive_offset)
        checksum = _checksum_of_remaining_bytes(file)
        file.seek(0)
        file.write(_bundle_header(bundle_format, checksum))


def unpack_bundle(path: Path, contents: Path) -> None:
    """Extract a bundle into `contents`, readable only by this user. Raise OperationError unless it is intact."""
    with path.open("rb") as file:
        header = _HEADER.fullmatch(file.readline(_HEADER_BYTES_MAX))
        if header is None:
            remedy = "copy the file that `aulario init`, `restore` or `replace-machine` wrote"
            raise OperationError(f"{path} is not a bundle, or its beginning is damaged; {remedy}", INTEGRITY)
        if int(header[1]) > FORMAT:
            raise OperationError(f"{path} was written by a newer version; install that version on this machine", USAGE)
        if _checksum_of_remaining_bytes(file) != header[2].decode():
            raise OperationError(
                f"{path} is damaged or incomplete: its checksum does not match; copy it again", INTEGRITY
            )
        with zipfile.ZipFile(file) as archive:
            archive.extractall(contents)
    for member in contents.rglob("*"):
        member.chmod(0o700 if member.is_dir() else 0o600)


def _lowest_format(contents: Path, config: ClusterConfig) -> int:
    """Return the format of the first release that knows these files and settings, so that older ones refuse them."""
    if config.reserve_name is not None:
        return 4
    if config.web.oidc is not None:
        return 3
    # A release that ignored a generation would start a witness that stays empty.
    if config.web.certificate is not None or (contents / GENERATION).exists():
        return 2
    return 1


def _bundle_header(bundle_format: int, checksum: str) -> bytes:
    return f"aulario-bundle {bundle_format} {checksum}\n".encode()


def _checksum_of_remaining_bytes(file: IO[bytes]) -> str:
    digest = hashlib.sha256()
    while chunk := file.read(1 << 20):
        digest.update(chunk)
    return digest.hexdigest()
