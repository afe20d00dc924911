"""The defaults of an import through the API and the Python clients."""

import pytest

import aulario
from tests.api.student_system import FRONT_ENDS, StudentSystem
from tests.api.writing import booked_classes, coordinator_token, row
from tests.api.writing import writer as writer


def test_ended_term_needs_whole_term(api, writer):
    api.run("term", "dates", writer.term, "2025-09-01", "2025-12-12")
    rows = [row("Art", "Mo 8-10")]
    problem = writer.send_list(rows, status=409)
    assert (problem["code"], "set whole_term" in problem["detail"]) == ("TERM_ENDED", True)
    with aulario.connect(api.directory) as client, pytest.raises(aulario.Refused) as refusal:
        client.import_sections(writer.term, rows)
    assert (refusal.value.code, booked_classes(writer)) == ("TERM_ENDED", [])
    assert writer.send_list(rows, "?whole_term=true")["counts"] == {"ACCEPTED": 1}


@pytest.mark.parametrize("is_remote", [False, True])
def test_row_overrides_a_change_by_hand_only_with_replace(api, writer, is_remote):
    [booked] = writer.send_list([row("Art", "Mo 8-10", seats=20)])["sections"]
    api.run("change", booked["transaction_id"], "--seats", 25)
    rows = [row("Art", "Mo 8-10", seats=28)]
    with aulario.connect(api.url, token=writer.token) if is_remote else aulario.connect(api.directory) as client:

        def seats():
            return [booking.seats for booking in client.bookings(term=writer.term)]

        assert (client.import_sections(writer.term, rows).changes["conflicting"], seats()) == (1, [25])
        assert len(client.questions(writer.term)) == 1
        client.import_sections(writer.term, rows, replace=True)
        assert (seats(), client.questions(writer.term)) == ([28], [])


def test_file_takes_replace_but_not_together_with_keep(api, writer):
    path = f"/terms/{writer.term}/sections?faculty=1"
    text = "Course,Students,Hours\nArt,{},Mo 8-10\n"
    [booked] = writer.call("PUT", path, text.format(20).encode())["sections"]
    api.run("change", booked["transaction_id"], "--seats", 25)
    changed = text.format(28).encode()
    assert writer.call("PUT", path, changed)["sections"][0]["change"] == "conflicting"
    assert writer.call("PUT", f"{path}&replace=true&keep=true", changed, status=422)["field"] == "replace"
    assert writer.call("PUT", f"{path}&replace=true", changed)["sections"][0]["change"] == "changed"


@pytest.mark.parametrize("front_end", FRONT_ENDS)
@pytest.mark.parametrize("options", [{}, {"keep_rooms": False}])
def test_new_file_keeps_its_rooms(api, writer, tmp_path, front_end, options):
    system = StudentSystem(writer, tmp_path / "list.csv")
    system.file.write_text("Course,Section,Hours,Room\nArt,01,Mo 8-10,A-1\nArt,01,We 8-10,A-2\n")
    system.send_file(front_end, faculty=1, **options)
    seq = writer.last_seq()
    assert system.send_file(front_end, faculty=1) == {"Art 01": "unchanged"}
    assert (len(booked_classes(writer)), writer.last_seq()) == (1 if options else 2, seq)


def test_grid_books_the_exams_of_the_classes(api, writer, tmp_path):
    writer.send_list([row("Art", "Mo 8-10"), row("Gym", "Mo 10-12"), row("Law", "Tu 8-10")])
    path = f"/terms/{writer.term}/sections?grid=true&leave_out=gym"
    grid = b"Days,From,Date,Start,End\nMWF,8:00,2026-10-17,9:00,11:00\n"
    writer.call("PUT", path, grid, token=coordinator_token(api, 1), status=403)
    assert "not within the term" in writer.call("PUT", path, grid.replace(b"2026", b"2030"), status=422)["detail"]
    result = writer.call("PUT", path, grid)
    assert [(each["name"], each["status"]) for each in result["sections"]] == [
        ("Art 01", "ACCEPTED"),
        ("Law 01", "UNCLEAR"),
    ]
    assert "left out by choice: Gym 01" in result["notes"]
    meetings = writer.call("GET", f"/meetings?term={writer.term}&program=Art&whole_term=true")["meetings"]
    assert [each.get("class_event") for each in meetings] == [None, "exam"]
    day = writer.call("GET", f"/day?term={writer.term}&room={meetings[1]['room']}&date=2026-10-17")
    assert [each["class_event"] for each in day["classes"]] == ["exam"]
    system = StudentSystem(writer, tmp_path / "grid.csv")
    system.file.write_bytes(grid)
    assert system.send_file("url", grid=True, include=["gym"], leave_out=["law"], plan=True) == {
        "Art 01": "unchanged",
        "Gym 01": "new",
    }
    api.run("undo-import", result["import_id"], "--yes")
    assert booked_classes(writer) == [["Art 01"], ["Gym 01"], ["Law 01"]]
