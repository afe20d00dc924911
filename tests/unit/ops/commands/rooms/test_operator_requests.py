"""`aulario release`, `term` and `allocations` against a stopped cluster."""

import csv
import re
import shlex
import shutil
import signal
import socket as tcp
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from nodes.rooms import wire
from nodes.rooms.clients.program_client import NOT_LET_IN
from nodes.rooms.wire.messages import CloseRequest, Receipt, ReleaseRequest, Res, TermClosedReply
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.encoding import Encoding
from ops.commands.rooms import operator_requests as asking
from ops.commands.rooms.bookings import release as release_module
from ops.commands.rooms.terms import term_close
from ops.config.cluster_options import ClusterOptions
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from ops.text.room_ranges import abbreviate_room_ids
from projections.rooms.commands import Change, CloseTerm, Correct, Release
from projections.rooms.domain.catalog import Catalog, Room, default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import REPOSITORY, aulario, json_lines
from tests.unit.rooms.driver import Driver
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow

IMPATIENT = {"AULARIO_TIMING_ANSWER_MS": "1200"}
RECEIPT = Receipt(4, 19, "ab", 1)
RELEASE, CLOSE = ReleaseRequest("t1", 3, "gotera"), CloseRequest("q1", "2025-2")
REPLY_OPTIONS = asking.ReplyOptions("again", ClusterOptions(Path("d")), "table")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a stopped cluster whose server b lags behind.

    2025-2 is closed. In 2026-1, t3 is confirmed, t4 is released and t5 is held.
    """
    directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", directory, "--base-port", find_free_base_port()).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate("t1", 7, 2)
    driver.do(CloseTerm("2025-2", "operator:ana", drops_meetings=True))
    driver.allocate("t3", 3, 61, term="2026-1")
    driver.allocate("t4", 1, 0, term="2026-1", faculty_id=2)
    behind = len(driver.batches)
    driver.do(Release("t4", 2, "operator:ana", "the roof leaks"))
    driver.reserve("t5", 1, 0, term="2026-1")
    for name, batches in (("a", driver.batches), ("b", driver.batches[:behind])):
        log = LmdbLog.open(directory / f"server-{name}")
        log.write(LogWrite(batches, commit_seq=batches[-1].last_seq))
        log.close()
    return directory


@pytest.fixture
def cluster_copy(cluster: Path, tmp_path: Path) -> Path:
    """Return a copy of the cluster that a test may damage."""
    return Path(shutil.copytree(cluster, tmp_path / "own"))


def ids(*options: object) -> list[str]:
    process = aulario("allocations", *options, "-o", "json")  # type: ignore[arg-type]
    assert process.returncode == 0, process.stderr
    return [row["transaction_id"] for row in json_lines(process.stdout)]


def test_allocations_come_from_the_longest_log(cluster: Path) -> None:
    at = ("--dir", cluster)
    assert ids(*at) == ["t3"]
    assert ids(cluster / "server-b") == ["t3", "t4"], "server b lacks the release"
    assert ids(*at, "--all") == ["t1", "t3", "t4"]
    assert ids(*at, "--all", "--room", "B01-C01", "--term", "2026-1") == ["t3"]
    assert ids(*at, "--all", "--faculty", 2, "--program", 1) == ["t4"]
    assert ids(*at, "--all", "--program", 99) == []
    assert ids(*at, "--all", "--program", "SISTEMAS") == ["t1", "t3", "t4"]


def test_allocations_agree_in_csv_json_and_table(cluster: Path) -> None:
    [row] = csv.DictReader(aulario("allocations", "--dir", cluster, "-o", "csv").stdout.splitlines())
    [line] = json_lines(aulario("allocations", "--dir", cluster, "-o", "json").stdout)
    assert row["labs"].split() == line["labs"] and row["seq"] == str(line["seq"])
    table = aulario("allocations", "--dir", cluster, "--all").stdout
    assert "the roof leaks" in table
    assert "B01-C01\N{EN DASH}B01-C07" in table


def test_program_requested_under_another_name_shows_both_names(cluster: Path, tmp_path: Path) -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate("t1", 1, 0)
    driver.allocate("t2", 1, 0, program="Física")
    reserved_seq = driver.batches[-1].last_seq - 1
    log = LmdbLog.create(tmp_path, NodeIdentity("c", "a", "i"))
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    first, second = json_lines(aulario("allocations", tmp_path, "-o", "json").stdout)
    assert ("asked_as" in first, second["program"], second["asked_as"]) == (False, "Sistemas", "Física")
    rows = csv.DictReader(aulario("allocations", tmp_path, "-o", "csv").stdout.splitlines())
    assert [(row["program"], row["asked_as"]) for row in rows] == [("Sistemas", ""), ("Sistemas", "Física")]
    table = aulario("allocations", tmp_path).stdout
    assert re.search(r"1 Sistemas +- +t1 ", table) and re.search(r"1 Sistemas +Física +t2 ", table)
    assert "asked as" not in aulario("allocations", "--dir", cluster).stdout
    assert "program Sistemas asked as Física" in aulario("log", "show", tmp_path, reserved_seq, "-o", "table").stdout


def test_consecutive_rooms_are_shortened_to_ranges() -> None:
    assert abbreviate_room_ids([]) is None
    assert abbreviate_room_ids(["Oak Hall", "Elm"]) == "Oak Hall, Elm"
    assert abbreviate_room_ids(["Hall, north", "Elm"]) == "Hall, north; Elm"
    assert abbreviate_room_ids(["A9", "A10", "A11", "B1", "B2", "Aula", "Aula", "C08", "C09", "C10", "C12"]) == (
        "A9\N{EN DASH}A11, B1, B2, Aula, Aula, C08\N{EN DASH}C10, C12"
    )


def test_room_names_with_spaces_are_separated_by_semicolons(tmp_path: Path) -> None:
    rooms = [Room(name, "classroom", "Main", 40) for name in ("Lab", "Lab 1", "Lab 2", "Lab 3", "Room 1")]
    driver = Driver(RoomsMachine(Catalog.of(rooms)))
    driver.begin_epoch()
    driver.allocate("t1", 5, 0)
    driver.do(Correct("c1", "2025-2", "operator:ana", "flood", changes=(Change(1, "t1", "Lab 2", ""),)))
    log = LmdbLog.create(tmp_path, NodeIdentity("c", "a", "i"))
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    [row] = csv.DictReader(aulario("allocations", tmp_path, "-o", "csv").stdout.splitlines())
    assert row["classrooms"] == "Lab; Lab 1; Lab 3; Room 1"
    assert "  Lab; Lab 1; Lab 3; Room 1  " in aulario("allocations", tmp_path).stdout
    assert "Lab, Lab 1\N{EN DASH}Lab 3, Room 1" in aulario("explain", "t1", tmp_path).stdout
    assert "Lab 2 given back" in aulario("log", "tail", tmp_path).stdout


def test_term_list_shows_allocated_and_total_rooms(cluster: Path) -> None:
    closed, opened = json_lines(aulario("term", "list", "--dir", cluster, "-o", "json").stdout)
    assert (closed["term"], closed["state"], closed["closed_by"]) == ("2025-2", "closed", "operator:ana")
    assert (closed["allocations"], closed["classrooms"], closed["labs"]) == (1, 7, 2)
    assert (opened["term"], opened["state"], opened["closed"]) == ("2026-1", "open", None)
    assert (opened["allocations"], opened["classrooms"], opened["labs"]) == (1, 4, 60)
    assert (opened["classrooms_total"], opened["labs_total"]) == (380, 60)
    assert "4 of 380" in aulario("term", "list", "--dir", cluster).stdout


def test_unknown_term_or_room_is_a_usage_error(cluster: Path) -> None:
    for options, message in (
        (("--term", "2025-3"), "there is no term 2025-3; up to this point the log has: 2025-2, 2026-1"),
        (("--room", "B01-L99"), "there is no room B01-L99 in any term up to this point"),
    ):
        process = aulario("allocations", "--dir", cluster, *options)
        assert (process.returncode, process.stdout) == (2, "")
        assert process.stderr.endswith(f"Error: {message}\n")


def test_filters_accept_decomposed_unicode(tmp_path: Path) -> None:
    driver = Driver(RoomsMachine(Catalog.of([Room("Biolog\u00eda", "classroom", "B01", 20)])))
    driver.begin_epoch()
    driver.allocate("t1", 1, 0, term="Oto\u00f1o")
    log = LmdbLog.create(tmp_path, NodeIdentity("c", "a", "i"))
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    assert ids(tmp_path, "--term", "Oton\u0303o", "--room", "Biologi\u0301a") == ["t1"]


def test_decomposed_unicode_arguments_are_normalized() -> None:
    arguments = ["matri\u0301cula", "--faculty", "1", "--reason", "gotera en Biologi\u0301a"]
    params = release_module.release.make_context("release", arguments).params
    assert (params["transaction"], params["reason"]) == ("matr\u00edcula", "gotera en Biolog\u00eda")
    assert term_close.close.make_context("close", ["Oton\u0303o"]).params["name"] == "Oto\u00f1o"


def test_missing_logs_are_reported(cluster_copy: Path) -> None:
    for name in "ab":
        (cluster_copy / f"server-{name}" / "data.mdb").unlink()
    process = aulario("allocations", "--dir", cluster_copy)
    assert (process.returncode, process.stderr.count("\n")) == (3, 1)
    assert "no log of this cluster is on this machine" in process.stderr


def test_damaged_log_is_an_integrity_error_that_suggests_the_intact_log(cluster_copy: Path) -> None:
    with (cluster_copy / "server-a" / "data.mdb").open("r+b") as data:
        data.truncate(4096 * 3)
    process = aulario("allocations", "--dir", cluster_copy)
    assert (process.returncode, process.stderr.count("\n")) == (4, 1)
    assert str(cluster_copy / "server-b") in process.stderr
    assert ids(cluster_copy / "server-b") == ["t3", "t4"]


def test_note_names_the_log_that_was_read_and_its_last_seq(cluster_copy: Path) -> None:
    note_pattern = re.compile(r"from the log in (\S+), up to seq (\d+), [\d-]+ [\d:]+ UTC(.*)\n")

    def note(*arguments: object) -> tuple[str, int, str]:
        process = aulario("allocations", *arguments)  # type: ignore[arg-type]
        match = note_pattern.fullmatch(process.stderr)
        assert match is not None, process.stderr
        return match[1], int(match[2]), match[3]

    directory, newest_seq, suffix = note("--dir", cluster_copy)
    assert (directory, suffix) == (str(cluster_copy / "server-a"), "")
    directory, behind, suffix = note(cluster_copy / "server-b")
    assert (directory, suffix) == (str(cluster_copy / "server-b"), "; a server's log on another machine may go further")
    assert behind < newest_seq
    shutil.rmtree(cluster_copy / "server-a")
    warning, source = aulario("allocations", "--dir", cluster_copy).stderr.splitlines(keepends=True)
    assert warning.startswith("warning: the log on this machine may be outdated")
    assert note_pattern.fullmatch(source).groups() == (str(cluster_copy / "server-b"), str(behind), "")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("release", "t1", "--faculty", 1, "--reason", " "), "--reason must be 1 to 200 printable characters"),
        (("release", "t1", "--faculty", 1, "--reason", "two\nlines"), "(U+000A is not printable), not 'two\\nlines'"),
        (("release", "t1", "--faculty", 1, "--reason", "x" * 201), "--reason must be 1 to 200 printable characters"),
        (("release", "", "--faculty", 1, "--reason", "x"), "TRANSACTION must be text of 1 to 200 characters"),
        (("release", "t" * 201, "--faculty", 1, "--reason", "x"), "TRANSACTION must be text of 1 to 200 characters"),
        (("release", "t1", "--faculty", 1, "--reason", "x", "--as", "auditor:local"), "accept requests only from"),
        (("term", "close", ""), "TERM must be text of 1 to 200 characters"),
        (("term", "close", "x" * 201), "TERM must be text of 1 to 200 characters"),
        (("term", "close", "2025-2", "--as", "somebody"), "is not a principal"),
    ],
)
def test_invalid_arguments_are_usage_errors(cluster: Path, arguments: tuple[str, ...], message: str) -> None:
    process = aulario(*arguments, "--dir", cluster)
    assert (process.returncode, process.stdout) == (2, "")
    assert message in process.stderr


@pytest.mark.parametrize(
    ("request_", "answer", "code", "first_line"),
    [
        (
            RELEASE,
            Res("t1", "CANCELED", "RELEASED", "given back", receipt=RECEIPT),
            0,
            "CANCELED (RELEASED) in 1.5 ms: given back",
        ),
        (RELEASE, Res("t1", "INVALID", "FORBIDDEN", "no"), 1, "INVALID (FORBIDDEN) in 1.5 ms: no"),
        (RELEASE, Res("t1", "UNAVAILABLE", "BUSY", "later"), 3, "UNAVAILABLE (BUSY) in 1.5 ms: later"),
        (CLOSE, TermClosedReply("q1", "2025-2", 7, 2, 1, RECEIPT), 0, "CLOSED in 1.5 ms: term 2025-2"),
        (CLOSE, Res("q1", "INVALID", "UNKNOWN_TERM", "no"), 1, "INVALID (UNKNOWN_TERM) in 1.5 ms: no"),
    ],
)
def test_reply_is_formatted_and_mapped_to_an_exit_status(
    request_: ReleaseRequest | CloseRequest, answer: Res | TermClosedReply, code: int, first_line: str
) -> None:
    lines = list(asking._reply_lines(request_, answer, REPLY_OPTIONS, 1.5))
    assert lines[0] == first_line
    assert asking._exit_code(answer) == code
    assert (lines[-1] == "receipt      epoch 4, seq 19, 1 copy, hash ab") == (code == 0)
    if isinstance(answer, TermClosedReply):
        assert lines[1] == "ended        7 classrooms and 2 labs that were confirmed, and 1 proposal that held rooms"


def test_unauthorized_key_suggests_keys_list() -> None:
    refused = Res("t1", "UNAVAILABLE", NOT_LET_IN, "nothing was asked")
    first, _, *_, last = asking._reply_lines(RELEASE, refused, REPLY_OPTIONS, 2_054.0)
    assert first == "UNAVAILABLE (NOT_LET_IN) in 2054.0 ms: nothing was asked"
    assert last.strip() == "aulario keys list --dir d"
    assert asking._exit_code(refused) == 3
    assert "again" not in asking._reply_json_fields(RELEASE, refused, REPLY_OPTIONS.retry_command), (
        "that would be refused, too"
    )


def test_retry_command_of_a_release_is_quoted_for_a_shell(cluster: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    drafts = []
    monkeypatch.setattr(release_module, "submit_correction", lambda draft, _: drafts.append(draft))
    release_module.release.main(["t3", "--faculty=1", "--reason=it's over", f"--dir={cluster}"], standalone_mode=False)
    assert drafts[0].retry_command == f"""aulario release t3 --faculty 1 --reason 'it'"'"'s over' --dir {cluster}"""


def test_without_an_answer_the_command_to_repeat_is_printed() -> None:
    request = ReleaseRequest("t3", 1, "it's over")
    again = "aulario release t3 --faculty 1 --reason over --dir d"
    unknown = Res("t3", "UNKNOWN", None, "no server that leads answered operator:local")
    options = REPLY_OPTIONS._replace(retry_command=again)
    lines = [*asking._reply_lines(request, unknown, options, 9.0)]
    assert (lines[0].startswith("UNKNOWN in "), lines[-1].splitlines()[-1].strip()) == (True, again)
    fields = asking._reply_json_fields(request, unknown, again)
    assert (fields["status"], fields["transaction_id"], fields["faculty_id"]) == ("UNKNOWN", "t3", 1)
    assert fields["again"] == again
    assert asking._exit_code(unknown) == 3


def test_request_is_reported_as_not_sent_when_no_server_runs(cluster: Path) -> None:
    release = ("release", "t3", "--faculty", 1, "--reason", "it's over", "--dir", cluster)
    process = aulario(*release, environ=IMPATIENT)
    assert (process.returncode, process.stdout.splitlines()[0].split(" in ")[0]) == (3, "UNAVAILABLE (NOT_REACHED)")
    assert "the request was not sent" in process.stdout
    assert f"aulario up --dir {cluster}" in process.stdout
    assert f"aulario keys list --dir {cluster}" in process.stdout
    process = aulario(*release, "-o", "json", environ=IMPATIENT)
    [reply] = json_lines(process.stdout)
    assert (process.returncode, reply["status"], reply["transaction_id"], reply["faculty_id"]) == (
        3,
        "UNAVAILABLE",
        "t3",
        1,
    )
    assert "again" not in reply


def test_room_release_uses_the_term_of_its_transaction(cluster: Path) -> None:
    """The transaction is in 2026-1, while the configured term is 2025-2."""
    release = ("release", "t3", "--faculty", 1, "--room", "B01-C01", "--reason", "canceled", "-o", "json")
    [reply] = json_lines(aulario(*release, "--dir", cluster).stdout)
    assert (reply["code"], reply["semester"]) == ("NOT_REACHED", "2026-1")


@contextmanager
def unanswered_command(cluster: Path, *command: object) -> Iterator[subprocess.Popen[str]]:
    """Start a command against a server that accepts the connection but never replies."""
    host, port = config_in_force(cluster).server("a").requests.removeprefix("tcp://").split(":")
    arguments = [sys.executable, "-m", "ops.cli", *map(str, command), "--dir", str(cluster)]
    with tcp.create_server((host, int(port))) as server:
        process = subprocess.Popen(arguments, cwd=REPOSITORY, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        try:
            connection, _ = server.accept()
            with connection:
                yield process
        finally:
            process.kill()
            process.communicate()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP], ids=["Ctrl-C", "SIGTERM", "SIGHUP"])
@pytest.mark.parametrize(
    "command",
    [("release", "t3", "--faculty", "1", "--reason", "it's over"), ("term", "close", "2026-1", "--yes")],
    ids=["release", "close"],
)
def test_an_interrupted_command_prints_how_to_repeat_it(cluster: Path, command: tuple[str, ...], number: int) -> None:
    with unanswered_command(cluster, *command, "--as", "faculty:1") as process:
        process.send_signal(number)
        out, err = process.communicate(timeout=WITHIN_S)
    first, *_, again = out.splitlines()
    assert (process.returncode, first.split()[0], err) == (130, "UNKNOWN", "")
    assert shlex.split(again) == ["aulario", *command, "--dir", str(cluster), "--as", "faculty:1"]


def test_interrupted_term_close_prints_a_json_result(cluster: Path) -> None:
    with unanswered_command(cluster, "term", "close", "2026-1", "--yes", "-o", "json") as process:
        process.send_signal(signal.SIGINT)
        out, _ = process.communicate(timeout=WITHIN_S)
    [reply] = json_lines(out)
    assert (process.returncode, reply["tipo"], reply["status"], reply["semester"]) == (130, "RES", "UNKNOWN", "2026-1")
    assert reply["again"] == f"aulario term close 2026-1 --yes --dir {cluster}"


def close_term_on_fake_server(cluster: Path, term: str) -> subprocess.CompletedProcess[str]:
    """Run `aulario term close` against an unauthenticated fake server that reports success."""
    context = sockets.context()
    router = sockets.bind_request_router(context, config_in_force(cluster).server("a").requests, OPEN)

    def answer() -> None:
        assert router.poll(60_000)
        route, _, payload = router.recv_multipart()
        [close] = wire.decode_requests(payload).messages
        assert isinstance(close, CloseRequest)
        closed = TermClosedReply(close.transaction_id, close.term, 7, 2, 1, RECEIPT)
        router.send_multipart([route, b"", wire.encode(closed, Encoding.MSGPACK)])

    server = threading.Thread(target=answer)
    server.start()
    try:
        return aulario(
            "term", "close", term, "--yes", "--dir", cluster, "-o", "json", environ={"AULARIO_SECURITY": "none"}
        )
    finally:
        server.join()
        router.close()
        context.term()


def test_closing_the_current_term_prints_a_note(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path, "--base-port", find_free_base_port()).returncode == 0
    term = config_in_force(tmp_path).term
    process = close_term_on_fake_server(tmp_path, term)
    [reply] = json_lines(process.stdout)
    assert (process.returncode, reply["tipo"], reply["semester"]) == (0, "CER", term)
    assert process.stderr.splitlines()[-1] == (
        f"note: {term} is the current term: requests that name no term default to it and will now be refused; "
        "see aulario term use"
    )
    process = close_term_on_fake_server(tmp_path, f"{term}-other")
    assert (process.returncode, "note" in process.stderr) == (0, False), process.stderr
