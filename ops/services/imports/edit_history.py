"""Find out from a booking's history whether a person has changed it."""

from ops.text.reasons import (
    HOURS_CHANGED,
    IMPORT_UNDONE,
    MOVED_FOR_LIST,
    ROW_CHANGED,
    ROW_NOT_APPLIED,
    USED_LIST,
)
from projections.rooms.domain.instructors import instructors_of
from projections.rooms.domain.questions import Question
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series, dated_span_of, occurrence_of
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking, BookingStep


def is_by_import(step: BookingStep) -> bool:
    """Return whether a correction applied a list's values or reversed that."""
    return step.reason in (ROW_CHANGED, HOURS_CHANGED, IMPORT_UNDONE, MOVED_FOR_LIST, ROW_NOT_APPLIED, USED_LIST)


def is_edit(step: BookingStep) -> bool:
    """Return whether a person changed the booking itself, and not only its question or a room that it uses."""
    is_closure = any(change.seq == step.seq for change in step.after.term.closure_changes)
    return not (is_by_import(step) or is_closure or step.changes_only_list_notes)


def is_edited_replacement(booking: Booking) -> bool:
    return bool(booking.replaced_bookings) and any(is_edit(booking.step_at(seq)) for seq in booking.correction_seqs)


def reassigned_dates(booking: Booking) -> set[Occurrence]:
    """Return the moved and dated meetings whose instructors were last changed by a person."""
    calendar = booking.calendar
    if calendar is None or not booking.requirements.dates:
        return set()
    originals = Series.of(booking.requirements, calendar).moved_meetings

    def instructors(requirements: Requirements, meeting: Occurrence) -> tuple[str, ...]:
        is_moved = dated_span_of(meeting) in requirements.dates
        return instructors_of(requirements, meeting if is_moved else originals.get(meeting, meeting), calendar)

    reassigned: set[Occurrence] = set()
    for step in map(booking.step_at, booking.revision_seqs):
        for meeting in map(occurrence_of, booking.requirements.dates):
            if instructors(step.before.requirements, meeting) != instructors(step.after.requirements, meeting):
                reassigned = reassigned | {meeting} if is_edit(step) else reassigned - {meeting}
    return reassigned


def is_answer_void(booking: Booking) -> bool:
    """Return whether an edit or an undo has followed the answer that the list's values are to be used."""
    question = Question.of(booking.origin) if booking.has_question else None
    if question is None or not question.lets_list_win:
        return False
    for step in map(booking.step_at, reversed(booking.correction_seqs)):
        if step.reason == USED_LIST:
            return False
        if step.reason == IMPORT_UNDONE or is_edit(step):
            return True
    return False


def awaits_division(booking: Booking) -> bool:
    """Return whether someone has chosen to divide a class whose sections have different instructors."""
    question = Question.of(booking.origin) if booking.has_question else None
    if question is None or not question.is_division_chosen:
        return False
    return question.follows_division or not is_answer_void(booking)
