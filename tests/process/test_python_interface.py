"""`aulario.connect` and `aulario.open_log`, with a real cluster."""

import getpass
import json
import os
import shutil
import signal
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from uuid import uuid4

import pytest

import aulario
from nodes.config.file import render_toml
from nodes.keys.secret_keys import secret_path
from nodes.rooms.principals import OPERATOR
from tests.api.front_ends import WRONG_ARGUMENTS
from tests.configured_rooms import configured_rooms
from tests.process import running_cluster
from tests.process.running_cluster import wait_for

MONDAYS = [date(2041, 3, 4), date(2041, 3, 11), date(2041, 3, 18)]


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    home = tmp_path_factory.mktemp("c")
    options = "--faculties", 1, "--profile", "slow"
    with running_cluster.cluster(home / "c", *options, settings=configured_rooms(home)) as cluster:
        rooms = cluster.directory.with_name("rooms.csv")
        rooms.write_text("Room,Seats\nsmall,30\nlarge,100\n")
        run(cluster, "term", "open", "T", "--rooms", rooms, "--yes")
        run(cluster, "term", "dates", "T", "2041-03-04", "2041-03-22")
        yield cluster


def run(running, *arguments):
    process = running_cluster.aulario(*arguments, "--dir", running.directory)
    assert process.returncode == 0, process.stdout + process.stderr
    return process.stdout


@pytest.fixture(scope="module")
def client(running):
    with aulario.connect(running.directory) as client:
        yield client


@pytest.fixture
def name():
    return f"Course {uuid4()}"


def connect_with(config, directory, **options):
    (directory / "other.toml").write_text(render_toml(config, directory))
    return aulario.connect(directory / "other.toml", **options)


def test_accounts_are_set_and_removed(client, name):
    booked = client.book(name, faculty=1, term="T", when="Su 6-7", accounts=["Ana@example.edu"])
    assert client.bookings(program=name)[0].accounts == ("ana@example.edu",)
    with pytest.raises(aulario.InvalidArgument, match="accounts: Ruiz is not"):
        client.change(booked.id, faculty=1, accounts=["Ruiz"])
    client.change(booked.id, faculty=1, when="Sa 6-7, Su 6-7")
    client.change(booked.id, faculty=1, accounts=["bo@example.edu"], during="Sa 6-7")
    last_meetings = client.meetings(booked.id, faculty=1)[-2:]
    by_weekday = {f"{meeting.start:%a}": meeting.accounts for meeting in last_meetings}
    assert by_weekday == {"Sat": ("bo@example.edu",), "Sun": ("ana@example.edu",)}
    client.change(booked.id, faculty=1, accounts=[])
    assert client.bookings(program=name)[0].accounts == ()


def test_booking_is_changed_released_and_read_at_each_moment(client, name):
    booked = client.book(name, faculty=1, term="T", when="Mo 8-10", seats=20, details={"a=b": "c"})
    [first] = client.bookings(program=name)
    assert (first.id, first.rooms, first.receipt, first.details) == (
        booked.id,
        ("small",),
        booked.receipt,
        {"a=b": "c"},
    )
    assert first.person == (os.environ.get("SUDO_USER") or getpass.getuser())
    assert [(each.start.date(), each.start.hour, each.end.hour) for each in first.meetings] == [
        (day, 8, 10) for day in MONDAYS
    ]
    changed = client.change(booked.id, faculty=1, seats=80)
    assert (changed.status, changed.rooms) == ("CHANGED", ("large",))
    assert client.release(booked.id, faculty=1, reason="over", first=MONDAYS[1]).status == "CHANGED"
    [shortened] = client.bookings(program=name)
    assert [(each.room, each.start.date()) for each in shortened.meetings] == [("large", MONDAYS[0])]
    assert client.release(booked.id, faculty=1, reason="over").status == "RELEASED"
    assert client.bookings(program=name) == []
    [ended] = client.bookings(program=name, room="small", include_ended=True)
    assert ended.ended_at and not ended.meetings
    assert client.bookings(program=name, at=booked.receipt.seq) == [first]
    assert client.bookings(program=name, at=first.confirmed_at) == [first]
    assert client.bookings(program=name, at=first.confirmed_at - timedelta(microseconds=1)) == []


def test_denial_is_a_result_and_a_reused_id_an_error(client, name):
    taken, other = (client.book(name, faculty=1, term="T", when=when, seats=90) for when in ("Tu 8-10", "Tu 10-12"))
    denied = client.book(name, faculty=1, term="T", when="Tu 8-10", seats=90)
    assert (denied.status, denied.code, denied.rooms, type(denied.reason)) == ("DENIED", "NOT_ENOUGH_ROOMS", (), str)
    assert client.change(other.id, faculty=1, when="Tu 8-10").status == "DENIED"
    with pytest.raises(aulario.Refused) as refusal:
        client.book(name, faculty=1, term="T", when="We 8-10", id=taken.id)
    assert refusal.value.code == "CONFLICT"


def test_cancellation_is_repeatable_and_a_reused_change_id_loses_no_change(client, name):
    client.book(name, faculty=1, term="T", when="Mo 12-14", id=name)
    for day, status in zip(MONDAYS, ("CHANGED", "CHANGED", "RELEASED"), strict=True):
        with pytest.raises(aulario.InvalidArgument, match=r"^on: "):
            client.release(name, faculty=1, reason="ill", on=day + timedelta(1), change_id="same")
        result = client.release(name, faculty=1, reason="ill", on=day, change_id="same")
        assert result.status == status
        assert client.release(name, faculty=1, reason="ill", on=day, change_id="same") == result


def test_first_answer_to_a_hold_counts(client, name):
    kept, dropped = (client.hold(name, faculty=1, term="T", when="Th 8-10") for _ in range(2))
    assert kept.status == "HELD" and kept.expires_at > datetime.now(UTC) and not kept.receipt
    assert client.confirm(kept.id, faculty=1).rooms == kept.rooms
    assert client.reject(dropped.id, faculty=1, reason="too large").status == "REJECTED"
    assert client.confirm(dropped.id, faculty=1).status == "REJECTED"
    assert [booking.id for booking in client.bookings(program=name)] == [kept.id]


def test_wrong_argument_is_named_and_nothing_is_logged(client):
    *_, last_event = client.events()
    for argument, value in WRONG_ARGUMENTS:
        with pytest.raises(aulario.InvalidArgument, match=rf"^{argument}\b"):
            client.book(**{"program": "A", "faculty": 1, "term": "T", "when": "Fr 8-10", argument: value})
    for argument, value in (("at", "yesterday"), ("at", 10**9), ("term", "U"), ("room", "attic")):
        with pytest.raises(aulario.InvalidArgument, match=rf"\b{argument}\b"):
            client.bookings(**{argument: value})
    with pytest.raises(aulario.InvalidArgument, match=r"^id: "):
        client.change("unknown", faculty=1, seats=5)
    assert list(client.events(after=last_event.seq - 1)) == [last_event]


def test_wrong_path_or_key_is_reported_at_once(running, tmp_path):
    for opener, path in ((aulario.connect, tmp_path), (aulario.open_log, running.directory)):
        with pytest.raises(aulario.InvalidArgument, match=r"^path: "):
            opener(path)
    with pytest.raises(aulario.Unavailable, match="nobody"):
        aulario.connect(running.directory, operator="nobody")


def test_missing_public_keys_are_named_at_once(running, tmp_path):
    keys = shutil.copytree(running.config.keys, tmp_path / "keys")
    for path in (*keys.glob("allowed/server-*"), *keys.glob("allowed/faculty-*")):
        path.unlink()
    config, remedy = replace(running.config, keys=keys), f"copy the files in keys/allowed .* to {keys}/allowed"
    with pytest.raises(aulario.Unavailable, match=f"no key of server:a or server:b .*{remedy}"):
        connect_with(config, tmp_path)
    command = running_cluster.aulario(
        "release", uuid4(), "--faculty", 1, "--reason", "x", "--config", tmp_path / "other.toml"
    )
    assert command.returncode == 3 and "copy the files" in command.stderr
    secret_path(keys, OPERATOR).unlink()
    with connect_with(config, tmp_path) as client, pytest.raises(aulario.Unavailable, match=f"faculty:1 .*{remedy}"):
        client.book("Art", faculty=1)


def test_faculty_s_machine_without_a_log_can_write_but_not_read(running, tmp_path, name):
    keys = shutil.copytree(running.config.keys, tmp_path / "keys")
    secret_path(keys, OPERATOR).unlink()
    servers = tuple(replace(server, data=tmp_path / server.name) for server in running.config.servers)
    with connect_with(replace(running.config, keys=keys, servers=servers), tmp_path) as client:
        assert client.book(name, faculty=1, id=name).status == "ACCEPTED"
        assert client.confirm(client.hold(name, faculty=1).id, faculty=1).status == "ACCEPTED"
        for call in (client.bookings, lambda: next(client.events()), lambda: client.change(name, faculty=1, seats=9)):
            with pytest.raises(aulario.LogUnavailable, match="no log of this cluster is on this machine"):
                call()
        assert client.release(name, faculty=1, reason="done").status == "RELEASED"


def test_outdated_log_is_readable_only_by_name(running, client, tmp_path, name):
    client.book(name, faculty=1, id=name)
    run(running, "backup", tmp_path / "backup")
    client.release(name, faculty=1, reason="done")
    with aulario.open_log(tmp_path / "backup") as log:
        assert [booking.id for booking in log.bookings(program=name)] == [name]
        with pytest.raises(aulario.LogUnavailable, match="the backup ends before that time"):
            log.bookings(at=datetime.now(UTC))
    shutil.copytree(tmp_path / "backup/log", tmp_path / "a")
    servers = tuple(replace(server, data=tmp_path / server.name) for server in running.config.servers)
    with connect_with(replace(running.config, servers=servers), tmp_path) as stale:
        for call in (stale.bookings, lambda: stale.change(name, faculty=1, seats=9)):
            with pytest.raises(aulario.LogUnavailable, match="behind the primary"):
                call()


def test_client_recovers_from_the_death_of_its_worker(client, name):
    worker = client._channels._idle[-1]._process
    worker.send_signal(signal.SIGSTOP)
    threading.Timer(1, worker.kill).start()
    with pytest.raises(aulario.UnknownOutcome, match="repeat the call with id=") as unknown:
        client.book(name, faculty=1)
    assert client.book(name, faculty=1, id=unknown.value.id).status == "ACCEPTED"
    assert [booking.id for booking in client.bookings(program=name)] == [unknown.value.id]


@contextmanager
def unable_to_commit(running):
    """The primary can neither commit without its backup nor drop it without the witness."""
    status = running.complete_status()
    try:
        for pid in (running.passive()["pid"], status["witness"]["pid"]):
            running.kill(pid, signal.SIGSTOP)
        yield
    finally:
        running.thaw()
    running.wait_ready()


def test_timeout_ends_a_call(running, client, name):
    with aulario.connect(running.directory, timeout=0.5) as impatient:
        impatient._channels._idle[-1]._process.send_signal(signal.SIGSTOP)
        with pytest.raises(aulario.LogUnavailable, match="timed out"):
            impatient.bookings()
        with unable_to_commit(running), pytest.raises(aulario.UnknownOutcome, match="timed out"):
            impatient.book(name, faculty=1, term="T", when="Sa 6-7", id=name)
    assert client.book(name, faculty=1, term="T", when="Sa 6-7", id=name).status == "ACCEPTED"


def test_call_that_timed_out_takes_effect_once(running, client, tmp_path, name):
    timing = replace(running.config.timing, answer_ms=1_500)
    with (
        connect_with(replace(running.config, timing=timing), tmp_path) as impatient,
        unable_to_commit(running),
        pytest.raises(aulario.UnknownOutcome, match="no primary answered") as unknown,
    ):
        impatient.book(name, faculty=1)
    assert client.book(name, faculty=1, id=unknown.value.id).status == "ACCEPTED"
    assert len(client.bookings(program=name)) == 1


def test_repeated_cancellation_sends_its_first_message_again(running, client, tmp_path, name):
    client.book(name, faculty=1, term="T", when="Mo 16-18", id=name, last=MONDAYS[1])
    timing = replace(running.config.timing, answer_ms=1_500)
    with connect_with(replace(running.config, timing=timing), tmp_path) as impatient:
        with unable_to_commit(running), pytest.raises(aulario.UnknownOutcome) as unknown:
            impatient.release(name, faculty=1, reason="ill", on=MONDAYS[0])
        wait_for(lambda: len(client.bookings(program=name)[0].meetings) == 1, "the late cancellation")
        # The meeting is now the booking's only one, so a new plan would release the booking.
        run(running, "change", name, "--restore", "--on", MONDAYS[0])
        client.release(name, faculty=1, reason="ill", on=MONDAYS[1])
        result = impatient.release(name, faculty=1, reason="ill", on=MONDAYS[0], change_id=unknown.value.change_id)
    assert result.status == "CHANGED"
    assert [meeting.start.date() for meeting in client.bookings(program=name)[0].meetings] == MONDAYS[:1]


@pytest.mark.parametrize("count", [90, pytest.param(1_000, marks=[pytest.mark.prove, pytest.mark.timeout(600)])])
def test_each_section_has_one_result_although_the_primary_is_killed_twice(running, client, name, count):
    results, followed = [], []

    def follow():
        for event in client.events(follow=True):
            followed.append(event)
            if event.type == "Released" and event.body["reason"] == name:
                return

    def book(numbers):
        for number in numbers:
            hour = 8 + number % 10
            results.append(client.book(name, faculty=1, term=name, when=f"Fr {hour}:00-{hour}:50", group=str(number)))

    follower = threading.Thread(target=follow, daemon=True)
    follower.start()
    with ThreadPoolExecutor(1) as pool:
        for numbers in (range(count // 2), range(count // 2, count)):
            primary = running.active()
            booking = pool.submit(book, numbers)
            wait_for(lambda start=numbers.start: len(results) > start, "a result")
            running.kill(primary["pid"])
            booking.result()
            running.start_process("server", primary["name"])
            running.wait_ready()
    assert len(results) == count and len({result.receipt.epoch for result in results}) >= 3
    assert {each.id: each.receipt for each in client.bookings(term=name)} == {each.id: each.receipt for each in results}
    client.release(results[0].id, faculty=1, reason=name)
    wait_for(lambda: not follower.is_alive(), "the last event at the follower")
    events = list(client.events())
    assert followed == events
    exported = map(json.loads, run(running, "log", "export", "-o", "json").splitlines())
    assert [(event.seq, event.body) for event in events] == [(event["seq"], event["body"]) for event in exported]
    confirmations = Counter(event.body["transaction_id"] for event in events if event.type == "Confirmed")
    assert {confirmations[result.id] for result in results} == {1}
