"""Backups made by earlier versions can be restored."""

import shutil
import tarfile
from pathlib import Path

import pytest

from ops.log.backup_directory import TIME
from tests.api.feeds import find_feed, list_feeds
from tests.replay.stored_cluster import unpacked, without_display_names
from tests.unit.ops.command import aulario

ARCHIVE = Path(__file__).with_name("backup-format-1.tar.xz")
"""A backup of the stored cluster, made before backups had a `web.json`."""

WEB_FORMAT_1 = Path(__file__).with_name("backup-web-format-1.json")
WEB_FORMAT_2 = Path(__file__).with_name("backup-web-format-2.json")
TIME_FORMAT_1 = Path(__file__).with_name("backup-time-format-1")
"""A backup's time: 2040-01-01 00:00 UTC."""

FEED_CODE = "d4330c79dd3baa0136e3a6277ef7080f"


@pytest.fixture
def backup(tmp_path):
    with tarfile.open(ARCHIVE) as archive:
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)
        archive.extractall(tmp_path)
    return tmp_path / "backup"


def test_backup_without_calendar_feeds_is_restored_with_a_notice(backup, tmp_path):
    restored = aulario("restore", backup, "--dir", tmp_path / "new")
    assert restored.returncode == 0, restored.stderr
    assert "has no calendar feeds or API tokens" in restored.stdout
    assert list_feeds(tmp_path / "new") == []
    allocations = aulario("allocations", tmp_path / "new/server-a", "--all", "-o", "json")
    assert without_display_names(allocations.stdout) == unpacked(tmp_path / "original").allocations


def test_time_in_format_1_is_shown_by_an_audit(backup):
    shutil.copy(TIME_FORMAT_1, backup / TIME)
    replayed = aulario("replay", backup, environ={"TZ": "UTC"})
    assert "the backup was made at 2040-01-01 00:00:00 UTC" in replayed.stdout + replayed.stderr


@pytest.mark.parametrize("sample", [WEB_FORMAT_1, WEB_FORMAT_2], ids=["format 1", "format 2"])
def test_feeds_and_tokens_are_restored_and_listed(backup, tmp_path, sample):
    shutil.copy(sample, backup / "web.json")
    restored = aulario("restore", backup, "--dir", tmp_path / "new")
    feed = find_feed(tmp_path / "new", FEED_CODE)
    assert (feed.subject, feed.name) == ("program", 'Cálculo "I"')
    assert f'{feed.id}  program Cálculo "I"' in restored.stdout
    assert "aulario web token new sis --as operator:local --as 'program:1/*' --dir " in restored.stdout


@pytest.mark.parametrize(
    ("old", "new"),
    [(b'"format":1', b'"format":3'), (b'"hash":"', b'"hash":"../'), (b"]}]}", b""), ("á".encode(), b"\xe1")],
    ids=["newer format", "invalid hash", "truncated", "not UTF-8"],
)
def test_an_unreadable_feed_list_is_refused_before_anything_is_created(backup, tmp_path, old, new):
    (backup / "web.json").write_bytes(WEB_FORMAT_1.read_bytes().replace(old, new))
    restored = aulario("restore", backup, "--dir", tmp_path / "new")
    assert (restored.returncode, (tmp_path / "new").exists()) == (4, False)
    assert "web.json is damaged or from a newer version" in restored.stderr
