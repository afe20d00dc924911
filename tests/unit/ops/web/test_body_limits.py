"""Oversized request bodies are refused before they are read or decoded, and the largest real ones are accepted."""

import asyncio
import json
import re
import tracemalloc
from urllib.parse import urlencode

import pytest

from es.limits import ENTRY_BYTES_MAX
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.lists.files.workbook import ROWS_MAX
from ops.web.actions.uploads import MEMORY_BYTES_MAX, Uploads
from ops.web.api import app as api_app
from ops.web.api.problems import ApiError
from ops.web.api.validation import parse_body
from ops.web.authentication import UserSessions
from ops.web.authentication.routes import build_routes as build_sign_in_routes
from ops.web.forms import FORM_BYTES_MAX
from ops.web.rooms import app as rooms_app
from ops.web.server import render_template
from projections.rooms.domain.limits import DETAILS_MAX, ROOMS_MAX
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import TERM, SpringCampus

CHUNK_BYTES = 65_536
FORM = {"content-type": "application/x-www-form-urlencoded", "origin": "http://localhost"}
MULTIPART = FORM | {"content-type": "multipart/form-data; boundary=b"}
SIGNED_OUT = {"cookie": "", "authorization": ""}
[SECTIONS] = [endpoint for endpoint in api_app.ENDPOINTS if endpoint.path.endswith("/sections")]


@pytest.fixture
def site(tmp_path):
    return Site(SpringCampus(), tmp_path)


def send(site, method, path, body, headers):
    """Send a body in chunks. Return the response's status and the number of bytes that the application read."""
    site.read_log()
    headers = site.headers | {"transfer-encoding": "chunked"} | headers
    scope = {
        "type": "http",
        "method": method,
        "scheme": "http",
        "path": path,
        "raw_path": path.encode(),
        "query_string": b"",
        "server": ("localhost", 80),
        "headers": [(name.encode(), value.encode()) for name, value in headers.items()],
    }
    read_bytes, messages = 0, []

    async def receive():
        nonlocal read_bytes
        chunk = body[read_bytes : read_bytes + CHUNK_BYTES]
        read_bytes += len(chunk)
        return {"type": "http.request", "body": chunk, "more_body": read_bytes < len(body)}

    async def collect(message):
        messages.append(message)

    asyncio.run(site.app(scope, receive, collect))
    return messages[0]["status"], read_bytes


def upload(content):
    term = f'--b\r\nContent-Disposition: form-data; name="periodo"\r\n\r\n{TERM}\r\n'
    file = f'--b\r\nContent-Disposition: form-data; name="archivo"; filename="a.csv"\r\n\r\n{content}\r\n--b--\r\n'
    return (term + file).encode()


def test_no_route_reads_more_than_the_limit_of_a_form(site):
    routes = [*build_sign_in_routes(render_template)]
    for app in (rooms_app, api_app):
        routes += app.build_app(site.config, site.directory, site.follower).routes
    paths = [route.path for route in routes if "POST" in route.methods]
    paths.remove("/registro/comprobar")  # it has no fields, and would start to verify the log
    assert {"/entrar", "/idioma", "/periodos/lista/{key}"} <= set(paths)
    body = (b"code=" + b"x" * 100_000 + b"&") * 20
    for path in paths:
        _, read_bytes = send(site, "POST", re.sub(r"{.*?}", "1", path), body, FORM)
        assert read_bytes <= FORM_BYTES_MAX + CHUNK_BYTES, path


def test_form_with_a_large_content_length_is_refused_unread(site):
    body = upload("x" * FORM_BYTES_MAX)
    assert send(site, "POST", "/entrar", body, MULTIPART | {"content-length": str(len(body))}) == (413, 0)


def test_long_field_is_refused_before_it_is_decoded(site):
    assert send(site, "POST", "/entrar", b"code=" + b"%C3%A9" * 50_000, FORM | SIGNED_OUT)[0] == 413


@pytest.mark.parametrize(
    "fields",
    [
        [("renombra", "\t".join(["é" * (ENTRY_BYTES_MAX // ROOMS_MAX // 2)] * 2))] * ROOMS_MAX,
        [("to", "/aulas?" + "%C3" * (65_536 // 3))],
    ],
    ids=["every room of the largest catalog renamed", "the longest URL"],
)
def test_largest_real_forms_are_accepted(site, fields):
    assert send(site, "POST", "/idioma", urlencode(fields).encode(), FORM)[0] == 303


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "header"), [("/periodos/lista", "Room,Seats,Floor"), ("/pedir/lista", "Course,Faculty,Floor")]
)
def test_upload_may_be_larger_than_a_form(site, path, header):
    body = upload("\n".join([header, *(f"A{number},1,{'x' * 50_000}" for number in range(30))]))
    assert send(site, "POST", path, body, MULTIPART) == (303, len(body))


@pytest.mark.parametrize(
    ("method", "path", "expected"),
    [
        ("POST", "/pedir/lista", (303, 0)),
        ("PUT", f"/api/terms/{TERM}/sections", (401, 0)),
        ("GET", "/api/openapi.json", (422, CHUNK_BYTES)),
    ],
)
def test_body_is_not_read_without_sign_in(site, method, path, expected):
    assert send(site, method, path, upload("x" * 500_000), MULTIPART | SIGNED_OUT) == expected


@pytest.mark.parametrize(
    ("role", "path"),
    [("auditor:local", "/pedir/lista"), ("auditor:local", "/periodos/lista"), ("program:1/*", "/periodos/lista")],
)
def test_upload_is_not_read_unless_the_user_may_import_it(site, role, path):
    session = UserSessions(site.config, site.directory).sign_in(create_sign_in_code(site.directory, role))
    headers = MULTIPART | {"cookie": f"aulario-http={session}"}
    assert send(site, "POST", path, upload("Room,Seats\nA1,20"), headers) == (403, 0)


def test_oldest_uploads_are_evicted_until_the_others_fit_in_memory():
    uploads = Uploads()
    keys = [uploads.store(name, MEMORY_BYTES_MAX // 3) for name in "abc"]
    assert list(map(uploads.get, keys)) == ["a", "b", "c"]
    keys.append(uploads.store("d", MEMORY_BYTES_MAX // 2))
    assert list(map(uploads.get, keys)) == [None, None, "c", "d"]
    keys.append(uploads.store("e", MEMORY_BYTES_MAX + 1))
    assert list(map(uploads.get, keys)) == [None, None, None, None, "e"]


@pytest.mark.parametrize(
    "rows",
    [b'{"faculty":1,"program":""},' * 200_000, b'{"dates":[' + b'"ab",' * 1_100_000 + b'""]},'],
    ids=["rows", "dates"],
)
def test_long_json_array_is_refused_before_it_is_decoded(rows):
    body = b'{"sections":[' + rows.removesuffix(b",") + b"]}"
    tracemalloc.start()
    try:
        with pytest.raises(ApiError, match="send a shorter list"):
            parse_body(SECTIONS, body)
        assert tracemalloc.get_traced_memory()[1] < len(body)
    finally:
        tracemalloc.stop()


@pytest.mark.slow
def test_longest_section_list_with_every_field_is_accepted():
    row = dict.fromkeys(("hours", "id", "group", "seats", "weeks", "from", "until"))
    row |= dict.fromkeys(("on", "needs", "wishes", "cross_list", "classrooms", "labs", "dates"))
    row |= {"faculty": 1, "program": "A", "details": {str(number): "" for number in range(DETAILS_MAX)}}
    body = json.dumps({"sections": [row] * ROWS_MAX}).encode()
    assert len(parse_body(SECTIONS, body).sections) == ROWS_MAX
