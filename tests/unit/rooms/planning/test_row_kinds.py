"""Rows find their classes and exams whatever their lengths, within one list and beside a list of exams."""

import pytest

from tests.unit.rooms.planning.office import dated, day, ranged

COMPLETE = "--release-missing"
AS_EXAMS = "--list", "exams"
BY_WEEKS = "Course,Section,Students,Hours,Weeks\n"
CLASSES = ranged("Art", "Mo 8-10") + ranged("Law", "Tu 10-12") + ranged("Music", "Th 10-12")


def weeks_at(office, course, time):
    return [week for week in range(1, 11) for each in office.times(course, week) if each == time]


def test_exam_in_a_last_meeting_releases_no_class(office):
    office.send(CLASSES + ranged("Zoology", "We 8-10", (1, 5)))
    office.advance(5)
    exams = dated("Zoology", "We 8-10", [5]) + dated("Law", "Fr 14-16", [5])
    assert office.send(exams, COMPLETE, *AS_EXAMS) == ["unchanged", "new"]
    assert [office.times(course, 6) for course in ("Art", "Law", "Music")] == [["Mo 8"], ["Tu 10"], ["Th 10"]]


@pytest.mark.parametrize("form", ["dates", "weeks"])
def test_tests_that_gain_dates_stay_in_their_list(office, form):
    def send_tests(*weeks):
        if form == "dates":
            return office.send(dated("Art", "Fr 14-16", weeks), COMPLETE, *AS_EXAMS)
        return office.send(f'Art,1,20,Fr 14-16,"{",".join(map(str, weeks))}"\n', COMPLETE, *AS_EXAMS, header=BY_WEEKS)

    office.send(CLASSES)
    send_tests(2, 4, 6)
    assert set(send_tests(2, 4, 6, 8)) == {"changed"}
    assert office.send(CLASSES, COMPLETE) == ["unchanged"] * 3
    assert set(send_tests(2, 4, 6, 8, 10)) == {"changed"}
    assert weeks_at(office, "Art", "Fr 14") == [2, 4, 6, 8, 10]
    assert weeks_at(office, "Art", "Mo 8") == list(range(1, 11))
    assert office.send(dated("Law", "Fr 8-10", [9]), COMPLETE, *AS_EXAMS) == ["new"]
    assert weeks_at(office, "Art", "Fr 14") == []


def test_dates_that_join_into_a_long_row_are_booked_once(office):
    divided = dated("Art", "Mo 8-10", (1, 2, 3), room="Small") + dated("Art", "Mo 8-10", [4], room="Medium")
    office.send(divided, "--keep-rooms")
    office.send(dated("Art", "Mo 8-10", (1, 2, 3, 4), room="Small"), "--keep-rooms", COMPLETE)
    assert [each.rooms for each in office.meetings("Art")] == [("Small",)] * 4


@pytest.mark.parametrize("options", [(), (COMPLETE,)])
def test_date_that_returns_to_the_usual_room_is_booked_once(office, options):
    usual = dated("Art", "Mo 8-10", (1, 2, 3, 5, 6, 7, 8), room="Small")
    office.send(usual + dated("Art", "Mo 8-10", [4], room="Medium"), "--keep-rooms")
    office.send(dated("Art", "Mo 8-10", range(1, 9), room="Small"), "--keep-rooms", *options)
    assert [each.rooms for each in office.meetings("Art")] == [("Small",)] * 8


def test_class_that_moves_onto_its_exam_does_not_release_it(office):
    office.send(ranged("Art", "Mo 8-10") + dated("Art", "Fr 8-10", [4], students=45))
    assert office.send(ranged("Art", "Fr 8-10")) == ["changed"]
    assert sorted(each.size for each in office.meetings("Art", day(4, "Fr"))) == [20, 45]


def test_shortened_class_keeps_its_booking(office):
    office.send(dated("Art", "Mo 8-10") + dated("Law", "Tu 10-12"))
    office.advance(3)
    assert office.send(dated("Art", "Mo 8-10", (3, 4)) + dated("Law", "Tu 10-12", range(3, 11))) == [
        "changed",
        "unchanged",
    ]
    assert weeks_at(office, "Art", "Mo 8") == [1, 2, 3, 4]


def test_exam_in_one_of_two_last_meetings_leaves_the_other(office):
    office.send(dated("Art", "Mo 8-10"))
    office.advance(9)
    assert office.send(dated("Art", "Mo 8-10", [10], students=45), COMPLETE, *AS_EXAMS) == ["new"]
    assert office.times("Art", 9) == ["Mo 8"]


def test_make_up_date_does_not_take_the_exam(office):
    office.send(CLASSES)
    office.send(dated("Art", "Fr 14-16", [9]), *AS_EXAMS)
    with_make_up = CLASSES + dated("Art", "We 14-16", [4])
    assert office.send(with_make_up, COMPLETE) == [*["unchanged"] * 3, "new"]
    assert (office.times("Art", 4), office.times("Art", 9)) == (["Mo 8", "We 14"], ["Mo 8", "Fr 14"])


def test_list_of_several_exams_does_not_take_a_make_up_date(office):
    office.send(CLASSES + dated("Art", "We 14-16", [4]))
    assert office.send(dated("Art", "Fr 14-16", [9]) + dated("Law", "Fr 8-10", [9]), COMPLETE, *AS_EXAMS) == [
        "new",
        "new",
    ]
    assert office.times("Art", 4) == ["Mo 8", "We 14"]


def test_excerpt_of_a_class_list_moves_its_exam(office):
    office.send(CLASSES + dated("Art", "We 14-16", [4]))
    assert office.send(dated("Art", "Fr 14-16", [9])) == ["changed"]
    assert office.times("Art", 4) == ["Mo 8"]


@pytest.mark.parametrize("today", [3, 6])
def test_list_that_moves_a_postponed_exam_is_a_conflict(office, today):
    law = dated("Law", "Fr 14-16", [10])
    office.send(dated("Art", "Tu 8-10", [5]) + law)
    office.run("change", office.booking("Art", day(5, "Tu")).transaction_id, "--when", f"{day(7, 'Th')} 10:00-12:00")
    office.advance(today)
    assert office.send(dated("Art", "Tu 8-10", [5]) + law) == ["unchanged"] * 2
    assert office.send(dated("Art", "We 14-16", [7]) + law) == ["conflicting", "unchanged"]
    assert [each.day for each in office.meetings("Art")] == [day(7, "Th")]
    office.send(dated("Art", "Th 10-12", [7]) + law)
    assert [each.day for each in office.meetings("Art")] == [day(7, "Th")]


@pytest.mark.parametrize("hours", ["Mo 8-10", "Mo 14-16"])
def test_exam_takes_the_day_of_a_cancelled_meeting(office, hours):
    office.send(CLASSES)
    office.cancel("Art", day(5))
    assert office.send(dated("Art", hours, [5]), *AS_EXAMS) == ["new"]
    assert len(office.rooms("Art", day(5))) == 1


@pytest.mark.parametrize("code", ["BIOL1400", "BIOL 1400", "BIOL-1400L"])
@pytest.mark.parametrize("week", [4, 9])
def test_renamed_course_keeps_its_booking_in_a_list_without_past_meetings(office, code, week):
    office.send(dated(f"{code} Biology", "Mo We 8-10", students=80) + dated("Law", "Tu 10-12"))
    office.advance(week)
    coming = range(week, 11)
    office.send(dated(f"{code} Life Science", "Mo We 8-10", coming, students=80) + dated("Law", "Tu 10-12", coming))
    assert office.rooms("BIOL", day(10)) == ["Large"]
    assert office.booking("BIOL", day(10)).name == f"{code} Life Science 1"


@pytest.mark.parametrize(("old", "new"), [("Year 1 Maths", "Year 1 French"), ("BIO 140 Cells", "BIO 140L Cells")])
def test_courses_with_different_codes_or_none_are_not_renamed(office, old, new):
    office.send(ranged(old, "Mo 8-10"))
    assert office.send(ranged(new, "Mo 8-10")) == ["new"]


@pytest.mark.parametrize("unchanged", ["", dated("Art", "Mo We 8-10", [10])])
def test_list_of_last_meetings_releases_no_exam(office, unchanged):
    office.send(dated("Art", "Mo We 8-10") + dated("Law", "Tu 10-12") + dated("Music", "Th 8-10"))
    office.send(
        dated("Art", "Fr 14-16", [10]) + dated("Law", "Fr 16-18", [10]) + dated("Music", "Fr 12-14", [10]), *AS_EXAMS
    )
    office.advance(10)
    rows = unchanged + dated("Law", "We 10-12", [10])
    office.send(rows, COMPLETE)
    assert [office.times(course, 10)[-1] for course in ("Art", "Law", "Music")] == ["Fr 14", "Fr 16", "Fr 12"]


def test_last_meeting_on_a_new_weekday_does_not_take_the_exam(office):
    office.send(dated("Art", "Tu Th 8-10") + dated("Law", "Mo 10-12"))
    office.send(dated("Art", "Fr 14-16", [10]) + dated("Law", "Fr 16-18", [10]), *AS_EXAMS)
    office.advance(10, "We")
    office.send(dated("Art", "Th 8-10", [10]) + dated("Law", "We 10-12", [10]), COMPLETE)
    assert (office.times("Art", 10)[-1], office.times("Law", 10)[1:]) == ("Fr 14", ["We 10", "Fr 16"])


def test_exam_with_its_own_title_moves_into_the_last_week(office):
    header = "Course,Section,Title,Date,Hours\n"
    office.send(CLASSES)
    office.send(f"Art,1,Final,{day(9, 'Fr')},14-16\n", *AS_EXAMS, header=header)
    office.advance(9, "We")
    assert office.send(f"Art,1,Final,{day(10, 'Fr')},14-16\n", *AS_EXAMS, header=header) == ["changed"]


def test_four_tests_do_not_replace_a_class_of_six_dates(office):
    office.send(dated("Art", "Mo 8-10", range(2, 8)) + dated("Law", "Tu 10-12", range(2, 8)))
    assert office.send(dated("Art", "Fr 14-16", (3, 5, 7, 9)), COMPLETE, *AS_EXAMS) == ["new"]
    assert weeks_at(office, "Art", "Mo 8") == weeks_at(office, "Law", "Tu 10") == list(range(2, 8))


def test_last_meeting_changes_its_weekday_beside_longer_classes(office):
    office.send(dated("Art", "Th 8-10", range(1, 6)) + dated("Law", "Tu 10-12"))
    office.advance(5)
    assert office.send(dated("Art", "Tu 8-10", [5]) + dated("Law", "Tu 10-12", range(5, 11))) == [
        "changed",
        "unchanged",
    ]
    assert office.times("Art", 5) == ["Tu 8"]


def test_tests_in_each_remaining_week_leave_the_class(office):
    office.send(dated("Art", "Th 12-14"))
    office.advance(8)
    office.send(dated("Art", "Tu 16-18", (8, 9, 10), students=45), COMPLETE, *AS_EXAMS)
    assert office.times("Art", 9) == ["Tu 16", "Th 12"]
