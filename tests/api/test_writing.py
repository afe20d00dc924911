"""Requests, holds, releases and corrections, and who may send them."""

import json
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta

from es.replication.data_node import DataNode
from ops.log import subprocess_reader
from ops.web.api.app import ENDPOINTS
from tests.api.client import NOW
from tests.api.writing import EVERY_PRINCIPAL
from tests.api.writing import writer as writer


def raise_question(api, writer):
    """Let a file contradict a change by hand. Return the path and the body that answer the question."""
    path = f"/terms/{writer.term}/sections?list=drama&faculty=1"
    [section] = writer.call("PUT", path, b"Course,Hours,Students\nDrama,Th 8-10,10\n")["sections"]
    api.run("change", section["transaction_id"], "--seats", 5)
    writer.call("PUT", path, b"Course,Hours,Students\nDrama,Th 8-10,20\n")
    [question] = api.get("/questions", term=writer.term)["questions"]
    return f"/faculties/1/requests/{question['id']}/question", {"answer": "mine", "seq": question["seq"]}


def test_token_without_write_permission_is_refused_on_every_write_route(api, writer):
    term = writer.term
    booked = writer.request("booked")
    writer.request("held", hold=True)
    writer.request("released", hours=["SA 12:00-14:00"])
    writer.call("DELETE", writer.path("released") + "?reason=canceled")
    row = {"faculty": 1, "program": "Art", "hours": "Tu 8-10"}
    request_body = {"program": "Art", "term": term, "hours": ["WE 08:00-10:00"]}
    question_path, question_answer = raise_question(api, writer)
    import_id = writer.send_list([row | {"program": "Wrong", "hours": "Fr 8-10"}])["import_id"]
    answer = {"faculty": 1, "id": writer.ask_as_requester("pending"), "accept": True}
    writer.request("changed", hours=["SA 08:00-10:00"])
    new_booking = {"id": f"{term}-python", "faculty": 1, "program": "Art", "term": term, "when": "Su 8-10"}
    change = {"id": writer.path("changed").rpartition("/")[2], "faculty": 1, "seats": 5}
    plan = {"planner": "plan_change", "arguments": change, "read_seq": 0, "releases_booking": False}
    calls = {
        "call_function": [
            ("/client/book", {"arguments": new_booking}),
            ("/client/send_change", {"arguments": {"plan": plan}}),
        ],
        "answer_requests_in_list": [("/answers", {"answers": [answer]})],
        "answer_question": [(question_path, question_answer)],
        "undo_import": [(f"/imports/{import_id}", None)],
        "import_sections": [
            (f"/terms/{term}/sections{query}", {"sections": [row]}) for query in ("?force=true", "?plan=true")
        ],
        "request_rooms": [(writer.path("new"), request_body), (writer.path("new-hold"), request_body | {"hold": True})],
        "answer_hold": [(writer.path("held") + "/answer", {"accept": True})],
        "release_rooms": [(writer.path("booked") + "?reason=canceled", None)],
        "undo_release": [(writer.path("released") + "/release?reason=mistake", None)],
        "correct_term": [(f"/corrections/{term}", {"term": term, "reason": "repairs", "closes": ["A-3"]})],
    }
    writes = [
        (endpoint.method, *call)
        for endpoint in ENDPOINTS
        if endpoint.method != "GET"
        for call in calls[endpoint.handler.__name__]
    ]
    revoked = api.token(*EVERY_PRINCIPAL, name=f"revoked-{term}")
    assert (
        api.call("PUT", writer.path("booked"), request_body | {"hours": ["MO 08:00-10:00"]}, token=revoked).status
        == 200
    )
    api.tokens.revoke(api.tokens.named(f"revoked-{term}"))
    statuses = {api.reader: 403, revoked: 401, api.token("faculty:2", "program:2/*"): 403}
    acts = api.directory / "web" / "acts.jsonl"
    before = writer.last_seq(), acts.read_text()

    for method, path, body in writes:
        for token, status in statuses.items():
            assert api.call(method, path, body, token=token).status == status, (path, status)

    assert booked["status"] == "ACCEPTED" and (writer.last_seq(), acts.read_text()) == before
    for method, path, body in writes:  # only the token was wrong
        writer.call(method, path, body)
    writer.call("PUT", writer.path("new-hold") + "/answer", {"accept": False})
    recorded = [json.loads(line) for line in acts.read_text().removeprefix(before[1]).splitlines()]
    assert len(recorded) == len(writes) and all(act["who"].startswith("token:test-") for act in recorded)


def test_a_token_that_is_revoked_while_its_body_arrives_writes_nothing(api, writer):
    token = api.token("program:1/*", name=writer.term)
    body = json.dumps({"program": "Art", "term": writer.term}).encode()
    headers = {"Authorization": f"Bearer {token}", "Content-Length": str(len(body)), "Expect": "100-continue"}
    with closing(api.connect()) as connection:
        connection.request("PUT", "/api" + writer.path("a"), headers=headers)
        assert connection.sock.recv(100, socket.MSG_PEEK).startswith(b"HTTP/1.1 100"), "the token was accepted"
        api.tokens.revoke(api.tokens.named(writer.term))
        before = writer.last_seq()
        connection.send(body)
        assert connection.getresponse().status == 401
    assert writer.last_seq() == before


def test_request_is_idempotent_and_its_event_is_readable_immediately(writer):
    first = writer.request("a", seats=50, weeks=["1-7"])
    [event] = writer.events_after(first["receipt"]["seq"] - 1)
    assert (first["status"], first["rooms"], event["type"]) == ("ACCEPTED", ["A-3"], "Confirmed")
    assert event["hash"] == first["receipt"]["hash"]
    repeated = writer.request("a", seats=50, weeks=["1-7"])
    assert (repeated["rooms"], repeated["receipt"]["seq"]) == (["A-3"], event["seq"])
    assert writer.request("a", seats=20, status=409)["code"] == "CONFLICT"
    assert writer.request("b", seats=500, status=409)["code"] == "NO_SUCH_ROOM"
    assert writer.last_seq() == event["seq"]
    denied = writer.request("b", seats=50)
    assert (denied["status"], denied["code"], denied["rooms"]) == ("DENIED", "NOT_ENOUGH_ROOMS", [])


def test_writes_need_neither_a_stored_commit_point_nor_a_new_interpreter(writer, monkeypatch):
    monkeypatch.setattr(DataNode, "save_commit_if_idle", lambda _node, _now_us: None)
    monkeypatch.delattr(subprocess_reader, "SpawnedChild")
    assert writer.request("a")["rooms"] == ["A-1"]
    assert writer.correct("c", closes=["A-1"], dry_run=True, status=409)["code"] == "NOT_FREE"
    assert writer.correct("c", closes=["A-2"])["receipt"]["seq"] == writer.last_seq()
    row = {"faculty": 1, "program": "Botany", "hours": "Mo 8-10"}
    [section] = writer.send_list([row])["sections"]
    assert section["rooms"] == ["A-3"]
    assert [event["type"] for event in writer.events_after(section["receipt"]["seq"] - 1)] == ["Confirmed"]


def test_a_body_may_start_with_a_byte_order_mark(writer):
    body = json.dumps({"program": "Diseño", "term": writer.term}, ensure_ascii=False).encode("utf-8-sig")
    assert writer.call("PUT", writer.path("a"), body)["status"] == "ACCEPTED"


def test_concurrent_requests_with_same_id_and_different_content_conflict(api, writer):
    def send(seats):
        body = {"program": "Art", "term": writer.term, "seats": seats}
        return api.call("PUT", writer.path("a"), body, token=writer.token).status

    # A third request could wait for the refused one, and would then rightly be told to try again.
    with ThreadPoolExecutor(2) as pool:
        assert sorted(pool.map(send, (10, 20))) == [200, 409]


def test_held_request_stays_pending_until_it_is_accepted_or_rejected(writer):
    writer.request("first")
    before = writer.last_seq()
    held = writer.request("a", hold=True)
    assert (held["status"], held["rooms"]) == ("HELD", ["A-2"])
    assert [event["type"] for event in writer.events_after(before)] == ["Reserved"]
    assert timedelta(minutes=3) < datetime.fromisoformat(held["until"]) - datetime.now(UTC) <= timedelta(minutes=5)
    assert writer.request("a", hold=True) == held
    assert writer.request("a", status=409)["code"] == "CONFLICT"
    for accept in (True, False):
        answered = writer.call("PUT", writer.path("a") + "/answer", {"accept": accept})
        assert (answered["status"], answered["rooms"], answered["until"]) == ("ACCEPTED", ["A-2"], None)
    writer.request("b", hold=True)
    assert writer.call("PUT", writer.path("b") + "/answer", {"accept": False})["code"] == "REJECTED"
    writer.call("PUT", writer.path("unknown") + "/answer", {"accept": True}, status=404)


def test_a_released_request_stays_released(api, writer):
    writer.request("a")
    assert writer.call("DELETE", writer.path("a"), token=api.token("operator:local"), status=422)["field"] == "reason"
    released = writer.call("DELETE", writer.path("a"))
    assert (released["status"], released["code"], released["rooms"]) == ("CANCELED", "RELEASED", [])
    assert writer.call("DELETE", writer.path("a"))["receipt"]["seq"] == released["receipt"]["seq"]
    repeated = writer.request("a")
    assert (repeated["status"], repeated["rooms"], writer.last_seq()) == ("CANCELED", [], released["receipt"]["seq"])
    assert writer.call("DELETE", writer.path("unknown"), status=404)["code"] == "UNKNOWN_TRANSACTION"


def test_a_correction_is_applied_once_and_its_id_cannot_be_reused(writer):
    section = {"faculty_id": 1, "transaction_id": writer.request("a")["id"]}
    dates = {"from": "2026-10-12", "until": "2026-10-23"}
    assert writer.correct("c", closes=["A-1"], status=409, **dates)["code"] == "NOT_FREE"
    corrections = {
        "close": {"closes": ["a-1"], "move": True, **dates},
        "return": {"reopens": ["A-1"], "changes": [section | {"room": "A-2", "to": "A-1"}], **dates},
        "amend": {"amendments": [section | {"seats": 50}]},
        "choose": {"changes": [section | {"room": "A-3"}], "during": "Mo 8-9", "allow_unplaced": True},
    }
    results = {name: writer.correct(name, **fields) for name, fields in corrections.items()}
    assert [[(change["room"], change["to"]) for change in result["changes"]] for result in results.values()] == [
        [("A-1", "A-2")],
        [("A-2", "A-1")],
        [("A-1", "A-3")],
        [("A-3", "")],
    ]
    last = results["choose"]["receipt"]["seq"]
    assert [event["type"] for event in writer.events_after(last - 4)] == ["Corrected"] * 4
    for name, fields in corrections.items():
        repeated = writer.correct(name, **fields)
        assert (repeated["changes"], repeated["receipt"]["seq"]) == (
            results[name]["changes"],
            results[name]["receipt"]["seq"],
        )
    for name, overrides in (
        ("close", {"closes": ["A-3"]}),
        ("close", {"until": "2026-10-30"}),
        ("close", {"reason": "flood"}),
        ("return", {"changes": [section | {"room": "A-2", "to": "A-3"}]}),
        ("return", {"changes": []}),
        ("return", {"reopens": []}),
        ("amend", {"amendments": [section | {"seats": 55}]}),
    ):
        assert writer.correct(name, status=409, **corrections[name] | overrides)["code"] == "CONFLICT", overrides
    assert writer.correct("nothing", reopens=["A-2"]) == {
        "receipt": None,
        "changes": [],
        "sections": [],
        "warning": None,
    }
    assert writer.last_seq() == last


def test_a_reopening_names_its_closure_and_can_be_undone(writer):
    writer.request("a")
    painting = writer.correct("painting", closes=["A-1"], move=True, until="2026-10-30")["receipt"]["seq"]
    asbestos = writer.correct("asbestos", closes=["A-1"], on="2026-10-12")["receipt"]["seq"]
    refusal = writer.correct("unclear", reopens=["A-1"], status=422)
    assert f"event {asbestos}" in str(refusal) and "all_closures" in str(refusal)

    fields = {"reopens": ["A-1"], "closures": [painting], "returns": True}
    reopening = writer.correct("reopen", **fields)
    assert {change["to"] for change in reopening["changes"]} == {"A-1"}
    assert "October 12) stays in force" in reopening["warning"]
    assert writer.correct("reopen", **fields)["receipt"]["seq"] == reopening["receipt"]["seq"]

    undo = writer.correct("undo", undoes=reopening["receipt"]["seq"])
    assert writer.correct("undo", undoes=reopening["receipt"]["seq"])["receipt"]["seq"] == undo["receipt"]["seq"]
    writer.correct("undo-twice", undoes=reopening["receipt"]["seq"], status=422)
    writer.correct("still-unclear", reopens=["A-1"], status=422)
    assert writer.correct("all", reopens=["A-1"], all_closures=True)["warning"] is None


def test_changes_in_a_running_term_apply_from_today_and_name_their_meetings(api, writer):
    section = {"faculty_id": 1, "transaction_id": writer.request("a", hours=["MO 14:00-16:00"])["id"]}
    api.run("term", "dates", writer.term, "2026-08-10", "2026-09-11")

    def meetings(result):
        [effect] = result["sections"]
        return {
            name: [(group.get("to", group["room"]), *group["meetings"]) for group in effect[name]]
            for name in ("moves", "added", "removed")
            if effect[name]
        }

    mondays = [f"2026-{day} 14:00-16:00" for day in ("08-10", "08-17", "08-24", "08-31", "09-07")]
    larger, last_seq = {"amendments": [section | {"seats": 50}]}, writer.last_seq()
    preview = writer.correct("grow", dry_run=True, **larger)
    assert meetings(writer.correct("grow", dry_run=True, whole_term=True, **larger)) == {"moves": [("A-3", *mondays)]}
    assert meetings(preview) == {"moves": [("A-3", *mondays[2:])]} and writer.last_seq() == last_seq
    assert writer.correct("grow", **larger)["sections"] == preview["sections"]
    assert writer.correct("grow", whole_term=True, status=409, **larger)["code"] == "CONFLICT"

    move = {"on": "2026-08-31", "amendments": [section | {"dates": ["2026-09-01 10:00-12:00"]}]}
    for _ in range(2):
        assert meetings(writer.correct("move", **move)) == {
            "added": [("A-3", "2026-09-01 10:00-12:00")],
            "removed": [("A-3", mondays[3])],
        }

    path = writer.path("a") + "?reason=ill"
    assert writer.call("DELETE", f"{path}&on=2026-09-08", status=422)["field"] == "on"
    cancelled, repeated = (writer.call("DELETE", f"{path}&on=2026-09-07") for _ in range(2))
    assert (cancelled["status"], meetings(cancelled)) == ("ACCEPTED", {"removed": [("A-3", mondays[4])]})
    assert (repeated["status"], repeated["sections"]) == ("ACCEPTED", [])
    preview, released = (writer.call("DELETE", path + query) for query in ("&dry_run=true", ""))
    assert meetings(preview) == meetings(released) == {"removed": [("A-3", mondays[2], "2026-09-01 10:00-12:00")]}
    assert (released["status"], preview["receipt"]) == ("CANCELED", None)


def test_new_weekday_in_the_first_week_is_reported_as_applied(api, writer):
    api.run("term", "dates", writer.term, "2026-08-24", "2026-09-25")
    section = {"faculty_id": 1, "transaction_id": writer.request("a", hours=["WE 08:00-10:00"])["id"]}
    today = api.cluster.set_time
    try:
        today("2026-08-25 10:00")
        first = writer.correct("mondays", amendments=[section | {"hours": ["MO 08:00-10:00"]}])
        today("2026-09-02 10:00")  # the retry has another layout, spells out a default and comes on a later day
        retry = writer.correct("mondays", move=False, amendments=[{"hours": ["MO 08:00-10:00"]} | section])
    finally:
        today(NOW.isoformat())
    assert first["receipt"]["seq"] == retry["receipt"]["seq"] == writer.last_seq()


def test_only_one_of_concurrent_corrections_with_the_same_id_succeeds(api, writer):
    def close(room):
        body = {"term": writer.term, "reason": "repairs", "closes": [room]}
        return api.call("PUT", f"/corrections/{writer.term}", body, token=writer.token).status

    with ThreadPoolExecutor(3) as pool:
        statuses = list(pool.map(close, ("A-1", "A-2", "A-3")))
    states = [room["state"] for room in api.get("/rooms", term=writer.term)["rooms"]]
    assert sorted(zip(statuses, states, strict=True)) == [(200, "closed"), (409, "free"), (409, "free")]


def test_invalid_input_gets_an_error_naming_the_field_and_changes_nothing(writer):
    before, section = writer.last_seq(), {"faculty_id": 1, "transaction_id": "a"}
    for field, fields in (
        ("hours", {"hours": []}),
        ("hours", {"hours": ["MO 10:00-08:00"]}),
        ("weeks", {"hours": None, "weeks": ["1"]}),
        ("weeks", {"weeks": ["7-1"]}),
        ("program", {"program": " "}),
        ("classrooms", {"classrooms": 0}),
        ("needs[1]", {"needs": ["pc", "\t"]}),
        ("needs", {"needs": ["pc"] * 9}),
        ("seat", {"seat": 1}),
    ):
        assert writer.request("a", status=422, **fields)["field"] == field
    for field, fields in (
        ("on", {"from": "2026-10-12", "on": "2026-10-12"}),
        ("from", {"from": "2025-10-12", "until": "2026-10-12"}),
        ("until", {"from": "2026-10-12", "until": "2027-10-12"}),
        ("during", {"during": "soon"}),
        ("during", {"during": []}),
        ("amendments[0]", {"amendments": [section]}),
        ("move", {"move": True}),
        ("changes", {"changes": [section | {"room": "A-1"}] * 1_501}),
        ("body", {"changes": [section | dict.fromkeys(("transaction_id", "room", "to"), "é" * 200)] * 1_500}),
    ):
        body = json.dumps({"term": writer.term, "reason": "repairs"} | fields, ensure_ascii=False).encode()
        assert writer.call("PUT", "/corrections/a", body, status=422)["field"] == field
    assert writer.request("a", term="misspelled", status=404)["field"] == "term"
    assert writer.call("PUT", "/faculties/9/requests/a", {"program": "Art"}, status=404)["field"] == "faculty"
    assert writer.correct("a", closes=["Z-9"], status=404)["code"] == "NO_SUCH_ROOM"
    row = {"faculty": 1, "program": "Art", "hours": "Mo 8-10"}
    for rows in ([], [row] * 30_001):
        assert writer.send_list(rows, status=422)["field"] == "sections"
    assert writer.last_seq() == before


def test_missing_rights_are_reported_before_invalid_input(api, writer):
    writer.request("a")
    days = {"on": "2026-09-07", "from": "2026-09-07"}
    correction = {"term": writer.term, "reason": "repairs", "closes": ["A-3"]} | days
    writer.request("b", room="zz", status=403, token=api.reader)
    writer.call("DELETE", writer.path("a") + "?on=2026-09-07&from=2026-09-07", status=403, token=api.reader)
    writer.call("PUT", f"/corrections/{writer.term}-c", correction, status=403, token=api.reader)


def test_closure_on_a_day_outside_the_term_is_refused_even_under_a_used_id(writer):
    writer.correct("c", closes=["A-2"])
    assert writer.correct("c", closes=["A-3"], on="2030-01-01", status=422)["field"] == "on"


def test_release_is_undone_once_its_room_is_free_again(api, writer):
    booked = writer.request("booked")
    path = writer.path("booked")
    writer.call("DELETE", f"{path}?reason=canceled")
    assert writer.request("rival", program="Rival")["rooms"] == booked["rooms"]
    undo_path = f"{path}/release?reason=mistake"
    for query in "&dry_run=true", "":
        problem = writer.call("DELETE", undo_path + query, status=409)
        assert problem["code"] == "NOT_FREE" and "Rival" in problem["detail"]

    writer.call("DELETE", writer.path("rival") + "?reason=canceled")
    preview = writer.call("DELETE", f"{undo_path}&dry_run=true")
    result = writer.call("DELETE", undo_path, token=api.token("faculty:1"))
    assert result["sections"] == preview["sections"] != [] and result["receipt"]["seq"] == writer.last_seq()
    assert writer.request("booked")["status"] == "ACCEPTED"
    assert writer.call("DELETE", undo_path) == {"term": writer.term, "sections": [], "receipt": None}
    writer.call("DELETE", writer.path("unknown") + "/release?reason=mistake", status=404)
