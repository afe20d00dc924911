"""Requests for certain hours and weeks, which let several sections share a room."""

from typing import Any

import pytest

from ops.text.refusals import translate_refusal as refusal_in_words
from ops.text.requests import result_reason_in_words
from ops.text.translations import get_translations
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Change, CloseTerm, Correct, OpenTerm, Proposal, Release, TermChangeResult
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import (
    HOURS_RULE,
    WEEKS_RULE,
    Hours,
    hour_texts,
    hours_overlap,
    parse_meeting_times,
    parse_week_ranges,
    week_texts,
)
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.room_status import SHARED, RoomOccupant, RoomStatusQuery
from projections.rooms.state.term import OccupancyCounts
from projections.rooms.state.timetable import Timetable
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.read_models import history_of

MONDAY, TUESDAY = parse_meeting_times(["MO 08:00-09:50"]), parse_meeting_times(["TU 10:00-12:00"])
LATER = parse_meeting_times(["MO 09:50-11:00"])
TERM, ANA = "2025-2", "operator:ana"


@pytest.fixture
def driver() -> Driver:
    """Return a driver in which transaction t1 has room A1 on Monday and t2 has it on Tuesday."""
    driver = Driver(RoomsMachine(Catalog.of([Room("A1", "classroom", "A", 45), Room("A2", "classroom", "A", 60)])))
    driver.begin_epoch()
    driver.allocate("t1", 1, 0, program="Física", fit=Requirements(45, hours=MONDAY, group="01"))
    driver.allocate("t2", 1, 0, program="Física", fit=Requirements(45, hours=TUESDAY, group="02"))
    return driver


def rooms_of(driver: Driver, transaction_id: str) -> tuple[str, ...]:
    result = driver.accept(transaction_id)
    return result.classrooms if result.now is None else result.now


def test_hours_round_trip_through_text() -> None:
    texts = ["WE 07:05-24:00", "MO 00:00-00:05", "MO 08:00-09:50"]
    hours = parse_meeting_times(texts)
    assert hour_texts(hours) == ["MO 00:00-00:05", "MO 08:00-09:50", "WE 07:05-24:00"]
    assert parse_meeting_times(hour_texts(hours)) == hours


@pytest.mark.parametrize(
    "texts",
    [
        ["MO 08:00-09:51"],
        ["MO 08:00-08:00"],
        ["MO 10:00-09:00"],
        ["MO 23:00-24:05"],
        ["mo 08:00-09:00"],
        ["MO 8:00-9:00"],
        ["MO 08:00-10:00", "MO 09:00-11:00"],
        ["MO 08:00-10:00"] * 2,
        [f"{day} {hour:02d}:00-{hour:02d}:30" for day in ("MO", "TU") for hour in range(11)],
    ],
)
def test_invalid_hours_are_rejected(texts: list[str]) -> None:
    with pytest.raises(ValueError, match=HOURS_RULE):
        parse_meeting_times(texts)


def test_a_room_is_free_again_at_the_minute_at_which_a_meeting_ends() -> None:
    assert not hours_overlap(MONDAY, LATER)
    assert hours_overlap(MONDAY, parse_meeting_times(["MO 09:45-11:00"]))
    assert hours_overlap(MONDAY, ())


def test_a14_requests_for_different_hours_can_share_a_room(driver: Driver) -> None:
    assert rooms_of(driver, "t1") == rooms_of(driver, "t2") == ("A1",)
    assert driver.allocate("t3", 1, 0, fit=Requirements(45, hours=LATER)).classrooms == ("A1",)
    assert driver.allocate("t4", 1, 0, fit=Requirements(45, hours=MONDAY)).classrooms == ("A2",)
    term = driver.machine.inventory.terms[TERM]
    assert term.classrooms() == OccupancyCounts(0, 0, 0, 0, 0, shared=2)
    denied = driver.reserve("t5", 1, 0, fit=Requirements(45, hours=MONDAY))
    assert denied.reason == "not enough rooms with 45 seats are free at MO 08:00-09:50"
    assert driver.reserve("t6", 1, 0).reason == "not enough rooms are free"
    assert check_rooms(driver.batches) == []


def test_release_frees_a_shared_room_at_the_released_hours(driver: Driver) -> None:
    driver.do(Release("t1", 1, ANA, "canceled"))
    assert driver.allocate("t3", 1, 0, fit=Requirements(45, hours=MONDAY)).classrooms == ("A1",)
    for transaction_id in ("t2", "t3"):
        driver.do(Release(transaction_id, 1, ANA, "canceled"))
    assert driver.allocate("t4", 2, 0).classrooms == ("A1", "A2"), "it is free at all hours"
    assert check_rooms(driver.batches) == []


def test_retry_with_other_hours_or_section_is_a_conflict(driver: Driver) -> None:
    assert (
        driver.reserve("t1", 1, 0, program="Física", fit=Requirements(45, hours=MONDAY, group="01")).status
        == "ACCEPTED"
    )
    conflict = driver.reserve("t1", 1, 0, program="Física", fit=Requirements(45, hours=TUESDAY, group="02"))
    assert conflict.reason == "this id was already used with different values for hours (horario), group (grupo)"


@pytest.mark.parametrize(
    ("requirements", "message"),
    [
        (Requirements(hours=(118, 96)), f"hours (horario) {HOURS_RULE}"),
        (Requirements(hours=(280, 290)), "hours (horario) must"),
        (Requirements(hours=(2016, 2017)), "hours (horario) must"),
        (Requirements(group=" 02"), "group (grupo) must"),
    ],
)
def test_a20_invalid_hours_or_section_name_is_rejected(
    driver: Driver, requirements: Requirements, message: str
) -> None:
    refusal = driver.reserve("t3", 1, 0, fit=requirements)
    assert (refusal.status, refusal.code) == ("INVALID", "BAD_FIELD")
    assert refusal.reason.startswith(message)


def test_each_event_has_the_lowest_version_that_can_hold_it(driver: Driver) -> None:
    driver.reserve("t3", 1, 0, fit=Requirements(60))
    driver.reserve("t4", 2, 0)
    assert [entry.version for entry in driver.events("Reserved", "Denied")] == [3, 3, 2, 1]


def move(*changes: tuple[str, str, str | None], **fields: Any) -> Correct:
    return Correct("c1", TERM, ANA, "flood", changes=tuple(Change(1, *change) for change in changes), **fields)


def test_moved_allocation_keeps_its_hours(driver: Driver) -> None:
    assert driver.do(move(("t1", "A1", "A2"))) == TermChangeResult("c1", TERM, (Change(1, "t1", "A1", "A2"),))
    assert (rooms_of(driver, "t1"), rooms_of(driver, "t2")) == (("A2",), ("A1",))
    assert driver.reserve("t3", 1, 0, fit=Requirements(45, hours=MONDAY)).classrooms == ("A1",)
    assert driver.reserve("t4", 1, 0, fit=Requirements(45, hours=TUESDAY)).classrooms == ("A2",)
    assert check_rooms(driver.batches) == []


def test_shared_room_can_be_closed_only_if_all_its_sections_move(driver: Driver) -> None:
    driver.allocate("t3", 1, 0, program_id=2, program="Arte", fit=Requirements(60, hours=TUESDAY))
    assert driver.do(move(("t1", "A1", None), closes=("A1",))).reason == "room A1 is not free: it belongs to Física"
    move_refusal = driver.do(move(("t1", "A1", None), ("t2", "A1", None), closes=("A1",)))
    assert move_refusal.reason == ("no other room with 45 seats is free at TU 10:00-12:00 for Física instead of A1")
    driver.do(Release("t3", 1, ANA, "canceled"))
    assert isinstance(driver.do(move(("t1", "A1", None), ("t2", "A1", None), closes=("A1",))), TermChangeResult)
    assert rooms_of(driver, "t1") == rooms_of(driver, "t2") == ("A2",)
    assert check_rooms(driver.batches) == []


def test_move_into_a_room_that_is_taken_at_those_hours_is_refused(driver: Driver) -> None:
    driver.allocate("t3", 1, 0, program_id=2, program="Arte", fit=Requirements(60, hours=MONDAY))
    assert driver.do(move(("t1", "A1", "A2"))).reason == "room A2 is not free: it belongs to Arte"
    assert isinstance(driver.do(move(("t1", "A1", "A2"), ("t3", "A2", "A1"))), TermChangeResult)
    assert (rooms_of(driver, "t1"), rooms_of(driver, "t3")) == (("A2",), ("A1",))


def test_term_close_counts_a_shared_room_once_per_allocation(driver: Driver) -> None:
    assert isinstance(driver.reserve("t3", 1, 0), Proposal)
    assert driver.do(CloseTerm(TERM, ANA, drops_meetings=True))[4:] == (2, 0, 1)


def test_all_week_denial_mentions_rooms_that_were_free_part_of_the_time(driver: Driver) -> None:
    driver.reserve("t3", 2, 0)
    driver.reserve("t4", 1, 0, fit=Requirements(45, hours=MONDAY))
    history = history_of(driver)
    first, _, denied, served = history.decided
    explanation = result_reason_in_words(build_explanation(history, denied), "en")
    assert "one room short. One more was free only part of the time." in explanation
    assert explanation.endswith(
        "This room was suitable but not free: "
        "A1, which Física 01 had on Monday 8:00–9:50, Física 02 on Tuesday 10:00–12:00."
    )
    assert [build_explanation(history, number).shared for number in (first, served)] == [0, 0]


def test_denial_names_suitable_rooms_and_their_occupants_at_those_hours(driver: Driver) -> None:
    long_hours = parse_meeting_times(["MO 09:00-11:00", "TU 09:00-10:00"])
    driver.allocate("t3", 1, 0, program_id=2, program="<Arte>", fit=Requirements(60, hours=long_hours))
    driver.reserve("t4", 1, 0, program_id=3, program="Medicina", fit=Requirements(45, hours=long_hours, group="07"))
    driver.do(Release("t1", 1, ANA, "canceled"))
    history = history_of(driver)
    first, _, third, denied = history.decided
    reason = build_explanation(history, denied)
    assert (reason.taken_more, [(blocker.rooms, [by.request for by in blocker.by]) for blocker in reason.taken]) == (
        0,
        [(["A1"], [first]), (["A2"], [third])],
    )
    assert result_reason_in_words(reason, "en") == (
        "The request was for one classroom with 45 seats for section 07, "
        "every week on Monday 9:00–11:00, Tuesday 9:00–10:00. "
        "No suitable room was left: one room short. "
        "These rooms were suitable but not free: A1, which Física 01 had on Monday "
        "8:00–9:50; A2, which <Arte> had on Monday 9:00–11:00, Tuesday 9:00–10:00."
    )


def test_a_denial_names_five_rooms_and_counts_the_others() -> None:
    rooms = [Room("A0", "classroom", "A", 20), *(Room(f"A{number}", "classroom", "A", 40) for number in range(1, 9))]
    driver = Driver(RoomsMachine(Catalog.of(rooms)))
    driver.begin_epoch()
    close_command = Correct("c1", TERM, ANA, "flood", closes=("A1",))
    driver.allocate("t1", 1, 0, program="Física", fit=Requirements(20))
    assert isinstance(driver.do(close_command), TermChangeResult)
    driver.allocate("t2", 7, 0, program="Física")
    driver.reserve("t3", 1, 0, program="Física", fit=Requirements(30, hours=MONDAY))
    history = history_of(driver)
    assert result_reason_in_words(build_explanation(history, history.decided[-1]), "en").endswith(
        "These rooms were suitable but not free: "
        "A1, which was closed; A2, A3, A4 and A5, which Física had all week; and 3 more."
    )


def test_room_status_shows_occupants_by_hour(driver: Driver) -> None:
    history = history_of(driver)
    query = RoomStatusQuery(history)
    first, second = history.decided
    assert query.occupants_by_room(TERM) == {
        "A1": [RoomOccupant(MONDAY, first, False), RoomOccupant(TUESDAY, second, False)]
    }
    assert [status.state for status in query.rooms(TERM)] == [SHARED, "free"]
    assert [status.request for status in query.rooms(TERM, hours=TUESDAY)] == [second, None]
    assert [status.state for status in query.rooms(TERM, hours=LATER)] == ["free", "free"]


FIRST_HALF, SECOND_HALF = parse_week_ranges(["1-7"]), parse_week_ranges(["8-15"])


def in_weeks_only(weeks: int, hours: Hours = MONDAY, **fields: Any) -> Requirements:
    return Requirements(60, hours=hours, weeks=weeks, **fields)


def test_weeks_are_formatted_as_merged_ranges() -> None:
    assert week_texts(parse_week_ranges(["9", "1-7", "8", "53"])) == ["1-9", "53"]
    assert week_texts(parse_week_ranges([str(week) for week in range(1, 21, 2)])) == [
        str(week) for week in range(1, 21, 2)
    ]


@pytest.mark.parametrize(
    "texts", [["0"], ["1-54"], ["7-1"], ["1-7", "7"], ["1,2"], [""], ["01"], [str(week) for week in range(1, 23, 2)]]
)
def test_invalid_weeks_are_rejected(texts: list[str]) -> None:
    with pytest.raises(ValueError, match=WEEKS_RULE):
        parse_week_ranges(texts)


def test_a14_requests_for_different_weeks_can_share_a_room(driver: Driver) -> None:
    """Only room A2 has 60 seats, so both requests need it."""
    for number, weeks in enumerate((FIRST_HALF, SECOND_HALF)):
        assert driver.allocate(f"w{number}", 1, 0, fit=in_weeks_only(weeks)).classrooms == ("A2",)
    denied = driver.reserve("w2", 1, 0, fit=in_weeks_only(parse_week_ranges(["7", "20"])))
    assert denied.reason == "not enough rooms with 60 seats are free at MO 08:00-09:50 in weeks 7, 20"
    assert driver.reserve("w3", 1, 0, fit=in_weeks_only(0)).reason.endswith("are free at MO 08:00-09:50")
    assert driver.allocate("w4", 1, 0, fit=in_weeks_only(parse_week_ranges(["20"]))).classrooms == ("A2",)
    assert driver.allocate("w5", 1, 0, fit=in_weeks_only(0, TUESDAY)).classrooms == ("A2",)
    assert driver.reserve("w6", 1, 0, fit=in_weeks_only(parse_week_ranges(["30"]), TUESDAY)).code == "NOT_ENOUGH_ROOMS"
    driver.do(Release("w0", 1, ANA, "canceled"))
    assert driver.allocate("w7", 1, 0, fit=in_weeks_only(parse_week_ranges(["7"]))).classrooms == ("A2",)
    assert check_rooms(driver.batches) == []


def test_moved_allocation_keeps_its_weeks(driver: Driver) -> None:
    driver.do(OpenTerm("o", TERM, (*driver.machine.settings.catalog.rooms, Room("A3", "classroom", "A", 60)), ANA))
    driver.allocate("w0", 1, 0, fit=in_weeks_only(FIRST_HALF))
    driver.allocate("w1", 1, 0, program_id=2, program="Arte", fit=in_weeks_only(SECOND_HALF, wishes=("A3",)))
    driver.allocate("w2", 1, 0, program_id=2, program="Arte", fit=in_weeks_only(FIRST_HALF, wishes=("A3",)))
    assert driver.do(move(("w0", "A2", "A3"))).reason == "room A3 is not free: it belongs to Arte"
    assert isinstance(driver.do(move(("w1", "A3", "A2"))), TermChangeResult)
    assert driver.reserve("w3", 1, 0, fit=in_weeks_only(SECOND_HALF)).classrooms == ("A3",)
    move_refusal = driver.do(move(("w2", "A3", None))._replace(transaction_id="c2")).reason
    assert move_refusal == "no other room with 60 seats is free at MO 08:00-09:50 in weeks 1-7 for Arte instead of A3"
    assert refusal_in_words(move_refusal, get_translations("es")).endswith(": Lu 8:00–9:50 (semanas 1–7).")
    assert check_rooms(driver.batches) == []


def test_audit_reports_a_room_that_is_double_booked_in_one_week(driver: Driver, monkeypatch: Any) -> None:
    driver.allocate("w0", 1, 0, fit=in_weeks_only(FIRST_HALF))
    monkeypatch.setattr(Timetable, "free_at", lambda self, _hours: self.rooms)
    driver.allocate("w1", 1, 0, fit=in_weeks_only(parse_week_ranges(["7-9"])))
    assert [violation.rule for violation in check_rooms(driver.batches)] == ["double-grant"]


def test_weeks_appear_in_events_replies_and_explanations(driver: Driver) -> None:
    requirements = in_weeks_only(FIRST_HALF, group="03")
    driver.allocate("w0", 1, 0, program="Física", fit=requirements)
    assert driver.events("Reserved")[-1].version == 4
    assert driver.reserve("w0", 1, 0, program="Física", fit=requirements).fit == requirements
    conflict = driver.reserve("w0", 1, 0, program="Física", fit=requirements._replace(weeks=SECOND_HALF))
    assert conflict.reason == "this id was already used with different values for weeks (semanas)"
    history = history_of(driver)
    assert "in weeks 1–7 on Monday 8:00–9:50" in result_reason_in_words(
        build_explanation(history, history.decided[-1]), "en"
    )
    refusal = driver.reserve("w1", 1, 0, fit=Requirements(45, weeks=FIRST_HALF))
    assert refusal.reason == f"weeks (semanas) {WEEKS_RULE}"
