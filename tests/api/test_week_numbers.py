"""The API and the Python client say what a list's numbers of weeks count."""

import pytest

import aulario
from tests.api.writing import writer as writer

CALENDAR_WEEKS = "Course,Section,Hours,Weeks\nArt,1,Mo 8-10,36-37\n"


def send_file(writer, text, query=""):
    path = f"/terms/{writer.term}/sections?faculty=1{query}"
    return writer.api.call("PUT", path, text.encode(), token=writer.token, headers={"Content-Type": "text/csv"})


def test_doubtful_rows_of_a_file_are_unclear_until_the_caller_chooses(writer):
    text = f"{CALENDAR_WEEKS}Law,1,Tu 8-10,\n"
    result = send_file(writer, text).json
    assert {row["name"]: row["status"] for row in result["sections"]} == {"Art 1": "UNCLEAR", "Law 1": "ACCEPTED"}
    assert send_file(writer, text, "&week_numbers=iso").status == 422
    art, _ = send_file(writer, text, "&week_numbers=calendar").json["sections"]
    assert (art["status"], "August 31 to September 7" in art["dates"]) == ("ACCEPTED", True)


def test_rows_take_the_choice_too(writer):
    rows = [{"faculty": 1, "program": "Art", "hours": "Mo 8-10", "weeks": "19-22"}]
    [art] = writer.send_list(rows, "?week_numbers=2026-08-03")["sections"]
    assert "December 7 to 14" in art["dates"] and "ends after the term" in art["notes"][0]


@pytest.mark.parametrize("address", ["url", "directory"])
def test_python_client_passes_the_choice(writer, tmp_path, address):
    (file := tmp_path / "list.csv").write_text(CALENDAR_WEEKS)
    options = {"token": writer.token} if address == "url" else {}
    with aulario.connect(getattr(writer.api, address), **options) as client:
        client.import_sections(writer.term, file, faculty=1, week_numbers="calendar")
        [art] = client.bookings(term=writer.term)
    assert [f"{meeting.start:%m-%d}" for meeting in art.meetings] == ["08-31", "09-07"]


def test_teaching_weeks_skip_a_recess(writer):
    writer.api.run("term", "dates", writer.term, "--pause", "2026-09-07..2026-09-11 Recess")
    text = "Course,Section,Hours,Weeks\nArt,1,Mo 8-10,2-3\n"
    result = send_file(writer, text, "&week_numbers=teaching").json
    assert "September 14 to 21" in result["sections"][0]["dates"]
    assert any("teaching weeks, which skip Recess" in note for note in result["notes"])

    rows = [{"faculty": 1, "program": "Law", "hours": "Tu 8-10", "weeks": "2-3"}]
    [law] = writer.send_list(rows, "?week_numbers=teaching&list=rows")["sections"]
    assert "September 15 to 22" in law["dates"]


def test_rows_around_a_recess_are_unclear_until_the_caller_chooses_once(writer):
    writer.api.run("term", "dates", writer.term, "--pause", "2026-09-07..2026-09-11 Recess")
    rows = [
        {"faculty": 1, "program": "Art", "hours": "Mo 8-10", "weeks": "2-3"},
        {"faculty": 1, "program": "Law", "hours": "Tu 8-10", "weeks": "1"},
    ]
    assert writer.send_list(rows[:1])["counts"] == {"UNCLEAR": 1}
    art, law = writer.send_list(rows)["sections"]
    assert (art["status"], law["status"], "week_numbers" in art["reason"]) == ("UNCLEAR", "ACCEPTED", True)

    writer.send_list(rows, "?week_numbers=teaching")
    rows.append({"faculty": 1, "program": "Zoo", "hours": "We 8-10", "weeks": "2-3"})
    art, _, zoo = writer.send_list(rows)["sections"]
    assert (art["change"], "September 16 to 23" in zoo["dates"]) == ("unchanged", True)


def test_file_with_unread_weekdays_is_refused(writer):
    seq = writer.last_seq()
    reply = send_file(writer, "Course,Students,Mtg Days,Mtg Beg\nArt,20,MWF,900\n")
    assert (reply.status, writer.last_seq()) == (422, seq)
    assert "column Mtg Days has weekdays" in reply.json["detail"]
