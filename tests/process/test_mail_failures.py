"""Mail survives the death of the primary and of the sender, and a restored cluster sends none."""

from collections import defaultdict

import pytest

from nodes.replication.status_client import fetch_status
from ops.config.web_address import local_web_interface
from tests.mail_campus import MAIL_SETTINGS, SCIENCE, MailCampus, write_configuration
from tests.mail_server import mail_server
from tests.process.running_cluster import aulario, cluster, wait_for
from tests.web.site import Site

NOW = {"AULARIO_NOW": "2026-08-24 10:00"}
ADDRESSES = [f"user{number:02}@example.edu" for number in range(45)]


@pytest.fixture(autouse=True)
def current_date(monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", NOW["AULARIO_NOW"])


def reject_all_and_kill(campus, server, room, pid):
    """Cause one range with a message to each address, and kill a process when the 30th arrives."""
    campus.open_term(room, [room])
    campus.ask_for_each(ADDRESSES, room)
    server.messages = []
    server.on_message = lambda: len(server.messages) == 30 and campus.cluster.kill(pid)
    campus.close_room(room)
    wait_for(lambda: len(server.messages) >= 30, "the 30th message")


def message_ids_by_address(server):
    wait_for(lambda: server.sent_to(ADDRESSES[-1]), "the last message")
    ids = defaultdict(list)
    for message in server.messages:
        ids[message["To"]].append(message["Message-ID"])
    assert list(ids) == ADDRESSES
    return ids


def test_every_notice_arrives_when_the_primary_or_the_sender_dies(tmp_path):
    with mail_server() as server:
        write_configuration(tmp_path / "c", server.settings(*MAIL_SETTINGS))
        with cluster(tmp_path / "c", settings=NOW, pages=True) as running:
            campus = MailCampus(running)
            wait_for(campus.positions, "the first position")

            reject_all_and_kill(campus, server, "Ceiba", running.active()["pid"])
            assert {len(ids) for ids in message_ids_by_address(server).values()} == {1}
            campus.wait_until_finished()

            reject_all_and_kill(campus, server, "Nogal", fetch_status(local_web_interface(running.config).http)["pid"])
            with campus.second_interface():
                ids = message_ids_by_address(server)
                wait_for(lambda: campus.positions()[-1]["is_finished"], "the end of the range")
            repeated = [address for address in ids if len(ids[address]) > 1]
            assert 1 <= len(repeated) <= 20
            assert all(len(set(ids[address])) == 1 for address in repeated)
            assert campus.positions()[-1]["sender"] == "b"
            campus.run("audit", "check")


def test_nothing_is_sent_about_events_before_mail_is_turned_on_or_after_a_restore(tmp_path):
    original, backup, restored = tmp_path / "c", tmp_path / "backup", tmp_path / "restored"
    write_configuration(original, "")

    def check_that_only_new_events_are_sent(campus, server, room):
        cluster_id = campus.cluster.config.cluster_id
        wait_for(lambda: [each for each in campus.positions() if each["cluster_id"] == cluster_id], "a position")
        campus.open_term(room, [room])
        campus.ask("Ana", room, title=room)
        wait_for(lambda: server.messages, "a message")
        campus.wait_until_finished()
        assert [message["Subject"] for message in server.messages] == [f"Room request to answer: {room}"]
        server.messages.clear()

    with mail_server() as server:
        with cluster(original, settings=NOW) as running:
            campus = MailCampus(running)
            campus.open_term("before", ["Before"])
            campus.ask("Ana", "Before")
        with (original / "aulario.toml").open("a") as file:
            file.write(server.settings(*MAIL_SETTINGS, f'faculties.1 = "{SCIENCE}"'))
        with cluster(original, settings=NOW, pages=True) as running:
            campus = MailCampus(running)
            check_that_only_new_events_are_sent(campus, server, "Ceiba")
            server.stop()  # so that the backup has an unsent notice
            campus.ask("Eva", "Ceiba", "2026-10-15")
        campus.run("backup", backup)
        server.start()

        process = aulario("restore", backup, "--dir", restored)
        assert "enabled = true" in process.stdout, process.stderr
        with cluster(restored, settings=NOW, pages=True) as running:
            campus = MailCampus(running)
            Site(running).wait_until_ready()
            campus.open_term("rehearsal", ["Rehearsal"])
            campus.ask("Ana", "Rehearsal")
            assert running.config.cluster_id not in {each["cluster_id"] for each in campus.positions()}
        file = restored / "aulario.toml"
        file.write_text(file.read_text().replace("enabled = false", "enabled = true"))
        with cluster(restored, settings=NOW, pages=True) as running:
            check_that_only_new_events_are_sent(MailCampus(running), server, "Nogal")
