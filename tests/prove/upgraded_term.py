"""Change the bookings of a running term for some dates, while the servers run different versions."""

from datetime import timedelta
from typing import Any, Final
from uuid import uuid4

from nodes.config.cluster import ClusterConfig
from nodes.config.today import current_time
from nodes.rooms import principals
from nodes.rooms.clients.operator_client import NoReply, ProposalReply, ask_servers
from nodes.rooms.clients.program_client import AdaptiveTimeout, ProgramReply, ask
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
from projections.rooms.commands import ACCEPTED, RELEASED, Amendment, Change
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory

PROGRAM, FACULTY_ID = "Physics", 1
PAST: Final = (-28, -21, -14, -7)
FUTURE: Final = (0, 7, 14, 21, 28)
"""The meetings of a weekly booking, in days from today."""

REPLY_WITHIN_US: Final = 30_000_000


class UpgradedTerm:
    """A term and its bookings. `problems` collects failed checks."""

    def __init__(self, config: ClusterConfig, name: str) -> None:
        self._config = config
        self._name = name
        self._today = current_time(None).date()
        self._series = Requirements(hours=parse_meeting_times([f"{DAYS[self._today.weekday()]} 08:00-10:00"]))
        self._exam = Requirements(dates=((self._day(3), 9 * 60, 11 * 60),))
        self.problems: list[str] = []
        self._expect_success(DatesRequest(self._id("dates"), self._name, self._day(PAST[0]), self._day(FUTURE[-1])))
        self._rooms = {
            name: self._expect_success(self._request(name, self._series)).classrooms[0]
            for name in ("amended", "cancelled", "moved", "released")
        }
        self._change_bookings()

    def _change_bookings(self) -> None:
        amendment = Amendment(FACULTY_ID, self._id("amended"), seats=5, details=(("title", "Optics"),))
        self._expect_success(self._correction(amendments=(amendment,)))
        self._expect_success(self._cancellation(7))
        self._expect_success(
            self._correction(changes=(Change(FACULTY_ID, self._id("moved"), self._rooms["moved"], None),))
        )
        self._expect_success(ReleaseRequest(self._id("released"), FACULTY_ID, "upgrade", since=self._day(0)))
        self._expect_success(self._request("exam", self._exam))
        self._expect_success(self._request("late", self._series._replace(since=self._day(0))))

    def check_log(self) -> None:
        """Compare every meeting in the log with what `_change_bookings` asked for."""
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

    def _meetings(self, history: RequestHistory, name: str) -> dict[int, str]:
        term, rooms_by_day = history.terms[self._name], {}
        for row in history.rows_with_id(self._id(name)):
            placements = (history.past_placements if history.ended[row] else history.placements)(row, history.seq)
            for room, times, _ in placements:
                for day, _, _ in DatedTimes(times, history.hours(row), term.calendar_at(history.seq)).occurrences():
                    rooms_by_day[(day - self._today).days] = term.catalog.ids[room]
        return rooms_by_day

    def _id(self, name: str) -> str:
        return f"{self._name} {name}"

    def _day(self, offset: int) -> str:
        return str(self._today + timedelta(days=offset))

    def _request(self, name: str, requirements: Requirements) -> ProgramRequest:
        return ProgramRequest(PROGRAM, 1, 0, self._name, self._id(name), fit=requirements._replace(group=name))

    def _correction(self, **fields: Any) -> PlacementsRequest:
        return PlacementsRequest(str(uuid4()), self._name, "upgrade", since=self._day(0), **fields)

    def _cancellation(self, offset: int) -> PlacementsRequest:
        amendment = Amendment(FACULTY_ID, self._id("cancelled"), cancels=True)
        return self._correction(amendments=(amendment,), first=self._day(offset), last=self._day(offset))

    def _expect_success(self, request: Any) -> Any:
        reply = self._send(request)
        is_successful = isinstance(reply, Res) and (reply.status == ACCEPTED or reply.code == RELEASED)
        if not (is_successful or isinstance(reply, TermChangeReply)):
            self.problems.append(f"{request} got {reply}")
        return reply

    def _send(self, request: Any) -> Any:
        config, faculty = self._config, principals.faculty(FACULTY_ID)
        with sockets.context() as context:
            if isinstance(request, ProgramRequest):
                security = security_of(config, principals.program(FACULTY_ID))
                endpoint = config.faculty(FACULTY_ID).endpoint
                result = ask(faculty, endpoint, request, AdaptiveTimeout(), context=context, security=security)
                return result.res if isinstance(result, ProgramReply) else result
            security = security_of(config, principals.principal("operator:local"))
            endpoints = {server.name: server.requests for server in config.servers}
            reply = ask_servers(endpoints, request, REPLY_WITHIN_US, context=context, security=security)
            return reply if isinstance(reply, NoReply | ProposalReply) else reply.answer
