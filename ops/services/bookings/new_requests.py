"""Build the dates and details of a new request."""

from collections.abc import Iterable
from datetime import date

from es.name_validation import clean_text, find_name_error
from ops.config.time_zone import today
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.limits import DETAILS_BYTES_MAX, DETAILS_MAX
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import has_several_meetings, resolve_dates, week_numbering_calendar
from projections.rooms.domain.requirements import WHOLE_TERM, NamedTexts, Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar


def default_start_date(*, whole_term: bool) -> str:
    """Return the `since` of a new request: today, unless the user chose the whole term."""
    return WHOLE_TERM if whole_term else str(today())


def apply_date_range(
    requirements: Requirements,
    calendar: TermCalendar | None,
    first: date | None = None,
    last: date | None = None,
    *,
    whole_term: bool = False,
) -> Requirements:
    """Return the requirements to send for a new request, given its `hours` and `weeks` or its `dates`.

    `calendar` may be None if it is not known; the primary checks the dates in any case. Raises InvalidDates.
    """
    if requirements.dates and (requirements.hours or requirements.weeks or first or last):
        raise InvalidDates("dates cannot be combined with weekly hours, weeks, or a first or last day")
    if (first or last) and not requirements.hours:
        raise InvalidDates("a first or last day needs meeting times")
    requirements = requirements._replace(
        since=default_start_date(whole_term=whole_term),
        first=str(first or ""),
        last=str(last or ""),
        skips_breaks=has_several_meetings(requirements),
        details=tuple((name, text) for name, text in requirements.details if text),
    )
    if calendar is None or not (first or last or requirements.dates):
        return requirements
    if first and last:
        # Its errors suggest the date that was meant.
        calendar.times(first, last, calendar.stored_hours(requirements.hours, first, last))
    resolved = resolve_dates(requirements, calendar)
    if len({day for day, _, _ in requirements.dates}) == 1:  # a retry of a logged request must have the same form
        return requirements._replace(hours=resolved.hours, weeks=resolved.weeks, dates=())
    return requirements


def booked_times(requirements: Requirements | None, calendar: TermCalendar | None) -> DatedTimes | None:
    """Return the meetings of a request, or None if they have no dates."""
    if requirements is None or not requirements.times:
        return None
    calendar = week_numbering_calendar(requirements, calendar)
    return None if calendar is None else DatedTimes(Times.of(requirements.times), requirements.times, calendar)


def validate_details(pairs: Iterable[tuple[str, str]]) -> NamedTexts:
    """Return details in their stored form, including those with an empty text. Raises ValueError."""
    details: dict[str, str] = {}
    for typed_name, typed_text in pairs:
        name = clean_text(typed_name)
        text = clean_text(typed_text)
        if fault := find_name_error(name):
            raise ValueError(f"a detail's name {fault}")
        if text and (fault := find_name_error(text)):
            raise ValueError(f"the text of {name} {fault}")
        if name in details:
            raise ValueError(f"{name} is given twice")
        details[name] = text
    if len(details) > DETAILS_MAX:
        raise ValueError(f"a request may have at most {DETAILS_MAX} details")
    if sum(len(f"{name}{text}".encode()) for name, text in details.items()) > DETAILS_BYTES_MAX:
        raise ValueError(f"the details may have at most {DETAILS_BYTES_MAX} bytes in all")
    return tuple(sorted(details.items()))
