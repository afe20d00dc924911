import pytest

from nodes.keys import principals
from nodes.rooms.principals import KINDS, principal, server
from nodes.transport.authorization import REQUESTS, RolePermissions
from nodes.transport.listener_names import HEARTBEATS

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
    "",
    "server",
    "server:",
    "server:a b",
    "server:.a",
    f"server:{'a' * 65}",
    "witness:",
    "witness:w",
    "faculty:03",
    "faculty:-1",
    "faculty:٣",
    "faculty:x",
    f"faculty:{'9' * 40}",
    "program:3",
    "program:3/",
    "program:*/3",
    "program:3/17/1",
    "program:3/017",
    "operator:",
    "operator:a/b",
    "root:a",
    "Server:a",
    " server:a",
    "server:é",
    "server:a\n",
)


@pytest.mark.parametrize("text", GOOD)
def test_valid_principal_round_trips_through_str(text: str) -> None:
    parsed = principal(text)
    assert str(parsed) == text
    assert parsed.kind in KINDS


@pytest.mark.parametrize("text", BAD)
def test_invalid_principal_is_refused_with_a_one_line_error(text: str) -> None:
    with pytest.raises(ValueError, match="is not a principal") as raised:
        principal(text)
    assert "\n" not in str(raised.value)


@pytest.mark.parametrize("text", [*GOOD, "user:ana", "binder", "store:3", "member:3/ana"])
def test_generic_parser_accepts_the_principals_of_any_application(text: str) -> None:
    assert str(principals.principal(text)) == text


@pytest.mark.parametrize("text", ["", "server", "server:a/b", "user:", "user:..", "user:a//b", "User:ana", "a-b:c"])
def test_generic_parser_refuses_malformed_principals(text: str) -> None:
    with pytest.raises(ValueError, match="is not a principal"):
        principals.principal(text)


@pytest.mark.parametrize("listener_name", [REQUESTS, HEARTBEATS])
def test_listener_without_configured_roles_admits_no_principal(listener_name: str) -> None:
    assert not RolePermissions(KINDS, {}).admits(listener_name, principal("operator:ana"), server("a"))
