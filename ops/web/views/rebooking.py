"""Internal: how staff get a cancelled booking back."""

from __future__ import annotations

from typing import NamedTuple

from nodes.rooms import principals
from ops.config.time_zone import today
from ops.services.imports.term_for_import import is_row_unbooked
from ops.text.reasons import IMPORT_UNDONE, ROW_MISSING
from ops.web.authentication import SignedInUser
from ops.web.views.booking_advice import prefilled_form_url
from ops.web.views.booking_form import form_values_of
from ops.web.views.links import BOOKING_PATH, url_with_query
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import is_weekly
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RELEASED, RequestHistory


class Rebooking(NamedTuple):
    """The URL of a filled form, and the translation key of some advice. Either may be empty."""

    url: str = ""
    advice: str = ""


def find_rebooking(history: RequestHistory, booking: Booking, person: SignedInUser) -> Rebooking:
    may_book = booking.term.closed_seq is None and person.may_act_as(principals.program(booking.faculty_id))
    # A lecturer asks again on their own page, so that the booking stays theirs.
    if booking.reported_state != RELEASED or booking.owner or not may_book:
        return Rebooking()
    before = booking.at((booking.cancelled_seq or booking.ended_seq) - 1)
    if booking.origin is None:
        is_event = booking.calendar is not None and booking.at(0).requirements.title == booking.program
        if is_event and before.hours:
            return Rebooking(url_with_query(BOOKING_PATH, form_values_of(before)))
        return Rebooking(prefilled_form_url(before, _remaining_requirements(before)))
    ending = booking.ending_step()
    if ending is None:
        return Rebooking(advice="request.restore_listed")
    if ending.reason in (ROW_MISSING, IMPORT_UNDONE):
        return Rebooking(advice="request.import_again")
    if is_row_unbooked(history, booking):
        return Rebooking(prefilled_form_url(before, _remaining_requirements(before)), "request.book_listed")
    return Rebooking()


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
