"""Simulated rooms workload with two web interfaces that change the directory and book rooms for their users.

The interfaces race to redeem the same links and to import the same term, and use grants after their revocation.
They also release and reinstate bookings in a term with dates.
In a term with rules, they race to answer each other's requests. They also bind and remove the same person.
"""

from collections import Counter
from collections.abc import Generator
from datetime import timedelta
from functools import partial
from hashlib import sha256
from itertools import count, pairwise
from typing import Any, TypeAlias

from es.replication.effects import Refusal
from es.testing.checker import InvariantViolation
from es.testing.cluster import SimulatedCluster
from ops.lab.sim.rooms_load import FACULTIES, REGISTRAR, THINK_US, RoomsLoad, SimulatedClient
from ops.lab.sim.small_rooms_config import MONDAY
from projections.rooms.commands import (
    ACCEPTED,
    BUSY,
    INVALID,
    Amendment,
    Answer,
    CorrectPlacements,
    OpenTerm,
    Proposal,
    Reinstate,
    Release,
    Reserve,
    Result,
    SetTermDates,
    SetTermRules,
    TermChangeResult,
)
from projections.rooms.decisions.read_position import overtaking_seq
from projections.rooms.directory import events
from projections.rooms.directory.commands import INVALID_GRANT, ChangeDirectory
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.directory.grants import FEED, LINK, PERSON, Grant, grant_id_of
from projections.rooms.directory.left_out_rows import LeftOutRow
from projections.rooms.domain.attribution import COMMAND, OIDC, PROXY, Attribution
from projections.rooms.domain.catalog import CLASSROOM, Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_rules import EVERYONE, REQUESTER_ROLE
from projections.rooms.events import faculty_actor

Script: TypeAlias = Generator[Any, Result]
"""Yields an interface's commands, and receives the first definite answer to each."""

ADDED_FACULTY = FACULTIES + 1
DATED_TERM = "dated term"
RULED_TERM = "term with rules"
PENDING = "PENDING"
ACCOUNT = "eva@example.edu"
MAIL_LEASE_MS = 500
SEMINAR_ROOM = Room("seminar room", CLASSROOM, "annex", 20)
SMALL_ROOM = Room("small room", CLASSROOM, "annex", 10)

_reserve_room = partial(Reserve, faculty_id=ADDED_FACULTY, faculty="", program_id=0, classrooms=1, labs=0)


class DirectoryLoad(RoomsLoad):
    """A rooms workload with two web interfaces. `outcomes` counts their answers by kind of command and result."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.interfaces = {name: SimulatedClient(name, ADDED_FACULTY, "a") for name in (-1, -2)}
        self.outcomes: Counter[tuple[str, str]] = Counter()
        self._scripts_by_interface = {name: self._generate_commands(name) for name in self.interfaces}
        self._answered_seqs: dict[int, int] = {}
        """The event of each interface's latest answer."""
        self._request_ids = count()
        self._sessions_by_link: dict[str, str] = {}
        """The session that each link began."""
        self._request_outcomes: dict[str, tuple[Result, int | None]] = {}
        self._latest_request_id = ""
        self._read_seqs: dict[int, int] = {}
        """For each event that changed the shared booking, the position at which it was planned."""

    def start(self, cluster: SimulatedCluster) -> None:
        super().start(cluster)
        for client in self.interfaces.values():
            cluster.call_later(self.random.randint(0, 300_000), self._continue_script, client, None)

    def idle(self) -> bool:
        return super().idle() and all(client.command is None for client in self.interfaces.values())

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        name, number, command, _ = waiter
        client = self.interfaces.get(name)
        if client is None:
            super().receive(waiter, answer, node, seq)
            return
        if isinstance(answer, Proposal):
            answer = Result(answer.transaction_id, PENDING)
        if isinstance(answer, TermChangeResult):
            answer = Result(answer.transaction_id, ACCEPTED)
        if isinstance(answer, Refusal) or answer.code == BUSY:
            return
        change = getattr(command, "change", command)
        if isinstance(change, events.LinkRedeemed) and answer.status == ACCEPTED:
            first_session = self._sessions_by_link.setdefault(change.grant_id, change.session_hash)
            if first_session != change.session_hash:
                raise InvariantViolation("I5", f"the link {change.grant_id} began two sessions")
        if isinstance(command, Answer) and answer.status != INVALID:
            first_outcome = self._request_outcomes.setdefault(command.transaction_id, (answer, seq))
            if first_outcome != (answer, seq):
                raise InvariantViolation("I5", f"{command} got {answer} after {first_outcome}")
        if isinstance(command, CorrectPlacements) and command.read_seq and answer.status == ACCEPTED and seq:
            self._check_no_update_is_lost(command.read_seq, seq)
        # With `at`, a reinstatement ends with a correction, and the reply names that event.
        if isinstance(command, Release | Reinstate) and command.at is None and seq is not None:
            self.journal.record_receipt(seq, "Released" if isinstance(command, Release) else "Reinstated", command)
        if client.number == number and client.command is not None:
            self.outcomes[type(change).__name__, answer.code or answer.status] += 1
            client.target, client.command = node, None
            self._answered_seqs[name] = seq or 0
            self.cluster.call_later(self.random.randint(*THINK_US), self._continue_script, client, answer)

    def _check_no_update_is_lost(self, read_seq: int, seq: int) -> None:
        self._read_seqs[seq] = read_seq
        for earlier, later in pairwise(sorted(self._read_seqs)):
            if self._read_seqs[later] < earlier:
                raise InvariantViolation("I6", f"event {later} was planned before event {earlier} changed its booking")

    def _continue_script(self, client: SimulatedClient, answer: Any) -> None:
        if not self.stopped:
            client.number += 1
            client.command = self._scripts_by_interface[client.name].send(answer)
            self._send_attempt(client)

    def _generate_commands(self, name: int) -> Script:
        actor = f"web:{-name}"

        def build_change_command(event: events.DirectoryChange) -> ChangeDirectory:
            return ChangeDirectory(f"web-{next(self._request_ids)}", event, actor)

        role = faculty_actor(ADDED_FACULTY)
        yield build_change_command(events.FormatLevelRaised(NEWEST_LEVEL))
        yield build_change_command(events.FacultiesAdded(((ADDED_FACULTY, "added faculty"),)))
        while True:
            # An interface that starts before the latest link was redeemed creates the same link, and races for it.
            number = len(self._sessions_by_link)
            secret_hash = _hash_secret(f"link {number}")
            key = (role, f"key {number}")
            link = Grant(grant_id_of(secret_hash), LINK, f"person {number}", secret_hash, (key,))
            yield build_change_command(events.GrantCreated(link))
            answer = yield build_change_command(events.LinkRedeemed(link.id, _hash_secret(f"{actor} {number}"), 0))
            yield build_change_command(events.CurrentTermChosen(self.terms[-1]))
            import_id = f"import-{next(self._request_ids)}"
            yield build_change_command(events.ImportStarted(import_id, self.terms[-1], (ADDED_FACULTY,), "digest"))
            meanings = (("Type", f"type {number}", "lab"),)
            yield build_change_command(events.ImportAnswersSaved("header", (ADDED_FACULTY,), "", meanings))
            left_out = (LeftOutRow(ADDED_FACULTY, f"course {number}", "Mo 1-3"),)
            yield build_change_command(events.RowsLeftOut(self.terms[-1], ADDED_FACULTY, rows=left_out))
            person = Attribution(link.name, LINK, link.id, import_id, role=role)
            request = _reserve_room(
                transaction_id=f"web-{next(self._request_ids)}", program=f"course {number}", term="", accept=True
            )
            request = request._replace(term=self.terms[-1], default_term=True, by_name=True, attribution=person)
            yield request
            # The import releases the booking and is undone, while other clients may take the room.
            booking = (request.transaction_id, ADDED_FACULTY, role)
            undo = person._replace(import_id="")
            yield Release(*booking, "not in the list", by_import=True, attribution=person)
            yield Reinstate(*booking, "undone", self._answered_seqs[name], undo._replace(undone_import_id=import_id))
            # The same course through a faculty's process, which has an id of its own for it.
            yield request._replace(
                transaction_id=f"web-{next(self._request_ids)}", program_id=number + 1, by_name=False, attribution=None
            )
            if answer.status == ACCEPTED:
                yield build_change_command(
                    self.random.choice((events.GrantsRevoked((link.id,), "revoked"), events.KeyRevoked(*key)))
                )
                answer = yield request
                if answer.code != INVALID_GRANT:
                    raise InvariantViolation("I6", f"{request} got {answer} after its grant was revoked")
            # The interfaces compete for the mail. The audit checks which positions the primary accepts.
            seq = self._answered_seqs[name]
            position = events.MailPositionSaved("simulated", str(-name), MAIL_LEASE_MS, seq, seq, is_finished=True)
            yield build_change_command(position)
            # In random order, because most schedules end before the round does.
            scripts = (
                self._generate_request_commands,
                self._generate_undo_commands,
                self._generate_instructor_commands,
                self._generate_conditional_changes,
                self._generate_people_commands,
            )
            for script in self.random.sample(scripts, len(scripts)):
                yield from script(name)

    def _open_term_with_rules(self) -> Script:
        yield OpenTerm("open with rules", RULED_TERM, (SEMINAR_ROOM,), REGISTRAR)
        yield SetTermDates("dates with rules", RULED_TERM, REGISTRAR, str(MONDAY), str(MONDAY + timedelta(weeks=8)))
        yield SetTermRules("rules", RULED_TERM, REGISTRAR, EVERYONE, lock_past=True)

    def _generate_request_commands(self, name: int) -> Script:
        """Ask for a room, and end the latest request of either interface in one of the ways that it can end."""
        yield from self._open_term_with_rules()
        yield SetTermRules("limits", RULED_TERM, REGISTRAR, longest_hours=2)
        for _ in range(3):
            number = next(self._request_ids)
            meeting = str(MONDAY + timedelta(number % 50)), 600, 660
            request = _reserve_room(transaction_id=f"web-{number}", program="talk", term=RULED_TERM, by_name=True)
            lecturer = Attribution("lecturer", PROXY, role=REQUESTER_ROLE)
            self._latest_request_id = request.transaction_id
            yield request._replace(fit=Requirements(dates=(meeting,)), planned=SEMINAR_ROOM.id, attribution=lecturer)
            approval = Answer(self._latest_request_id, ADDED_FACULTY, accept=True)
            yield approval  # as a program would send it; the audit reports it if the primary accepts it
            coordinator = Attribution(f"coordinator {-name}", PROXY, role=faculty_actor(ADDED_FACULTY))
            day = meeting[0]
            yield self.random.choice(
                (
                    approval._replace(attribution=coordinator),
                    approval._replace(attribution=coordinator, accept=False, reason="exam week"),
                    approval._replace(attribution=lecturer, accept=False),
                    CorrectPlacements(
                        f"close-{number}", RULED_TERM, REGISTRAR, "flood", (SEMINAR_ROOM.id,), first=day, last=day
                    ),
                )
            )
            if approval.transaction_id != request.transaction_id:
                # Unanswered requests stay pending for days, and would use up the faculty's small quota of holds.
                yield Answer(request.transaction_id, ADDED_FACULTY, accept=False, attribution=lecturer)

    def _generate_instructor_commands(self, name: int) -> Script:
        """Cancel meetings of a class while the other interface gives it to a colleague. The audit checks who may."""
        yield from self._open_term_with_rules()
        accounts = (f"instructor{name}@example.edu",)
        instructor = Attribution(accounts[0], PROXY, role=REQUESTER_ROLE)
        requirements = Requirements(hours=parse_meeting_times(["MO 14:00-16:00"]), accounts=accounts)
        yield _reserve_room(
            transaction_id="class", program="course 0", term=RULED_TERM, fit=requirements, accept=True, by_name=True
        )
        amendment = Amendment(ADDED_FACULTY, "class")
        number = next(self._request_ids)
        change = CorrectPlacements(f"assign-{number}", RULED_TERM, faculty_actor(ADDED_FACULTY), "illness")
        yield change._replace(amendments=(amendment._replace(accounts=accounts),))
        first = MONDAY + timedelta(weeks=number % 8)
        cancellation = change._replace(amendments=(amendment._replace(cancels=True),), attribution=instructor)
        for last in (first + timedelta(weeks=1), first):
            yield cancellation._replace(transaction_id=f"cancel-{number}", first=str(first), last=str(last))
        secret_hash = _hash_secret(f"feed {number}")
        feed = Grant(grant_id_of(secret_hash), FEED, instructor.name, secret_hash, subject=PERSON)
        yield ChangeDirectory(f"feed-{number}", events.GrantCreated(feed), f"web:{-name}", instructor._replace(role=""))

    def _generate_people_commands(self, name: int) -> Script:
        """Act as a person whom both interfaces add, bind and remove. The audit checks what the primary accepts."""
        role = faculty_actor(ADDED_FACULTY)
        clearings: list[events.DirectoryChange] = [events.BindingCleared(ACCOUNT), events.AllBindingsCleared()]
        changes: list[events.DirectoryChange] = [
            events.RolesAssigned(ACCOUNT, (self.random.choice((role, REQUESTER_ROLE)),)),
            events.SubjectBound(ACCOUNT, _hash_secret(f"subject {name}")),
            events.SessionsEnded(ACCOUNT),
            *self.random.sample(clearings, 2),
            events.PersonRemoved(ACCOUNT),
        ]
        for change in changes:
            yield ChangeDirectory(f"web-{next(self._request_ids)}", change, f"web:{-name}")
            if isinstance(change, events.RolesAssigned | events.PersonRemoved):
                transaction_id = f"web-{next(self._request_ids)}"
                request = _reserve_room(
                    transaction_id=transaction_id, program="course 0", term=self.terms[-1], accept=True
                )
                yield request._replace(by_name=True, attribution=Attribution(ACCOUNT, OIDC, role=role))
        yield ChangeDirectory(f"web-{next(self._request_ids)}", events.ErasureOrdered(ACCOUNT, ()), REGISTRAR)

    def _generate_undo_commands(self, name: int) -> Script:
        """Book a room that is too small, release it for some weeks, reinstate fewer, and take the booking back."""
        yield ChangeDirectory(f"web-{next(self._request_ids)}", events.TimeZoneChosen("America/Bogota"), REGISTRAR)
        yield OpenTerm("open", DATED_TERM, (SMALL_ROOM,), REGISTRAR)
        yield SetTermDates("dates", DATED_TERM, REGISTRAR, str(MONDAY), str(MONDAY + timedelta(weeks=8)))
        transaction_id = f"web-{next(self._request_ids)}"
        person = Attribution("registrar", COMMAND)
        requirements = Requirements(SMALL_ROOM.seats + 1, hours=parse_meeting_times(["MO 08:00-10:00"]))
        request = _reserve_room(transaction_id=transaction_id, program="course 0", term=DATED_TERM, fit=requirements)
        yield request._replace(planned=SMALL_ROOM.id, planned_only=True, over_capacity=True, accept=True, by_name=True)
        release = Release(transaction_id, ADDED_FACULTY, REGISTRAR, "undone", attribution=person)
        yield release._replace(by_import=True, at=(Period(weeks=parse_week_ranges(["3-53"])),))
        later_weeks = (Period(weeks=parse_week_ranges(["5-53"])),)
        yield Reinstate(transaction_id, ADDED_FACULTY, REGISTRAR, "undone", self._answered_seqs[name], at=later_weeks)
        yield release._replace(is_undo=True)

    def _generate_conditional_changes(self, name: int) -> Script:
        """Change a booking that both interfaces share. Each learns of changes only when it is overtaken."""
        yield OpenTerm("open", DATED_TERM, (SMALL_ROOM,), REGISTRAR)
        requirements = Requirements(hours=parse_meeting_times(["TU 08:00-10:00"]))
        yield _reserve_room(
            transaction_id="shared", program="course 0", term=DATED_TERM, fit=requirements, accept=True, by_name=True
        )
        read_seq = self._answered_seqs[name]
        for _ in range(3):
            change_id = f"web-{next(self._request_ids)}"
            amendments = (Amendment(ADDED_FACULTY, "shared", name=change_id),)
            change = CorrectPlacements(change_id, DATED_TERM, REGISTRAR, "renamed", amendments=amendments)
            answer = yield change._replace(read_seq=read_seq)
            read_seq = overtaking_seq(answer.reason) or read_seq


def _hash_secret(secret: str) -> str:
    return sha256(secret.encode()).hexdigest()
