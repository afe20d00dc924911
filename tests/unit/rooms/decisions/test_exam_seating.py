"""A booking with a headcount has enough seats in total, whatever changes."""

from datetime import date, timedelta
from itertools import combinations
from random import Random

import pytest

from ops.services.bookings.correction_effects import DryRunResult, require_previewed_outcome
from ops.text.requests import result_reason_in_words
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Amendment, Change, CorrectPlacements, PlacementChange, Result, SetTermDates
from projections.rooms.domain.catalog import Catalog, OwningFaculty, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.correction_preview import preview_change
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.overview import overview_of
from projections.rooms.queries.undo import inverse_of
from tests.unit.rooms.driver import Driver, with_format_level

OPERATOR, MONDAYS = "operator:ana", [date(2035, 9, 3) + timedelta(weeks=week) for week in range(3)]
EARLY, LATE = (parse_meeting_times([hours]) for hours in ("MO 08:00-10:00", "MO 10:00-12:00"))


class ExamTerm:
    """A term of three weeks. Rooms such as `A300` are named after their building and seats."""

    def __init__(self, names="", rooms=()):
        self.rooms = [*(Room(name, "classroom", name[0], int(name[1:])) for name in names.split()), *rooms]
        self.driver, self._history = Driver(RoomsMachine(Catalog.in_given_order(self.rooms))), RequestHistory()
        self.driver.begin_epoch()
        self.driver.do(SetTermDates("dates", "T", OPERATOR, str(MONDAYS[0]), str(MONDAYS[-1])))

    @property
    def history(self):
        for batch in self.driver.batches:
            if batch.first_seq > self._history.seq:
                self._history.apply(batch)
        return self._history

    def book(self, name, people, *rooms, partial=False, **values):
        fit = Requirements(**{"hours": EARLY, "details": (("headcount", str(people)),)} | values)
        plan = {"planned": rooms[0], "also_planned": rooms[1:], "planned_only": True} if rooms else {}
        return self.driver.reserve(name, len(rooms), 0, term="T", fit=fit, accept=True, partial=partial, **plan)

    def correction(self, **fields):
        return CorrectPlacements(f"c{self.history.seq}", "T", OPERATOR, "test", **fields)

    def correct(self, **fields):
        return self.driver.do(self.correction(**fields))

    def close(self, room, **fields):
        return self.correct(closes=(room,), changes=(Change(1, "exam", room, None),), **fields)

    def booking(self, name="exam"):
        return self.history.bookings_with_id(name)[0]

    def rooms_of(self, name="exam", day=MONDAYS[0]):
        return [self.rooms[room] for room, _, _ in self.booking(name).meetings_on(day)]

    def room_names(self, day=MONDAYS[0]):
        return " ".join(room.id for room in self.rooms_of(day=day))

    def pending(self):
        return overview_of(self.history, "T", MONDAYS[0]).pending.sections


@pytest.mark.parametrize(
    ("people", "rooms"), [(90, "A100"), (250, "B300"), (350, "A100 A260"), (550, "A260 B300"), (600, "A100 A260 B300")]
)
def test_new_size_keeps_rooms_then_takes_one_then_adds_the_fewest(people, rooms):
    term = ExamTerm("A100 A260 B300 B95", [Room("lab", "lab", "A", 900)])
    term.book("exam", 100)
    if people == 250:
        term.book("rival", 260)
    term.correct(amendments=(Amendment(1, "exam", seats=people),))
    assert (term.room_names(), term.booking().headcount, term.booking().requirements.seats) == (rooms, people, 0)


def test_added_room_is_in_the_building_of_the_kept_ones():
    term = ExamTerm("A60 B300 B90")
    term.book("exam", 300)
    term.correct(amendments=(Amendment(1, "exam", seats=350),))
    assert term.room_names() == "B300 B90"


def test_headcount_is_content_only_of_a_spread_request():
    term = ExamTerm("A100 A90 A80 A70")
    assert term.book("named", 140, "A80", "A70") == term.book("named", 150, "A80", "A70")
    assert term.book("exam", 140) == term.book("exam", 140)
    assert term.book("exam", 150).code == "CONFLICT"


def test_spread_booking_always_has_one_valid_headcount():
    term = ExamTerm("A100 A90")
    assert {term.book("bad", people).code for people in (0, "many", 10_001)} == {"BAD_FIELD"}
    assert term.book("bad", 100, seats=50).code == "BAD_FIELD"
    term.book("exam", 150)
    for values in ({"seats": 0}, {"details": (("headcount", ""),)}):
        assert term.correct(amendments=(Amendment(1, "exam", **values),)).code == "BAD_FIELD"
    assert "one headcount" in term.correct(amendments=(Amendment(1, "exam", seats=9),), first=str(MONDAYS[1])).reason


def test_audit_reports_a_spread_request_before_level_6():
    term = ExamTerm("A300 A160 A150 A140")
    term.book("exam", 450)
    assert check_rooms(term.driver.batches) == []
    assert [violation.rule for violation in check_rooms(with_format_level(term.driver.batches, 5))] == ["activation"]


def test_named_room_is_replaced_by_several_which_the_audit_allows_only_from_level_6():
    term = ExamTerm("A300 A160 A150 A140")
    term.book("exam", 450, "A300", "A160")
    term.close("A300")
    assert (term.room_names(), check_rooms(term.driver.batches)) == ("A160 A150 A140", [])
    assert check_rooms(with_format_level(term.driver.batches, 5)) != []


def test_request_for_several_rooms_keeps_its_count_and_its_seats_for_each_room():
    term = ExamTerm("A300 A160 A500 A170 A40")
    term.book("exam", 450, "A300", "A160", seats=100)
    term.close("A300")
    assert term.room_names() == "A160 A500"
    term.correct(amendments=(Amendment(1, "exam", details=(("headcount", "670"),)),))
    assert term.room_names() == "A500 A170"


def test_shortage_is_refused_or_takes_what_is_free_and_is_filled_only_once():
    term = ExamTerm("A300 A160 A100 A200 A210")
    term.correct(closes=("A200", "A210"))
    term.book("exam", 450)
    assert "too few seats are free" in term.close("A300").reason
    term.close("A300", allow_unplaced=True)
    assert [(each.unseated, each.free_rooms) for each in term.pending()] == [(190, ())]
    term.correct(reopens=("A200", "A210"))
    assert [each.free_rooms for each in term.pending()] == [("A200",)]
    read_seq = term.history.seq
    term.correct(changes=(PlacementChange(1, "exam", "", "A200"),), read_seq=read_seq)
    for position in (0, read_seq):
        assert term.correct(changes=(PlacementChange(1, "exam", "", "A210"),), read_seq=position).code == "OVERTAKEN"
    assert term.pending() == ()


def test_rooms_of_other_faculties_are_never_chosen():
    term = ExamTerm("A100 A90", [Room("theirs", "classroom", "A", 500, kept_for=(OwningFaculty(2, "Law"),))])
    assert term.book("large", 200).code == "NOT_ENOUGH_ROOMS"
    term.book("exam", 150)
    assert term.close("A100").code == "NOT_FREE"


def test_correction_that_would_occupy_the_primary_for_too_long_is_refused(monkeypatch):
    monkeypatch.setattr("projections.rooms.decisions.exam_seating.EFFORT_MAX", 500)
    term = ExamTerm("A100 A90 A80")
    term.book("exam", 190)
    assert "fewer rooms, sections or dates" in term.close("A100", allow_unplaced=True).reason


def test_explanation_and_today_count_seats():
    term = ExamTerm("A300 A160 A100")
    for name, people in (("exam", 450), ("denied", 130), ("partial", 120)):
        term.book(name, people, partial=name == "partial")
    seated, denied = (
        result_reason_in_words(build_explanation(term.history, term.booking(name).number), "en")
        for name in ("exam", "denied")
    )
    assert "for 450 people" in seated and "2, with 460 seats" in seated and "30 seats short" in denied
    assert [each.unseated for each in term.pending()] == [20]


def space_of(rooms):
    return [part for room in rooms for part in room.parts or [room.id]]


def most_seats(rooms):
    choices = (each for count in range(len(rooms) + 1) for each in combinations(rooms, count))
    return max(sum(room.seats for room in each) for each in choices if len(set(space_of(each))) == len(space_of(each)))


def random_correction(random, term, names):
    """Return a correction, and the exams and days for which it lets the primary choose."""
    name, kind = random.choice(names), random.randrange(5)
    if kind < 2:
        days = random.choice([MONDAYS, [random.choice(MONDAYS)]])
        closed = tuple(room.id for room in random.sample(term.rooms[:-1], 2))
        uses = [(each, day, room) for each in names for day in days for room in term.rooms_of(each, day)]
        uses = [use for use in uses if set(space_of(use[2:])) & set(closed)]
        changes = tuple(dict.fromkeys(Change(1, each, room.id, None) for each, _, room in uses))
        scope = {"first": str(days[0]), "last": str(days[-1])}
        return term.correction(closes=closed, changes=changes, allow_unplaced=True, **scope), [use[:2] for use in uses]
    meetings = [(name, day) for day in MONDAYS]
    if kind == 2:
        return term.correction(changes=(PlacementChange(1, name, "", None),), allow_unplaced=True), meetings
    values = {"hours": LATE if term.booking(name).requirements.hours == EARLY else EARLY}
    if kind == 3:
        values = {"details": (("headcount", str(term.booking(name).headcount + random.randint(1, 90))),)}
    return term.correction(amendments=(Amendment(1, name, **values),)), meetings


@pytest.mark.seeds(*range(30))
def test_competing_exams_lack_no_free_seat_and_previews_and_undos_are_exact(seed):
    random = Random(seed)
    rooms = [Room(f"R{number}", "classroom", random.choice("AB"), random.randint(20, 150)) for number in range(8)]
    term = ExamTerm(rooms=[*rooms, Room("J", "classroom", "A", random.randint(60, 300), parts=("R0", "R1"))])
    term.book("named", rooms[6].seats + rooms[7].seats - random.randrange(20), "R6", "R7")
    names = ["named", *(name for name in "xy" if term.book(name, random.randint(50, 250)).classrooms)]
    closed = {day: set() for day in MONDAYS}

    def timetable():
        return {(name, day): term.rooms_of(name, day) for name in names for day in MONDAYS}

    def unseated(name, day):
        return max(term.booking(name).headcount - sum(room.seats for room in term.rooms_of(name, day)), 0)

    for _ in range(8):
        command, meetings = random_correction(random, term, names)
        before, seq = timetable(), term.history.seq
        preview = preview_change(term.driver.machine, command, None, None)
        answer = term.driver.do(command)
        if isinstance(answer, Result):
            assert not command.closes and answer.code == ("NOT_FREE" if command.amendments else "OVERTAKEN"), answer
            continue
        after = timetable()
        assert {key for key in after if after[key] != before[key]} <= set(meetings)
        if term.history.seq > seq:
            undo = inverse_of(term.history, term.history.seq, f"undo {seq}", OPERATOR, "test")
            answer = term.driver.do(undo._replace(read_seq=term.history.seq))
            assert timetable() == before, answer
            exact = require_previewed_outcome(command, DryRunResult(preview.answer, preview.effects, {}))
            answer = term.driver.do(exact._replace(transaction_id=f"exact {seq}", read_seq=term.history.seq))
            assert timetable() == after, answer
        for day in (day for day in MONDAYS if command.first <= str(day) <= command.last):
            closed[day].update(command.closes)
        for name, day in (meeting for meeting in meetings if unseated(*meeting)):
            hours = term.booking(name).requirements.hours
            rivals = [each for each in names if each != name and term.booking(each).requirements.hours == hours]
            taken = closed[day].union(*(space_of(after[each, day]) for each in rivals))
            free = [room for room in term.rooms if taken.isdisjoint(space_of([room]))]
            assert most_seats(free) < term.booking(name).headcount, (command, name, day)
        for name in names:
            rows = [each for each in term.pending() if each.transaction_id == name]
            assert bool(rows) == any(unseated(name, day) for day in MONDAYS)
            most = max((unseated(name, day) for day in MONDAYS if after[name, day]), default=0)
            assert max((each.unseated for each in rows), default=0) == most
    assert check_rooms(term.driver.batches) == []
