"""A requester's token asks for a room, and a coordinator's answers."""

from itertools import count
from uuid import uuid4

import pytest

from tests.web.requesters import open_term

_numbers = count(1)


@pytest.fixture(scope="module", autouse=True)
def rules(api):
    open_term(api)


@pytest.fixture(scope="module")
def coordinator(api):
    return api.token("faculty:1")


@pytest.fixture
def lecturer(api):
    return new_lecturer(api)


def new_lecturer(api):
    return api.token("requester", name=f"{uuid4().hex[:8]}@example.edu")


def new_room():
    return f"A-{next(_numbers)}"


def ask(api, token, room, title="Talk", request_id=None, **fields):
    """Return the request's path and the reply."""
    path = f"/faculties/1/requests/{request_id or uuid4()}"
    body = {"program": title, "room": room, "dates": ["2026-08-26 14:00-15:00"]} | fields
    return path, api.call("PUT", path, {name: value for name, value in body.items() if value}, token=token)


def own_requests(api, token, query=""):
    return api.call("GET", f"/requests{query}", token=token).json["requests"]


def test_a_request_is_held_until_a_coordinator_approves_it_with_another_room(api, coordinator):
    lecturer, room, other_room = api.token("requester", name="Ana@example.edu"), new_room(), new_room()
    path, reply = ask(api, lecturer, room, request_id="talk")
    assert [reply.json[name] for name in ("status", "owner", "rooms")] == ["HELD", "ana@example.edu", [room]]
    assert ask(api, lecturer, room, request_id="talk")[1].json == reply.json
    [row] = [row for row in api.get("/requests", pending="true")["requests"] if row["id"] == "talk"]
    assert (row["owner"], row["deadline"], row["display_name"]) == ("ana@example.edu", reply.json["until"], "Talk")

    for _ in range(2):  # the second call is a retry
        reply = api.call("PUT", f"{path}/answer", {"accept": True, "room": other_room}, token=coordinator)
        assert [reply.json[name] for name in ("status", "rooms", "reason")] == ["ACCEPTED", [other_room], None]
    assert [(row["result"], row["rooms"]) for row in own_requests(api, lecturer)] == [("confirmed", [other_room])]
    assert own_requests(api, lecturer, "?pending=true") == []
    assert api.call("DELETE", path, token=lecturer).json["status"] == "CANCELED"


def test_a_rejection_needs_a_reason_which_its_owner_reads(api, lecturer, coordinator):
    path, _ = ask(api, lecturer, new_room())
    refusal = api.call("PUT", f"{path}/answer", {"accept": False}, token=coordinator)
    assert (refusal.status, refusal.json["field"]) == (422, "reason")
    reply = api.call("PUT", f"{path}/answer", {"accept": False, "reason": "Exams"}, token=coordinator)
    assert reply.json["status"] == "CANCELED"
    assert [(row["result"], row["rejection"]) for row in own_requests(api, lecturer)] == [("rejected", "Exams")]


def test_next_holder_of_an_address_does_not_get_a_reason_by_repeating_a_request(api, coordinator):
    account, room = "reassigned@example.edu", new_room()
    path, _ = ask(api, lecturer := api.token("requester", name=account), room, request_id="seminar")
    api.call("PUT", f"{path}/answer", {"accept": False, "reason": "Probation"}, token=coordinator)
    assert "Probation" in ask(api, lecturer, room, request_id="seminar")[1].json["reason"]
    api.run("people", "remove", account)
    api.run("people", "add", account, "--as", "requester")
    result = ask(api, api.token("requester", name=account), room, request_id="seminar")[1].json
    assert (result["status"], "Probation" in result["reason"]) == ("CANCELED", False)


def test_several_answers_get_a_result_each_and_an_invalid_one_stops_all(api, lecturer, coordinator):
    paths = [ask(api, lecturer, new_room())[0] for _ in range(3)]
    withdrawal = api.call("PUT", f"{paths[2]}/answer", {"accept": False}, token=lecturer).json
    assert (withdrawal["status"], withdrawal["reason"]) == ("CANCELED", "The request was withdrawn.")
    answers = [{"faculty": 1, "id": path.rpartition("/")[2], "accept": True} for path in paths]
    answers[1]["accept"] = False
    refusal = api.call("PUT", "/answers", {"answers": answers}, token=coordinator)
    assert (refusal.status, refusal.json["field"]) == (422, "answers[1].reason")
    assert len(own_requests(api, lecturer, "?pending=true")) == 2

    answers[1]["reason"] = "Exams"
    reply = api.call("PUT", "/answers", {"answers": answers}, token=coordinator)
    assert [answer["outcome"] for answer in reply.json["answers"]] == ["approved", "rejected", "rejected"]


def test_neither_its_owner_nor_a_program_nor_another_faculty_approves_a_request(api, lecturer):
    path, _ = ask(api, lecturer, new_room())
    for token in (lecturer, api.token("program:1/*"), api.token("faculty:2"), api.reader):
        assert api.call("PUT", f"{path}/answer", {"accept": True}, token=token).status == 403
    assert [row["result"] for row in own_requests(api, lecturer)] == ["held"]


def test_a_requester_learns_and_changes_nothing_of_other_people(api, lecturer, coordinator):
    other, room = api.token("requester", name="secret.owner@example.edu"), new_room()
    pending, _ = ask(api, other, room, "Secret title", request_id="first")
    approved, _ = ask(api, other, new_room(), "Secret too")
    api.call("PUT", f"{approved}/answer", {"accept": True}, token=coordinator)
    replies = [
        ask(api, lecturer, room)[1],
        ask(api, lecturer, new_room(), request_id="first")[1],
        api.call("PUT", f"{pending}/answer", {"accept": False}, token=lecturer),
        api.call("DELETE", approved, token=lecturer),
        api.call("GET", "/requests?text=ecret", token=lecturer),
    ]
    assert [reply.status for reply in replies] == [409, 409, 404, 404, 200]
    assert all(b"secret" not in reply.content.lower() for reply in replies)
    assert [row["result"] for row in own_requests(api, other)] == ["confirmed", "held"]


@pytest.mark.parametrize(
    ("fields", "status", "text"),
    [
        ({"room": None}, 422, "must name a room"),
        ({"room": "Nowhere"}, 404, "Nowhere"),
        ({"classrooms": 2}, 422, "several rooms"),
        ({"dates": ["2026-08-24 14:00-15:00"]}, 409, "notice-hours"),
    ],
)
def test_an_invalid_request_is_refused_with_its_cause(api, lecturer, fields, status, text):
    fields = {"room": new_room()} | fields
    _, reply = ask(api, lecturer, **fields)
    assert (reply.status, text in reply.json["detail"]) == (status, True), reply.json
    assert own_requests(api, lecturer) == []


def test_a_program_that_names_a_room_gets_that_room_or_none(api):
    program, room = api.token("program:1/*"), new_room()
    assert ask(api, program, room)[1].json["rooms"] == [room]
    assert ask(api, program, room)[1].json["code"] == "NOT_FREE"


def test_a_request_in_a_break_is_held_and_names_the_break(api, lecturer):
    api.run("term", "dates", "2026-2", "--pause", "2026-11-21 Founders Day")
    _, reply = ask(api, lecturer, "Study", dates=["2026-11-21 10:00-11:00"])
    assert (reply.json["status"], reply.json["break_name"]) == ("HELD", "Founders Day")
    assert [row["break_name"] for row in own_requests(api, lecturer)] == ["Founders Day"]
