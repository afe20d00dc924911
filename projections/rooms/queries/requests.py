"""Query the lifecycle of requests: what was requested, what was proposed and how it ended."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date
from functools import cache
from itertools import islice
from typing import NamedTuple

from es.name_validation import fold_for_search
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.requirements import ANY, Requirements, display_name, section_name
from projections.rooms.history.store import CLOSED, DENIED, RELEASED, RESULTS, RequestHistory
from projections.rooms.queries.request_schedules import schedule_of


class EventTime(NamedTuple):
    """An event's sequence number and log time."""

    seq: int
    ts_us: int


class EndEvent(NamedTuple):
    """The event that ended a proposal or allocation: a release with its reason, or the closing of the term."""

    seq: int
    ts_us: int
    actor: str
    reason: str | None


class CorrectionEvent(NamedTuple):
    """An event that moved a request from `room` to `to`, or released `room` if `to` is None.

    `room` is empty if the request had none.
    """

    seq: int
    ts_us: int
    actor: str
    reason: str
    room: str
    to: str | None


class RequestLifecycle(NamedTuple):
    """The lifecycle of one request. Fields for steps that did not happen are None.

    number                     the sequence number of the deciding event; unlike a transaction id, it is never reused
    program                    the registered name
    asked_as                   the name used in the request, or None if it is the same
    classrooms, labs, mobile   the ids of the proposed rooms, even if the proposal was not accepted
    fit                        the requirements for each room, if any, including amendments
    now                        the rooms after corrections, if there were any; for a query with `today`, from then on
    decided                    when the rooms were proposed or the request was denied
    deadline_us                the deadline for answering the proposal
    answered                   when the faculty answered or the proposal expired
    ended                      when the rooms were released or the term was closed
    """

    number: int
    transaction_id: str
    result: str
    faculty_id: int
    faculty: str
    program_id: int
    program: str
    asked_as: str | None
    term: str
    asked_classrooms: int
    asked_labs: int
    partial: bool
    classrooms: Sequence[str]
    labs: Sequence[str]
    mobile: Sequence[str]
    decided: EventTime
    deadline_us: int | None
    answered: EventTime | None
    ended: EndEvent | None
    fit: Requirements | None = None
    now: Sequence[str] | None = None
    corrections: Sequence[CorrectionEvent] = ()

    @property
    def rooms(self) -> Sequence[str]:
        """The request's current or last rooms."""
        return (*self.classrooms, *self.mobile, *self.labs) if self.now is None else self.now

    @property
    def is_restorable(self) -> bool:
        """Whether it counts as released only because a correction, which can be undone, cancelled all its meetings."""
        return self.result == RELEASED and self.ended is None

    @property
    def display_label(self) -> str:
        """The display name: the program, followed by its section if it has one (`Física 02`)."""
        return display_name(self.program, self.fit)

    @property
    def requirements(self) -> Requirements:
        return self.fit or ANY

    @property
    def names(self) -> tuple[str, ...]:
        """The display name, followed by the names of cross-listed sections."""
        return self.display_label, *self.requirements.also

    @property
    def group(self) -> str:
        """The section, or an empty string if the request named none."""
        return self.fit.group if self.fit else ""

    @property
    def details(self) -> Mapping[str, str]:
        return dict(self.fit.details) if self.fit else {}

    @property
    def hours(self) -> Hours:
        """The meeting times; empty for the whole week."""
        return self.fit.times if self.fit else ()


def contains_text(search_text: str, programs: Iterable[str], requirements: Requirements) -> bool:
    """Return whether folded text occurs in a section's names or details. `programs` are its program's spellings."""
    names = (section_name(program, requirements.group) for program in programs)
    texts = *names, requirements.name, *requirements.also, *dict(requirements.details).values()
    return any(search_text in fold_for_search(text) for text in texts)


class RequestQuery:
    """Look up and search request lifecycles in a `RequestHistory`."""

    def __init__(self, chronicle: RequestHistory) -> None:
        self._history = chronicle

    def lifecycle_of(self, number: int, today: date | None = None) -> RequestLifecycle | None:
        """Return the request with this number, or None."""
        row = self._history.row_of(number)
        return None if row is None else self._build_lifecycle(row, today)

    def find_by_id(self, transaction_id: str, today: date | None = None) -> Sequence[RequestLifecycle]:
        """Return all requests with this transaction id, which can recur across faculties and terms."""
        return [self._build_lifecycle(row, today) for row in self._history.rows_with_id(transaction_id)]

    def numbers_by_id(self, transaction_ids: Iterable[str]) -> Mapping[tuple[int, str], int]:
        """Return the number of the first request with each of these ids, by faculty id and transaction id."""
        history = self._history
        return {
            (history.requester_of(row).faculty_id, transaction_id): history.decided[row]
            for transaction_id, rows in history.rows_by_id(transaction_ids).items()
            for row in reversed(rows)
        }

    def search(
        self,
        *,
        faculty_ids: Collection[int] | None = None,
        program: str | None = None,
        term: str | None = None,
        results: Collection[str] | None = None,
        before: int | None = None,
        limit: int = 50,
        text: str | None = None,
        today: date | None = None,
    ) -> Sequence[RequestLifecycle]:
        """Return up to `limit` matching requests, newest first.

        program   a substring of the program's name, its name and section, or a further name, ignoring case and accents
        text      the same, or a substring of any detail
        before    only requests with a smaller number
        """
        history = self._history
        rows = history.row_count_until(history.seq if before is None else before - 1)
        matching_rows = self._matching_rows(rows, faculty_ids, program, term, results)
        if text:
            matching_rows = filter(self._build_text_filter(fold_for_search(text)), matching_rows)
        return [self._build_lifecycle(row, today) for row in islice(matching_rows, limit)]

    def _build_text_filter(self, search_text: str) -> Callable[[int], bool]:
        """Return a test of whether a row's names or details contain a text."""
        history = self._history

        @cache
        def contains(requester: int, parameters: int) -> bool:
            faculty_id, program_id, asked_as = history.askers.values[requester]
            programs = asked_as, history.programs[faculty_id, program_id]
            return contains_text(search_text, programs, history.wishes.values[parameters].fit or ANY)

        return lambda row: contains(history.asker[row], history.wish[row])

    def _matching_rows(
        self,
        rows: int,
        faculty_ids: Collection[int] | None,
        program: str | None,
        term: str | None,
        results: Collection[str] | None,
    ) -> Iterator[int]:
        history, search_text = self._history, fold_for_search(program or "")
        codes = {code for code, result in enumerate(RESULTS) if results is None or result in results}

        @cache
        def names_of(requester: int) -> tuple[str, str]:
            faculty_id, program_id, asked_as = history.askers.values[requester]
            return fold_for_search(asked_as), fold_for_search(history.programs[faculty_id, program_id])

        @cache
        def is_named(requester: int, group: str, also: tuple[str, ...]) -> bool:
            suffix = f" {fold_for_search(group)}" if group else ""
            names = (*(name + suffix for name in names_of(requester)), *map(fold_for_search, also))
            return any(search_text in name for name in names)

        is_wanted = history.result[:rows].translate(bytes(code in codes for code in range(256)))
        if results is not None:
            for row in history.versions:
                if row < rows:
                    is_wanted[row] = history.result_of(row) in results
        row = rows
        while (row := is_wanted.rfind(1, 0, row)) >= 0:
            requester = history.asker[row]
            is_wanted_faculty = faculty_ids is None or history.askers.values[requester].faculty_id in faculty_ids
            if not is_wanted_faculty or term not in (None, history.term_of(row)):
                continue
            requirements = history.parameters_of(row).fit or ANY
            if not search_text or is_named(requester, requirements.group, requirements.also):
                yield row

    def _build_lifecycle(self, row: int, today: date | None) -> RequestLifecycle:
        history = self._history
        requester, parameters, selection, program = (
            history.requester_of(row),
            history.parameters_of(row),
            history.proposed_rooms(row),
            history.program_of(row),
        )
        names = history.terms[parameters.term].catalog.names
        result = RESULTS[history.result[row]]
        end_event = self._end_event(row) if result in (RELEASED, CLOSED) else None
        answered_seq = history.answered[row]
        is_answered = result != DENIED and answered_seq and not (end_event and end_event.seq == answered_seq)
        return RequestLifecycle(
            number=history.decided[row],
            transaction_id=history.transaction_id(row),
            result=history.result_of(row),
            faculty_id=requester.faculty_id,
            faculty=history.faculties[requester.faculty_id],
            program_id=requester.program_id,
            program=program,
            asked_as=None if requester.program == program else requester.program,
            term=parameters.term,
            asked_classrooms=parameters.classrooms,
            asked_labs=parameters.labs,
            partial=parameters.partial,
            classrooms=names(selection.classrooms),
            labs=names(selection.labs),
            mobile=names(selection.mobile),
            decided=self._event_time(history.decided[row]),
            deadline_us=None if result == DENIED else history.deadline_us(row),
            answered=self._event_time(answered_seq) if is_answered else None,
            ended=end_event,
            fit=parameters.fit,
            now=self._corrected_rooms(row, today) if row in history.corrected else None,
            corrections=list(self._corrections(row)) if row in history.corrected else (),
        )

    def _corrected_rooms(self, row: int, today: date | None) -> tuple[str, ...]:
        return tuple(room for room, _ in schedule_of(self._history, self._history.decided[row], today=today).placements)

    def _corrections(self, row: int) -> Iterator[CorrectionEvent]:
        history = self._history
        ids = history.terms[history.term_of(row)].catalog.ids
        for seq, _, room, destination in (move for move in history.moves if move.row == row):
            note = history.event_summary(seq)
            assert note is not None, "a correction is stored as a note"
            room_id, to_id = "" if room is None else ids[room], None if destination is None else ids[destination]
            yield CorrectionEvent(*self._event_time(seq), note.actor, dict(note.body)["reason"], room_id, to_id)

    def _event_time(self, seq: int) -> EventTime:
        return EventTime(seq, self._history.ts_us(seq))

    def _end_event(self, row: int) -> EndEvent:
        history = self._history
        end_time = self._event_time(history.ended[row])
        if RESULTS[history.result[row]] == RELEASED:
            return EndEvent(*end_time, *history.release_record(row))
        closing_event = history.event_summary(end_time.seq)
        assert closing_event is not None, "an allocation ends with a release or with its term"
        return EndEvent(*end_time, closing_event.actor, None)
