from __future__ import annotations

import pytest

from nodes.keys import principals
from nodes.rooms.principals import KINDS, principal, server
from nodes.transport.authorization import HEARTBEATS, REQUESTS, RolePermissions

GOOD = (
    "server:a",
    "witness",
    "faculty:3",
    "faculty:0",
    "program:3/17",
    "program:3/*",
    "operator:ana",
    "auditor:e.v-a_1",
)
BAD = (
    "", "server", "server:", "server:a b", "server:.a", f"server:{'a' * 65}", "witness:", "witness:w", "faculty:03",
    "faculty:-1", "faculty:٣", "faculty:x", f"faculty:{'9' * 40}", "program:3", "program:3/", "program:*/3",
    "program:3/17/1", "program:3/017", "operator:", "operator:a/b", "root:a", "Server:a", " server:a", "server:é",
    "server:a\n",
)  # fmt: skip


@pytest.mark.parametrize("text", GOOD)
def test_what_is_written_is_read(text: str) -> None:
    read = principal(text)
    assert str(read) == text
    assert read.kind in KINDS


@pytest.mark.parametrize("text", BAD)
def test_anything_else_is_refused_in_one_sentence(text: str) -> None:
    with pytest.raises(ValueError, match="is not a principal") as refused:
        principal(text)
    assert "\n" not in str(refused.value)


@pytest.mark.parametrize("text", [*GOOD, "user:ana", "binder", "store:3", "member:3/ana"])
def test_keys_are_read_whatever_application_they_are_for(text: str) -> None:
    assert str(principals.principal(text)) == text


@pytest.mark.parametrize("text", ["", "server", "server:a/b", "user:", "user:..", "user:a//b", "User:ana", "a-b:c"])
def test_but_not_what_no_application_could_mean(text: str) -> None:
    with pytest.raises(ValueError, match="is not a principal"):
        principals.principal(text)


@pytest.mark.parametrize("door", [REQUESTS, HEARTBEATS])
def test_a_door_of_which_an_application_says_nothing_is_closed(door: str) -> None:
    assert not RolePermissions(KINDS, {}).admits(door, principal("operator:ana"), server("a"))
