"""Select a cluster by its directory or configuration file, and load its configuration."""

import functools
import os
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from nodes.config.file import load
from ops.config.command_lines import (
    format_cluster_flag,
)
from ops.config.directory import config_in_force
from ops.config.sample_faculties import sample_faculty_names
from ops.config.time_zone import set_display_zone


def load_configuration(directory: Path, config_file: Path | None) -> ClusterConfig:
    """Load the configuration selected by `--config` or `--dir`, and display times in its zone. Raise ConfigError."""
    if config_file is not None:
        config = load(config_file, os.environ, {}, names=sample_faculty_names())
    else:
        config = config_in_force(directory.absolute())
    set_display_zone(config.time_zone)
    return config


class ClusterOptions(NamedTuple):
    """The options that select a cluster: `--dir`, `--config` and, for commands that can read one log, DATA_DIR."""

    directory: Path
    config_file: Path | None = None
    data_dir: Path | None = None
    cached_configuration: Callable[[], ClusterConfig] | None = None

    @property
    def cluster_flag(self) -> str:
        """The `--dir` or `--config` option that selects this cluster, quoted for a shell."""
        return format_cluster_flag(self.directory, self.config_file)

    def load_configuration(self) -> ClusterConfig:
        """Load the cluster's configuration and display times in its zone. Raise ConfigError."""
        if self.cached_configuration is not None:
            return self.cached_configuration()
        return load_configuration(self.directory, self.config_file)

    def with_cached_configuration(self) -> ClusterOptions:
        """Return a copy that loads the configuration only once, for a command that does not change it."""
        return self._replace(cached_configuration=functools.cache(self.load_configuration))
