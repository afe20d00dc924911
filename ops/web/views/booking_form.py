"""Read the booking form, and find the rooms that are free for what it describes."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import combinations, product
from typing import Final

from es.name_validation import clean_text, find_name_error
from ops.config.time_zone import today
from ops.lists.tables.cells import split_labels
from ops.services.bookings.book import NewBooking
from ops.services.bookings.classes import ClassChoice, find_classes, is_class, is_event
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.new_requests import apply_date_range, validate_details
from ops.services.days import DayRange
from ops.text.dates import date_in_words, meeting_in_words, with_dates_in_words
from ops.text.meeting_times import join_with_and, time_range_in_words
from ops.text.refusals import violation_in_words
from ops.text.translations import Translations
from ops.web.views.booking_limits import BookingLimits
from ops.web.views.date_fields import (
    DAY_MINUTES,
    InvalidField,
    describe_breaks,
    parse_date_in_term,
    parse_time_range,
)
from ops.web.views.links import format_time_input
from ops.web.views.repetitions import REPETITIONS, WEEKLY, repeat_days, usual_dates
from ops.web.views.room_choice import (
    free_until,
    room_problems,
    suitable_rooms,
    unavailable_dates_in_words,
    why_no_room_suits,
)
from ops.web.views.selected_meeting import has_ended
from ops.web.views.taken_dates_choice import KEEP, SKIP, TakenDatesChoice
from projections.rooms.domain.catalog import SEATS_MAX, Room
from projections.rooms.domain.limits import DATES_MAX, LABELS_ASKED_MAX
from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES, SLOTS_A_DAY, sorted_hours
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.real_week import start_of_week
from projections.rooms.domain.requested_dates import resolve_dates, span_on_date
from projections.rooms.domain.requirements import CLASS_BOOKING, REPLACED_MEETING, Requirements, parse_replaced_meeting
from projections.rooms.domain.series import Series
from projections.rooms.domain.taken_dates import may_have_taken_dates
from projections.rooms.domain.term_calendar import Occurrence, requested_times
from projections.rooms.history.booking import Booking
from projections.rooms.policies.departments import CourseNames, preferred_department_rooms
from projections.rooms.policies.fewest_rooms import rooms_for_headcount, total_seats
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.taken_dates import taken_meetings_by_room

FIELDS: Final = (
    "titulo", "fecha", "desde", "hasta", "personas", "repetir", "ultimo", "necesita", "facultad", "contacto", "aula",
    "aulas", "nota", "periodo", "id", "omitir", "clase", "ocupadas", "clase_de", "recupera",
)  # fmt: skip
"""`clase_de` is the number of the class that a booking is for; staff see it as its label in `clase`. `recupera` is the
cancelled meeting that the booking replaces."""

_SHORTEST_MINUTES: Final = 30
_SUGGESTED_STARTS: Final = range(7 * 60, 21 * 60 + 1, 15)


class BookingForm:
    """The booking that the form's values describe, in a term with dates.

    A series that states no end continues until `last_day`, or else to the end of the term. `faculty` is the
    name of `faculty_id`, which may be a department with rooms of its own.

    - `errors`: a message for each invalid field, under `aula` if the chosen room cannot be booked, and under
      `reglas` if the booking breaks a rule of the term
    - `meetings`, `free_rooms`: empty until the dates, times, people and features are valid
    - `nearly_free_rooms`: for a series, the taken meetings of each nearly free room, beginning with the fewest
    - `taken_choice`: what the user chose to do on the taken dates of `room`, from the field `ocupadas`
    - `excluded_rooms`: the suitable free rooms that a rule of the term removes from `free_rooms`
    - `rooms`: the chosen rooms, from `aulas` (ids separated by tabs) or else `aula`. `room` is set only by `aula`
    - `combinable_rooms`, `checked_rooms`: the checkboxes with which staff spread the people over several rooms
    - `proposed_rooms`: the rooms that the form would check, if it did not list nearly free rooms instead
    """

    def __init__(
        self,
        values: Mapping[str, str],
        faculty_id: int,
        availability: Availability,
        limits: BookingLimits,
        translate: Translations,
        classes: Mapping[str, ClassChoice] = frozendict(),
        last_day: date | None = None,
        faculty: str = "",
    ) -> None:
        assert availability.calendar is not None
        self._form_values = values
        self._faculty_id = faculty_id
        self._faculty = faculty
        self._translate = translate
        self._availability = availability
        self.calendar = availability.calendar
        self._last_day = last_day or self.calendar.last
        self.limits = limits
        self.errors: dict[str, str] = {}
        is_spread = bool(values["aulas"]) and not limits.is_for_requester
        names = values["aulas"].split("\t") if is_spread else [values["aula"]]
        self.rooms = list(dict.fromkeys(filter(None, map(self._find_room, names))))
        self.room = self.rooms[0] if self.rooms and not is_spread else None
        self.combinable_rooms: Sequence[Room] = ()
        self.checked_rooms: Sequence[Room] = ()
        self.lacks_seats_in_total = False
        self.meetings: Sequence[Occurrence] = ()
        self.free_rooms: Sequence[Room] = ()
        self.excluded_rooms: Sequence[Room] = ()
        self.nearly_free_rooms: Mapping[Room, Sequence[Occurrence]] = {}
        self.proposed_rooms: Sequence[Room] = ()
        self.taken_choice: TakenDatesChoice | None = None
        self._requirements = Requirements()
        self._fields = BookingFields()
        self._days = DayRange()
        self._is_in_break = False
        self._skipped_days: Sequence[date] = ()
        self._omitted_days: list[date] = []
        self._class = self._find_class(classes)
        self._validate_text_fields()
        try:
            self._fields, self._days = self._read_times()
            self._fields.seats, self._fields.needs = self._read_attendee_count(), self._read_features()
        except InvalidField as error:
            self.errors[error.name] = error.message
            return
        stated = Requirements(**self._fields.values)
        self._requirements = apply_date_range(stated, self.calendar, self._days.first, self._days.last)
        resolved = resolve_dates(self._requirements, self.calendar)
        times = requested_times(self.calendar, resolved.times)
        self.meetings = self.calendar.occurrences(times)
        self._is_in_break = limits.find_break(self._requirements, self.calendar) is not None
        candidates = self._rooms_free_during(times)
        self.free_rooms = limits.allowed_rooms(candidates, self._requirements, self.calendar)
        allowed = set(self.free_rooms)
        self.excluded_rooms = [room for room in candidates if room not in allowed]
        self.nearly_free_rooms = self._find_nearly_free_rooms(resolved)
        if self.room is not None and self.room not in candidates:
            self.taken_choice = TakenDatesChoice.parse(values["ocupadas"], self.meetings, self._taken_date_actions)
        if violation := limits.find_violation(self._requirements, self.calendar, self.room):
            self.errors["reglas"] = violation_in_words(*violation, translate)
            return
        if problems := " ".join(self._room_problems(times)):
            self.errors["aula"] = problems
        if self.taken_meetings:
            self._require_taken_choice()
        if is_spread or not (self.free_rooms or limits.is_for_requester):
            free = self._rooms_free_during(times, of_any_size=True)
            checked = self.rooms if is_spread else self._propose_rooms(times)
            self.lacks_seats_in_total = not checked and total_seats(free) > 0
            if self.nearly_free_rooms and not is_spread:  # one room on most dates usually beats several on all
                self.proposed_rooms = checked
            elif checked:
                self.checked_rooms = [room for room in checked if room in free]
                self.combinable_rooms = sorted(free, key=lambda room: (room not in checked, -room.seats))

    @property
    def taken_meetings(self) -> Sequence[Occurrence]:
        """The meetings for which the chosen room is taken, if it is nearly free."""
        return self.nearly_free_rooms.get(self.room, ()) if self.room else ()

    @property
    def _taken_date_actions(self) -> Sequence[str]:
        actions = []
        if len(self.meetings) <= DATES_MAX:  # the other meetings are sent as a list of dates
            actions.append(SKIP)
        if not self.limits.is_for_requester:  # a meeting without a room is a task for the staff
            actions.append(KEEP)
        return actions

    def taken_choices(self) -> list[TakenDatesChoice]:
        return [TakenDatesChoice(action, tuple(self.taken_meetings)) for action in self._taken_date_actions]

    def describe_taken_meetings(self) -> str:
        assert self.room is not None, "only a chosen room has taken meetings"
        times = union(Times((span_on_date(*meeting, self.calendar),)) for meeting in self.taken_meetings)
        return " ".join(unavailable_dates_in_words(self._availability, self.room, times, self._translate))

    def days_in_words(self, meetings: Sequence[Occurrence]) -> str:
        return join_with_and([date_in_words(meeting.day, self._translate) for meeting in meetings], self._translate)

    def _find_nearly_free_rooms(self, resolved: Requirements) -> dict[Room, list[Occurrence]]:
        if not (may_have_taken_dates(resolved, room_count=1) and self._taken_date_actions):
            return {}
        catalog = self._availability.catalog
        usable = suitable_rooms(catalog, catalog.every & catalog.rooms_open_to(self._faculty_id), self._requirements)
        rooms = self.limits.allowed_rooms(usable, self._requirements, self.calendar)
        positions = {room: position for position, room in enumerate(catalog.rooms)}
        mask = sum(1 << positions[room] for room in rooms)
        taken = taken_meetings_by_room(
            catalog, self.calendar, resolved.times, mask, self._availability.free_for_meeting
        )
        nearly_free = [room for room in rooms if positions[room] in taken]
        nearly_free.sort(key=lambda room: len(taken[positions[room]]))
        return {room: taken[positions[room]] for room in nearly_free}

    def _require_taken_choice(self) -> None:
        """Accept a nearly free room once the user has decided about exactly the dates on which it is taken now."""
        if self.taken_choice in self.taken_choices():
            del self.errors["aula"]
        else:
            self.errors["aula"] += f" {self._translate('book.taken.undecided', count=len(self.taken_meetings))}"

    def _propose_rooms(self, times: Times) -> list[Room]:
        catalog, people = self._availability.catalog, self._requirements.seats
        free = self._availability.free_during(times) & catalog.rooms_open_to(self._faculty_id)
        any_size = self._requirements._replace(seats=0)
        positions = rooms_for_headcount(catalog, free, any_size, people, room_counts=(1, 1))  # the form offers labs too
        rooms = [catalog.rooms[position] for position in positions]
        return rooms if total_seats(rooms) >= people else []

    def _room_problems(self, times: Times) -> Iterator[str]:
        translate, people = self._translate, self._requirements.seats
        requirements = self._requirements if self.room else self._requirements._replace(seats=0)
        for room in self.rooms:
            yield from room_problems(self._availability, room, times, requirements, self._faculty_id, translate)
        for room, other in combinations(self.rooms, 2):
            if {room.id, *room.parts} & {other.id, *other.parts}:
                yield translate("book.problems.same_space", room=room.id, other=other.id)
        if self.rooms and not self.room and total_seats(self.rooms) < people:
            yield translate("book.problems.too_few_seats", count=people - total_seats(self.rooms))

    def to_booking(self, term: str) -> NewBooking:
        """Return the booking of the chosen rooms. The form must have no errors."""
        values = self._form_values
        title = clean_text(self._form_values["titulo"])
        details = {"title": title, "contact": values["contacto"]}
        if self.limits.is_for_requester:
            details = {"note": values["nota"], CLASS_BOOKING: values["clase_de"]}
        details |= self._replaced_meeting_detail
        event = NewBooking(
            id=values["id"],
            faculty=self._faculty_id,
            program=title,
            term=term,
            rooms=self.rooms,
            is_event=True,
            fields=replace(self._fields, details=tuple(details.items())),
            days=self._days,
        )
        if self.taken_choice is not None:
            event = self.taken_choice.apply_to(event, self.meetings)
        if (chosen := self._class) is None:
            return event
        # The title remains a detail, as in an imported exam.
        fields = replace(event.fields, group=chosen.group, also=chosen.also, class_booking=chosen.number)
        return replace(event, program=chosen.program, is_event=False, fields=fields)

    @property
    def class_number(self) -> str:
        """The text of the detail CLASS_BOOKING, which may be empty."""
        if self.limits.is_for_requester:
            return self._form_values["clase_de"]
        return str(self._class.number or "") if self._class else ""

    @property
    def _replaced_meeting_detail(self) -> dict[str, str]:
        """An invalid value is dropped, because the field is hidden and the user could not correct it."""
        text = self._form_values["recupera"]
        return {REPLACED_MEETING: text} if parse_replaced_meeting(text) else {}

    @property
    def first_meeting_in_room(self) -> Occurrence:
        taken = self.taken_choice.meetings if self.taken_choice else ()
        return next(meeting for meeting in self.meetings if meeting not in taken)

    def room_ids_without_approval(self) -> set[str]:
        """Return the free rooms that a requester gets at once."""
        if not self.limits.is_for_requester:
            return set()
        return {room.id for room in self.free_rooms if not self.needs_approval(room)}

    def needs_approval(self, room: Room) -> bool:
        return self.limits.needs_approval(room, len(self.meetings), self._is_in_break)

    def why_rooms_are_excluded(self) -> str:
        """Name the rule that removes free rooms from the list, or return ""."""
        rules, translate = self.limits.rules, self._translate
        if rules is None or not self.excluded_rooms or self.room in self.free_rooms:
            return ""
        rooms = [room for room in self.excluded_rooms if rules.may_request(room)]
        if rooms and (violation := self.limits.find_violation(self._requirements, self.calendar, rooms[0])):
            rule = violation_in_words(*violation, translate)
        elif self.free_rooms:
            return ""  # rooms that are never open to requests matter only if no other room is left
        else:
            rule = translate("ask_room.not_requestable")
        excluded = translate("ask_room.excluded", count=len(rooms or self.excluded_rooms))
        return f"{excluded} {rule} {translate('ask_room.ask_coordinator')}"

    def when_in_words(self) -> str:
        if len(self.meetings) == 1:
            return meeting_in_words(self.meetings[0], self._translate)
        days = [date_in_words(meeting.day, self._translate) for meeting in self.meetings]
        return self._translate("book.series", count=len(days), first=days[0], last=days[-1])

    def date_notes(self) -> list[str]:
        """Return what the user may have overlooked about the dates."""
        translate = self._translate
        notes = list[str]()
        if not self.meetings:
            return notes
        first_day = self.meetings[0].day
        if first_day < today():
            notes.append(translate("book.past", day=date_in_words(first_day, translate)))
        notes += describe_breaks(self.meetings, self.calendar, translate)
        days = {meeting.day for meeting in self.meetings}
        for day in sorted(filter(self.calendar.has_other_weekdays_classes, days.union(self._skipped_days))):
            weekday = translate(f"days.{DAYS[self.calendar.stored_weekday(day)]}")
            key = "book.exchanged_day" if day in days else "book.skips_exchanged_day"
            notes.append(translate(key, day=date_in_words(day, translate, weekday=True), weekday=weekday))
        return notes

    def skipped_dates(self) -> str:
        """List the dates that a repetition leaves out because they are in a break."""
        days = [date_in_words(day, self._translate) for day in self._skipped_days if self.calendar.break_on(day)]
        return join_with_and(days, self._translate) if days else ""

    def omitted_dates(self) -> str:
        """List the dates that a repetition leaves out because they are in the field `omitir`."""
        days = [date_in_words(day, self._translate) for day in self._omitted_days]
        return join_with_and(days, self._translate) if days else ""

    def free_until(self) -> int | None:
        """Return when the chosen room is next in use on the day of a single meeting, in minutes since midnight."""
        if self.room is None or len(self.meetings) != 1 or "aula" in self.errors:
            return None
        return free_until(self._availability, self.room, self.meetings[0])

    def other_times(self) -> list[tuple[str, str]]:
        """Suggest an earlier, a shorter and a later time at which a room is free, each as a field value and a text."""
        if self.free_rooms or not self.meetings or not self._rooms_free_during(NEVER):
            return []
        _, start, end = self.meetings[0]
        shifted = [(other, other + end - start) for other in _SUGGESTED_STARTS if other + end - start <= DAY_MINUTES]
        earlier = [times for times in reversed(shifted) if times[0] < start]
        shorter = [(start, other) for other in reversed(range(start + _SHORTEST_MINUTES, end, SLOT_MINUTES))]
        later = [times for times in shifted if times[0] > start]
        suggestions = []
        for candidates in (earlier, shorter, later):
            for times in candidates:
                spans = (span_on_date(meeting.day, *times, self.calendar) for meeting in self.meetings)
                moved = Requirements(dates=tuple((str(meeting.day), *times) for meeting in self.meetings))
                if self.limits.allowed_rooms(self._rooms_free_during(Times.of_spans(spans)), moved, self.calendar):
                    suggestions.append(("-".join(map(format_time_input, times)), time_range_in_words(*times)))
                    break
        return suggestions

    def why_no_room_suits(self) -> str:
        return why_no_room_suits(self._availability.catalog, self._requirements, self._faculty_id, self._translate)

    def _rooms_free_during(self, times: Times, *, of_any_size: bool = False) -> list[Room]:
        catalog = self._availability.catalog
        free = self._availability.free_during(times) & catalog.rooms_open_to(self._faculty_id)
        if of_any_size:
            return suitable_rooms(catalog, free, self._requirements._replace(seats=0))
        program, further_names = (self._class.program, self._class.also) if self._class else ("", ())
        requirements = self._requirements._replace(also=further_names)
        own_rooms = preferred_department_rooms(catalog, CourseNames(self._faculty, program), requirements)
        return suitable_rooms(catalog, free, self._requirements, own_rooms)

    def _find_room(self, name: str) -> Room | None:
        rooms = self._availability.catalog.current_rooms
        matches = [room for room in rooms if room.id == name]
        if not matches and name == self._form_values["aula"]:  # only this field may be typed into a link
            matches = [room for room in rooms if normalize_name(room.id) == normalize_name(name)]
        if name and len(matches) == 1:
            return matches[0]
        self.errors["aula"] = self._translate("book.wrong.no_such_room" if name else "book.wrong.no_room", room=name)
        return None

    def _find_class(self, classes: Mapping[str, ClassChoice]) -> ClassChoice | None:
        name = clean_text(self._form_values["clase"])
        if not name or self.limits.is_for_requester:
            return None
        found = find_classes(classes, name)
        if len(found) == 1:
            return found[0]
        key = "book.wrong.several_classes" if found else "book.wrong.no_such_class"
        self.errors["clase"] = self._translate(key, name=name)
        return None

    def _validate_text_fields(self) -> None:
        title, contact = self._form_values["titulo"], self._form_values["contacto"]
        if find_name_error(clean_text(title)):
            self.errors["titulo"] = self._translate("book.wrong.title")
            return
        try:
            link = {CLASS_BOOKING: self.class_number if self._class else "", **self._replaced_meeting_detail}
            validate_details([("title", title), ("contact", contact), *link.items()])
        except ValueError:
            self.errors["contacto"] = self._translate("book.wrong.contact")
        try:
            validate_details([("note", self._form_values["nota"])])
        except ValueError:
            self.errors["nota"] = self._translate("book.wrong.note")

    def _read_attendee_count(self) -> int:
        text = self._form_values["personas"] or "0"
        if not (text.isascii() and text.isdecimal() and len(text) < 9 and int(text) <= SEATS_MAX):
            raise InvalidField("personas", self._translate("amend.bad_enrollment", most=SEATS_MAX))
        return int(text)

    def _read_features(self) -> tuple[str, ...]:
        features = tuple(split_labels(self._form_values["necesita"]))
        if len(features) > LABELS_ASKED_MAX:
            raise InvalidField("necesita", self._translate("book.wrong.features", most=LABELS_ASKED_MAX))
        return features

    def _read_times(self) -> tuple[BookingFields, DayRange]:
        values, calendar, translate = self._form_values, self.calendar, self._translate
        first = parse_date_in_term("fecha", values["fecha"], calendar, translate)
        start, end = parse_time_range(values["desde"], values["hasta"], translate)
        repetition = values["repetir"]
        if not repetition:
            return BookingFields(dates=((str(first), start, end),)), DayRange()
        if repetition not in REPETITIONS:
            raise InvalidField("repetir", translate("book.wrong.repetition"))
        last = self._last_day
        if values["ultimo"]:
            last = parse_date_in_term("ultimo", values["ultimo"], calendar, translate)
        if last < first:
            dates = with_dates_in_words({"first": first, "last": last}, translate)
            raise InvalidField("ultimo", translate("single_date.reversed", **dates))
        class_days, self._skipped_days, weekdays = repeat_days(first, last, repetition, calendar)
        omitted = values["omitir"].split(",")
        self._omitted_days = [day for day in class_days if str(day) in omitted]
        class_days = [day for day in class_days if str(day) not in omitted]
        if not class_days:
            raise InvalidField("fecha", translate("book.wrong.no_meeting"))
        if not weekdays or self._omitted_days or len(class_days) == 1:
            return BookingFields(dates=tuple((str(day), start, end) for day in class_days)), DayRange()
        midnights = [weekday * SLOTS_A_DAY for weekday in weekdays]
        hours = sorted_hours((slot + start // SLOT_MINUTES, slot + end // SLOT_MINUTES) for slot in midnights)
        return BookingFields(hours=hours), DayRange(first, last)


def form_values_of(booking: Booking) -> dict[str, str]:
    """Return the values of the form that asks for a booking again.

    They leave out past meetings. If the form cannot express its repetition, they describe the first meeting.
    """
    calendar, requirements = booking.calendar, booking.requirements
    meetings = _meetings_to_repeat(booking)
    room_ids = _last_room_ids(booking)
    values = {
        "titulo": booking.name,
        "periodo": booking.term.name,
        "facultad": str(booking.faculty_id),
        "aulas" if len(room_ids) > 1 else "aula": "\t".join(room_ids),
        "personas": str(booking.headcount or requirements.seats or ""),
        "necesita": ", ".join(requirements.needs),
        "clase_de": str(requirements.class_booking or ""),
        "recupera": dict(requirements.details).get(REPLACED_MEETING, ""),
        "repite": str(booking.number),  # stands for its note and contact, which must not be in a URL
    }
    if calendar is None or not meetings:
        return values
    first, start, end = meetings[0]
    values |= {"fecha": str(first), "desde": format_time_input(start), "hasta": format_time_input(end)}
    # Mondays that begin on a Tuesday with Monday's classes repeat from the Monday before it.
    first_days = first, start_of_week(first, calendar.stored_weekday(first))
    for first_day, repetition in product(first_days, REPETITIONS) if len(meetings) > 1 else ():
        days = repeat_days(first_day, meetings[-1].day, repetition, calendar).days
        if first_day in calendar and list(meetings) == [(day, start, end) for day in days]:
            return values | {"fecha": str(first_day), "repetir": repetition, "ultimo": str(meetings[-1].day)}
    return values


def form_values_of_meeting(booking: Booking, meeting: Occurrence) -> dict[str, str]:
    """Return the values of the form that books one more meeting, as a booking of its own."""
    day, start, end = meeting
    values = form_values_of(booking) | {"repetir": "", "ultimo": "", "recupera": ""}
    values |= {"fecha": str(day), "desde": format_time_input(start), "hasta": format_time_input(end)}
    if booking.owner or is_event(booking):
        return values
    if is_class(booking):
        values["clase_de"] = str(booking.number)
    class_name = booking.name if is_class(booking) or booking.requirements.title else ""
    return values | {"clase": class_name, "titulo": booking.requirements.title or booking.name}


def form_values_of_continuation(booking: Booking) -> dict[str, str] | None:
    """Return the values of the form that continues a booking after its last meeting, or None if it has no dates."""
    meetings = _meetings_to_repeat(booking)
    if booking.calendar is None or not booking.hours or not meetings:
        return None
    values = form_values_of(booking)
    repetition = values.get("repetir", "")
    last = meetings[-1]
    # The last meeting may be on an exchanged day, so a repetition counts from its first.
    first_day = date.fromisoformat(values["fecha"]) if repetition else last.day
    following_days = usual_dates(first_day, last.day + timedelta(weeks=2), repetition or WEEKLY)
    next_day = next(day for day in following_days if day > last.day)
    return form_values_of_meeting(booking, last._replace(day=next_day)) | {"repetir": repetition}


def _meetings_to_repeat(booking: Booking) -> list[Occurrence]:
    """Return the coming meetings, or else the past ones. The form cannot express the exceptions of a series."""
    meetings = booking.dated_times(Times.of(booking.hours)).occurrences()
    if booking.calendar is not None and booking.requirements.hours:
        series = Series.of(booking.requirements, booking.calendar)
        if series.skips_breaks and meetings:
            meetings = replace(series, exceptions={}, paused=NEVER, added=frozenset()).meetings
    return [meeting for meeting in meetings if not has_ended(meeting)] or list(meetings)


def _last_room_ids(booking: Booking) -> list[str]:
    """Return the rooms of a booking's last meeting."""
    meetings = booking.dated_times(Times.of(booking.hours)).occurrences()
    if booking.calendar is None or not meetings:
        return list(booking.proposed_room_ids)
    last_meeting = Times((span_on_date(*meetings[-1], booking.calendar),))
    return [booking.term.catalog.ids[room] for room, times, _ in booking.placements if times.overlaps(last_meeting)]
