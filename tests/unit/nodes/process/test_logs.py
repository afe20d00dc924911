"""Structured logging."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
import structlog

from nodes.process import logs


@pytest.fixture(autouse=True)
def reset_logging() -> Iterator[None]:
    yield
    structlog.reset_defaults()
    structlog.contextvars.clear_contextvars()


def test_log_file_has_one_json_object_per_line_with_the_bound_fields(tmp_path: Path) -> None:
    path = tmp_path / "server_all.txt"
    with logs.configure(log_file=path, node="a", process="server"):
        logs.logger().info("ready", epoch=3, seq=17)
        logs.logger().warning("sin aulas", term="2025-2")
    first, second = map(json.loads, path.read_text(encoding="utf-8").splitlines())
    assert {key: first[key] for key in ("event", "level", "node", "process", "epoch", "seq")} == {
        "event": "ready",
        "level": "info",
        "node": "a",
        "process": "server",
        "epoch": 3,
        "seq": 17,
    }
    assert first["ts"].endswith("Z")
    assert second["level"] == "warning"


def test_messages_below_the_level_are_dropped(tmp_path: Path) -> None:
    path = tmp_path / "log"
    with logs.configure(level="warning", log_file=path):
        logs.logger().info("not this")
        logs.logger().error("this")
    assert [json.loads(line)["event"] for line in path.read_text().splitlines()] == ["this"]


def test_logs_go_to_stderr_and_never_to_stdout(capfd: pytest.CaptureFixture[str]) -> None:
    logs.configure(node="a")
    logs.logger().info("ready")
    out, err = capfd.readouterr()
    assert out == ""
    assert json.loads(err)["event"] == "ready"


def test_exception_traceback_is_part_of_the_json_line(tmp_path: Path) -> None:
    path = tmp_path / "log"
    with logs.configure(log_file=path):
        try:
            raise ValueError("why")
        except ValueError:
            logs.logger().error("failed", exc_info=True)
    (line,) = path.read_text().splitlines()
    assert "ValueError: why" in json.loads(line)["exception"]


def test_logging_to_a_full_disk_does_not_raise() -> None:
    with logs.configure(log_file=Path("/dev/full")):
        logs.logger().warning("the disk is full")
