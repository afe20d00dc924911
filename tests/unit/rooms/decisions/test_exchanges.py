"""A holiday whose classes meet on another date: what is booked on both days, and which exchanges are refused."""

from datetime import date

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import (
    Amendment,
    OpenTerm,
    PlacementChange,
    Reinstate,
    Release,
    SetTermDates,
    TermChangeResult,
)
from projections.rooms.decisions.term_dates import changed_calendar
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from projections.rooms.domain.instructors import instructors_of
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.event_encoding import event_of, with_moment
from projections.rooms.events import TermDated
from projections.rooms.planning.correction_preview import preview_change
from projections.rooms.queries.undo import UndoRefused
from tests.unit.rooms.fall_campus import ANA, FALL, MO_WE, TERM, FallCampus

HOLIDAY, TUESDAY, SATURDAY = "2026-10-12", "2026-10-13", "2026-12-05"
MONDAYS, TUESDAYS = "MO 08:00-10:00", "TU 08:00-10:00"


def exchange_command(target):
    return SetTermDates(f"exchange {target}", TERM, ANA, pauses=((HOLIDAY, HOLIDAY, "Holiday", target),))


def exchanged_campus(target):
    campus = FallCampus(40, 40, 40)
    assert isinstance(campus.do(exchange_command(target)), TermChangeResult)
    return campus


def meetings_of(campus, name):
    """Return the start of a booking's meeting on each date, in hours."""
    [booking] = campus.history.bookings_with_id(name)
    state = booking.to_state()
    return {str(day): start // 60 for day, start, _ in state.dated_times(state.meetings).occurrences()}


def amend(campus, first="", last="", **values):
    result = campus.correct(amendments=(Amendment(1, "Algebra", **values),), first=first, last=last)
    assert isinstance(result, TermChangeResult), result


def move(campus, first, last=""):
    result = campus.correct(changes=(PlacementChange(1, "Algebra", "A-1", "A-2"),), first=first, last=last)
    assert isinstance(result, TermChangeResult), result


def release(campus, day):
    campus.set_log_time(f"{day} 07:00")
    campus.do(Release("Algebra", 1, ANA, "cancelled", since=day))


def at(*texts):
    return parse_meeting_times(texts)


@pytest.mark.parametrize(
    ("hours", "fields", "target", "meets_on_target"),
    [
        (MONDAYS, {}, TUESDAY, True),
        (TUESDAYS, {}, TUESDAY, False),
        (MONDAYS, {"weeks": ["1-8"], "skips_breaks": True}, SATURDAY, False),
        (MONDAYS, {"weeks": ["9-15"], "skips_breaks": True}, SATURDAY, True),
        (MONDAYS, {"last": "2026-10-30"}, SATURDAY, False),
        (MONDAYS, {"first": "2026-10-30"}, SATURDAY, True),
        (TUESDAYS, {"first": TUESDAY, "last": "2026-10-20"}, TUESDAY, False),
    ],
)
def test_real_dates_decide_whether_a_series_meets(hours, fields, target, meets_on_target):
    campus = exchanged_campus(target)
    campus.book("Algebra", hours, **fields)
    days = meetings_of(campus, "Algebra")
    assert (target in days, HOLIDAY in days) == (meets_on_target, False)


@pytest.mark.parametrize(
    ("hours", "fields", "day"),
    [
        ((), {"dates": ((TUESDAY, 480, 600),)}, TUESDAY),
        ((), {"dates": ((HOLIDAY, 480, 600),)}, HOLIDAY),
        ((TUESDAYS,), {"weeks": ["7"]}, TUESDAY),
        ((MONDAYS,), {"weeks": ["7"]}, HOLIDAY),
        ((TUESDAYS,), {"first": TUESDAY, "last": TUESDAY}, TUESDAY),
        ((MONDAYS,), {"first": TUESDAY, "last": TUESDAY}, TUESDAY),
    ],
)
def test_single_booking_keeps_its_date_also_with_new_hours(hours, fields, day):
    campus = exchanged_campus(TUESDAY)
    campus.book("Algebra", *hours, **fields)
    assert meetings_of(campus, "Algebra") == {day: 8}
    amend(campus, hours=at(f"{'MO' if day == HOLIDAY else 'TU'} 14:00-16:00"))
    assert meetings_of(campus, "Algebra") == {day: 14}


def test_cancellation_follows_its_own_meeting_to_new_weekdays():
    campus = exchanged_campus(SATURDAY)
    campus.book("Algebra", *MO_WE)
    amend(campus, "2026-10-14", "2026-10-14", cancels=True)
    amend(campus, hours=at("TU 08:00-10:00", "TH 08:00-10:00"))
    assert meetings_of(campus, "Algebra").keys() & {TUESDAY, "2026-10-15"} == {TUESDAY}


HARMLESS = {
    "earlier cancellation": lambda campus: amend(campus, "2026-10-05", "2026-10-05", cancels=True),
    "hours from before": lambda campus: amend(campus, "2026-10-07", hours=at("MO 12:00-14:00")),
    "hours from the holiday": lambda campus: amend(campus, HOLIDAY, hours=at("MO 12:00-14:00")),
    "hours from after": lambda campus: amend(campus, "2026-12-15", hours=at("MO 12:00-14:00")),
    "room from before": lambda campus: move(campus, "2026-10-07"),
    "room from after": lambda campus: move(campus, "2026-12-15"),
    "room in the week before": lambda campus: move(campus, "2026-10-05", "2026-10-09"),
    "enrollment": lambda campus: amend(campus, "2026-10-07", seats=35),
    "instructor": lambda campus: amend(campus, "2026-10-07", accounts=("eva@example.edu",)),
    "release": lambda campus: release(campus, "2026-10-08"),
    "both days": lambda campus: campus.book("Botany", *MO_WE, first="2026-10-01", last="2026-12-10"),
    "neither day": lambda campus: campus.book("Botany", *MO_WE, weeks=["1-6"], skips_breaks=True),
    "other weekday": lambda campus: campus.book("Botany", "WE 08:00-10:00", last=HOLIDAY),
    "all week": lambda campus: campus.book("Office"),
    "long closure": lambda campus: campus.correct(closes=("A-3",), first="2026-10-01"),
    "weekly closure": lambda campus: campus.correct(closes=("A-3",), at=((at(MONDAYS), 0),)),
}


@pytest.mark.parametrize("target", [TUESDAY, SATURDAY])
@pytest.mark.parametrize("situation", HARMLESS)
def test_exchange_can_be_added_and_removed(situation, target):
    campus = FallCampus(40, 40, 40)
    campus.book("Algebra", *MO_WE)
    HARMLESS[situation](campus)
    assert isinstance(campus.do(exchange_command(target)), TermChangeResult)
    assert (target in meetings_of(campus, "Algebra")) == (situation != "release")
    assert isinstance(campus.dates(drops=(HOLIDAY,)), TermChangeResult)
    assert (HOLIDAY in meetings_of(campus, "Algebra")) == (situation != "release")


def test_change_from_the_following_week_does_not_prevent_an_exchange():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    move(campus, "2026-10-19")
    assert isinstance(campus.do(exchange_command(TUESDAY)), TermChangeResult)
    assert date.fromisoformat(TUESDAY) in campus.days_in("Algebra", "A-1")


CHANGES = {
    "hours": lambda campus, *days: amend(campus, *days, hours=at("MO 12:00-14:00")),
    "room": move,
    "instructor": lambda campus, *days: amend(campus, *days, accounts=("eva@example.edu",)),
}


def values_on(campus, day):
    [booking] = campus.history.bookings_with_id("Algebra")
    day = date.fromisoformat(day)
    return [
        (room, start, instructors_of(booking.requirements, Occurrence(day, start, end), booking.calendar))
        for room, start, end in booking.meetings_on(day)
    ]


@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.parametrize(
    ("hours", "last", "target", "days"),
    [
        ((MONDAYS,), "", TUESDAY, (TUESDAY,)),
        ((MONDAYS,), "", "2026-10-17", ("2026-10-15",)),
        ((MONDAYS,), "", "2026-10-10", ("2026-10-11",)),
        (MO_WE, "", "2026-10-17", ("2026-10-15",)),
        (MO_WE, "2026-10-16", TUESDAY, (TUESDAY,)),
        (MO_WE, "", TUESDAY, (TUESDAY, "2026-10-19")),
    ],
)
def test_exchange_after_a_change_is_refused_or_equals_an_exchange_before_it(hours, last, target, days, change):
    early, late = exchanged_campus(target), FallCampus(40, 40, 40)
    for campus in (early, late):
        campus.book("Algebra", *hours, last=last)
        if (change, last) == ("hours", "2026-10-16"):  # Wednesday's meeting must remain
            amend(campus, *days, hours=at("MO 12:00-14:00", "WE 12:00-14:00"))
        else:
            CHANGES[change](campus, *days)
    result = late.do(exchange_command(target))
    if isinstance(result, TermChangeResult):
        assert values_on(late, target) == values_on(early, target)
    else:
        assert result.reason.values["cause"] == "changed"


def test_new_instructor_from_the_day_after_does_not_prevent_an_exchange():
    campus = FallCampus(40)
    campus.book("Algebra", MONDAYS)
    amend(campus, "2026-10-14", accounts=("eva@example.edu",))
    assert isinstance(campus.do(exchange_command(TUESDAY)), TermChangeResult)


def hold_talk(campus):
    campus.reserve("Talk", 1, 0, fit=Requirements(dates=((TUESDAY, 600, 660),)))


def start_late_with_new_weekday(campus):
    amend(campus, hours=at("WE 08:00-10:00"))
    assert isinstance(campus.correct(amendments=(Amendment(1, "Algebra", first="2026-11-02"),)), TermChangeResult)
    amend(campus, "2026-10-26", hours=at(*MO_WE))


def begin_holiday(campus):
    campus.set_log_time(f"{HOLIDAY} 07:00")


# The target, what happens before the exchange, the code or cause of the refusal, and the date that it names.
AUDITED_OBSTACLES = [
    (TUESDAY, lambda campus: campus.book("Talk", dates=((TUESDAY, 600, 660),)), "dated", TUESDAY),
    (TUESDAY, lambda campus: campus.book("Talk", "MO 11:00-12:00", weeks=["7"]), "dated", HOLIDAY),
    (TUESDAY, hold_talk, "dated", TUESDAY),
    (TUESDAY, lambda campus: amend(campus, HOLIDAY, HOLIDAY, cancels=True), "edited", HOLIDAY),
    (TUESDAY, lambda campus: amend(campus, "2026-10-05", "2026-10-05", dates=((TUESDAY, 0, 60),)), "edited", TUESDAY),
    (TUESDAY, lambda campus: campus.book("Botany", MONDAYS, last=HOLIDAY), "range", HOLIDAY),
    (SATURDAY, lambda campus: campus.book("Botany", MONDAYS, weeks=["9-15"], skips_breaks=True), "range", SATURDAY),
    (TUESDAY, lambda campus: campus.correct(closes=("A-3",), first=TUESDAY), "EXCHANGE_CLOSURE", TUESDAY),
    (SATURDAY, lambda campus: move(campus, "2026-11-02"), "changed", HOLIDAY),
    (TUESDAY, begin_holiday, "EXCHANGE_PAST", HOLIDAY),
]
OTHER_OBSTACLES = [
    (SATURDAY, start_late_with_new_weekday, "range", SATURDAY),
    (TUESDAY, lambda campus: amend(campus, "2026-10-05", "2026-10-23", cancels=True), "edited", HOLIDAY),
    (TUESDAY, lambda campus: move(campus, HOLIDAY, HOLIDAY), "changed", HOLIDAY),
    (TUESDAY, lambda campus: amend(campus, TUESDAY, seats=35), "changed", HOLIDAY),
    ("2026-10-17", lambda campus: move(campus, "2026-10-14"), "changed", HOLIDAY),
    (TUESDAY, lambda campus: move(campus, TUESDAY, "2026-10-16"), "changed", HOLIDAY),
    (SATURDAY, lambda campus: amend(campus, "2026-11-02", hours=at("MO 12:00-14:00")), "changed", HOLIDAY),
    (SATURDAY, lambda campus: amend(campus, "2026-11-02", accounts=("eva@example.edu",)), "changed", HOLIDAY),
]


def obstructed_campus(prepare):
    campus = FallCampus(40, 40, 40)
    campus.book("Algebra", *MO_WE)
    prepare(campus)
    return campus


@pytest.mark.parametrize(("target", "prepare", "cause", "day"), AUDITED_OBSTACLES + OTHER_OBSTACLES)
def test_exchange_is_refused_with_its_cause(target, prepare, cause, day):
    reason = obstructed_campus(prepare).do(exchange_command(target)).reason
    assert (reason.values.get("cause", reason.code), reason.values["date"]) == (cause, day)
    assert day in reason


@pytest.mark.parametrize(("target", "prepare"), [obstacle[:2] for obstacle in AUDITED_OBSTACLES])
def test_audit_reports_an_exchange_that_should_have_been_refused(target, prepare):
    campus = obstructed_campus(prepare)
    event = event_of(TermDated.of(1, changed_calendar(FALL, exchange_command(target))), ANA, "forged")
    campus.commit("rooms", with_moment(event, campus.machine.moment_at(campus.now_us)))
    [violation] = check_rooms(campus.batches)
    assert "exchange" in str(violation)


def test_exchange_cannot_be_removed_or_changed_until_its_booking_is_cancelled():
    campus = exchanged_campus(TUESDAY)
    campus.book("Talk", dates=((TUESDAY, 600, 660),))
    for refusal in (campus.dates(drops=(HOLIDAY,)), campus.do(exchange_command(SATURDAY))):
        assert refusal.reason.values["dates"] == [TUESDAY]
    campus.do(Release("Talk", 1, ANA, "cancelled"))
    reinstatement = Reinstate("Talk", 1, ANA, "undo", campus.batches[-1].last_seq)
    assert isinstance(campus.dates(drops=(HOLIDAY,)), TermChangeResult)
    assert campus.do(reinstatement).code == "OVERTAKEN"
    assert check_rooms(campus.batches) == []


def test_undo_does_not_return_a_booking_to_an_exchanged_day():
    campus = FallCampus(40)
    campus.book("Algebra", dates=((TUESDAY, 600, 660),))
    amend(campus, dates=(("2026-10-20", 600, 660),))
    campus.do(exchange_command(TUESDAY))
    with pytest.raises(UndoRefused, match="exchanged"):
        campus.undo()


def campus_with_overlapping_term():
    campus = FallCampus(40)
    campus.book("Algebra", MONDAYS)
    campus.do(OpenTerm("open", "short", campus.machine.settings.catalog.rooms, ANA))
    campus.do(SetTermDates("short", "short", ANA, "2026-10-04", "2026-10-30"))
    campus.allocate("Botany", 1, 0, term="short", fit=Requirements(hours=at(TUESDAYS)))
    return campus


def test_exchange_must_not_collide_with_an_overlapping_term():
    reason = campus_with_overlapping_term().do(exchange_command(TUESDAY)).reason
    assert (reason.code, reason.values["date"], reason.values["term"]) == ("DATES_CONFLICT", TUESDAY, "short")


def test_audit_reports_a_double_booking_that_only_the_exchange_creates():
    campus = campus_with_overlapping_term()
    assert check_rooms(campus.batches) == []
    event = event_of(TermDated.of(1, changed_calendar(FALL, exchange_command(TUESDAY))), ANA, "forged")
    campus.commit("rooms", with_moment(event, campus.machine.moment_at(campus.now_us)))
    [violation] = check_rooms(campus.batches)
    assert "A-1" in str(violation)


@pytest.mark.parametrize(
    "fields", [{"dates": ((TUESDAY, 480, 600),)}, {"hours": parse_meeting_times([TUESDAYS]), "weeks": 1 << 6}]
)
def test_denied_request_keeps_its_date(fields):
    campus = FallCampus(40)
    campus.reserve("Exam", 2, 0, term=TERM, fit=Requirements(**fields))
    assert isinstance(campus.do(exchange_command(TUESDAY)), TermChangeResult)
    [denied] = campus.history.bookings_with_id("Exam")
    assert [str(each.day) for each in denied.dated_times(Times.of(denied.hours)).occurrences()] == [TUESDAY]


def test_denied_class_is_not_edited_on_the_other_date():
    campus = FallCampus(40)
    campus.reserve("Exam", 2, 0, term=TERM, fit=Requirements(dates=((TUESDAY, 480, 600), ("2026-10-20", 480, 600))))
    campus.do(exchange_command(TUESDAY))
    refusal = campus.correct(amendments=(Amendment(1, "Exam", cancels=True),), first="2026-10-20", last="2026-10-20")
    assert "request its rooms again" in refusal.reason


def test_past_day_can_be_exchanged_without_bookings():
    campus = FallCampus(40)
    campus.dates(last="2026-12-19")
    begin_holiday(campus)
    assert isinstance(campus.do(exchange_command(TUESDAY)), TermChangeResult)


def test_later_break_cancels_the_moved_classes_but_a_new_exchange_avoids_breaks():
    campus = exchanged_campus(TUESDAY)
    campus.book("Algebra", MONDAYS)
    campus.dates(pauses=((TUESDAY, "2026-10-14", "Storm"),))
    assert TUESDAY not in meetings_of(campus, "Algebra")
    assert "Storm" in campus.do(exchange_command("2026-10-14")).reason


def test_preview_names_the_real_dates_and_uses_the_given_day():
    campus = FallCampus(40)
    campus.book("Algebra", MONDAYS)
    [effect] = preview_change(campus.machine, exchange_command(TUESDAY), date(2026, 9, 1)).effects
    days = [str(each.day) for _, when in (*effect.removed, *effect.added) for each in when.occurrences()]
    assert days == [HOLIDAY, TUESDAY]
    assert preview_change(campus.machine, exchange_command(TUESDAY), date(2026, 11, 1)).answer.code == "NOT_FREE"


def test_exchange_needs_format_level_7():
    campus = FallCampus(40)
    campus.format_level = SIXTH_LEVEL
    refusal = campus.do(exchange_command(TUESDAY))
    assert refusal.code == "NOT_ACTIVATED" and "upgrade finish" in refusal.reason
