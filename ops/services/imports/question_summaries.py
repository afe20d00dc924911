"""Describe open questions and their possible answers, for every front end."""

from collections.abc import Sequence
from functools import cache, partial
from typing import NamedTuple

from ops.services.imports.question_values import ComparedValue, compare_values
from ops.services.imports.questions import OpenQuestion, can_use_list, coming_times, is_free_room, is_suitable_room
from ops.text.dates import meeting_in_words
from ops.text.meeting_times import join_with_and
from ops.text.translations import Translations
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.questions import DIFFERENT_INSTRUCTORS, NO_FREE_ROOM, WHOLE_ROWS, Question
from projections.rooms.domain.requirements import parse_dated_span
from projections.rooms.domain.term_calendar import Occurrence, parse_date
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.row_changes import DATES, HOURS
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.room_uses import RoomUse, occupants, uses_in_other_terms


class AnswerChoices(NamedTuple):
    """Why a row was not applied, and what a person can do. `occupant` has the room that the row names."""

    reason: str
    keep_label: str
    can_use_list: bool
    occupant: Booking | None = None


class QuestionSummary(NamedTuple):
    asked: OpenQuestion
    values: Sequence[ComparedValue]
    choices: AnswerChoices


class QuestionDescriber:
    """Describes questions in one state of the history. It computes a term's occupancy only once, and only if needed."""

    def __init__(self, history: RequestHistory, now: Moment, translate: Translations) -> None:
        self._history = history
        self._now = now
        self._translate = translate
        self._availability_in = cache(partial(Availability.of, history))
        self._uses_outside = cache(self._find_uses_outside)

    def summarize(self, asked: OpenQuestion) -> QuestionSummary:
        values = compare_values(asked, self._now, self._translate)
        return QuestionSummary(asked, values, self.describe_choices(asked.question, asked.booking))

    def describe_in_one_line(self, asked: OpenQuestion) -> str:
        _, values, choices = self.summarize(asked)
        phrases = []
        for _, label, mine, listed in values:
            listed = self._translate("questions.another_value") if listed is None else listed
            phrases.append(self._translate("questions.both_values", label=label, mine=mine, listed=listed))
        return f"{'; '.join(phrases)}. {choices.reason}"

    def describe_choices(self, question: Question, booking: Booking | None) -> AnswerChoices:
        """`booking` is None in a preview if the import has yet to make the booking that will hold the question."""
        choices = self._describe_cause(question, booking)
        if not question.unbooked:
            return choices
        names = join_with_and(question.unbooked, self._translate)
        warning = self._translate("questions.unbooked", names=names, count=len(question.unbooked))
        return choices._replace(reason=f"{choices.reason} {warning}")

    def _describe_cause(self, question: Question, booking: Booking | None) -> AnswerChoices:
        translate = self._translate
        causes = translate.table("questions.causes")
        reason = causes.get(question.cause, causes["other"])
        choices = AnswerChoices(reason, translate("questions.keep_mine"), can_use_list(question))
        if question.cause == DIFFERENT_INSTRUCTORS:
            return choices._replace(keep_label=translate("questions.keep_together"))
        fields = question.all_digests
        if question.cause == NO_FREE_ROOM and (HOURS in fields or DATES in fields):
            return choices._replace(
                reason=translate("questions.no_room_then"), keep_label=translate("questions.keep_hours")
            )
        if booking is None:
            return choices
        if question.cause == Conflict.ROOM_UNAVAILABLE and WHOLE_ROWS not in fields:
            return self._with_room_obstacle(choices, booking, question.listed[0].room)
        if harm := self._violation_in_words(question, booking):
            return choices._replace(reason=translate("questions.stopped", harm=harm))
        return choices

    def _violation_in_words(self, question: Question, booking: Booking) -> str:
        """Return "" if there is no violation, or if another release has recorded one that this one cannot read."""
        try:
            rule, meeting_text = question.violation
            day, start, end = parse_dated_span(meeting_text)
        except ValueError:
            return ""
        if rule not in self._translate.table("imports.violations"):
            return ""
        meeting = meeting_in_words(Occurrence(parse_date(day), start, end), self._translate)
        return self._translate(f"imports.violations.{rule}", section=booking.name, meeting=meeting)

    def _with_room_obstacle(self, choices: AnswerChoices, booking: Booking, room: str) -> AnswerChoices:
        translate = self._translate
        position = booking.term.position_of(room)
        if position is None or not is_suitable_room(booking, position):
            return choices._replace(reason=translate("questions.room_unsuitable", room=room))
        occupant = self._find_occupant(booking, position)
        if occupant is not None:
            reason = translate("questions.room_taken", room=room, name=occupant.name)
        elif is_free_room(self._availability_in(booking.term.name), booking, position, self._now):
            reason = translate("questions.room_free", room=room)
        else:
            reason = translate("questions.room_closed", room=room)
        return choices._replace(reason=reason, keep_label=translate("questions.wait", room=room), occupant=occupant)

    def _find_occupant(self, booking: Booking, position: int) -> Booking | None:
        """Return a booking that has the room, or a part of it, during one of this booking's coming meetings."""
        history = self._history
        catalog = booking.term.catalog
        room = catalog.rooms[position]
        wanted = coming_times(booking, self._now)
        for holder, when in occupants(history, booking.term, history.seq, room.parts or (room.id,)):
            if holder.row != booking.row and when.times.overlaps(wanted):
                return history.booking(holder.row)
        for use in self._uses_outside(booking.term.name):
            if use.holder is not None and use.rooms & catalog.bits[position] and use.times.overlaps(wanted):
                return history.booking(use.holder.row)
        return None

    def _find_uses_outside(self, term: str) -> list[RoomUse]:
        return uses_in_other_terms(self._history, self._history.terms[term], self._history.seq)
