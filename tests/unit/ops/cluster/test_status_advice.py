"""`aulario status` warns about a single copy and about clock skew."""

from __future__ import annotations

import pytest
from click.testing import CliRunner

from nodes.config.file import load
from ops.cluster import status_polling
from ops.cluster.status import status
from tests.unit.ops.command import aulario


@pytest.fixture
def warnings(tmp_path, monkeypatch):
    """Run `aulario status` on a three-server cluster whose running servers report the given fields."""
    aulario("init", "--dir", tmp_path, "--servers", "3", "--faculties", "0")
    config = load(tmp_path / "aulario.toml", {}, {})

    def run(**reports):
        common = {"kind": "server", "cluster_id": config.cluster_id, "epoch": 2, "pid": 1}
        answers = {config.server(name).http: {**common, "name": name, **report} for name, report in reports.items()}
        monkeypatch.setattr(status_polling, "fetch_status", answers.get)
        result = CliRunner().invoke(status, ["--dir", str(tmp_path)])
        assert result.exit_code == 0, result.output
        return result.stderr.splitlines()

    return run


def test_status_warns_about_a_single_data_copy_and_suggests_a_fix_per_server(warnings, tmp_path):
    warning, start, wait = warnings(b={"in_sync": ["c"]}, c={"active": True, "in_sync": ["c"]})
    assert warning.startswith("only one copy: new events are stored on server-c alone")
    assert "do not stop, restart or rebuild it" in warning
    assert start.endswith(f"aulario server a --dir {tmp_path}")
    assert "server-b is running but not in sync" in wait


def test_status_has_no_warning_with_two_replicas_and_a_small_clock_skew(warnings):
    assert warnings(a={"active": True, "in_sync": ["a", "b"], "clock_skew_s": 0.2}, b={"in_sync": ["a", "b"]}) == []


def test_deposed_primary_does_not_suppress_the_single_copy_warning(warnings):
    lines = warnings(a={"active": True, "in_sync": ["a", "b"]}, b={"active": True, "in_sync": ["b"], "epoch": 3})
    assert "stored on server-b alone" in lines[0]


def test_clock_skew_is_reported_for_each_server(warnings):
    lines = warnings(a={"active": True, "in_sync": ["a", "b"], "clock_skew_s": 3599.8}, b={"clock_skew_s": -60})
    assert lines[:2] == [
        "clock skew: log time is 3600 s ahead of the clock of server-a",
        "clock skew: log time is 60 s behind the clock of server-b",
    ]
    assert "synchronize the clocks" in lines[2]
