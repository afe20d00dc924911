"""How staff get a cancelled booking back."""

from collections.abc import Iterable
from typing import NamedTuple

from nodes.rooms import principals
from ops.config.time_zone import today
from ops.services.bookings.classes import is_event
from ops.services.imports.term_for_import import is_row_unbooked
from ops.text.reasons import IMPORT_UNDONE, ROW_MISSING
from ops.web.authentication import SignedInUser
from ops.web.views.booking_advice import prefilled_form_url
from ops.web.views.booking_form import form_values_of
from ops.web.views.links import BOOKING_PATH, url_with_query
from ops.web.views.selected_meeting import has_ended
from projections.rooms.domain.limits import DATES_MAX
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series, dated_span_of
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import RELEASED
from projections.rooms.history.store import RequestHistory


class Rebooking(NamedTuple):
    """The URL of a filled form, and the translation keys of some advice. Either may be empty."""

    url: str = ""
    advice: tuple[str, ...] = ()


def find_rebooking(history: RequestHistory, booking: Booking, person: SignedInUser) -> Rebooking:
    may_book = booking.term.closed_seq is None and person.may_act_as(principals.program(booking.faculty_id))
    # A lecturer asks again on their own page, so that the booking stays theirs.
    if booking.reported_state != RELEASED or booking.owner or not may_book:
        return Rebooking()
    before = booking.at((booking.cancelled_seq or booking.ended_seq) - 1)
    if booking.origin is None:
        if booking.calendar is not None and is_event(booking) and before.hours:
            return _repeat_event(before)
        return _repeat_request(before)
    ending = booking.ending_step()
    if ending is None:
        return Rebooking(advice=("request.restore_listed",))
    if ending.reason in (ROW_MISSING, IMPORT_UNDONE):
        return Rebooking(advice=("request.import_again",))
    if is_row_unbooked(history, booking):
        url, advice = _repeat_request(before)
        return Rebooking(url, ("request.book_listed", *advice))
    return Rebooking()


def _repeat_request(booking: Booking) -> Rebooking:
    """A new series cannot have exceptions, so one that has any is requested as a list of its remaining dates."""
    requirements = _remaining_requirements(booking)
    series = _series_with_exceptions(booking)
    if series is None:
        return Rebooking(prefilled_form_url(booking, requirements))
    dates = tuple(map(dated_span_of, _coming(series.meetings)))
    if not 0 < len(dates) <= DATES_MAX:
        return Rebooking(prefilled_form_url(booking, requirements), ("request.exceptions_not_copied",))
    requirements = requirements._replace(dates=dates, first="", last="")
    return Rebooking(prefilled_form_url(booking, requirements), ("request.book_dates",))


def _repeat_event(booking: Booking) -> Rebooking:
    """The form for events can leave out dates, but has one time of day for all meetings."""
    values = form_values_of(booking)
    url = url_with_query(BOOKING_PATH, values)
    series = _series_with_exceptions(booking)
    if series is None:
        return Rebooking(url)
    regular = set(_coming(series.meetings)).difference(series.irregular_meetings)
    if not 0 < len(regular) <= DATES_MAX:
        return Rebooking(url, ("request.exceptions_not_copied",))
    omitted = _coming([*series.cancelled_meetings, *series.moved_meetings.values()])
    values["omitir"] = ",".join(str(meeting.day) for meeting in omitted)
    advice = ("request.moved_not_copied",) if _coming(series.irregular_meetings) else ()
    return Rebooking(url_with_query(BOOKING_PATH, values), advice)


def _series_with_exceptions(booking: Booking) -> Series | None:
    """Return a weekly booking's series if one of its coming meetings was cancelled, moved or added."""
    if booking.calendar is None or not booking.requirements.hours:
        return None
    series = Series.of(booking.requirements, booking.calendar)
    exceptions = *series.cancelled_meetings, *series.moved_meetings.values(), *series.irregular_meetings
    return series if series.pattern and _coming(exceptions) else None


def _coming(meetings: Iterable[Occurrence]) -> list[Occurrence]:
    return sorted(meeting for meeting in meetings if not has_ended(meeting))


def _remaining_requirements(booking: Booking) -> Requirements:
    """Leave out the days that are over, which the cancelled booking keeps."""
    requirements = booking.requirements
    first_day = str(today())
    if requirements.dates and not is_weekly(requirements.times):
        coming_dates = tuple(meeting for meeting in requirements.dates if meeting[0] >= first_day)
        return requirements._replace(dates=coming_dates or requirements.dates)
    requirements = requirements._replace(dates=())  # in a series, these are only the moved meetings
    is_running = booking.calendar is not None and today() in booking.calendar
    if is_running and requirements.first < first_day:
        # A series starts now by default, but stated weeks are booked even if they are over.
        return requirements._replace(first=first_day if requirements.weeks else "")
    return requirements
