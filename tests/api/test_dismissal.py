"""Dismissing a denied request from its page, from the start page and from the terminal."""

import pytest

from tests.api.browser import Browser
from tests.api.writing import writer as writer
from tests.process.running_cluster import aulario


@pytest.fixture
def deny(writer):
    """Return a function that makes a denied request: only one room has 60 seats, and it is taken."""
    writer.request("taken", seats=60, hours=["MO 08:00-14:00"])

    def request(name, **fields):
        result = writer.request(name, **{"program": f"{name} {writer.term}", "seats": 60} | fields)
        assert result["status"] == "DENIED"
        return f"{name} {writer.term}"

    return request


def pending(api, term):
    return sorted(row["section"] for row in api.rows("today", "--term", term))


def test_coordinator_dismisses_from_the_start_page_and_from_the_requests_page(api, term, deny):
    deny("Choir")
    deny("Dance")
    coordinator = Browser(api).invite(term, "coordinador", 1)
    today = f"/hoy?periodo={term}&ver=no_room"
    form = coordinator.link(today, "Dismiss")
    assert f"Dismiss the request of Choir {term}" in coordinator.page(form)
    assert coordinator.post(form, motivo="a" * 201).status == 400
    assert coordinator.post(form).headers["Location"] == today
    assert f"Choir {term}" not in coordinator.page(today)
    assert pending(api, term) == [f"Dance {term}"]

    request_page = coordinator.link(today, "Find a room")
    form = coordinator.link(request_page, "Dismiss")
    for other in (Browser(api, "auditor:local"), Browser(api, "faculty:2")):
        assert other.link(request_page, "Dismiss") is None
        assert other.post(form).status == 403
    assert coordinator.post(form, motivo="taught online").headers["Location"] == request_page
    seq = api.cluster.active()["commit"]
    assert "dismissed the request" in coordinator.page(request_page)
    assert coordinator.link(request_page, "Dismiss") is None
    assert pending(api, term) == []
    coordinator.post(form)
    assert api.cluster.active()["commit"] == seq
    assert "/deshacer" not in Browser(api).page(f"/registro?evento={seq}")


def test_command_dismisses_by_name_or_id_and_does_not_guess(api, term, deny):
    choir, dance = deny("Choir"), deny("Dance")
    assert f"dismissed    {choir}" in api.run("dismiss", choir.lower())
    assert pending(api, term) == [dance]
    unknown = aulario("dismiss", choir, "--dir", api.directory)
    assert (unknown.returncode, "awaits a decision" in unknown.stderr) == (1, True)

    deny("lab", program=dance, weeks=["3"])
    ambiguous = aulario("dismiss", dance, "--dir", api.directory)
    assert ambiguous.returncode == 2
    assert f"{term}-Dance" in ambiguous.stderr and f"{term}-lab" in ambiguous.stderr
    assert "FORBIDDEN" in api.run("dismiss", f"{term}-lab", "--as", "faculty:2", code=1)
    for _ in range(2):  # a retry succeeds too
        [result] = api.rows("dismiss", f"{term}-lab", "--as", "faculty:1")
        assert result["dismissed"] == {"faculty_id": 1, "transaction_id": f"{term}-lab"}
    assert pending(api, term) == [dance]
