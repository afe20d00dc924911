"""The option `spread` in the HTTP API and the Python library. The classrooms have 30, 40 and 60 seats."""

import pytest

import aulario
from tests.api.writing import writer as writer

DATE = "2026-10-14 09:00-11:00"


@pytest.fixture(params=["directory", "url"])
def client(request, writer):
    api = writer.api
    with (
        aulario.connect(api.url, token=writer.token)
        if request.param == "url"
        else aulario.connect(api.directory) as client
    ):
        yield client


@pytest.mark.parametrize(("hold", "status"), [(False, "ACCEPTED"), (True, "HELD")])
def test_request_gets_enough_rooms(writer, hold, status):
    result = writer.request("a", spread=True, seats=100, hold=hold)
    assert (result["status"], result["rooms"], result["reason"]) == (status, ["A-2", "A-3"], None)


def test_request_needs_seats_and_names_no_rooms(writer):
    for fields in ({"seats": 0}, {"classrooms": 1}, {"labs": 1}, {"room": "A-3"}):
        assert "spread" in writer.request("a", status=422, **{"spread": True, "seats": 50} | fields)["detail"]
    for fields in ({}, {"room": "A-3"}):
        writer.request("a", status=422, token=writer.api.token("requester"), spread=True, seats=50, **fields)


def test_writing_back_what_was_read_changes_nothing(writer):
    def read():
        [row] = writer.call("GET", f"/requests?term={writer.term}")["requests"]
        return row

    writer.request("a", spread=True, seats=100)
    before = read()
    values = {name: before[name] for name in ("faculty_id", "seats", "details", "hours")}
    writer.correct("same", amendments=[values | {"transaction_id": before["id"]}])
    assert read() == before


def test_library_books_and_holds(writer, client):
    for method, when in ((client.book, "Mo 8-10"), (client.hold, "Tu 8-10")):
        result = method("Art", faculty=1, term=writer.term, when=when, seats=100, spread=True)
        assert list(result.rooms) == ["A-2", "A-3"]
    with pytest.raises(aulario.InvalidArgument, match="give it in seats"):
        client.book("Art", faculty=1, term=writer.term, spread=True)


def test_list_is_spread_only_with_the_option(writer, client):
    rows = [{"faculty": 1, "program": "Art", "seats": 100, "dates": [DATE]}]
    assert writer.send_list(rows)["counts"] == {"INVALID": 1}
    assert writer.send_list(rows, "?spread=true&plan=true")["counts"] == {"ACCEPTED": 1}
    [section] = client.import_sections(writer.term, rows, spread=True).sections
    assert list(section.rooms) == ["A-2", "A-3"]
