"""Anonymous in-memory files."""

import os

import pytest

from nodes.process.memory_file import memory_file


@pytest.mark.parametrize("lacks_memfd", [False, True])
def test_memory_file_can_be_reopened_through_proc(monkeypatch: pytest.MonkeyPatch, lacks_memfd: bool) -> None:
    if lacks_memfd:
        monkeypatch.delattr(os, "memfd_create", raising=False)
    with memory_file() as file:
        file.write(b"said")
        file.flush()
        with open(f"/proc/self/fd/{file.fileno()}", "rb") as reopened_file:
            assert reopened_file.read() == b"said"
