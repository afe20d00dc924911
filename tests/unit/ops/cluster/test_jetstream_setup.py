"""The version check of the `nats-server` for a trial cluster."""

import sys
from pathlib import Path

import pytest

from ops.cluster.jetstream_setup import find_nats_server
from ops.errors import OperationError


@pytest.mark.parametrize(
    ("version", "refusal"),
    [("2.9.10", "is version 2.9.10: install `nats-server` 2.12.3 or newer"), ("2.12.3", None), ("2.14.0-RC.1", None)],
)
def test_old_nats_server_is_refused_with_its_version(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, version: str, refusal: str | None
) -> None:
    program = tmp_path / "nats-server"
    program.write_text(f"#!/bin/sh\necho nats-server: v{version}\n")
    program.chmod(0o755)
    monkeypatch.setattr(sys, "executable", str(tmp_path / "python"))
    if refusal is None:
        assert find_nats_server() == str(program)
    else:
        with pytest.raises(OperationError, match=refusal):
            find_nats_server()
