"""The schedule above a program's chat includes its bookings in a year, and names a published term."""

from dataclasses import replace

import pytest

from nodes.config.cluster import single_host_config
from ops.text.translations import get_translations
from ops.web.chat.program_schedule import ProgramScheduleCache
from ops.web.live.log_follower import LogFollower
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import SetTermDates
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

YEAR = "Year 2026-08-03"
TERMS = {
    "Fall": ("2026-08-03", "2026-11-27"),
    "Spring": ("2027-01-18", "2027-05-07"),
    YEAR: ("2026-08-03", "2027-08-01"),
}


@pytest.mark.parametrize(("today", "term"), [("2026-11-04", "Fall"), ("2027-01-06", "Spring")])
def test_schedule_has_the_bookings_of_the_year(tmp_path, monkeypatch, today, term):
    monkeypatch.setenv("AULARIO_NOW", f"{today} 07:00")
    driver = Driver(RoomsMachine(Catalog.of([Room("A1", "classroom", "A", 45)])))
    driver.begin_epoch()
    for name, dates in TERMS.items():
        driver.do(SetTermDates(f"dates-{dates[1]}", name, "operator:ana", *dates))
    rehearsals = Requirements(hours=parse_meeting_times(["WE 18:00-19:00"]))
    driver.allocate("choir", 1, 0, program="Choir", term=YEAR, fit=rehearsals)
    config = replace(single_host_config(tmp_path, cluster_id="campus"), term="Fall")
    follower = LogFollower(config)
    for batch in driver.batches:
        follower.history.apply(batch)

    schedules = ProgramScheduleCache(follower, RoomMapBuilder(follower, config), [])
    schedule = schedules.get_schedule("Choir", get_translations("en"))

    assert schedule.term == term
    assert [line.rooms for day in schedule.now for line in day.lines] == ["A1"]
