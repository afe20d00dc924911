"""`aulario room undo` after a release, and after changes that it cannot reverse."""

from pathlib import Path
from unittest.mock import patch

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.notices import find_notices
from tests.laws.campus import ROOM_LIST, TERM, Campus, opened_campus, run_command
from tests.laws.timetable import read_timetable
from tests.unit.rooms.driver import Driver

REASON = "--reason", "test"
LIST = "Faculty,Course,Students,Hours,Accounts\n1,Art 01,25,Tu 8-10,eva@example.edu\n"


@pytest.fixture
def campus():
    with opened_campus() as campus:
        book("Algebra")
        yield campus
        assert check_rooms(campus.driver.batches) == []
        for original, restored in (
            (campus.driver.machine, campus.driver.machine.fresh()),
            (campus.history, RequestHistory()),
        ):
            restored.restore(original.to_plain())
            assert restored.to_plain() == original.to_plain()


def run(*words):
    outcome = run_command(*words)
    assert outcome.status == 0, outcome
    return outcome


def book(name, when="Mo 8-10", *options, booking_id=None):
    words = "request", "--faculty", 1, name, 1, 0, "--seats", 25, "--when", when, *options
    return run(*words, "--transaction-id", booking_id or name)


def release(campus, name="Algebra", *options):
    run("release", name, "--faculty", 1, *REASON, *options)
    return campus.history.seq


def undo(*options):
    return run("room", "undo", *options, *REASON)


def refused_undo(campus, *options):
    """Return what the preview and the command both print, after checking that nothing was logged."""
    seq = campus.history.seq
    outcomes = [run_command("room", "undo", *options, *REASON, *mode) for mode in (["--dry-run"], [])]
    assert [outcome.status for outcome in outcomes] == [1, 1] and campus.history.seq == seq
    return [" ".join((outcome.stdout + outcome.stderr).split()) for outcome in outcomes]


def assert_refused(campus, text, *options):
    for output in refused_undo(campus, *options):
        assert text in output


def meetings(campus):
    return sorted((str(each.day), *each.rooms) for each in read_timetable(campus.history))


def relist(old, new, *options):
    Path("rooms.csv").write_text(ROOM_LIST.replace(old, new))
    run("term", "open", TERM, "--rooms", "rooms.csv", "--yes", *options)


def import_list(text=LIST, *options):
    Path("list.csv").write_text(text)
    return run("import", "list.csv", "--yes", *options)


def test_undo_restores_the_booking_with_its_changes_and_leaves_the_closure(campus):
    run("room", "move", "Small", "Medium", "--on", "2035-09-10", *REASON)
    release(campus, "Algebra", "--on", "2035-09-17")
    run("change", "Algebra", "--name", "Linear Algebra", *REASON)
    run("room", "close", "Large", *REASON)
    before = read_timetable(campus.history)
    release(campus)
    preview = undo("--dry-run", "-o", "json")
    assert not meetings(campus)
    assert undo("-o", "json").rows[0]["sections"] == preview.rows[0]["sections"] != []
    assert read_timetable(campus.history) == before
    assert ("2035-09-10", "Medium") in meetings(campus)
    assert campus.history.terms[TERM].closures_at(campus.history.seq)


def test_second_undo_releases_again_and_third_restores(campus):
    campus.connect("2035-09-12 09:00")
    before = meetings(campus)
    release(campus)
    past = meetings(campus)
    assert len(past) == 2
    for expected in before, past, before:
        undo()
        assert meetings(campus) == expected


def test_meetings_that_were_missed_return_only_with_whole_term(campus):
    campus.connect("2035-09-05 09:00")
    before = meetings(campus)
    seq = release(campus)
    campus.connect("2035-09-12 09:00")
    preview = undo("--dry-run", "-o", "json")
    other = campus.copy()
    outcome = undo("-o", "json")
    assert "September 10" in outcome.stderr and outcome.rows[0]["sections"] == preview.rows[0]["sections"]
    assert meetings(campus) == [before[0], *before[2:]]

    campus.connect("2035-09-19 09:00")
    undo()  # the last event is the cancellation of September 10, which belongs to the reinstatement
    assert meetings(campus) == [before[0], before[2]]

    other.connect()
    undo(seq, "--whole-term")
    assert meetings(other) == before


def test_release_whose_meetings_have_all_ended(campus):
    release(campus)
    campus.connect("2035-10-10 09:00")
    assert_refused(campus, "add --whole-term")


def test_undone_release_is_not_undone_twice_but_a_retry_succeeds(campus):
    seq = release(campus)
    undo(seq)
    assert_refused(campus, f"already undone by event {seq + 1}", seq)
    assert "needed no change" in undo(seq, "--transaction-id", "retry").stdout
    release(campus)
    assert run_command("room", "undo", seq, "--transaction-id", "retry", *REASON).status == 1
    assert not meetings(campus)


def test_reinstatement_is_not_undone_after_a_later_change(campus):
    release(campus)
    undo()
    seq = campus.history.seq
    run("room", "move", "Small", "Medium", *REASON)
    assert_refused(campus, f"event {seq + 1} changed Algebra again", seq)


def book_in_overlapping_term():
    run("term", "open", "Short", "--rooms", "rooms.csv", "--yes")
    run("term", "dates", "Short", "2035-10-01", "2035-11-30")
    book("Choir", "Mo 9-11", "--term", "Short")


OBSTACLES = {
    "it belongs to Choir": lambda: book("Choir", "2035-10-01 9-11"),
    "it is closed": lambda: run("room", "close", "Small", "--on", "2035-10-01", *REASON),
    "2035-10-01: it belongs to Choir in term Short": book_in_overlapping_term,
    "room Small has lost seats": lambda: relist("Small,30", "Small,20"),
    "room Small was removed": lambda: relist("Small,30,room,\n", ""),
    "the term has changed": lambda: run("term", "dates", TERM, "2035-09-03", "2035-10-05"),
    "Algebra was booked again": lambda: book("Algebra", "Mo 8-10", booking_id="again"),
}


@pytest.mark.parametrize("text", OBSTACLES)
def test_preview_and_command_name_the_obstacle(campus, text):
    seq = release(campus)
    OBSTACLES[text]()
    assert_refused(campus, text, seq)


def test_release_outlasts_a_rename_a_holiday_and_changes_of_other_rooms(campus):
    run("room", "move", "Small", "Medium", "--on", "2035-09-10", *REASON)
    seq = release(campus)
    relist("Small,30,room,\nMedium,50", "Tiny,26,room,\nMedium,45", "--renamed", "Small=Tiny")
    run("term", "dates", TERM, "2035-09-03", "2035-10-19", "--pause", "2035-09-17 Holiday")
    undo(seq)
    assert [room for _, room in meetings(campus)] == ["Tiny", "Medium", "Tiny", "Tiny", "Tiny", "Tiny"]


def test_restored_meeting_says_why_it_gets_another_room(campus):
    release(campus, "Algebra", "--on", "2035-09-17")
    book("Choir", "2035-09-17 8-10")
    assert "now occupies Small" in run("change", "Algebra", "--on", "2035-09-17", "--restore").stderr


def test_plain_releases_add_nothing_to_the_state(campus):
    release(campus)
    term = campus.driver.machine.inventory.terms[TERM]
    before = term.dates_to_plain()
    book("Choir")
    release(campus, "Choir")
    assert term.dates_to_plain() == before


def dismiss_denial():
    run_command("request", "--faculty", 1, "Crowd", 9, 0, "--when", "Fr 8-10", "--transaction-id", "Crowd")
    run("dismiss", "Crowd", *REASON)


def request_through_faculty():
    Campus.current.driver.reserve("Choir", 1, 0, term=TERM, accept=True, program="Choir")


def undo_an_import():
    import_list()
    run("undo-import", "--yes")


OTHER_CHANGES = {
    "request the room again": dismiss_denial,
    "aulario undo-import": import_list,
    "import the list again": undo_an_import,
    "aulario term open": lambda: relist("Large,90", "Large,80"),
    "aulario term dates": lambda: run("term", "dates", TERM, "--pause", "2035-09-17 Holiday"),
    "aulario term rules": lambda: run("term", "rules", TERM, "--open-to", "everyone"),
    "release the booking": lambda: book("Choir", "Fr 8-10"),
    "who requested rooms for Choir": request_through_faculty,
}


@pytest.mark.parametrize("remedy", OTHER_CHANGES)
def test_undo_does_not_skip_a_change_that_it_cannot_reverse(campus, remedy):
    run("room", "close", "Lab", *REASON)
    OTHER_CHANGES[remedy]()
    assert_refused(campus, remedy)


def test_release_at_level_six_is_refused_and_not_skipped():
    with patch.object(Driver, "format_level", SIXTH_LEVEL), opened_campus() as campus:
        book("Algebra")
        run("room", "close", "Lab", *REASON)
        release(campus)
        assert_refused(campus, "before the upgrade was finished")
        assert check_rooms(campus.driver.batches) == []


def test_import_is_undone_and_repeated_around_an_undone_release(campus):
    without_list = meetings(campus)
    import_list()
    imported = meetings(campus)
    art = campus.history.booking_of_event(campus.history.seq).transaction_id
    seq = release(campus, art)
    import_list()
    undo(seq)
    notices = find_notices(campus.history, campus.history.seq, campus.history.seq)
    assert notices.keys() == {"faculty:1", "owner:eva@example.edu"}
    import_list()
    assert meetings(campus) == imported
    run("undo-import", "--yes")
    assert meetings(campus) == without_list


def test_section_that_a_list_has_booked_again_at_other_times_does_not_return(campus):
    import_list()
    import_list(LIST.replace("Art", "Law").replace("Tu", "We"), "--release-missing", "--force", "--release-limit", 100)
    seq = next(campus.history.event_seqs(types=["Released"]))
    import_list(LIST.replace("Tu", "Fr"), "--force")
    assert_refused(campus, "Art 01 was booked again", seq)
