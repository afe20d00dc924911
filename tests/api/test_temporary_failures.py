"""A web interface whose disk is full, or that is stopping, does not answer 500."""

import json
import resource
import socket
from contextlib import closing
from pathlib import Path

import pytest

from ops.web import process
from ops.web.api.handler_context import Call
from ops.web.authentication import UserSessions, audit_trail
from tests.api.second_interface import second_writer
from tests.api.writing import writer as writer

BOOKING = {"program": "Art", "hours": ["MO 08:00-10:00"]}


def test_booking_succeeds_although_the_audit_trail_cannot_grow(api, writer, monkeypatch, tmp_path, caplog):
    (tmp_path / "acts.jsonl").symlink_to("/dev/full")
    monkeypatch.setattr(audit_trail, "web_directory", lambda _: tmp_path)
    assert writer.request("art")["status"] == "ACCEPTED"
    assert "No space left on device" in caplog.text and "asked for rooms" in caplog.text


def test_audit_trail_keeps_no_part_of_a_line(tmp_path):
    path = tmp_path / "acts.jsonl"
    size = 1 << 30  # sparse, and above every other file that this process writes meanwhile
    with path.open("wb") as file:
        file.truncate(size)
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (size + 4, limits[1]))
    try:
        with pytest.raises(OSError, match="No space"):
            audit_trail._append_line(path, "longer than four bytes")
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert path.stat().st_size == size


@pytest.mark.parametrize(("path", "status"), [("/dev/full", 503), ("/", 500)])
def test_other_write_gets_503_only_if_the_disk_refused_it(api, writer, monkeypatch, path, status):
    monkeypatch.setattr(Call, "record_in_audit_trail", lambda *_, **__: Path(path).write_text("act"))
    token = api.token("program:1/*", name=writer.term)
    response = api.call("PUT", writer.path("art"), BOOKING | {"term": writer.term}, token=token)
    assert response.status == status


def test_request_that_outlasts_the_shutdown_gets_503(api, writer, monkeypatch):
    monkeypatch.setattr(process, "GRACE_S", 0.1)
    token = api.token("program:1/*", name=writer.term)
    headers = {"Authorization": f"Bearer {token}", "Content-Length": "100", "Expect": "100-continue"}
    with second_writer(writer) as (other, _):
        connection = other.api.connect()
        connection.request("PUT", "/api" + writer.path("art"), headers=headers)
        assert connection.sock.recv(100, socket.MSG_PEEK).startswith(b"HTTP/1.1 100"), "the request is pending"
    with closing(connection):
        response = connection.getresponse()
        assert (response.status, response.headers["Retry-After"]) == (503, "1")
        assert "is stopping" in json.loads(response.read())["detail"]


def test_page_names_the_full_disk(api, monkeypatch):
    monkeypatch.setattr(UserSessions, "sign_in", lambda *_: Path("/dev/full").write_text("session"))
    headers = {"Content-Type": "application/x-www-form-urlencoded", "Origin": api.url, "Accept-Language": "en"}
    with closing(api.connect()) as connection:
        connection.request("POST", "/entrar", "codigo=AAAA", headers)
        response = connection.getresponse()
        assert (response.status, b"could not write to its disk" in response.read()) == (503, True)
