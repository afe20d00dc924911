"""Undoing an import through the API, the pages and the command."""

import re

import pytest

from tests.api.browser import Browser
from tests.api.writing import ROOMS
from tests.api.writing import writer as writer
from tests.process.running_cluster import aulario, wait_for

HEADER = "Faculty,Course,Section,Students,Hours\n"
RIGHT_LIST = HEADER + "1,Algebra,01,20,Mo 8-10\n1,Biology,01,20,Tu 8-10\n1,Chemistry,01,20,We 8-10\n"
WRONG_LIST = HEADER + "1,Biology,01,35,Th 8-10\n1,Chemistry,01,20,We 8-10\n1,Drawing,01,20,Mo 8-10\n"
DAYS = [f"2026-09-{day:02}" for day in range(7, 19)]


@pytest.fixture
def import_file(api, writer, tmp_path):
    def send(text, *options):
        (file := tmp_path / "list.csv").write_text(text)
        result = aulario("import", file, "--term", writer.term, "--yes", "--force", *options, "--dir", api.directory)
        assert result.returncode == 0, result.stderr
        return result

    return send


def timetable(api, term):
    return [
        (day, room.id, row["program"], row["start"])
        for day in DAYS
        for room in ROOMS
        for row in api.get("/day", term=term, date=day, room=room.id)["classes"]
    ]


def test_command_undoes_a_wrong_list_so_that_the_right_one_changes_nothing(api, writer, import_file):
    import_file(RIGHT_LIST)
    [algebra] = api.get("/requests", term=writer.term, program="Algebra")["requests"]
    writer.call("DELETE", f"/faculties/1/requests/{algebra['id']}?on=2026-09-14&reason=ill")
    before, first_seq = timetable(api, writer.term), writer.last_seq()
    [import_id] = re.findall(r"undo-import (\S+)", import_file(WRONG_LIST, "--release-missing").stderr)
    imported, seq = timetable(api, writer.term), writer.last_seq()
    assert imported != before

    preview = api.rows("undo-import", "--dry-run")
    assert [(row["name"], row["action"], row["obstacle"]) for row in preview] == [
        ("Drawing 01", "withdraw", None),
        ("Biology 01", "reverse", None),
        ("Algebra 01", "reinstate", None),
    ]
    assert "add --yes" in aulario("undo-import", "--dir", api.directory).stderr
    assert "may not change" in aulario("undo-import", "--yes", "--as", "faculty:2", "--dir", api.directory).stderr
    assert writer.last_seq() == seq

    confirmations = [event["seq"] for event in writer.events_after(first_seq) if event["type"] == "Confirmed"]
    assert api.rows("undo-import", confirmations[0], "--yes") == preview
    assert timetable(api, writer.term) == before
    log = aulario("log", "export", "--dir", api.directory, "--since", first_seq, "-o", "table").stdout
    assert re.findall("An import for|The undo of", log) == ["An import for", "The undo of"]
    seq = writer.last_seq()
    assert api.rows("undo-import", import_id, "--yes") == []
    import_file(RIGHT_LIST)
    assert writer.last_seq() == seq
    import_file(WRONG_LIST, "--release-missing")
    assert timetable(api, writer.term) == imported, "a withdrawn row is booked again"
    api.run("audit", "check")


def test_list_that_matches_almost_nothing_is_refused_until_it_is_forced(writer):
    def rows(course, count, day="Mo"):
        return [
            {"faculty": 1, "program": f"{course} {n}", "hours": f"{day} {n + 7}:00-{n + 8}:00"} for n in range(count)
        ]

    def warning(sections, options=""):
        path = f"/terms/{writer.term}/sections?plan=true{options}"
        return writer.call("PUT", path, {"sections": sections})["warning"]

    assert writer.send_list(rows("Fall", 14))["warning"] is None
    assert "lacks or reschedules 14 of this list's 14" in warning(rows("Spring", 9) + rows("Fall", 4, "Tu"))
    assert "new times to 14" in warning(rows("Fall", 14, "Tu"))
    assert warning(rows("Fall", 1)) is None, "an excerpt"
    assert "release 13" in warning(rows("Fall", 1), "&release_missing=true")
    assert warning(rows("Spring", 9), "&list=tutorials") is None
    problem = writer.send_list(rows("Spring", 2, "We"), status=409, force=False)
    assert (problem["code"], "send it once with force=true." in problem["detail"]) == ("UNLIKE_LIST", True)
    assert writer.send_list(rows("Spring", 2, "We"))["counts"] == {"ACCEPTED": 2}


def test_event_without_an_import_id_cannot_be_undone(api, writer):
    result = aulario("undo-import", writer.request("a")["receipt"]["seq"], "--yes", "--dir", api.directory)
    assert (result.returncode, "cannot be undone" in result.stderr) == (1, True)
    assert "cannot be undone" in str(writer.call("DELETE", "/imports/unknown", status=404))


def test_api_undoes_an_import_and_lists_what_it_leaves_alone(api, writer):
    rows = [{"faculty": 1, "program": name, "hours": "Mo 8-10"} for name in ("Algebra", "Biology")]
    result = writer.send_list(rows)
    path = f"/imports/{result['import_id']}"
    writer.correct(
        "grow", amendments=[{"faculty_id": 1, "transaction_id": result["sections"][1]["transaction_id"], "seats": 9}]
    )
    seq = writer.last_seq()
    preview = writer.call("DELETE", f"{path}?dry_run=true")
    assert writer.last_seq() == seq
    assert [(change["name"], change["obstacle"]) for change in preview["changes"]] == [
        ("Biology", "changed_since"),
        ("Algebra", None),
    ]
    assert writer.call("DELETE", path, token=api.token("faculty:1", name=f"sis-{writer.term}")) == preview
    event = writer.events_after(seq)[-1]
    attribution = event["body"]["attribution"]
    assert (event["type"], event["actor"], attribution["name"]) == ("Released", "faculty:1", f"sis-{writer.term}")
    assert attribution["undone_import_id"] == result["import_id"]
    assert writer.call("DELETE", path)["changes"] == preview["changes"][:1]


def test_coordinator_undoes_an_import_from_its_result_or_the_log(api, writer, import_file):
    import_file(RIGHT_LIST)
    before = timetable(api, writer.term)
    operator = Browser(api)
    coordinator, other = (operator.invite(f"{writer.term} {number}", "coordinador", number) for number in (1, 2))

    def settled(url):
        wait_for(lambda: "<progress" not in coordinator.page(url), "the import")
        return url

    url = settled(coordinator.upload("/pedir/lista", WRONG_LIST, periodo=writer.term).headers["Location"])
    url = settled(coordinator.post(url, faltantes="liberar", misma_lista="1").headers["Location"])
    coordinator.post(url)
    undo_url = coordinator.link(settled(url), "Undo the import")
    assert timetable(api, writer.term) != before
    event_url = f"/registro?evento={writer.last_seq()}"
    assert [browser.link(event_url, "Undo the import") for browser in (coordinator, operator, other)] == [
        undo_url,
        undo_url,
        None,
    ]
    assert other.get(undo_url).status == other.post(undo_url).status == 403
    assert "One booking reinstated" in coordinator.page(undo_url)
    assert timetable(api, writer.term) != before

    assert "the import was undone" in coordinator.page(coordinator.post(undo_url).headers["Location"])
    assert timetable(api, writer.term) == before
    assert "Nothing is left" in coordinator.page(undo_url)
    assert f"{writer.term} 1" in operator.page("/registro?tipo=released")


def test_api_undo_names_the_past_meetings_that_whole_term_changes(api, writer, monkeypatch):
    import_id = writer.send_list([{"faculty": 1, "program": "Algebra", "hours": "Mo 8-10"}])["import_id"]
    monkeypatch.setenv("AULARIO_NOW", "2026-09-02 12:00")
    [whole] = writer.call("DELETE", f"/imports/{import_id}?dry_run=true&whole_term=true")["changes"]
    [late] = writer.call("DELETE", f"/imports/{import_id}")["changes"]
    assert (whole["past_meetings"], late["past_meetings"]) == (["2026-08-31 08:00-10:00"], [])
    days = [api.get("/day", term=writer.term, date=day, room="A-1")["classes"] for day in ("2026-08-31", "2026-09-07")]
    assert list(map(len, days)) == [1, 0]
