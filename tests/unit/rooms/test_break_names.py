"""A break is refused if its name shows that the whole day was not meant to be cancelled."""

from dataclasses import replace
from datetime import date

import pytest

from nodes.config.cluster import single_host_config
from nodes.config.term_dates import TermDatesConfig
from nodes.rooms.configured_machine import configured_calendars
from projections.rooms.commands import OpenTerm, Reserve, SetTermDates, SetTermRules, TermChangeResult
from projections.rooms.decisions.term_dates import changed_calendar
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.term_calendar import Break, InvalidCalendar, TermCalendar
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

FRIDAY, SATURDAY = "2035-10-12", "2035-10-13"
FALL = TermCalendar(date(2035, 9, 3), date(2035, 12, 14))
ROOMS = Catalog.in_given_order([Room("A-1", "classroom", "A", 40)])


def add_break(*fields, calendar=FALL):
    return changed_calendar(calendar, SetTermDates("id", "T", "operator:ana", pauses=(fields,)))


def refusal_code(*fields):
    with pytest.raises(InvalidCalendar) as refusal:
        add_break(*fields)
    return refusal.value.code


@pytest.mark.parametrize(
    "name",
    [
        "14:00-18:00 Convocation", "2pm Convocation", "2 p.m. Convocation", "de 14 a 18 Asamblea", "(2\u20136) Fair",
        "14h Asamblea", "1400-1800 Fair", "14.00-18.00 Fair", "from noon: Fair", "a partir de las 14:30",
        "Convocation 2-6 PM", "No classes after 14:00", "Classes end at noon", "Half day", "No evening classes",
        "Afternoon classes cancelled", "Sin clases por la tarde", "Asamblea de 10 a 12", "Sin clases desde las 14",
        "Holiday (classes resume at 5 p.m.)",
    ],
)  # fmt: skip
def test_name_with_hours_is_refused(name):
    assert refusal_code(FRIDAY, FRIDAY, name) == "break_hours"


@pytest.mark.parametrize(
    "name",
    [
        "Monday schedule", "Follows Monday classes", "Classes follow a Monday", "MON. SCHEDULE", "Monday's classes",
        "Horario de lunes", "Clases del miércoles", "Holiday (Friday classes meet on Saturday)", "Substitute Monday",
        "Friday is a Monday", "Monday instruction", "Make-up day for Monday", "Horario lunes", "Docencia de lunes",
        "Se considera lunes", "Clases correspondientes al lunes", "Horario del día lunes", "Recuperación del lunes",
        "Classes resume on a Monday schedule",
    ],
)  # fmt: skip
def test_name_with_the_classes_of_another_weekday_is_refused(name):
    assert refusal_code(FRIDAY, FRIDAY, name) == "break_schedule"


@pytest.mark.parametrize(
    "name",
    [
        "4th of July", "12 de octubre", "1 May holiday", "12-13 de octubre", "12.10 Fiesta", "2035-2036 opening",
        "20 de julio", "100 años", "Easter Monday", "Good Friday", "Friday classes cancelled", "No Saturday classes",
        "Holiday; classes resume at 8:00 a.m. Monday", "Fall break (Monday classes resume)",
        "Holiday; Saturday classes meet as usual", "Fiesta (se reanudan clases el lunes a las 7:00)",
        "No Friday or Saturday classes", "Yom Kippur (begins Thursday 6 pm)", "Holiday (offices close at 1 pm)",
        "No day or evening classes", "Día de las 3 culturas", "Puente de 12 a 14 de octubre",
    ],
)  # fmt: skip
def test_ordinary_name_is_accepted(name):
    last = SATURDAY if "13" in name else FRIDAY
    assert add_break(FRIDAY, last, name).breaks[0].name == name


def test_longer_break_may_say_when_classes_resume():
    assert add_break(FRIDAY, SATURDAY, "Recess (Monday classes resume at 8:00)").breaks
    assert refusal_code(FRIDAY, SATURDAY, "14:00-18:00 Fair") == "break_hours"


def test_name_must_agree_with_the_exchange():
    assert add_break(FRIDAY, FRIDAY, "Holiday (Friday classes meet on Saturday)", SATURDAY).exchanges
    for name in ("Holiday; Saturday classes do not meet", "Friday classes replace Saturday classes"):
        assert add_break(FRIDAY, FRIDAY, name, SATURDAY).exchanges
    assert refusal_code(FRIDAY, FRIDAY, "Saturday schedule", SATURDAY) == "break_schedule"


def test_existing_break_keeps_its_name():
    day = date.fromisoformat(FRIDAY)
    calendar = replace(FALL, breaks=(Break(day, day, "Monday schedule"),))
    assert add_break(FRIDAY, FRIDAY, "Monday schedule", calendar=calendar) == calendar
    assert len(add_break(SATURDAY, SATURDAY, "Fair", calendar=calendar).breaks) == 2


@pytest.mark.parametrize(
    "command",
    [
        OpenTerm("id", "T", ROOMS.rooms, "operator:ana"),
        Reserve("id", 1, "Arts", 1, "Music", "T", 1, 0),
        SetTermDates("id", "T", "operator:ana", last="2035-12-21"),
        SetTermRules("id", "T", "operator:ana", lock_past=True),
    ],
    ids=lambda command: type(command).__name__,
)
def test_configured_name_only_prevents_the_opening_of_its_term(tmp_path, command):
    dates = TermDatesConfig(str(FALL.first), str(FALL.last), ((FRIDAY, FRIDAY, "Friday follows Monday schedule"),))
    config = replace(single_host_config(tmp_path, cluster_id="campus", faculties=1), dates={"T": dates})
    driver = Driver(RoomsMachine(ROOMS, calendars=configured_calendars(config)))
    reason = driver.do(command).reason
    assert "dates.T.pauses" in reason and reason.endswith("restart the servers")

    assert isinstance(driver.do(SetTermDates("drop", "T", "operator:ana", drops=(FRIDAY,))), TermChangeResult)
    assert getattr(driver.do(command), "code", None) is None
