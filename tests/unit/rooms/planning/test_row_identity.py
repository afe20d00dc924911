"""A row keeps its booking and its exceptions when its name, length, features or rooms change."""

import pytest

from projections.rooms.commands import ACCEPTED, Amendment, Change
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.planning.matching.comparison_results import Conflict
from tests.unit.rooms.planning.registrar import Registrar

IDS = "Id,Course,Section,Students,Hours,Weeks\n"
LABS = "Course,Section,Students,Hours,Needs,Classrooms\n"
ROOMS = "Course,Section,Students,Hours,Room\n"
CLASSES = "Course,Section,Students,Hours,Taught with\n"
FACULTIES = "Faculty,CRN,Course,Section,Students,Hours\n"
ASKING = {"replaces": None}
KEEPING = {"replaces": None, "keeps_rooms": True}
TODAY = "2026-10-05"


@pytest.fixture
def registrar():
    return Registrar(has_dates=True)


def meetings(registrar):
    """Return the date and hour of each meeting that has a room, from today on."""
    times = (when for section in registrar.sections() for _, when in section.placements)
    found = {f"{day} {start // 60}" for when in times for day, start, _ in when.occurrences()}
    return {meeting for meeting in found if meeting >= TODAY}


def add_exceptions(registrar):
    """Cancel the first row's meeting of October 12, and move the one of October 19 to the next day."""
    amendment = Amendment(1, registrar.report.rows[0].transaction_id)
    for day, values in (("2026-10-12", {"cancels": True}), ("2026-10-19", {"dates": (("2026-10-20", 600, 720),)})):
        registrar.correct("by hand", amendments=(amendment._replace(**values),), first=day, last=day)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("50123,Hydrolgy,01,20,Mo 8-10,", "50123,Hydrology,01,20,Mo 8-10,"),
        ("50123,Hydrology,01,20,Mo 8-10,", "50123,Water,02,20,Mo 8-10,"),
        ("1,Hydrolgy,01,20,Mo 8-10,", "1,Hydrology,01,20,Mo 8-10,"),
        (",HY101 Rivers,01,20,Mo 8-10,", ",HY101 Lakes,01,20,Mo 8-10,"),
        (",Calculo,01,20,Mo 8-10,", ",Cálculo,01,20,Mo 8-10,"),
    ],
)
def test_renamed_row_keeps_its_meetings_and_exceptions(old, new):
    registrar = Registrar(has_dates=True)
    registrar.send(old, IDS)
    add_exceptions(registrar)
    before = meetings(registrar)
    for row, kind in ((new, "changed"), (new, "unchanged"), (old, "changed")):
        registrar.send(row, IDS, since=TODAY, **ASKING)
        assert (registrar.kinds(), meetings(registrar)) == ([kind], before)
        assert " ".join(row.split(",")[1:3]) in registrar.names()
    assert registrar.count("Reserved") == 1


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("1,Art,A,20,Mo 8-10,", "1,Law,A,20,Mo 8-10,"),
        ("row-1,Physics I,A,20,Mo 8-10,", "row-1,Physics II,A,20,Mo 8-10,"),
        ("1,Art,A,20,Mo 8-10,", "1,Art,B,20,Tu 8-10,"),
        ("50123,CS590 Games,A,20,Mo 8-10,", "50124,CS590 Robots,A,20,Mo 8-10,"),
    ],
)
def test_id_alone_renames_no_course(registrar, old, new):
    registrar.send(old, IDS)
    registrar.send(new, IDS)
    assert registrar.kinds() == ["new", " ".join(old.split(",")[1:3])]


def test_row_that_keeps_only_its_registration_number_is_a_conflict(registrar):
    registrar.send("50123,Art,A,20,Mo 8-10,", IDS)
    assert registrar.send("50123,Law,B,20,Tu 8-10,", IDS).rows[0].conflict == Conflict.AMBIGUOUS
    registrar.release(0)
    registrar.send("50123,Law,B,20,Tu 8-10,", IDS)
    assert registrar.names() == {"Law B"}


def test_shortened_row_that_keeps_only_its_registration_number_is_a_conflict(registrar):
    registrar.send("50123,Hydrology,01,20,Mo 8-10,", IDS)
    assert registrar.preview("50123,Water,01,20,Tu 8-10,1-2", IDS).rows[0].conflict == Conflict.AMBIGUOUS


def test_denial_under_an_earlier_name_does_not_give_a_row_a_second_room(registrar):
    registrar.send("50123,Hydrology,01,200,Mo 8-10,", IDS)
    registrar.send("50123,Water,01,20,Tu 8-10,", IDS)
    registrar.send("50123,Hydrology,01,20,Mo 8-10,", IDS)
    assert (registrar.kinds(), registrar.names()) == (["conflicting"], {"Water 01"})


def test_short_course_among_classes_follows_its_id_to_other_weeks_and_hours(registrar):
    other_row = "\n50124,Law,01,20,Fr 8-10,"
    registrar.send("50123,Art,01,20,Mo 8-10,1-7" + other_row, IDS)
    registrar.send("50123,Art,01,20,Tu 8-10,9-10" + other_row, IDS)
    assert registrar.kinds() == ["changed", "unchanged"]


def test_large_row_numbers_are_recognized_when_they_shift(registrar):
    registrar.send("9001,Art,A,20,Mo 8-10,\n9002,Law,A,20,Mo 8-10,", IDS)
    registrar.send("9001,Law,A,21,Mo 8-10,\n9002,Bio,A,20,Mo 8-10,", IDS)
    assert registrar.kinds() == ["changed", "new", "Art A"]


def test_renumbered_section_follows_its_id_rather_than_its_new_name(registrar):
    registrar.send("50123,Art,01,20,Mo 8-10,\n50124,Art,02,20,Tu 8-10,", IDS)
    second = registrar.report.rows[1].transaction_id
    registrar.send("50124,Art,01,20,Tu 8-10,", IDS, releases_missing=True)
    assert (registrar.report.rows[0].transaction_id, registrar.rooms()) == (second, ["Art 01 20 TU 08 computers"])


def test_name_and_features_changed_by_hand_stay_and_the_list_may_catch_up(registrar):
    registrar.send("Art,A,20,Mo 8-10,")
    registrar.amend(0, name="Drawing A", needs=("pc",))
    registrar.send("Art,A,21,Mo 8-10,", **ASKING)
    assert (registrar.names(), registrar.sections()[0].fit.needs) == ({"Drawing A"}, ("pc",))
    registrar.send("Drawing,A,22,Mo 8-10,pc", **ASKING)
    assert (registrar.kinds(), registrar.rooms()) == (["changed"], ["Drawing A 22 MO 08 computers"])


def test_new_name_does_not_revive_a_section_that_was_released_by_hand(registrar):
    registrar.send("50123,Hydrolgy,01,20,Mo 8-10,", IDS)
    registrar.release(0)
    registrar.send("50123,Hydrology,01,20,Mo 8-10,", IDS)
    assert not registrar.rooms()


@pytest.mark.parametrize(
    ("row", "count"),
    [
        ("7,Art,A,20,Mo 8-10,1-3", 3),
        (",Art,A,20,Mo 8-10,1-1", 1),
        ("7,Art,A,20,Mo 8-10,6-8", 3),
        ("7,Art,A,20,Tu 8-10,1-2", 2),
    ],
)
def test_course_can_shrink_to_a_few_weeks_and_grow_again(registrar, row, count):
    registrar.send("7,Art,A,20,Mo 8-10,1-12", IDS)
    for text, expected in ((row, count), ("7,Art,A,20,Mo 8-10,1-12", 12)):
        registrar.send(text, IDS, **ASKING)
        assert [len(section.meeting_times.occurrences()) for section in registrar.sections()] == [expected]


def test_exam_with_the_id_and_hours_of_its_class_is_new(registrar):
    registrar.send("50123,Art,A,20,Mo 8-10,", IDS)
    registrar.send("50123,Art,A,20,Mo 8-10,16-16", IDS)
    assert registrar.kinds() == ["new", "Art A"]


def test_result_names_the_meetings_that_change(registrar):
    registrar.send("7,Art,A,20,Mo 8-10,1-12", IDS)
    registrar.send("7,Art,A,20,Mo 8-10,1-10", IDS)
    [text] = registrar.report.rows[0].meetings
    assert "November 9" in text and "16" in text


@pytest.mark.parametrize("row", ["Art,A,20,Mo 8-10,pc,1", "Art,A,20,Mo 8-10,,2"])
def test_new_features_or_more_rooms_keep_the_exceptions(row):
    registrar = Registrar(has_dates=True)
    registrar.send("Art,A,35,Mo 8-10,,1", LABS)
    add_exceptions(registrar)
    before = meetings(registrar)
    for kind in ("changed", "unchanged"):
        registrar.send(row, LABS, since=TODAY, **ASKING)
        assert (registrar.kinds(), meetings(registrar)) == ([kind], before)
    assert "computers" in registrar.report.rows[0].rooms


def test_exceptions_follow_the_new_hours_of_a_replacement(registrar):
    registrar.send("Art,A,20,Mo 8-10,,1", LABS)
    add_exceptions(registrar)
    registrar.send("Art,A,20,We 8-10,,2", LABS, since=TODAY, **ASKING)
    assert sorted(meetings(registrar))[:3] == ["2026-10-07 8", "2026-10-20 10", "2026-10-28 8"]


def test_move_that_a_replacement_cannot_keep_is_a_conflict_until_it_is_overruled(registrar):
    registrar.send("Art,A,35,Mo 8-10,,1", LABS)
    add_exceptions(registrar)
    registrar.book("Law A", 20, "TU 10:00-12:00")
    registrar.book("Bio A", 80, "TU 10:00-12:00")
    before = meetings(registrar)
    registrar.send("Art,A,20,Mo 8-10,,2", LABS, since=TODAY, **ASKING)
    assert (registrar.kinds(), meetings(registrar)) == (["conflicting"], before)
    registrar.send("Art,A,20,Mo 8-10,,2", LABS, since=TODAY, overruled=frozenset({0}), **ASKING)
    text = " ".join(registrar.report.rows[0].meetings)
    assert "2026-10-19 8" in meetings(registrar) and "October 19" in text and "October 20" in text


def rooms_of_meetings(registrar):
    placements = (placement for section in registrar.sections() for placement in section.placements)
    return sorted((meeting, room) for room, when in placements for meeting in when.occurrences())


@pytest.mark.parametrize("crn", ["50123", ""])
def test_row_that_passes_to_another_faculty_keeps_its_meetings_and_rooms(registrar, crn):
    other_row = "\n1,,Law,A,20,Fr 8-10"
    registrar.send(f"1,{crn},Art,A,20,Mo 8-10" + other_row, FACULTIES)
    add_exceptions(registrar)
    move = Change(1, registrar.report.rows[0].transaction_id, registrar.report.rows[0].rooms[0], "large")
    registrar.correct("by hand", changes=(move,), first="2026-11-02", last="2026-11-02")
    before = [pair for pair in rooms_of_meetings(registrar) if str(pair[0].day) >= TODAY]
    registrar.send(f"2,{crn},Art,A,20,Mo 8-10" + other_row, FACULTIES, since=TODAY, **ASKING)
    [change] = registrar.report.rows[0].changes
    assert (change.field, change.before, change.after) == ("faculty", "Ingeniería", "Artes")
    assert [pair for pair in rooms_of_meetings(registrar) if str(pair[0].day) >= TODAY] == before
    registrar.send(f"2,{crn},Art,A,20,Mo 8-10" + other_row, FACULTIES, since=TODAY, **ASKING)
    assert registrar.kinds() == ["unchanged"] * 2


def test_list_takes_a_section_from_a_faculty_that_it_lacks_only_on_request(registrar):
    registrar.send("1,50123,Art,A,20,Mo 8-10", FACULTIES)
    row = "2,50123,Art,A,20,Mo 8-10"
    assert registrar.preview(row, FACULTIES).rows[0].conflict == Conflict.OTHER_FACULTY
    assert registrar.preview(row, FACULTIES, adopts=True, faculty_ids=[2]).rows[0].conflict == Conflict.FORBIDDEN
    registrar.send(row, FACULTIES, adopts=True)
    assert [section.faculty_id for section in registrar.sections()] == [2]


def test_faculties_may_each_have_a_course_of_the_same_name(registrar):
    registrar.send("1,1,Art,A,20,Mo 8-10", FACULTIES)
    registrar.send("2,2,Art,A,20,Mo 8-10", FACULTIES, adopts=True)
    assert (registrar.kinds(), len(registrar.sections())) == (["new"], 2)


def test_replacement_gets_the_named_room_that_its_predecessor_had(registrar):
    header = "Course,Section,Students,Hours,Room,Classrooms\n"
    registrar.send("Art,A,20,Mo 8-10,,2", header, **KEEPING)
    registrar.send("Art,A,20,Mo 8-10,plain,1", header, **KEEPING)
    assert registrar.report.rows[0].former_rooms == ["computers", "plain"]
    assert registrar.rooms() == ["Art A 20 MO 08 plain"]


def test_sections_of_a_divided_class_each_keep_its_exceptions(registrar):
    registrar.send("Art,A,10,Mo 8-10,K\nLaw,B,15,Mo 8-10,K", CLASSES, cross_listed=True)
    add_exceptions(registrar)
    before = meetings(registrar)
    registrar.send("Art,A,10,Mo 8-10,\nLaw,B,15,Mo 8-10,", CLASSES, since=TODAY, **ASKING)
    assert (registrar.kinds(), meetings(registrar)) == (["changed"] * 2, before)


@pytest.mark.parametrize(
    "values", [{"seats": 30}, {"hours": parse_meeting_times(["FR 08:00-10:00"])}, {"seats": 30, "classrooms": 2}]
)
def test_row_that_was_placed_by_hand_stays_in_its_list(registrar, values):
    rows = "Art,A,80,Mo 8-10,,1\nLaw,A,80,Mo 8-10,,1"
    registrar.send(rows, LABS)
    denial = registrar.report.rows[1].transaction_id
    assert registrar.place_by_hand(denial, **values).status == ACCEPTED
    seq = registrar.seq
    registrar.send(rows, LABS, again=True)
    assert (registrar.seq, registrar.kinds()) == (seq, ["unchanged"] * 2)
    assert "keeps a value that was set or kept by hand" in registrar.report.rows[1].notes[0]
    second = registrar.place_by_hand(denial, seats=10, hours=parse_meeting_times(["TH 08:00-10:00"]))
    registrar.send("Art,A,80,Mo 8-10,,1", LABS, releases_missing=True)
    assert [section.transaction_id for section in registrar.sections()][1:] == [second.transaction_id]


@pytest.mark.parametrize("seats", [20, 500])
def test_cross_listed_class_stays_together_after_it_was_released_or_dismissed(registrar, seats):
    rows = f"Art,A,{seats},Mo 8-10,K\nLaw,B,5,Mo 8-10,K"
    registrar.send(rows, CLASSES, cross_listed=True)
    if registrar.rooms():
        registrar.release(0)
    else:
        registrar.correct("online", dismisses=((1, registrar.report.rows[0].transaction_id),))
    seq = registrar.seq
    registrar.send(rows, CLASSES, again=True)
    assert registrar.seq == seq


def test_sections_that_fit_keep_their_rooms_and_the_others_are_listed(registrar):
    rows = "Art,A,41,Mo 8-10,plain\nLaw,A,80,Mo 8-10,large\nBio,A,20,Mo 8-10,large\nGeo,A,20,Mo 9-11,computers"
    registrar.send(rows, ROOMS, **KEEPING)
    assert [list(row.rooms) for row in registrar.report.rows] == [[], ["large"], ["plain"], ["computers"]]
    assert [(row.name, row.room_problem) for row in registrar.report.rows_losing_named_rooms] == [
        ("Art A", "plain: 41 students, 40 seats"),
        ("Bio A", "large is taken or closed at these times"),
    ]


def test_row_that_names_a_lab_is_told_how_to_keep_it(registrar):
    registrar.preview("Art,A,20,Mo 8-10,lab", ROOMS, **KEEPING)
    assert registrar.report.rows[0].room_problem.endswith("write 1 in a column titled labs")
    registrar.preview("1,Art,A,20,Mo 8-10,lab\n,Law,A,20,Mo 8-10,plain", f"labs,{ROOMS}", **KEEPING)
    assert [list(row.rooms) for row in registrar.report.rows] == [["lab"], ["plain"]]


def test_sections_swap_rooms_although_another_cannot_move(registrar):
    rows = "Art,A,20,Mo 8-10,{}\nBio,A,35,Tu 8-10,{}\nLaw,A,20,Mo 8-10,{}\nGeo,A,20,We 8-10,{}"
    registrar.send(rows.format("plain", "plain", "large", "plain"), ROOMS, **KEEPING)
    registrar.book("Choir A", 80, "WE 08:00-10:00")
    changed = rows.format("large", "computers", "plain", "large")
    preview = registrar.send(changed, ROOMS, since=TODAY, **KEEPING)
    assert [list(row.rooms)[-1] for row in registrar.report.rows][1::2] == ["plain", "plain"]
    assert [row.conflict for row in preview.rows] == [None, Conflict.ROOM_UNAVAILABLE] * 2
    assert "large instead of plain" in registrar.report.rows[0].meetings[0]
    seq = registrar.seq
    registrar.send(changed, ROOMS, since=TODAY, **KEEPING)
    assert (registrar.seq, registrar.kinds()) == (seq, ["unchanged", "conflicting"] * 2)


def test_row_can_change_its_times_and_room_together(registrar):
    registrar.send("Art,A,20,Mo 8-10,plain\nLaw,A,20,Mo 8-10,large", ROOMS, **KEEPING)
    registrar.send("Art,A,20,Tu 8-10,large\nLaw,A,20,Mo 8-10,large", ROOMS, **KEEPING)
    assert registrar.rooms() == ["Art A 20 TU 08 large", "Law A 20 MO 08 large"]


def test_other_room_is_a_change_only_if_both_imports_keep_rooms(registrar):
    registrar.send("Art,A,20,Mo 8-10,plain", ROOMS, **KEEPING)
    registrar.send("Law,A,20,Tu 8-10,computers", ROOMS)
    rooms = registrar.rooms()
    preview = registrar.send("Law,A,20,Tu 8-10,large", ROOMS, **KEEPING)  # only records that rooms are now kept
    assert not preview.changed_rows
    assert registrar.rooms() == rooms
    seq = registrar.seq
    registrar.send("Art,A,20,Mo 8-10,large", ROOMS)
    assert (registrar.seq, registrar.report.would_keeping_rooms_matter) == (seq, True)
    assert "now names large" in registrar.report.rows[0].notes[0]


def test_room_that_was_also_changed_by_hand_is_a_conflict(registrar):
    registrar.send("Art,A,20,Mo 8-10,plain", ROOMS, **KEEPING)
    registrar.correct("by hand", changes=(Change(1, registrar.report.rows[0].transaction_id, "plain", "computers"),))
    assert registrar.send("Art,A,20,Mo 8-10,large", ROOMS, **KEEPING).rows[0].conflict == Conflict.CORRECTED
    registrar.send("Art,A,20,Mo 8-10,large", ROOMS, keeps_rooms=True)
    assert registrar.rooms() == ["Art A 20 MO 08 large"]


def test_renamed_course_that_joins_a_class_is_recognized_by_its_crn(office):
    header = "Course,Section,CRN,Hours,Room\n"
    office.send("Music,1,70002,Mo 8-10,Large", header=header)
    office.send("Art,1,70001,Mo 8-10,Large\nMusicology,1,70002,Mo 8-10,Large", "--cross-listed", header=header)
    assert office.times("Music", 3) == ["Mo 8"]
