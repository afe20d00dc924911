"""The requirements of a room request, and their stored form."""

from collections.abc import Callable
from datetime import date
from itertools import compress
from typing import Any, Final, NamedTuple, TypeAlias

from projections.rooms.domain.meeting_times import (
    DAYS,
    SLOT_MINUTES,
    Hours,
    Span,
    Weeks,
    format_time_of_day,
    hour_texts,
    hours_from_spans,
    parse_meeting_times,
    parse_week_ranges,
    restrict_to_weeks,
    spans_of,
    week_texts,
)
from projections.rooms.domain.term_calendar import Occurrence, parse_date
lazy from es.machine import UnknownEvent

NO_SUCH_ROOM: Final = "NO_SUCH_ROOM"
"""The code of a denial because no room of the term meets the requirements, even if all were free."""

FURTHER_NAMES_MAX: Final = 16
"""Maximum number of names in `Requirements.also`."""

WHOLE_TERM: Final = "1900-01-01"
"""A value of `since` that precedes every term, and so includes the days that are over."""

NO_WEEKS: Final = "-"
"""The weeks of a cancelled booking's schedule in messages and exports."""

CLASS_BOOKING: Final = "class_booking"
"""The detail in which an exam or a make-up class stores the number of a booking of its class."""

REPLACED_MEETING: Final = "replaced_meeting"
"""The detail in which a make-up class stores the cancelled meeting, as a `dated_span_text`."""

CLASS_EVENT: Final = "class_event"
EXAM, MAKE_UP = CLASS_EVENTS = "exam", "make_up"
"""The detail in which a booking from a grid stores what it is to its class, and the detail's values."""

CLASS_LINK_DETAILS: Final = CLASS_BOOKING, REPLACED_MEETING, CLASS_EVENT
"""The details that people neither read nor edit as texts."""

NamedTexts: TypeAlias = tuple[tuple[str, str], ...]
"""Pairs of a name and a text, sorted by name."""

DatedSpan: TypeAlias = tuple[str, int, int]
"""One meeting: its date as YYYY-MM-DD, and its start and end in minutes since midnight."""


class InstructorPeriod(NamedTuple):
    """A period in which an account teaches. As in `periods.Period`, the part that is left out is not restricted."""

    account: str
    hours: Hours = ()
    weeks: Weeks = 0


Assignments: TypeAlias = tuple[tuple[str, Hours, Weeks], ...]
"""The stored form of some `InstructorPeriod`s."""


class Requirements(NamedTuple):
    """The requirements for each room of a request, and when the rooms are needed. Dates are YYYY-MM-DD.

    - `seats`: the minimum capacity; 0 for any
    - `needs`: required labels
    - `wishes`: preferred labels
    - `hours`: weekly meeting times; empty for all week
    - `group`: distinguishes requests of one program, such as the sections of a course
    - `weeks`: the term weeks in which the meetings take place; 0 for all
    - `also`: the further names of cross-listed sections that share the rooms
    - `details`: texts such as a title or an instructor; only `headcount` affects allocation
    - `skips_breaks`: the request is a series although it names weeks or dates
    - `since`: the sender's current date. In a running term, a series without weeks or a first day begins then
    - `first`, `last`: the series' own first and last day
    - `dates`: meetings given by date; in a series, those that were moved to another time
    - `term_start`: in a term without dates, the day from which the sender counted weeks
    - `origin`: the key and values of the list row that made the request; the servers read only which denials it
      replaces. Without a row, it can name the denial that the request answers
    - `accounts`: the instructors' accounts, sorted, without those who were replaced. They never affect allocation,
      and only staff may see them
    - `assignments`: the periods of each instructor who does not teach all meetings, or was replaced (`instructors`)

    The primary sets the others (`requested_dates`, `decisions.amendments`):

    - `schedule`: the weeks of each meeting, if `hours` and `weeks` cannot express them. `hours` is then the latest
      weekly pattern. Use `times` for the exact meetings
    - `cancelled`: the days on which a series' regular meetings were cancelled or moved
    - `earlier_seats`: the enrollments before `seats`, each with the day on which the next one took effect
    - `name`: the displayed name, if an amendment set one. The program and the group stay as they are
    - `series`: the stored form of `series.Series`, if the other fields do not imply it; replay only stores it
    """

    seats: int = 0
    needs: tuple[str, ...] = ()
    wishes: tuple[str, ...] = ()
    hours: Hours = ()
    group: str = ""
    weeks: Weeks = 0
    also: tuple[str, ...] = ()
    details: NamedTexts = ()
    skips_breaks: bool = False
    schedule: tuple[Span, ...] = ()
    since: str = ""
    first: str = ""
    last: str = ""
    dates: tuple[DatedSpan, ...] = ()
    term_start: str = ""
    cancelled: tuple[str, ...] = ()
    earlier_seats: tuple[tuple[str, int], ...] = ()
    origin: NamedTexts = ()
    name: str = ""
    series: NamedTexts = ()
    accounts: tuple[str, ...] = ()
    assignments: Assignments = ()

    def __str__(self) -> str:
        """Describe the capacity and required labels, as in `40 seats and projector`; empty if there are none."""
        phrases = [f"{self.seats} seats", *self.needs] if self.seats else self.needs
        return " and ".join((", ".join(phrases[:-1]), phrases[-1])) if len(phrases) > 1 else "".join(phrases)

    def to_message_fields(self) -> dict[str, Any]:
        """Return the non-empty fields as a dict, with times and dates formatted as in messages."""
        fields = {}
        for name, value in compress(zip(self._fields, self, strict=True), self):
            fields[name] = _MESSAGE_FORMATS[name](value) if name in _MESSAGE_FORMATS else value
        return fields

    def to_stored(self, shortest: int = 0) -> tuple[Any, ...]:
        """Return the form in which requirements are stored and hashed: the fields without trailing defaults.

        Appending a field to the class therefore changes no stored bytes, digest or id. At least `shortest` fields are
        kept, and the first seven are omitted only in the groups in which releases added them.
        """
        end = len(self) if self.has_extended_fields else FLAT_FIELDS
        while end > shortest and not self[end - 1]:  # every default is false
            end -= 1
        return self[: _STORED_LENGTHS[end]]

    def to_padded(self) -> tuple[Any, ...]:
        """Like `to_stored`, but keep whole groups of fields. History snapshots and imports' digests have this form."""
        stored_length = len(self.to_stored())
        return self[: next((end for end in _GROUP_ENDS if end >= stored_length), stored_length)]

    @staticmethod
    def from_stored(values: tuple[Any, ...]) -> Requirements:
        """Reverse `to_stored`. Raises UnknownEvent for fields of a newer release, which must not be ignored."""
        if len(values) > len(_DEFAULTS):
            raise UnknownEvent(f"a request has {len(values)} fields; this release supports {len(_DEFAULTS)}")
        return tuple.__new__(Requirements, (*values, *_DEFAULTS[len(values) :]))

    @property
    def has_extended_fields(self) -> bool:
        """Whether any field after `also` is set, which needs version 6 of `Reserved` and `Denied`."""
        return self[FLAT_FIELDS:] != _LATER_DEFAULTS

    @property
    def identity(self) -> tuple[Any, ...]:
        """The values that distinguish a retry from a different request.

        A retry may be sent on a later day or by another release, so `since`, `skips_breaks`, `details`, `origin` and
        the instructors are left out.
        """
        flat_fields = self.seats, self.needs, self.wishes, self.hours, self.group, self.weeks, self.also
        return (*flat_fields, self.first, self.last, self.dates)

    @property
    def has_list_row(self) -> bool:
        """Whether `origin` describes a row of a list, and does not merely name a denial."""
        return any(key != "replaces" for key, _ in self.origin)

    @property
    def times(self) -> Hours:
        """The exact meetings: their weekly times combined with the term weeks in which each takes place."""
        if not (self.skips_breaks or self.schedule):
            return restrict_to_weeks(self.hours, self.weeks)
        if self.schedule or (self.hours and self.weeks):
            return hours_from_spans(
                self.schedule or spans_of(restrict_to_weeks(self.hours, self.weeks)), self.skips_breaks
            )
        return self.hours

    @property
    def is_cancelled(self) -> bool:
        """Whether all meetings were cancelled (see `requested_dates.without_meetings`)."""
        return len(self.schedule) == 1 and not self.schedule[0][2]

    @property
    def times_suffix(self) -> str:
        """The meeting times as a message suffix, such as ` at MO 08:00-09:50`; empty for all week."""
        if self.dates and not self.skips_breaks:
            return f" on {', '.join(map(dated_span_text, self.dates))}"
        text = f" at {', '.join(hour_texts(self.hours))}" if self.hours else ""
        if first := self.first or self.since:
            text += f" from {first}"
        if self.last:
            text += f" until {self.last}"
        if self.hours and self.weeks and not (self.first and self.last):
            text += f" in weeks {', '.join(week_texts(self.weeks))}"
        return text

    @property
    def title(self) -> str:
        """The only detail that feeds, announcements and door signs show; empty if there is none."""
        return dict(self.details).get("title", "")

    @property
    def headcount(self) -> int:
        """The number of people who are spread over the booking's rooms, or 0. `seats` would count for each room."""
        text = dict(self.details).get("headcount", "")
        return int(text) if text.isdecimal() and len(text) < 9 else 0

    @property
    def class_booking(self) -> int:
        """The number in the detail CLASS_BOOKING, or 0. The servers only store it, so it may name no class."""
        return parse_booking_number(dict(self.details).get(CLASS_BOOKING, ""))

    @property
    def class_event(self) -> str:
        """EXAM or MAKE_UP if a grid made the booking for its class, and otherwise empty."""
        event = dict(self.details).get(CLASS_EVENT, "")
        return event if event in CLASS_EVENTS and self.class_booking else ""

    @property
    def instructor_names(self) -> list[str]:
        """The names in the detail `instructor`."""
        names = dict(self.details).get("instructor", "").split(";")
        return [name.strip() for name in names if name.strip()]

    @property
    def replaced_meeting(self) -> Occurrence | None:
        """The meeting in the detail REPLACED_MEETING, if that is valid."""
        return parse_replaced_meeting(dict(self.details).get(REPLACED_MEETING, ""))

    @property
    def further_names(self) -> tuple[str, ...]:
        """The names that also find the booking: a new displayed name, and those of cross-listed sections."""
        return (self.name, *self.also) if self.name else self.also

    @property
    def instructors(self) -> tuple[str, ...]:
        """The accounts of all instructors, including those who were replaced."""
        if not self.assignments:
            return self.accounts
        return tuple(sorted({*self.accounts, *(account for account, _, _ in self.assignments)}))

    def seats_on(self, day: date) -> int:
        """Return the enrollment on a date."""
        return next((seats for end_date, seats in self.earlier_seats if str(day) < end_date), self.seats)


ANY: Final = Requirements()

OLDER_LENGTHS: Final = 0, 3, 5, 6, 7
"""The number of `Requirements` fields in each version of `Reserved` and `Denied` from 1 to 5."""

FLAT_FIELDS: Final = OLDER_LENGTHS[-1]
"""The number of fields that those events store one by one. Version 6 stores all further ones in one tuple."""

_GROUP_ENDS: Final = 6, 7, 18, 20

_MESSAGE_FORMATS: Final[dict[str, Callable[[Any], Any]]] = {
    "hours": hour_texts,
    "weeks": week_texts,
    "details": dict,
    "schedule": lambda spans: list(map(span_text, spans)),
    "dates": lambda meetings: list(map(dated_span_text, meetings)),
    "origin": dict,
    "series": dict,
    "assignments": lambda assignments: [
        {"account": account, "hours": hour_texts(hours), "weeks": week_texts(weeks)}
        for account, hours, weeks in assignments
    ],
}

_DEFAULTS: Final = tuple(ANY)
_LATER_DEFAULTS: Final = _DEFAULTS[FLAT_FIELDS:]
_STORED_LENGTHS: Final = [
    min((length for length in OLDER_LENGTHS if length >= end), default=end) for end in range(len(_DEFAULTS) + 1)
]


def allocation_requirements(requirements: Requirements | None) -> Requirements | None:
    """Return None for a request that has only details, accounts or an origin, which must not affect its rooms."""
    if requirements is None or requirements.hours or not requirements.has_extended_fields:
        return requirements
    return None if requirements._replace(details=(), origin=(), accounts=(), assignments=()) == ANY else requirements


def section_name(program: str, group: str | None) -> str:
    """Return a section's display name: its program, followed by its group if it has one (`Física 02`)."""
    return f"{program} {group}" if group else program


EVENTS_PROGRAM: Final = "(events)"
"""The stored program of a faculty's events. Their titles may name people, and a program's name cannot be erased."""


def shown_program(program: str, requirements: Requirements) -> str:
    """Return the program that readers see, given the stored one. For an event, that is its name or title."""
    return (requirements.name or requirements.title or program) if program == EVENTS_PROGRAM else program


def display_name(program: str, requirements: Requirements | None) -> str:
    """Return the name under which a booking is shown: its `section_name`, unless it was renamed."""
    return (requirements.name or section_name(program, requirements.group)) if requirements else program


def span_text(span: Span) -> str:
    """Format one meeting of a schedule with its weeks: `MO 08:00-10:00 1-7,9`, or `-` for no weeks."""
    start, end, weeks = span
    return f"{hour_texts((start, end))[0]} {','.join(week_texts(weeks)) or NO_WEEKS}"


def parse_span(text: str) -> Span:
    """Parse the output of `span_text`. Raises ValueError."""
    meeting, week_ranges = text.rsplit(" ", 1)
    start, end = parse_meeting_times([meeting])
    if week_ranges == NO_WEEKS:
        return start, end, 0
    weeks = 0
    for week_range in week_ranges.split(","):  # a schedule may have more ranges than `parse_week_ranges` allows at once
        weeks |= parse_week_ranges([week_range])
    return start, end, weeks


def dated_span_text(meeting: DatedSpan) -> str:
    """Format one dated meeting: `2026-10-14 08:00-10:00`."""
    day, start, end = meeting
    return f"{day} {format_time_of_day(start)}-{format_time_of_day(end)}"


def parse_dated_span(text: str) -> DatedSpan:
    """Parse the output of `dated_span_text`. Raises InvalidDates for a bad date, and ValueError for bad times."""
    day, _, times = text.partition(" ")
    start, end = parse_meeting_times([f"{DAYS[0]} {times}"])
    return str(parse_date(day)), start * SLOT_MINUTES, end * SLOT_MINUTES


def parse_booking_number(text: str) -> int:
    """Return 0, which no booking has, for a text that is not a number."""
    return int(text) if text.isascii() and text.isdecimal() and len(text) < 16 else 0


def parse_replaced_meeting(text: str) -> Occurrence | None:
    """Parse the detail REPLACED_MEETING, or return None if it is empty or invalid."""
    if not text:
        return None
    try:
        day, start, end = parse_dated_span(text)
    except ValueError:
        return None
    return Occurrence(parse_date(day), start, end)


def is_class_link(name: str, text: str) -> bool:
    """Return whether a detail is a valid one of CLASS_LINK_DETAILS, and so is no text that a person wrote."""
    if name == CLASS_BOOKING:
        return bool(parse_booking_number(text))
    if name == CLASS_EVENT:
        return text in CLASS_EVENTS
    return name == REPLACED_MEETING and parse_replaced_meeting(text) is not None
