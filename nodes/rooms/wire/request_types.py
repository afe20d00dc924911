"""The types of request that a server accepts. Decoding, authorization, workers and metrics all read this table."""

from typing import Any, Final, NamedTuple

from nodes.rooms.wire.messages import (
    CloseRequest,
    CorrectRequest,
    DatesRequest,
    DirectoryRequest,
    OpenRequest,
    PlacementsRequest,
    PositionRequest,
    ReinstateRequest,
    ReleaseRequest,
    RulesRequest,
)
from projections.rooms import commands
from projections.rooms.directory.commands import ChangeDirectory

POSITION: Final = "position"
"""The label of the one request that the kernel answers itself. No metric counts it."""


class RequestType(NamedTuple):
    """How a server handles one type of request.

    - `command`: the command of an administrative request, which has the request's fields and an actor. None if the
      request is a step of a transaction, and is its own command
    - `label`: its metric label, which is the transaction stage that it completes or the administrative operation
    - `action`: completes the refusal "the key of faculty 1 may not ..."
    - `operators_only`: whether faculties may not send it. `nodes.rooms.permissions` limits them to their own bookings
    - `operation`: its label in `aulario_write_seconds`, if that differs from `label`
    """

    command: type[Any] | None
    label: str
    action: str
    operators_only: bool = False
    operation: str = ""


REQUEST_TYPES: Final[dict[type[Any], RequestType]] = {
    commands.Reserve: RequestType(None, "sol_res", "request rooms", operation="book"),
    commands.Answer: RequestType(None, "ack_res", "answer a proposal", operation="answer"),
    ReleaseRequest: RequestType(commands.Release, "release", "release an allocation"),
    ReinstateRequest: RequestType(commands.Reinstate, "release", "reinstate an allocation", operation="reinstate"),
    CloseRequest: RequestType(commands.CloseTerm, "close", "close a term", operators_only=True),
    OpenRequest: RequestType(commands.OpenTerm, "open", "open a term", operators_only=True),
    CorrectRequest: RequestType(commands.Correct, "correct", "change room allocations"),
    PlacementsRequest: RequestType(commands.CorrectPlacements, "correct", "change room allocations"),
    DatesRequest: RequestType(
        commands.SetTermDates, "open", "set the dates of a term", operators_only=True, operation="dates"
    ),
    RulesRequest: RequestType(
        commands.SetTermRules, "open", "set the rules of a term", operators_only=True, operation="rules"
    ),
    DirectoryRequest: RequestType(ChangeDirectory, "directory", "change the directory"),
    PositionRequest: RequestType(None, POSITION, "ask for the position"),
}
