"""Terminal prompts after a probable typo or duplicate, and the resulting request."""

import io
import sys

import pytest

from nodes.rooms.wire.messages import ProgramRequest, Res
from ops.commands.rooms.bookings.request_prompts import resolve_mistake_warning

REQUEST = ProgramRequest("fisica", 2, 0, None, "t1", checks=True)


def refused(code: str, known: str) -> Res:
    return Res("t1", "INVALID", code, "it looks like a slip", known=known)


class _Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(
    ("res", "user_input", "program", "term", "checks"),
    [
        (refused("SIMILAR_NAME", "Física"), "y\n", "Física", None, True),
        (refused("SIMILAR_NAME", "Física"), "n\n", "fisica", None, False),
        (refused("SIMILAR_NAME", "2026-II"), "\n", "fisica", "2026-II", True),
        (refused("REPEATED", "t0"), "y\n", "fisica", None, False),
    ],
)
def test_answering_the_prompt_creates_a_request_with_a_new_id(
    monkeypatch: pytest.MonkeyPatch, res: Res, user_input: str, program: str, term: str | None, checks: bool
) -> None:
    monkeypatch.setattr(sys, "stdin", _Terminal(user_input))
    new_request = resolve_mistake_warning(REQUEST, res)
    assert new_request is not None
    assert (new_request.program, new_request.term, new_request.checks) == (program, term, checks)
    assert new_request.transaction_id != "t1"


def test_declined_duplicate_or_denial_creates_no_new_request(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdin", _Terminal("\n"))
    assert resolve_mistake_warning(REQUEST, refused("REPEATED", "t0")) is None
    assert resolve_mistake_warning(REQUEST, Res("t1", "DENIED", "NOT_ENOUGH_ROOMS")) is None
