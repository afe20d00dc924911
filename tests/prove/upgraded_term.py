"""Test date-limited changes, during and after an upgrade, on a running term that an earlier release created."""

from collections.abc import Collection, Iterable
from datetime import timedelta
from typing import Any, Final
from uuid import uuid4

from nodes.config.cluster import ClusterConfig
from nodes.config.today import current_time
from nodes.rooms import principals
from nodes.rooms.clients.operator_client import NoReply, ProposalReply, ask_servers
from nodes.rooms.clients.program_client import AdaptiveTimeout, ProgramReply, ask
from nodes.rooms.faculty import program_registry
from nodes.rooms.wire.message_versions import ignored_fields
from nodes.rooms.wire.messages import (
    DatesRequest,
    PlacementsRequest,
    ProgramRequest,
    ReleaseRequest,
    Res,
    TermChangeReply,
)
from nodes.transport import sockets
from nodes.transport.curve import security_of
from ops.log.reader import committed_batches, open_log_readonly
from projections.rooms.commands import ACCEPTED, RELEASED, Amendment, Change, Reserve
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory

TERM, PROGRAM, FACULTY_ID = "running", "Physics", 1
PAST: Final = (-28, -21, -14, -7)
FUTURE: Final = (0, 7, 14, 21, 28)
"""The meetings of a weekly booking, in days from today."""

REPLY_WITHIN_US: Final = 30_000_000


class UpgradedTerm:
    """A term and its bookings, created with the earlier release's messages. `problems` collects failed checks."""

    def __init__(self, config: ClusterConfig) -> None:
        self._config = config
        self._today = current_time(None).date()
        self._series = Requirements(hours=parse_meeting_times([f"{DAYS[self._today.weekday()]} 08:00-10:00"]))
        self._exam = Requirements(dates=((self._day(3), 9 * 60, 11 * 60),))
        self._refused_ids: list[str] = []
        self.problems: list[str] = []
        self.refusal_count = self.ignored_count = 0
        self._expect_success(DatesRequest("dates", TERM, self._day(PAST[0]), self._day(FUTURE[-1])))
        self._rooms = {
            name: self._expect_success(self._request(name, self._series)).classrooms[0]
            for name in ("amended", "cancelled", "moved", "released")
        }

    def try_older_processes(self, upgraded: Collection[str]) -> None:
        """Check that processes not yet upgraded refuse explicit dates, and that the fields they ignore are reported."""
        has_old_primary = any(f"server-{server.name}" not in upgraded for server in self._config.servers)
        if not has_old_primary and f"faculty-{FACULTY_ID}" in upgraded:
            return
        for requirements in (self._exam, self._series._replace(first=self._day(7))):
            self._expect_too_old(self._request(str(uuid4()), requirements))
        name = str(uuid4())
        requirements = self._series._replace(since=self._day(0), details=(("title", "Optics"),))
        self._expect_success(self._request(name, requirements), ignored=["details", "since"])
        if has_old_primary:
            self._expect_too_old(self._reserve(str(uuid4()), self._exam))
            self._expect_too_old(ReleaseRequest("released", FACULTY_ID, "upgrade", first=self._day(-7)))
            self._expect_too_old(self._cancellation(14))
            amendment = Amendment(FACULTY_ID, name, seats=5)
            self._expect_success(self._correction(amendments=(amendment,)), ignored=["since"])
            self._expect_success(ReleaseRequest(name, FACULTY_ID, "upgrade", since=self._day(0)), ignored=["since"])
        else:  # an old faculty must be able to read a result with the new fields
            name = str(uuid4())
            self._expect_success(self._reserve(name, requirements._replace(origin=(("row", "x" * 900),))))
            self._expect_success(self._request(name, self._series))

    def use_new_features(self) -> None:
        amendment = Amendment(FACULTY_ID, "amended", seats=5, details=(("title", "Optics"),))
        self._expect_success(self._correction(amendments=(amendment,)))
        self._expect_success(self._cancellation(7))
        self._expect_success(self._correction(changes=(Change(FACULTY_ID, "moved", self._rooms["moved"], None),)))
        self._expect_success(ReleaseRequest("released", FACULTY_ID, "upgrade", since=self._day(0)))
        self._expect_success(self._request("exam", self._exam))
        self._expect_success(self._request("late", self._series._replace(since=self._day(0))))

    def check_log(self) -> None:
        """Compare every meeting in the log with what `use_new_features` asked for."""
        with open_log_readonly(self._config.servers[0].data) as log:
            history = RequestHistory.of(committed_batches(log, 1))
        expected_days = {
            "amended": PAST + FUTURE,
            "cancelled": {*PAST, *FUTURE} - {7},
            "moved": PAST + FUTURE,
            "released": PAST,
            "exam": (3,),
            "late": FUTURE,
        }
        for name, days in expected_days.items():
            rooms_by_day = self._meetings(history, name)
            if rooms_by_day.keys() != set(days):
                self.problems.append(f"{name} meets on days {sorted(rooms_by_day)}, not {sorted(days)}")
            if name in self._rooms:
                moved_days = {day for day, room in rooms_by_day.items() if room != self._rooms[name]}
                if moved_days != set(FUTURE if name == "moved" else ()):
                    self.problems.append(f"{name} has another room on days {sorted(moved_days)}")
        self.problems += [
            f"the refused request {name} is in the log"
            for name in self._refused_ids
            if list(history.rows_with_id(name))
        ]

    def _meetings(self, history: RequestHistory, name: str) -> dict[int, str]:
        term, rooms_by_day = history.terms[TERM], {}
        for row in history.rows_with_id(name):
            placements = (history.past_placements if history.ended[row] else history.placements)(row, history.seq)
            for room, times, _ in placements:
                for day, _, _ in DatedTimes(times, history.hours(row), term.calendar_at(history.seq)).occurrences():
                    rooms_by_day[(day - self._today).days] = term.catalog.ids[room]
        return rooms_by_day

    def _day(self, offset: int) -> str:
        return str(self._today + timedelta(days=offset))

    def _request(self, name: str, requirements: Requirements) -> ProgramRequest:
        return ProgramRequest(PROGRAM, 1, 0, TERM, name, fit=requirements._replace(group=name))

    def _reserve(self, name: str, requirements: Requirements) -> Reserve:
        """Return the message that an upgraded faculty would send to the server for `_request`."""
        faculty = self._config.faculty(FACULTY_ID)
        program_id = program_registry.load(faculty.data).id_of(PROGRAM)
        assert program_id is not None
        return Reserve(
            transaction_id=name,
            faculty_id=FACULTY_ID,
            faculty=faculty.name,
            program_id=program_id,
            program=PROGRAM,
            term=TERM,
            classrooms=1,
            labs=0,
            fit=requirements._replace(group=name),
            accept=True,
        )

    def _correction(self, **fields: Any) -> PlacementsRequest:
        return PlacementsRequest(str(uuid4()), TERM, "upgrade", since=self._day(0), **fields)

    def _cancellation(self, offset: int) -> PlacementsRequest:
        amendment = Amendment(FACULTY_ID, "cancelled", cancels=True)
        return self._correction(amendments=(amendment,), first=self._day(offset), last=self._day(offset))

    def _expect_success(self, request: Any, ignored: Iterable[str] = ()) -> Any:
        reply = self._send(request)
        is_successful = isinstance(reply, Res) and (reply.status == ACCEPTED or reply.code == RELEASED)
        if not (is_successful or isinstance(reply, TermChangeReply)):
            self.problems.append(f"{request} got {reply}")
        elif (names := ignored_fields(request, reply)) != list(ignored):
            self.problems.append(f"{request}: {names} were reported as ignored, not {ignored}")
        else:
            self.ignored_count += bool(names)
        return reply

    def _expect_too_old(self, request: Any) -> None:
        reply = self._send(request)
        if isinstance(request, ProgramRequest | Reserve):
            self._refused_ids.append(str(request.transaction_id))
        if isinstance(reply, Res) and "too old" in (reply.reason or ""):
            self.refusal_count += 1
        else:
            self.problems.append(f"an old process answered {request} with {reply}")

    def _send(self, request: Any) -> Any:
        config, faculty = self._config, principals.faculty(FACULTY_ID)
        with sockets.context() as context:
            if isinstance(request, ProgramRequest):
                security = security_of(config, principals.program(FACULTY_ID))
                endpoint = config.faculty(FACULTY_ID).endpoint
                result = ask(faculty, endpoint, request, AdaptiveTimeout(), context=context, security=security)
                return result.res if isinstance(result, ProgramReply) else result
            security = security_of(
                config, faculty if isinstance(request, Reserve) else principals.principal("operator:local")
            )
            endpoints = {server.name: server.requests for server in config.servers}
            reply = ask_servers(endpoints, request, REPLY_WITHIN_US, context=context, security=security)
            return reply if isinstance(reply, NoReply | ProposalReply) else reply.answer
