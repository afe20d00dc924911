"""Input types and checks that several writing routes share."""

from collections.abc import Callable, Sequence
from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta

from es.name_validation import ID_MAX, clean_text, find_name_error, normalize_nfc
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.times import parse_dated_spans
from ops.services.errors import InvalidInput
from ops.web.api.endpoints import Name
from ops.web.api.problems import input_error, invalid_field_error
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.limits import DATES_MAX, DETAILS_MAX, LABELS_ASKED_MAX, MEETINGS_MAX, WEEKS_MAX
from projections.rooms.domain.meeting_times import DAYS, Hours, Weeks, parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import DatedSpan
from projections.rooms.domain.term_calendar import InvalidDates

_TIME = "[0-2][0-9]:[0-5][05]"

FacultyId = Annotated[int, Meta(ge=0, le=ID_MAX)]
Seats = Annotated[int, Meta(ge=0, le=SEATS_MAX, description="The enrollment; 0 for a room of any size.")]
Labels = Annotated[tuple[Name, ...], Meta(max_length=LABELS_ASKED_MAX)]
HourList = Annotated[
    list[Annotated[str, Meta(pattern=f"^({'|'.join(DAYS)}) {_TIME}-{_TIME}$")]],
    Meta(min_length=1, max_length=MEETINGS_MAX, description="Weekly meetings, such as `MO 08:00-09:50`."),
]
WeekList = Annotated[
    list[Annotated[str, Meta(pattern="^[0-9]{1,2}(-[0-9]{1,2})?$")]],
    Meta(min_length=1, max_length=WEEKS_MAX, description="Weeks of the term, such as `1-7` or `9`."),
]
DateList = Annotated[
    list[Annotated[str, Meta(pattern=f"^[0-9]{{4}}-[0-9]{{2}}-[0-9]{{2}} {_TIME}-{_TIME}$")]],
    Meta(min_length=1, max_length=DATES_MAX, description="Meetings by date, such as `2026-10-14 08:00-09:50`."),
]
Accounts = Annotated[
    list[str], Meta(description="All instructors' email addresses. They stay in the log until they are erased.")
]
Details = Annotated[dict[str, str], Meta(max_length=DETAILS_MAX, description="Texts by name, such as `title`.")]


def validate_name(field: str, text: str) -> str:
    """Return a name in its stored spelling. Raises a 422 for one that the servers would refuse."""
    name = normalize_nfc(text) if field == "id" else clean_text(text)  # different ids must stay different
    if fault := find_name_error(name):
        raise invalid_field_error(field, fault)
    return name


def validate_names(field: str, texts: Sequence[str]) -> tuple[str, ...]:
    return tuple(validate_name(f"{field}[{index}]", text) for index, text in enumerate(texts))


def parse_hours(field: str, texts: Sequence[str] | None) -> Hours | None:
    try:
        return None if texts is None else parse_meeting_times(texts)
    except ValueError as error:
        raise invalid_field_error(field, str(error)) from None


def parse_weeks(field: str, texts: Sequence[str] | None) -> Weeks | None:
    try:
        return None if texts is None else parse_week_ranges(texts)
    except ValueError as error:
        raise invalid_field_error(field, str(error)) from None


def parse_dates(field: str, texts: Sequence[str]) -> tuple[DatedSpan, ...]:
    try:
        return parse_dated_spans(texts)
    except InvalidDates as error:
        raise invalid_field_error(field, str(error)) from None


def parse_booking_fields(body: msgspec.Struct, prefix: str = "") -> BookingFields:
    """Return the booking's fields in a request or an amendment. `prefix` is the path of a nested one. Raises a 422."""
    values = {name: value for name, value in msgspec.structs.asdict(body).items() if value is not None}
    for name, parse in _PARSERS.items():
        if name in values:
            values[name] = parse(prefix + name, values[name])
    try:
        return BookingFields.from_mapping(values)
    except InvalidInput as error:
        raise input_error(error, prefix) from None


_PARSERS: Final[dict[str, Callable[[str, Any], object]]] = {
    "dates": parse_dates,
    "details": lambda _, details: tuple(details.items()),
    "group": validate_name,
    "hours": parse_hours,
    "name": lambda field, name: name and validate_name(field, name),
    "needs": validate_names,
    "weeks": parse_weeks,
    "wishes": validate_names,
}
"""The fields that JSON represents differently from `BookingFields`, or whose pasted text is cleaned."""
