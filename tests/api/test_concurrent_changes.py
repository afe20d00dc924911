"""Someone changes a booking after a call, an import or a command has read it."""

import shlex
import subprocess
from pathlib import Path
from uuid import uuid4

import pytest

from nodes.rooms.clients.connection import PrimaryConnection
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import PlacementsRequest
from projections.rooms.commands import Amendment
from tests.api.writing import writer as writer
from tests.fork_server import command_prefix
from tests.process.running_cluster import aulario

SETTINGS = {"AULARIO_NOW": "2026-09-01"}
FIRST, SECOND = "2026-09-07", "2026-09-14"
ROW = {"faculty": 1, "program": "Art", "group": "01", "seats": 20, "hours": "Mo 8-10"}


@pytest.fixture
def overtake(api, writer, monkeypatch):
    """Return a function that has a booking amended just before the web server sends its next change."""
    ask, replies = PrimaryConnection.ask, []

    def schedule(transaction_id, **values):
        amendments = (Amendment(1, transaction_id, **values),)
        waiting = [PlacementsRequest(str(uuid4()), writer.term, "meanwhile", amendments=amendments)]

        def ask_late(connection, messages, within_us, **options):
            if waiting and hasattr(messages[0], "read_seq"):
                assert Sender(api.cluster.config).send(waiting.pop(), OPERATOR).receipt
                replies.extend(ask(connection, messages, within_us))
                return replies
            return ask(connection, messages, within_us, **options)

        monkeypatch.setattr(PrimaryConnection, "ask", ask_late)

    yield schedule
    assert [reply.code for reply in replies] == ["OVERTAKEN"]


def meeting_days(writer):
    days = []
    for day in (FIRST, "2026-09-08", SECOND):
        if writer.api.get("/day", term=writer.term, room="A-1", date=day)["classes"]:
            days.append(day)
    return days


def book_one_meeting(writer):
    writer.request("talk", **{"from": FIRST, "until": FIRST})
    return f"{writer.term}-talk"


def test_cancelling_the_only_meeting_does_not_release_the_series_that_it_became(writer, overtake):
    overtake(book_one_meeting(writer), last=SECOND)
    path = f"{writer.path('talk')}?on={FIRST}"
    assert "send the same request again" in writer.call("DELETE", path, status=503)["detail"]
    assert meeting_days(writer) == [FIRST, SECOND]
    writer.call("DELETE", path)
    assert meeting_days(writer) == [SECOND]


def test_overtaken_correction_is_repeated_and_then_refused_for_its_own_fault(writer, overtake):
    talk = book_one_meeting(writer)
    overtake(talk, seats=60)
    changes = [{"faculty_id": 1, "transaction_id": talk, "room": "A-1", "to": "A-2"}]
    writer.correct("move", changes=changes, status=503)
    assert writer.correct("move", changes=changes, status=409)["code"] == "OVERTAKEN"


def test_overtaken_import_is_planned_again(writer, overtake):
    [section] = writer.send_list([ROW])["sections"]
    overtake(section["transaction_id"], seats=60, needs=("pc",))
    [section] = writer.send_list([ROW | {"hours": "Tu 8-10"}])["sections"]
    assert (section["status"], section["rooms"]) == ("ACCEPTED", ["A-3"])


def test_overtaken_release_of_a_missing_row_is_planned_again(writer, overtake):
    _, missing = writer.send_list([ROW, ROW | {"program": "Law", "hours": "Tu 8-10"}])["sections"]
    overtake(missing["transaction_id"], seats=21)
    writer.send_list([ROW], "?release_missing=true")
    assert meeting_days(writer) == [FIRST, SECOND]


def test_undo_leaves_a_booking_that_changed_after_it_was_planned(writer, overtake):
    imported = writer.send_list([ROW])
    overtake(imported["sections"][0]["transaction_id"], seats=21)
    writer.call("DELETE", f"/imports/{imported['import_id']}")
    assert FIRST in meeting_days(writer)


@pytest.mark.parametrize(
    "command", [f"release ID --faculty 1 --on {FIRST}", "change ID --seats 9", "room move A-1 A-2 --term TERM"]
)
def test_command_says_what_changed_and_its_retry_keeps_the_position(api, writer, command, monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", SETTINGS["AULARIO_NOW"])
    talk, read_seq = book_one_meeting(writer), writer.last_seq()
    words = [
        *command.replace("ID", talk).replace("TERM", writer.term).split(),
        "--reason",
        "ill",
        "--dir",
        api.directory,
    ]
    api.run("change", talk, "--seats", 25)
    changed_seq = writer.last_seq()
    refused = aulario(*words, "--if-unchanged-since", read_seq)
    assert (refused.returncode, writer.last_seq()) == (1, changed_seq)
    assert f"event {changed_seq} changed" in refused.stdout and "25" in refused.stdout.partition("is now")[2]

    with Path("/dev/full").open("w") as full:  # a command that cannot print its result prints its retry
        attempt = subprocess.run(
            [*command_prefix(), *words], stdout=full, stderr=subprocess.PIPE, text=True, check=False
        )
    retry = attempt.stderr.partition("safe to retry: aulario")[2]
    assert f"--if-unchanged-since {changed_seq}" in retry and "--whole-term" not in retry, attempt.stderr
    assert (aulario(*shlex.split(retry)).returncode, writer.last_seq()) == (0, changed_seq + 1)
