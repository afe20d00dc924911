"""Faculties and lecturers gain rooms in a year only within the gaps between terms."""

from datetime import date, timedelta
from random import Random

import pytest

from projections.rooms.commands import (
    Amendment,
    CloseTerm,
    OpenTerm,
    PlacementChange,
    Reinstate,
    Reserve,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements, parse_dated_span
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import find_gaps
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.ruled_campus import COORDINATOR, EVA, OPERATOR, REGISTRAR, ROOMS, TERM, RuledCampus, on, weekly

YEAR = "Year 2031-02-24"
IN_GAP, IN_DRAFT, AFTER_DRAFT = "2031-06-17 10:00-12:00", "2031-09-16 10:00-12:00", "2032-01-13 10:00-12:00"


class YearCampus(RuledCampus):
    """The term ends on May 30, and a draft runs from September 1 to December 12."""

    def __init__(self):
        super().__init__()
        self._history = RequestHistory()
        self.add_term("draft", "2031-09-01", "2031-12-12", open_to="operators")
        self.add_term(YEAR, "2031-02-24", "2032-02-22", open_to="everyone", notice_hours=0, pending_max=1_000)

    @property
    def history(self):
        for batch in self.batches:
            if batch.first_seq > self._history.seq:
                self._history.apply(batch)
        return self._history

    def add_term(self, name, *dates, **rules):
        self.do(OpenTerm(self.new_id(), name, ROOMS, OPERATOR))
        if rules:
            self.do(SetTermRules(self.new_id(), name, OPERATOR, **rules))
        if dates:
            self.set_dates(name, *dates)

    def set_dates(self, name, first, last):
        return self.do(SetTermDates(self.new_id(), name, OPERATOR, str(first), str(last)))

    def move_to_date(self, name, meeting):
        return self.correct(
            COORDINATOR, term=YEAR, amendments=(Amendment(1, name, dates=(parse_dated_span(meeting),)),)
        )

    def move_to_room(self, name, room, to):
        return self.correct(COORDINATOR, term=YEAR, changes=(PlacementChange(1, name, room, to),))

    def reinstate(self, name):
        return self.do(Reinstate(name, 1, "faculty:1", "undone", self.booking(name).ended_seq, COORDINATOR))


@pytest.fixture
def campus():
    campus = YearCampus()
    yield campus
    campus.assert_consistent()


def is_refused_for_gaps(result):
    return "open_dates" in getattr(getattr(result, "reason", None), "values", {})


@pytest.mark.parametrize(
    ("terms", "gaps"),
    [
        ([], []),
        ([("01-01", "03-31")], []),
        ([("01-01", "03-31"), ("04-01", "05-31")], []),
        ([("03-13", "03-31")], [("03-12", "03-12")]),
        ([("01-01", "02-01"), ("04-01", "05-31")], [("03-12", "03-31")]),
        ([("09-01", "09-30"), ("01-01", "05-31"), ("02-01", "03-31")], [("06-01", "08-31")]),
        ([("01-01", "03-31"), ("09-30", "10-31")], [("04-01", "09-29")]),
        ([("01-01", "03-31"), ("10-01", "10-31")], []),
    ],
)
def test_gaps_end_before_a_term_and_last_at_most_26_weeks(terms, gaps):
    calendars = [TermCalendar.from_plain(f"2031-{first}", f"2031-{last}") for first, last in terms]
    found = find_gaps(calendars, date(2031, 3, 12))
    assert [(f"{first:%m-%d}", f"{last:%m-%d}") for first, last in found] == gaps


@pytest.mark.parametrize("meeting", [IN_DRAFT, AFTER_DRAFT, "2031-03-19 10:00-12:00"])
def test_refusal_names_the_open_dates_and_operators_are_exempt(campus, meeting):
    for result in (campus.book("program", on(IN_GAP, meeting), term=YEAR), campus.ask("eva", on(meeting), term=YEAR)):
        assert (result.code, result.reason.code) == ("RULE_VIOLATION", "TERM_NOT_OPEN")
        assert result.reason.endswith("choose dates within 2031-05-31..2031-08-31")
    assert campus.book("registrar", on(meeting), REGISTRAR, term=YEAR).status == "ACCEPTED"


@pytest.mark.parametrize("requirements", [None, weekly("TU 10:00-12:00")])
def test_request_without_dates_is_refused(campus, requirements):
    assert is_refused_for_gaps(campus.book("all year", requirements, term=YEAR))


def test_denial_outside_a_gap_is_not_logged(campus):
    campus.book("first", on(IN_DRAFT), REGISTRAR, "S1", YEAR)
    assert is_refused_for_gaps(campus.book("second", on(IN_DRAFT, needs=("study",)), term=YEAR))
    assert not campus.events("Denied")


def test_booking_around_taken_dates_is_judged_by_all_its_meetings(campus):
    taken = "2031-08-26 10:00-12:00"
    campus.book("talk", on(taken), REGISTRAR, "A1", YEAR)

    def book_until(last):
        requirements = weekly("TU 10:00-12:00", first="2031-06-03", last=last)
        request = Reserve(last, 1, "Science", 1, "Algebra", YEAR, 1, 0, fit=requirements, planned="A1", accept=True)
        return campus.do(request._replace(planned_only=True, elsewhere=(Substitute(parse_dated_span(taken), "A2"),)))

    assert is_refused_for_gaps(book_until("2031-09-09"))
    assert book_until("2031-08-26").status == "ACCEPTED"


def test_new_term_leaves_retries_and_releases_alone_but_stops_approvals(campus):
    first = campus.book("booked", on(IN_GAP), room="A2", term=YEAR)
    campus.ask("asked", on(IN_GAP), term=YEAR)
    campus.add_term("summer", "2031-06-09", "2031-07-25")
    assert campus.book("booked", on(IN_GAP), room="A2", term=YEAR) == first
    assert is_refused_for_gaps(campus.answer("asked"))
    assert campus.answer("asked", accept=False, reason="summer school").code == "REJECTED"
    assert is_refused_for_gaps(campus.move_to_room("booked", "A2", "A1"))
    campus.move_to_date("booked", "2031-06-17 10:00-11:00")
    campus.release("booked", COORDINATOR, by_import=True)
    assert len(campus.events("Corrected", "Released")) == 2
    assert is_refused_for_gaps(campus.reinstate("booked"))


@pytest.mark.parametrize("rules", [{}, {"open_to": "everyone"}])
def test_year_whose_opening_was_interrupted_has_no_gaps(campus, rules):
    campus.add_term("Year 2032-02-23", **rules)
    assert is_refused_for_gaps(campus.book("early", Requirements(), term="Year 2032-02-23"))


class RandomUse:
    """Operators change the terms while faculties and lecturers use the year. Gaps are worked out day by day."""

    def __init__(self, campus, seed):
        self.campus = campus
        self.random = Random(seed)
        self.today = date(2031, 3, 12)
        self.terms = {TERM: (date(2031, 2, 24), date(2031, 5, 30)), "draft": (date(2031, 9, 1), date(2031, 12, 12))}

    def is_in_gap(self, day):
        if day < self.today or any(first <= day <= last for first, last in self.terms.values()):
            return False
        start = max([self.today, *(last + timedelta(1) for _, last in self.terms.values() if last < day)])
        ends = [first for first, _ in self.terms.values() if first > day]
        return bool(ends) and (min(ends) - start).days <= 26 * 7

    def choose_day(self):
        if self.random.random() < 0.5:
            return self.today + timedelta(self.random.randrange(1, 200))
        edges = [day for dates in self.terms.values() for day in dates if self.today < day < date(2032, 1, 31)]
        return self.random.choice(edges or [self.today + timedelta(2)]) + timedelta(self.random.randint(-1, 1))

    def change_terms(self):
        name = self.random.choice([*self.terms, self.campus.new_id()])
        first = self.choose_day()
        dates = first, first + timedelta(self.random.randrange(60))
        if name not in self.terms:
            self.campus.add_term(name, *dates, open_to=self.random.choice(["operators", "everyone"]))
        elif self.random.random() < 0.3:
            self.campus.do(CloseTerm(name, OPERATOR, drops_meetings=True))
            del self.terms[name]
            return
        else:
            self.campus.set_dates(name, *dates)
        self.terms[name] = dates

    def pass_time(self):
        self.today += timedelta(1)
        self.campus.set_log_time(f"{self.today} 07:00")

    def request(self, by):
        first = self.choose_day()
        days = [first + timedelta(weeks=week) for week in range(self.random.choice([1, 1, 3]))]
        requirements = on(f"{first} 10:00-12:00")
        if len(days) > 1:
            requirements = weekly(f"{first:%a}"[:2].upper() + " 10:00-12:00", first=str(first), last=str(days[-1]))
        name, room = self.campus.new_id(), self.random.choice(["A1", "A2"])
        if by is EVA:
            return self.campus.ask(name, requirements, room, term=YEAR), days
        return self.campus.book(name, requirements, by, room, YEAR), days

    def change(self, booking):
        """Send a coordinator's command. Return its kind, its result, and the days on which it could gain a room."""
        name, campus = booking.transaction_id, self.campus
        days = [meeting.day for meeting in booking.dated_times(Times.of(booking.hours)).occurrences()]
        if booking.is_pending_request:
            return "approval", campus.answer(name), days
        if booking.state == "released":
            return "reinstatement", campus.reinstate(name), days
        kind = self.random.choice(["date", "room", "release"])
        if kind == "date":
            day = self.choose_day()
            return kind, campus.move_to_date(name, f"{day} 10:00-12:00"), [day]
        if kind == "room":
            return kind, campus.move_to_room(name, booking.proposed_room_ids[0], "S1"), days
        return kind, campus.release(name, COORDINATOR, by_import=True), []

    def act(self):
        bookings = [booking for booking in self.campus.history.bookings(YEAR) if booking.proposed_room_ids]
        if bookings and self.random.random() < 0.6:
            return self.change(self.random.choice(bookings[-6:]))
        return "request", *self.request(self.random.choice([None, COORDINATOR, EVA]))

    def rooms_in_use(self):
        uses = set()
        for booking in self.campus.history.bookings(YEAR):
            if booking.state == "confirmed" or booking.is_pending_request:
                for room, times, _ in booking.placements:
                    meetings = booking.dated_times(times).occurrences()
                    uses |= {(booking.number, booking.state, room, meeting.day) for meeting in meetings}
        return uses


@pytest.mark.seeds(1, 2, 3)
def test_rooms_are_gained_only_within_gaps_and_never_refused_there(campus, seed):
    use = RandomUse(campus, seed)
    outcomes = set()
    for _ in range(120):
        use.random.choices([use.change_terms, use.pass_time, lambda: use.request(REGISTRAR)], [1, 2, 3])[0]()
        campus.expire()
        before = use.rooms_in_use()
        kind, result, days = use.act()
        gained_days = {day for *_, day in use.rooms_in_use() - before}
        assert all(map(use.is_in_gap, gained_days)), (kind, gained_days, use.terms)
        if is_refused_for_gaps(result):
            assert not all(map(use.is_in_gap, days)), (kind, days, use.terms)
            outcomes.add("refused")
        elif gained_days:
            outcomes.add("gained")
    assert outcomes == {"gained", "refused"}
