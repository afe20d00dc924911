"""The way in which a page changes something for its user."""

from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request

from nodes.rooms import principals
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import ProgramRequest, RegistrarAnswer, RegistrarRequest, Res
from ops.web.actions.commands import CommandSender
from ops.web.authentication import UserSessions
from ops.web.sessions import record_started_change, signed_in_user
from projections.rooms.commands import Answer, Proposal, Reserve


class PageAction:
    """One action of the signed-in user. `description` and `details` go to this machine's audit trail.

    Each sending method raises a 403 unless the user has the role, records the action, sends it, and waits briefly for
    the result. It returns None if the result is not known yet.
    """

    def __init__(self, request: Request, description: str, /, **details: Any) -> None:
        self.person = signed_in_user(request)
        self._request = request
        self._sessions: UserSessions = request.state.sessions
        self._description = description
        self._details = details

    async def send(
        self, sender: CommandSender, command: RegistrarRequest, role: Principal | None = None
    ) -> RegistrarAnswer | None:
        """Send a change as `role`, which by default is the user's operator."""
        role = self._require_role(role or self.person.operator)
        return await sender.send_admin_command(role, command, self.record, self.person)

    async def book(self, sender: CommandSender, faculty_id: int, request: ProgramRequest) -> Res | None:
        self._require_role(principals.program(faculty_id))
        return await sender.send_room_request(faculty_id, request, self.record, self.person)

    async def hold_or_answer(self, sender: CommandSender, command: Reserve | Answer) -> Proposal | Res | None:
        """Ask for a proposal, or accept or reject one. The primary checks that a requester answers only their own."""
        assert command.faculty_id is not None, "a page always names the faculty"
        if not self.person.is_requester:
            self._require_role(principals.faculty(command.faculty_id))
        return await sender.decide(command.faculty_id, command, self.record, self.person)

    def record(self) -> None:
        """Append the action to the audit trail. Only an action that is not a single command must call this itself."""
        record_started_change(self._request)
        self._sessions.record_in_audit_trail(self.person, self._description, **self._details)

    def _require_role(self, role: Principal | None) -> Principal:
        if role is None or not self.person.may_act_as(role):
            raise HTTPException(403)
        return role
