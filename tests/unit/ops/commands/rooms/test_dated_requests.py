"""The options of `aulario request` for dates and details, for a term that this machine's log does not have."""

import shlex

import pytest

from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import Res
from ops.commands.rooms.bookings import request as command
from projections.rooms.domain.meeting_times import parse_meeting_times
from tests.unit.ops.in_process_command import run as run_in_process

pytestmark = pytest.mark.slow

MONDAY = parse_meeting_times(["MO 08:00-10:00"])


@pytest.fixture
def run(cluster, monkeypatch, capsys):
    """Run the command up to the point of sending. Return its exit status, its errors and the request."""
    monkeypatch.setenv("AULARIO_NOW", "2026-10-21")
    monkeypatch.setattr(command, "interrupt_on_signals", lambda: None)

    def run(*words):
        requests = []

        def record(_sender, _faculty_id, request, _check):
            requests.append(request)
            return Res(request.transaction_id, "UNKNOWN")

        monkeypatch.setattr(Sender, "request_rooms", record)
        status, errors = run_in_process(["request", "--dir", str(cluster), *words], capsys)
        return status, errors, next(iter(requests), None)

    return run


@pytest.mark.parametrize(
    "options",
    [
        "--when 'Mo We 8-10' --from 2026-10-05 --until 2026-11-02",
        "--when 'Mo 8-10' --weeks 3-8 --whole-term",
        "--when '2026-10-12..2026-10-14 9-17' --detail 'title=A = B' --detail note=-",
        "--when 10-12 --on 2026-10-14",
    ],
)
def test_retry_command_sends_the_same_request(run, options):
    _, errors, request = run("--faculty", "1", "--term", "T", "Art", "1", "0", *shlex.split(options))
    assert request.fit.has_extended_fields, errors
    *_, retry = run(*shlex.split(command._retry_command(request, "T", 1, ""))[2:])
    assert retry == request._replace(checks=False)


@pytest.mark.parametrize(("options", "cause"), [
    ("--from 2026-10-05", "--from: a first or last day needs meeting times"),
    ("--when 'Mo 8-10' --from 2026-10-05 --until 2026-10-01", "is before"),
    ("--when 'Mo 8-10' --on 2026-10-05 --until 2026-10-12", "--on cannot be combined"),
    ("--when 'Mo 8-10' --from 2026-10-05 --whole-term", "--whole-term cannot be combined"),
    ("--when '2026-10-14 8-10' --until 2026-10-20", "dates cannot be combined"),
    ("--when '2026-02-30 8-10'", "is not a date"), ("--detail Midterm", "must be NAME=TEXT"),
    ("--detail a=1 --detail a=2", "a is given twice"),
])  # fmt: skip
def test_contradictory_options_are_refused_before_sending(run, options, cause):
    status, errors, request = run("--faculty", "1", "--term", "T", "Art", "1", "0", *shlex.split(options))
    assert (status, request) == (2, None)
    assert cause in errors
