"""Grants as commands use them, with the directory read from this machine's log."""

from __future__ import annotations

from pathlib import Path

from es.log.lmdb_log import has_log
from nodes.config.cluster import ClusterConfig
from nodes.rooms.client.account import invoking_user_name
from ops.cluster.grants.log import GrantLog
from ops.cluster.grants.store import GrantStore
from ops.commands.log.queries import warn_if_outdated
from ops.commands.terminal.wrapping import echo
from ops.config.time_zone import set_logged_zone
from ops.config.web_address import local_web_interface
from ops.log.log_source import (
    LogSource,
    choose_current_log,
    choose_longest_log,
)
from ops.log.reader import path_for_crash_message, replay_committed_events
from ops.log.subprocess_reader import call_in_child_process
from projections.rooms.directory.state import Directory
from projections.rooms.history.store import RequestHistory


def open_grant_log(config: ClusterConfig, *, asks_primary: bool = True) -> GrantLog:
    """Read the directory from the longest log on this machine, if there is one. Raises LogError or OperationError.

    An outdated log causes only a warning, because revocations and new tokens must work without a primary.
    """
    logs = [server.data for server in config.servers if has_log(server.data)]

    def read_directory() -> tuple[LogSource, Directory]:
        source = choose_current_log(config, logs) if asks_primary else choose_longest_log(config, logs)
        return source, replay_committed_events(source.data_dir, RequestHistory(), source.replicated_seq).directory

    directory = Directory()
    if logs:
        source, directory = call_in_child_process(path_for_crash_message(logs), read_directory)
        set_logged_zone(directory.time_zone)
        warn_if_outdated(source)  # in this process, so that the command's later queries do not warn again
    return GrantLog(config, directory, local_web_interface(config).name, invoking_user_name())


def open_grant_store(config: ClusterConfig, directory: Path) -> GrantStore:
    return GrantStore(config, directory, open_grant_log(config))


def warn_if_not_replicated(is_shared: bool, effect: str) -> None:
    """Warn that a change, whose `effect` is such as "the token works", has not reached the other machines."""
    if not is_shared:
        echo(
            f"warning: no primary responded, so {effect} only on this machine; "
            "its web interface will forward the change when there is a primary",
            err=True,
        )
