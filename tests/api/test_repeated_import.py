"""A list that is sent again keeps the id of its import, so that one undo covers all attempts."""

import re

import pytest

from aulario import connect
from tests.api.browser import Browser
from tests.api.writing import ROOMS
from tests.api.writing import writer as writer
from tests.process.running_cluster import aulario, wait_for

ROWS = [
    {"faculty": 1, "program": "Algebra", "seats": 10, "hours": "Mo 8-10"},
    {"faculty": 1, "program": "Biology", "seats": 10, "hours": "Tu 8-10"},
]
LIST = "Faculty,Course,Students,Hours\n1,Algebra,10,Mo 8-10\n1,Biology,10,Tu 8-10\n"


@pytest.fixture(autouse=True)
def running_term(monkeypatch):
    """In a running term, a booked row begins on another day than the row in the list."""
    monkeypatch.setenv("AULARIO_NOW", "2026-09-16 12:00")


@pytest.fixture
def free_tuesday(api, writer):
    """Occupy every room at Biology's time. Return a function that frees them."""
    words = "Fair", len(ROOMS), 0, "--faculty", 2, "--term", writer.term, "--when", "Tu 8-10"
    api.run("request", *words, "--transaction-id", writer.term)
    return lambda: api.run("release", writer.term, "--faculty", 2, "--reason", "cancelled")


@pytest.fixture
def import_file(api, writer, tmp_path):
    def send(text, *options):
        (file := tmp_path / "list.csv").write_text(text)
        return aulario("import", file, "--term", writer.term, "--yes", *options, "--dir", api.directory)

    return send


def undone_names(writer, import_id):
    return sorted(change["name"] for change in writer.call("DELETE", f"/imports/{import_id}")["changes"])


def upload(browser, term):
    """Upload the list, and press the main button even if the preview has none. Return the text of both pages."""
    url = browser.upload("/pedir/lista", LIST, periodo=term).headers["Location"]
    wait_for(lambda: "<progress" not in browser.page(url), "the preview")
    preview = browser.page(url)
    browser.post(url)
    wait_for(lambda: "<progress" not in browser.page(url), "the import")
    return preview, browser.page(url)


def test_retry_that_books_more_rows_is_undone_with_the_first_attempt(writer, free_tuesday):
    first = writer.send_list(ROWS)
    free_tuesday()
    retry = writer.send_list(ROWS)
    assert (first["counts"], retry["counts"]) == ({"ACCEPTED": 1, "DENIED": 1}, {"ACCEPTED": 2})
    assert (retry["import_id"], retry["repeated"]) == (first["import_id"], False)
    assert {"Algebra", "Biology"} == set(undone_names(writer, retry["import_id"]))


def test_retry_with_nothing_to_send_returns_the_earlier_id_and_logs_nothing(writer):
    writer.send_list(ROWS[:1])
    first = writer.send_list(ROWS)
    seq = writer.last_seq()
    retry = writer.send_list(ROWS)
    assert (first["repeated"], retry["repeated"], retry["import_id"]) == (False, True, first["import_id"])
    assert writer.last_seq() == seq
    assert undone_names(writer, retry["import_id"]) == ["Biology"]


def test_python_client_reports_a_repetition(api, writer):
    with connect(api.url, token=writer.token) as client:
        first, retry = (client.import_sections(writer.term, ROWS) for _ in range(2))
    assert (first.repeated, retry.repeated, retry.import_id) == (False, True, first.import_id)


def test_list_gets_a_new_id_after_an_undo(writer):
    first = writer.send_list(ROWS)
    undone_names(writer, first["import_id"])
    again = writer.send_list(ROWS)
    assert again["import_id"] not in (None, first["import_id"]) and not again["repeated"]


@pytest.mark.parametrize("difference", ["rows", "options", "preview"])
def test_other_call_that_sends_nothing_has_no_id(writer, difference):
    writer.send_list(ROWS)
    query = {"options": "?release_missing=true", "preview": "?plan=true"}.get(difference, "")
    result = writer.send_list(ROWS[:1] if difference == "rows" else ROWS, query)
    assert (result["import_id"], result["repeated"]) == (None, False)


def test_edited_export_keeps_its_id_once_the_edit_is_applied(api, writer, import_file):
    writer.send_list(ROWS)
    export = aulario("allocations", "--term", writer.term, "-o", "csv", "--dir", api.directory).stdout
    edited = export.replace("TU 08:00-10:00", "WE 08:00-10:00")
    [import_id] = re.findall(r"undo-import (\S+)", import_file(edited).stderr)
    assert f"already imported as {import_id}" in import_file(edited).stderr
    assert "already imported" not in import_file(export.replace("TU 08:00-10:00", "TH 08:00-10:00")).stderr


def test_command_says_which_runs_an_undo_covers(import_file, free_tuesday):
    [import_id] = re.findall(r"to undo this import: .*undo-import (\S+)", import_file(LIST, "--again").stderr)
    free_tuesday()
    continued = import_file(LIST, "--again").stderr
    assert re.search(f"to undo this run and the earlier import of the same list: .*{import_id}", continued)
    repeated = import_file(LIST, "--again").stderr
    assert f"already imported as {import_id}" in repeated and "undo" not in repeated


def test_page_says_which_runs_an_undo_covers(api, writer, free_tuesday):
    browser = Browser(api)
    _, first = upload(browser, writer.term)
    assert "Undo the import" in first and "continues a recent import" not in first
    free_tuesday()
    _, continued = upload(browser, writer.term)
    assert "Undo the import" in continued and "continues a recent import" in continued
    preview, repeated = upload(browser, writer.term)
    assert "There is nothing to book or change" in preview
    assert "Undo the import" not in preview + repeated
