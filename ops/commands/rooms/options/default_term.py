"""Choose the academic term to show when a command that reads a log is not given `--term`."""

from dataclasses import replace

import click

from nodes.config.cluster import ClusterConfig
from ops.commands.terminal.options import NAME
from ops.config.cluster_options import ClusterOptions
from ops.config.directory import is_cluster_directory
from ops.errors import USAGE, OperationError
from ops.log.backup_directory import ROOMS, find_backup_of_log
from ops.log.logged_settings import logged_settings_from_history
from projections.rooms.history.store import RequestHistory

term_option = click.option("--term", type=NAME, help="The term (default: the current one, or the log's only term).")


def find_config_for_log(cluster: ClusterOptions, history: RequestHistory | None = None) -> ClusterConfig | None:
    """Return the configuration of the cluster whose log is being read, or None for a bare copy of a data directory.

    It includes the current term and added faculties of `history`.
    """
    if (
        cluster.data_dir is not None
        and cluster.config_file is None
        and not is_cluster_directory(cluster.directory.absolute())
    ):
        return None
    config = cluster.load_configuration()
    if history is not None:
        config = replace(config, logged=logged_settings_from_history(history))
    if config.catalog is not None and cluster.data_dir and (backup := find_backup_of_log(cluster.data_dir)):
        return replace(config, catalog=backup / ROOMS)
    return config


def default_term(cluster: ClusterOptions, history: RequestHistory) -> str:
    """Return the current term or, without a configuration, the log's only term.

    Raise OperationError if that is ambiguous.
    """
    if (config := find_config_for_log(cluster, history)) is not None:
        return config.current_term
    if chosen_term := logged_settings_from_history(history).term:
        return chosen_term
    terms = history.terms
    if not terms:
        raise OperationError("the log has no terms up to this point", USAGE)
    if len(terms) > 1:
        raise OperationError(f"the log has several terms; choose one with --term: {', '.join(terms)}", USAGE)
    return next(iter(terms))
