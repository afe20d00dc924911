"""Which log a latency report reads, and how it judges acceptance case CP7."""

import shutil
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from nodes.config.cluster import single_host_config
from nodes.replication.datadir import create_data_directories
from ops.errors import UNREACHABLE, OperationError
from ops.lab.report import workloads
from ops.lab.report.latency_reader import longest_log_directory
from ops.lab.report.runner import _check_latency_table_complete


def test_longest_log_skips_servers_whose_data_is_not_local(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=20_000)
    create_data_directories(config)
    a, b = (server.data for server in config.servers)
    shutil.rmtree(a)
    assert longest_log_directory(config) == b
    shutil.rmtree(b)
    with pytest.raises(OperationError) as raised:
        longest_log_directory(config)
    assert raised.value.kind == UNREACHABLE


@pytest.mark.parametrize(("status", "is_met"), [("ACCEPTED", True), ("DENIED", True), ("UNKNOWN", False)])
def test_cp7_report_case_fails_if_a_request_is_unanswered(status: str, is_met: bool) -> None:
    programs = workloads.FACULTIES * workloads.FACULTIES
    replies = [SimpleNamespace(term="t", status="ACCEPTED") for _ in range(programs - 1)]
    stage = SimpleNamespace(final_replies=[*replies, SimpleNamespace(term="t", status=status)])
    case = _check_latency_table_complete(cast(Any, stage), [cast(Any, SimpleNamespace(term="t", load=(7, 2)))])
    assert case.is_met is is_met
