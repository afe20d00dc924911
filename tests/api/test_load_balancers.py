"""The manual's nginx files repeat a booking early, and keep every other slow call on its machine."""

import os
from concurrent.futures import ThreadPoolExecutor

import httpx2
import pytest

import aulario
from ops.lab.scratch_directory import find_free_base_port
from ops.web.api.writing import section_import_endpoint
from tests.api.relays import LATE_S, server_context
from tests.api.relays import start_relay as start_relay
from tests.api.relays import token as token
from tests.api.writing import writer as writer
from tests.certificates import client_context
from tests.process.running_cluster import wait_for
from tests.waiting import WITHIN_S
from tests.web.nginx import HOST, documented_config, start_nginx

pytestmark = pytest.mark.usefixtures("writer")

FILES = ("load-balancer.conf", "front.conf")
ROWS = [{"faculty": 1, "program": "Art", "hours": "Mo 8-10"}]


@pytest.fixture
def relays(start_relay, tmp_path):
    tls = server_context(tmp_path, HOST, "aulario-web", "127.0.0.1")
    return start_relay(tls=tls), start_relay(tls=tls)


@pytest.fixture
def overrides():
    """Further replacements in the nginx file, for a test to parametrize."""
    return {}


@pytest.fixture(params=FILES)
def url(request, relays, overrides, tmp_path):
    """Yield the address of an nginx in front of the relays. It never forgets that a machine has failed."""
    port = find_free_base_port(1)
    first, second = (f"127.0.0.1:{relay.server_port}" for relay in relays)
    replacements = {
        "fail_timeout=1s": "fail_timeout=1h",
        "listen 443": f"listen 127.0.0.1:{port}",
        "/etc/nginx": str(tmp_path),
        **overrides,
    }
    if request.param == "front.conf":
        replacements |= {"a.example.edu:8443": first, "b.example.edu:8443": second}
        replacements |= {"aulario-ca.crt": "ca.pem", "/front.": "/rooms.", "rooms.crt": "rooms.pem"}
    else:
        replacements |= {"10.0.0.11:9680": first, "10.0.0.12:9680": second}
        replacements["/etc/ssl/certs/ca-certificates.crt"] = str(tmp_path / "ca.pem")
    user = "root" if os.geteuid() == 0 else None  # some builds default to a group that Debian lacks
    process = start_nginx(tmp_path, documented_config(request.param, replacements), user)
    try:
        yield f"https://127.0.0.1:{port}"
    finally:
        process.terminate()
        process.wait(WITHIN_S)


@pytest.fixture
def http(url, token):
    """A client that repeats nothing, and that gives up before nginx's normal timeout."""
    headers = {"Authorization": f"Bearer {token}"}
    with httpx2.Client(base_url=url, headers=headers, verify=client_context(), trust_env=False, timeout=45) as client:
        yield client


def book(http, term, booking_id):
    body = {"program": "Music", "term": term, "hours": ["TU 08:00-09:00"]}
    return http.put(f"/api/faculties/1/requests/{booking_id}", json=body)


def import_rows(url, token, tmp_path, term):
    with aulario.connect(url, token=token, ca=tmp_path / "ca.pem") as client:
        assert client.import_sections(term, ROWS).counts == {"ACCEPTED": 1}


@pytest.mark.parametrize("url", ["load-balancer.conf"], indirect=True)
@pytest.mark.parametrize("statuses", [(200, 200), (503, 200), (503, 503)])
def test_load_balancer_sends_a_long_import_to_one_machine(url, relays, token, tmp_path, term, monkeypatch, statuses):
    monkeypatch.setattr(section_import_endpoint, "WAIT_S", 0)
    first, second = relays
    first.ready_status, second.ready_status = statuses
    import_rows(url, token, tmp_path, term)
    unused = second if first.ready_status == 200 else first
    assert "/api/client/import_sections" not in unused.paths


@pytest.mark.parametrize("url", ["front.conf"], indirect=True)
def test_front_proxy_keeps_an_import_on_a_machine_that_failed_another_request(url, relays, token, tmp_path, term):
    first, second = relays
    first.faults = [502]
    import_rows(url, token, tmp_path, term)
    assert second.paths == ["/api/client/open"]


def test_unanswered_booking_moves_but_a_slow_import_stays(url, http, relays, token, tmp_path, term):
    first, second = relays
    first.faults = ["hang"]
    assert book(http, term, f"{term}%2F1").json()["status"] == "ACCEPTED"
    first.faults = [None, "late"]
    import_rows(url, token, tmp_path, term)
    assert second.paths == [f"/api/faculties/1/requests/{term}%2F1"]


@pytest.mark.parametrize("url", ["load-balancer.conf"], indirect=True)
@pytest.mark.parametrize("path", ["/pedir", "/pedir/aula", "/pedir/antes"])
def test_unanswered_booking_form_moves(http, relays, path):
    first, second = relays
    first.faults = ["hang"]
    http.post(path, data={"id": "form"})
    assert second.paths == [path]


@pytest.mark.parametrize("other_fault", ["hang", "lose response", 503])
def test_slow_booking_gets_a_second_attempt_with_the_normal_timeout(api, http, relays, token, term, other_fault):
    first, second = relays
    first.faults = ["hang", "late"]
    second.faults = [other_fault]
    assert book(http, term, term).json()["status"] == "ACCEPTED"
    with aulario.connect(api.url, token=token) as client:
        assert [booking.id for booking in client.bookings(term=term)] == [term]


@pytest.mark.parametrize("overrides", [{"max_conns=16": "max_conns=1", "connect_timeout 5s": "connect_timeout 1h"}])
def test_rush_does_not_wait_for_a_lost_machine(http, relays, term):
    first, second = relays
    first.handshake_s = 3_600
    second.faults = ["late"]  # so that the other bookings exceed max_conns
    with ThreadPoolExecutor(3) as pool:
        responses = list(pool.map(lambda number: book(http, term, f"{term}-{number}"), range(3)))
    assert [response.json()["status"] for response in responses] == ["ACCEPTED"] * 3


def test_busy_machine_gets_a_last_attempt_and_keeps_other_requests(http, relays, term):
    first, second = relays
    first.handshake_s = LATE_S
    second.faults = [503, 503, 503]
    assert book(http, term, term).json()["status"] == "ACCEPTED"
    first.handshake_s = 0
    http.get("/hoy")
    assert [path for path, _ in first.gets] == ["/hoy"]


def connection_headers(relays):
    return {headers["Connection"] for relay in relays for headers in relay.request_headers}


def test_every_request_outside_the_public_timetable_closes_its_connection(url, http, relays, token, tmp_path, term):
    """A newer nginx would reuse an open connection, to which the connect timeout does not apply."""
    for path in ("/hoy", "/horarios", "/calendario/code.ics", "/api/rooms", "/readyz"):
        http.get(path)
    first, second = relays
    first.faults, second.faults = [503, 503], [503, 503]
    http.delete(book(http, term, term).url)
    import_rows(url, token, tmp_path, term)
    assert connection_headers(relays) == {"close"}

    http.get("/vivo", headers={"Connection": "keep-alive, Upgrade", "Upgrade": "websocket"})
    assert "upgrade, close" in connection_headers(relays)


def test_public_timetable_keeps_its_connections_and_gets_the_browsers_headers(url, http, relays):
    headers = {"Cookie": "aulario-language=en", "X-Remote-User": "ana"}
    http.post("/horario/idioma", headers=headers)
    http.get("/horario/static/style.css", headers=headers)
    http.get("/hoy", headers=headers)
    *public, private = relays[0].request_headers
    assert [each["Connection"] for each in public] == [None, None]
    for name in ("Host", "Cookie", "X-Remote-User", "X-Forwarded-Proto"):
        assert [each[name] for each in public] == [private[name]] * 2, name


@pytest.mark.parametrize("overrides", [{"proxy_read_timeout 2700ms": "proxy_read_timeout 500ms"}])
def test_visitor_waits_for_a_machine_if_none_answers_in_time(http, relays):
    first, second = relays
    first.faults, second.faults = ["hang", 303], ["hang"]
    assert http.post("/horario/idioma").status_code == 303
    assert (len(first.paths), len(second.paths)) == (2, 1)


def test_static_files_are_cached_but_not_beyond_an_upgrade(http, relays):
    first, _ = relays

    def is_served_from_cache():
        count = len(first.gets)
        return http.get("/horario/static/style.css").status_code == 200 and len(first.gets) == count

    wait_for(is_served_from_cache, "a cached file")
    first.content_type = "text/css"
    wait_for(lambda: http.get("/horario/static/style.css").headers["Content-Type"] == "text/css", "the new file")


def test_slow_release_is_not_repeated(api, http, relays, token, term):
    with aulario.connect(api.url, token=token) as client:
        client.book("Music", faculty=1, term=term, when="Tu 8-9", id=term)
    first, second = relays
    first.faults = ["late"]
    path = f"/api/faculties/1/requests/{term}"
    assert http.delete(path).json()["status"] == "CANCELED"
    assert (first.paths, second.paths) == ([path], [])


def test_client_gets_the_interfaces_own_503_if_no_machine_can_book(http, relays, term):
    for relay in relays:
        relay.faults = [503, 503, 503]
    response = book(http, term, term)
    assert (response.status_code, response.text) == (503, http.headers["Authorization"])  # the relay's body


def paths_of_gets(relay):
    return [path for path, _ in relay.gets]


@pytest.mark.parametrize("path", ["/horario", "/horario/buscar?q=art", "/horario/semana.ics?programa=Art"])
def test_refused_visitors_move_to_the_other_machine_but_staff_stay(http, relays, path):
    first, second = relays
    first.ready_status = 503
    assert [http.get(path).status_code for _ in range(2)] == [200, 200]
    first.ready_status = 200
    http.get("/hoy")
    assert paths_of_gets(first) == [path, "/hoy"], "the second visitor does not try the failed machine"
    assert paths_of_gets(second) == [path, path]


@pytest.mark.parametrize(
    ("content_type", "public_path"),
    [
        ("text/html", "/horario"),
        ("text/css", "/horario/static/style.css"),
        ("text/javascript", "/horario/static/rooms/timetable.js"),
        ("text/calendar", "/horario/semana.ics"),
    ],
)
def test_only_the_public_timetable_is_compressed(http, relays, content_type, public_path):
    first, _ = relays
    first.content_type = f"{content_type}; charset=utf-8"
    encodings = [http.get(path).headers.get("Content-Encoding") for path in (public_path, "/horarios", "/hoy")]
    assert encodings == ["gzip", None, None]
