"""Changes in a running term affect the requested meetings, and the preview and the answer list those meetings."""

from datetime import date

import pytest

from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.bookings.corrections import CorrectionBuilder
from ops.services.bookings.displaced_sections import moves_back_to_reopened_rooms
from ops.services.bookings.effect_records import effect_records
from ops.text.placements import amendments_in_words
from projections.rooms.commands import Release, SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.queries.effects import current_booking
from tests.unit.ops.commands.rooms.fall_changes import EN, FROM_TODAY, TODAY, amend, apply, booking, on, release, tried
from tests.unit.rooms.fall_campus import ANA, FALL, MO_WE, TERM, FallCampus, october

REST_OF_TERM = "Mon Wed 8:00–10:00, October 14 to December 16 (19 meetings), in A-1"


@pytest.fixture
def campus():
    campus = FallCampus(40, 70, 80)
    campus.book("Algebra", *MO_WE)
    return campus


def test_larger_enrollment_moves_only_meetings_from_today(campus):
    assert apply(campus, amend(campus, seats=62)) == [
        "enrollment changed from 30 to 62 from October 13",
        "A-2 instead of A-1, October 14 to December 16",
    ]
    assert campus.days_in("Algebra", "A-1")[-1] == october(12)


def test_move_with_whole_term_option_also_moves_past_meetings(campus):
    command = CorrectionBuilder(campus.history, campus.command(), CorrectionScope()).move("A-1", "A-2")
    assert apply(campus, command) == ["A-2 instead of A-1"]


def test_move_from_a_room_used_only_in_the_past_is_refused(campus):
    apply(campus, CorrectionBuilder(campus.history, campus.command(), FROM_TODAY).move("A-1", "A-2"))
    builder = CorrectionBuilder(campus.history, campus.command(), FROM_TODAY)
    with pytest.raises(InvalidCorrection, check=lambda error: error.code == "unused_from_today"):
        builder.move("A-1", "A-3")
    assert apply(campus, builder.close(["A-1"], move=True)) == []


def test_release_keeps_past_meetings(campus):
    command = release(campus, FROM_TODAY)
    assert isinstance(command, Release)
    assert apply(campus, command) == [f"no longer meets {REST_OF_TERM}"]


def test_release_on_a_date_cancels_one_meeting(campus):
    before = booking(campus).requirements
    assert apply(campus, release(campus, on(october(14)))) == ["no longer meets October 14, 8:00–10:00, in A-1"]
    history_text = list(amendments_in_words(before, booking(campus).requirements, FALL, EN))
    assert history_text == ["no longer meets October 14, 8:00–10:00"]
    with pytest.raises(InvalidCorrection) as raised:
        release(campus, on(october(14)))
    assert raised.value.text(EN) == "Algebra has no meeting at these times; did you mean 2026-10-19?"


def test_release_from_a_later_date_ends_the_series(campus):
    apply(campus, release(campus, CorrectionScope(october(20), today=TODAY)))
    assert campus.days_in("Algebra", "A-1")[-1] == october(19)
    assert apply(campus, SetTermDates("longer", TERM, ANA, last="2026-12-23")) == []


def test_cancelling_the_only_meeting_releases_the_booking(campus):
    campus.book("Exam", "FR 08:00-10:00", weeks=["7"])
    assert apply(campus, release(campus, on(october(16)), "Exam")) == ["no longer meets October 16, 8:00–10:00, in A-1"]
    assert current_booking(campus.history, 1, "Exam") is None


def test_event_that_is_moved_to_a_past_date_gets_its_new_day_and_time(campus):
    campus.book("Exam", "FR 08:00-10:00", weeks=["7"])
    editor = BookingEditor(booking(campus, "Exam"), campus.command())
    command = editor.build_amendment(FROM_TODAY, dates=(("2026-10-06", 600, 720),))
    [record] = effect_records(tried(campus, command, TODAY).effects)
    assert [group.meetings for group in record.added] == [("2026-10-06 10:00-12:00",)]


def test_moved_meeting_is_listed_as_removed_and_added(campus):
    scope = on(october(14))
    command = BookingEditor(booking(campus), campus.command()).build_amendment(scope, dates=(("2026-10-16", 600, 720),))
    [record] = effect_records(tried(campus, command).effects)
    assert [(group.room, group.meetings) for group in (*record.removed, *record.added)] == [
        ("A-1", ("2026-10-14 08:00-10:00",)),
        ("A-1", ("2026-10-16 10:00-12:00",)),
    ]
    assert apply(campus, command)[1] == "now meets October 16, 10:00–12:00, in A-1"


def test_changing_hours_keeps_the_room_of_a_previously_moved_meeting(campus):
    apply(campus, CorrectionBuilder(campus.history, campus.command(), on(october(19))).move("A-1", "A-3"))
    phrases = apply(campus, amend(campus, hours=parse_meeting_times(["MO 08:00-09:30", "WE 08:00-10:00"])))
    assert "now meets October 19, 8:00–9:30, in A-3" in phrases
    assert "now meets Mon 8:00–9:30, October 26 to December 14 (8 meetings), in A-1" in phrases


def test_changing_only_the_end_date_shortens_or_extends_a_recurring_booking(campus):
    def end_on(day):
        return BookingEditor(booking(campus), campus.command()).change_date_range(
            CorrectionScope(last=day, today=TODAY)
        )

    assert apply(campus, end_on(october(13))) == [f"no longer meets {REST_OF_TERM}"]
    assert apply(campus, end_on(october(14))) == ["now meets October 14, 8:00–10:00, in A-1"]


def test_details_can_be_set_and_removed_but_not_for_single_dates(campus):
    assert apply(campus, amend(campus, details=(("title", "Rings"),)))[0] == "title is now “Rings”"
    assert apply(campus, amend(campus, details=(("title", ""),)))[0] == "title was removed"
    with pytest.raises(InvalidCorrection, check=lambda error: error.code == "dated_details"):
        amend(campus, on(october(14)), details=(("title", "Quiz"),))


def test_term_date_change_lists_added_and_removed_meetings(campus):
    command = SetTermDates("dates", TERM, ANA, last="2026-12-21", pauses=(("2026-11-23", "2026-11-27", "Recess"),))
    assert apply(campus, command) == [
        "no longer meets Mon Wed 8:00–10:00, November 23 to 25 (2 meetings), in A-1",
        "now meets December 21, 8:00–10:00, in A-1",
    ]


def test_earlier_term_start_adds_only_the_meetings_of_the_added_days(campus):
    assert apply(campus, SetTermDates("earlier", TERM, ANA, first="2026-08-26")) == [
        "now meets August 26, 8:00–10:00, in A-1"
    ]


def test_setting_initial_term_dates_lists_bookings_that_use_week_numbers(campus):
    for name, weeks in (("Course", 0), ("Exam", parse_week_ranges(["2"]))):
        requirements = booking(campus).requirements._replace(hours=parse_meeting_times(["TH 09:00-11:00"]), weeks=weeks)
        campus.reserve(name, 1, 0, fit=requirements, term="spring")
        campus.accept(name)
    assert apply(campus, SetTermDates("first", "spring", ANA, "2027-02-15", "2027-04-16")) == [
        "now meets February 25, 9:00–11:00, in A-2"
    ]


@pytest.mark.parametrize(("seats", "last_day_away"), [(40, october(12)), (62, date(2026, 12, 16))])
def test_displaced_section_returns_from_today_unless_it_has_outgrown_the_room(campus, seats, last_day_away):
    apply(campus, CorrectionBuilder(campus.history, campus.command(), CorrectionScope()).close(["A-1"], move=True))
    apply(campus, amend(campus, seats=seats))
    apply(campus, release(campus, on(october(21))))
    builder = CorrectionBuilder(campus.history, campus.command(), FROM_TODAY)
    apply(campus, builder.reopen(["A-1"])._replace(changes=moves_back_to_reopened_rooms(builder, ["A-1"])))
    assert campus.days_in("Algebra", "A-2")[-1] == last_day_away


def close_from_today(campus, room):
    apply(campus, CorrectionBuilder(campus.history, campus.command(), FROM_TODAY).close([room], move=True))


def reopen_and_return(campus, room, today):
    builder = CorrectionBuilder(campus.history, campus.command(), CorrectionScope(today=today))
    campus.do(builder.reopen([room])._replace(changes=moves_back_to_reopened_rooms(builder, [room])))


@pytest.mark.parametrize(("reopening_day", "days_away"), [(TODAY, []), (october(15), [TODAY, october(14)])])
def test_displaced_all_week_section_returns_for_all_days_on_which_the_room_is_open(campus, reopening_day, days_away):
    campus.book("Office")
    close_from_today(campus, "A-2")
    reopen_and_return(campus, "A-2", reopening_day)
    assert campus.days_in("Office", "A-3") == days_away


def test_displaced_section_does_not_return_during_a_past_meeting_of_a_released_section(campus):
    campus.book("Office")
    close_from_today(campus, "A-2")
    assert campus.book("Exam", "MO 08:00-10:00", weeks=["7"]) == ("A-2",)
    campus.do(Release("Exam", 1, ANA, "over", since=str(TODAY)))
    reopen_and_return(campus, "A-2", TODAY)
    assert campus.days_in("Office", "A-3") == [october(12)]
