"""Internal: plan and send bookings and changes, in the worker process."""

import pickle
import time
from collections.abc import Callable
from dataclasses import replace
from datetime import date
from functools import partial
from pathlib import Path
from typing import Annotated, Final
from uuid import NAMESPACE_OID, uuid5

import msgspec

from aulario._library.errors import Error, InvalidArgument, Refused, Unavailable
from aulario._library.reading import Reader, checking
from aulario._library.results import Receipt, Result, Status
from nodes.rooms import principals
from nodes.rooms.client.routing import configured_program_ids
from nodes.rooms.client.sender import Sender
from nodes.rooms.wire.messages import NOT_RETRIED, ProgramRequest, RegistrarAnswer, Res
from nodes.rooms.wire.schema import UNKNOWN
from ops.log.committed_history import read_once_committed
from ops.log.most_recent_log import query_current_log
from ops.log.reader import is_standalone_log
from ops.rooms.bookings.amend_request import NewValues, build_amendment_command
from ops.rooms.correction_submission import ENGLISH
from ops.rooms.options.correction_scope import ScopeOptions
from ops.rooms.options.request_options import DayOptions, RequestOptions, parse_account_options
from ops.services.booking_editor import build_release_command, release_needs_calendar
from ops.services.correction_scope import InvalidCorrection
from ops.services.logged_settings import current_configuration
from ops.services.new_requests import validate_details
from ops.services.server_requests import build_hold_request, command_to_request
from ops.services.submit import ignored_requirements_warning
from ops.terminal.options import ClusterOptions, require_valid_name
from ops.terminal.time_zone import local_datetime, today
from projections.rooms import commands
from projections.rooms.commands import Answer, CorrectPlacements, Proposal, Release
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.limits import LABELS_ASKED_MAX
from projections.rooms.domain.requirements import NamedTexts
from projections.rooms.history.store import CONFIRMED, RELEASED, RequestHistory
from projections.rooms.queries.request_schedules import schedule_of_booking

SETTINGS_VALID_S: Final = 5.0
"""How long the configuration and public keys are reused. Loading them takes longer than a booking."""

_STATUS_OF_CODE: Final[dict[str | None, Status]] = {
    commands.REJECTED: Status.REJECTED,
    commands.ACK_TIMEOUT: Status.EXPIRED,
    commands.RELEASED: Status.RELEASED,
    commands.NOT_FREE: Status.DENIED,
}
_Count = Annotated[int, msgspec.Meta(ge=0, le=1_000)]
_Seats = Annotated[int, msgspec.Meta(ge=1, le=SEATS_MAX)]
_Labels = Annotated[tuple[str, ...], msgspec.Meta(max_length=LABELS_ASKED_MAX)]


class Call(msgspec.Struct, kw_only=True):
    """The arguments of all writing methods of `Client`. Each method passes only its own."""

    id: str
    faculty: int
    program: str = ""
    term: str | None = None
    classrooms: _Count | None = None
    labs: _Count = 0
    partial: bool = False
    seats: _Seats | None = None
    needs: _Labels | None = None
    prefers: _Labels = ()
    group: str | None = None
    name: str | None = None
    details: dict[str, str] | None = None
    accounts: tuple[str, ...] | None = None
    when: str | None = None
    weeks: str | None = None
    on: date | None = None
    first: date | None = None
    last: date | None = None
    reason: str | None = None
    change_id: str = ""
    is_retry: bool = False

    def __post_init__(self) -> None:
        if self.first and self.last and self.last < self.first:
            raise InvalidArgument(f"last {self.last} is before first {self.first}")
        if self.when is not None and not self.when.strip():
            raise InvalidArgument("when must not be empty")
        for label in self.needs or ():
            require_valid_name("needs", label)
        if self.name:
            require_valid_name("name", self.name)

    def valid_details(self) -> NamedTexts:
        with checking("details"):
            return validate_details((self.details or {}).items())

    def correction_id(self) -> str:
        """Return an id that covers all arguments, because the primary repeats its first reply to any use of an id."""
        arguments = {name: value for name, value in msgspec.structs.asdict(self).items() if name != "is_retry"}
        if self.accounts is None:  # a retry must get the id that release 0.4.0 gave the call
            del arguments["accounts"]
        return str(uuid5(NAMESPACE_OID, msgspec.json.encode(arguments, order="sorted").decode()))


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
        self._load_settings()

    def book(self, call: Call) -> Result:
        self._role_for(call.faculty)
        request = self._build_request(call)
        answer = self._sender.request_rooms(call.faculty, request)
        if answer.status == commands.ACCEPTED:
            answer = answer._replace(reason=ignored_requirements_warning(request, answer) or answer.reason)
        return _to_result(call, answer)

    def hold(self, call: Call) -> Result:
        role, config = self._role_for(call.faculty), self._sender.config
        program_id = configured_program_ids(config).get((call.faculty, call.program), 0)
        reserve = build_hold_request(config, call.faculty, program_id, self._build_request(call))
        return _to_result(call, self._sender.send(reserve._replace(by_name=True, default_term=call.term is None), role))

    def confirm(self, call: Call) -> Result:
        role = self._role_for(call.faculty)
        return _to_result(call, self._sender.send(Answer(call.id, call.faculty, True), role))

    def reject(self, call: Call) -> Result:
        role = self._role_for(call.faculty)
        return _to_result(call, self._sender.send(Answer(call.id, call.faculty, False, reason=call.reason or ""), role))

    def plan_change(self, call: Call) -> str:
        scope = ScopeOptions(call.first, call.last, call.on).to_scope()
        values = NewValues(
            seats=call.seats,
            when=call.when,
            weeks=call.weeks,
            details=call.valid_details(),
            needs=call.needs,
            name=call.name,
            restores=False,
            accounts=None if call.accounts is None else parse_account_options(call.accounts),
        )
        if not values.retry_options() and scope.first == scope.last:
            raise InvalidArgument(
                "nothing to change; give when, seats, needs, name, details, accounts, weeks, first or last"
            )
        base = self._empty_correction(call, call.reason or values.default_reason)
        command, problem = self._plan(call, base, partial(build_amendment_command, values=values, scope=scope))
        return _encode_plan(call, command, problem)

    def plan_release(self, call: Call) -> str:
        require_valid_name("reason", call.reason or "")
        scope = ScopeOptions(call.first, call.last, call.on).to_scope()
        base = self._empty_correction(call, call.reason or "")

        def build(base: CorrectPlacements, booking: BookingState | None) -> Release | CorrectPlacements:
            return build_release_command(base, (call.faculty, call.id), booking, scope)

        if not release_needs_calendar(scope):
            return _encode_plan(call, build(base, None))
        return _encode_plan(call, *self._plan(call, base, build, is_release=True))

    def send_change(self, call: SendCall) -> Result:
        return self._send_change(*pickle.loads(bytes.fromhex(call.plan)))

    def _load_settings(self) -> None:
        self.cluster = self.cluster._replace(cached_configuration=None).with_cached_configuration()
        sender = Sender.for_command(current_configuration(self.cluster))
        if key := self._operator or sender.caller.operator:
            sender.caller = sender.caller._replace(key=key)
            sender.security(key)  # report a missing key at once
        self._sender, self._expires_s = sender, time.monotonic() + SETTINGS_VALID_S

    def _role_for(self, faculty: int) -> principals.Principal:
        """Refresh old settings, check that the faculty exists, and return the role in which to act for it."""
        if time.monotonic() > self._expires_s or faculty not in self._sender.config.faculty_names():
            self._load_settings()
        if faculty not in (known := self._sender.config.faculty_names()):
            raise InvalidArgument(f"faculty: there is no faculty {faculty} (known: {', '.join(map(str, known))})")
        return self._sender.caller.key or principals.faculty(faculty)

    def _build_request(self, call: Call) -> ProgramRequest:
        options = RequestOptions(
            program=call.program,
            classrooms=int(not call.labs) if call.classrooms is None else call.classrooms,
            labs=call.labs,
            partial=call.partial,
            seats=call.seats,
            needs=call.needs or (),
            wishes=call.prefers,
            when=call.when,
            weeks=call.weeks,
            group=call.group,
            details=call.valid_details(),
            accounts=call.accounts or (),
            transaction_id=call.id,
        )
        return options.build_request(self.cluster, call.term, DayOptions(call.first, call.last))

    def _empty_correction(self, call: Call, reason: str) -> CorrectPlacements:
        return CorrectPlacements(call.correction_id(), "", str(self._role_for(call.faculty)), reason)

    def _plan(
        self,
        call: Call,
        base: CorrectPlacements,
        build: Callable[[CorrectPlacements, BookingState], Release | CorrectPlacements],
        *,
        is_release: bool = False,
    ) -> tuple[Release | CorrectPlacements, str]:
        """Build a command from the current log. If that fails, return an empty correction and the problem."""

        def plan(history: RequestHistory) -> tuple[Release | CorrectPlacements, str]:
            bookings = history.bookings_with_id(call.id, call.faculty)
            if not bookings:
                raise InvalidArgument(f"id: faculty {call.faculty} has no booking {call.id!r}")
            newest = max(bookings, key=lambda booking: booking.number)
            empty = base._replace(term=newest.term.name, read_seq=history.seq)
            if is_release and newest.state == RELEASED:  # cancelling its last meeting may have released it
                return Release(call.id, call.faculty, base.actor, base.reason, read_seq=history.seq), ""
            if newest.state != CONFIRMED:
                return empty, f"id: booking {call.id!r} is {newest.state}, not confirmed"
            try:
                return build(empty, newest.to_state()), ""
            except InvalidCorrection as error:
                names = [name for name in ("on", "first", "last", "when", "weeks") if getattr(call, name)]
                return empty, f"{', '.join(names) or 'id'}: {error.text(ENGLISH)}"

        return query_current_log(self.cluster, RequestHistory(), plan)

    def _send_change(self, call: Call, command: Release | CorrectPlacements, problem: str) -> Result:
        answer = self._sender.send(command_to_request(command), principals.principal(command.actor))
        result = _to_result(call, answer)
        if problem and not result.receipt:
            raise InvalidArgument(problem)

        def read_rooms(history: RequestHistory) -> tuple[str, ...]:
            booking = max(history.bookings_with_id(call.id, call.faculty), key=lambda booking: booking.number)
            return tuple(dict.fromkeys(each.room for each in schedule_of_booking(booking, today()).placements))

        if result.status == Status.CHANGED:
            return replace(result, rooms=read_once_committed(self.cluster, answer.receipt, read_rooms) or ())
        return result


def _encode_plan(call: Call, command: Release | CorrectPlacements, problem: str = "") -> str:
    # A retry's problem may be the effect of its first attempt. The primary then finds that reply by its id.
    if problem and not call.is_retry:
        raise InvalidArgument(problem)
    return pickle.dumps((call, command, problem)).hex()


def _to_result(call: Call, answer: RegistrarAnswer | Proposal) -> Result:
    if isinstance(answer, Proposal):
        rooms = (*answer.classrooms, *answer.mobile, *answer.labs)
        return Result(id=call.id, status=Status.HELD, rooms=rooms, expires_at=local_datetime(answer.deadline_us))
    event = answer.receipt
    receipt = Receipt() if event is None else Receipt(seq=event.seq, epoch=event.epoch, hash=event.hash)
    if not isinstance(answer, Res):
        return Result(id=call.id, status=Status.CHANGED, receipt=receipt)
    reason = str(answer.reason or "")  # not its subclass, which the caller would have to import
    if answer.status == UNKNOWN:
        raise Error(reason)  # the caller adds the ids
    if answer.status == commands.UNAVAILABLE and answer.code not in NOT_RETRIED:
        raise Unavailable(reason)
    status = _STATUS_OF_CODE.get(answer.code) or Status.__members__.get(answer.status)
    if status is None:
        raise Refused(reason, answer.code or answer.status)
    rooms = (*answer.classrooms, *answer.mobile, *answer.labs) if answer.now is None else answer.now
    return Result(id=call.id, status=status, rooms=rooms, receipt=receipt, code=answer.code, reason=reason or None)
