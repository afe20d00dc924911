"""Questions at a terminal about a slip, and the request that follows."""

from __future__ import annotations

import io
import sys

import pytest

from nodes.rooms.wire.schema import ProgramRequest, Res
from ops.rooms.request_prompts import request_instead

ASKED = ProgramRequest("fisica", 2, 0, None, "t1", checks=True)


def refused(code: str, known: str) -> Res:
    return Res("t1", "INVALID", code, "it looks like a slip", known=known)


class _Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(
    ("res", "typed", "program", "term", "checks"),
    [
        (refused("SIMILAR_NAME", "Física"), "y\n", "Física", None, True),
        (refused("SIMILAR_NAME", "Física"), "n\n", "fisica", None, False),
        (refused("SIMILAR_NAME", "2026-II"), "\n", "fisica", "2026-II", True),
        (refused("REPEATED", "t0"), "y\n", "fisica", None, False),
    ],
)
def test_what_is_meant_is_asked_for_under_an_id_of_its_own(
    monkeypatch: pytest.MonkeyPatch, res: Res, typed: str, program: str, term: str | None, checks: bool
) -> None:
    monkeypatch.setattr(sys, "stdin", _Terminal(typed))
    asked = request_instead(ASKED, res)
    assert asked is not None
    assert (asked.program, asked.term, asked.checks) == (program, term, checks)
    assert asked.transaction_id != "t1"


def test_who_wants_no_more_of_the_same_asks_for_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdin", _Terminal("\n"))
    assert request_instead(ASKED, refused("REPEATED", "t0")) is None
    assert request_instead(ASKED, Res("t1", "DENIED", "NOT_ENOUGH_ROOMS")) is None
