"""Refused messages survive a restart."""

import shutil
from pathlib import Path

import pytest

from ops.web.mail import retry_queue
from ops.web.mail.relay import Draft, MailError
from ops.web.mail.retry_queue import OutgoingMessage, RetryQueue

FIRST = OutgoingMessage(1.5, ("c", 3, 4, "owner:ana"), Draft("ana@example.edu", "Cálculo", "Approved\n"))
SECOND = FIRST._replace(created_s=2.5, identity=("c", 5, 6, "owner:ana"))
SAMPLE = Path(__file__).with_name("retry-queue-format-1")


def reopened(directory):
    queue = RetryQueue(directory)
    queue.load()
    return queue


def test_queue_is_bounded_and_keeps_its_order(tmp_path, monkeypatch):
    monkeypatch.setattr(retry_queue, "MESSAGES_MAX", 2)
    for message in (FIRST, SECOND, FIRST):
        reopened(tmp_path).add(message)
    with pytest.raises(MailError, match="has refused 2 messages"):
        reopened(tmp_path).add(FIRST._replace(identity=()))
    assert reopened(tmp_path).messages == [FIRST, SECOND]
    reopened(tmp_path).discard(FIRST)
    assert reopened(tmp_path).messages == [SECOND]


def test_stored_sample_is_read_and_unreadable_files_are_skipped(tmp_path, caplog):
    [sample] = SAMPLE.iterdir()
    shutil.copy(sample, tmp_path)
    (tmp_path / "torn.json").write_text(sample.read_text()[:20])
    (tmp_path / "newer.json").write_text(sample.read_text().replace('"format": 1', '"format": 2'))
    assert reopened(tmp_path).messages == [FIRST]
    assert "unknown format 2" in caplog.text
    reopened(tmp_path).discard(FIRST)
    assert {path.stem for path in tmp_path.iterdir()} == {"torn", "newer"}
