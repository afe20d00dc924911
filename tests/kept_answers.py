"""A pytest plugin that isolates the imports of tests that share a cluster.

A list's table of columns applies to later lists with similar titles, in any term, so test order would change results.
"""

import re
from functools import lru_cache

import pytest

from nodes.rooms.principals import OPERATOR
from ops.config.cluster_options import ClusterOptions
from ops.log.local_log import LocalLog
from ops.services.logged_settings import current_configuration
from ops.services.server_requests import send_directory_change
from projections.rooms.directory.events import ImportAnswersSaved
lazy from nodes.rooms.server.process import _directory_of


@pytest.fixture(autouse=True)
def restore_kept_answers(request):
    shared = [getattr(value, "cluster", value) for value in request.node.funcargs.values()]  # only wider scopes so far
    before = {each: _kept_answers(each) for each in shared if type(each).__name__ in _READERS}
    yield
    for cluster, old in before.items():
        if (new := _kept_answers(cluster)) != old:
            config = current_configuration(ClusterOptions(cluster.directory, None))
            removals = [ImportAnswersSaved(each.header, each.faculty_ids, list_name=each.list_name) for each in new]
            for change in (*removals, *reversed(old)):
                send_directory_change(config, change, OPERATOR, "restore the kept answers")


def _kept_answers(cluster):
    return _READERS[type(cluster).__name__](cluster)


def _answers_in_memory(cluster):
    newest = max(cluster.replicas, key=lambda replica: replica.node.fold.seq)
    return list(_directory_of(newest).import_answers)


def _answers_in_log(cluster):
    """Replay a log only if its file has new answers. Each match includes the event's unique id."""
    contents = b"".join(path.read_bytes() for path in cluster.directory.glob("server-*/data.mdb"))
    events = frozenset(re.findall(rb"(?s)ImportAnswersSaved.{50}", contents))
    return _read_answers(cluster.directory, events) if events else []


@lru_cache(maxsize=4)
def _read_answers(directory, _events):
    return LocalLog(ClusterOptions(directory, None).load_configuration).current().directory.import_answers


_READERS = {"InProcessCluster": _answers_in_memory, "RunningCluster": _answers_in_log}
