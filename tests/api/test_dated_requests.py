"""New requests and section lists with dates. The term runs from August 31 to December 18."""

import json

import pytest

from tests.api.writing import writer as writer
from tests.process.running_cluster import aulario, wait_for

SETTINGS = {"AULARIO_NOW": "2026-12-02"}  # a Wednesday


@pytest.fixture
def command(api, writer):
    def run(*words, verb="request"):
        options = "--faculty", 1, "--term", writer.term, "--dir", api.directory
        return aulario(verb, *options, *words)

    return run


def days(result):
    return [meeting[5:10] for meeting in result["meetings"]]


def test_request_books_the_dates_that_it_states(writer):
    assert days(writer.request("today")) == ["12-07", "12-14"]
    assert days(writer.request("range", **{"from": "2026-09-08", "until": "2026-09-21"})) == ["09-14", "09-21"]
    assert len(days(writer.request("whole", hours=["TU 08:00-10:00"], whole_term=True))) == 16
    dates = ["2026-12-03 09:00-17:00", "2026-12-11 10:00-12:00"]
    first = writer.request("dates", hours=None, dates=dates, details={"title": "Welding"})
    assert first["meetings"] == dates
    assert writer.request("dates", hours=None, dates=dates) == first


def test_bad_dates_are_refused_with_their_field_and_change_nothing(writer):
    seq = writer.last_seq()
    for field, cause, body in (
        ("until", "not within the term", {"until": "2027-01-04"}),
        ("from", "before the start date", {"from": "2026-12-14", "until": "2026-12-07"}),
        ("on", "is a Tuesday, not a Monday", {"on": "2026-12-08"}),
        ("dates", "cannot be combined", {"dates": ["2026-12-03 09:00-17:00"]}),
        ("dates", "not within the term", {"hours": None, "dates": ["2027-12-03 09:00-17:00"]}),
    ):
        problem = writer.request("bad", status=422, **body)
        assert (problem["field"], cause in problem["detail"]) == (field, True), problem
    assert writer.last_seq() == seq


def test_section_list_books_from_today_unless_a_row_states_its_dates(writer):
    row = {"faculty": 1, "group": "01", "seats": 50, "hours": "Mo We 8-10"}
    rows = [row | {"program": "Art"}, row | {"program": "Math", "from": "2026-11-18", "until": "2026-11-30"}]
    first = writer.send_list(rows)["sections"]
    assert [section["rooms"] for section in first] == [["A-3"], ["A-3"]]
    assert "December 2 to 16 (5 meetings)" in first[0]["dates"]
    assert "November 18 to 30 (4 meetings)" in first[1]["dates"]
    seq = writer.last_seq()
    unchanged = [section | {"change": "unchanged"} for section in first]
    assert (writer.send_list(rows)["sections"], writer.last_seq()) == (unchanged, seq)
    [whole] = writer.send_list([row | {"program": "Music", "hours": "Fr 8-10"}], "?whole_term=true")["sections"]
    assert "(16 meetings)" in whole["dates"]


def test_command_prints_the_booked_dates(command):
    series = command("Choir", 1, 0, "--when", "Th 18-20", "--until", "2026-12-10", "--detail", "title=Carols")
    assert "December 3 to 10 (2 meetings)" in series.stdout, series.stderr
    event = json.loads(command("Workshop", 1, 0, "--when", "Dec 7-9 9-17", "-o", "json").stdout)
    assert "December 7 to 9 (3 meetings)" in event["dates"]
    refused = command("Late", 1, 0, "--when", "Th 18-20", "--from", "2027-01-07")
    assert (refused.returncode, "2027-01-07 is not within the term" in refused.stderr) == (2, True)


def test_changes_from_an_import_do_not_alter_past_meetings(command, api, writer, tmp_path):
    file, header = tmp_path / "sections.csv", "Course,Section,Students,Hours,Needs\n"
    file.write_text(header + "Art,A,20,Mo 8-10,\nMath,A,20,Tu 8-10,pc\n")
    assert command(file, "--whole-term", "--yes", verb="import").returncode == 0
    writer.request("in-the-way", program="Talk", hours=["WE 08:00-10:00"], wishes=["A-3"], whole_term=True)
    file.write_text(header + "Art,A,35,Mo 8-10,\nMath,A,20,Tu 8-10,pc\nCode,A,20,We 8-10,pc\n")
    result = command(file, "--replace", "--move", "--yes", verb="import")
    assert (result.returncode, "apply from December 2" in result.stdout) == (0, True), result.stdout + result.stderr

    def programs(room, day):
        return [meeting["program"] for meeting in api.get("/day", room=room, date=day, term=writer.term)["classes"]]

    wait_for(lambda: programs("A-3", "2026-12-02") == ["Code"], "the import")
    assert (programs("A-1", "2026-11-30"), programs("A-2", "2026-12-07")) == (["Art"], ["Art"])
    assert programs("A-3", "2026-11-25") == ["Talk"]
