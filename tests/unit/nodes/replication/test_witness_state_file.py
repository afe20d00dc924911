"""The witness's register file on a full disk and after a crash."""

import os
import subprocess

import pytest

from nodes.replication import witness_state_file


@pytest.fixture
def small_disk(tmp_path):
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", tmp_path], check=False).returncode:
        pytest.skip("needs root, to mount a file system")
    yield tmp_path
    subprocess.run(["umount", tmp_path], check=True)


def test_register_changes_while_another_program_takes_all_free_space(small_disk):
    path = small_disk / "register"
    witness_state_file.create(path, b"first")
    for record in (b"a longer record", b"short", b"third"):
        with pytest.raises(OSError, match="No space left"), (small_disk / "filler").open("ab") as filler:
            filler.write(bytes(1 << 17))
        witness_state_file.save(path, record)
        assert witness_state_file.load(path) == record


def test_save_after_a_crash_never_overwrites_the_current_file(tmp_path):
    path = tmp_path / "register"
    witness_state_file.create(path, b"first")
    os.link(path, tmp_path / "register.old")
    for record in (b"second", b"third"):
        before = path.read_bytes()
        with path.open("rb") as current:
            witness_state_file.save(path, record)
            assert current.read() == before
        assert witness_state_file.load(path) == record
    assert {file.name for file in tmp_path.iterdir()} == {"register", "register.new"}
