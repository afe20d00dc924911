"""`aulario.connect(URL)` returns the values and raises the errors of the client for a directory."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import date
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest

import aulario
from aulario._library import remote
from tests.api.front_ends import WRONG_ARGUMENTS
from tests.api.writing import EVERY_PRINCIPAL
from tests.api.writing import writer as writer
from tests.process.running_cluster import WITHIN_S, wait_for

SETTINGS = {"TZ": "Europe/Madrid", "AULARIO_TIME_ZONE": "Europe/Madrid"}
MONDAYS = date(2026, 9, 7), date(2026, 9, 14)

pytestmark = pytest.mark.usefixtures("writer")


@pytest.fixture(scope="module")
def open_client(api):
    token = api.token(*EVERY_PRINCIPAL)

    def connect(kind, **options):
        return aulario.connect(api.url, token=token, **options) if kind == "url" else aulario.connect(api.directory)

    return connect


@pytest.fixture(scope="module")
def clients(open_client):
    with open_client("directory") as local, open_client("url") as remote_client:
        yield {"directory": local, "url": remote_client}


@pytest.fixture(params=["directory", "url"])
def kind(request):
    return request.param


@pytest.fixture
def client(clients, kind):
    return clients[kind]


def outcome(call, *arguments, **options):
    try:
        return call(*arguments, **options)
    except aulario.Error as error:
        return type(error), str(error), vars(error).get("code")


def section(number, **fields):
    return {"id": number, "faculty": 1, "program": f"Course {number}", "hours": "Mo 8-10", **fields}


def test_repeated_calls_and_reads_give_equal_values(clients, term):
    def call_both(method, *arguments, **options):
        first = outcome(getattr(clients["url"], method), *arguments, **options)
        assert first == outcome(getattr(clients["directory"], method), *arguments, **options)
        return first

    a, b, own = f"{term}-a", f"{term}-b", {"faculty": 1}
    art = {"term": term, "when": "Mo 8-10", **own}
    assert call_both("book", "Art", id=a, seats=20, details={"title": "Ñ"}, accounts=["a@b.edu"], **art).receipt
    assert call_both("book", "Art", id=f"{term}-c", classrooms=3, **art).status == "DENIED"
    assert call_both("book", "Art", id=a, **art)[2] == "CONFLICT"
    assert call_both("hold", "Art", id=b, **art).expires_at.tzinfo == ZoneInfo("Europe/Madrid")
    assert call_both("confirm", b, **own).status == "ACCEPTED"
    assert call_both("confirm", "unknown", **own)[0] is aulario.Refused
    assert call_both("change", a, seats=90, change_id="1", **own).over_capacity == ("A-1",)
    assert call_both("release", a, reason="ill", on=MONDAYS[0], change_id="2", **own).status == "CHANGED"
    assert call_both("release", a, reason="ill", on=date(2026, 9, 8), **own)[0] is aulario.InvalidArgument
    assert call_both("release", a, reason="ill", first=date(2020, 1, 1), **own)[2] == "BAD_FIELD"
    assert call_both("release", "unknown", reason="over", **own)[0] is aulario.Refused
    assert call_both("release", b, reason="over", **own).status == "RELEASED"
    assert call_both("bookings", room="attic")[0] is aulario.InvalidArgument
    booking, _ = call_both("bookings", term=term, include_ended=True)
    assert {(each.start.hour, each.start.tzinfo) for each in booking.meetings} == {(8, ZoneInfo("Europe/Madrid"))}
    assert len({each.start.utcoffset() for each in booking.meetings}) == 2
    assert call_both("meetings", a, **own) == booking.meetings
    events = list(clients["url"].events(after=booking.receipt))
    assert events[-1].type == "Released" and repr(events) == repr(
        list(clients["directory"].events(after=booking.receipt))
    )
    with pytest.raises(aulario.InvalidArgument, match=r"^at: .*open_log"):
        clients["url"].bookings(at=1)


def test_wrong_arguments_give_equal_errors(clients, term):
    for argument, value in WRONG_ARGUMENTS:
        if value != "Oct 14 10-12":  # a valid date in this term
            arguments = {"program": "A", "faculty": 1, "term": term, "when": "Fr 8-10", argument: value}
            local, over_http = (outcome(client.book, **arguments) for client in clients.values())
            assert local == over_http and local[0] is aulario.InvalidArgument


def test_meetings_at_each_event_are_those_of_a_replay(api, clients, term):
    client, own = clients["directory"], {"faculty": 1}
    first_seq = client.book("Art", id=term, term=term, when="Mo 8-10", **own).receipt.seq
    client.release(term, reason="ill", on=MONDAYS[0], **own)
    client.change(term, seats=50, first=MONDAYS[1], **own)
    api.run("term", "dates", term, "2026-08-31", "2026-11-20")
    last_seq = client.release(term, reason="over", **own).receipt.seq
    states = []
    for seq in range(first_seq - 2, last_seq + 1):
        replayed = client.bookings(term=term, at=seq, include_ended=True)
        states.append(replayed[0].meetings if replayed else ())
        assert [each.meetings(term, at=seq, **own) for each in clients.values()] == [states[-1]] * 2
    assert len(set(states)) == 5


def test_list_is_previewed_imported_and_updated(client, term):
    rows = [section(1, seats=50), section(2), section(3, hours="TBA"), section(4, seats=55)]
    preview = client.import_sections(term, iter(rows), plan=True)
    assert client.bookings(term=term) == [] and not any(each.receipt for each in preview.sections)
    result = client.import_sections(term, rows)
    assert [each.id for each in result.sections] == [1, 2, 3, 4]
    assert result.counts == preview.counts == {"ACCEPTED": 2, "UNCLEAR": 1, "DENIED": 1}
    booked = {each.transaction_id: (each.rooms, each.receipt) for each in result.sections if each.status == "ACCEPTED"}
    assert booked == {each.id: (each.rooms, each.receipt) for each in client.bookings(term=term)}

    update = client.import_sections(term, [section(2, seats=35)], release_missing=True, force=True)
    assert [(each.field, each.after) for each in update.sections[0].changes if each.field == "seats"] == [
        ("seats", "35")
    ]
    assert [each.released for each in update.missing] == [True]
    assert [(each.program, each.rooms) for each in client.bookings(term=term)] == [("Course 2", ("A-2",))]


@pytest.mark.parametrize(
    ("rows", "message"),
    [([], "^rows: "), ([section(1, sets=3)], "^rows: .*`sets`"), ([section(1, seats=float("nan"))], "^rows: ")],
)
def test_wrong_list_is_refused(client, term, rows, message):
    with pytest.raises(aulario.InvalidArgument, match=message):
        client.import_sections(term, rows, release_missing=True)
    with pytest.raises(aulario.InvalidArgument, match=r"^term: there is no term"):
        client.import_sections(f"{term}x", [section(1)])


def test_token_acts_only_for_its_principals(api, clients, term):
    held = clients["url"].hold("Art", faculty=1, term=term, when="Mo 8-10")
    booked = clients["url"].book("Art", faculty=1, term=term, when="Tu 8-10")
    with aulario.connect(api.url, token=api.token("program:1/*", "faculty:2")) as client:
        plan = {"planner": "plan_release", "read_seq": 0, "releases_booking": True}
        plan["arguments"] = {"id": booked.id, "faculty": 1, "reason": "over"}
        for call in (
            lambda: client.book("Art", faculty=2, term=term),
            lambda: client.book("Art", faculty=1, term=term, when="Mo 8-10", id=held.id),
            lambda: client.confirm(held.id, faculty=1),
            lambda: client.import_sections(term, [section(1, faculty=2)]),
            lambda: client._call("send_change", {"plan": plan}),
        ):
            assert outcome(call)[::2] == (aulario.Refused, "FORBIDDEN")
    assert [each.id for each in clients["url"].bookings(term=term)] == [booked.id]


def test_repeated_cancellation_never_releases_the_booking(api, client, term, monkeypatch):
    """The cancelled meeting has been restored and is now the only one, so a new plan would release the booking."""
    client.book("Art", faculty=1, term=term, when="Mo 8-10", id=term, first=MONDAYS[0], last=MONDAYS[1])
    call = client._channels.call

    def lose_reply(function, *arguments, is_write):
        result = call(function, *arguments, is_write=is_write)
        if is_write:
            raise aulario.Error("lost")
        return result

    with monkeypatch.context() as patch, pytest.raises(aulario.UnknownOutcome) as unknown:  # noqa: PT012
        patch.setattr(client._channels, "call", lose_reply)
        client.release(term, faculty=1, reason="ill", on=MONDAYS[0])
    api.run("change", term, "--restore", "--on", MONDAYS[0])
    client.release(term, faculty=1, reason="ill", on=MONDAYS[1])
    result = client.release(term, faculty=1, reason="ill", on=MONDAYS[0], change_id=unknown.value.change_id)
    assert result.status == "CHANGED"
    assert [each.start.date() for each in client.meetings(term, faculty=1)] == [MONDAYS[0]]


def test_position_of_another_log_is_refused(client, monkeypatch):
    monkeypatch.setattr(remote, "PAGE_EVENTS", 3)
    *_, previous, last = events = list(client.events())
    assert [event.seq for event in events] == list(range(1, last.seq + 1))
    assert list(client.events(after=previous)) == [last]
    assert list(client.events(after=aulario.Receipt(seq=last.seq, hash=last.hash))) == []
    for position in (last.seq + 1, replace(last, hash="0" * 64), replace(previous, hash="0" * 64)):
        for follow in (False, True):
            with pytest.raises(aulario.PositionNotInLog, match=r"^after: .*restored"):
                next(client.events(after=position, follow=follow))
    for argument, value in (("after", -1), ("after", "7"), ("types", ["Corected"]), ("types", "Corrected")):
        with pytest.raises(aulario.InvalidArgument, match=f"^{argument}: "):
            next(client.events(**{argument: value}))


def test_follower_gets_new_events_until_another_thread_closes_it(clients, open_client, kind, term, monkeypatch):
    monkeypatch.setattr(remote, "POLL_WAIT_S", 30)
    *_, last = clients["url"].events()
    seen = []
    with ThreadPoolExecutor(1) as pool, open_client(kind) as client:

        def listen():
            for event in client.events(after=last, follow=True, types=["Confirmed"]):
                seen.append(
                    (event.body["transaction_id"], len(client.meetings(event.body["transaction_id"], faculty=1)))
                )

        listening = pool.submit(listen)
        for count, day in enumerate(("Mo", "Tu", "We"), 1):
            clients["directory"].book("Art", faculty=1, term=term, when=f"{day} 8-10", weeks="2", id=f"{term}{day}")
            wait_for(lambda count=count: len(seen) >= count or listening.done(), "the new event")
        client.close()
        listening.result(20)  # before the long poll would end
    assert seen == [(f"{term}{day}", 1) for day in ("Mo", "Tu", "We")]


def test_channel_that_is_interrupted_between_calls_closes_its_socket(open_client):
    with open_client("url") as client:
        client.bookings()
        [channel] = client._channels._idle
        socket = channel._connection._socket
        channel.interrupt()
        with pytest.raises(aulario.Error):
            channel.call("bookings", {}, None, is_write=False)
    assert socket.fileno() == -1


def test_empty_poll_starts_no_process(clients):
    client = clients["directory"]
    *_, last = client.events()
    pid = client._channels._idle[-1]._process.pid

    def page_faults_of_children():
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[8]

    before = page_faults_of_children()
    assert [list(client.events(after=last)) for _ in range(3)] == [[]] * 3
    assert (client._channels._idle[-1]._process.pid, page_faults_of_children()) == (pid, before)


def test_child_that_is_forked_during_a_call_can_use_the_client(client, term):
    is_calling, may_continue = threading.Event(), threading.Event()

    def slow_rows():
        is_calling.set()
        may_continue.wait(WITHIN_S)
        yield section(1)

    with ThreadPoolExecutor(1) as pool:
        importing = pool.submit(client.import_sections, term, slow_rows())
        is_calling.wait(WITHIN_S)
        if (pid := os.fork()) == 0:
            try:
                client.book("Art", faculty=1, term=term, when="Fr 8-10")
                client.close()
            finally:
                os._exit(0)
        wait_for(lambda: os.waitpid(pid, os.WNOHANG)[0], "the child's end")
        may_continue.set()
        assert importing.result().counts == {"ACCEPTED": 1}
    assert [booking.program for booking in client.bookings(term=term)] == ["Art", "Course 1"]


def test_route_refuses_malformed_calls_and_ignores_unused_new_arguments(api, writer, term):
    book = {"id": term, "faculty": 1, "program": "Art", "term": term}
    for function, arguments, status in (
        ("explode", {}, 404),
        ("book", {"program": "Art"}, 422),
        ("book", book | {"colour": "red"}, 422),
        ("send_change", {"plan": "80"}, 422),
        ("book", book | {"colour": None}, 200),
    ):
        writer.call("PUT", f"/client/{function}", {"arguments": arguments}, status=status)
