"""One table of calls, made through every front end. They must return the same results and log the same events.

The term has three classrooms, of 30, 40 and 60 seats, and the booking "a" has the first on Mondays from 8 to 10.
"""

from collections.abc import Callable, Mapping
from contextlib import ExitStack
from functools import cache
from typing import NamedTuple
from uuid import uuid4

import pytest

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import CloseRequest
from tests.api.front_ends import ADMIN, FRONT_ENDS, Commands, HttpApi, Pages, Python, RemotePython
from tests.api.writing import EVERY_PRINCIPAL, Writer, open_term

WHEN, MONDAY, TUESDAY = "MO 08:00-10:00", "2026-09-07", "2026-09-08"
MONDAYS = MONDAY, "2026-09-14"
BOOKED, HELD, CORRECTED = ("Reserved", "Confirmed"), ("Reserved",), ("Corrected",)
BOOKING_EVENTS = {*BOOKED, "Denied", "Rejected", "Corrected", "Released"}
VARYING = {"term", "semester", "transaction_id", "deadline", "attribution", "moment"}
"""The fields of an event that depend on the call's id, its time or its sender."""


class Row(NamedTuple):
    """Calls, their outcomes, and the types of the events that they log."""

    calls: Callable
    outcomes: str
    events: tuple[str, ...] = ()
    role: str = ADMIN
    without: tuple[type, ...] = ()
    """The front ends that cannot express the calls."""
    differences: Mapping[type, str] = {}
    """The outcomes of the front ends that were released with other ones."""
    other_events: tuple[type, ...] = ()
    """The front ends whose events have other values."""


def change_with_outdated_log(user):
    user.fall_behind()
    user.writer.correct("rival", amendments=[{"faculty_id": 1, "transaction_id": user.full_id("a"), "seats": 25}])
    return [user.change("a", seats=35)]


def repeat_change_after_another(user):
    first = {"seats": 35, "change_id": user.full_id("first")}
    return [user.change("a", **first), user.change("a", seats=50), user.change("a", **first)]


def undo_cancellation(user):
    user.release("a", on=MONDAY)
    return [user.week_of("a", MONDAY), user.undo(last_correction(user)), user.week_of("a", MONDAY)]


def undo_closure(user):
    user.writer.correct("closure", closes=["A-1"], move=True)
    return [user.undo(last_correction(user))]


def last_correction(user):
    events = user.writer.events_after(user.listed_row("a")["seq"])
    return max(event["seq"] for event in events if event["type"] == "Corrected")


ROWS = {
    # Ordinary calls
    "book": Row(lambda user: [user.book("b", when=WHEN, seats=35)], "ACCEPTED", BOOKED),
    "book a room that is taken": Row(
        lambda user: [user.book(name, when=WHEN, seats=50) for name in "bc"], "ACCEPTED DENIED", (*BOOKED, "Denied")
    ),
    "hold and accept": Row(
        lambda user: [user.hold("b", when=WHEN), user.answer("b", accept=True)],
        "HELD ACCEPTED",
        BOOKED,
        without=(Commands,),
    ),
    "change the seats": Row(lambda user: [user.change("a", seats=35)], "CHANGED", CORRECTED),
    "cancel one meeting": Row(
        lambda user: [user.release("a", on=MONDAY)],
        "CHANGED",
        CORRECTED,
        other_events=(Pages,),  # its form has its own reason
    ),
    "release": Row(lambda user: [user.release("a")], "RELEASED", ("Released",)),
    "close a room": Row(lambda user: [user.close_room("A-1")], "CHANGED", CORRECTED, without=(Python, RemotePython)),
    # One meeting. The pages have their own reasons.
    "move one meeting": Row(
        lambda user: [user.move_meeting("a", MONDAY, "A-1", "A-3"), *(user.week_of("a", day) for day in MONDAYS)],
        "CHANGED Mon08@A-3 Mon08@A-1",
        CORRECTED,
        without=(Python, RemotePython),
        other_events=(Pages,),
    ),
    "reschedule one meeting": Row(
        lambda user: [
            user.reschedule_meeting("a", MONDAY, TUESDAY, "14:00", "16:00"),
            *(user.week_of("a", day) for day in MONDAYS),
        ],
        "CHANGED Tue14@A-1 Mon08@A-1",
        CORRECTED,
        other_events=(Pages,),
    ),
    "cancel and restore one meeting": Row(
        lambda user: [
            user.release("a", on=MONDAY),
            user.week_of("a", MONDAY),
            user.restore_meeting("a", MONDAY),
            user.week_of("a", MONDAY),
        ],
        "CHANGED none CHANGED Mon08@A-1",
        CORRECTED * 2,
        without=(Python, RemotePython),
        other_events=(Pages,),
    ),
    "restore a meeting that takes place": Row(
        lambda user: [user.restore_meeting("a", MONDAY)], "INVALID", without=(Python, RemotePython)
    ),
    "amend the last day": Row(
        lambda user: [user.end_series("a", TUESDAY), *(user.week_of("a", day) for day in MONDAYS)],
        "CHANGED Mon08@A-1 none",
        CORRECTED,
        without=(Pages,),
    ),
    # Undo
    "a faculty undoes its cancellation": Row(
        undo_cancellation,
        "none CHANGED Mon08@A-1",
        CORRECTED * 2,
        role="faculty:1",
        without=(HttpApi, Python, RemotePython),
        other_events=(Pages,),
    ),
    "a faculty undoes a closure": Row(
        undo_closure, "FORBIDDEN", CORRECTED, role="faculty:1", without=(HttpApi, Python, RemotePython)
    ),
    # Retries
    "repeat a booking": Row(lambda user: [user.book("b", when=WHEN) for _ in "12"], "ACCEPTED ACCEPTED", BOOKED),
    "reuse an id for other seats": Row(lambda user: [user.book("a", when=WHEN, seats=35)], "CONFLICT"),
    "accept a rejected hold": Row(
        lambda user: [user.hold("b", when=WHEN), user.answer("b", accept=False), user.answer("b", accept=True)],
        "HELD REJECTED REJECTED",
        ("Reserved", "Rejected"),
        without=(Commands,),
    ),
    "repeat a change after another": Row(
        repeat_change_after_another, "CHANGED CHANGED CHANGED", CORRECTED * 2, without=(Pages,)
    ),
    "repeat a release": Row(
        lambda user: [user.release("a"), user.release("a")],
        "RELEASED RELEASED",
        ("Released",),
        differences={Pages: "RELEASED FORBIDDEN"},
    ),
    # Invalid input
    "book unreadable times": Row(lambda user: [user.book("b", when="someday")], "INVALID"),
    "book reversed days": Row(
        lambda user: [user.book("b", when=WHEN, first=TUESDAY, last=MONDAY)], "INVALID", without=(Pages,)
    ),
    "change one day and a range": Row(
        lambda user: [user.change("a", seats=35, on=MONDAY, last=TUESDAY)], "INVALID", without=(Pages,)
    ),
    "change nothing": Row(lambda user: [user.change("a")], "INVALID", without=(Pages,)),
    "cancel a day without a meeting": Row(lambda user: [user.release("a", on=TUESDAY)], "INVALID"),
    "cancel a meeting of an unknown booking": Row(
        lambda user: [user.release("z", on=MONDAY)], "INVALID", without=(Pages,)
    ),
    # Missing rights. A Python program cannot choose its role, so it lacks the faculty's key.
    "change another faculty's booking": Row(
        lambda user: [user.change("a", seats=35), user.release("a")],
        "FORBIDDEN FORBIDDEN",
        role="faculty:2",
        differences={Python: "NO_KEY NO_KEY"},
    ),
    "a faculty closes a room": Row(
        lambda user: [user.close_room("A-1")], "FORBIDDEN", role="faculty:1", without=(Python, RemotePython)
    ),
    # The one event is that of the other user.
    "change with an outdated log": Row(change_with_outdated_log, "OUTDATED", CORRECTED),
    # Differences of release 0.5.0 that programs may rely on
    "book with labs=1": Row(
        lambda user: [user.book("b", when="TU 08:00-10:00", labs=1), len(user.rooms_of("b"))],
        "ACCEPTED 1",
        BOOKED,
        differences={HttpApi: "ACCEPTED 2"},
        other_events=(HttpApi,),
    ),
    "repeat a booking after its release": Row(
        lambda user: [user.release("a"), user.book("a", when=WHEN, seats=20)],
        "RELEASED ACCEPTED",
        ("Released",),
        differences={HttpApi: "RELEASED RELEASED", Pages: "RELEASED RELEASED"},
    ),
    "cancel one meeting twice": Row(
        lambda user: [user.release("a", on=MONDAY), user.release("a", on=MONDAY)],
        "CHANGED INVALID",
        CORRECTED,
        differences={HttpApi: "CHANGED CHANGED"},
        other_events=(Pages,),
    ),
    # Differences of release 0.5.0 that are gone
    "hold for a new program": Row(
        lambda user: [user.hold("b", program=f"New {user.term}", when=WHEN)],
        "HELD",
        HELD,
        without=(Commands,),
        other_events=(Pages, HttpApi, RemotePython),  # each has another program
    ),
    "a faculty changes its own seats": Row(
        lambda user: [user.change("a", seats=35)], "CHANGED", CORRECTED, role="faculty:1"
    ),
    "an enrollment exceeds the room": Row(lambda user: [user.change("a", seats=90)], "OVER_CAPACITY", CORRECTED),
    "a position beyond the log's end": Row(
        lambda user: [user.read_events(user.writer.last_seq() + more) for more in (0, 1_000)],
        "READ INVALID",
        without=(Pages,),
    ),
}


@pytest.fixture(scope="module")
def open_front_end(api, tmp_path_factory):
    with ExitStack() as resources:
        yield cache(lambda front_end, role: front_end(api, role, tmp_path_factory.mktemp("user"), resources))


@pytest.fixture(scope="module")
def writer_token(api):
    return api.token(*EVERY_PRINCIPAL)


def run(front_end, row, directory, writer_token):
    """Make a row's calls in a new term. Return their outcomes, and the type and body of each event about a booking."""
    api, term = front_end.api, f"t-{uuid4().hex[:8]}"
    open_term(api, term)
    writer = Writer(api, term, writer_token)
    writer.request("a", seats=20)
    seq = writer.last_seq()
    try:
        with front_end.in_term(writer, directory) as user:
            outcomes = " ".join(map(str, row.calls(user)))
        api.wait_for_newest_event()
        events = [(event["type"], event["body"]) for event in writer.events_after(seq)]
        return outcomes, [(kind, body) for kind, body in events if kind in BOOKING_EVENTS]
    finally:  # the next term has the same dates, and would share these rooms
        Sender(api.cluster.config).send(CloseRequest(str(uuid4()), term, drops_meetings=True), OPERATOR)


def without_varying_fields(value):
    if isinstance(value, dict):
        return {name: without_varying_fields(each) for name, each in value.items() if name not in VARYING}
    return list(map(without_varying_fields, value)) if isinstance(value, list | tuple) else value


@pytest.mark.parametrize("name", ROWS)
def test_front_ends_agree(open_front_end, writer_token, tmp_path_factory, name):
    row, bodies = ROWS[name], {}
    for front_end in FRONT_ENDS:
        if front_end in row.without:
            continue
        outcomes, events = run(open_front_end(front_end, row.role), row, tmp_path_factory.mktemp("user"), writer_token)
        assert outcomes == row.differences.get(front_end, row.outcomes), front_end
        assert tuple(kind for kind, _ in events) == row.events, front_end
        if front_end not in row.other_events:
            bodies[front_end] = without_varying_fields(events)
    for front_end, events in bodies.items():
        assert events == next(iter(bodies.values())), front_end
