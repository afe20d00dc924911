"""Files in memory."""

from __future__ import annotations

import os

import pytest

from nodes.process.memory_file import memory_file


@pytest.mark.parametrize("is_older", [False, True])
def test_what_is_written_can_be_read_by_another_process(monkeypatch: pytest.MonkeyPatch, is_older: bool) -> None:
    if is_older:
        monkeypatch.delattr(os, "memfd_create")
    with memory_file() as file:
        file.write(b"said")
        file.flush()
        with open(f"/proc/self/fd/{file.fileno()}", "rb") as same:
            assert same.read() == b"said"
