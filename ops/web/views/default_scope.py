"""The default of the forms that change bookings: in a running term, they apply from today."""

from collections.abc import Mapping
from typing import Any, Final

from ops.config.time_zone import today
from ops.services.bookings.correction_scope import CorrectionScope
from ops.services.days import DayRange
from ops.text.dates import date_in_words
from ops.text.translations import Translations
from projections.rooms.domain.requested_dates import has_past_meeting
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar

WHOLE_TERM_FIELD: Final = "entero"


def days_from_form(fields: Mapping[str, object]) -> DayRange:
    return DayRange(whole_term=bool(fields.get(WHOLE_TERM_FIELD)))


def scope_from_form(fields: Mapping[str, object]) -> CorrectionScope:
    return CorrectionScope.of(days_from_form(fields))


def scope_template_context(
    fields: Mapping[str, object],
    calendar: TermCalendar | None,
    translate: Translations,
    requirements: Requirements | None = None,
) -> dict[str, Any]:
    """Return the values of `whole_term.html`, which is empty if the term, or the one booking, has no past."""
    day = today()
    has_past = calendar is not None and calendar.has_past_days(day)
    if calendar is not None and requirements is not None:
        has_past = bool(requirements.hours) and has_past_meeting(requirements.times, calendar, day)
    return {
        "since": date_in_words(day, translate) if has_past else "",
        "is_whole_term": bool(fields.get(WHOLE_TERM_FIELD)),
    }
