"""The web interface sends the notices of a running cluster to a real SMTP server."""

import itertools
import threading
import time
from datetime import date
from types import SimpleNamespace

import pytest

from nodes.rooms import principals
from ops.web.mail import sender
from projections.rooms.commands import Answer
from projections.rooms.domain.attribution import PROXY, Attribution
from tests.mail_campus import ARTS, MAIL_SETTINGS, SCIENCE, MailCampus, write_configuration
from tests.mail_server import DROP, mail_server
from tests.process.running_cluster import metrics, wait_for
from tests.web.in_process import in_process_cluster
from tests.web.requesters import linked_requester
from tests.web.site import Site

MAILBOXES = f'faculties = {{1 = "{SCIENCE}", 2 = "{ARTS}"}}'


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    directory = tmp_path_factory.mktemp("mail") / "c"
    with mail_server() as server:
        write_configuration(directory, server.settings(*MAIL_SETTINGS, MAILBOXES))
        with in_process_cluster(directory) as cluster:
            campus = MailCampus(cluster)
            wait_for(campus.positions, "the first position")
            yield campus, server


@pytest.fixture
def campus(running):
    yield running[0]
    running[0].wait_until_finished()


@pytest.fixture
def server(running):
    server = running[1]
    server.messages, server.attempts, server.on_message = [], [], lambda: None
    return server


def wait_for_mail(server, address, count=1):
    wait_for(lambda: len(server.sent_to(address)) >= count, f"{count} messages to {address}")
    return server.sent_to(address)[count - 1]


def delay_mail(monkeypatch, days):
    """Make every notice seem older to the sender."""
    clock = SimpleNamespace(time=lambda: time.time() + days * 86_400, time_ns=time.time_ns, monotonic=time.monotonic)
    monkeypatch.setattr(sender, "time", clock)


def test_request_approval_and_closure_give_one_message_each(campus, server):
    campus.open_term("story", ("Ceiba", "Nogal"))
    pending_count = campus.metric("aulario_pending_requests")
    # Another machine's interface and a second process on this one must not repeat the messages.
    with campus.second_interface("b"), campus.second_interface("a"):
        transaction_id = campus.ask("Ana", "Ceiba", title="Cálculo, defensa")
        request = wait_for_mail(server, SCIENCE)
        assert campus.metric("aulario_pending_requests") == pending_count + 1
        campus.send(Answer(transaction_id, 1, True, Attribution("Luis", PROXY, role="faculty:1")), principals.web("a"))
        approval = wait_for_mail(server, "ana@example.edu")
        campus.close_room("Ceiba", "--move")
        closure = wait_for_mail(server, "ana@example.edu", 2)
        campus.wait_until_finished()

    assert [(message["To"], message["Subject"]) for message in server.messages] == [
        (SCIENCE, "Room request to answer: Cálculo, defensa"),
        ("ana@example.edu", "Room request approved: Cálculo, defensa"),
        (SCIENCE, "Room booking changed: Cálculo, defensa"),
        ("ana@example.edu", "Room booking changed: Cálculo, defensa"),
    ]
    assert "Where: Ceiba\nThe request was approved.\n" in approval.get_content()
    assert "Nogal instead of Ceiba.\n" in closure.get_content()
    assert len({message["Message-ID"] for message in server.messages}) == 4
    assert campus.metric("aulario_pending_requests") == pending_count
    site = Site(campus.cluster)
    for message, client in ((request, site.browse("/")), (closure, linked_requester(site, "Ana"))):
        [path] = [line.partition("example.edu")[2] for line in message.get_content().splitlines() if "https" in line]
        client.goto(path)
        assert "Cálculo, defensa" in client.text("h1")


def test_import_that_moves_500_bookings_gives_each_faculty_one_message(campus, server, tmp_path):
    campus.open_term("import", [f"{wing}{number}" for wing in "EW" for number in range(10)])
    file, names = tmp_path / "sections.csv", campus.cluster.config.faculty_names()

    def import_into(wing, *options):
        rows = ["faculty,course,students,schedule,room"]
        for number in range(500):
            day, hour, room = ("Mo", "Tu", "We", "Th", "Fr")[number % 5], 7 + number // 5 % 10, number // 50
            rows.append(f"{names[1 + number % 2]},Course {number},20,{day} {hour}:00-{hour}:50,{wing}{room}")
        file.write_text("\n".join(rows))
        campus.run("import", file, "--term", "import", "--keep-rooms", "--yes", *options)

    import_into("E")
    import_into("W")
    for address in (SCIENCE, ARTS):
        message = wait_for_mail(server, address)
        assert message["Subject"] == "250 room bookings changed"
        assert message.get_content().count(" instead of E") == 20
        assert "230 more bookings" in message.get_content()
    campus.wait_until_finished()
    assert len(server.messages) == 2


def test_refused_recipients_delay_nobody_else_and_are_counted(campus, server, monkeypatch):
    campus.open_term("refusals", ["Roble"])
    campus.ask_for_each(["busy", "dropped", "full", "josé", "unknown", "zoe"], "Roble")
    wait_for(lambda: sum(m.get_content().count("Requested by") for m in server.messages) == 6, "the requests")
    campus.wait_until_finished()
    before = {result: campus.count(result) for result in sender.RESULTS}
    server.attempts.clear()
    server.recipient_replies["busy@example.edu"].append("451 Try again later")
    server.recipient_replies["full@example.edu"] += ["452 Mailbox full"] * 1_000
    server.recipient_replies["unknown@example.edu"] += ["550 No such user"] * 2
    server.data_replies["dropped@example.edu"].append(DROP)

    campus.close_room("Roble")
    wait_for_mail(server, "zoe@example.edu")
    wait_for_mail(server, "busy@example.edu")
    delay_mail(monkeypatch, days=365)
    campus.wait_until_finished()

    attempts = [address.partition("@")[0] for address in server.attempts]
    assert [name for name in attempts if name != "busy"][:5] == ["dropped", "dropped", "full", "unknown", "zoe"]
    assert [attempts.count(name) for name in ("busy", "unknown", "zoe")] == [2, 1, 1]
    first, second = server.sent_to("dropped@example.edu")
    assert first["Message-ID"] == second["Message-ID"]
    counts = {result: campus.count(result) - before[result] for result in sender.RESULTS}
    assert counts == {"sent": 3, "refused": 1, "no_address": 1, "expired": 1}


def test_every_recipient_is_served_when_the_relay_defers_many(campus, server):
    campus.open_term("deferrals", ["Cedro"])
    addresses = [f"user{number:02}@example.edu" for number in range(25)]
    campus.ask_for_each(addresses, "Cedro")
    for address in addresses:
        server.recipient_replies[address].append("451 Try again later")
    campus.close_room("Cedro")
    wait_for_mail(server, addresses[-1])
    campus.wait_until_finished()
    assert [len(server.sent_to(address)) for address in addresses] == [1] * 25


def test_refusal_that_spares_the_recipient_keeps_the_notice_and_holds_up_no_others(campus, server):
    campus.open_term("policy", ["Arrayán"])
    server.data_replies[SCIENCE] += [f"554 5.7.1 <{SCIENCE}>: Access denied"] * 1_000
    campus.ask("Ana", "Arrayán", title="First")
    wait_for(lambda: server.attempts, "a refusal")
    campus.ask("Eva", "Arrayán", date(2026, 10, 15), title="Second")
    campus.close_room("Arrayán")
    wait_for_mail(server, "eva@example.edu")
    assert "554 5.7.1 <RECIPIENT>: Access denied" in campus.run("status", "-o", "json")
    assert campus.metric('rsm_job_failing{name="mail"}') == 1

    server.data_replies.clear()
    campus.wait_until_finished()
    assert "Room request to answer: First" in [message["Subject"] for message in server.sent_to(SCIENCE)]
    assert campus.metric('rsm_job_failing{name="mail"}') == 0


def test_relay_that_is_down_or_silent_delays_only_the_mail(campus, server):
    campus.open_term("outage", ["Samán"])
    errors, positions = campus.metric("aulario_mail_errors_total"), campus.positions()
    server.stop()
    try:
        campus.ask("Ana", "Samán")
        wait_for(lambda: campus.metric("aulario_mail_errors_total") >= errors + 2, "failed attempts")
        assert campus.metric("aulario_mail_oldest_unsent_seconds") > 1.5
        assert campus.positions() == positions
    finally:
        may_reply = threading.Event()
        server.on_message = lambda: may_reply.wait(60)
        server.start()
    wait_for_mail(server, SCIENCE)
    assert "Thesis defense" in Site(campus.cluster).browse("/solicitudes?periodo=outage").text()
    may_reply.set()
    campus.wait_until_finished()
    assert len(server.messages) == 1


def test_recovered_relay_ends_the_warning_of_the_interface_that_did_not_send(campus, server):
    campus.open_term("recovery", ["Abeto"])
    with campus.second_interface() as interface:

        def failing():
            name = 'rsm_job_failing{name="mail"}'
            return campus.metric(name), metrics(interface.http)[name]

        server.stop()
        try:
            campus.ask("Ana", "Abeto")
            wait_for(lambda: failing() == (1, 1), "a failure on both interfaces")
        finally:
            server.start()
        wait_for_mail(server, SCIENCE)
        wait_for(lambda: failing() == (0, 0), "the end of both warnings")


@pytest.mark.parametrize("reply", [f"530 5.7.0 <{SCIENCE}>: Sign in", f"450 4.2.0 <{SCIENCE.upper()}>: Sign in"])
def test_status_never_names_a_recipient(campus, server, reply):
    campus.open_term(f"private-{reply[:3]}", [f"Sauce{reply[:3]}"])
    server.recipient_replies[SCIENCE].append(reply)
    campus.ask("Ana", f"Sauce{reply[:3]}")
    wait_for_mail(server, SCIENCE)
    assert f"{reply[:9]} <RECIPIENT>: Sign in" in campus.run("status", "-o", "json")


def test_changes_without_a_pause_do_not_hold_up_the_mail(campus, server, monkeypatch):
    campus.open_term("steady", ["Guayacán"])
    campus.ask("Ana", "Guayacán")
    monkeypatch.setattr(sender, "PATIENCE", 2)

    names = (f"user{number}" for number in itertools.count())
    wait_for(lambda: campus.ask_and_withdraw(next(names), "Guayacán") or server.messages, "a message")


def test_delayed_notice_is_dropped_only_after_its_meeting(campus, server, monkeypatch):
    campus.open_term("expiry", ["Olmo"])
    expired = campus.count("expired")
    with monkeypatch.context() as patch:
        delay_mail(patch, days=365)
        campus.ask("Ana", "Olmo", title="Old")
        wait_for(lambda: campus.count("expired") == expired + 1, "an expired notice")
    with monkeypatch.context() as patch:
        delay_mail(patch, days=3)
        campus.ask("Ana", "Olmo", date(2026, 10, 15), title="New")
        assert wait_for_mail(server, SCIENCE)["Subject"].endswith("New")


def test_cluster_without_notices_logs_no_position(campus, server):
    campus.open_term("idle", ["Pino"])
    count = len(campus.positions())
    with campus.second_interface() as interface:
        campus.run("request", "Algebra", 1, 0, "--faculty", 1, "--term", "idle", "--when", "Mo 8-10")
        # A range whose only request is withdrawn has no message.
        campus.ask_and_withdraw("Ana", "Pino")
        wait_for(lambda: campus.metric("aulario_mail_oldest_unsent_seconds") > 0, "an open range")
        campus.wait_until_finished()
        assert metrics(interface.http)["aulario_mail_errors_total"] == 0
    assert (len(campus.positions()), server.messages) == (count, [])


def test_preview_of_a_break_says_whether_lecturers_are_notified(campus, server):
    campus.open_term("pause", ["Sauce"])
    page = Site(campus.cluster).browse("/periodos/fechas?periodo=pause", language="en")
    campus.cluster.set_time(f"{page.value('#desde')} 07:00")
    fields = {"pausa": "Strike", "inicio": page.value("#desde"), "fin": page.value("#hasta")}
    request = "request", "--faculty", 1, "--term", "pause"
    campus.run(*request, "Logic", 1, 0, "--when", "Mo 8-9")
    assert "the classes list no accounts" in page.post(page.url, fields | {"revisar": "1"}).text
    campus.run(*request, "Ethics", 1, 0, "--when", "Tu 8-9", "--account", "ines@example.edu")
    assert "are notified by email" in page.post(page.url, fields | {"revisar": "1"}).text
    page.post(page.url, fields)
    assert "Strike" in wait_for_mail(server, "ines@example.edu").get_content()
