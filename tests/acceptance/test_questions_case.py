"""Confirmation prompts of `aulario request` and `aulario term`, on a running cluster."""

import json
import os
import subprocess
from pathlib import Path

from tests.fork_server import command_prefix
from tests.process.running_cluster import REPOSITORY, RunningCluster, aulario, environ, wait_for
from tests.waiting import WITHIN_S


def at_terminal(answers: str, *arguments: object) -> subprocess.CompletedProcess[str]:
    """Run a command in a pseudo-terminal with `answers` as the typed input."""
    keyboard, terminal = os.openpty()
    try:
        os.write(keyboard, answers.encode())
        return subprocess.run(
            [*command_prefix(), *map(str, arguments)],
            cwd=REPOSITORY,
            env=environ(),
            stdin=terminal,
            capture_output=True,
            text=True,
            check=False,
            timeout=WITHIN_S,
        )
    finally:
        os.close(keyboard)
        os.close(terminal)


def test_similar_program_name_prompts_in_a_terminal_and_warns_in_a_script(running: RunningCluster, term: str) -> None:
    def arguments(program: str, *extra_options: object) -> tuple[object, ...]:
        options = "--faculty", 1, "--dir", running.directory, "--term", term
        return "request", program, 1, 0, *options, "-o", "json", *extra_options

    assert aulario(*arguments("Ingeniería Naval")).returncode == 0
    interactive_result = at_terminal("y\nn\n", *arguments("ingenieria naval"))
    assert "the existing program Ingeniería Naval has a name similar" in interactive_result.stderr
    assert "the program already has an identical request in this term" in interactive_result.stderr
    assert (interactive_result.returncode, json.loads(interactive_result.stdout)["code"]) == (1, "REPEATED")
    script_result = aulario(*arguments("INGENIERÍA NAVAL"))
    assert (script_result.returncode, "note: the existing program Ingeniería Naval" in script_result.stderr) == (
        0,
        True,
    )
    new_program_result = aulario(*arguments("Ingeniería  naval", "--new"))
    assert (new_program_result.returncode, new_program_result.stderr) == (0, "")


def test_review_shows_the_rooms_and_asks_before_accepting(running: RunningCluster, term: str) -> None:
    program = "Astronomía"  # no other test on the shared cluster may use it
    arguments = "request", program, 2, 0, "--faculty", 2, "--dir", running.directory, "--term", term, "-o", "json"
    declined = at_terminal("n\n", *arguments, "--review", "--new")
    assert "classrooms   2: " in declined.stderr
    assert (declined.returncode, json.loads(declined.stdout)["code"]) == (1, "REJECTED")
    accepted = at_terminal("y\n", *arguments, "--review", "--new")
    assert (accepted.returncode, json.loads(accepted.stdout)["status"]) == (0, "ACCEPTED")
    unanswered = at_terminal("\x04", *arguments, "--review", "--new")  # Ctrl-D aborts the question as Ctrl-C does
    assert (unanswered.returncode, "Nothing was booked" in unanswered.stderr) == (130, True)
    assert aulario(*arguments, "--review").returncode == 2, "no terminal to confirm in"


def test_review_of_weekly_hours_does_not_blame_an_older_server(running: RunningCluster, term: str) -> None:
    arguments = "request", "Geodesia", 1, 0, "--faculty", 2, "--dir", running.directory, "--term", term
    accepted = at_terminal("y\n", *arguments, "--when", "Mo 9-11", "--review", "--new")
    assert (accepted.returncode, "older" in accepted.stderr) == (0, False), accepted.stderr


def test_import_asks_again_when_a_row_gets_another_room_than_previewed(
    running: RunningCluster, term: str, tmp_path: Path
) -> None:
    file, stderr_file = tmp_path / "wishes.csv", tmp_path / "said"
    file.write_text("Programa;Aulas\nDanza;1\nPiano;1\nCanto;1\n")
    options = "--faculty", 1, "--dir", running.directory, "--term", term
    keyboard, terminal = os.openpty()
    command = [*command_prefix(), "import", *map(str, (file, *options)), "-o", "json"]
    with (
        stderr_file.open("wb") as stderr,
        subprocess.Popen(
            command, cwd=REPOSITORY, env=environ(), stdin=terminal, stdout=subprocess.PIPE, stderr=stderr, text=True
        ) as process,
    ):
        wait_for(lambda: "Send 3 requests" in stderr_file.read_text(), "the first prompt")
        assert aulario("request", "Coro", 1, 0, *options).returncode == 0
        os.write(keyboard, b"y\n")
        wait_for(lambda: "Send the other 2 requests, too?" in stderr_file.read_text(), "the second prompt")
        os.write(keyboard, b"y\n")
        answers, _ = process.communicate(timeout=WITHIN_S)
    os.close(keyboard)
    os.close(terminal)
    assert "line 2: Danza got B01-C02, not B01-C01 as shown" in stderr_file.read_text()
    rooms = [json.loads(line)["aulas"] for line in answers.splitlines()]
    assert (process.returncode, rooms) == (0, [["B01-C02"], ["B01-C03"], ["B01-C04"]])


def test_term_close_asks_for_confirmation_in_a_terminal(running: RunningCluster, term: str) -> None:
    options = "--dir", running.directory
    assert aulario("request", "Solfeo", 2, 1, "--faculty", 1, "--term", term, *options).returncode == 0
    declined = at_terminal("n\n", "term", "close", term, "--drop-meetings", *options)
    assert (declined.returncode, "ends 1 allocation in 3 rooms, and 0 pending" in declined.stderr) == (1, True)
    assert aulario("request", "Solfeo", 1, 0, "--faculty", 1, "--term", term, *options).returncode == 0, "still open"
    closed = at_terminal("", "term", "close", term, "--drop-meetings", "--yes", *options)
    assert (closed.returncode, "3 classrooms and 1 lab" in closed.stdout) == (0, True)
