"""The stored outcome of the last backup."""

from pathlib import Path

import pytest

from nodes.process.jobs import JobStatus, read_job_status

SAMPLE = Path(__file__).with_name("backup-status-format-1.json")


def test_stored_sample_is_read():
    assert read_job_status(SAMPLE) == JobStatus(True, 1798500000.5, 1798586400.5, "No space left on device")


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"format": 2, "job": {"failing": true}}'])
def test_unreadable_file_counts_as_no_backup(tmp_path, text):
    (tmp_path / "status.json").write_text(text)
    assert read_job_status(tmp_path / "status.json") == JobStatus()
