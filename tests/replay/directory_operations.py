"""Changes of the directory for the generated histories, and probes of what they leave behind."""

from __future__ import annotations

from itertools import count, cycle

from projections.rooms.commands import (
    Amendment,
    Answer,
    CorrectPlacements,
    OpenTerm,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.directory import events
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.directory.grants import FEED, TOKEN
from projections.rooms.domain.attribution import COMMAND, OIDC, PROXY, Attribution
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from tests.replay.coverage import amended_fields
from tests.replay.probes import Probe
from tests.unit.rooms.directory.office import grant, hash_of, holder_of

FACULTY = 50
OPERATOR = "operator:ana"
ACCOUNT = "luis@example.edu"
ROLE = f"faculty:{FACULTY}"
COORDINATOR = Attribution("carla", PROXY, role=ROLE)
PEOPLE_CHANGES = (
    events.RolesAssigned(ACCOUNT, (ROLE,)),
    events.SubjectBound(ACCOUNT, hash_of("first subject")),
    events.BindingCleared(ACCOUNT),
    events.RolesAssigned(ACCOUNT, ("faculty:1",)),
    events.SubjectBound(ACCOUNT, hash_of("second subject")),
    events.PersonRemoved(ACCOUNT),
    events.AllBindingsCleared(),
)


class DirectoryOperations:
    """Sends a command and a change of a person at each step, once another operation has activated the directory."""

    def __init__(self, campus):
        self._campus, self._grants, self._import_ids = campus, [], []
        self._ruled_term = None
        self._people_changes = cycle(PEOPLE_CHANGES)
        self._commands = (command for number in count() for command in self._round(number))

    def step(self):
        campus = self._campus
        if campus.history.directory.is_active:
            self._send(next(self._commands))
        if campus.history.directory.allows_people:
            self._send(next(self._people_changes))

    def _send(self, command):
        campus = self._campus
        if isinstance(command, events.DirectoryChange):
            command = ChangeDirectory("directory", command, "web:a")
        [(answer, _)] = campus.cluster.execute([command])
        is_denied = isinstance(command, Reserve) and command.planned is None
        expected_codes = ("NOT_ENOUGH_ROOMS",) if is_denied else (None, "RELEASED", "REJECTED")
        assert getattr(answer, "code", None) in expected_codes, answer
        campus.cluster.counts.update(amended_fields(command))
        campus.wait(0)

    def _round(self, number):
        key = ROLE, f"key {number}"
        link = grant(f"person {number}")._replace(scope=(key,))
        token = grant(f"token {number}", kind=TOKEN)._replace(scope=(key, ("faculty:1", "key")))
        feed = grant(f"feed {number}", kind=FEED, subject="room")
        self._grants += link, token, feed
        yield events.GrantCreated(link)
        yield events.LinkRedeemed(link.id, hash_of(f"session {number}"), 0)
        self._import_ids.append(f"directory import {number}")
        yield events.ImportStarted(self._import_ids[-1], "next term", (FACULTY,), f"digest {number}")
        yield _request(f"by name {number}", f"course {number}", by_name=True, attribution=holder_of(link, ROLE))
        yield _request(f"by id {number}", f"course {number}", program_id=number + 1)
        yield events.GrantCreated(token)
        yield events.KeyRevoked(*key)
        yield events.FacultiesAdded(((FACULTY + 1 + number, f"added faculty {number}"),))
        yield events.CurrentTermChosen(f"next term {number}")
        yield events.GrantCreated(feed)
        yield events.GrantsRevoked((token.id,), "revoked")
        yield events.FormatLevelRaised(NEWEST_LEVEL)
        yield events.ImportAnswersSaved("header", (FACULTY,), "program,-", (("Type", f"type {number}", "lab"),))
        position = events.MailPositionSaved("replayed", "a", 300_000, number, number, "owner:eva", ("owner:ana",))
        yield position
        yield position._replace(deferred=(), is_finished=True)
        yield from self._undo_round(f"crowded {number}")
        yield from self._requests_round(f"ruled {number}")

    def _requests_round(self, name):
        """Ask for a room three times. One request is approved, one rejected, and a closure ends the last."""
        yield OpenTerm(f"open {name}", name, (Room(name, "classroom", "annex", 10),), OPERATOR)
        yield SetTermDates(f"dates {name}", name, OPERATOR, "2031-03-03", "2031-04-25")
        yield SetTermRules(f"rules {name}", name, OPERATOR, "everyone", lock_past=True, pending_max=3)
        yield SetTermRules(f"limits {name}", name, OPERATOR, longest_hours=8)
        self._ruled_term = name
        for day in (3, 4, 5):
            yield _room_request(f"{name} {day}", name, day)
        yield Answer(f"{name} 3", FACULTY, True, COORDINATOR)
        yield Answer(f"{name} 4", FACULTY, False, COORDINATOR, "exam week")
        yield CorrectPlacements(f"close {name}", name, OPERATOR, "flood", (name,), first="2031-03-05")

    def _undo_round(self, name):
        """Book a room that is too small, release it for some weeks, reinstate fewer, and take the booking back."""
        yield OpenTerm(f"open {name}", name, (Room(name, "classroom", "annex", 10),), OPERATOR)
        yield SetTermDates(f"dates {name}", name, OPERATOR, "2031-01-06", "2031-02-28")
        requirements = Requirements(11, hours=parse_meeting_times(["MO 08:00-10:00"]), accounts=("eva@example.edu",))
        request = _request(name, "course 0", term=name, classrooms=1, fit=requirements, accept=True, by_name=True)
        yield request._replace(planned=name, planned_only=True, over_capacity=True)
        day = "2031-01-13"
        for index, values in enumerate(({"cancels": True, "accounts": (ACCOUNT,)}, {"restores": ((day, 480, 600),)})):
            correction = CorrectPlacements(f"amend {name} {index}", name, OPERATOR, "illness", first=day, last=day)
            yield correction._replace(amendments=(Amendment(FACULTY, name, **values),))
        release = Release(name, FACULTY, OPERATOR, "undone", attribution=Attribution("ana", COMMAND))
        yield release._replace(by_import=True, at=(Period(weeks=parse_week_ranges(["3-53"])),))
        [booking] = self._campus.history.bookings_with_id(name)
        later_weeks = (Period(weeks=parse_week_ranges(["5-53"])),)
        yield Reinstate(name, FACULTY, OPERATOR, "undone", booking.ended_seq, at=later_weeks)
        yield release._replace(is_undo=True)

    def probes(self):
        """Return requests that depend on the grants, imports and program ids, which every copy must decide alike."""
        attributions = [holder_of(each, ROLE) for each in self._grants[-6:]]
        attributions += [Attribution(import_id=import_id) for import_id in self._import_ids[-2:]]
        attributions.append(Attribution(ACCOUNT, OIDC, role=ROLE))
        # Its answer depends on the rules, and on the owner's pending requests.
        room_requests = [Probe(_room_request("probe", self._ruled_term, 6), {})] if self._ruled_term else []
        return room_requests + [
            Probe(_request("probe", program, by_name=True, default_term=True, attribution=attribution), {})
            for attribution in attributions
            for program in ("course 0", "new course")
        ]


def _room_request(transaction_id, term, day):
    requirements = Requirements(dates=((f"2031-03-0{day}", 600, 660),))
    lecturer = Attribution("Eva", PROXY, role="requester")
    return _request(
        transaction_id, "talk", term=term, classrooms=1, fit=requirements, planned=term, attribution=lecturer
    )


def _request(transaction_id, program, **fields):
    """Return a request that is denied, so that it takes no room from the other operations."""
    return Reserve(transaction_id, FACULTY, "F50", 0, program, "directory term", 1_000, 0)._replace(**fields)
