"""Read the settings that the log records: the format level, the current term, added faculties, terms with rules."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from es.errors import LogError
from nodes.config.cluster import ClusterConfig, LoggedSettings
from ops.cluster.status_polling import fetch_status
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions, pasteable_command
from ops.terminal.output import printable_text


def fetch_logged_settings(config: ClusterConfig) -> LoggedSettings | None:
    """Return the settings of the primary, or else of any server that responds, or None."""
    settings = None
    # A local server answers or refuses at once, whereas a lost machine costs a timeout.
    for server in sorted(config.servers, key=lambda server: not server.data.exists()):
        status = fetch_status(server.http)
        if status is None or status.get("cluster_id") != config.cluster_id:
            continue
        faculties = {int(faculty_id): name for faculty_id, name in status.get("added_faculties", {}).items()}
        is_active = status.get("activated", False)
        level = status.get("format_level", int(is_active))  # release 0.3.0 reports only the activation
        terms_with_rules = tuple(status.get("terms_with_rules", ()))
        settings = LoggedSettings(is_active, status.get("current_term"), faculties, level, terms_with_rules)
        if status.get("active"):
            break
    return settings


def current_configuration(cluster: ClusterOptions) -> ClusterConfig:
    """Load a cluster's configuration with the settings of its servers or, if they are down, of the local log."""
    config = cluster.load_configuration()
    settings = fetch_logged_settings(config)
    if settings is None:
        # These are slow to import, and rarely needed.
        from ops.log.logged_settings import logged_settings_from_history
        from ops.log.most_recent_log import query_local_log
        from projections.rooms.history.store import RequestHistory

        with suppress(CommandExit, LogError, OSError):
            settings = query_local_log(cluster, RequestHistory(), logged_settings_from_history)
    return replace(config, logged=settings or LoggedSettings())


def ignored_term_warning(config: ClusterConfig, cluster_option: str) -> str | None:
    """Return a warning if the configuration's term is not the one that an operator chose."""
    if config.current_term == config.term:
        return None
    command = pasteable_command("term use", [config.term], cluster_option)
    return printable_text(
        f"warning: aulario.toml has the term {config.term}, but the current term is {config.current_term}; "
        f"update the file, or run `{command}`"
    )
