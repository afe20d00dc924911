"""Notice edits of `aulario.toml` while a process runs.

The file is compared with its own earlier state, because command-line options make a process's settings differ from it.
"""

import json
import os
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from threading import Lock
from typing import Any, Final

from es.atomic_files import write_file
from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.config.digests import hash_settings
from nodes.config.file import ENVIRONMENT_PREFIX, load
from ops.config.directory import config_path, is_run_by_up, run_directory
from ops.config.sample_faculties import sample_faculty_names

_BASELINE_FILE: Final = "settings.json"
_WITNESS_SETTINGS: Final = ("cluster_id", "security", "keys", "preferred", "timing", "servers", "witness")
_FACULTY_SETTINGS: Final = (*_WITNESS_SETTINGS, "faculties", "limits", "term")


class SettingsWatcher:
    """Report the edited settings for which a process of one `kind` must restart. Any thread may use it.

    `apply` receives every valid version of the file, and may refuse it with ConfigError.
    """

    def __init__(
        self, kind: str, directory: Path, file: Path | None = None, apply: Callable[[ClusterConfig], None] | None = None
    ) -> None:
        self._kind = kind
        self._path = file or config_path(directory)
        self._apply = apply
        self._lock = Lock()
        self._contents: bytes | str | None = None
        self._error: str | None = None
        self._pending: list[str] = []
        self._environ = dict(os.environ)
        self._baseline: dict[str, str] = {}
        self._is_under_up = file is None and is_run_by_up(directory)
        if self._is_under_up:
            # Even a process that was restarted after an edit has the settings with which `up` started.
            with suppress(OSError):
                self._environ, self._baseline = json.loads((run_directory(directory) / _BASELINE_FILE).read_bytes())
        self.check()

    def status(self) -> dict[str, Any]:
        self.check()
        return {"pending_restart": self._pending, "error": self._error, "under_up": self._is_under_up}

    def check(self) -> None:
        """Load the file if it has changed. An invalid file changes nothing."""
        with self._lock:
            try:
                contents: bytes | str = self._path.read_bytes()
            except OSError as error:
                contents = str(error)
            if contents == self._contents:
                return
            self._contents = contents
            try:
                self._reload()
                self._error = None
            except ConfigError as error:
                self._error = str(error)

    def _reload(self) -> None:
        config = load(self._path, self._environ, {}, names=sample_faculty_names())
        digests = _digests_by_setting(config)
        self._baseline = self._baseline or digests
        changed = [name for name, digest in digests.items() if digest != self._baseline.get(name, digest)]
        if "cluster_id" in changed:  # an editor empties the file before it writes, and an empty file is valid
            raise ConfigError("", f"{self._path}: cluster_id is missing or belongs to another cluster")
        if self._apply is not None:
            self._apply(config)
        self._pending = [name for name in changed if _needs_restart(self._kind, name)]


def record_baseline(directory: Path) -> None:
    """Record the state of the file for the processes that `aulario up` starts, which do not inherit its variables."""
    environ = {name: value for name, value in os.environ.items() if name.startswith(ENVIRONMENT_PREFIX)}
    digests = {}
    with suppress(ConfigError):  # a throwaway cluster may have no file
        digests = _digests_by_setting(load(config_path(directory), environ, {}, names=sample_faculty_names()))
    write_file(run_directory(directory) / _BASELINE_FILE, json.dumps([environ, digests]), 0o600)


def _digests_by_setting(config: ClusterConfig) -> dict[str, str]:
    settings = asdict(config)
    for name, value in settings.pop("web").items():
        settings[f"web.{name}"] = value
    for name in ("web_http", "web_port", "web_socket", "web_host"):
        settings[name] = [server.pop(name) for server in settings["servers"]]
    # Programs are keyed by both ids and codes, which JSON cannot sort.
    settings["faculties"] = repr(settings["faculties"])
    return hash_settings(settings)


def _needs_restart(kind: str, setting: str) -> bool:
    if setting in ("web.people", "web.oidc", "mail"):
        return False
    if kind == "witness":
        return setting in _WITNESS_SETTINGS
    if kind == "faculty":
        return setting in _FACULTY_SETTINGS
    return kind == "web" or not setting.startswith("web")
