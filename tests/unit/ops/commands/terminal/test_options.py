"""Printed retry commands parse back to the original request, whatever its values contain."""

import shlex
from pathlib import Path

import pytest

from nodes.rooms.principals import principal
from nodes.rooms.wire.messages import CloseRequest, ProgramRequest
from ops.commands.rooms import operator_requests as asking
from ops.commands.rooms.bookings import release as release_module
from ops.commands.rooms.bookings import request
from ops.commands.rooms.terms import term_close
from ops.config.command_lines import format_cluster_flag

TEXTS = ["plain", "two words", "it's", "--help", "-x", "-", "--", "--x=y"]
OPERATOR = principal("operator:ana")


@pytest.fixture
def directory(tmp_path: Path, monkeypatch) -> Path:
    """A cluster directory without a log."""
    monkeypatch.chdir(tmp_path)
    Path("d").mkdir()
    Path("d/aulario.toml").touch()
    return Path("d")


def words(command: str, verb: str) -> list[str]:
    """Split a printed command into its arguments."""
    printed = shlex.split(command)
    beginning = ["aulario", *verb.split()]
    assert printed[: len(beginning)] == beginning
    return printed[len(beginning) :]


@pytest.mark.parametrize("text", TEXTS)
def test_request_retry_command_round_trips(text: str) -> None:
    original = ProgramRequest(text, 1, 2, text, partial=True, transaction_id=text)
    arguments = words(request._retry_command(original, "2025-2", 7, format_cluster_flag(Path(text), None)), "request")
    params = request.request.make_context("request", arguments).params
    assert {
        "program": text,
        "classrooms": 1,
        "labs": 2,
        "term": text,
        "partial": True,
        "transaction_id": text,
        "faculty_id": 7,
        "directory": Path(text),
    }.items() <= params.items()


def release_retry_command(monkeypatch, *arguments: str) -> str:
    """Return the command that `aulario release` would print if the outcome were unknown."""
    drafts = []
    monkeypatch.setattr(release_module, "submit_correction", lambda draft, _: drafts.append(draft))
    release_module.release.main(["--faculty", "7", "--as", str(OPERATOR), *arguments], standalone_mode=False)
    return drafts[0].retry_command


@pytest.mark.parametrize("text", TEXTS)
def test_release_retry_command_round_trips(text: str, directory: Path, monkeypatch) -> None:
    again = release_retry_command(monkeypatch, f"--reason={text}", "--dir", str(directory), "--", text)
    params = release_module.release.make_context("release", words(again, "release")).params
    assert {
        "transaction": text,
        "faculty_id": 7,
        "reason": text,
        "directory": directory,
        "principal": OPERATOR,
    }.items() <= params.items()


@pytest.mark.parametrize("text", TEXTS)
def test_term_close_retry_command_round_trips(text: str) -> None:
    again = term_close._retry_command(CloseRequest("t1", text), "--dir d", asking.OPERATOR)
    assert term_close.close.make_context("close", words(again, "term close")).params["name"] == text


def test_retry_command_has_plain_syntax_for_ordinary_values(directory: Path, monkeypatch) -> None:
    again = release_retry_command(monkeypatch, "t1", "--reason", "it leaks", "--dir", str(directory))
    assert again == "aulario release t1 --faculty 7 --reason 'it leaks' --dir d --as operator:ana"
