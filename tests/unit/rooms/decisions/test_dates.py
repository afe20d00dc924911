"""Term dates, limited corrections, amendments and undo, from commands to dated queries."""

from dataclasses import replace
from datetime import date

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import (
    Amendment,
    Change,
    Correct,
    OpenTerm,
    PlacementChange,
    Release,
    RoomPeriod,
    TermChangeResult,
)
from projections.rooms.decisions import replacement_rooms
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
from projections.rooms.event_encoding import fields_version
from projections.rooms.planning.correction_preview import preview_change
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.shortfalls import shortfall_of
from projections.rooms.queries.undo import UndoRefused
from projections.rooms.queries.utilization import UtilizationQuery
from tests.unit.rooms.fall_campus import ANA, FALL, MO_WE, TERM, TWO_WEEKS, FallCampus, october


def test_a_closure_from_wednesday_to_monday_moves_only_those_meetings():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.close("A-1", FALL.periods(october(14), october(19)))
    assert campus.days_in("Algebra", "A-2") == [october(14), october(19)]
    assert len(campus.days_in("Algebra", "A-1")) == 16 * 2 - 1 - 2
    assert [closure.when.date_ranges() for closure in campus.query.closures()] == [[(october(14), october(19))]]


def test_section_returns_to_its_room_after_a_two_week_closure():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.close("A-1", TWO_WEEKS)
    assert [(len(period["hours"]), period["weeks"]) for period in campus.last_export()["at"]] == [
        (5, ["7-8"]),
        (2, ["7"]),
    ]
    assert campus.days_in("Algebra", "A-2") == [october(day) for day in (12, 14, 19, 21)]
    assert campus.book("Talk", MO_WE[0], weeks=["9"]) == ("A-2",)
    assert campus.book("Closed", "TU 08:00-09:00", weeks=["8"]) == ("A-2",)
    campus.dates(last="2026-12-22")
    assert campus.days_in("Algebra", "A-1")[-1] == date(2026, 12, 21)


def test_short_closure_moves_only_the_overlapping_meeting():
    campus = FallCampus(40, 40)
    campus.book("Algebra", "TU 08:00-10:00", "TU 10:00-11:00")
    campus.close("A-1", FALL.periods(october(13), october(13), parse_meeting_times(["TU 09:00-09:30"])))
    assert [meeting[1:4] for meeting in campus.query.meetings_on(october(13))] == [(480, 600, "A-2"), (600, 660, "A-1")]
    assert campus.days_in("Algebra", "A-2") == [october(13)]
    assert campus.query.closures()[0].when.occurrences() == [(october(13), 540, 570)]


def test_closed_room_is_not_bookable_on_a_holiday():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.close("A-1", FALL.periods(date(2026, 9, 7), date(2026, 9, 11)))
    assert campus.days_in("Algebra", "A-2") == [date(2026, 9, 9)]
    assert campus.book("Exam", MO_WE[0], weeks=["2"]) == ("A-2",)


def test_term_break_cannot_be_removed_if_an_exam_would_then_collide_with_a_class():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    assert campus.book("Too early", MO_WE[0], weeks=["1"]) == ()
    assert campus.book("Exam", MO_WE[0], weeks=["2"]) == ("A-1",)
    refusal = campus.dates(drops=("2026-09-07",))
    assert refusal[2:4] == ("NOT_FREE", "room A-1 would be used on 2026-09-07 at 08:00 by Exam and Algebra")


def test_temporarily_closed_room_is_suggested_only_for_the_other_dates():
    campus = FallCampus(40)
    campus.dates()
    campus.close("A-1", TWO_WEEKS)
    assert campus.book("Algebra", *MO_WE) == ()
    history = campus.history
    number = history.decided[0]
    shortfall = shortfall_of(history, number, build_explanation(history, number))
    assert shortfall.blocked == [(["A-1"], [40], [])]
    [remedy] = shortfall.remedies
    assert (remedy.kind, remedy.rooms) == ("nearly_free", ["A-1"])
    assert [taken.meeting.day.day for taken in remedy.taken_dates] == [12, 14, 19, 21]


def test_swap_of_one_weekly_meeting_leaves_the_other_meetings_in_place():
    campus = FallCampus(40, 40)
    campus.book("Algebra", "MO 12:00-13:00", "WE 12:00-13:00")
    campus.book("Biology", "MO 12:00-13:30", "FR 12:00-13:00")
    swap = Change(1, "Algebra", "A-1", "A-2"), Change(1, "Biology", "A-2", "A-1")
    campus.correct(changes=swap, at=(Period(parse_meeting_times(["MO 12:00-13:00"])),))
    weekdays = {
        (name, room): {day.weekday() for day in campus.days_in(name, room)}
        for name in ("Algebra", "Biology")
        for room in ("A-1", "A-2")
    }
    assert list(weekdays.values()) == [{2}, {0}, {0}, {4}]


def test_a_section_that_outgrows_its_room_keeps_it_until_a_larger_one_is_free():
    campus = FallCampus(40, 70)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", *MO_WE)
    enlargement = (Amendment(1, "Algebra", seats=62),)
    assert campus.correct(amendments=enlargement).changes == ()
    assert [(section.program, section.fit.seats) for section in campus.query.over_capacity_sections()] == [
        ("Algebra", 62)
    ]
    retry = campus.reserve("Algebra", 1, 0, fit=Requirements(30, hours=parse_meeting_times(MO_WE)), program_id=0)
    assert retry.status == "ACCEPTED"
    campus.do(Release("Biology", 1, ANA, "canceled"))
    assert campus.correct(amendments=enlargement).changes == (Change(1, "Algebra", "A-1", "A-2"),)
    assert campus.query.over_capacity_sections() == []


def test_amendment_to_hours_without_a_free_room_is_refused():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", "FR 08:00-10:00")
    state_before = campus.machine.to_plain()
    amendment = Amendment(1, "Algebra", hours=parse_meeting_times(["FR 09:00-11:00"]))
    assert campus.correct(amendments=(amendment,), allow_unplaced=True).code == "NOT_FREE"
    assert campus.machine.to_plain() == state_before
    campus.correct(amendments=(amendment, Amendment(1, "Biology", hours=parse_meeting_times(MO_WE))))
    assert {day.weekday() for day in campus.days_in("Algebra", "A-1")} == {4}


def test_a_section_without_a_room_gets_one_at_its_new_hours():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    campus.correct(changes=(Change(1, "Algebra", "A-1", ""),))
    campus.book("Biology", *MO_WE)
    campus.correct(amendments=(Amendment(1, "Algebra", hours=parse_meeting_times(["FR 08:00-10:00"])),))
    assert len(campus.days_in("Algebra", "A-1")) == 16


def test_all_week_allocation_can_be_moved_for_one_day():
    campus = FallCampus(40, 40)
    campus.book("Office")
    campus.correct(changes=(Change(1, "Office", "A-1", None),), at=FALL.periods(october(14), october(14)))
    assert campus.days_in("Office", "A-2") == [october(14)]
    assert campus.book("Vote", "WE 08:00-18:00", weeks=["7"]) == ("A-1",)


def test_correction_based_on_stale_placements_is_refused():
    campus = FallCampus(40, 40, 40)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", "FR 08:00-10:00")
    stale_changes = tuple(campus.query.changes_to_vacate(["A-1"], TWO_WEEKS))
    campus.correct(changes=(Change(1, "Algebra", "A-1", "A-3"),), at=TWO_WEEKS)
    assert campus.correct(closes=("A-1",), changes=stale_changes, at=TWO_WEEKS).code == "OVERTAKEN"
    assert campus.days_in("Biology", "A-2") == []


def test_closure_relocates_meetings_by_date_and_leaves_the_rest_unplaced():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", "FR 08:00-10:00")
    campus.book("Exam", MO_WE[1], "FR 08:00-10:00", weeks=["7"])
    refusal = campus.close("A-1", TWO_WEEKS)
    assert (refusal.code, sorted(refusal.reason.values["sections"])) == ("NOT_FREE", ["Algebra", "Biology"])
    changes = tuple(campus.query.changes_to_vacate(["A-1"], TWO_WEEKS))
    command = campus.command(closes=("A-1",), at=TWO_WEEKS, changes=changes, allow_unplaced=True)
    preview = preview_change(campus.machine, command)
    second_preview = preview_change(campus.machine, command._replace(changes=preview.answer.changes))
    assert campus.do(command) == preview.answer == second_preview.answer
    assert campus.days_in("Algebra", "A-2") == [october(12), october(19), october(21)]
    unplaced = [section.unplaced.date_ranges() for section in campus.query.unplaced_sections()]
    assert unplaced == [[(october(14), october(14))], [(october(16), october(16))]]
    assert [effect.unplaced for effect in preview.effects if not effect.is_empty] == [
        section.unplaced for section in campus.query.unplaced_sections()
    ]
    campus.do(Release("Exam", 1, ANA, "canceled"))
    campus.correct(changes=(PlacementChange(1, "Algebra", "", None),))
    assert [section.program for section in campus.query.unplaced_sections()] == ["Biology"]


def test_undo_restores_placements_and_closures_unless_a_later_change_conflicts():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    state_before = campus.machine.inventory.terms[TERM].to_plain()
    campus.close("A-1", TWO_WEEKS)
    campus.undo()
    assert campus.machine.inventory.terms[TERM].to_plain() == state_before
    campus.correct(changes=(Change(1, "Algebra", "A-1", "A-2"),), at=TWO_WEEKS)
    campus.book("Exam", MO_WE[0], weeks=["8"])
    with pytest.raises(UndoRefused, match="gave room A-1 to Exam") as refusal:
        campus.undo()
    assert refusal.value.conflict == campus.query.sections[-1].request


@pytest.mark.parametrize("at", [(), (Period(),), (Period(weeks=parse_week_ranges(["30"])),)])
def test_closure_for_an_empty_period_is_rejected(at):
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    assert campus.correct(closes=("A-2",), at=at).code == "BAD_FIELD"


def test_invalid_date_range_suggests_the_likely_date():
    with pytest.raises(InvalidDates, match="2026-10-12 is a Monday, not a Friday; did you mean 2026-10-16"):
        FALL.periods(october(12), october(12), parse_meeting_times(["FR 12:00-13:00"]))
    with pytest.raises(InvalidDates, match="is before the start date") as error:
        FALL.periods(october(12), date(2025, 10, 23))
    assert error.value.suggestion == october(23)


def test_weeks_start_on_sunday_if_the_term_starts_on_a_sunday():
    calendar = TermCalendar(date(2026, 8, 30), date(2026, 12, 20))
    assert [calendar.date_of(week, 0) for week in (1, 3)] == [date(2026, 8, 31), date(2026, 9, 14)]
    assert (calendar.date_of(1, 6), calendar.week_of(date(2026, 9, 6))) == (date(2026, 8, 30), 2)


def test_breaks_outside_the_term_and_shifting_week_one_after_a_closure_are_refused():
    campus = FallCampus(40)
    assert isinstance(campus.dates(pauses=(("2026-11-23", "2026-11-27", "Recess"),)), TermChangeResult)
    assert [pause["name"] for pause in campus.last_export()["pauses"]] == ["Labor Day", "Recess"]
    assert campus.dates(pauses=(("2027-01-01", "2027-01-01", "New Year"),)).code == "BAD_FIELD"
    assert campus.dates(drops=("2026-11-24",)).code == "BAD_FIELD"
    campus.close("A-1", TWO_WEEKS)
    assert campus.dates(first="2026-08-24").code == "NOT_FREE"
    assert isinstance(campus.dates(first="2026-09-02"), TermChangeResult)


def test_single_date_booking_prevents_shifting_week_one_but_weekly_meetings_do_not():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    assert isinstance(campus.dates(first="2026-08-24"), TermChangeResult)
    campus.book("Exam", "WE 10:00-12:00", weeks=["8"])
    refusal = campus.dates(first="2026-08-31")
    assert refusal.code == "NOT_FREE" and "would move to other dates: Exam on 2026-10-14" in refusal.reason
    assert isinstance(campus.dates(first="2026-08-26"), TermChangeResult)
    assert campus.days_in("Exam", "A-1") == [october(14)]


def test_audit_reports_a_term_date_change_that_shifts_a_booking(monkeypatch):
    campus = FallCampus(40)
    campus.book("Exam", "WE 10:00-12:00", weeks=["7"])
    monkeypatch.setattr("projections.rooms.decisions.term_dates._moved_week_one_reason", lambda *_: None)
    campus.dates(first="2026-08-24")
    assert [violation.rule for violation in check_rooms(campus.batches)] == ["calendar"]


def test_configured_dates_do_not_change_the_receipt_of_opening_a_term():
    campus = FallCampus(40)
    command = OpenTerm("open", TERM, campus.machine.settings.catalog.rooms, ANA)
    decision = campus.decide(command)
    assert decision.events[decision.reports].type == campus.events()[campus.decide(command).seq - 1].type
    assert campus.query.calendar == FALL


def test_a_request_outside_the_term_is_refused():
    requirements = Requirements(hours=parse_meeting_times(MO_WE), weeks=parse_week_ranges(["17"]))
    assert FallCampus(40).reserve("late", 1, 0, fit=requirements).code == "BAD_FIELD"


def test_faculty_cannot_move_into_another_facultys_restricted_room():
    campus = FallCampus(40)
    restricted_room = Room("B-1", "classroom", "B", 40, kept_for=(OwningFaculty(2, "Law"),))
    campus.do(OpenTerm("open", TERM, (*campus.machine.settings.catalog.rooms, restricted_room), ANA))
    campus.book("Algebra", *MO_WE)
    assert campus.correct(actor="faculty:1", changes=(Change(1, "Algebra", "A-1", "B-1"),)).code == "FORBIDDEN"


@pytest.mark.parametrize("at", [None, TWO_WEEKS])
def test_faculty_cannot_extend_its_use_of_another_facultys_restricted_room(at):
    campus = FallCampus(40)
    restricted_room = Room("B-1", "classroom", "B", 40, kept_for=(OwningFaculty(2, "Law"),))
    campus.do(OpenTerm("open", TERM, (*campus.machine.settings.catalog.rooms, restricted_room), ANA))
    campus.book("Algebra", *MO_WE)
    campus.book("Botany", "FR 08:00-10:00")
    campus.correct(changes=(Change(1, "Algebra", "A-1", "B-1"),), at=at)
    campus.correct(changes=(Change(1, "Algebra", "A-1", ""),))

    def amend(*hours, **fields):
        amendment = Amendment(1, "Algebra", hours=parse_meeting_times(hours))
        return campus.correct(actor="faculty:1", amendments=(amendment,), **fields)

    assert amend("MO 08:00-10:00").changes == ()
    assert amend("MO 08:00-10:00", "FR 08:00-10:00").code == "NOT_FREE"
    if at is None:
        assert amend("MO 08:00-10:00", "FR 08:00-10:00", exact=True).code == "FORBIDDEN"
    amend("TU 08:00-10:00")
    assert [placement.room for placement in campus.query.sections[0].placements] == ["A-1"]


def test_faculty_cannot_add_the_breaks_to_its_use_of_another_facultys_restricted_room():
    campus = FallCampus(40)
    restricted_room = Room("B-1", "classroom", "B", 40, kept_for=(OwningFaculty(2, "Law"),))
    campus.do(OpenTerm("open", TERM, (*campus.machine.settings.catalog.rooms, restricted_room), ANA))
    campus.book("Algebra", *MO_WE)
    campus.correct(changes=(Change(1, "Algebra", "A-1", "B-1"),))
    campus.correct(actor="faculty:1", amendments=(Amendment(1, "Algebra", weeks=parse_week_ranges(["1-3"])),))
    assert [placement.room for placement in campus.query.sections[0].placements] == ["A-1"]


def test_corrections_of_a_faculty_cannot_use_up_the_transaction_quota():
    campus = FallCampus(40, 40)
    campus.machine.settings = replace(campus.machine.settings, bounds=Quotas(transactions_max=20))
    campus.book("Algebra", *MO_WE)
    replies = [campus.correct(actor="faculty:1", amendments=(Amendment(1, "Algebra", seats),)) for seats in range(20)]
    assert replies[-1].code == "LIMIT_REACHED"
    assert campus.allocate("other", 1, 0, faculty_id=2).classrooms == ("A-2",)
    assert isinstance(campus.correct(amendments=(Amendment(1, "Algebra", 35),)), TermChangeResult)
    assert campus.correct(actor="faculty:1", changes=(Change(1, "Algebra", "A-1", ""),)).changes


def test_number_of_distinct_time_boundaries_per_room_is_limited():
    campus = FallCampus(40, 40, 40)
    campus.book("Archive")

    def close(slots):
        return campus.correct(closures=tuple(RoomPeriod("A-3", True, (slot, slot + 1)) for slot in slots))

    def move(slots):
        changes = (PlacementChange(1, "Archive", "A-1", "A-2", (slot, slot + 1)) for slot in slots)
        return campus.correct(changes=tuple(changes))

    for correct in (close, move):
        assert isinstance(correct(range(0, 80, 2)), TermChangeResult)
        assert "at most 100 different start and end times" in correct(range(80, 160, 2)).reason


def test_the_search_for_rooms_on_single_dates_is_bounded(monkeypatch):
    monkeypatch.setattr(replacement_rooms, "DATE_SEARCHES_MAX", 10)
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.book("Botany", *MO_WE)
    assert campus.close("A-1", None).code == "NOT_FREE"
    assert isinstance(campus.close("A-1", None, allow_unplaced=True), TermChangeResult)  # no date needs a search
    campus.undo()
    campus.correct(changes=(Change(1, "Botany", "A-2", ""),), at=TWO_WEEKS)
    assert "correct fewer rooms" in campus.close("A-1", None, allow_unplaced=True).reason


@pytest.mark.parametrize("change", ["week 1", "list of rooms"])
def test_undo_is_refused_after_week_one_or_the_room_list_changed(change):
    campus = FallCampus(40, 40)
    rooms = campus.machine.settings.catalog.rooms
    campus.do(OpenTerm("open", TERM, rooms, ANA))
    campus.close("A-1", TWO_WEEKS)
    campus.correct(reopens=("A-1",))
    campus.dates(first="2026-08-24") if change == "week 1" else campus.do(OpenTerm("again", TERM, rooms[::-1], ANA))
    with pytest.raises(UndoRefused, match=change):
        campus.undo()


def test_events_use_the_lowest_version_that_can_represent_them():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", "FR 08:00-10:00", also=("BIOL 3560 B",))
    campus.do(Correct("old", TERM, ANA, "flood", changes=(Change(1, "Algebra", "A-1", "A-2"),)))
    campus.undo()
    campus.close("A-1", TWO_WEEKS)
    assert [fields_version(entry.version) for entry in campus.events("Reserved", "Corrected")] == [3, 5, 1, 1, 5]
    assert [lifecycle.program for lifecycle in RequestQuery(campus.history).search(program="biol 3560")] == ["Biology"]


def test_utilization_is_prorated_over_the_dates():
    campus = FallCampus(40, 40)
    campus.book("Algebra", "TU 08:00-10:00")
    campus.close("A-1", TWO_WEEKS)
    usages = UtilizationQuery(campus.history, TERM).by_room().values()
    assert [(usage.used, usage.open) for usage in usages] == [
        (120 * 14 // 16, 4 * 720 * 14 // 16 + 720 * 13 // 15),  # one weekday has a holiday
        (120 * 2 // 16, 3_600),
    ]


def test_conditional_correction_takes_plain_tuples():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.correct(changes=((1, "Algebra", "A-1", "A-2"),), read_seq=campus.history.seq)
    campus.correct(amendments=((1, "Algebra", 20),), read_seq=campus.history.seq)
    assert (campus.days_in("Algebra", "A-1"), campus.query.sections[0].fit.seats) == ([], 20)
