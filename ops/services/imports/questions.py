"""List the rows that imports could not apply, and answer their questions."""

from collections.abc import Collection
from contextlib import suppress
from typing import NamedTuple
from uuid import NAMESPACE_OID, uuid5

from ops.errors import REFUSED
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.change import find_booking
from ops.services.bookings.correction_scope import CorrectionScope
from ops.services.errors import InvalidInput
from ops.services.imports.edit_history import is_answer_void
from ops.services.imports.listed_times import TimesObstacle, amendment_to_listed_times
from ops.services.plans import Actor, CommandPlan, Note
from ops.text.reasons import KEPT_MINE, USED_LIST
from projections.rooms.commands import Amendment, Change, CorrectPlacements
from projections.rooms.decisions.blocking_requests import suitable_rooms
from projections.rooms.domain.headcount import headcount_as_seats
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.questions import (
    DIFFERENT_INSTRUCTORS,
    KEEP_MINE,
    USE_LIST,
    Question,
    with_present_rooms,
    with_question,
)
from projections.rooms.domain.requested_dates import times_by_enrollment
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.matching.answers import has_asked_value
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.raised_enrollments import EnrollmentMerge, merge_enrollments
from projections.rooms.planning.matching.row_changes import DATES, HOURS, ROOM, SEATS
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.upcoming import are_meetings_over
from projections.rooms.queries.visibility import UNRESTRICTED, Reader


class OpenQuestion(NamedTuple):
    """A question that awaits an answer. `fields` are those in which the booking still differs from the list."""

    booking: Booking
    question: Question
    fields: tuple[str, ...]

    @property
    def seq(self) -> int:
        """The last event that changed the booking or its question. An answer names it, to show what it refers to."""
        return self.booking.revision_seqs[-1]


class StaleAnswer(InvalidInput):
    """The question has been answered or has changed since it was read."""


def open_questions(
    history: RequestHistory, term: str, now: Moment, reader: Reader = UNRESTRICTED
) -> list[OpenQuestion]:
    """Return those of a term's open questions that the reader may see, in the order of their bookings."""
    questions = (find_open_question(booking, now) for booking in _visible_bookings(history, term, reader))
    return [question for question in questions if question is not None]


def _visible_bookings(history: RequestHistory, term: str, reader: Reader) -> list[Booking]:
    """Return the bookings that can have a question for the reader."""
    if term not in history.terms or history.terms[term].closed_seq is not None:
        return []
    return [booking for booking in history.revised_bookings(term) if may_see_question(reader, booking)]


def may_see_question(reader: Reader, booking: Booking) -> bool:
    return reader.reads_everything or booking.faculty_id in reader.faculty_ids


def find_open_question(booking: Booking, now: Moment) -> OpenQuestion | None:
    question = _current_question(booking, now)
    if question is None or (question.answer and not is_answer_void(booking)):
        return None
    fields = _differing_fields(booking, question, now)
    return OpenQuestion(booking, question._replace(answer=""), fields) if fields else None


def _current_question(booking: Booking, now: Moment) -> Question | None:
    """Return the question, answered or not, of a booking that has coming meetings."""
    if not (booking.has_question and booking.revision_seqs) or booking.state != CONFIRMED:
        return None
    if booking.cancelled_seq or are_meetings_over(booking.hours, booking.calendar, now):
        return None
    return question_of(booking)


def question_of(booking: Booking) -> Question | None:
    """Return a booking's question, answered or not, with the present names of its rooms."""
    origin = booking.origin
    return Question.of(origin and with_present_rooms(origin, booking.term.find_latest_id))


def can_use_list(question: Question) -> bool:
    """Return whether the list can be made to win. It cannot if, say, no room is free."""
    with suppress(ValueError):
        return Conflict(question.cause).can_be_overruled
    return question.cause == DIFFERENT_INSTRUCTORS


def attempt_to_answer(key: tuple[int, str], answer: str, seq: int) -> Attempt:
    """Return the attempt to answer a question that was read with this `OpenQuestion.seq`.

    Its id depends on nothing else, so a double click or a retry gets the first result, on any machine.
    """
    answer_id = uuid5(NAMESPACE_OID, f"answer {key[0]} {key[1]} {seq} {answer}")
    return Attempt(id=str(answer_id), read_seq=seq, may_be_retry=True)


def plan_answer(
    history: RequestHistory, actor: Actor, key: tuple[int, str], answer: str, attempt: Attempt, now: Moment
) -> CommandPlan[CorrectPlacements]:
    """Plan an answer, KEEP_MINE or USE_LIST, to the question of the booking with this faculty and id.

    The plan has a note if the answer takes effect only with the next import. Raises InvalidInput or Forbidden.
    """
    role = actor.role_for([key[0]])
    booking = find_booking(history, key)
    command = attempt.empty_correction(booking.term.name, role, history.seq)
    # The attempt's position is checked below. Sending it would let new dates of the term refuse every later answer.
    command = command._replace(reason=KEPT_MINE if answer == KEEP_MINE else USED_LIST, read_seq=history.seq)
    asked = find_open_question(booking, now)
    if asked is None:
        problem = StaleAnswer("id", "invalid_input.no_question", {"name": booking.name}, REFUSED)
        if not attempt.may_be_retry:
            raise problem
        return CommandPlan(command, role, problem=problem)
    if attempt.read_seq is not None and asked.seq > attempt.read_seq:
        raise StaleAnswer("seq", "invalid_input.question_changed", {"name": booking.name}, REFUSED)
    if answer == USE_LIST and not can_use_list(asked.question):
        raise InvalidInput("answer", "invalid_input.list_cannot_win", {"name": booking.name}, REFUSED)
    origin = booking.origin
    assert origin is not None
    remaining = set(asked.fields)
    amendment = Amendment(*key)
    obstacle = None
    if answer == USE_LIST and _is_about_times(remaining):
        result = amendment_to_listed_times(history, booking, asked.question, now)
        if isinstance(result, TimesObstacle):
            obstacle = result
        else:
            amendment = result
            origin = Origin.from_stored(amendment.origin or ()) or origin
            remaining -= {HOURS, DATES}
    if answer == USE_LIST and SEATS in remaining:
        seats = asked.question.listed[0].seats
        amendment = amendment._replace(seats=seats)
        origin = origin._replace(seats=seats)
        remaining.remove(SEATS)
    elif answer == USE_LIST and (changes := _moves_to_listed_room(history, asked, now)):
        command = command._replace(changes=changes, exact=True)
        origin = origin._replace(room=asked.question.listed[0].room)
        remaining.remove(ROOM)
    origin = with_question(origin, asked.question.with_answer(answer, remaining) if remaining else None)
    command = command._replace(amendments=(amendment._replace(origin=origin.to_stored()),))
    command = CorrectionScope.from_now().apply_to_command(command, booking.calendar, amends=True)
    notes = (_waiting_note(asked.question, obstacle),) if answer == USE_LIST and remaining else ()
    return CommandPlan(command, role, notes)


def is_answer(step: BookingStep) -> bool:
    return step.before.has_question and step.reason in (KEPT_MINE, USED_LIST)


def awaits_import(booking: Booking) -> bool:
    """Return whether someone has chosen values of the list that only the next import can apply."""
    question = Question.of(booking.origin)
    return question is not None and question.answer == USE_LIST


def awaited_answers(history: RequestHistory, term: str, now: Moment, reader: Reader) -> list[Booking]:
    """Return the bookings that the reader may see, and that still lack values which someone chose from the list."""
    bookings = []
    for booking in _visible_bookings(history, term, reader):
        question = _current_question(booking, now)
        if question is None or question.answer != USE_LIST or is_answer_void(booking):
            continue
        if _differing_fields(booking, question, now):
            bookings.append(booking)
    return bookings


def explain_waiting(history: RequestHistory, booking: Booking, now: Moment) -> Note:
    """Return why a booking that `awaits_import` does not have the list's values yet."""
    question = Question.of(booking.origin)
    assert question is not None
    is_about_times = _is_about_times(question.all_digests)
    result = amendment_to_listed_times(history, booking, question, now) if is_about_times else None
    return _waiting_note(question, result if isinstance(result, TimesObstacle) else None)


def _waiting_note(question: Question, obstacle: TimesObstacle | None) -> Note:
    if obstacle is not None:
        return Note(f"questions.waits.{obstacle}")
    return Note("questions.waits.whole_rows" if question.row_digests else "questions.next_import")


def _is_about_times(fields: Collection[str]) -> bool:
    return HOURS in fields or DATES in fields


def coming_times(booking: Booking, now: Moment) -> Times:
    """Return a booking's meetings from today on."""
    return booking.to_state().meetings & (ALWAYS if booking.calendar is None else booking.calendar.days(now.day))


def coming_rooms(booking: Booking, now: Moment) -> list[str]:
    return [room.id for room in booking.to_state().rooms_during(coming_times(booking, now))]


def coming_enrollments(booking: Booking, now: Moment) -> list[int]:
    """Return the distinct enrollments of a booking's coming meetings, smallest first."""
    requirements = booking.requirements if booking.room_count else headcount_as_seats(booking.requirements)
    parts = times_by_enrollment(requirements, coming_times(booking, now), booking.calendar)
    return sorted({seats for seats, part in parts if part}) or [requirements.seats]


def is_suitable_room(booking: Booking, position: int) -> bool:
    is_lab = booking.parameters.labs > 0
    suitable = suitable_rooms(booking.term.catalog, booking.faculty_id, booking.requirements, is_lab=is_lab)
    return bool(suitable >> position & 1)


def is_free_room(availability: Availability, booking: Booking, position: int, now: Moment) -> bool:
    """Return whether a room is free for the booking's coming meetings that are not in it yet."""
    wanted = coming_times(booking, now) - booking.times_in(position)
    return not booking.term.catalog.bits[position] & ~availability.free_during(wanted)


def _differing_fields(booking: Booking, question: Question, now: Moment) -> tuple[str, ...]:
    rooms = " ".join(coming_rooms(booking, now))
    current = Origin.of(booking.requirements)._replace(name=booking.full_name, room=rooms)
    fields = []
    for field in question.all_digests:
        if field == SEATS:
            differs = _has_conflicting_enrollment(booking, question.listed[0].seats, now)
        else:
            differs = not has_asked_value(question, field, current)
        if differs:
            fields.append(field)
    return tuple(fields)


def _has_conflicting_enrollment(booking: Booking, listed: int, now: Moment) -> bool:
    assert booking.origin is not None
    merge = merge_enrollments(coming_enrollments(booking, now), booking.origin.seats, listed)
    return merge == EnrollmentMerge.CONFLICT


def _moves_to_listed_room(history: RequestHistory, asked: OpenQuestion, now: Moment) -> tuple[Change, ...]:
    """Return no moves if the room is taken, or was listed for other times. The next import then tries it."""
    booking = asked.booking
    catalog = booking.term.catalog
    room = asked.question.listed[0].room
    if ROOM not in asked.fields or _is_about_times(asked.fields) or room not in catalog.ids:
        return ()
    position = catalog.ids.index(room)
    is_free = is_free_room(Availability.of(history, booking.term.name), booking, position, now)
    if booking.room_count != 1 or not (is_suitable_room(booking, position) and is_free):
        return ()
    return tuple(Change(*booking.key, old, room) for old in coming_rooms(booking, now) if old != room)
