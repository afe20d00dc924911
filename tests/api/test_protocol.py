"""Rules that all routes share."""

import asyncio
from contextlib import closing
from typing import get_args

import pytest
from starlette.requests import Request

from ops.web.api import dispatcher
from ops.web.api.problems import ApiError
from ops.web.api.reading import requests, rooms
from ops.web.security_middleware import BODY_BYTES_MAX
from projections.rooms.domain.catalog import KINDS
from projections.rooms.history.columns import RESULTS
from projections.rooms.queries.room_status import STATES
from tests.process.running_cluster import WITHIN_S


def test_the_openapi_document_needs_no_token_and_states_the_limits(api):
    document = api.send("GET", "/api/openapi.json").json
    parameters = {parameter["name"]: parameter for parameter in document["paths"]["/api/events"]["get"]["parameters"]}
    assert parameters["limit"]["schema"] == {"type": "integer", "minimum": 1, "maximum": 10_000, "default": 1_000}
    assert parameters["hash"]["schema"]["type"] == "string"
    day = document["components"]["schemas"]["Day"]
    assert sorted(day["required"]) == sorted(api.get("/day", room="B01-C01"))


def test_the_documented_enumerations_are_complete():
    assert (get_args(requests.Result), get_args(rooms.State), get_args(rooms.Kind)) == (RESULTS, STATES, KINDS)


@pytest.mark.parametrize(("path", "status", "field"), [
    ("/rooms?bulding=B01", 422, "bulding"),
    ("/rooms?seats=10&seats=20", 422, "seats"),
    ("/rooms?seats=many", 422, "seats"),
    ("/rooms?seats=null", 422, "seats"),
    ("/rooms?building=", 422, "building"),
    ("/rooms?building=%FF", 422, "building"),
    ("/rooms?free_at=soon", 422, "free_at"),
    ("/rooms?free_at=+", 422, "free_at"),
    ("/day", 422, "room"),
    ("/day?room=B01-C01&date=9999-12-31", 422, "date"),
    ("/meetings?limit=10001", 422, "limit"),
    ("/events?wait=31", 422, "wait"),
    ("/rooms?term=1999", 404, "term"),
    ("/rooms?building=Z", 404, "building"),
    ("/day?room=Z", 404, "room"),
    ("/days?building=Z", 404, "building"),
    ("/meetings?program=Alchemy", 404, "program"),
    ("/calendar.ics?room=Z", 404, "room"),
    ("/requests?faculty=99", 404, "faculty"),
    ("/requests?program=Alchemy", 404, "program"),
    ("/rooms?as_of=999999999", 409, "as_of"),
    ("/room", 404, None),
    ("", 404, None),
])  # fmt: skip
def test_invalid_input_gets_a_problem_response_that_names_the_field(api, path, status, field):
    reply = api.call("GET", path)
    assert reply.headers["Content-Type"] == "application/problem+json"
    assert (reply.status, reply.json["status"], reply.json["field"]) == (status, status, field)
    assert reply.json["code"] == {422: "BAD_FIELD", 409: "OTHER_LOG"}.get(status)


def test_wrong_method_gets_405_with_allow_header_and_needs_no_origin(api):
    reply = api.call("POST", "/rooms")
    assert (reply.status, reply.headers["Allow"]) == (405, "GET, HEAD")
    assert api.send("POST", "/apis").status == 403


def test_a_large_body_is_refused_before_it_is_sent(api):
    assert api.call("GET", "/rooms", headers={"Content-Length": str(BODY_BYTES_MAX + 1)}).status == 413


def test_a_large_body_of_unknown_length_is_refused(api):
    with closing(api.connect()) as connection:
        chunks = iter([b" " * (BODY_BYTES_MAX + 1)])
        connection.request("GET", "/api/rooms", chunks, {"Authorization": f"Bearer {api.reader}"})
        assert connection.getresponse().status == 413


def test_a_body_that_never_arrives_is_not_awaited_forever(monkeypatch):
    monkeypatch.setattr(dispatcher, "BODY_WITHIN_S", 0.01)
    request = Request({"type": "http", "headers": [(b"content-length", b"2")]}, asyncio.Event().wait)
    with pytest.raises(ApiError, match="did not arrive"):
        asyncio.run(asyncio.wait_for(dispatcher._read_body(request), WITHIN_S))


def test_matching_etag_gets_304_without_a_body(api):
    path = "/meetings?as_of=" + str(api.get("/events", limit=1)["last"])
    tag = api.call("GET", path).headers["ETag"]
    response = api.call("GET", path, headers={"If-None-Match": f'"other", W/{tag}'})
    assert (response.status, response.content, response.headers["ETag"]) == (304, b"", tag)
    assert api.call("GET", "/rooms", headers={"If-None-Match": tag}).status == 200
