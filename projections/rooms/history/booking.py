"""A booking as of an event, and its timeline. Queries, commands and pages read the history through these."""

from datetime import date
from typing import Final, NamedTuple

from projections.rooms import events
from projections.rooms.domain.dated_times import DatedTimes, times_on
from projections.rooms.domain.effects import BookingEffect, BookingState, effect_between, state_class_for
from projections.rooms.domain.ended_meetings import with_altered_past
from projections.rooms.domain.headcount import times_without_room, uses_headcount
from projections.rooms.domain.meeting_times import Hours, is_weekly
from projections.rooms.domain.moment import meetings_after
from projections.rooms.domain.origin import Origin, differ_only_in_counts, question_texts
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.placements import Placements, selection_of
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import (
    ANY,
    EVENTS_PROGRAM,
    Requirements,
    display_name,
    section_name,
    shown_program,
)
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, exchanges_of
from projections.rooms.domain.term_rules import REQUESTER_ROLE, Rejection
from projections.rooms.history.columns import CLOSED, CONFIRMED, DENIED, HELD, RELEASED, RESULTS, RequestColumns
from projections.rooms.history.records import MoveRecord, RequestParameters, TermRoomHistory
from projections.rooms.policies.base import RoomSelection
from projections.rooms.policies.departments import CourseNames

DISMISSED: Final = "Dismissed"
"""The kind of step in which a correction dismissed a denied request."""
COMPLETED: Final = "Completed"
"""The kind of step of a `Booking.completion_seq`. It changes nothing, and no timeline has it."""


class Booking:
    """A request and its rooms after event `seq`. Most values are computed on demand, so it is cheap to create.

    A booking around taken dates is logged for a few days only, and then completed by a correction. Here it has all its
    meetings and their rooms from its first event on, so that no reader takes that correction for a change.

    row            its handle for `RequestHistory.booking`
    number         the event that proposed rooms or denied it. Unlike a transaction id, it is never reused
    sent_program   the program's name as the request spelled it
    answered_seq   the event that denied it or ended its proposal; 0 while the proposal is pending
    ended_seq      the event that left it without rooms, or 0
    """

    __slots__ = (
        "_parameters", "answered_seq", "ended_seq", "faculty_id", "history", "number", "program_id", "row",
        "sent_program", "seq",
    )  # fmt: skip

    def __init__(self, history: RequestColumns, row: int, seq: int) -> None:
        self.history = history
        self.row = row
        self.seq = seq
        self.number = history.decided[row]
        self.faculty_id, self.program_id, self.sent_program = history.askers.values[history.asker[row]]
        if self.sent_program == EVENTS_PROGRAM:
            self.sent_program = shown_program(EVENTS_PROGRAM, history.parameters_at(row, 0).fit or ANY)
        self.answered_seq = history.answered[row] if history.answered[row] <= seq else 0
        self.ended_seq = history.ending_seq_at(row, seq)
        self._parameters: RequestParameters | None = None

    def at(self, seq: int) -> Booking:
        """Return this booking after another event. Before its own first event, it has its original values."""
        return Booking(self.history, self.row, seq)

    def as_logged(self) -> Booking:
        """Return this booking for a reader of the raw log, to whom its completion is an ordinary correction."""
        return _LoggedBooking(self.history, self.row, self.seq)

    @property
    def _version_seq(self) -> int:
        """The event after which to read its values and rooms."""
        if self.seq > self.history.answered[self.row]:
            return self.seq
        return self.completion_seq or self.seq

    # -- who asked for what

    @property
    def transaction_id(self) -> str:
        return self.history.transaction_id(self.row)

    @property
    def key(self) -> tuple[int, str]:
        """The faculty id and transaction id, by which commands name it."""
        return self.faculty_id, self.transaction_id

    @property
    def faculty(self) -> str:
        return self.history.faculties[self.faculty_id]

    @property
    def course_names(self) -> CourseNames:
        return CourseNames(self.faculty, self.history.programs[self.faculty_id, self.program_id])

    @property
    def program(self) -> str:
        """The program's registered name or an event's first title, which a rename leaves alone."""
        program = self.history.programs[self.faculty_id, self.program_id]
        return self.sent_program if program == EVENTS_PROGRAM else program

    @property
    def name(self) -> str:
        """The displayed name, which all text for people uses."""
        return display_name(self.program, self.requirements)

    @property
    def names(self) -> tuple[str, ...]:
        """The displayed name, followed by those of cross-listed sections."""
        return self.name, *self.requirements.also

    @property
    def full_name(self) -> str:
        return " / ".join(self.names)

    @property
    def registered_names(self) -> tuple[str, ...]:
        """The program and section, followed by the cross-listed sections, as first requested."""
        requirements = self.at(0).requirements
        return section_name(self.program, requirements.group), *requirements.also

    @property
    def author(self) -> str | None:
        """The person or token that made the request, if the log has one."""
        return self.history.person(self.number)

    @property
    def owner(self) -> str:
        """The requester who asked for it, or "" if a faculty, program or operator did."""
        return self.history.rule_records.owners.get(self.row, "")

    @property
    def term(self) -> TermRoomHistory:
        return self.history.terms[self.history.term_of(self.row)]

    @property
    def calendar(self) -> TermCalendar | None:
        """The calendar that gives its stored times their dates."""
        calendar = self.term.calendar_at(self.seq)
        if not self.ended_seq or self.state == DENIED:
            return calendar
        # A booking that has ended does not prevent an exchange of days, which must not move it to the other date.
        last_calendar = self.calendar_for_event(self.ended_seq)
        if last_calendar is calendar:
            return calendar
        is_dated = self.requirements.hours and not is_weekly(self.hours)
        # The meetings that a released series has kept still follow the term.
        return calendar if self.past_placements and not is_dated else last_calendar

    def calendar_for_event(self, seq: int) -> TermCalendar | None:
        """Return the calendar for the times that an earlier event stored: the term's, unless days were exchanged."""
        calendar = self.term.calendar_at(self.seq)
        former_calendar = self.term.calendar_at(seq)
        if calendar is None or calendar.exchanges == exchanges_of(former_calendar):
            return calendar
        return former_calendar or calendar.without_breaks()

    @property
    def parameters(self) -> RequestParameters:
        if self._parameters is None:
            self._parameters = self.history.parameters_at(self.row, self._version_seq)
            if RESULTS[self.history.result[self.row]] == DENIED:
                self._parameters = self._with_later_exchanges(self._parameters)
        return self._parameters

    def _with_later_exchanges(self, parameters: RequestParameters) -> RequestParameters:
        """Keep a denied request on the dates that it asked for. It has no room, so it does not prevent an exchange."""
        requirements = parameters.fit
        calendar = self.calendar
        if requirements is None or calendar is None:
            return parameters
        if calendar.exchanges == exchanges_of(self.term.calendar_at(self.number)):
            return parameters
        # The stated dates do not describe a weekly series that was edited.
        if is_weekly(requirements.times) and (requirements.series or requirements.cancelled):
            return parameters
        try:
            resolved = resolve_dates(requirements, calendar)
        except InvalidDates:  # the term no longer has those dates
            return parameters
        return parameters._replace(fit=resolved._replace(series=requirements.series, cancelled=requirements.cancelled))

    @property
    def requirements(self) -> Requirements:
        return self.parameters.fit or ANY

    @property
    def hours(self) -> Hours:
        """The exact meeting times; empty for the whole week."""
        return (self.parameters.fit or ANY).times

    @property
    def origin(self) -> Origin | None:
        return Origin.from_stored(self.requirements.origin)

    @property
    def has_question(self) -> bool:
        """Whether an import has recorded that it could not apply its row. The question may have an answer."""
        return bool(question_texts(self.requirements.origin))

    @property
    def replaced_bookings(self) -> list[Booking]:
        """The earlier requests of its row that its origin names."""
        if "replaces" not in dict(self.requirements.origin) or (origin := self.origin) is None:  # parsing is slow
            return []
        history = self.history
        seqs = [seq for seq in origin.replaces if 0 < seq < self.number and history.kinds[seq - 1]]
        return [Booking(history, history.subjects[seq - 1], self.seq) for seq in seqs]

    # -- state

    @property
    def state(self) -> str:
        """One of RESULTS."""
        if not self.ended_seq:
            return CONFIRMED if self.answered_seq else HELD
        was_reinstated = self.ended_seq != self.history.ended[self.row]
        return RELEASED if was_reinstated else RESULTS[self.history.result[self.row]]

    @property
    def reported_state(self) -> str:
        """Like `state`, but RELEASED if a correction cancelled all its meetings."""
        return RELEASED if self.cancelled_seq else self.state

    @property
    def is_restorable(self) -> bool:
        """Whether it counts as released only because a correction, which can be undone, cancelled all its meetings."""
        return self.state == CONFIRMED and bool(self.cancelled_seq)

    @property
    def decided_us(self) -> int:
        return self.history.ts_us(self.number)

    @property
    def is_pending_request(self) -> bool:
        return not self.answered_seq and bool(self.owner)

    @property
    def was_granted_at_once(self) -> bool:
        """Whether a requester got it without approval."""
        return self.history.rule_records.role_at(self.confirmed_seq) == REQUESTER_ROLE

    @property
    def rejection(self) -> Rejection | None:
        """Why a requester's request was rejected or withdrawn, if it was."""
        return self.history.rule_records.rejections.get(self.row) if self.answered_seq else None

    @property
    def confirmed_seq(self) -> int:
        """The event that confirmed it, even if it has ended since, or 0."""
        is_confirmed = self.answered_seq and self.history.event_type(self.answered_seq) == "Confirmed"
        return self.answered_seq if is_confirmed else 0

    @property
    def cancelled_seq(self) -> int:
        """The correction that cancelled all its meetings, or 0."""
        return self.history.cancelled_seq(self.row, self.seq)

    @property
    def dismissed_seq(self) -> int:
        """The correction that dismissed its denial, or 0."""
        return self.history.dismissal_seq_at(self.row, self.seq)

    @property
    def completion_seq(self) -> int:
        """The correction that was logged with its confirmation, because its room is taken on some dates, or 0."""
        return self.history.completion_seq(self.row)

    @property
    def revision_seqs(self) -> list[int]:
        """Its completion and its corrections, oldest first. Without any, it has the proposed rooms at all its times.

        New numbers of enrolled students are left out: they arrive every night, and affect no meeting.
        """
        if self.row not in self.history.versions:
            return []
        last_seq = self._version_seq
        return [seq for seq in self.history.revision_seqs(self.row) if seq <= last_seq]

    @property
    def version_seqs(self) -> list[int]:
        """Its `revision_seqs`, and the corrections that changed only its numbers of enrolled students."""
        versions = self.history.versions.get(self.row)
        if not versions:
            return []
        last_seq = self._version_seq
        return [version.seq for version in versions[1:] if version.seq <= last_seq]

    @property
    def correction_seqs(self) -> list[int]:
        """The corrections that moved or amended it after it was booked, oldest first."""
        seqs = self.revision_seqs
        return seqs[1:] if seqs and self.completion_seq else seqs

    @property
    def release(self) -> events.Released | None:
        """The release that is in force, if it left earlier meetings alone or was made by an import or undo."""
        return self.history.dated_release_at(self.row, self.seq)

    @property
    def has_reversible_release(self) -> bool:
        """Whether it was released by an event that a reinstatement can reverse, if its rooms and dates allow that."""
        if self.state != RELEASED:
            return False
        is_by_import = self.release is not None and self.release.by_import
        return is_by_import or 0 < self.history.reversible_since <= self.ended_seq

    @property
    def is_undone(self) -> bool:
        """Whether an undo withdrew it, or the undo of an import dismissed it."""
        return bool(self.ended_seq) and self.history.is_undone(self.row, self.seq)

    @property
    def is_unsatisfiable(self) -> bool:
        """Whether it was denied because no room of its term could serve it."""
        return self.row in self.history.unsatisfiable

    @property
    def deadline_us(self) -> int:
        """The log time by which its proposal must be answered."""
        return self.history.deadline_us(self.row)

    # -- rooms, by catalog position. A booking that has ended keeps its last `rooms` and `placements`.

    @property
    def proposed_rooms(self) -> RoomSelection:
        return self.history.proposed_rooms(self.row)

    @property
    def proposed_room_ids(self) -> tuple[str, ...]:
        classrooms, labs, mobile_labs = self.proposed_rooms
        return self.term.catalog_at(self.seq).names((*classrooms, *mobile_labs, *labs))

    @property
    def rooms(self) -> RoomSelection:
        if seqs := self.revision_seqs:
            return RoomSelection(*selection_of(self.term.catalog_at(seqs[-1]), self.placements))
        return self.proposed_rooms

    @property
    def placements(self) -> Placements:
        return self.history.placements(self.row, self._version_seq)

    @property
    def past_placements(self) -> Placements:
        """The meetings that keep their rooms although it was released."""
        return self.history.past_placements(self.row, self.seq) if self.ended_seq else ()

    @property
    def dropped_times(self) -> Times:
        """The meetings that never took place, because they would have begun after its term was closed."""
        moment = self.history.closing_moment(self.term, self.seq)
        if moment is None or (calendar := self.calendar) is None:
            return NEVER
        return meetings_after(moment, self.hours, calendar)

    def times_in(self, position: int) -> Times:
        return self.history.placed_times(self.row, position, self._version_seq)

    def dated_times(self, times: Times) -> DatedTimes:
        return DatedTimes(times, self.hours, self.calendar)

    def meetings_on(self, day: date) -> list[tuple[int, int, int]]:
        """Return the room, start and end (in minutes) of each meeting that has a room on a date."""
        hours, calendar, meetings = self.hours, self.calendar, []
        for position, times, _ in self.past_placements if self.ended_seq else self.placements:
            meetings += [(position, start, end) for start, end in times_on(times, hours, calendar, day)]
        return meetings

    @property
    def room_count(self) -> int:
        """The number of rooms that the request asked for."""
        return self.parameters.classrooms + self.parameters.labs

    @property
    def listed_room_counts(self) -> tuple[int, int]:
        """The classrooms and labs that its row in a list asks for. That is one classroom if it is spread."""
        return (self.parameters.classrooms, self.parameters.labs) if self.room_count else (1, 0)

    @property
    def headcount(self) -> int:
        """The number of people who are spread over the booking's rooms, or 0."""
        return self.requirements.headcount if uses_headcount(self.room_count) else 0

    @property
    def unplaced_times(self) -> Times:
        """The meetings for which a correction left it without a room."""
        if not self.revision_seqs or self.state == DENIED:
            return NEVER
        return times_without_room(self.headcount, self.placements, self.requirements)

    def to_state(self) -> BookingState:
        """Return the value that previews and `effect_between` work on."""
        release = self.release
        return state_class_for(self.room_count)(
            faculty_id=self.faculty_id,
            transaction_id=self.transaction_id,
            program=self.program,
            requirements=self.requirements,
            placements=self.placements,
            catalog=self.term.catalog_at(self.seq),
            calendar=self.calendar,
            released=Times.during(release.at if release else None) if self.ended_seq else NEVER,
        )

    # -- timeline

    def step_at(self, seq: int) -> BookingStep:
        return BookingStep(self.at(seq - 1), self.at(seq))

    def ending_step(self) -> BookingStep | None:
        """Return the step in which it was released or its term was closed."""
        return self.step_at(self.ended_seq) if self.state in (RELEASED, CLOSED) else None

    def timeline(self, *, with_term_changes: bool = False) -> list[BookingStep]:
        """Return a step for each event that concerned it, oldest first, but only for its latest enrolled count.

        `with_term_changes` adds the later changes of its term's dates and room list.
        """
        seqs = {self.number, self.answered_seq, self.ended_seq, self.dismissed_seq, *self.correction_seqs}
        count_update_seqs = set(self.version_seqs).difference(self.revision_seqs)
        seqs.add(max(count_update_seqs, default=0))
        for reinstatement in self.history.reinstatements.get(self.row, ()):
            seqs.update((reinstatement.released_seq, reinstatement.seq))
        if with_term_changes:
            seqs.update(self.term.date_change_seqs, self.term.catalog_change_seqs)
        return [self.step_at(seq) for seq in sorted(seqs) if self.number <= seq <= self.seq]


class _LoggedBooking(Booking):
    __slots__ = ()

    def at(self, seq: int) -> Booking:
        return _LoggedBooking(self.history, self.row, seq)

    @property
    def completion_seq(self) -> int:
        return 0


class BookingStep(NamedTuple):
    """The effect of an event on a booking. If `before` is several events older, this is their net change."""

    before: Booking
    after: Booking

    @property
    def seq(self) -> int:
        return self.after.seq

    @property
    def kind(self) -> str:
        """The type of the event, such as `Confirmed`, `Corrected` or `TermClosed`, or DISMISSED or COMPLETED."""
        event_type = self.after.history.event_type(self.seq)
        if event_type == "Corrected" and self.seq == self.after.completion_seq:
            return COMPLETED
        return DISMISSED if self.seq == self.after.dismissed_seq else event_type

    @property
    def ts_us(self) -> int:
        return self.after.history.ts_us(self.seq)

    @property
    def actor(self) -> str:
        """The key that caused the event, such as `operator:ana`."""
        if summary := self.after.history.event_summary(self.seq):
            return summary.actor
        if self.kind in ("Released", "Reinstated"):
            return self.after.history.release_record(self.after.row, self.seq).actor
        return events.SYSTEM_ACTOR if self.kind == "Expired" else events.faculty_actor(self.after.faculty_id)

    @property
    def reason(self) -> str | None:
        """The reason for a correction, release or reinstatement, or for the rejection of a pending request."""
        if self.kind == "Rejected" and (rejection := self.after.rejection) is not None:
            return rejection.reason or None
        if self.kind in ("Released", "Reinstated"):
            return self.after.history.release_record(self.after.row, self.seq).reason
        summary = self.after.history.event_summary(self.seq)
        return None if summary is None else dict(summary.body).get("reason")

    @property
    def scope(self) -> Times:
        """The times to which a correction was limited."""
        summary = self.after.history.event_summary(self.seq)
        return Times.during(None if summary is None else dict(summary.body).get("at"))

    @property
    def role(self) -> str | None:
        """The role of the event's author. Only terms with rules record it."""
        return self.after.history.rule_records.role_at(self.seq)

    @property
    def person(self) -> str | None:
        return self.after.history.person(self.seq)

    @property
    def import_id(self) -> str | None:
        # A faculty process accepts an import's proposal without an attribution.
        attribution = self.after.history.attribution(self.after.number if self.kind == "Confirmed" else self.seq)
        return attribution.import_id or None if attribution else None

    @property
    def changes_only_list_notes(self) -> bool:
        """Whether it changes an import's question or the numbers of enrolled students, and nothing but the origin."""
        old, new = self.before.requirements, self.after.requirements
        has_same_values = differ_only_in_question(old, new) or differ_only_in_counts(old, new)
        return has_same_values and self.before.placements == self.after.placements

    @property
    def amends_denial(self) -> bool:
        """Whether it cancels or restores meetings of a class that was denied a room."""
        return self.before.state == DENIED and self.before.hours != self.after.hours

    @property
    def moves(self) -> list[MoveRecord]:
        """The room changes that a correction listed."""
        return [move for move in self.after.history.moves_at(self.seq) if move.row == self.after.row]

    def effect(self, today: date | None = None) -> BookingEffect:
        """Return the meetings and values that changed. A booking has no meetings before its confirmation."""

        def confirmed_state(booking: Booking) -> BookingState:
            state = booking.to_state()
            if self.amends_denial:
                return state._replace(released=NEVER)
            return state if booking.confirmed_seq else state._replace(released=ALWAYS)

        before = confirmed_state(self.before)
        after = confirmed_state(self.after)
        return with_altered_past(effect_between(before, after, today), self.after.history.moment(self.seq))


def differ_only_in_question(old: Requirements, new: Requirements) -> bool:
    """Return whether an import's question differs, and nothing but the origin does."""
    return question_texts(old.origin) != question_texts(new.origin) and old._replace(origin=new.origin) == new
