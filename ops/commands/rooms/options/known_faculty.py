"""Refuse a `--faculty` that the cluster does not have, because it is probably mistyped."""

from nodes.config.cluster import ClusterConfig, ConfigError
from ops.config.cluster_options import ClusterOptions
from ops.errors import USAGE, ErrorKind, OperationError
lazy from ops.services.logged_settings import current_configuration
lazy from projections.rooms.history.store import RequestHistory


def require_current_faculty(faculty_id: int | None, config: ClusterConfig, kind: ErrorKind = USAGE) -> None:
    """Raise OperationError unless the cluster has this faculty now. None stands for an omitted option."""
    if faculty_id is not None and faculty_id not in config.faculty_names():
        raise OperationError(config.describe_unknown_faculty(faculty_id), kind)


def require_known_faculty(
    faculty_id: int | None, cluster: ClusterOptions, history: RequestHistory, kind: ErrorKind = USAGE
) -> None:
    """Like `require_current_faculty`, but also accept a former faculty that has requests in the log."""
    if faculty_id is None or faculty_id in history.faculties:
        return
    try:
        config = current_configuration(cluster)
    except ConfigError, OperationError, PermissionError:
        return  # a copy of a log does not list the faculties that have made no request
    require_current_faculty(faculty_id, config, kind)
