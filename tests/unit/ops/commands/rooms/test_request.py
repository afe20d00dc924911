"""`aulario request`: result formatting, argument validation, and output without a reply."""

import json
import os
import shlex
import signal
import socket as tcp
import subprocess
import sys
from pathlib import Path
from typing import Any
from unicodedata import normalize

import pytest

from es.name_validation import TEXT_CHARS_MAX
from nodes.rooms.clients.program_client import NOT_LET_IN, NoAnswer
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import ProgramRequest, Receipt, Res
from ops.commands.rooms.bookings.request import _connection_advice, _result_lines
from ops.config.cluster_options import ClusterOptions
from ops.config.directory import config_in_force
from tests.unit.ops.command import REPOSITORY, aulario, json_lines
from tests.unit.ops.in_process_command import run
from tests.waiting import WITHIN_S

GRANTED = Res("t1", "ACCEPTED", None, None, ("C1", "C2"), ("L1",), (), Receipt(4, 19, "ab", 2))
RETRY_COMMAND = "aulario request --dir d --faculty 1 x 7 2 --transaction-id t1"


@pytest.mark.parametrize(("copies", "expected"), [(1, "1 copy"), (2, "2 copies")])
def test_result_is_formatted_as_lines(copies: int, expected: str) -> None:
    granted = GRANTED._replace(receipt=Receipt(4, 19, "ab", copies))
    assert list(_result_lines(granted, 11.7, RETRY_COMMAND, ())) == [
        "ACCEPTED in 11.7 ms",
        "transaction  t1",
        "classrooms   2: C1 C2",
        "labs         1: L1",
        f"receipt      epoch 4, seq 19, {expected}, hash ab",
    ]


def test_unknown_outcome_prints_the_retry_command() -> None:
    """In this case the faculty itself replied UNKNOWN."""
    unknown = Res("t1", "UNKNOWN", None, "no definite result within 10000 ms; retry with the same transaction id")
    first, second, *rest = _result_lines(unknown, 10_003.2, RETRY_COMMAND, ())
    assert (first, second) == (f"UNKNOWN in 10003.2 ms: {unknown.reason}", "transaction  t1")
    assert RETRY_COMMAND in rest[0]


def test_unauthorized_key_suggests_keys_list(cluster: Path) -> None:
    refusal = Res("t1", "UNAVAILABLE", NOT_LET_IN, "nothing was asked")
    *_, last = _connection_advice(config_in_force(cluster), 1, refusal, ClusterOptions(Path("d")))
    assert "aulario keys list --dir d" in last


@pytest.mark.slow
def test_result_is_printed_in_a_single_write(cluster: Path) -> None:
    """With O_DIRECT, each read from the pipe returns exactly one write."""
    reader, writer = os.pipe2(os.O_DIRECT)
    try:
        with UnansweredRequest(cluster, stdout=writer) as request:
            request.interrupt()
        assert len(os.read(reader, 65_536).splitlines()) == 4
    finally:
        os.close(reader)
        os.close(writer)


# --- before the faculty is asked


@pytest.mark.parametrize("name", ["PROGRAM", "--term", "--transaction-id"])
@pytest.mark.parametrize(
    "text",
    [
        "",
        " ",
        " 2025-2",
        "2025-2 ",
        "2025\u202e-2",
        "2025\n",
        "\x1b[2J",
        "a\u2028b",
        "a\u200bb",
        "a\u2029",
        "x" * (TEXT_CHARS_MAX + 1),
    ],
)
def test_blank_padded_unprintable_or_long_text_is_a_usage_error(
    cluster: Path, capsys: pytest.CaptureFixture[str], name: str, text: str
) -> None:
    program = text if name == "PROGRAM" else "Física"
    options = [] if name == "PROGRAM" else [name, text]
    code, stderr = run(["request", "--dir", str(cluster), "--faculty", "1", *options, "--", program, "7", "2"], capsys)
    assert code == 2
    assert f"Error: {name} must be 1 to 200 printable characters" in stderr


@pytest.mark.parametrize(
    ("name", "character_name"),
    [
        ("Caf\u00e9 \u2615\ufe0f", "U+FE0F VARIATION SELECTOR-16"),
        ("\U0001f9d1\u200d\U0001f3eb", "U+200D ZERO WIDTH JOINER"),
        ("\u3164", "U+3164 HANGUL FILLER"),
    ],
)
def test_invisible_character_is_reported_instead_of_stripped(
    cluster: Path, capsys: pytest.CaptureFixture[str], name: str, character_name: str
) -> None:
    code, stderr = run(["request", "--dir", str(cluster), "--faculty", "1", name, "7", "2"], capsys)
    assert code == 2
    assert f"without a space at either end ({character_name} is not printable), not {name!r}" in stderr


@pytest.mark.parametrize(
    ("counts", "argument_name"),
    [
        (("1001", "2"), "CLASSROOMS"),
        (("7", "1001"), "LABS"),
        (("-1", "2"), "CLASSROOMS"),
        (("0", "0"), "LABS"),
        (("7", "x"), "LABS"),
        (("7.5", "2"), "CLASSROOMS"),
    ],
)
def test_invalid_room_count_error_names_the_argument(
    cluster: Path, capsys: pytest.CaptureFixture[str], counts: tuple[str, str], argument_name: str
) -> None:
    code, stderr = run(["request", "--dir", str(cluster), "--faculty", "1", "--", "Física", *counts], capsys)
    assert code == 2
    assert argument_name in stderr.splitlines()[-1]


# --- no answer


def test_signals_interrupt_only_while_the_command_waits(cluster: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    blocked_signals: set[int] = set()

    def ask(*args: Any, **options: Any) -> NoAnswer:
        blocked_signals.update(signal.pthread_sigmask(signal.SIG_BLOCK, ()))
        return NoAnswer("t1", 1_500, 1)

    monkeypatch.setattr("nodes.rooms.clients.sender.ask", ask)
    Sender(config_in_force(cluster)).request_rooms(1, ProgramRequest("Física", 7, 2))
    assert blocked_signals >= {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}


@pytest.mark.slow
def test_request_is_reported_as_not_sent_when_the_faculty_is_down(cluster: Path) -> None:
    command = "request", "Física", 7, 2, "--faculty", 1, "--transaction-id", "mine", "--dir", cluster
    process = aulario(*command)
    assert (process.returncode, process.stdout.splitlines()[0].split(" in ")[0]) == (3, "UNAVAILABLE (NOT_REACHED)")
    assert f"faculty:1 at {config_in_force(cluster).faculty(1).endpoint}" in process.stdout
    assert "aulario faculty" not in process.stdout, "a faculty is of no use without the servers"
    for next_command in "up", "status":
        assert f"aulario {next_command} --dir {cluster}" in process.stdout
    [reply] = json_lines(aulario(*command, "-o", "json").stdout)
    assert (reply["status"], reply["code"], reply["transaction_id"]) == ("UNAVAILABLE", "NOT_REACHED", "mine")
    assert "again" not in reply


class UnansweredRequest:
    """A request to a faculty that accepts the connection but never replies."""

    def __init__(self, cluster: Path, *options: str, program: str = "Física", stdout: int = subprocess.PIPE) -> None:
        host, port = config_in_force(cluster).faculty(1).endpoint.removeprefix("tcp://").split(":")
        self._faculty = tcp.create_server((host, int(port)))
        self._command = subprocess.Popen(
            [
                sys.executable,
                "-m",
                "ops.cli",
                "request",
                "--dir",
                str(cluster),
                "--faculty",
                "1",
                program,
                "7",
                "2",
                *options,
            ],
            cwd=REPOSITORY,
            stdout=stdout,
            stderr=subprocess.PIPE,
            text=True,
        )

    def __enter__(self) -> UnansweredRequest:
        self._connection, _ = self._faculty.accept()
        return self

    def interrupt(self, number: int = signal.SIGINT) -> tuple[int, str, str]:
        """Send a signal, and return the exit status, stdout and stderr."""
        self._command.send_signal(number)
        out, err = self._command.communicate(timeout=WITHIN_S)
        return self._command.returncode, out, err

    def __exit__(self, *error: object) -> None:
        self._connection.close()
        self._faculty.close()
        self._command.kill()
        self._command.communicate()


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP], ids=["Ctrl-C", "SIGTERM", "SIGHUP"])
def test_interrupted_request_prints_its_id_and_the_retry_command(cluster: Path, number: int) -> None:
    with UnansweredRequest(cluster, "--term", "2025 2") as request:
        code, out, _ = request.interrupt(number)
    status, transaction, _, again = out.splitlines()
    transaction_id = transaction.removeprefix("transaction").strip()
    assert (code, status.split()[0], len(transaction_id)) == (130, "UNKNOWN", 36)
    assert shlex.split(again) == [
        "aulario",
        "request",
        "Física",
        "7",
        "2",
        "--dir",
        str(cluster),
        "--faculty",
        "1",
        "--transaction-id",
        transaction_id,
        "--term",
        "2025 2",
    ]


@pytest.mark.slow
def test_decomposed_unicode_arguments_are_normalized(cluster: Path) -> None:
    """Text that is typed or pasted on macOS may be in NFD."""
    names = "Biolog\u00eda", "matr\u00edcula", "Oto\u00f1o"
    program, transaction_id, term = (normalize("NFD", name) for name in names)
    options = "--transaction-id", transaction_id, "--term", term
    with UnansweredRequest(cluster, *options, "-o", "json", program=program) as request:
        _, out, _ = request.interrupt()
    reply = json.loads(out)
    assert reply["transaction_id"] == names[1]
    _, _, program, _, _, *_, transaction_id, _, term = shlex.split(reply["again"])
    assert (program, transaction_id, term) == names


@pytest.mark.slow
def test_interrupted_request_prints_a_json_result(cluster: Path) -> None:
    with UnansweredRequest(cluster, "-o", "json", "--transaction-id", "mine") as request:
        code, out, _ = request.interrupt()
    reply = json.loads(out)
    assert (code, reply["faculty_id"], reply["transaction_id"], reply["status"]) == (130, 1, "mine", "UNKNOWN")
    assert "--transaction-id mine --term " in reply["again"]
