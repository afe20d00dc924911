"""Find the time zone in a log without replaying it, for commands that need the zone before they read the log."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from es.errors import LogError
from es.log.lmdb_log import has_log
from nodes.config.cluster import ConfigError
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import set_logged_zone
from ops.errors import OperationError
from ops.log.reader import open_log_readonly, path_for_crash_message
from ops.log.subprocess_reader import call_in_child_process
from projections.rooms.directory.events import TimeZoneChosen


def use_logged_zone(cluster: ClusterOptions) -> None:
    """Display times in the zone of the log in DATA_DIR or, without one, of the cluster's logs on this machine."""
    set_logged_zone(None)
    # A command that goes on to read a missing or damaged log reports that itself.
    with suppress(ConfigError, OperationError, LogError, OSError):
        if cluster.data_dir is not None:
            data_dirs = [cluster.data_dir]
        else:
            data_dirs = [server.data for server in cluster.load_configuration().servers if has_log(server.data)]
        if data_dirs:
            set_logged_zone(call_in_child_process(path_for_crash_message(data_dirs), partial(_read_zone, data_dirs)))


def _read_zone(data_dirs: Sequence[Path]) -> str | None:
    heads = {}
    for data_dir in data_dirs:
        with suppress(LogError, OSError), open_log_readonly(data_dir) as log:
            heads[data_dir] = log.head().epoch, log.head().seq
    if not heads:
        return None
    newest = max(heads, key=heads.__getitem__)
    with open_log_readonly(newest) as log:
        batches = log.find_batches_containing(TimeZoneChosen.__name__.encode(), log.head().seq)
    zones = [entry.body[0] for batch in batches for entry in batch.entries if entry.type == TimeZoneChosen.__name__]
    return zones[-1] if zones else None
