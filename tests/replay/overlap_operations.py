"""Draw random commands for a year and the terms in it. They have few rooms and hours, so that they compete."""

from datetime import timedelta

from projections.rooms import commands
from projections.rooms.commands import Amendment, Change, CorrectPlacements, Reserve
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import CurrentTermChosen
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_rules import EVERYONE, OPEN_TO
from projections.rooms.domain.years import first_day_in_name, last_day_of_year, year_name
from projections.rooms.events import faculty_actor
from tests.naive_calendar import naive_calendar
from tests.property.bookings.campus import OPERATOR, to_dates, to_hours, to_weeks
from tests.property.bookings.operations import NotApplicable
from tests.replay.directory_operations import FACULTIES
from tests.replay.exam_operations import ExamOperations
from tests.replay.list_edits import with_other_terms
from tests.replay.ruled_operations import FIRST_MONDAY

WEIGHTS = {
    "open_term": 20, "date_term": 40, "move_last_day": 16, "move_first_day": 5, "move_term": 2, "change_breaks": 3,
    "relist_term": 3, "rename_room": 3, "close_term": 4, "choose_current_term": 1, "open_year_to_everyone": 2,
    "book_weekly": 14, "request_used_room": 6, "request_remaining_rooms": 2, "book_between_terms": 20,
    "move_into_used_room": 3, "move_to_used_time": 12, "close_used_room": 2,
    "reinstate_after_other_term": 3, "restore_after_other_term": 3,
    # The operations of single terms, which here meet the uses of the others.
    "book_class": 5, "propose_class": 2, "book_around_dates": 2, "ask_for_room": 10, "answer_request": 6,
    "amend_class": 3, "cancel_class": 2, "move_class": 3,
    "release_class": 4, "reinstate_class": 4, "close_ruled_room": 2, "reopen_ruled_rooms": 2, "set_rules": 1,
    "open_to_everyone": 2, "spread_exam": 1,
}  # fmt: skip
TERMS_MAX = 3
DAYS = [FIRST_MONDAY + timedelta(number) for number in range(-7, 70)]
"""The terms lie within these days, or nearly so."""
WEEKDAYS = 0, 1, 6
"""A week begins on Sunday or Monday, so Sundays have other week numbers than their neighbors in some terms."""
TIMES = (480, 600), (540, 660), (600, 720)
ROOMS = tuple(Room(f"R{number}", "classroom", "North", 30 + 5 * number) for number in range(7))
LAB = Room("Lab", "lab", "South", 30)
PARTS = Room("W", "classroom", "East", 20), Room("X", "classroom", "East", 20)
JOINED_ROOM = Room("W+X", "classroom", "East", 40, parts=("W", "X"))


class OverlapOperations(ExamOperations):
    """Each method named in WEIGHTS returns a command, or a list of them, for the term of `choose_term`."""

    def choose_term(self, occupancy):
        self._occupancy = occupancy
        self._term = self._choice(self._open_terms())

    def first_commands(self):
        """Open a year, which may end while the terms run, two terms that overlap, and often a third after a gap."""
        first = FIRST_MONDAY - timedelta(weeks=self._choice([1, 20, 46]))
        year = year_name(first)
        dates = {"first": str(first), "last": str(last_day_of_year(first))}
        opening = [
            commands.OpenTerm("open year", year, (*ROOMS, LAB, *PARTS, JOINED_ROOM), OPERATOR),
            commands.SetTermRules("rule year", year, OPERATOR, open_to=self._choice(OPEN_TO), published=True),
            commands.SetTermDates("date year", year, OPERATOR, **dates),
        ]
        groups = [opening]
        terms = ("classes", 7, 35), ("exams", 34, 49), ("summer", 56, 70)
        for term, first_day, last_day in terms[: self._choice([2, 3, 3])]:
            first = DAYS[first_day - self._random.randrange(3)]
            last = DAYS[last_day + self._random.randrange(3)]
            listing = commands.OpenTerm(f"open {term}", term, self._room_list(), OPERATOR)
            groups.append([listing, commands.SetTermDates(f"date {term}", term, OPERATOR, str(first), str(last))])
        self._random.shuffle(groups)
        return [command for group in groups for command in group]

    # -- terms

    def open_term(self):
        if sum(not first_day_in_name(term) for term in self._open_terms()) >= TERMS_MAX:
            raise NotApplicable
        name = f"{self._choice(['autumn', 'evening', 'summer'])} {self._campus.new_id()}"
        return self._operator_command(commands.OpenTerm, name, rooms=self._room_list())

    def date_term(self):
        if self._campus.calendar(self._term):
            raise NotApplicable
        return self.move_term()

    def move_term(self):
        first = self._choice(DAYS[:-7] if self._happens(0.5) else DAYS[6:-7:7])
        return self._date_change(first=str(first), last=str(first + timedelta(self._random.randint(6, 28))))

    def move_last_day(self):
        first = self._campus.calendar(self._dated_term()).first
        next_first = self._pick(other.first for other in self._other_calendars() if other.first > first)
        return self._date_change(last=str(next_first + self._offset()))

    def move_first_day(self):
        if self._happens(0.5):  # many terms must keep their first week
            first = self._campus.calendar(self._dated_term()).week_one_start + timedelta(self._random.randrange(3))
        else:
            first = self._pick(self._other_calendars()).last - self._offset()
        return self._date_change(first=str(first))

    def change_breaks(self):
        calendar = self._campus.calendar(self._dated_term())
        if calendar.breaks and self._happens(0.5):
            drops = (str(self._choice(calendar.breaks).first),)
            return self._operator_command(commands.SetTermDates, self._term, drops=drops)
        first, last = sorted([self._day(), self._day()])
        pauses = ((first, self._choice([first, last]), self._text("Break")),)
        return self._operator_command(commands.SetTermDates, self._term, pauses=pauses)

    def relist_term(self):
        """Add a room that other terms may use, or remove one, or change its seats."""
        rooms = {each.id: each for each in self._rooms(self._term)}
        room = self._choice(ROOMS)
        if room.id in rooms and len(rooms) > 4 and self._happens(0.5):
            del rooms[room.id]
        else:
            rooms[room.id] = room._replace(seats=room.seats + self._random.randrange(3))
        return self._operator_command(commands.OpenTerm, self._term, rooms=tuple(rooms.values()))

    def rename_room(self):
        rooms = self._rooms(self._term)
        names = [room.id for room in rooms]
        old = self._pick(room.id for room in ROOMS if room.id in names)
        new = self._pick(room.id for room in ROOMS if room.id not in names)
        new_rooms = tuple(room._replace(id=new) if room.id == old else room for room in rooms)
        command = self._operator_command(commands.OpenTerm, self._term, rooms=new_rooms, renamed=((old, new),))
        return with_other_terms(command, self._history, self._open_terms())

    def close_term(self):
        if len(self._open_terms()) <= TERMS_MAX or (first_day_in_name(self._term) and self._happens(0.8)):
            raise NotApplicable
        return commands.CloseTerm(self._term, OPERATOR, drops_meetings=self._happens(0.8))

    def choose_current_term(self):
        if first_day_in_name(self._term):
            raise NotApplicable
        return ChangeDirectory(self._campus.new_id(), CurrentTermChosen(self._term), OPERATOR)

    def open_year_to_everyone(self):
        year = self._pick(filter(first_day_in_name, self._open_terms()))
        return self._operator_command(commands.SetTermRules, year, open_to=EVERYONE, hours=())

    # -- bookings

    def book_weekly(self):
        """Book a class that follows the term's dates, so that it gains meetings when the term grows."""
        requirements = Requirements(hours=self._hours() if self._happens(0.95) else ())
        if first_day_in_name(self._term):  # otherwise the year would take the room from every term
            first, last = sorted([self._day(), self._day()])
            requirements = requirements._replace(first=first, last=last)
        return self._request(requirements)._replace(accept=self._happens(0.9), hold_ms=self._choice([2_000, 300_000]))

    def request_used_room(self):
        use = self._use_of_other_term()
        request = self._request(self._requirements_at(use.meeting))
        return request._replace(planned=use.room, planned_only=self._happens(0.2))

    def request_remaining_rooms(self):
        """Ask for one room more than is free at a time at which another term has a room."""
        meeting = self._use_of_other_term().meeting
        free_rooms = self._occupancy.free_rooms(self._term, [meeting]) - {LAB.id}
        return self._request(Requirements(dates=to_dates([meeting])))._replace(classrooms=len(free_rooms) + 1)

    def book_between_terms(self):
        year = self._pick(filter(first_day_in_name, self._terms()))
        gap_days = [day for day in DAYS if self._occupancy.is_in_gap(day, self._campus.today)]
        day = self._pick(gap_days) if self._happens(0.8) else self._day()
        request = self._request(Requirements(dates=((str(day), *self._times()),)))
        return request._replace(term=year, attribution=self._sender(faculty_actor(request.faculty_id)))

    def move_into_used_room(self):
        booking = self._booking("confirmed")
        use = self._use_of_other_term()
        room = booking.term.catalog.ids[booking.placements[0].room]
        return self._correction(booking, changes=(Change(*booking.key, room, use.room),))

    def move_to_used_time(self):
        """Move a class, or one of its meetings, to a time at which another term has its room."""
        use = self._use_of_own_term()
        day, start, end = meeting = self._use_of_other_term(rooms=[use.room]).meeting
        amendment = Amendment(*use.booking, hours=to_hours([(self._weekday_on(day), start, end)]))
        limits = {}
        if self._happens(0.5):
            amendment = Amendment(*use.booking, dates=to_dates([meeting]))
            limits = {"first": str(use.meeting.day), "last": str(use.meeting.day)}
        return self._amendment(amendment, allow_unplaced=self._happens(0.5), **limits)

    def reinstate_after_other_term(self):
        use = self._use_of_own_term()
        faculty_id, transaction_id = use.booking
        release = commands.Release(transaction_id, faculty_id, OPERATOR, "not listed", by_import=True)
        release = release._replace(attribution=self._sender(OPERATOR))
        reinstatement = commands.Reinstate(transaction_id, faculty_id, OPERATOR, "listed", self._history.seq + 1)
        return [release, self._request_in_other_term(use), reinstatement]

    def restore_after_other_term(self):
        use = self._use_of_own_term()
        limits = {"first": str(use.meeting.day), "last": str(use.meeting.day)}
        cancellation = self._amendment(Amendment(*use.booking, cancels=True), **limits)
        restoration = self._amendment(Amendment(*use.booking, restores=to_dates([use.meeting])), **limits)
        return [cancellation, self._request_in_other_term(use), restoration]

    def close_used_room(self):
        use = self._use_of_other_term()
        day = str(use.meeting.day)
        return self._operator_command(
            CorrectPlacements, self._term, reason="leak", closes=(use.room,), first=day, last=day
        )

    # -- values

    def _open_terms(self):
        return [name for name, term in self._history.terms.items() if term.closed_seq is None]

    def _terms(self):
        return [self._term]

    def _other_calendars(self):
        others = [term for term in self._occupancy.calendars if term != self._term and not first_day_in_name(term)]
        return [self._occupancy.calendars[term] for term in others]

    def _offset(self):
        """Return the distance between two terms' ends, which is often the least that separates or joins them."""
        return timedelta(self._choice([-8, -1, -1, 0, 0, 1, 7]))

    def _date_change(self, **dates):
        if first_day_in_name(self._term):
            raise NotApplicable
        return self._operator_command(commands.SetTermDates, self._term, **dates)

    def _use_of_own_term(self):
        confirmed = {booking.key for booking in self._bookings("confirmed")}
        return self._pick_use(use for use in self._occupancy.uses[self._dated_term()] if use.booking in confirmed)

    def _request_in_other_term(self, use):
        calendars = self._occupancy.calendars
        term = self._pick(term for term in calendars if term != use.term and use.meeting.day in calendars[term])
        return self._request(Requirements(dates=to_dates([use.meeting])))._replace(term=term, planned=use.room)

    def _amendment(self, amendment, **fields):
        return self._operator_command(CorrectPlacements, self._term, reason="test", amendments=(amendment,), **fields)

    def _use_of_other_term(self, rooms=()):
        calendar = self._campus.calendar(self._dated_term())
        other_term = self._pick(term for term in self._occupancy.uses if term != self._term)
        rooms = rooms or self._occupancy.single_rooms(self._term)
        return self._pick_use(
            use for use in self._occupancy.uses[other_term] if use.meeting.day in calendar and use.room in rooms
        )

    def _pick_use(self, uses):
        return self._pick(uses)

    def _request(self, requirements):
        faculty_id = self._choice(FACULTIES)
        program_id = self._random.randint(1, 6)
        names = faculty_id, f"F{faculty_id}", program_id, f"Course {program_id}"
        sender = self._sender(OPERATOR)
        return Reserve(self._new_id(), *names, self._term, 1, 0, fit=requirements, accept=True, attribution=sender)

    def _requirements_at(self, meeting):
        if first_day_in_name(self._term) or self._happens(0.5):
            return Requirements(dates=to_dates([meeting]))
        return Requirements(hours=to_hours([(self._weekday_on(meeting.day), meeting.start, meeting.end)]))

    def _weekday_on(self, day):
        return naive_calendar(self._campus.calendar(self._term)).weekday_on(day)

    def _room_list(self):
        """Return some of the rooms in any order, so that a room's position differs between terms."""
        divided_rooms = self._choice([(*PARTS, JOINED_ROOM), (*PARTS, JOINED_ROOM), PARTS[:1], ()])
        if not divided_rooms:
            divided_rooms = (JOINED_ROOM._replace(parts=()),)
        rooms = (*self._some(ROOMS, 4, 6), LAB, *divided_rooms)
        return self._some(rooms, len(rooms), len(rooms))

    def _days_of_term(self):
        calendar = self._campus.calendar(self._term)
        return [day for day in DAYS if day.weekday() in WEEKDAYS and (calendar is None or day in calendar)]

    def _day(self):
        return str(self._pick(self._days_of_term()))

    def _times(self):
        return self._choice(TIMES)

    def _hours(self):
        return to_hours([(weekday, *self._times()) for weekday in sorted(self._some(WEEKDAYS, 1, 2))])

    def _weeks(self):
        if (calendar := self._campus.calendar(self._term)) is None:
            return super()._weeks()
        return to_weeks({calendar.week_of(day) for day in self._some(self._days_of_term(), 2, 4)})
