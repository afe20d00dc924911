"""Book rooms. `aulario request` imports this module, so it imports what reads a log only on demand."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.wire.messages import ProgramRequest
from ops.config.time_zone import today
from ops.errors import OperationError
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.new_requests import apply_date_range
from ops.services.bookings.times import describe_dates, describe_hours, has_dates, parse_dates, parse_hours
from ops.services.days import DayRange
from ops.services.errors import InvalidInput, NotFound, require_name
from ops.services.outside_accounts import outside_account_notes
from ops.services.plans import Actor, CommandPlan, Note, ReadHistory
from ops.text.translations import Translations
from projections.rooms.domain.catalog import LAB, Room
from projections.rooms.domain.headcount import with_headcount
from projections.rooms.domain.requirements import CLASS_LINK_DETAILS, EVENTS_PROGRAM, DatedSpan, Requirements
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
lazy from nodes.rooms.configured_machine import configured_calendars
lazy from ops.services.bookings.class_links import check_class_link
lazy from ops.services.bookings.term_choice import choose_term
lazy from ops.services.terms.term_dates import find_term_calendar
lazy from ops.services.terms.years import Year
lazy from ops.times.time_parser import starts_with_time
lazy from projections.rooms.history.store import RequestHistory


@dataclass(kw_only=True)
class NewBooking:
    """A request for rooms. Repeating its `id` repeats its result. Raises InvalidInput.

    `term` is None for the current term, or the one that contains the dates. `rooms` asks for exactly those rooms,
    whatever their kind; if there are several, `fields.seats` is their total. `spread` asks for as many classrooms as
    that total needs; both room counts must then be 0. `is_event` means that `program` only repeats the detail `title`.
    `without_room` are the meetings of a series that get no room, because its one chosen room is taken.
    """

    id: str
    faculty: int
    program: str
    term: str | None = None
    classrooms: int = 1
    labs: int = 0
    partial: bool = False
    spread: bool = False
    rooms: Sequence[Room] = ()
    is_event: bool = False
    fields: BookingFields = field(default_factory=BookingFields)
    days: DayRange = field(default_factory=DayRange)
    without_room: Sequence[DatedSpan] = ()

    def __post_init__(self) -> None:
        for name in ("id", "program", "term"):
            require_name(name, getattr(self, name))
        room_count = self.classrooms + self.labs
        if self.spread and (error := find_spread_error(room_count + len(self.rooms), self.fields.seats)):
            raise InvalidInput("spread", f"invalid_input.{error}")
        if not (room_count or self.spread):
            raise InvalidInput("classrooms", "invalid_input.no_rooms")
        if self.fields.weeks and not self.fields.hours and self.fields.when is None:
            raise InvalidInput("weeks", "invalid_input.needs_times")


class DatesOutsideTerms(InvalidInput):
    """No published term contains a booking's dates. The message is the default term's refusal, and then `remedy`.

    `year` is set if an operator can open it for these dates.
    """

    def __init__(self, refusal: InvalidInput, remedy: Note, year: Year | None = None) -> None:
        super().__init__(refusal.field, refusal.key, refusal.values, refusal.kind)
        self.remedy = remedy
        self.year = year

    def text(self, translate: Translations | None = None, name_field: Callable[[str], str] = str) -> str:
        return f"{super().text(translate, name_field).removesuffix('.')}. {self.remedy.text(translate)}"


def find_spread_error(room_count: int, seats: int | None) -> str | None:
    """Return the name of the error message if a request with these numbers cannot be spread."""
    if room_count:
        return "spread_with_rooms"
    return None if seats else "spread_without_seats"


def plan_booking(
    read_history: ReadHistory, config: ClusterConfig, actor: Actor, booking: NewBooking
) -> CommandPlan[ProgramRequest]:
    """Plan a booking. Only dates and a class need the history. Raises InvalidInput or Forbidden."""
    role = actor.require_role(principals.program(booking.faculty))
    request, notes = build_request(read_history, config, actor, booking)
    if booking.is_event:
        request = request._replace(program=EVENTS_PROGRAM)
    return CommandPlan(request, role, notes)


def build_request(
    read_history: ReadHistory, config: ClusterConfig, actor: Actor, booking: NewBooking
) -> tuple[ProgramRequest, tuple[Note, ...]]:
    """Return the request of a booking or a hold, and notes on its times and accounts."""
    term = booking.term
    if term is None and _may_state_dates(booking):
        chosen_term = resolve_term(read_history, config, booking, config.current_term)
        term = None if chosen_term == config.current_term else chosen_term  # None leaves the choice to the primary
    if any(name in CLASS_LINK_DETAILS for name, _ in booking.fields.details or ()):
        check_class_link(read_history(), actor, term or config.current_term, booking.fields.details)
    request = ProgramRequest(
        booking.program, booking.classrooms, booking.labs, term, booking.id, partial=booking.partial
    )
    if booking.rooms:
        ids = tuple(room.id for room in sorted(booking.rooms, key=lambda room: room.kind == LAB))
        labs = sum(room.kind == LAB for room in booking.rooms)
        request = request._replace(classrooms=len(ids) - labs, labs=labs)
        request = request._replace(planned=ids[0], also_planned=ids[1:], planned_only=True)
        request = request._replace(elsewhere=tuple(map(Substitute, booking.without_room)))
    if not booking.fields.values and booking.days == DayRange():
        return request, ()
    read_calendar = cache(lambda: _find_calendar(read_history(), config, term or config.current_term))
    requirements, notes = _build_requirements(booking.fields, booking.days, read_calendar)
    if booking.spread or (request.also_planned and requirements.seats):
        requirements = with_headcount(requirements, requirements.seats)
    return request._replace(fit=requirements), (*notes, *outside_account_notes(config, requirements.accounts))


def resolve_term(read_history: ReadHistory, config: ClusterConfig, booking: NewBooking, default_term: str) -> str:
    """Return the term for a booking that names none. Raises InvalidInput, such as DatesOutsideTerms."""
    try:
        history = read_history()
    except OperationError:  # without a log on this machine, the other terms are not known
        return default_term
    term, year, remedy = choose_term(history, config, booking, default_term)
    if year is not None:
        # Report other errors first, so that no year is opened for a booking that then fails.
        _build_requirements(booking.fields, booking.days, lambda: year.calendar)
        remedy = Note("booking_terms.not_open", {"first": year.calendar.first, "last": year.calendar.last})
    if remedy is not None:
        try:
            _build_requirements(booking.fields, booking.days, lambda: _find_calendar(history, config, term))
        except InvalidInput as refusal:
            raise DatesOutsideTerms(refusal, remedy, year) from None
    return term


def ended_term_warning(config: ClusterConfig, term: str) -> Note | None:
    """Return the warning for a booking that went to `term` by default, if that term has ended. It reads no log."""
    last_day = config.logged.last_days.get(term)
    if last_day is None or last_day >= str(today()):
        return None
    return Note("booking_terms.ended", {"term": term, "last": last_day})


def _may_state_dates(booking: NewBooking) -> bool:
    """Return whether a booking may have dates. One that has none is planned without reading a log."""
    fields, days = booking.fields, booking.days
    if fields.dates:
        return True
    if days.start or days.end:
        return bool(fields.hours or fields.when)
    return not fields.weeks and has_dates(fields.when or "")


def _build_requirements(
    fields: BookingFields, days: DayRange, read_calendar: Callable[[], TermCalendar | None]
) -> tuple[Requirements, tuple[Note, ...]]:
    values, weeks, notes = fields.values, fields.weeks or 0, []
    if (when := values.pop("when", None)) is not None:
        if days.start and days.start == days.end and starts_with_time(when):
            when = f"{days.start} {when}"
            days = DayRange()
        if dates := parse_dates(when, weeks, read_calendar):
            values["dates"] = dates
            notes.append(describe_dates(dates))
        else:
            values["hours"] = parse_hours("when", when)
            if not (days.start or days.end):
                notes.append(describe_hours(values["hours"], weeks))
    requirements = Requirements(**values)
    calendar = None
    if requirements.dates or (requirements.hours and (days.start or days.end)):
        with suppress(OperationError):  # without a log on this machine, only the primary checks the days
            calendar = read_calendar()
    try:
        return apply_date_range(requirements, calendar, days.start, days.end, whole_term=days.whole_term), (*notes,)
    except InvalidDates as error:
        if fields.dates or not (days.start or days.end):
            at_fault = "dates" if fields.dates else "when"
        else:
            ends_outside = (
                calendar and days.first and days.last and days.first in calendar and days.last not in calendar
            )
            at_fault = days.field_at_fault(days.last if ends_outside else None)
        raise InvalidInput(at_fault, "invalid_input.value", {"problem": str(error)}) from None


def _find_calendar(history: RequestHistory, config: ClusterConfig, term: str) -> TermCalendar | None:
    calendars = configured_calendars(config)
    if term not in (*history.terms, *calendars, *config.configured_terms):
        raise NotFound("term", "invalid_input.no_term", {"term": term})
    return find_term_calendar(history, term, calendars)
