"""Run the commands of an import on a copy of the servers' state."""

from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Final

from es.machine import Accepted, Decision, ReadResult
from es.name_validation import ID_MAX, TEXT_CHARS_MAX
from projections.rooms.commands import (
    Amendment,
    Answer,
    Change,
    Command,
    Correct,
    CorrectPlacements,
    Proposal,
    Release,
    Reserve,
    Result,
)
from projections.rooms.decisions.booking_states import booking_from_state
from projections.rooms.decisions.read_position import bookings_named_by
from projections.rooms.decisions.results import result_of
from projections.rooms.decisions.retries import without_past_rooms
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.name_matching import SimilarNameIndex
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of, with_attribution
from projections.rooms.events import Reinstated, faculty_actor
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.import_ids import derive_next_id
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.solver.plan_types import Section
from projections.rooms.policies.departments import CourseNames, preferred_department_rooms
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel

NO_CORRECTION: Final = CorrectPlacements("", "", "", "")
"""The base of a previewed correction. Its sender adds the id, term, actor, reason and current day."""

_LONGEST_REASON: Final = "x" * TEXT_CHARS_MAX
"""A reason counts towards an event's size. With a short one, a preview would accept a correction that is too large."""


class DryRun:
    """Decide and apply commands with `machine`, which holds the state after event `seq`.

    The machine must be discarded afterwards. `now_us` is the current log time, and `since` the day to send with each
    command.
    """

    def __init__(self, machine: RoomsMachine, seq: int, now_us: int, faculties: Mapping[int, str]) -> None:
        self._machine = machine
        self._seq = seq
        self._now_us = now_us
        self.faculties = faculties
        self._program_ids: dict[tuple[int, str], int] = {}
        self._next_program_id = ID_MAX
        self.since = ""
        self.role = ""
        """The role in which commands are decided in a term with rules. By default, their actors imply it."""
        self.moved: set[tuple[int, str]] = set()
        """The faculty id and transaction id of each request that a correction has moved."""
        self.corrected: set[tuple[int, str]] = set()
        """The same for each request that a correction has moved or amended."""
        self.names: defaultdict[int, SimilarNameIndex] = defaultdict(SimilarNameIndex)
        for (faculty_id, program_id), name in sorted(machine.inventory.programs.items()):
            self._program_ids[faculty_id, name] = program_id
            self.names[faculty_id].add(name)
        while due_events := machine.due(now_us, 1_000):
            self._apply_decision(Accepted(due_events, None))

    @property
    def state(self) -> WriteModel:
        return self._machine.inventory

    @property
    def now(self) -> Moment:
        return self._machine.moment_at(self._now_us)

    def copy(self) -> DryRun:
        return self.checkpoint()()

    def checkpoint(self) -> Callable[[], DryRun]:
        """Return a function that makes a copy with the present state. Most of the work waits until it is called."""
        saved = self._machine.to_plain()
        seq = self._seq

        def restore() -> DryRun:
            machine = self._machine.fresh()
            machine.restore(saved)
            return DryRun(machine, seq, self._now_us, self.faculties)

        return restore

    def term(self, term_name: str) -> Term:
        """Return an open term, or an empty one with the rooms and dates that its first request would give it."""
        if (term := self.state.terms.get(term_name)) is None:
            term = Term(term_name, 0, self._machine.settings.catalog)
            if (calendar := self._machine.settings.calendar_of(term_name)) is not None:
                term.set_calendar(calendar, ())
                term.neighbors = self.state.overlapping_terms(term_name, calendar)
        return term

    def ignore_departments(self) -> None:
        """Decide further requests as if no room had a department."""
        self._machine.settings = replace(self._machine.settings, prefers_department_rooms=False)

    def course_names(self, faculty_id: int, program: str) -> CourseNames:
        """Return the names that the log has for a course, or will have after its first request."""
        faculty = self.state.faculties.get(faculty_id, self.faculties.get(faculty_id, ""))
        return CourseNames(faculty, program)

    def section_to_plan(self, term: Term, faculty_id: int, program: str, fit: Requirements, *, is_lab: bool) -> Section:
        return Section(
            faculty_id,
            self.program_id(faculty_id, program),
            fit._replace(details=(), origin=(), accounts=(), assignments=()),  # equal demands must compare equal
            is_lab,
            preferred_department_rooms(term.catalog, self.course_names(faculty_id, program), fit),
        )

    def outcome(self, request: ImportedRequest) -> TransactionOutcome | None:
        return self.state.find_outcome(request.faculty_id, request_id_of(request.transaction_id))

    def is_held(self, request: ImportedRequest) -> bool:
        return self.state.holds.find(request.faculty_id, request_id_of(request.transaction_id)) is not None

    def stored_result(self, request: ImportedRequest, outcome: TransactionOutcome | None = None) -> Result:
        """Return what a retry of a finished request would get. Pass its `outcome` if that is at hand."""
        outcome = outcome or self.outcome(request)
        today = self._machine.settings.today
        assert outcome is not None
        result = result_of(self.state, request.transaction_id, request.faculty_id, outcome)
        if outcome.now is not None and today is not None:
            key = request.faculty_id, request_id_of(request.transaction_id)
            result = without_past_rooms(ReadResult(result), self.state, key, today(self._now_us)).answer
        return result

    def decide_request(
        self,
        request: ImportedRequest,
        planned_room_id: str | None,
        term: str,
        over_capacity: bool = False,
        elsewhere: tuple[Substitute, ...] = (),
    ) -> Decision:
        request = request.as_sent()
        reserve = Reserve(
            transaction_id=request.transaction_id,
            faculty_id=request.faculty_id,
            faculty=self.faculties[request.faculty_id],
            program_id=self.program_id(request.faculty_id, request.program),
            program=request.program,
            term=term,
            classrooms=request.classrooms,
            labs=request.labs,
            fit=requirements_to_send(request.fit, self.since),
            planned=planned_room_id,
            planned_only=over_capacity,
            over_capacity=over_capacity,
            accept=True,
            elsewhere=elsewhere,
        )
        return self._decide(reserve)

    def reserve(
        self,
        request: ImportedRequest,
        planned_room_id: str | None,
        term: str,
        over_capacity: bool = False,
        elsewhere: tuple[Substitute, ...] = (),
    ) -> Result:
        decision = self.decide_request(request, planned_room_id, term, over_capacity, elsewhere)
        self._apply_decision(decision)
        if isinstance(decision.answer, Proposal):  # it was already pending
            decision = self._decide(Answer(request.transaction_id, request.faculty_id, accept=True))
            self._apply_decision(decision)
        assert isinstance(decision.answer, Result), "accepting a proposal must produce a result"
        return decision.answer

    def correct(
        self, term: str, changes: tuple[Change, ...] = (), amendments: tuple[Amendment, ...] = ()
    ) -> Result | None:
        """Apply a correction, or return its refusal."""
        name = f"preview-{self._seq}", term, "operator:preview", _LONGEST_REASON
        correction: Correct | CorrectPlacements = Correct(*name, changes=changes)
        if amendments or self.since:
            correction = CorrectPlacements(*name, changes=changes, amendments=amendments, since=self.since)
        self.moved.update((change.faculty_id, change.transaction_id) for change in changes)
        return self._correct(correction)

    def apply(self, term: str, correction: CorrectPlacements) -> Result | None:
        """Apply a correction that is based on `NO_CORRECTION`, or return its refusal."""
        command = correction._replace(
            transaction_id=f"preview-{self._seq}", term=term, actor="operator:preview", reason=_LONGEST_REASON
        )
        return self._correct(command._replace(since=self.since))

    def _correct(self, correction: Correct | CorrectPlacements) -> Result | None:
        answer = self.execute(correction)
        if isinstance(answer, Result):
            return answer
        self.corrected.update(bookings_named_by(correction))
        return None

    def booking(self, faculty_id: int, transaction_id: str) -> BookingState:
        return booking_from_state(self.state, (faculty_id, request_id_of(transaction_id)))

    def release(self, transaction_id: str, faculty_id: int) -> None:
        release = Release(transaction_id, faculty_id, faculty_actor(faculty_id), "", since=self.since, by_import=True)
        if isinstance(decision := self._decide(release), Accepted):
            # Before format level 7, only a release with an attribution can be reversed.
            events = tuple(with_attribution(event, Attribution(import_id="preview")) for event in decision.events)
            self._apply_decision(Accepted(events, None))

    def reverse_release(self, transaction_id: str, faculty_id: int) -> None:
        """Take back a `release` that will not be sent, so that no rule or quota applies. Its rooms must be free."""
        request_id = request_id_of(transaction_id)
        if (outcome := self.state.find_outcome(faculty_id, request_id)) and outcome.released_seq:
            event = event_of(Reinstated(faculty_id, "preview"), faculty_actor(faculty_id), request_id)
            self._apply_decision(Accepted((event,), None))

    def with_unused_id(self, request: ImportedRequest) -> ImportedRequest:
        while self.outcome(request) is not None:
            request = request._replace(transaction_id=derive_next_id(request.transaction_id))
        return request

    def execute(self, command: Command) -> object:
        """Decide and apply any command, and return its answer."""
        decision = self._decide(command)
        self._apply_decision(decision)
        return decision.answer

    def answer_to(self, command: Command) -> object:
        """Return the answer that a command would get, without applying it."""
        return self._decide(command).answer

    def _decide(self, command: Any) -> Decision:
        if self.role:
            command = command._replace(attribution=Attribution(role=self.role))
        return self._machine.decide(command, self._now_us)

    def _apply_decision(self, decision: Decision) -> None:
        for event in decision.events if isinstance(decision, Accepted) else ():
            self._seq += 1
            self._machine.evolve(event, self._seq, self._now_us)

    def program_id(self, faculty_id: int, name: str) -> int:
        """Return a program's id.

        A new program gets an arbitrary unused id, since the id that its faculty will assign does not affect the
        preview.
        """
        number = self._program_ids.get((faculty_id, name))
        if number is None:
            while (faculty_id, self._next_program_id) in self.state.programs:
                self._next_program_id -= 1
            number = self._program_ids[faculty_id, name] = self._next_program_id
            self._next_program_id -= 1
            self.names[faculty_id].add(name)
        return number


def requirements_to_send(requirements: Requirements | None, since: str) -> Requirements | None:
    """Return a row's requirements as they are sent. The primary derives their schedule again."""
    if not since:
        return requirements
    return (requirements or ANY)._replace(since=since, schedule=(), cancelled=(), earlier_seats=(), series=())
