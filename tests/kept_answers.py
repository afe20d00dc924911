"""Isolate the imports of tests that share a cluster."""

from __future__ import annotations

from nodes.rooms.principals import OPERATOR
from ops.config.cluster_options import ClusterOptions
from ops.log.local_log import LocalLog
from ops.services.logged_settings import current_configuration
from ops.services.server_requests import send_directory_change
from projections.rooms.directory.events import ImportAnswersSaved


def forget_kept_answers(directory):
    """Drop every table of columns, which would otherwise apply to a later test's list with similar titles."""
    cluster = ClusterOptions(directory, None)
    for record in LocalLog(cluster.load_configuration, cluster.data_dir).current().directory.import_answers:
        change = ImportAnswersSaved(record.header, record.faculty_ids)
        send_directory_change(current_configuration(cluster), change, OPERATOR, "forget the answers")
