"""Read the settings that the log records: the format level, current term, time zone, faculties and rules."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace

from es.errors import LogError
from nodes.config.cluster import ClusterConfig, LoggedSettings, ServerConfig
from nodes.replication.status_client import fetch_status
from ops.cluster.status_polling import fetch_server_statuses
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import set_logged_zone
from ops.errors import OperationError
lazy from ops.log.local_log import LocalLog
lazy from ops.log.logged_settings import logged_settings_from_history


def fetch_logged_settings(config: ClusterConfig) -> LoggedSettings | None:
    """Return the settings of the primary, or else of any server that responds, or None."""
    settings = None
    for status in fetch_server_statuses(config):
        faculties = {int(faculty_id): name for faculty_id, name in status.get("added_faculties", {}).items()}
        terms_with_rules = tuple(status.get("terms_with_rules", ()))
        settings = LoggedSettings(
            is_known="format_level" in status,
            term=status.get("current_term"),
            faculties=faculties,
            format_level=status.get("format_level", 0),
            terms_with_rules=terms_with_rules,
            time_zone=status.get("time_zone"),
            last_days=status.get("last_days", {}),
        )
        if status.get("active"):
            break
    return settings


def fetch_revoked_allowed_keys(servers: Iterable[ServerConfig]) -> dict[str, str]:
    """Return the owner, by fingerprint, of each key that the log revokes although one of these servers allows it."""
    owners: dict[str, str] = {}
    for server in servers:
        owners |= (fetch_status(server.http) or {}).get("revoked_allowed_keys", {})
    return owners


def current_configuration(cluster: ClusterOptions, log: LocalLog | None = None) -> ClusterConfig:
    """Load a cluster's configuration with the settings of its servers or, if they are down, of the local log.

    A caller that also reads the history passes its `log`, so that it is replayed only once.
    """
    config = cluster.load_configuration()
    settings = fetch_logged_settings(config)
    if settings is None:
        log = log or LocalLog(cluster.load_configuration, cluster.data_dir)
        with suppress(OperationError, LogError, OSError):
            settings = logged_settings_from_history(log.stored())
    settings = settings or LoggedSettings()
    set_logged_zone(settings.time_zone)
    return replace(config, logged=settings)
