"""A list that omits past meetings keeps its classes in the term's last weeks."""

from tests.unit.rooms.planning.office import dated, day, ranged

COMPLETE = "--release-missing"
AS_EXAMS = "--list", "exams"


def coming_rows(classes, today):
    rows = "".join(dated(course, hours) for course, hours in classes.items())
    return "".join(row for row in rows.splitlines(keepends=True) if row.split(",")[4] >= str(today))


def test_four_nights_beside_a_list_of_exams(office):
    classes = {"Art": "Mo We 8-10", "Law": "We 10-12", "Music": "We 12-14", "Zoology": "Th 8-10"}
    exams = "".join(dated(course, "Fr 14-16", [10]) for course in ("Art", "Law", "Zoology"))
    office.send(coming_rows(classes, day(1)))
    office.send(exams, *AS_EXAMS)
    office.cancel("Law", day(9, "We"))
    del classes["Zoology"]
    nights = {
        (8, "Mo"): {"Law": "We 14-16"},
        (8, "Tu"): {"Music": "Th 12-14"},
        (9, "Tu"): {"Art": "Mo We 16-18"},
        (10, "Tu"): {"Law": "We 10-12"},
    }
    for night, changes in nights.items():
        office.advance(*night)
        classes |= changes
        assert set(office.send(coming_rows(classes, day(*night)), COMPLETE)) <= {"changed", "unchanged", "missing"}
        assert office.send(exams, COMPLETE, *AS_EXAMS) == ["unchanged"] * 3
    assert [office.times("Law", week) for week in (8, 9, 10)] == [["We 14"], [], ["We 10", "Fr 14"]]
    assert office.times("Art", 10) == ["Mo 16", "We 16", "Fr 14"]
    assert office.times("Music", 10) == ["Th 12"]
    assert office.times("Zoology", 10) == ["Fr 14"]


def test_weekdays_that_become_separate_rows_are_unchanged(office):
    classes = {"Art": "Mo We 8-10"}
    office.send(coming_rows(classes, day(1)))
    meetings = office.meetings("Art")
    for week in (8, 9, 10):
        office.advance(week, "Tu")
        assert set(office.send(coming_rows(classes, day(week, "Tu")), COMPLETE)) == {"unchanged"}
    assert office.meetings("Art") == meetings


def test_class_that_ends_before_the_others_changes_its_hours(office):
    law = ranged("Law", "Fr 8-10")
    office.send(law + dated("Art", "Mo 8-10", range(1, 6)))
    office.advance(4)
    assert office.send(law + dated("Art", "Mo 10-12", (4, 5))) == ["unchanged", "changed"]
    assert office.times("Art", 5) == ["Mo 10"]


def test_one_exam_in_the_last_meeting_releases_no_class(office):
    office.send(ranged("Art", "We 8-10") + ranged("Law", "We 10-12") + ranged("Music", "We 12-14"))
    office.advance(10)
    exams = dated("Art", "We 8-10", [10]) + dated("Law", "Fr 8-10", [10]) + dated("Zoology", "Fr 8-10", [10])
    office.send(exams, COMPLETE, *AS_EXAMS)
    assert (office.times("Law", 10), office.times("Music", 10)) == (["We 10", "Fr 8"], ["We 12"])


def test_class_that_returns_and_then_ends_in_the_past_is_released(office):
    law = ranged("Law", "Fr 8-10")
    office.send(law + ranged("Art", "We 8-10"))
    office.advance(6)
    office.send(law, COMPLETE)
    office.send(law + ranged("Art", "We 8-10"))
    assert office.send(law + ranged("Art", "We 8-10", (1, 4))) == ["unchanged", "changed"]
    assert [office.times("Art", week) for week in (3, 7)] == [["We 8"], []]
