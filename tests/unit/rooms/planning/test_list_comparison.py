"""A list that is sent again is compared with its last import and with what was changed by hand since."""

import pytest

from ops.services.bookings.correction_effects import build_exact_amendment
from projections.rooms.commands import CANCELED, DENIED, INVALID, Amendment, CloseTerm, Release
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requested_dates import without_meetings
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.queries.pending_decisions import open_denials
from projections.rooms.queries.undo import inverse_of, last_correction
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, Registrar

WEEKS = "Course,Section,Students,Hours,Weeks\n"
LABS = "Course,Section,Students,Hours,Classrooms,Labs\n"
TITLES = "Course,Section,Students,Hours,Title,Instructor\n"
CLASSES = "Faculty,Course,Section,Students,Hours,Taught with\n"
ASKING = {"replaces": None}


@pytest.fixture
def registrar():
    return Registrar(has_dates=True)


def denied(registrar):
    history = registrar.history
    return [history.booking(row).registered_names[0] for row in open_denials(history, TERM)]


@pytest.mark.parametrize("replaces", [None, True, False])
def test_unchanged_row_keeps_a_correction_and_writes_nothing(registrar, replaces):
    registrar.send("Art,A,35,Mo 8-10,")
    registrar.amend(0, seats=62)
    seq = registrar.seq
    registrar.send("Art,A,35,Mo 8-10,", replaces=replaces)
    assert (registrar.seq, registrar.kinds()) == (seq, ["unchanged"])
    assert registrar.report.rows[0].notes == ["keeps a value that was set or kept by hand (enrollment: 62, not 35)"]


def test_only_the_changed_fields_are_applied(registrar):
    registrar.send("Art,A,35,Mo 8-10,")
    registrar.amend(0, seats=62)
    registrar.send("Art,A,35,Tu 8-10,")
    assert registrar.rooms() == ["Art A 62 TU 08 large"]
    assert [change[1:4] for change in registrar.report.rows[0].changes] == [
        ("times", "Mon 8:00–10:00", "Tue 8:00–10:00")
    ]


def test_new_hours_do_not_extend_a_series_that_was_ended_by_hand(registrar):
    registrar.send("Art,A,35,Mo 8-10,")
    amendment = Amendment(1, registrar.report.rows[0].transaction_id, cancels=True)
    registrar.correct("ends early", amendments=(amendment,), first="2026-09-10")
    registrar.send("Art,A,35,Tu 8-10,")
    assert [str(meeting.day) for meeting in registrar.sections()[0].meeting_times.occurrences()] == [
        "2026-09-01",
        "2026-09-08",
    ]


def test_conflicting_field_stays_while_the_others_are_applied(registrar):
    registrar.send("Art,A,35,Mo 8-10,")
    registrar.amend(0, seats=62)
    for _ in range(2):
        registrar.send("Art,A,66,Tu 8-10,", **ASKING)
        assert (registrar.rooms(), registrar.kinds()) == (["Art A 62 TU 08 large"], ["conflicting"])
    assert (registrar.report.rows[0].status, registrar.count("Corrected")) == (DENIED, 2)
    registrar.send("Art,A,66,Tu 8-10,", **ASKING, overruled=frozenset({0}))
    assert (registrar.rooms(), registrar.kinds()) == (["Art A 66 TU 08 large"], ["changed"])


def test_row_that_catches_up_with_a_correction_can_change_again(registrar):
    registrar.send("Art,A,35,Mo 8-10,")
    registrar.amend(0, seats=62)
    registrar.send("Art,A,62,Mo 8-10,", **ASKING)
    registrar.send("Art,A,70,Mo 8-10,", **ASKING)
    assert registrar.rooms() == ["Art A 70 MO 08 large"]


def test_release_by_hand_stays_until_the_row_has_new_times_and_the_list_wins(registrar):
    registrar.send("Art,A,35,Mo 8-10,")
    registrar.release(0)
    registrar.send("Art,A,36,Mo 8-10,", again=True)
    assert (registrar.report.rows[0].status, registrar.kinds()) == (CANCELED, ["unchanged"])
    assert registrar.send("Art,A,36,Tu 8-10,", **ASKING).rows[0].conflict == Conflict.RELEASED
    assert not registrar.rooms()
    registrar.send("Art,A,36,Tu 8-10,")
    registrar.send("Art,A,35,Mo 8-10,")
    assert registrar.rooms() == ["Art A 35 MO 08 plain"], "the first version of the row is not mistaken for released"


def test_section_whose_meetings_were_all_cancelled_counts_as_released(registrar):
    registrar.send("Art,A,35,Mo 8-10,")
    [section] = registrar.sections()
    cancelled = without_meetings(section.fit, registrar.report.calendar)
    amendment = build_exact_amendment((1, section.transaction_id), section.fit, cancelled)
    registrar.correct("cancelled", amendments=(amendment,), exact=True)
    seq = registrar.seq
    registrar.send("Art,A,62,Mo 8-10,")
    assert (registrar.report.rows[0].status, registrar.seq) == (CANCELED, seq)


def test_midterm_booked_by_hand_is_not_taken_for_the_final(registrar):
    registrar.send("Art,A,30,Mo 8-10,", WEEKS)
    registrar.book("Art A", 30, "TH 14:00-16:00", weeks=parse_week_ranges(["4"]))
    registrar.send("Art,A,30,Fr 9-12,15-15", WEEKS, adopts=True)
    assert [room[9:14] for room in registrar.rooms()] == ["MO 08", "TH 14", "FR 09"]
    assert registrar.kinds() == ["new", "Art A"]
    assert "also has a booking made by hand" in registrar.report.rows[0].notes[0]


def test_changed_row_amends_its_own_booking_and_not_a_tutorial_booked_by_hand(registrar):
    registrar.send("Art,A,30,Mo 8-10,")
    registrar.book("Art A", 30, "TH 16:00-17:00")
    registrar.send("Art,A,30,Mo 10-12,")
    assert [room[9:14] for room in registrar.rooms()] == ["MO 10", "TH 16"]


def test_hand_booking_satisfies_an_equal_row_and_conflicts_with_an_overlapping_one(registrar):
    registrar.book("Art A", 30, "MO 08:00-10:00")
    seq = registrar.seq
    registrar.send("Art,A,30,Mo 8-10,")
    assert registrar.kinds() == ["unchanged"]
    assert registrar.send("Art,A,35,Mo 9-11,").rows[0].conflict == Conflict.HAND_BOOKING
    assert (registrar.seq, registrar.report.rows[0].rooms) == (seq, ["computers"])
    registrar.send("Art,A,35,Mo 9-11,", adopts=True)
    registrar.send("Art,A,35,Tu 9-11,", **ASKING)
    assert registrar.rooms() == ["Art A 35 TU 09 plain"]


def test_columns_that_a_list_lacks_are_no_changes(registrar):
    header = "Course,Section,Students,Hours,Weeks,Classrooms,Labs,Title\n"
    registrar.send("Lab,A,20,Th 14-16,1-7,0,1,Acids", header)
    seq = registrar.seq
    registrar.send("Lab,A,Th 14-16", "Course,Section,Hours\n")
    assert (registrar.seq, registrar.kinds()) == (seq, ["unchanged"])


def test_emptied_weeks_column_extends_a_section_to_the_whole_term(registrar):
    header = "Course,Section,Students,Hours,Weeks\n"
    registrar.send("Art,A,20,Th 14-16,1-7", header)
    registrar.send("Art,A,20,Th 14-16,", header)
    assert registrar.kinds() == ["changed"]
    assert [section.fit.weeks for section in registrar.sections()] == [0]


def test_lecture_row_does_not_take_over_an_imported_lab(registrar):
    registrar.send("Art,A,20,Th 14-16,0,1", LABS)
    registrar.send("Art,A,20,Mo 8-10,")
    assert registrar.rooms() == ["Art A 20 TH 14 lab", "Art A 20 MO 08 computers"]
    assert registrar.kinds() == ["new", "Art A"]


def test_second_room_needs_a_new_request_that_keeps_corrections(registrar):
    registrar.send("Art,A,20,Mo 8-10,1,0", LABS)
    registrar.amend(0, seats=35)
    registrar.send("Art,A,20,Tu 8-10,2,0", LABS, **ASKING)
    assert registrar.rooms() == ["Art A 35 TU 08 plain", "Art A 35 TU 08 large"]
    registrar.send("Art,A,20,Tu 8-10,2,0", LABS, **ASKING)
    assert registrar.kinds() == ["unchanged"]


def test_details_follow_their_columns_and_are_not_repeated_in_the_origin(registrar):
    registrar.send("Art,A,20,Mo 8-10,Drawing,Ruiz", TITLES)
    registrar.amend(0, details=(("contact", "ext. 12"), ("title", "Sketching")))
    registrar.send("Art,A,20,Mo 8-10,Drawing,", TITLES, **ASKING)
    [section] = registrar.sections()
    assert section.fit.details == (("contact", "ext. 12"), ("title", "Sketching"))
    assert "Drawing" not in str(section.fit.origin)


def test_missing_row_is_reported_released_on_request_and_booked_when_it_returns(registrar):
    both = "Art,A,80,Mo 8-10,\nLaw,A,20,Mo 8-10,"
    registrar.send(both)
    registrar.book("Choir A", 10, "FR 18:00-20:00")
    preview = registrar.send("Law,A,20,Mo 8-10,")
    assert (registrar.kinds(), [booking.program for booking in preview.unlisted]) == (["unchanged", "Art A"], ["Choir"])
    assert registrar.names() == {"Art A", "Law A", "Choir A"}
    registrar.send("Law,A,20,Mo 8-10,", releases_missing=True)
    assert registrar.names() == {"Law A", "Choir A"}
    registrar.send(both)
    assert (registrar.kinds(), len(registrar.names())) == (["new", "unchanged"], 3)


def test_room_of_a_missing_row_goes_to_a_new_row_of_the_same_import(registrar):
    registrar.send("Art,A,80,Mo 8-10,")
    registrar.send("Law,A,80,Mo 8-10,", releases_missing=True)
    assert registrar.rooms() == ["Law A 80 MO 08 large"]


def test_last_exam_of_a_list_of_classes_and_exams_is_missing(registrar):
    registrar.send("Art,A,30,Mo 8-10,\nLaw,A,30,Fr 9-12,15-15", WEEKS)
    registrar.send("Art,A,30,Mo 8-10,", WEEKS)
    assert registrar.kinds() == ["unchanged", "Law A"]


COURSES, EXAMS = "Art,A,30,Mo 8-10,\nInduction,A,30,Tu 8-10,1-2\n", "Art,A,30,Fr 9-12,15-15\nLaw,A,30,Th 9-12,15-15\n"


def send_and_release(registrar, rows):
    """Return the names of the missing sections. Rows that are all for week 15 are sent as the list of exams."""
    is_exam_list = all(row.endswith("15-15") for row in rows.splitlines())
    registrar.send(rows, WEEKS, releases_missing=True, list_name="exams" if is_exam_list else "")
    return [row.name for row in registrar.report.missing_bookings]


def test_separate_lists_of_classes_and_exams_release_only_their_own_rows(registrar):
    assert [send_and_release(registrar, rows) for rows in (COURSES, EXAMS) * 2] == [[]] * 4
    assert send_and_release(registrar, COURSES.splitlines()[0]) == ["Induction A"]
    assert send_and_release(registrar, EXAMS.splitlines()[0]) == ["Law A"]


def test_mixed_list_releases_its_exams_but_not_those_of_another_list(registrar):
    for rows in ("Zoo,A,30,We 9-12,15-15", COURSES + EXAMS):
        assert send_and_release(registrar, rows) == []
    assert send_and_release(registrar, COURSES + EXAMS.splitlines()[0]) == ["Law A"]


@pytest.mark.parametrize("exams", [EXAMS, EXAMS.replace("30", "25")], ids=["same", "changed"])
def test_exams_keep_their_bookings_if_they_move_to_a_list_of_their_own(registrar, exams):
    registrar.send(COURSES + EXAMS, WEEKS)
    assert send_and_release(registrar, exams) == []
    seq = registrar.seq
    assert [send_and_release(registrar, rows) for rows in (COURSES, exams, COURSES)] == [[]] * 3
    assert (registrar.seq, registrar.count("Reserved")) == (seq, 4)
    assert send_and_release(registrar, exams.splitlines()[0]) == ["Law A"]


def test_exams_that_leave_a_mixed_list_first_are_released_only_once(registrar):
    registrar.send(COURSES + EXAMS, WEEKS)
    assert send_and_release(registrar, COURSES) == ["Art A", "Law A"]
    assert [send_and_release(registrar, rows) for rows in (EXAMS, COURSES) * 2] == [[]] * 4
    assert len(registrar.rooms()) == 4


def test_list_of_only_a_short_course_releases_no_exam(registrar):
    lists = COURSES, EXAMS, COURSES.splitlines()[1], EXAMS
    assert [send_and_release(registrar, rows) for rows in lists] == [[], [], ["Art A"], []]


@pytest.mark.parametrize("order", [1, -1])
def test_short_course_and_its_exam_have_a_booking_each(registrar, order):
    lists = [COURSES, "Induction,A,30,We 9-12,15-15"][::order]
    assert [send_and_release(registrar, rows) for rows in lists * 2] == [[]] * 4
    assert (registrar.count("Reserved"), registrar.count("Corrected")) == (3, 0)


def test_exam_of_two_days_can_move_to_a_list_of_its_own(registrar):
    header, exam = "Course,Hours,Dates\n", "Music,Mo Tu 17-19,2026-12-07 - 2026-12-08\n"
    for rows, name in ((exam + "Art,Mo 8-10,", ""), (exam, "exams"), ("Art,Mo 8-10,", "")):
        registrar.send(rows, header, releases_missing=True, list_name=name)
    assert len(registrar.rooms()) == 2


def test_sender_who_may_not_amend_bookings_leaves_exams_in_their_list(registrar):
    registrar.send(COURSES + EXAMS, WEEKS)
    registrar.send(EXAMS, WEEKS, faculty_ids=frozenset(), list_name="exams")
    assert registrar.kinds() == ["unchanged"] * 2


def test_exam_that_is_over_is_neither_moved_nor_missing(registrar):
    registrar.send("Art,A,30,Th 14-16,4-4", WEEKS)
    registrar.send("Art,A,30,Fr 9-12,15-15", WEEKS, since="2026-11-02")
    assert (registrar.kinds(), len(registrar.rooms())) == (["new"], 2)


def test_unclear_row_shows_its_room_and_is_not_missing(registrar):
    registrar.send("Art,01,30,Mo 8-10,\nLaw,A,20,Tu 8-10,")
    registrar.send("Art,1,30,Mo 25-26,\nLaw,A,20,Tu 8-10,", releases_missing=True)
    assert (registrar.kinds(), registrar.report.unreadable_rows[0].rooms) == (["unchanged"], ["computers"])


def test_rows_of_one_section_pair_by_their_times_and_are_ambiguous_otherwise(registrar):
    registrar.send("Art,A,20,Mo 8-10,\nArt,A,20,Tu 8-10,", apart=True)
    registrar.send("Art,A,21,Tu 8-10,\nArt,A,21,Mo 8-10,", apart=True)
    assert registrar.kinds() == ["changed", "changed"]
    seq = registrar.seq
    preview = registrar.send("Art,A,21,We 8-10,\nArt,A,21,Th 8-10,", apart=True)
    assert ([row.conflict for row in preview.rows], registrar.seq) == ([Conflict.AMBIGUOUS] * 2, seq)
    registrar.send("Art,A,21,We 8-10,\nArt,A,21,Th 8-10,", apart=True, releases_missing=True)
    assert registrar.rooms() == ["Art A 21 WE 08 computers", "Art A 21 TH 08 computers"]


def test_row_ids_pair_rows_only_within_a_course(registrar):
    header = "Id,Course,Section,Students,Hours\n"
    registrar.send("1,Art,A,20,Mo 8-10\n2,Art,A,20,Tu 8-10\n3,Law,A,20,We 8-10", header, apart=True)
    registrar.send("1,Art,A,20,Th 8-10\n2,Art,A,20,Fr 8-10\n3,Bio,A,20,We 8-10", header, apart=True)
    assert registrar.kinds() == ["changed", "changed", "new", "Law A"]
    registrar.send("1,Art,B,20,Th 8-10\n2,Art,A,20,Fr 8-10\n3,Bio,A,20,We 8-10", header, apart=True)
    assert (registrar.kinds()[0], registrar.count("Released")) == ("changed", 0)
    assert "Art B" in registrar.names()


def test_named_lists_are_kept_apart_and_can_claim_their_earlier_bookings(registrar):
    registrar.send("Art,A,30,Mo 8-10,")
    registrar.send("Art,A,20,Th 16-17,", list_name="tutorials", releases_missing=True)
    assert registrar.kinds() == ["new"]
    registrar.send("Art,A,30,Mo 8-10,", list_name="lectures")
    registrar.send("Art,A,30,Tu 8-10,", list_name="lectures")
    assert [room[9:14] for room in registrar.rooms()] == ["TU 08", "TH 16"]


def test_one_faculty_s_list_leaves_the_students_of_a_cross_listed_section(registrar):
    registrar.send("1,Art,A,20,Mo 8-10,K\n2,Law,B,35,Mo 8-10,K", CLASSES, cross_listed=True)
    seq = registrar.seq
    registrar.send("2,Law,B,35,Mo 8-10,K", CLASSES, faculty_ids={2})
    assert (registrar.seq, registrar.kinds()) == (seq, ["unchanged"])
    preview = registrar.send("2,Law,B,38,Mo 8-10,K", CLASSES, faculty_ids={2})
    assert (registrar.seq, preview.rows[0].conflict) == (seq, Conflict.FORBIDDEN)
    registrar.send("2,Law,B,38,Mo 8-10,K", CLASSES)
    registrar.send("1,Art,A,21,Mo 8-10,K", CLASSES)
    assert registrar.rooms() == ["Art A / Law B 59 MO 08 large"]
    assert registrar.send("1,Art,A,21,Tu 8-10,K", CLASSES, **ASKING).rows[0].conflict == Conflict.SHARED
    registrar.send("1,Bio,A,20,Fr 8-10,", CLASSES, releases_missing=True)
    assert registrar.names() == {"Bio A", "Law B"}


def test_list_without_the_column_of_cross_listings_keeps_a_class_together(registrar):
    registrar.send("1,Art,A,20,Mo 8-10,K\n1,Law,B,35,Mo 8-10,K", CLASSES, cross_listed=True)
    registrar.send("Art,A,21,Tu 8-10,\nLaw,B,36,Tu 8-10,")
    assert (registrar.rooms(), registrar.kinds()) == (["Art A / Law B 57 TU 08 large"], ["changed"] * 2)
    registrar.send("1,Art,A,21,Tu 8-10,\n1,Law,B,36,Tu 8-10,", CLASSES)
    assert registrar.rooms() == ["Art A 21 TU 08 computers", "Law B 36 TU 08 large"]


def test_denial_is_logged_once_and_retried_when_a_room_is_free(registrar):
    rows = "Art,A,80,Mo 8-10,\nLaw,A,80,Mo 8-10,"
    for _ in range(2):
        registrar.send(rows, again=True)
    assert (registrar.count("Denied"), denied(registrar)) == (1, ["Law A"])
    registrar.release(0)
    registrar.send(rows)
    assert registrar.kinds() == ["unchanged", "unplaced"]
    registrar.send(rows, again=True)
    assert (registrar.names(), denied(registrar)) == ({"Law A"}, [])


def test_section_that_no_room_fits_needs_a_decision_until_its_row_is_corrected_or_removed(registrar):
    for _ in range(2):
        registrar.send("Art,A,500,Mo 8-10,1-7\nLaw,A,500,Mo 8-10,", WEEKS)
    assert ([row.status for row in registrar.report.rows], registrar.count("Denied")) == ([INVALID] * 2, 2)
    assert denied(registrar) == ["Art A", "Law A"]
    registrar.send("Art,A,50,Tu 8-10,1-8", WEEKS)
    assert (denied(registrar), registrar.kinds()) == (["Law A"], ["changed", "Law A"])
    registrar.send("Art,A,50,Tu 8-10,1-8", WEEKS, releases_missing=True)
    assert denied(registrar) == []
    registrar.send("Art,A,50,Tu 8-10,1-8\nLaw,A,500,Mo 8-10,", WEEKS)
    assert denied(registrar) == ["Law A"]


def test_dismissed_denial_stays_dismissed_when_its_enrollment_drifts(registrar):
    registrar.send("Art,A,500,Mo 8-10,")
    registrar.correct("online", dismisses=((1, registrar.report.rows[0].transaction_id),))
    registrar.send("Art,A,498,Mo 8-10,", again=True)
    assert denied(registrar) == []


def test_list_of_an_earlier_release_books_nothing_and_its_rows_can_change_or_leave(registrar):
    rows = "Art,A,35,Mo 8-10,Drawing,Ruiz\nLaw,A,20,Tu 8-10,Torts,\nBio,A,20,We 8-10,Cells,"
    registrar.send_as_released(rows, TITLES)
    seq = registrar.seq
    registrar.send(rows, TITLES, **ASKING)
    assert (registrar.seq, registrar.kinds()) == (seq, ["unchanged"] * 3)
    registrar.amend(0, seats=62)
    for hours in ("Th", "Fr", "Mo"):
        registrar.send(f"Art,A,35,{hours} 8-10,\nLaw,A,20,Tu 8-10,", **ASKING)
        assert (registrar.rooms()[0], registrar.kinds()[2]) == (f"Art A 62 {hours.upper()} 08 large", "Bio A")
    registrar.send(rows, TITLES)
    assert [section.fit.title for section in registrar.sections()] == ["Drawing", "Torts", "Cells"]
    assert registrar.sections()[0].fit.seats == 62


def test_request_without_meeting_times_can_be_missing():
    registrar = Registrar()
    registrar.send("Art,1,20", "Course,Classrooms,Students\n")
    registrar.send("Law,1,35", "Course,Classrooms,Students\n")
    assert registrar.kinds() == ["new", "Art"]


def test_row_for_a_closed_term_gets_the_real_reason(registrar):
    registrar.driver.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    registrar.preview("Art,A,35,Mo 8-10,")
    assert "is closed" in registrar.report.rows[0].reason


def test_origin_survives_storage_and_one_of_another_program_is_ignored():
    dates = ("2026-10-14", 540, 660), ("2026-10-22", 840, 1440)
    times = Requirements(
        hours=parse_meeting_times(["WE 09:00-11:00", "TH 14:00-24:00"]), weeks=parse_week_ranges(["7-8"]), dates=dates
    )
    origin = Origin.of(times._replace(seats=9, needs=("pc",), details=(("title", "x"),)))
    origin = origin._replace(members=((1, 4), (2, 5)), list_name="a b", row_id="7", replaces=(3, 8))
    assert origin.times.dates and Origin.from_stored(origin.to_stored()) == origin
    assert Origin.from_stored((("row", "7"),)) is None
    assert Origin.from_stored((("hours", "soon"), ("seats", "1"))) is None


def test_section_that_kept_two_rooms_is_recognized_without_the_option(registrar):
    text = "Course,Section,Students,Hours,Room\nArt,A,20,Mo 8-10,plain\nArt,A,20,Tu 8-10,large"
    registrar.send("", text, keeps_rooms=True)
    registrar.send("", text)
    assert (registrar.kinds(), len(registrar.rooms())) == (["unchanged"] * 2, 2)


def test_exam_that_an_earlier_release_booked_weekly_is_corrected_only_on_request(registrar):
    registrar.send_as_released("Art,A,30,Mo 8-10,")
    exam = "Art,A,30,Mo 8-10,16-16"
    assert registrar.send(exam, WEEKS, **ASKING).rows[0].conflict == Conflict.MISREAD
    assert registrar.preview(exam, WEEKS).rows[0].former == (), "a script's list never changes what may be a class"
    registrar.send(exam, WEEKS, adopts=True)
    [section] = registrar.sections()
    assert [str(meeting.day) for meeting in section.meeting_times.occurrences()] == ["2026-12-14"]


def test_section_keeps_its_room_if_the_rooms_for_its_change_are_taken_after_the_preview(registrar):
    changed = "Art,A,20,Tu 8-10,2,0"
    registrar.send("Art,A,20,Mo 8-10,1,0", LABS)
    preview = registrar.preview(changed, LABS)
    others = [registrar.book(name, 35, "TU 08:00-10:00") for name in ("Law A", "Bio A")]
    assert registrar.request(preview.rows[0]).status == DENIED
    registrar.send(changed, LABS, again=True, releases_missing=True)
    assert (registrar.kinds(), registrar.rooms()[0]) == (["unplaced"], "Art A 20 MO 08 computers")
    registrar.driver.do(Release(others[0], 1, OPERATOR, "by hand"))
    for kind in ("changed", "unchanged"):
        registrar.send(changed, LABS)
        assert registrar.kinds() == [kind]
    assert [room[9:11] for room in registrar.rooms() if room.startswith("Art")] == ["TU", "TU"]


def test_rows_of_a_cross_listed_class_share_the_request_that_replaces_it(registrar):
    registrar.send("1,Art,A,10,Mo 8-10,K\n1,Law,B,15,Mo 8-10,K", CLASSES, cross_listed=True)
    registrar.send("Art,A,10,We 8-10,pc\nLaw,B,15,We 8-10,pc")
    assert registrar.rooms() == ["Art A / Law B 25 WE 08 computers"]
    assert [row.transaction_id for row in registrar.report.rows] == [registrar.sections()[0].transaction_id] * 2


def test_denial_that_was_solved_is_not_missing(registrar):
    registrar.send("Art,A,80,Mo 8-10,\nLaw,A,80,Mo 8-10,")
    registrar.release(0)
    registrar.book("Law A", 80, "MO 08:00-10:00")
    registrar.send("Law,A,80,Mo 8-10,")
    assert registrar.kinds() == ["unchanged"]


def test_hand_booking_is_safe_again_after_the_import_that_took_it_over_is_undone(registrar):
    registrar.book("Art A", 30, "MO 08:00-10:00")
    registrar.send("Art,A,30,Mo 9-11,", adopts=True)
    history = registrar.history
    registrar.driver.do(inverse_of(history, last_correction(history), "undo", OPERATOR, "mistake"))
    registrar.send("Law,A,30,Tu 8-10,", releases_missing=True)
    assert registrar.rooms()[0] == "Art A 30 MO 08 computers"


def test_tutorial_in_another_list_does_not_divide_a_section_that_names_two_rooms(registrar):
    lectures = "Course,Section,Students,Hours,Room\nArt,A,20,Mo 8-10,plain\nArt,A,20,Tu 8-10,large"
    registrar.send("", lectures)
    registrar.send("Art,A,20,Th 8-10,", list_name="tutorials")
    registrar.send("", lectures)
    assert registrar.kinds() == ["unchanged"]


def test_named_lists_without_meeting_times_are_kept_apart():
    registrar, header = Registrar(), "Course,Classrooms\n"
    registrar.send("Art,1", header, list_name="day")
    registrar.send("Law,1", header, releases_missing=True)
    assert registrar.names() == {"Art", "Law"}
    registrar.send("Bio,1", header, list_name="day")
    assert registrar.kinds() == ["new", "Art"]


@pytest.mark.parametrize(("old", "new", "meetings"), [("1-4", "1-3", [3]), ("1-3", "1-4", [4]), ("1-4", "4-4", [4])])
def test_short_course_can_change_its_length_and_one_later_week_is_a_conflict(registrar, old, new, meetings):
    registrar.send(f"Art,A,30,Mo 8-10,{old}", WEEKS)
    for _ in range(2):
        registrar.send(f"Art,A,30,Mo 8-10,{new}", WEEKS, **ASKING)
    assert registrar.kinds() == ["conflicting" if new == "4-4" else "unchanged"]
    assert [len(section.meeting_times.occurrences()) for section in registrar.sections()] == meetings


def test_row_that_returns_in_a_running_term_does_not_book_its_past_meetings_again(registrar):
    both = "Art,A,80,Mo 8-10,1-12\nLaw,A,30,Tu 8-10,"
    registrar.send(both, WEEKS)
    registrar.send("Law,A,30,Tu 8-10,", WEEKS, since="2026-10-05", releases_missing=True)
    for kind in ("new", "unchanged"):
        registrar.send(both, WEEKS, since="2026-10-12")
        assert registrar.kinds() == [kind, "unchanged"]
    assert str(registrar.sections()[-1].meeting_times.occurrences()[0].day) == "2026-10-12"


def test_row_that_has_not_begun_and_loses_its_weeks_gets_no_past(registrar):
    registrar.send("Art,A,80,Mo 8-10,9-16", WEEKS)
    registrar.send("Art,A,80,Mo 8-10,", WEEKS, since="2026-09-20")
    assert str(registrar.sections()[0].meeting_times.occurrences()[0].day) == "2026-09-21"


def test_row_whose_meetings_are_over_is_not_replaced(registrar):
    header = "Course,Section,Students,Hours,Weeks,Classrooms\n"
    registrar.send("Art,A,20,Mo 8-10,1-4,1", header)
    seq, preview = registrar.seq, registrar.send("Art,A,20,Mo 8-10,1-4,2", header, since="2026-10-12")
    assert (preview.rows[0].conflict, registrar.seq) == (Conflict.TERM_OVER, seq)


DATED = "CRN,Course,Section,Students,Hours,Start date,End date\n"
LAW = "77002,Law,A,30,Tu 8-10,,"


@pytest.fixture
def art_released(registrar):
    registrar.send(f"77001,Art,A,80,Mo 8-10,2026-09-07,2026-11-02\n{LAW}", DATED)
    registrar.send(LAW, DATED, since="2026-10-05", releases_missing=True)
    return registrar


def first_days(registrar):
    return [str(section.meeting_times.occurrences()[0].day) for section in registrar.sections()[1:]]


@pytest.mark.parametrize(
    ("row", "first_day"),
    [
        ("77001,Art,A,81,Mo 8-10,2026-09-07,2026-11-02", "2026-10-12"),
        ("77009,Art,A,20,We 8-10,2026-08-31,2026-11-30", "2026-10-14"),
        ("77001,Fine Art,A,80,Mo 8-10,2026-09-07,2026-11-02", "2026-10-12"),
        ("77003,Art,B,20,We 8-10,2026-08-31,2026-11-30", "2026-09-02"),
    ],
)
def test_returning_row_is_booked_from_today_whatever_has_changed(art_released, row, first_day):
    for kind in ("new", "unchanged"):
        art_released.send(f"{row}\n{LAW}", DATED, since="2026-10-12")
        assert art_released.kinds() == [kind, "unchanged"]
    assert first_days(art_released) == [first_day]


def test_row_that_returns_after_its_last_meeting_books_nothing(art_released):
    seq = art_released.seq
    art_released.send(f"77001,Art,A,20,Mo 8-10,2026-09-07,2026-11-02\n{LAW}", DATED, since="2026-11-09")
    assert (art_released.report.rows[0].status, art_released.seq) == (CANCELED, seq)


def test_returning_row_does_not_repeat_a_meeting_that_has_ended_today(registrar):
    registrar.send(f"{LAW}\n77001,Art,A,20,Mo 8-10,,", DATED)
    transaction_id = registrar.report.rows[1].transaction_id
    registrar.driver.do(Release(transaction_id, 1, OPERATOR, "by hand", "2026-10-12", since_minute=12 * 60))
    registrar.send(f"{LAW}\n77001,Art,A,20,Mo 9-11,,", DATED, since="2026-10-12")
    assert first_days(registrar) == ["2026-10-19"]


def test_rows_that_an_earlier_release_read_without_course_numbers_and_actual_enrollments_book_nothing(registrar):
    registrar.send_as_released("BIOL,A,20,Mo 8-10,\nBIOL,A,25,Mo 8-10,")
    seq = registrar.seq
    preview = registrar.send("BIOL 1400,A,28,Mo 8-10,\nBIOL 2300,A,25,Mo 8-10,", **ASKING)
    assert ([row.conflict for row in preview.rows], preview.missing) == ([Conflict.MISREAD] * 2, [])
    assert registrar.seq == seq


def test_rows_that_an_earlier_release_denied_or_merged_under_a_shorter_name_are_booked_only_on_request(registrar):
    registrar.send_as_released("ART,A,80,Mo 8-10,\nLAW,A,80,Mo 8-10,\nLAW,A,80,Tu 8-10,\nBIO,A,20,We 8-10,")
    rows = "ART 1,A,80,Mo 8-10,\nLAW 1,A,80,Mo 8-10,\nLAW 2,A,80,Tu 8-10,\nBIO 1,A,20,We 8-10,\nBIO 2,A,20,We 8-10,"
    seq = registrar.seq
    registrar.send(rows, **ASKING)
    assert (registrar.seq, registrar.kinds(), denied(registrar)) == (seq, ["conflicting"] * 5, ["LAW A"])
    registrar.send(rows, again=True, **ASKING)
    assert (registrar.names(), denied(registrar)) == ({"ART A", "BIO A", "LAW 2 A", "BIO 2 A"}, ["LAW 1 A"])


def test_new_row_has_a_note_if_another_list_has_booked_its_section_at_that_time(registrar):
    registrar.send("Art,A,30,Mo 8-10,\nLaw,A,30,Mo 8-10,", list_name="lectures")
    registrar.preview("Art,A,31,Mo 8-10,\nLaw,A,30,Th 8-10,")
    assert [row.notes for row in registrar.report.rows] == [
        ["a list with another name has already booked the section at this time: computers Mon 8:00–10:00"],
        [],
    ]
