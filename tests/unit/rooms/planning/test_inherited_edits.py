"""A new booking takes over the edits of the bookings that it replaces, or that were released while its row was gone."""

import pytest

from tests.unit.rooms.planning.edited_sections import (
    EDITS,
    LAW,
    NIGHTLY,
    OTHER_EDITS,
    REGROUPINGS,
    edit_everything,
    rooms,
    row,
    send,
    sizes,
    timetable,
)
from tests.unit.rooms.planning.office import dated, day, ranged


@pytest.mark.parametrize("edit", [*EDITS, *OTHER_EDITS])
@pytest.mark.parametrize("spell", [ranged, dated])
@pytest.mark.parametrize("options", [NIGHTLY, ("--release-missing",)])
def test_returning_row_has_its_edit_again(office, edit, spell, options):
    art = row("Art", "Mo We 8-10", "Small", spell=spell)
    send(office, art + LAW, *options)
    office.advance(2, "Tu")
    (EDITS | OTHER_EDITS)[edit](office)
    before = timetable(office)
    send(office, LAW, *options)
    assert timetable(office) == before[:3]
    office.advance(2, "We")
    assert send(office, art + LAW, *options) == ["new", "unchanged"]
    assert (timetable(office), office.status) == (before, 0)


def test_edits_survive_a_second_absence_and_the_undo_of_a_return(office):
    art = row("Art", "Mo We 8-10", "Small")
    send(office, art + LAW)
    edit_everything(office)
    before = timetable(office)
    for rows in (LAW, art + LAW, LAW, art + LAW):
        send(office, rows)
    assert timetable(office) == before
    office.run("undo-import", "--yes")
    assert timetable(office) == []
    send(office, art + LAW)
    assert timetable(office) == before


def test_parallel_groups_return_with_their_own_edits(office):
    groups = row("Art", "Mo 8-10", "Small") + row("Art", "Mo 8-10", "Medium")
    send(office, groups + LAW)
    office.run("change", office.results[0]["transaction_id"], "--seats", 28)
    before = timetable(office)
    send(office, LAW)
    send(office, groups + LAW)
    assert sorted(timetable(office)) == sorted(before)


def test_returning_row_keeps_a_small_room_that_was_chosen(office):
    art = row("Art", "Mo 8-10", "Medium", 45)
    send(office, art + LAW)
    office.run("room", "move", "Medium", "Small", "--when", "Mo 8-10", "--reason", "ramp")
    send(office, LAW)
    send(office, art + LAW)
    assert rooms(office) == {"Small"}


def test_returning_row_that_names_no_room_gets_its_former_one(office):
    art = row("Art", "Mo 8-10", "")
    send(office, row("Bio", "Mo 8-10", "Small") + art + LAW)
    send(office, LAW)
    send(office, art + LAW)
    assert rooms(office) == {"Medium"}


def test_meeting_that_was_held_early_does_not_return_with_its_row(office):
    art = row("Art", "Mo 8-10", "Small")
    send(office, art + LAW)
    office.reschedule("Art", day(5), f"{day(2, 'Fr')} 8-10")
    office.advance(3)
    send(office, LAW)
    send(office, art + LAW)
    assert [office.times("Art", week) for week in (5, 6)] == [[], ["Mo 8"]]


def test_kept_hours_hold_for_a_row_that_leaves_before_the_next_import(office):
    send(office, row("Art", "Mo 8-10", "Small") + LAW)
    office.change("Art", "--when", "We 8-10")
    friday = row("Art", "Fr 8-10", "Small")
    send(office, friday + LAW)
    office.run("settle", "Art 1", "--keep-mine")
    send(office, LAW)
    assert send(office, friday + LAW) == ["new", "unchanged"]
    assert office.times("Art", 2) == ["We 8"]
    assert "times: Wed 8:00–10:00, not Fri" in str(office.results[0]["notes"])


def test_section_that_was_moved_and_joins_a_class_in_another_room_is_a_conflict(office):
    bio = row("Bio", "Tu 8-10", "Medium", 5)
    send(office, row("Art", "Mo We 8-10", "Small") + bio)
    EDITS["room"](office)
    assert send(office, row("Art", "Tu 8-10", "Medium") + bio) == ["conflicting"]
    assert (rooms(office), office.questions()) == ({"Large"}, [("Art 1", "corrected", "room")])


def test_replacement_in_a_nearly_free_room_gets_the_date_that_was_chosen_there(office):
    art = row("Art", "Mo 8-10", "Small")
    send(office, art + row("Law", "Mo 8-10", "Medium"))
    OTHER_EDITS["room_of_one_date"](office)
    assert send(office, art + row("Bio", "Mo 8-10", "Small", 5) + row("Law", "Mo 8-10", "Medium"))[0] == "changed"
    assert [office.rooms("Art", day(week)) for week in (7, 8)] == [["Small"], ["Large"]]


def test_returning_row_whose_room_was_taken_keeps_its_other_edits(office):
    art = row("Art", "Mo We 8-10", "Small")
    send(office, art + LAW)
    EDITS["room"](office)
    EDITS["cancel"](office)
    send(office, LAW)
    office.run("request", "Talks", 1, 0, "--faculty", 2, "--seats", 80, "--when", "Mo We 8-10")
    send(office, art + LAW)
    assert (rooms(office), office.times("Art", 4)) == ({"Small"}, ["We 8"])


def test_returning_row_takes_a_nearly_free_room_with_its_edits(office):
    art = row("Art", "Mo We 8-10", "Small")
    send(office, art + LAW)
    EDITS["cancel"](office)
    send(office, LAW)
    office.run("request", "Talks", 3, 0, "--faculty", 2, "--when", f"{day(8)} 8-10")
    send(office, art + LAW)
    assert (rooms(office), office.rooms("Art", day(8)), office.times("Art", 4)) == ({"Small"}, [], ["We 8"])


def test_returning_row_without_any_room_is_denied(office):
    art = row("Art", "Mo We 8-10", "Small")
    send(office, art + LAW)
    EDITS["cancel"](office)
    send(office, LAW)
    office.run("request", "Talks", 3, 0, "--faculty", 2, "--when", "Mo 8-10")
    assert send(office, art + LAW) == ["unplaced", "unchanged"]


@pytest.mark.parametrize(
    ("edit", "changed", "field"),
    [
        ("enrollment", row("Art", "Mo We 8-10", "Small", 29), "seats"),
        ("room", row("Art", "Mo We 8-10", "Medium"), "room"),
        ("hours", row("Art", "Mo We 14-16", "Small"), "hours"),
    ],
)
def test_conflict_of_a_returning_row_is_reported_that_night(office, edit, changed, field):
    send(office, row("Art", "Mo We 8-10", "Small") + LAW)
    (EDITS | OTHER_EDITS)[edit](office)
    before = timetable(office)
    send(office, LAW)
    assert send(office, changed + LAW) == ["conflicting", "unchanged"]
    assert (timetable(office), office.questions()) == (before, [("Art 1", "corrected", field)])


@pytest.mark.parametrize("edit", EDITS)
@pytest.mark.parametrize("regrouping", REGROUPINGS)
def test_regrouped_section_keeps_the_edit_of_its_mondays(office, regrouping, edit):
    old, new = REGROUPINGS[regrouping]
    send(office, old)
    EDITS[edit](office)
    before = [each for each in timetable(office) if each[0].weekday() != 2]
    changes = send(office, new)
    if regrouping == "cross_listed" and edit != "enrollment":  # the other meetings have both sections' students
        before = [(*each[:-1], max(each[-1], 25)) for each in before]
    assert [each for each in timetable(office) if each[0].weekday() != 2] == before
    is_conflict = (regrouping, edit) == ("divided", "room")  # the list has moved the Wednesdays too
    assert changes[-1] == ("conflicting" if is_conflict else "changed")
    wednesday_rooms = {"divided": "Medium", "joined": "Small", "cross_listed": "Small"}
    has_left = edit == "room" and regrouping != "joined"
    assert rooms(office, weekday=2) == {"Large" if has_left else wednesday_rooms[regrouping]}


def test_chosen_room_of_a_replacement_conflicts_with_a_later_list(office):
    old, new = REGROUPINGS["cross_listed"]
    send(office, old)
    office.run("room", "move", "Small", "Medium", "--reason", "ramp")
    office.run("request", "Talks", 1, 0, "--faculty", 2, "--when", "Mo 8-10")
    send(office, new)
    assert send(office, new.replace("Small", "Large")) == ["conflicting"]
    assert rooms(office) == {"Medium"}


def test_section_that_leaves_for_other_times_takes_neither_room_nor_enrollment(office):
    art = row("Art", "Mo 8-10", "Small", 10)
    send(office, art + row("Bio", "Mo 8-10", "Small", 10))
    office.change("Art", "--seats", 40)
    assert send(office, art + row("Bio", "Mo 14-16", "Small", 10)) == ["changed", "changed"]
    assert (sizes(office), rooms(office)) == ({40}, {"Medium"})
    assert (sizes(office, "Bio"), rooms(office, "Bio")) == ({10}, {"Small"})


def test_class_that_moves_with_another_partner_keeps_its_enrollment(office):
    send(office, row("Art", "Mo 8-10", "Small", 10) + row("Bio", "Mo 8-10", "Small", 10))
    office.change("Art", "--seats", 28)
    send(office, row("Art", "Tu 8-10", "Small", 10) + row("Law", "Tu 8-10", "Small", 10))
    assert (office.times("Art", 2), sizes(office)) == (["Tu 8"], {28})


def test_rescheduled_meeting_passes_to_only_one_of_two_parallel_parts(office):
    send(office, row("Art", "Mo We 8-10", "Small"))
    EDITS["reschedule"](office)
    send(office, row("Art", "Mo We 9-11", "Small") + row("Art", "Mo We 9-11", "Medium"))
    assert office.times("Art", 5) == ["Mo 9", "We 9", "We 9", "Fr 14"]


def test_section_that_stays_keeps_the_enrollment_of_a_list_without_any(office):
    header = "Course,Section,Hours,Room\n"
    office.send("Art,1,Mo 8-10,Small\nBio,1,Mo 8-10,Small\n", *NIGHTLY, header=header)
    office.change("Art", "--seats", 28)
    assert office.send("Art,1,Mo 8-10,Small\nBio,1,Tu 8-10,Small\n", *NIGHTLY, header=header) == ["changed"] * 2
    assert (sizes(office), sizes(office, "Bio")) == ({28}, {0})


def test_divided_section_keeps_the_room_of_one_date(office):
    old, new = REGROUPINGS["divided"]
    send(office, old)
    OTHER_EDITS["room_of_one_date"](office)
    assert send(office, new) == ["changed"] * 2
    assert [office.rooms("Art", each) for each in (day(7), day(8), day(8, "We"))] == [["Small"], ["Large"], ["Medium"]]


@pytest.mark.parametrize(("edit", "field"), [("title", "details.title"), ("room_of_one_date", "room")])
def test_other_edits_stop_the_split_of_a_class_and_are_named(office, edit, field):
    cross_listed = REGROUPINGS["cross_listed"][1]
    send(office, cross_listed)
    OTHER_EDITS[edit](office)
    before = timetable(office)
    split = row("Art", "Mo We 8-10", "Small") + row("Bio", "Mo We 8-10", "Medium", 5)
    assert send(office, split) == ["conflicting"] * 2
    assert timetable(office) == before
    assert [change["field"] for change in office.results[0]["changes"] if change["conflict"]] == [field]


@pytest.mark.parametrize("spell", [ranged, dated])
@pytest.mark.parametrize("week", [1, 3])
def test_moved_meeting_is_not_cancelled_when_its_week_returns(office, spell, week):
    office.send(spell("Art", "We 8-10"))
    office.reschedule("Art", day(10, "We"), f"{day(10)} 14-16")
    office.advance(week)
    office.send(spell("Art", "We 8-10", range(1, 10)))
    assert office.times("Art", 10) == []
    office.send(spell("Art", "We 8-10"))
    assert office.times("Art", 10) == ["We 8"]
