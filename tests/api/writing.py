"""A small term and an API client with write access, for testing the routes that change data."""

from uuid import uuid4

import pytest

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import CloseRequest, DatesRequest, OpenRequest
from projections.rooms.domain.catalog import CLASSROOM, Room

ROOMS = (Room("A-1", CLASSROOM, "A", 30), Room("A-2", CLASSROOM, "A", 40), Room("A-3", CLASSROOM, "A", 60, ("pc",)))
EVERY_PRINCIPAL = ("operator:local", "faculty:1", "program:1/*", "program:2/*")
ART = {"faculty": 1, "program": "Art", "seats": 10, "hours": "Tu 8-10"}
RELEASE = "?release_missing=true"


class Writer:
    def __init__(self, api, term, token=None):
        self.api, self.term, self.token = api, term, token or api.token(*EVERY_PRINCIPAL)

    def call(self, method, path, body=None, *, status=200, token=None):
        reply = self.api.call(method, path, body, token=token or self.token)
        assert reply.status == status, reply.content
        return reply.json

    def path(self, name):
        """Return a request's path. Ids must be unique in the cluster, so they include the term."""
        return f"/faculties/1/requests/{self.term}-{name}"

    def request(self, name, *, status=200, token=None, **fields):
        body = {"program": "Art", "term": self.term, "hours": ["MO 08:00-10:00"]} | fields
        return self.call("PUT", self.path(name), body, status=status, token=token)

    def ask_as_requester(self, name, faculty=1):
        """Open the term to everyone, and return the id of a new pending request."""
        self.api.run("term", "rules", self.term, "--open-to", "everyone")
        request_id = f"{self.term}-{name}-{faculty}"
        body = {"program": "Talk", "term": self.term, "room": f"A-{faculty}", "dates": ["2026-09-03 18:00-19:00"]}
        token = self.api.token("requester")
        assert self.call("PUT", f"/faculties/{faculty}/requests/{request_id}", body, token=token)["status"] == "HELD"
        return request_id

    def correct(self, name, *, status=200, **fields):
        body = {"term": self.term, "reason": "repairs"} | fields
        return self.call("PUT", f"/corrections/{self.term}-{name}", body, status=status)

    def send_list(self, rows, query="", *, status=200, token=None, force=True):
        """By default the list is forced, because most changes make a few rows unlike their last version."""
        if force:
            query = f"{query}&force=true" if query else "?force=true"
        return self.call("PUT", f"/terms/{self.term}/sections{query}", {"sections": rows}, status=status, token=token)

    def last_seq(self):
        return self.api.cluster.active()["commit"]

    def events_after(self, seq):
        """Return the events after `seq` that the web process has already read, without waiting for more."""
        return self.api.get("/events", after=seq)["events"]


def open_term(api, term):
    opening = OpenRequest(str(uuid4()), term, ROOMS), DatesRequest(str(uuid4()), term, "2026-08-31", "2026-12-18")
    for request in opening:
        reply = Sender(api.cluster.config).send(request, OPERATOR)
        assert reply.receipt is not None, reply


@pytest.fixture
def writer(api, term):
    open_term(api, term)
    yield Writer(api, term)
    # The next test's term has the same dates, and would share these rooms
    Sender(api.cluster.config).send(CloseRequest(str(uuid4()), term, drops_meetings=True), OPERATOR)


def booked_classes(writer):
    bookings = writer.api.rows("allocations", "--term", writer.term)
    return sorted([booking["display_name"], *booking.get("also", ())] for booking in bookings)


def coordinator_token(api, faculty):
    return api.token(f"faculty:{faculty}", f"program:{faculty}/*")


def row(program, hours, seats=20, group="01", faculty=1, **extra_fields):
    return {"faculty": faculty, "program": program, "group": group, "seats": seats, "hours": hours, **extra_fields}
