"""Write, copy and remove settings, keys and similar files, so that each change survives a power cut.

Every function returns only when its change is on disk, so changes become durable in the order of the calls. All raise
`OSError` on failure.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from stat import S_IMODE
from typing import BinaryIO

from es.durable_files import attach_path_to_errors, flush_directory
from es.file_descriptors import open_with_spare_descriptor


@contextmanager
def replace_file(path: Path, mode: int = 0o666, *, single_writer: bool = False) -> Iterator[BinaryIO]:
    """Yield an empty file that atomically replaces `path` if the block succeeds. The umask applies to `mode`.

    With `single_writer`, the temporary file has a fixed name, so the next write removes what a killed process left.
    """
    partial = path.with_name(f".{path.name}.new" if single_writer else f".{path.name}.{os.getpid()}.part")
    with attach_path_to_errors(path):
        partial.unlink(missing_ok=True)
        try:
            with open(open_with_spare_descriptor(partial, os.O_RDWR | os.O_CREAT | os.O_EXCL, mode), "r+b") as file:
                yield file
                file.flush()
                os.fsync(file.fileno())
            partial.replace(path)
        except BaseException:
            with suppress(OSError):
                partial.unlink()
            raise
        flush_directory(path.parent)


def write_file(path: Path, content: str | bytes, mode: int = 0o666) -> None:
    with replace_file(path, mode) as file:
        file.write(content.encode() if isinstance(content, str) else content)


def copy_file(source: Path, target: Path) -> None:
    """Copy a file and its mode. Like `shutil.copy`, follow symbolic links and keep an existing target's owner."""
    content = source.read_bytes()
    mode = S_IMODE(source.stat().st_mode)
    with replace_file(Path(os.path.realpath(target)), mode) as file:
        with suppress(OSError):  # the target is new, or this user may not change owners
            os.fchown(file.fileno(), target.stat().st_uid, target.stat().st_gid)
        os.fchmod(file.fileno(), mode)
        file.write(content)


def copy_directory(source: Path, target: Path) -> None:
    """Copy a directory's contents and mode to `target`, which may exist."""
    create_directory(target, 0o700)
    for path in source.iterdir():
        copy = copy_directory if path.is_dir() else copy_file
        copy(path, target / path.name)
    target.chmod(S_IMODE(source.stat().st_mode))
    flush_directory(target)


def create_directory(path: Path, mode: int = 0o777) -> None:
    """Create a directory and its parents, if they are missing. `mode` does not apply to the parents."""
    missing = [directory for directory in (path, *path.parents) if not directory.exists()]
    path.mkdir(mode, parents=True, exist_ok=True)
    for directory in missing:
        flush_directory(directory.parent)


def remove_file(path: Path) -> None:
    """Remove a file, if it exists."""
    with suppress(FileNotFoundError):
        path.unlink()
        flush_directory(path.parent)
