"""A remote client names each failure, repeats what may succeed, and keeps its token to itself."""

import socket
import threading
import traceback

import pytest

import aulario
from aulario._library import remote
from aulario._library.addresses import Addresses
from aulario._library.http_connection import HEALTH_PATH
from ops.services.imports import section_import
from ops.services.imports.errors import ImportRefused
from ops.web.api.writing import section_import_endpoint
from tests.api.relays import server_context
from tests.api.relays import start_relay as start_relay
from tests.api.relays import token as token
from tests.api.writing import writer as writer
from tests.process.running_cluster import wait_for
from tests.waiting import WITHIN_S
from tests.web.nginx import HOST, create_certificate


@pytest.fixture
def closed_url():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"


def assert_fails(error_type, message, url, token, **options):
    with pytest.raises(error_type, match=message) as raised:
        aulario.connect(url, token=token, **options)
    assert token.strip() not in "".join(traceback.format_exception(raised.value)) + repr(raised.value)


def test_wrong_token_or_address_is_named(api, token, start_relay, closed_url):
    assert_fails(aulario.Unavailable, "the token is wrong", api.url, "not-a-secret")
    assert_fails(aulario.InvalidArgument, "^token: ", api.url, f"{token}\nsecond line")
    assert_fails(aulario.Unavailable, "could not connect.*refused", closed_url, token)
    assert_fails(aulario.Unavailable, "not Aulario's API", f"{api.url}/aulas", token)
    assert_fails(aulario.InvalidArgument, "^path: .*https://", api.url.removeprefix("http://"), token)
    assert_fails(aulario.InvalidArgument, "^path: .*query", f"{api.url}?token={token}", token)
    for status in (200, 404, 501):
        assert_fails(aulario.Unavailable, rf"not Aulario's API \(HTTP {status}", start_relay(status).url, token)
    with aulario.connect([closed_url, f"{api.url}/api/"], token=f"{token}\n") as client:
        assert token not in repr(client) + repr(vars(client))


def test_token_follows_no_redirect_and_takes_no_unasked_route(api, token, start_relay, monkeypatch):
    relay = start_relay(307)
    assert_fails(aulario.Unavailable, "redirects to .*/sign-in", relay.url, token)
    assert relay.paths == ["/api/client/open"]

    proxy = start_relay(403)
    for name in ("http_proxy", "HTTP_PROXY", "ALL_PROXY"):
        monkeypatch.setenv(name, proxy.url)
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    aulario.connect(api.url, token=token).close()
    assert_fails(aulario.InvalidArgument, "allow_http", api.url, token, proxy=proxy.url)
    assert_fails(aulario.InvalidArgument, "allow_http", "http://rooms.invalid", token, proxy=proxy.url)
    assert proxy.paths == []
    assert_fails(aulario.Unavailable, "HTTP 403", "http://rooms.invalid", token, proxy=proxy.url, allow_http=True)
    assert proxy.paths == ["http://rooms.invalid/api/client/open"]


def test_plain_http_to_another_machine_is_refused_before_connecting(token):
    with pytest.raises(aulario.InvalidArgument, match="allow_http"):
        Addresses(["https://a.invalid", "http://b.invalid"], token, None, None, allow_http=False)


@pytest.mark.parametrize(
    ("host", "days", "ca", "message"),
    [
        ("127.0.0.1", -1, "ca.pem", "has expired.*renew the certificate$"),
        (HOST, 90, "ca.pem", "mismatch.*that the certificate lists$"),
        ("127.0.0.1", 90, "other.crt", "the given CA issued it"),
    ],
)
def test_certificate_error_names_its_cause(token, start_relay, tmp_path, host, days, ca, message):
    create_certificate(tmp_path / "other", "Another authority")
    relay = start_relay(tls=server_context(tmp_path, host, days=days))
    assert_fails(aulario.Unavailable, message, relay.url, token, ca=tmp_path / ca)


def test_certificate_must_be_trusted(token, start_relay, tmp_path):
    relay = start_relay(tls=server_context(tmp_path, "127.0.0.1"))
    assert_fails(aulario.Unavailable, "certificate is not trusted.* ca$", relay.url, token)
    assert_fails(aulario.InvalidArgument, "^ca: .*No such file", relay.url, token, ca=tmp_path / "missing")
    assert relay.paths == []
    aulario.connect(relay.url, token=token, ca=tmp_path / "ca.pem").close()


@pytest.mark.usefixtures("writer")
def test_call_is_repeated_with_its_id_and_takes_effect_once(token, start_relay, term):
    first, second = start_relay(None, "lose response", 502), start_relay(503, "lose response")
    with aulario.connect([first.url, second.url], token=token) as client:
        result = client.book("Art", faculty=1, term=term, when="Mo 8-10")
        assert (first.faults, second.faults) == ([], [])
        assert [booking.id for booking in client.bookings(term=term)] == [result.id]


@pytest.mark.usefixtures("writer")
def test_outcome_is_unknown_only_if_an_attempt_may_have_arrived(token, start_relay, term):
    relay = start_relay(None, "forget token", "lose response", "forget token")
    with aulario.connect(relay.url, token=token) as client:
        with pytest.raises(aulario.Unavailable, match="the token is wrong"):
            client.book("Art", faculty=1, term=term, when="Mo 8-10")
        with pytest.raises(aulario.UnknownOutcome, match="the token is wrong") as unknown:
            client.book("Art", faculty=1, term=term, when="Mo 8-10")
        assert [booking.id for booking in client.bookings(term=term)] == [unknown.value.id]


def test_missing_rights_are_reported_without_trying_other_addresses(api, start_relay):
    relay = start_relay()
    with aulario.connect([api.url, relay.url], token=api.reader) as client, pytest.raises(aulario.Refused):
        client.book("Art", faculty=1)
    assert relay.paths == []


def test_calls_end_at_the_timeout(token, start_relay):
    relay = start_relay()
    with aulario.connect(relay.url, token=token) as client:
        client._channels._timeout_s = 0.3  # connecting may take longer on a busy machine
        relay.shutdown()  # it still accepts connections
        with pytest.raises(aulario.UnknownOutcome, match="no response"):
            client.book("Art", faculty=1)
        # If it were closed, a child process could keep it open, or another test could listen on its port.
        relay.socket.shutdown(socket.SHUT_RDWR)
        relay.socket.bind(relay.server_address)
        for call in (lambda: client.book("Art", faculty=1), lambda: next(client.events(follow=True))):
            with pytest.raises(aulario.Unavailable, match="could not connect"):
                call()


@pytest.mark.usefixtures("writer")
def test_long_import_stays_with_the_interface_that_runs_it(token, start_relay, term, monkeypatch):
    monkeypatch.setattr(section_import_endpoint, "WAIT_S", 0)
    first, second = start_relay(), start_relay()
    with aulario.connect([first.url, second.url], token=token) as client:
        result = client.import_sections(term, [{"faculty": 1, "program": "Art", "hours": "Mo 8-10"}])
    assert result.counts == {"ACCEPTED": 1}
    assert len(first.paths) > 2 and second.paths == []


@pytest.mark.usefixtures("writer")
@pytest.mark.parametrize("timeout", [None, 10])
def test_call_leaves_a_hung_interface(api, token, start_relay, term, monkeypatch, timeout):
    monkeypatch.setattr(remote, "ATTEMPT_S", 1_000)
    if timeout:
        monkeypatch.setattr(remote, "SILENCE_S", timeout)
    relay = start_relay()
    with aulario.connect([relay.url, api.url], token=token, timeout=timeout) as client:
        relay.shutdown()  # it still accepts connections
        assert client.book("Art", faculty=1, term=term, when="Mo 8-10").status == "ACCEPTED"
    wait_for(lambda: all(each.name != "aulario request" for each in threading.enumerate()), "no abandoned request")


def test_outcome_is_unknown_if_every_interface_hangs(token, start_relay):
    relays = start_relay(), start_relay()
    with aulario.connect([relay.url for relay in relays], token=token) as client:
        client._channels._timeout_s = 2
        for relay in relays:
            relay.shutdown()
        with pytest.raises(
            aulario.UnknownOutcome, match=f"{relays[0].url}: no response .*health check.*{relays[1].url}"
        ):
            client.book("Art", faculty=1)


def test_slow_call_stays_with_an_interface_that_responds_to_health_checks(token, start_relay):
    first, second = start_relay("slow"), start_relay()
    first.ready_status = 503
    aulario.connect([first.url, second.url], token=token).close()
    assert (first.paths, second.paths) == (["/api/client/open"], [])
    assert set(first.gets) == {("/api/", None)}


@pytest.mark.usefixtures("writer")
@pytest.mark.parametrize("status", [401, 504])
def test_call_leaves_a_hung_interface_whose_proxy_answers_the_health_check(
    api, token, start_relay, term, monkeypatch, status
):
    monkeypatch.setattr(remote, "SILENCE_S", 0.2)
    relay = start_relay(None, "hang")
    relay.ready_status, relay.forwards_health_checks = status, False
    with aulario.connect([relay.url, api.url], token=token) as client:
        assert client.book("Art", faculty=1, term=term, when="Mo 8-10").status == "ACCEPTED"
    assert len(relay.gets) <= 2  # one for each call, instead of checks until the attempt's timeout


@pytest.mark.usefixtures("writer")
def test_import_waits_longer_than_a_booking_for_a_silent_interface(token, start_relay, term, monkeypatch):
    monkeypatch.setattr(remote, "LONG_CALL_SILENCE_S", WITHIN_S)
    first, second = start_relay(None, "late", "hang"), start_relay()
    with aulario.connect([first.url, second.url], token=token) as client:
        first.forwards_health_checks = False
        client.import_sections(term, [{"faculty": 1, "program": "Art", "hours": "Mo 8-10"}])
        assert second.paths == []
        client.book("Music", faculty=1, term=term, when="Tu 8-10")
        assert second.paths == ["/api/client/book"]


def test_interface_identifies_itself_in_a_health_check(api):
    assert "Aulario-Position" in api.send("GET", HEALTH_PATH).headers


@pytest.mark.usefixtures("writer")
def test_import_that_times_out_is_repeated_at_the_same_interface(token, start_relay, term, monkeypatch):
    first, second = start_relay(None, "hang"), start_relay()
    with aulario.connect([first.url, second.url], token=token) as client:
        monkeypatch.setattr(remote, "ATTEMPT_S", 1)
        client.import_sections(term, [{"faculty": 1, "program": "Art", "hours": "Mo 8-10"}])
    assert second.paths == []


@pytest.mark.usefixtures("writer")
def test_import_that_is_refused_halfway_has_an_unknown_outcome(api, token, term, monkeypatch):
    def refuse(_submission):
        raise ImportRefused("a limit was reached", "LIMIT_REACHED")

    monkeypatch.setattr(section_import, "_require_final_results", refuse)
    with aulario.connect(api.url, token=token) as client, pytest.raises(aulario.UnknownOutcome, match="same rows"):
        client.import_sections(term, [{"faculty": 1, "program": "Art", "hours": "Mo 8-10"}])


@pytest.mark.usefixtures("writer")
def test_refusal_does_not_settle_an_import_whose_response_was_lost(token, start_relay, term, monkeypatch):
    def check_once(*arguments):
        if not relay.faults:
            raise ImportRefused("the term is closed", "TERM_CLOSED")
        return section_import.check_sections(*arguments)

    relay, rows = start_relay(None, "lose response", None), [{"faculty": 1, "program": "Art", "hours": "Mo 8-10"}]
    monkeypatch.setattr(section_import_endpoint, "check_sections", check_once)
    with aulario.connect(relay.url, token=token) as client:
        with pytest.raises(aulario.UnknownOutcome, match="the term is closed"):
            client.import_sections(term, rows)
        assert [booking.program for booking in client.bookings(term=term)] == ["Art"]
        with pytest.raises(aulario.Refused, match="the term is closed"):
            client.import_sections(term, rows)


@pytest.mark.usefixtures("writer")
@pytest.mark.parametrize(("has_newer_list", "seats"), [(True, 20), (False, 10)])
def test_abandoned_import_does_not_overwrite_a_newer_list(api, token, term, monkeypatch, has_newer_list, seats):
    resumed, ended = threading.Event(), threading.Event()
    row = {"id": "art", "faculty": 1, "program": "Art", "hours": "Mo 8-10"}

    def import_after_hanging(*arguments):
        try:
            assert resumed.wait(WITHIN_S)
            return section_import.import_sections(*arguments)
        finally:
            ended.set()

    monkeypatch.setattr("ops.web.api.writing.section_import_job.import_sections", import_after_hanging)
    monkeypatch.setattr(section_import_endpoint, "WAIT_S", 0)
    reply = api.call("PUT", f"/terms/{term}/sections", {"sections": [row | {"seats": 10}]}, token=token)
    assert reply.json["code"] == "IN_PROGRESS"
    with aulario.connect(api.directory) as client:
        if has_newer_list:
            client.import_sections(term, [row | {"seats": 20}])
        resumed.set()
        assert ended.wait(WITHIN_S)
        assert [booking.seats for booking in client.bookings(term=term)] == [seats]
