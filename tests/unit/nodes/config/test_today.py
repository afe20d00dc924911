"""The local time of a clock reading."""

from datetime import UTC, datetime
from zoneinfo import ZoneInfo

from nodes.config.today import NOW_VARIABLE, current_time


def test_same_clock_reading_follows_a_change_of_zone(monkeypatch):
    monkeypatch.delenv(NOW_VARIABLE, raising=False)
    now_us = int(datetime(2027, 3, 10, 2, tzinfo=UTC).timestamp()) * 1_000_000
    times = [current_time(ZoneInfo(name), now_us) for name in ("America/Bogota", "Europe/Madrid")]
    assert [time.isoformat() for time in times] == ["2027-03-09T21:00:00-05:00", "2027-03-10T03:00:00+01:00"]
