"""Call the use cases of bookings and send their plans, in the worker process."""

import pickle
import time
from pathlib import Path
from typing import Any, Final

import msgspec

from aulario._library.errors import InvalidArgument
from aulario._library.reading import Reader, checking
from nodes.rooms import principals
from nodes.rooms.clients.sender import Sender
from ops.config.cluster_options import ClusterOptions
from ops.log.reader import is_standalone_log
from ops.services.bookings.book import plan_booking
from ops.services.bookings.hold import plan_hold, plan_hold_answer
from ops.services.client_calls import changes
from ops.services.client_calls.arguments import WriteCall, argument_of_field, require_faculty
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor, CommandPlan
from ops.services.server_requests import command_to_request
from projections.rooms.commands import CorrectPlacements, Release

SETTINGS_VALID_S: Final = 5.0
"""How long the configuration and public keys are reused. Loading them takes longer than a booking."""


class SendCall(msgspec.Struct):
    plan: str
    """From `_encode_plan`. The caller keeps it, so that it outlives this process."""


class Writer(Reader):
    def __init__(self, path: Path, operator: str) -> None:
        if is_standalone_log(path):
            raise InvalidArgument(f"path: {path} is a backup or a data directory; read it with open_log")
        super().__init__(ClusterOptions(path.parent, path) if path.is_file() else ClusterOptions(path))
        with checking("operator"):
            self._operator = principals.principal(operator) if operator else None
        self.load_settings()

    def book(self, call: WriteCall) -> dict[str, Any]:
        actor = self.actor_for(call.faculty)
        request = plan_booking(self.log.current, self._sender.config, actor, call.to_booking()).command
        return changes.result_fields(call, self._sender.request_rooms(call.faculty, request))

    def hold(self, call: WriteCall) -> dict[str, Any]:
        actor = self.actor_for(call.faculty)
        plan = plan_hold(self.log.current, self._sender.config, actor, call.to_booking())
        return changes.result_fields(call, self._sender.send(plan.command, plan.role))

    def confirm(self, call: WriteCall) -> dict[str, Any]:
        plan = plan_hold_answer(self.actor_for(call.faculty), call.faculty, call.id, accept=True)
        return changes.result_fields(call, self._sender.send(plan.command, plan.role))

    def reject(self, call: WriteCall) -> dict[str, Any]:
        actor = self.actor_for(call.faculty)
        plan = plan_hold_answer(actor, call.faculty, call.id, accept=False, reason=call.reason or "")
        return changes.result_fields(call, self._sender.send(plan.command, plan.role))

    def plan_change(self, call: WriteCall) -> str:
        actor = self.actor_for(call.faculty)
        return _encode_plan(call, changes.plan_change(self.log.current, actor, call))

    def plan_release(self, call: WriteCall) -> str:
        actor = self.actor_for(call.faculty)
        return _encode_plan(call, changes.plan_release(self.log.current, actor, call))

    def send_change(self, call: SendCall) -> dict[str, Any]:
        planned, command, problem = pickle.loads(bytes.fromhex(call.plan))
        answer = self._sender.send(command_to_request(command), principals.principal(command.actor))
        fields = changes.result_fields(planned, answer)
        if problem and answer.receipt is None:
            raise InvalidArgument(problem)
        if fields["status"] == changes.CHANGED and (history := self.log.after(answer.receipt)):
            fields |= changes.effect_fields(planned, command, answer.receipt.seq if answer.receipt else 0, history)
        return fields

    def load_settings(self) -> Sender:
        self.cluster = self.cluster._replace(cached_configuration=None).with_cached_configuration()
        sender = Sender.for_command(current_configuration(self.cluster, self.log))
        if key := self._operator or sender.caller.operator:
            sender.caller = sender.caller._replace(key=key)
            sender.security_for_servers(key)  # report a missing key at once
        self._expires_s = time.monotonic() + SETTINGS_VALID_S
        self._sender = sender
        return sender

    def actor_for(self, faculty: int) -> Actor:
        """Refresh old settings, check that the faculty exists, and return the key with which to act for it."""
        if time.monotonic() > self._expires_s or faculty not in self._sender.config.faculty_names():
            self.load_settings()
        require_faculty(self._sender.config, faculty)
        return Actor.with_key(self._sender.caller.key or principals.faculty(faculty))


def _encode_plan(call: WriteCall, plan: CommandPlan[Release | CorrectPlacements]) -> str:
    """Keep this format: a caller that outlives an upgrade sends its plans to a newer worker."""
    problem = "" if plan.problem is None else plan.problem.describe(argument_of_field)
    return pickle.dumps((call, plan.command, problem)).hex()
