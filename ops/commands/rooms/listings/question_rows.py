"""The rows of `aulario today` for the rows that imports could not apply."""

from collections.abc import Iterator
from typing import Any, Final

from ops.config.time_zone import current_moment
from ops.text.translations import Translations
from projections.rooms.domain.meeting_times import hour_texts
from projections.rooms.domain.moment import Moment
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.overview import Overview
lazy from ops.services.imports.left_out_rows import list_left_out_entries
lazy from ops.services.imports.question_summaries import QuestionDescriber
lazy from ops.services.imports.questions import coming_rooms, open_questions

ROW_NOT_APPLIED: Final = "row_not_applied"
ROW_LEFT_OUT: Final = "row_left_out"


def question_rows(
    history: RequestHistory, overview: Overview, faculty_id: int | None, translate: Translations
) -> Iterator[dict[str, Any]]:
    """Yield the fields of each open question. `seats`, `hours` and `room` are the booking's, as in every other row."""
    bookings = history.revised_bookings(overview.term) if overview.term in history.terms else []
    if not any(booking.has_question for booking in bookings):
        return
    now = current_moment()
    if now.day != overview.today:
        now = Moment(overview.today, 0)
    describer = QuestionDescriber(history, now, translate)
    for asked in open_questions(history, overview.term, now):
        booking = asked.booking
        if faculty_id not in (None, booking.faculty_id):
            continue
        rooms = coming_rooms(booking, now)
        yield {
            "kind": ROW_NOT_APPLIED,
            "section": booking.name,
            "seats": booking.requirements.seats or None,
            "hours": hour_texts(booking.requirements.hours),
            "room": rooms[0] if len(rooms) == 1 else None,
            "faculty_id": booking.faculty_id,
            "transaction": booking.transaction_id,
            "detail": describer.describe_in_one_line(asked),
        }


def left_out_rows(
    history: RequestHistory, overview: Overview, faculty_id: int | None, translate: Translations
) -> Iterator[dict[str, Any]]:
    for entry in list_left_out_entries(history, overview.term, overview.today, translate):
        if faculty_id in (None, entry.faculty):
            detail = f"{entry.times}. {entry.reason}" if entry.times else entry.reason
            yield {"kind": ROW_LEFT_OUT, "section": entry.name, "faculty_id": entry.faculty, "detail": detail}
