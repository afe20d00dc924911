"""A cluster directory written by a released version, with that version's output for its logs."""

import re
import tarfile
from pathlib import Path
from typing import NamedTuple

from ops.lab.scratch_directory import find_free_base_port

ARCHIVE = Path(__file__).with_name("cluster-format-1.tar.xz")
"""Written by commit fcd682b: log format 1 with all fifteen types of event, `log export` and `allocations --all` of
server a, and the receipts that its clients saved."""

STORED_BASE_PORT = 24_000


class StoredCluster(NamedTuple):
    """The directory, the JSON output of `log export` and `allocations --all`, and the file of client receipts."""

    directory: Path
    export: str
    allocations: str
    answers: Path


def without_display_names(json_lines: str) -> str:
    """Remove the last field of each allocation, which was added after the output was recorded."""
    return re.sub(r', "display_name": "[^"]+"}$', "}", json_lines, flags=re.MULTILINE)


def unpacked(target: Path) -> StoredCluster:
    """Extract a writable copy of the cluster."""
    with tarfile.open(ARCHIVE) as archive:
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)  # preserves the key files' modes
        archive.extractall(target)
    export, allocations = (
        (target / f"plain.{name}.jsonl").read_text(encoding="utf-8") for name in ("export", "allocations")
    )
    return StoredCluster(target / "plain", export, allocations, target / "results.plain.jsonl")


def unpacked_on_free_ports(target: Path) -> StoredCluster:
    """Extract a copy that can run beside other clusters."""
    stored = unpacked(target)
    shift = find_free_base_port() - STORED_BASE_PORT
    file = stored.directory / "aulario.toml"
    ports = re.compile(r"(?:(?<=127\.0\.0\.1:)|(?<=base_port = ))\d+")
    file.write_text(ports.sub(lambda port: str(int(port[0]) + shift), file.read_text(encoding="utf-8")), "utf-8")
    return stored
