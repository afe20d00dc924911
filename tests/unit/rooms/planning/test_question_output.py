"""How commands show questions, and that a question or an answer alone is no news to lecturers and students."""

import csv
import re
from pathlib import Path

import pytest

from ops.services.calendars.calendar_files import render_feed_calendar
from ops.services.calendars.calendar_sections import PERSON, ROOM, select_feed_sections
from ops.text.translations import get_translations
from ops.web.views.own_bookings import timeline_entries
from ops.web.views.personal_week import PersonalWeek
from projections.rooms.history.export import EventExporter
from projections.rooms.queries.notices import find_notices
from projections.rooms.queries.visibility import Reader
from tests.export_reader.allocations import AllocationsFromExport
from tests.laws.campus import TERM, run_command
from tests.unit.ops.web.dated_site import Site
from tests.unit.rooms.planning.office import HEADER, KEEP, dated, day, ranged

pytestmark = pytest.mark.slow

ANA = "ana@example.edu"
ENGLISH = get_translations("en")


def art(hours="Mo 8-10", students=20, room="Small"):
    return ranged("Art", hours, students=students, room=room)


def details():
    return [row["detail"] for row in run_command("today", "-o", "json").rows if row["kind"] == "row_not_applied"]


@pytest.fixture
def edited(office):
    office.send(art(), *KEEP)
    office.change("Art", "--seats", 25, "--account", ANA)
    return office


def test_today_lists_a_question_in_every_format(edited):
    edited.send(art(students=45), *KEEP)
    [row] = run_command("today", "-o", "json").rows
    assert (row["kind"], row["section"], row["seats"], row["room"]) == ("row_not_applied", "Art 1", 25, "Small")
    assert row["transaction"] == edited.booking("Art", day(2)).transaction_id
    assert row["detail"].startswith("enrollment: 25, but the list has 45.")
    [line] = csv.DictReader(run_command("today", "-o", "csv").stdout.splitlines())
    assert (list(line), line["detail"]) == (list(row), row["detail"])
    assert "1 row not applied; see aulario settle" in run_command("today").stdout
    assert run_command("today", "--faculty", 2, "-o", "json").rows == []


def test_today_has_only_the_bookings_instructor(office):
    header = HEADER.replace("\n", ",Instructor\n")
    office.send(art().replace("\n", ",Ana Gil\n"), header=header)
    office.change("Art", "--detail", "instructor=Bo Li")
    office.send(art().replace("\n", ",Cy Orr\n"), header=header)
    assert details()[0].startswith("lecturer: Bo Li, but the list has another value.")


def test_today_names_each_row_that_would_divide_a_booking(office):
    office.send(art("Mo We 8-10"), *KEEP)
    office.change("Art", "--when", "Mo We 10-12")
    office.send(art("Mo 8-10") + art("We 8-10", room="Medium"), *KEEP)
    mine, listed = details()[0].replace("\N{WORD JOINER}", "").split(", but the list has ")
    assert "10:00–12:00" in mine
    assert [("Small" in row, "Medium" in row) for row in listed.split("; ")] == [(True, False), (False, True)]


def test_today_names_the_edit_that_a_stopped_section_would_lose(office):
    office.send(dated("Art", "Mo 8-10"))
    for week in (9, 10):
        office.reschedule("Art", day(week), f"{day(week, 'We')} 14-16")
    office.send(dated("Art", "Mo 10-12"), "--replace")
    assert "With the list's rows, Art 1 would lose its meeting on" in details()[0]


def test_today_says_why_a_named_room_is_unavailable(office):
    office.send(art(), *KEEP)
    office.run("room", "close", "Large", "--reason", "painting")
    office.send(art(room="Large"), *KEEP)
    assert details() == ["room: Small, but the list has Large. Large is closed at some of these times."]
    office.run("room", "reopen", "Large", "--reason", "done")
    assert details()[0].endswith("Large is free now, so the next import moves the class there.")


def test_import_advises_settle(edited):
    Path("list.csv").write_text(HEADER + art(students=45))
    assert "decide with aulario settle" in run_command("import", "list.csv", "--faculty", 1).stdout


def test_explain_describes_questions_and_answers(edited):
    edited.send(art(students=45), *KEEP)
    edited.run("settle", "Art 1", "--keep-mine")
    edited.run("room", "undo", edited.campus.history.seq, "--reason", "mistake")
    edited.send(art(), *KEEP)
    story = " ".join(run_command("explain", edited.booking("Art", day(2)).transaction_id).stdout.split())
    positions = [story.index(phrase) for phrase in ("needs a decision", "is answered", "is open again", "is closed")]
    assert positions == sorted(positions)
    assert ENGLISH("effects.stays") not in story.lower()


def test_question_does_not_mark_an_allocation_as_corrected(office):
    office.send(art(), *KEEP)
    office.run("request", "Talks", 3, 0, "--faculty", 2, "--when", "Th 8-10")
    allocations = run_command("allocations", "-o", "json").rows
    office.send(art("Th 8-10"), *KEEP)
    assert office.questions()
    assert run_command("allocations", "-o", "json").rows == allocations
    exporter = EventExporter()
    exported = AllocationsFromExport()
    for batch in office.campus.driver.batches:
        for event in exporter.export_batch(batch):
            exported.apply_event(event)
    assert [allocation.corrected for allocation in exported.all()] == [None, None]


def test_question_and_answer_are_no_news(edited, tmp_path):
    site = Site(edited.campus.driver, tmp_path)

    def what_people_see():
        history = edited.campus.history
        feeds = [select_feed_sections(history, *feed) for feed in ((ROOM, "Small"), (PERSON, ANA))]
        week = site.text(f"/aulas/semana?periodo={TERM}&aula=Small&fecha={day(2)}")
        return (
            [render_feed_calendar(feed, "feed") for feed in feeds],
            timeline_entries(history, edited.booking("Art", day(2)), Reader(ANA), ENGLISH),
            [(entry.rooms, entry.note) for entry in PersonalWeek(history, ANA, day(2), ENGLISH).entries()],
            re.sub(r"As of \d\d:\d\d:\d\d", "", week),  # the time at which the page was rendered
        )

    before = what_people_see()
    Path("list.csv").write_text(HEADER + art(students=45))
    send_list = "import", "list.csv", "--faculty", 1, "--yes", *KEEP
    for command in (send_list, ("settle", "Art 1", "--keep-mine"), send_list):
        seq = edited.campus.history.seq + 1
        run_command(*command)
        history = edited.campus.history
        assert history.seq == seq
        assert find_notices(history, seq, seq) == {}
        assert site.announcements() == {}
        assert what_people_see() == before

    edited.change("Art", "--when", "Mo 10-12")
    seq = edited.campus.history.seq
    assert find_notices(edited.campus.history, seq, seq) and site.announcements()
    assert what_people_see()[0] != before[0]
