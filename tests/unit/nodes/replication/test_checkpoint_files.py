"""Checkpoint files: reading, appending, torn tails and the background writer."""

import os
from pathlib import Path
from threading import Event

import pytest

from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.replication.signed_checkpoints.files import (
    HEADS_BYTES_MAX,
    CheckpointFileContents,
    append,
    create,
    encode_record,
    newest_checkpoints_path,
    read,
    replace,
    truncate_file,
)
from nodes.replication.signed_checkpoints.writer import APPENDED_MAX, CheckpointWriter
from tests.unit.nodes.signers import create_keys, signed
from tests.waiting import WITHIN_S


@pytest.fixture
def keys(tmp_path: Path) -> Path:
    create_keys(tmp_path / "keys", "a", "b")
    return tmp_path / "keys"


def test_records_are_read_back_in_their_order(keys: Path, tmp_path: Path) -> None:
    path = tmp_path / "checkpoints"
    assert read(path, HEADS_BYTES_MAX) is None
    create(path)
    assert read(path, HEADS_BYTES_MAX) == CheckpointFileContents((), None)
    checkpoints = [signed(keys, "a", seq) for seq in (1, 5, 9)]
    append(path, encode_record(checkpoints[0]), durable=False)
    append(path, encode_record(checkpoints[1]) + encode_record(checkpoints[2]), durable=True)
    assert read(path, HEADS_BYTES_MAX) == CheckpointFileContents(tuple(checkpoints), None)


@pytest.mark.parametrize("tail", [b"\0", b"\0\0", b"\0\7short", bytes(500), b"\xff" * 300, b"\0\5abcde"])
def test_torn_tail_is_reported_and_can_be_truncated(keys: Path, tmp_path: Path, tail: bytes) -> None:
    path = tmp_path / "checkpoints"
    first, second = signed(keys, "a", 1), signed(keys, "a", 2)
    valid_part = encode_record(first)
    append(path, valid_part + tail + encode_record(second), durable=False)
    assert read(path, HEADS_BYTES_MAX) == CheckpointFileContents((first,), len(valid_part))
    truncate_file(path, len(valid_part))
    append(path, encode_record(second), durable=False)
    assert read(path, HEADS_BYTES_MAX) == CheckpointFileContents((first, second), None)


def test_read_stops_at_the_size_limit(keys: Path, tmp_path: Path) -> None:
    path, checkpoint = tmp_path / "checkpoints", signed(keys, "a", 1)
    append(path, encode_record(checkpoint) * 3, durable=False)
    contents = read(path, 2 * len(encode_record(checkpoint)) + 1)
    assert contents is not None and (contents.signed, contents.torn_offset) == (
        (checkpoint, checkpoint),
        2 * len(encode_record(checkpoint)),
    )


def test_failed_append_leaves_the_file_unchanged(keys: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path, checkpoint = tmp_path / "checkpoints", signed(keys, "a", 1)
    append(path, encode_record(checkpoint), durable=False)

    def write_half(fd: int, content: bytes) -> None:
        os.write(fd, content[: len(content) // 2])
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(checkpoint_files, "_write", write_half)
    with pytest.raises(OSError, match="No space"):
        append(path, encode_record(checkpoint), durable=False)
    assert read(path, HEADS_BYTES_MAX) == CheckpointFileContents((checkpoint,), None)


def test_replace_leaves_only_the_new_records(keys: Path, tmp_path: Path) -> None:
    path = newest_checkpoints_path(tmp_path, "a")
    replace(path, [signed(keys, "a", 1)], durable=False)
    replace(path, [signed(keys, "a", 2)], durable=True)
    assert read(path, HEADS_BYTES_MAX) == CheckpointFileContents((signed(keys, "a", 2),), None)
    assert [file.name for file in path.parent.iterdir()] == ["a"]


def test_the_writer_has_stored_everything_once_it_is_closed(keys: Path, tmp_path: Path) -> None:
    writer = CheckpointWriter(tmp_path)
    checkpoints = [signed(keys, "a", seq) for seq in range(1, 20)]
    for checkpoint in checkpoints:
        writer.append(checkpoint)
        writer.replace_newest("a", [checkpoint])
    writer.replace_newest("b", [signed(keys, "b", 3)])
    writer.close()
    assert read(tmp_path / "checkpoints", HEADS_BYTES_MAX) == CheckpointFileContents(tuple(checkpoints), None)
    assert read(newest_checkpoints_path(tmp_path, "a"), HEADS_BYTES_MAX) == CheckpointFileContents(
        (checkpoints[-1],), None
    )
    assert read(newest_checkpoints_path(tmp_path, "b"), HEADS_BYTES_MAX) == CheckpointFileContents(
        (signed(keys, "b", 3),), None
    )
    assert writer.failures == 0


def test_writer_counts_a_failed_write_without_raising(keys: Path, tmp_path: Path) -> None:
    (tmp_path / "heads").write_bytes(b"in the way")
    writer = CheckpointWriter(tmp_path)
    writer.replace_newest("a", [signed(keys, "a", 1)])
    writer.close()
    assert writer.failures == 1


def test_writer_drops_excess_checkpoints_while_the_disk_hangs(
    keys: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    is_hanging, may_continue = Event(), Event()

    def hang(*_: object, **__: object) -> None:
        is_hanging.set()
        assert may_continue.wait(WITHIN_S)

    monkeypatch.setattr(checkpoint_files, "replace", hang)
    writer, checkpoint = CheckpointWriter(tmp_path), signed(keys, "a", 1)
    writer.replace_newest("a", [checkpoint])
    assert is_hanging.wait(WITHIN_S)
    for _ in range(APPENDED_MAX + 3):
        writer.append(checkpoint)
    assert writer.failures == 3
    may_continue.set()
    writer.close()
    contents = read(tmp_path / "checkpoints", HEADS_BYTES_MAX)
    assert contents is not None and len(contents.signed) > 0
