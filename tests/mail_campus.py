"""A running cluster that sends mail to a test's SMTP server, with a term that is open to requesters."""

from contextlib import contextmanager
from datetime import date, timedelta
from uuid import uuid4

from nodes.config.web_interfaces import WebInterfaceConfig
from nodes.replication.status_client import fetch_status
from nodes.rooms import principals
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import RulesRequest
from ops.config.web_address import local_web_interface
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.commands import Answer, Proposal, Reserve
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.requirements import Requirements
from tests.process.running_cluster import aulario, metrics, wait_for
from tests.unit.ops.command import json_lines
from tests.web.in_process import web_server

SCIENCE, ARTS = "science@example.edu", "arts@example.edu"
MAIL_SETTINGS = ('domain = "example.edu"', "quiet_ms = 1500", "takeover_ms = 2000")


def write_configuration(directory, mail_table):
    init = aulario("init", "--dir", directory, "--faculties", 2, "--base-port", find_free_base_port())
    assert init.returncode == 0, init.stderr
    with (directory / "aulario.toml").open("a") as file:
        file.write(mail_table)


class MailCampus:
    def __init__(self, cluster):
        self.cluster = cluster
        self.term = ""

    def run(self, *arguments):
        process = aulario(*arguments, "--dir", self.cluster.directory)
        assert process.returncode == 0, process.stdout + process.stderr
        return process.stdout

    def send(self, request, key=OPERATOR):
        return Sender(self.cluster.config).send(request, key)

    def open_term(self, term, rooms=("Ceiba", "Nogal")):
        """Open a term. Terms with overlapping dates share rooms by name, so each test needs other names."""
        self.term, file = term, self.cluster.directory / "test-rooms.csv"
        file.write_text("id,kind,building,seats\n" + "".join(f"{room},classroom,Main,40\n" for room in rooms))
        self.run("term", "open", term, "--rooms", file, "--yes")
        self.run("term", "dates", term, "2026-08-31", "2026-12-18")
        assert self.send(RulesRequest(str(uuid4()), term, "everyone")).receipt

    def ask(self, name, room, day=date(2026, 10, 14), title="Thesis defense"):
        """Send a requester's request as a web interface does, and return its id."""
        requirements = Requirements(dates=((str(day), 600, 720),))
        faculty = self.cluster.config.faculty(1).name
        request = Reserve(str(uuid4()), 1, faculty, 0, title, self.term, 1, 0, fit=requirements, planned=room)
        request = request._replace(by_name=True, attribution=Attribution(name, PROXY, role="requester"))
        assert isinstance(answer := self.send(request, principals.web("a")), Proposal), answer
        return request.transaction_id

    def ask_and_withdraw(self, name, room):
        answer = Answer(self.ask(name, room, date(2026, 12, 1)), 1, False, Attribution(name, PROXY, role="requester"))
        assert (result := self.send(answer, principals.web("a"))).code == "REJECTED", result

    def ask_for_each(self, names, room):
        for offset, name in enumerate(names):
            self.ask(name, room, date(2026, 10, 1) + timedelta(days=offset))

    def close_room(self, room, *options):
        self.run("room", "close", room, "--term", self.term, "--reason", "flood", *options)

    def positions(self):
        """Return the saved positions, oldest first."""
        events = json_lines(self.run("log", "export"))
        return [event["body"] for event in events if event["type"] == "MailPositionSaved"]

    def metric(self, name):
        return metrics(local_web_interface(self.cluster.config).http)[name]

    def count(self, result):
        return self.metric(f'aulario_mail_messages_total{{result="{result}"}}')

    def wait_until_finished(self):
        """Wait until the range that is being sent is saved as finished."""
        wait_for(lambda: self.metric("aulario_mail_oldest_unsent_seconds") == 0, "no unsent notice")

    @contextmanager
    def second_interface(self, name="b"):
        port = find_free_base_port(2)
        interface = WebInterfaceConfig(name, f"http://127.0.0.1:{port + 1}", port, None, is_required=True)
        with web_server(self.cluster.directory, self.cluster.config, interface):
            wait_for(lambda: (fetch_status(interface.http) or {}).get("ready"), "a ready interface")
            yield interface
