"""An application with bugs on request, and a primary that runs it."""

import msgpack

from es.limits import BATCH_ENTRIES_MAX
from es.machine import Accepted, Event, Refused, UnknownEvent
from tests.unit.es.replication.driver import Driver


class Notes:
    """Store event bodies. A command is a function that returns the decision; `timer` replaces `due`."""

    name, layout = "notes", 1

    def __init__(self):
        self.bodies = []
        self.timer = None

    def fresh(self):
        return type(self)()

    def decide(self, command, now_us):
        return command()

    def evolve(self, event, seq, ts_us):
        self.bodies.append((seq, event.body))
        if event.type == "Poison":
            raise KeyError(3)
        if event.type == "Unknown":
            raise UnknownEvent(event.type)
        if event.type == "Timer":
            self.timer = None

    def next_deadline(self):
        return None if self.timer is None else 1

    def due(self, now_us, events_max):
        return self.timer() if self.timer else ()

    def extend(self, by_us):
        pass

    def to_plain(self):
        return tuple(self.bodies)

    def restore(self, plain):
        self.bodies = list(plain)


def note(body=(), type_="Noted"):
    return Event(type_, 1, "client", "id", body)


def accept(*events, reports=-1):
    return lambda: Accepted(events, "done", reports)


def nested(depth):
    body = ()
    for _ in range(depth - 1):
        body = (body,)
    return body


def primary(machine=None):
    driver = Driver(machines=[machine or Notes()])
    driver.become_primary()
    return driver


def submit(driver, waiter, command):
    return driver.replica.submit(waiter, Notes.name, command, driver.now)


def notes_of(driver):
    return driver.replica.node.fold.machines[Notes.name]


CYCLE = []
CYCLE.append(CYCLE)
BAD_BODIES = {
    "dict": {"floor": 2},
    "empty dict": {},
    "float": 1.5,
    "nested float": (1, ((2, 0.0),)),
    "float in list": [[1.0]],
    "set": {1},
    "surrogate": "\ud800",
    "2**64": 2**64,
    "below int64": -(2**63) - 1,
    "object": object(),
    "extension": msgpack.ExtType(1, b"x"),
    "timestamp": msgpack.Timestamp(1),
    "long text": "x" * 1_100_000,
    "cycle": CYCLE,
    "deep": nested(510),
}
BUGS = {
    **{name: accept(note("first"), note(body)) for name, body in BAD_BODIES.items()},
    **{f"field with {name}": accept(note((1, body))) for name, body in BAD_BODIES.items()},
    "raises": lambda: {}[3],
    "asserts": lambda: (_ for _ in ()).throw(AssertionError()),
    "returns None": lambda: None,
    "returns events": lambda: [note()],
    "refuses with None": lambda: Refused(None),
    "no events": accept(),
    "events are None": lambda: Accepted(None, "done"),
    "event instead of list": lambda: Accepted(note(), "done"),
    "reports a missing event": accept(note(), reports=1),
    "short event": accept(("Noted", 1)),
    "bytes type": accept(note()._replace(type=b"Noted")),
    "text version": accept(note()._replace(version="1")),
    "bool version": accept(note()._replace(version=True)),
    "no actor": accept(note()._replace(actor=None)),
    "int request id": accept(note()._replace(request_id=7)),
    "too many events": accept(*[note()] * (BATCH_ENTRIES_MAX + 1)),
    "too large together": accept(*[note("x" * 400_000)] * 3),
    "evolve raises": accept(note("first"), note("half applied", "Poison")),
    "evolve does not know the event": accept(note((), "Unknown")),
}
