"""The time zone in the log."""

import pickle
import time
from datetime import date
from zoneinfo import ZoneInfo

import pytest

from nodes.config.file import load
from nodes.rooms.configured_machine import create_machine
from nodes.rooms.wire.directory_messages import DIR
from nodes.rooms.wire.fields import FieldError, read
from ops.config.time_zone import set_display_zone, set_logged_zone
from ops.log.local_log import empty_history
from projections.rooms.commands import NO_TIME_ZONE, OpenTerm, Reserve, SetTermDates, SetTermRules
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import TimeZoneChosen
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.histories import LABELLED

OPERATOR = "operator:ana"


@pytest.fixture
def driver(tmp_path, monkeypatch):
    """Return a primary whose file has the zone of Bogotá, where it is 21:00 on March 9."""
    monkeypatch.delenv("AULARIO_NOW", raising=False)
    driver = Driver(create_machine(load(None, {}, {"time_zone": "America/Bogota"}, root=tmp_path), LABELLED))
    driver.set_log_time("2031-03-10 02:00")
    return driver


def change(driver, record):
    return driver.do(ChangeDirectory(f"change {len(driver.batches)}", record, OPERATOR))


def test_zone_is_logged_once(driver):
    for _ in range(2):
        assert change(driver, TimeZoneChosen("Asia/Tokyo")).status == "ACCEPTED"
    assert len(driver.events("TimeZoneChosen")) == 1


def test_logged_zone_gives_the_primary_its_date(driver):
    change(driver, TimeZoneChosen("Asia/Tokyo"))
    restored = pickle.loads(pickle.dumps(driver.machine)).fresh()
    assert restored.settings.today(driver.now_us) == date(2031, 3, 9)
    restored.restore(driver.machine.to_plain())
    for machine in (driver.machine, restored):
        assert machine.settings.today(driver.now_us) == date(2031, 3, 10)
        assert str(machine.moment_at(driver.now_us)) == "2031-03-10 11:00"


def test_past_events_keep_their_moments_on_any_machine(driver):
    expected = {}
    for zone, moment in ((None, "09 21:00"), ("Asia/Tokyo", "10 11:00"), ("Europe/Madrid", "10 03:00")):
        if zone:
            change(driver, TimeZoneChosen(zone))
        driver.allocate(moment, 1, 0, term=moment)  # a program's request records no moment
        expected[driver.batches[-1].last_seq] = f"2031-03-{moment}"
        driver.do(SetTermDates(moment, moment, OPERATOR, "2031-03-03", "2031-05-30"))
        expected[driver.batches[-1].last_seq] = f"2031-03-{moment}"
    history = RequestHistory.of(driver.batches)
    history.zone = ZoneInfo("Australia/Sydney")
    assert {seq: str(history.moment(seq)) for seq in expected} == expected


def test_history_before_the_choice_keeps_the_files_zone(driver, request):
    """With `--at`, a command displays times in the logged zone, but stops reading before the event that logs it."""
    driver.allocate("early", 1, 0)
    request.addfinalizer(lambda: set_display_zone(None))
    set_display_zone("America/Bogota")
    set_logged_zone("Asia/Tokyo")
    history = empty_history()
    for batch in driver.batches:
        history.apply(batch)
    assert str(history.moment(history.seq)) == "2031-03-09 21:00"


@pytest.mark.parametrize("zone", ["Bogota", "America", "", "localtime", "../etc/passwd", "A\0", "A" * 5_000, 5])
def test_primary_refuses_what_is_no_zone(zone):
    with pytest.raises(FieldError, match="IANA"):
        read(DIR, {"tipo": "DIR", "transaction_id": "t", "cambio": {"tipo": "zona", "zona": zone}})


@pytest.fixture
def driver_without_zone(tmp_path, monkeypatch):
    """Return a primary on a machine that uses UTC, whose file has dates for the term Dated but no zone."""
    monkeypatch.setattr(time, "tzname", ("UTC", "UTC"))
    path = tmp_path / "aulario.toml"
    path.write_text("[dates.Dated]\nfirst = 2031-03-03\nlast = 2031-05-30\n")
    return Driver(create_machine(load(path, {}, {}), LABELLED))


@pytest.mark.parametrize(
    "command",
    [
        SetTermDates("dates", "Spring", OPERATOR, "2031-03-03", "2031-05-30"),
        OpenTerm("open", "Dated", LABELLED.rooms, OPERATOR),
        SetTermRules("rules", "Dated", OPERATOR, lock_past=True),
        Reserve("request", 1, "F1", 1, "P1", "Dated", 1, 0),
    ],
)
def test_term_gets_no_dates_until_a_zone_is_chosen(driver_without_zone, command):
    driver = driver_without_zone
    driver.do(OpenTerm("undated", "Autumn", LABELLED.rooms, OPERATOR))
    assert driver.do(command).code == NO_TIME_ZONE
    assert list(driver.machine.inventory.terms) == ["Autumn"]
    change(driver, TimeZoneChosen("UTC"))
    driver.do(command)
    assert driver.machine.inventory.terms[command.term].calendar.first == date(2031, 3, 3)


def test_dates_and_zone_change_together_or_not_at_all(driver_without_zone):
    driver = driver_without_zone
    state = driver.machine.inventory
    command = SetTermDates("dates", "Spring", OPERATOR, "2031-03-03", "2031-05-30", zone="Asia/Tokyo")
    driver.do(command._replace(last="2031-01-01"))
    assert (state.directory.time_zone, state.terms) == (None, {})
    driver.do(command)
    assert {"TimeZoneChosen", "TermDated"} <= {entry.type for entry in driver.batches[-1].entries}
    assert (state.directory.time_zone, state.terms["Spring"].calendar.last) == ("Asia/Tokyo", date(2031, 5, 30))
    driver.do(command._replace(transaction_id="same dates", zone="Europe/Madrid"))
    driver.do(command)  # a late retry
    assert state.directory.time_zone == "Europe/Madrid"
