"""Keep compiled templates on disk, so that a web interface starts without compiling them.

The files are executable code. They are loaded only if they and their folder belong to this process's user, and no
other user can write them. After any error, the template is compiled as if there were no cache.
"""

import os
import shutil
import stat
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from hashlib import sha256
from importlib import metadata
from pathlib import Path
from typing import Final

from jinja2.bccache import Bucket, BytecodeCache

from nodes.process.version import version

_PREFIX: Final = "templates-"
_CHECKSUM_BYTES: Final = sha256().digest_size


class TemplateCache(BytecodeCache):
    """The cache in a cluster's directory, for an environment with these options."""

    def __init__(self, directory: Path, options: Mapping[str, object]) -> None:
        # Jinja itself notices only a change of a template's source or of Python's version.
        options_digest = sha256(repr(sorted(options.items())).encode()).hexdigest()[:16]
        # Not in `web/`, which is copied into bundles.
        self._folder = directory / "cache" / f"{_PREFIX}{version()}-jinja-{metadata.version('jinja2')}-{options_digest}"
        with suppress(OSError):  # usually, because the folder exists
            self._folder.parent.mkdir(0o700, exist_ok=True)
            self._folder.mkdir(0o700)
            self._remove_other_versions()

    def load_bytecode(self, bucket: Bucket) -> None:
        with suppress(OSError), self._open_folder() as folder:
            with open(bucket.key, "rb", opener=partial(os.open, dir_fd=folder)) as file:
                _require_private(file.fileno())
                checksum = file.read(_CHECKSUM_BYTES)
                content = file.read()
            # The files are not flushed, and damaged bytecode could crash the interpreter.
            if sha256(content).digest() == checksum:
                bucket.bytecode_from_string(content)

    def dump_bytecode(self, bucket: Bucket) -> None:
        content = bucket.bytecode_to_string()
        with suppress(OSError), self._open_folder() as folder:
            with suppress(FileNotFoundError):
                os.unlink(bucket.key, dir_fd=folder)
            with open(bucket.key, "xb", opener=partial(os.open, mode=0o600, dir_fd=folder)) as file:
                file.write(sha256(content).digest() + content)

    @contextmanager
    def _open_folder(self) -> Iterator[int]:
        """Yield the folder's descriptor. By its path, the folder could be replaced after the check. Raises OSError."""
        descriptor = os.open(self._folder, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        try:
            _require_private(descriptor)
            yield descriptor
        finally:
            os.close(descriptor)

    def _remove_other_versions(self) -> None:
        for folder in self._folder.parent.glob(f"{_PREFIX}*"):
            if folder != self._folder:
                shutil.rmtree(folder, ignore_errors=True)


def _require_private(descriptor: int) -> None:
    status = os.fstat(descriptor)
    if status.st_uid != os.geteuid() or status.st_mode & (stat.S_IWGRP | stat.S_IWOTH):
        raise PermissionError("another user can write to the template cache")
