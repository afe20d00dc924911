"""Refused messages survive a restart."""

import shutil
from pathlib import Path

import pytest

from ops.web.mail import retry_queue
from ops.web.mail.relay import Draft, MailError
from ops.web.mail.retry_queue import OutgoingMessage, RetryQueue

FIRST = OutgoingMessage(1.5, ("c", 3, 4, "owner:ana"), Draft("ana@example.edu", "Cálculo", "Approved\n"))
SECOND = FIRST._replace(created_s=2.5, identity=("c", 5, 6, "owner:ana"))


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


@pytest.mark.parametrize(("number", "relevant_for_s"), [(1, 0), (2, 7_200)])
def test_stored_sample_is_read_and_unreadable_files_are_skipped(tmp_path, caplog, number, relevant_for_s):
    [sample] = Path(__file__).with_name(f"retry-queue-format-{number}").iterdir()
    message = FIRST._replace(draft=FIRST.draft._replace(relevant_for_s=relevant_for_s))
    shutil.copy(sample, tmp_path)
    (tmp_path / "torn.json").write_text(sample.read_text()[:20])
    (tmp_path / "newer.json").write_text(sample.read_text().replace(f'"format": {number}', '"format": 3'))
    assert reopened(tmp_path).messages == [message]
    assert "unknown format 3" in caplog.text
    reopened(tmp_path).discard(message)
    assert {path.stem for path in tmp_path.iterdir()} == {"torn", "newer"}
