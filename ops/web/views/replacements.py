"""A lecturer's replacement for a cancelled meeting: its proposed time, its form, and whether it has been requested."""

from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from typing import Final

from ops.services.bookings.classes import can_have_exams, class_numbers
from ops.text.dates import meeting_in_words
from ops.text.translations import Translations
from ops.web.views.booking_limits import BookingLimits
from ops.web.views.links import BOOKING_PATH, format_time_input, url_with_query
from projections.rooms.domain.periods import Times
from projections.rooms.domain.real_week import is_weekend
from projections.rooms.domain.requirements import Requirements, dated_span_text
from projections.rooms.domain.series import Series, dated_span_of
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, HELD
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import PersonalBooking, personal_bookings, scheduled_among
from projections.rooms.queries.years import open_years

_SEARCHED_DAYS: Final = 7
_USUAL_STARTS: Final = range(8 * 60, 19 * 60, 60)


def find_replacement(history: RequestHistory, booking: PersonalBooking, cancelled: Occurrence) -> Booking | None:
    """Return the pending or booked replacement of a cancelled meeting, by any requester."""
    if (class_booking := _replaced_class(history, booking)) is None:
        candidates = [each for each in history.bookings_of_owner(booking.account) if each.number != booking.number]
    else:
        numbers = class_numbers(history, class_booking)
        terms = dict.fromkeys((class_booking.term.name, *open_years(history)))
        candidates = [each for term in terms for each in history.bookings_for_class(term, numbers)]
    meeting = _replaced_meeting(booking, cancelled)
    replacements = (each for each in candidates if each.requirements.replaced_meeting == meeting)
    return next((each for each in replacements if each.reported_state in (HELD, CONFIRMED)), None)


def replacement_form_url(
    history: RequestHistory, booking: PersonalBooking, cancelled: Occurrence, limits: BookingLimits
) -> str:
    """Return the URL of the request form for a meeting like a cancelled one."""
    day, start, end = _propose_time(history, booking, cancelled, limits)
    class_booking = _replaced_class(history, booking)
    values = {
        "titulo": booking.name,
        "periodo": booking.term.name,
        "facultad": str(booking.faculty_id),
        "fecha": str(day),
        "desde": format_time_input(start),
        "hasta": format_time_input(end),
        "personas": str(booking.requirements.seats or ""),
        "necesita": ", ".join(booking.requirements.needs),
        "clase_de": str(class_booking.number) if class_booking else "",
        "recupera": dated_span_text(dated_span_of(_replaced_meeting(booking, cancelled))),
    }
    return url_with_query(BOOKING_PATH, values)


def own_clashes_in_words(
    history: RequestHistory, account: str, meetings: Sequence[Occurrence], ignored_id: str, translate: Translations
) -> list[str]:
    """Return a warning for each of a lecturer's classes and requests that overlaps `meetings`.

    `ignored_id` is the transaction id of the request that has `meetings`.
    """
    days = {meeting.day for meeting in meetings}
    clashes: dict[str, Occurrence] = {}
    for booking, own in _commitments(history, account):
        is_candidate = own.day in days and booking.transaction_id != ignored_id
        if is_candidate and any(_overlap(own, meeting) for meeting in meetings):
            clashes.setdefault(booking.full_name, own)
    return [
        translate("ask_room.clash", name=name, when=meeting_in_words(own, translate)) for name, own in clashes.items()
    ]


def _replaced_class(history: RequestHistory, booking: PersonalBooking) -> Booking | None:
    """Return the lecturer's class to which a booking belongs. The booking may itself be a make-up class."""
    candidate = history.find_booking(booking.requirements.class_booking) or booking
    is_taught = booking.account in candidate.requirements.instructors
    return candidate if is_taught and can_have_exams(history, candidate) else None


def _replaced_meeting(booking: Booking, cancelled: Occurrence) -> Occurrence:
    """Return the regular meeting behind a cancelled one, which may be a make-up class or may have been moved."""
    if (replaced := booking.requirements.replaced_meeting) is not None:
        return replaced
    assert booking.calendar is not None, "only a term with dates has meetings"
    for seq in reversed(booking.revision_seqs):
        requirements = booking.at(seq - 1).requirements
        if requirements.dates and (original := Series.of(requirements, booking.calendar).moved_meetings.get(cancelled)):
            return original
    return cancelled


def _commitments(history: RequestHistory, account: str) -> Iterator[tuple[Booking, Occurrence]]:
    """Yield each meeting of a lecturer's classes and requests. Those of drafts are not theirs to see."""
    bookings = [each for each in personal_bookings(history, account) if each.hours and not each.term.closed_seq]
    pending = [booking for booking in bookings if booking.is_pending_request]
    for booking in (*scheduled_among(history, bookings), *pending):
        yield from ((booking, meeting) for meeting in booking.own_meetings())


def _propose_time(
    history: RequestHistory, booking: PersonalBooking, cancelled: Occurrence, limits: BookingLimits
) -> Occurrence:
    """Return a time at which the lecturer and the class are free, preferably the cancelled meeting's time of day."""
    calendar = booking.calendar
    assert calendar is not None, "only a term with dates has meetings"
    busy = [meeting for _, meeting in _commitments(history, booking.account)]
    busy += booking.dated_times(Times.of(booking.hours)).occurrences()  # also those that a colleague teaches
    days = _working_days_after(max(cancelled.day, limits.now.date()))
    class_days = [day for day in days if day in calendar and not calendar.break_on(day)]
    duration = cancelled.end - cancelled.start
    starts = sorted({cancelled.start, *_USUAL_STARTS}, key=lambda start: (abs(start - cancelled.start), -start))
    # After the term's last day or in a week of holidays, the form explains what can be booked.
    for candidate_days in (class_days, days):
        for start in starts:
            for day in candidate_days:
                meeting = Occurrence(day, start, min(start + duration, 24 * 60))
                if any(_overlap(meeting, other) for other in busy):
                    continue
                requirements = Requirements(dates=(dated_span_of(meeting),))
                # The form names the rule that the class's usual time breaks, but no other time should break one.
                if start == cancelled.start or day not in calendar or not limits.find_violation(requirements, calendar):
                    return meeting
    return cancelled._replace(day=days[0])


def _working_days_after(day: date) -> list[date]:
    days = (day + timedelta(offset) for offset in range(1, _SEARCHED_DAYS + 1))
    return [each for each in days if not is_weekend(each)]


def _overlap(first: Occurrence, second: Occurrence) -> bool:
    return first.day == second.day and first.start < second.end and second.start < first.end
