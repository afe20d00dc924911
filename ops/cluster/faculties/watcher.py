"""Let a long-running process learn about the faculties that `aulario up` has added since it started."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from nodes.config.cluster import ClusterConfig, ConfigError
from ops.config.directory import running_config, running_config_path


class FacultyWatcher:
    """Keep the faculties of `config` equal to those of the cluster that `aulario up` runs in `directory`."""

    def __init__(self, config: ClusterConfig, directory: Path) -> None:
        self._config = config
        self._directory = directory.absolute()
        self._path = running_config_path(self._directory)
        self._version: tuple[int, int] | None = None

    def refresh(self) -> None:
        """Reload the faculties if the running configuration has changed. If it is unreadable, keep the known ones."""
        with suppress(OSError, ConfigError):
            status = self._path.stat()
            version = status.st_ino, status.st_mtime_ns
            if version != self._version:
                if (current_config := running_config(self._directory)) is not None:
                    self._config.adopt_faculties(current_config)
                self._version = version
