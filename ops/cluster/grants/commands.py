"""Grants as commands use them, with the directory read from this machine's log."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from es.errors import LogError
from es.log.lmdb_log import has_log
from nodes.config.cluster import ROOMS, ClusterConfig
from nodes.keys.principals import Principal
from nodes.keys.public_keys import is_principal_revoked
from nodes.rooms.client.account import invoking_user_name
from ops.cluster.grants.log import GrantLog
from ops.cluster.grants.model import ROLES
from ops.cluster.grants.store import GrantStore
from ops.config.web_address import local_web_interface
from ops.log.log_source import (
    choose_current_log,
    choose_longest_log,
)
from ops.log.reader import path_for_crash_message, replay_committed_events
from ops.log.subprocess_reader import call_in_child_process
from ops.terminal.exit_codes import CommandExit
from ops.terminal.wrapping import echo
from projections.rooms.directory.state import Directory
from projections.rooms.history.store import RequestHistory


def open_grant_log(config: ClusterConfig, *, asks_primary: bool = True) -> GrantLog:
    """Read the directory from the longest log on this machine, if there is one. Raises LogError or CommandExit.

    An outdated log causes only a warning, because revocations and new tokens must work without a primary.
    """
    logs = [server.data for server in config.servers if has_log(server.data)]

    def read_directory() -> Directory:
        source = choose_current_log(config, logs) if asks_primary else choose_longest_log(config, logs)
        source.warn_if_outdated()
        return replay_committed_events(source.data_dir, RequestHistory(), source.replicated_seq).directory

    directory = call_in_child_process(path_for_crash_message(logs), read_directory) if logs else Directory()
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


def log_key_revocations(config: ClusterConfig, directory: Path, owner: Principal, fingerprints: Sequence[str]) -> None:
    """Log the revocation of keys on which sessions and tokens may depend."""
    has_server = any(server.data.exists() for server in config.servers)
    if config.application != ROOMS or owner.kind not in ROLES or not fingerprints or not has_server:
        return
    try:
        log = open_grant_log(config)
    except (LogError, CommandExit):  # the key is already revoked, so the web interface must still forward that
        log = None
    store = GrantStore(config, directory, log or GrantLog(config))
    if is_principal_revoked(config.keys, owner):
        # Grants survive the replacement of a machine, so some depend on keys that are no longer on the allow-list.
        fingerprints = sorted(
            {*fingerprints, *(grant.keys[owner] for grant in store.list_valid_grants() if grant.keys.get(owner))}
        )
    is_shared = store.revoke_keys(owner, fingerprints) and log is not None
    warn_if_not_replicated(is_shared, "the key's sessions and tokens end")
