"""An import asks once about a row that it cannot apply. `Office.send` checks that an unchanged list logs nothing."""

from pathlib import Path

import pytest

from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.domain.questions import Question
from projections.rooms.queries.import_changes import last_import
from projections.rooms.queries.undo import last_correction
from tests.laws.campus import TERM, Campus, run_command
from tests.unit.ops.services.erasure.rewriting import rewrite
from tests.unit.rooms.planning.office import HEADER, KEEP, Office, dated, day, ranged

INSTRUCTORS = HEADER.replace("\n", ",Instructor\n")


def art(hours="Mo 8-10", students=20, room="Small"):
    return ranged("Art", hours, students=students, room=room)


def sizes(office, course="Art"):
    return {meeting.size for meeting in office.meetings(course)}


def rooms(office, course="Art"):
    return {room for meeting in office.meetings(course) for room in meeting.rooms}


def settle(office, answer, section="Art 1"):
    office.run("settle", section, answer)


def fill_rooms(office, hours):
    office.run("request", "Talks", 3, 0, "--faculty", 2, "--when", hours)


@pytest.fixture
def enrollment_conflict(office):
    office.send(art(), *KEEP)
    office.change("Art", "--seats", 25)
    assert office.send(art(students=45), *KEEP) == ["conflicting"]
    return office


@pytest.fixture
def hours_conflict(office):
    office.send(art(), *KEEP)
    office.change("Art", "--when", "Tu 8-10")
    assert office.send(art("We 8-10"), *KEEP) == ["conflicting"]
    return office


@pytest.fixture
def room_conflict(office):
    office.send(art(), *KEEP)
    office.run("room", "move", "Small", "Medium", "--reason", "ramp")
    assert office.send(art(room="Large"), *KEEP) == ["conflicting"]
    return office


def test_conflict_is_a_question_and_names_both_values(enrollment_conflict):
    office = enrollment_conflict
    assert office.questions() == [("Art 1", "corrected", "seats")]
    assert office.status == 1
    assert "keeps its enrollment, 25, because of a change by hand; the list has 45" in str(office.results)


def test_question_alone_starts_no_import(office):
    office.send(art(), *KEEP)
    first_import = last_import(office.campus.history)
    office.change("Art", "--seats", 25)
    seq = office.campus.history.seq
    Path("list.csv").write_text(HEADER + art(students=45))
    outcome = run_command("import", "list.csv", "--faculty", 1)  # it would fail to ask for a confirmation
    assert "undo" not in outcome.stderr
    assert office.campus.history.seq == seq + 1
    assert office.questions()
    assert last_import(office.campus.history) == first_import


def test_dry_run_asks_nothing(office):
    office.send(art(), *KEEP)
    office.change("Art", "--seats", 25)
    assert office.send(art(students=45), "--dry-run") == ["conflicting"]
    assert office.questions() == []


def test_listed_enrollment_applies_at_once_and_ends_the_edit(enrollment_conflict):
    office = enrollment_conflict
    settle(office, "--use-list")
    assert (sizes(office), rooms(office), office.questions()) == ({45}, {"Medium"}, [])
    assert office.send(art(students=47), *KEEP) == ["changed"]
    assert sizes(office) == {47}


def test_kept_value_is_asked_about_only_if_the_list_changes_it_again(enrollment_conflict):
    office = enrollment_conflict
    settle(office, "--keep-mine")
    assert office.questions() == []
    assert office.send(art(students=45), *KEEP) == ["unchanged"]
    assert office.status == 0
    assert office.send(art("Tu 8-10", students=45), *KEEP) == ["changed"]
    assert (sizes(office), office.questions()) == ({25}, [])
    assert office.send(art("Tu 8-10", students=46), *KEEP) == ["conflicting"]
    assert office.questions() == [("Art 1", "corrected", "seats")]


@pytest.mark.parametrize("answer", ["--keep-mine", "--use-list"])
def test_answer_does_not_cover_a_newer_value(hours_conflict, answer):
    office = hours_conflict
    fill_rooms(office, "We 8-10")  # so that the list's hours must wait
    settle(office, answer)
    assert office.send(art("Th 8-10"), *KEEP) == ["conflicting"]
    assert (office.times("Art", 2), office.questions()) == (["Tu 8"], [("Art 1", "corrected", "hours")])


def test_listed_hours_apply_at_once_and_another_conflict_is_a_new_question(hours_conflict):
    office = hours_conflict
    office.change("Art", "--seats", 25)
    settle(office, "--use-list")
    assert office.times("Art", 2) == ["We 8"]
    assert office.send(art("We 8-10", students=28), *KEEP) == ["conflicting"]
    assert (office.times("Art", 2), sizes(office)) == (["We 8"], {25})
    assert office.questions() == [("Art 1", "corrected", "seats")]


@pytest.mark.parametrize(
    ("first", "edit", "changed"),
    [
        (art(), "Tu 8-10", art("We 8-10")),
        (art(), "Tu 8-10", art("Tu 9-11")),
        (art("Mo We 8-10"), "Tu Th 8-10", art("Mo Fr 10-12")),
        (art(), "Tu 8-10", ranged("Art", "We 8-10", range(1, 8), room="Small")),
        (dated("Art", "Mo 8-10", [6]), "Mo 10-12", dated("Art", "We 14-16", [6])),
        (dated("Art", "Mo 8-10", [3, 6]), "Mo 10-12", dated("Art", "Mo 14-16", [3, 6])),
    ],
    ids=["day", "overlap", "two days", "fewer weeks", "one date", "two dates"],
)
def test_listed_times_give_the_meetings_that_an_import_would(office, first, edit, changed):
    office.send(first, *KEEP)
    office.change("Art", "--when", edit, week=1)
    if len(office.meetings("Art")) > 2:
        office.cancel("Art", office.meetings("Art")[3].day)
    assert office.send(changed, *KEEP) == ["conflicting"]
    office.send(changed, *KEEP, "--replace")
    expected = office.meetings("Art")
    office.run("undo-import", "--yes")
    assert office.meetings("Art") != expected
    settle(office, "--use-list")
    assert (office.meetings("Art"), office.questions()) == (expected, [])
    seq = office.campus.history.seq
    assert (office.send(changed, *KEEP), office.campus.history.seq) == (["unchanged"], seq)


def test_listed_hours_wait_if_no_room_is_free(hours_conflict):
    office = hours_conflict
    fill_rooms(office, "We 8-10")
    assert "no suitable room is free" in run_command("settle", "Art 1", "--use-list").stdout
    assert (office.times("Art", 2), office.questions()) == (["Tu 8"], [])
    office.run("release", office.booking("Talks", day(2, "We")).transaction_id, "--faculty", 2, "--reason", "over")
    assert (office.send(art("We 8-10"), *KEEP), office.times("Art", 2)) == (["changed"], ["We 8"])


def test_many_listed_dates_wait_for_the_import(office):
    def rows(hours):  # a meeting in a break makes the row a list of dates
        return ranged("Art", hours, range(1, 5)) + dated("Art", hours, [6])

    office.run("term", "dates", TERM, day(1), day(10, "Fr"), "--pause", f"{day(6)}..{day(6, 'Fr')} Recess")
    office.send(rows("Mo 8-10"))
    office.change("Art", "--when", "Mo 14-16", week=1)
    assert office.send(rows("We 10-12")) == ["conflicting"]
    assert "does not hold all the list's dates" in run_command("settle", "Art 1", "--use-list").stdout
    assert ({meeting.start for meeting in office.meetings("Art")}, office.questions()) == ({840}, [])


def test_exam_at_other_hours_of_its_week_is_asked_about_each_time(office):
    office.send(dated("Art", "Mo 8-10", [6]))
    office.change("Art", "--when", "Mo 10-12", week=6)
    for hours in ("We 14-16", "Th 14-16"):
        assert office.send(dated("Art", hours, [6])) == ["conflicting"]
        assert office.questions() == [("Art 1", "corrected", "dates")]
        settle(office, "--keep-mine")


def test_listed_hours_keep_a_moved_meeting(hours_conflict):
    office = hours_conflict
    office.reschedule("Art", day(3, "Tu"), "Tu 14-16")
    settle(office, "--use-list")
    assert (office.times("Art", 2), office.times("Art", 3)) == (["We 8"], ["Tu 14"])


def test_undo_of_the_listed_hours_asks_again(hours_conflict):
    office = hours_conflict
    settle(office, "--use-list")
    office.run("room", "undo", "--reason", "mistake")
    assert (office.times("Art", 2), office.questions()) == (["Tu 8"], [("Art 1", "corrected", "hours")])


def test_answer_does_not_cover_a_field_that_was_no_longer_shown(office):
    office.send(art(), *KEEP)
    office.change("Art", "--when", "Tu 8-10")
    office.change("Art", "--seats", 25)
    office.send(art("We 8-10", students=28), *KEEP)
    office.run("room", "undo", "--reason", "mistake")
    assert office.questions() == [("Art 1", "corrected", "hours")]
    settle(office, "--keep-mine")
    office.send(art("We 8-10", students=28), *KEEP)
    assert (office.times("Art", 2), sizes(office)) == (["Tu 8"], {28})


def test_later_edit_voids_the_answer_for_the_list(hours_conflict):
    office = hours_conflict
    fill_rooms(office, "We 8-10")
    settle(office, "--use-list")
    office.change("Art", "--when", "Fr 8-10")
    assert office.questions() == [("Art 1", "corrected", "hours")]
    assert office.send(art("We 8-10"), *KEEP) == ["conflicting"]
    assert office.times("Art", 2) == ["Fr 8"]


def test_listed_room_applies_at_once(room_conflict):
    office = room_conflict
    settle(office, "--use-list")
    assert rooms(office) == {"Large"}
    assert office.send(art(room="Large"), *KEEP) == ["unchanged"]
    assert office.send(art(room="Small"), *KEEP) == ["changed"]


def test_listed_room_that_is_taken_becomes_a_question_about_waiting(room_conflict):
    office = room_conflict
    office.run("request", "Talks", 1, 0, "--faculty", 2, "--seats", 80, "--when", "Mo 8-10")
    settle(office, "--use-list")
    office.send(art(room="Large"), *KEEP)
    assert (rooms(office), office.questions()) == ({"Medium"}, [("Art 1", "room_unavailable", "room")])
    settle(office, "--keep-mine")
    assert office.send(art(room="Large"), *KEEP) == ["unchanged"]
    office.run("release", office.booking("Talks", day(2)).transaction_id, "--faculty", 2, "--reason", "moved")
    office.send(art(room="Large"), *KEEP)
    assert rooms(office) == {"Large"}


def test_listed_hours_without_a_room_do_not_bring_back_the_first_question(hours_conflict):
    office = hours_conflict
    fill_rooms(office, "We 8-10")
    settle(office, "--use-list")
    assert office.send(art("We 8-10"), *KEEP) == ["unplaced"]
    assert office.questions() == [("Art 1", "no_room", "hours")]


def test_class_that_waits_moves_once_its_room_is_free(office):
    law = ranged("Law", "Mo 8-10", room="Large")
    office.send(art() + law, *KEEP)
    assert office.send(art(room="Large") + law, *KEEP) == ["conflicting", "unchanged"]
    assert run_command("settle", "Art 1", "--use-list").status == 1
    settle(office, "--keep-mine")
    assert office.send(art(room="Large") + law, *KEEP) == ["unchanged", "unchanged"]
    office.send(art(room="Large"), *KEEP)
    assert rooms(office) == {"Large"}


@pytest.mark.parametrize("options", [(), ("--replace",)])
def test_class_keeps_its_old_hours_and_gets_its_other_changes(office, options):
    office.send(art(), *KEEP)
    fill_rooms(office, "Th 8-10")
    assert office.send(art("Th 8-10", students=22), *KEEP, *options) == ["unplaced"]
    assert office.questions() == [("Art 1", "no_room", "hours")]
    settle(office, "--keep-mine")
    office.send(art("Th 8-10", students=22), *KEEP, *options)
    assert (office.status, office.times("Art", 2), sizes(office)) == (0, ["Mo 8"], {22})


def test_refused_division_is_one_question_and_can_be_declined(office):
    office.send(art("Mo We 8-10"), *KEEP)
    office.change("Art", "--when", "Mo We 10-12")
    divided = art("Mo 8-10") + art("We 8-10", room="Medium")
    assert office.send(divided, *KEEP) == ["conflicting"] * 2
    assert office.questions() == [("Art 1", "corrected", "whole_rows")]
    settle(office, "--keep-mine")
    assert office.send(divided, *KEEP) == ["unchanged"] * 2
    assert (office.status, office.times("Art", 2), office.questions()) == (0, ["Mo 10", "We 10"], [])

    divided += art("Fr 8-10", room="Medium")
    assert office.send(divided, *KEEP) == ["conflicting"] * 2
    settle(office, "--use-list")
    assert office.send(divided, *KEEP) == ["changed"] * 2
    assert (office.times("Art", 2), office.questions()) == (["Mo 8", "We 8", "Fr 8"], [])


@pytest.mark.parametrize(("answer", "times"), [("--use-list", ["Mo 10"]), ("--keep-mine", ["We 14"])])
def test_stopped_section_follows_its_answer(office, answer, times):
    office.send(dated("Art", "Mo 8-10"))
    for week in (9, 10):
        office.reschedule("Art", day(week), f"{day(week, 'We')} 14-16")
    office.send(dated("Art", "Mo 10-12"), "--replace")
    assert [question[:2] for question in office.questions()] == [("Art 1", "failed_check")]
    settle(office, answer)
    office.send(dated("Art", "Mo 10-12"), "--replace")
    assert (office.status, office.times("Art", 10), office.questions()) == (0, times, [])


def test_list_that_has_won_and_is_then_stopped_keeps_its_second_question(office):
    office.send(dated("Art", "Mo 8-10") + dated("Art", "We 8-10"))
    office.change("Art", "--when", "Tu 14-16")
    office.cancel("Art", day(2, "Tu"))
    changed = dated("Art", "Mo 10-12") + dated("Art", "We 8-10")
    office.send(changed)
    settle(office, "--use-list")
    office.send(changed)
    assert [question[1] for question in office.questions()] == ["failed_check"]
    settle(office, "--use-list")
    assert (office.times("Art", 2), office.send(changed)) == (["Mo 10", "We 8"], ["unchanged"])


def test_section_that_stays_without_a_booking_is_named_before_and_after_the_answer(office):
    office.send(art(), *KEEP)
    office.change("Art", "--when", "Mo 14-16")
    rows = art() + ranged("Geo", "Mo 8-10", students=5, room="Small")
    office.send(rows, *KEEP, "--cross-listed")
    assert "Geo 1 has no room" in str(run_command("today", "-o", "json").rows)
    settle(office, "--keep-mine")
    office.send(rows, *KEEP, "--cross-listed")
    assert "Geo 1 therefore has no booking" in office.results[0]["notes"]


def test_conflict_names_the_enrollment_of_the_edited_date(office):
    office.send(art())
    office.change("Art", "--seats", 25, "--on", day(4))
    office.send(art(students=28))
    assert "keeps its enrollment, 25," in str(office.results)


def test_question_about_an_instructor_stores_no_name(office):
    office.send(art().replace("\n", ",Ana Gil\n"), header=INSTRUCTORS)
    office.change("Art", "--detail", "instructor=Bo Li")
    handed_over = art().replace("\n", ",Cy Orr\n")
    office.send(handed_over, header=INSTRUCTORS)
    assert office.questions() == [("Art 1", "corrected", "details.instructor")]
    assert not any(b"Orr" in batch.data for batch in office.campus.driver.batches)
    settle(office, "--use-list")
    office.send(handed_over, header=INSTRUCTORS)
    assert dict(office.booking("Art", day(2)).requirements.details)["instructor"] == "Cy Orr"


@pytest.mark.parametrize("answer", [None, "--keep-mine", "--use-list"])
def test_erasure_leaves_no_digest_of_a_name_in_a_question(office, answer):
    office.send(art().replace("\n", ",Ana Gil\n"), header=INSTRUCTORS)
    office.change("Art", "--detail", "instructor=Bo Li")
    for names in ("Cy Orr", "Cy Orr; Di Ng"):
        office.send(art().replace("\n", f",{names}\n"), header=INSTRUCTORS)
    [(_, digest)] = Question.of(office.booking("Art", day(2)).origin).personal_digests
    if answer:
        settle(office, answer)
    batches = rewrite(office.campus.driver.batches, 1_000, ErasureOrdered("cy@example.edu", ("Cy Orr",)))
    assert not any(digest.encode() in batch.data for batch in batches)

    erased = Office(Campus(office.campus.driver.machine, batches).connect())
    assert erased.send(art().replace("\n", ",Di Ng\n"), header=INSTRUCTORS) == ["conflicting"]
    assert erased.questions() == [("Art 1", "corrected", "details.instructor")]


def test_import_removes_a_question_that_no_longer_applies(enrollment_conflict):
    office = enrollment_conflict
    assert office.send(art(), *KEEP) == ["unchanged"]
    assert not office.booking("Art", day(2)).has_question


def test_question_stays_while_another_list_is_imported(enrollment_conflict):
    enrollment_conflict.send(ranged("Law", "Tu 8-10"), "--list", "evening", "--release-missing")
    assert enrollment_conflict.questions()


def test_question_is_hidden_once_the_booking_has_the_listed_value(hours_conflict):
    hours_conflict.change("Art", "--when", "We 8-10")
    assert hours_conflict.questions() == []


def test_question_is_hidden_after_the_last_meeting(hours_conflict):
    hours_conflict.advance(10, "We")
    assert hours_conflict.questions() == []


def test_earlier_change_is_undone_despite_a_question_and_its_answer(hours_conflict):
    office = hours_conflict
    seq = last_correction(office.campus.history)
    settle(office, "--keep-mine")
    office.send(art("We 8-10"), *KEEP)
    office.run("room", "undo", seq, "--reason", "mistake")
    assert office.times("Art", 2) == ["Mo 8"]


def test_undo_looks_past_a_question(hours_conflict):
    hours_conflict.run("room", "undo", "--reason", "mistake")
    assert hours_conflict.times("Art", 2) == ["Mo 8"]


def test_undo_of_an_answer_asks_again(hours_conflict):
    office = hours_conflict
    settle(office, "--keep-mine")
    office.run("room", "undo", "--reason", "mistake")
    assert office.questions() == [("Art 1", "corrected", "hours")]


def test_undo_of_the_listed_enrollment_asks_again(enrollment_conflict):
    office = enrollment_conflict
    settle(office, "--use-list")
    office.run("room", "undo", "--reason", "mistake")
    assert (sizes(office), office.questions()) == ({25}, [("Art 1", "corrected", "seats")])


def test_undo_of_an_import_looks_past_its_questions(office):
    office.send(art(), *KEEP)
    office.change("Art", "--seats", 25)
    office.send(art("Tu 8-10", students=45), *KEEP)
    settle(office, "--keep-mine")
    office.run("undo-import", "--yes")
    assert (office.times("Art", 2), sizes(office)) == (["Mo 8"], {25})


def test_dismissed_denial_does_not_fail_the_import(office):
    fill_rooms(office, "Mo 8-10")
    office.send(art())
    assert office.status == 1
    denied = office.results
    office.run("dismiss", "Art 1")
    office.send(art())
    assert (office.status, office.results[0]["change"]) == (0, denied[0]["change"])
