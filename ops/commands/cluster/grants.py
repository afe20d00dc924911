"""Grants as commands use them, with the directory read from this machine's log."""

from pathlib import Path

from es.log.lmdb_log import has_log
from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.account import invoking_user_name
from ops.cluster.grants.log import GrantLog
from ops.cluster.grants.store import GrantStore
from ops.commands.log.queries import warn_if_outdated
from ops.commands.terminal.wrapping import echo
from ops.config.web_address import local_web_interface, refuse_on_reserve_machine
from ops.log.local_log import LocalLog
from projections.rooms.directory.state import Directory


def open_grant_log(config: ClusterConfig, *, asks_primary: bool = True) -> GrantLog:
    """Read the directory from the longest log on this machine, if there is one. Raises LogError or OperationError.

    An outdated log causes only a warning, because revocations and new tokens must work without a primary.
    """
    log = LocalLog(lambda: config)
    directory = Directory()
    if any(has_log(server.data) for server in config.servers):
        directory = (log.longest(warn_if_outdated)[0] if asks_primary else log.stored()).directory
    return GrantLog(config, directory, local_web_interface(config).name, invoking_user_name())


def open_grant_store(config: ClusterConfig, directory: Path) -> GrantStore:
    refuse_on_reserve_machine(config)
    return GrantStore(config, directory, open_grant_log(config))


def warn_if_not_replicated(store: GrantStore, is_shared: bool, effect: str) -> None:
    """Warn that a change, whose `effect` is such as "the token works", has not reached the other machines."""
    if not is_shared:
        echo(
            f"warning: {effect} only on this machine ({store.log.copy_shortage or 'no primary responded'}); "
            "its web interface will forward the change when the cluster serves again",
            err=True,
        )
