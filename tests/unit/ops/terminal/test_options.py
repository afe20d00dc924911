"""Printed retry commands parse back to the original request, whatever its values contain."""

from __future__ import annotations

import shlex
from pathlib import Path

import pytest

from nodes.rooms.principals import principal
from nodes.rooms.wire.schema import CloseRequest, ProgramRequest, ReleaseRequest
from ops.rooms import operator_requests as asking
from ops.rooms.bookings import release as release_module
from ops.rooms.bookings import request
from ops.rooms.terms import term_close
from ops.terminal.options import format_cluster_flag

TEXTS = ["plain", "two words", "it's", "--help", "-x", "-", "--", "--x=y"]
OPERATOR = principal("operator:ana")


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


@pytest.mark.parametrize("text", TEXTS)
def test_release_retry_command_round_trips(text: str) -> None:
    again = release_module._retry_command(
        ReleaseRequest(text, 7, text), format_cluster_flag(Path("d"), Path(text)), OPERATOR
    )
    params = release_module.release.make_context("release", words(again, "release")).params
    assert {
        "transaction": text,
        "faculty_id": 7,
        "reason": text,
        "config_file": Path(text),
        "principal": OPERATOR,
    }.items() <= params.items()


@pytest.mark.parametrize("text", TEXTS)
def test_term_close_retry_command_round_trips(text: str) -> None:
    again = term_close._retry_command(CloseRequest("t1", text), "--dir d", asking.OPERATOR)
    assert term_close.close.make_context("close", words(again, "term close")).params["name"] == text


def test_retry_command_has_plain_syntax_for_ordinary_values() -> None:
    again = release_module._retry_command(ReleaseRequest("t1", 7, "it leaks"), "--dir d", OPERATOR)
    assert again == "aulario release t1 --faculty 7 --reason 'it leaks' --dir d --as operator:ana"
