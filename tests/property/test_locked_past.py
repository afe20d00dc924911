"""Under `lock_past`, no command of a coordinator, program or requester changes a meeting of an earlier day."""

from collections import Counter
from datetime import UTC, date, datetime, timedelta
from random import Random
from typing import NamedTuple

import pytest

from es.machine import Accepted
from projections.rooms.commands import (
    Amendment,
    Answer,
    Change,
    Correct,
    CorrectPlacements,
    PlacementChange,
    Reinstate,
    Release,
    Reserve,
)
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.ruled_campus import COORDINATOR, EVA, REGISTRAR, TERM, RuledCampus

FIRST_DAY = date(2031, 2, 24)
ROOMS = ("A1", "A2", "S1")
KINDS = (
    "book",
    "ask",
    "answer",
    "release",
    "reinstate",
    "move",
    "drop",
    "cancel",
    "reschedule",
    "dates",
    "seats",
    "restore",
)
STEPS = 250


class Size(NamedTuple):
    """A booking without meeting times has one enrollment for all its days, so that cannot be locked."""

    seats: int
    is_locked: bool


def changed_meetings(before, after):
    changed = before.keys() ^ after.keys()
    return changed | {meeting for meeting, size in before.items() if size.is_locked and after.get(meeting) != size}


class RandomCommands:
    """Commands for past and future days alike, with and without the sender's date."""

    def __init__(self, seed):
        self.random, self.history = Random(seed), RequestHistory()
        self.campus = RuledCampus(lock_past=True, notice_hours=0, pending_max=50)
        self.campus.book("office", Requirements(5), REGISTRAR, "S1")
        for number in range(6):
            self.campus.book(f"class {number}", Requirements(5, hours=self.hours()), REGISTRAR)

    @property
    def today(self):
        return datetime.fromtimestamp(self.campus.now_us // 1_000_000, UTC).date()

    def day(self):
        return str(self.today + timedelta(self.random.randint(-10, 14)))

    def hours(self):
        hour = self.random.randrange(7, 20)
        return parse_meeting_times([f"{self.random.choice(DAYS)} {hour:02}:00-{hour + 1:02}:00"])

    def meeting(self):
        start = 60 * self.random.randrange(7, 20)
        return self.day(), start, start + 60

    def requirements(self):
        is_all_week = self.random.random() < 0.15
        series = Requirements(5, hours=() if is_all_week else self.hours())
        return self.random.choice(
            (
                series,
                series._replace(since=self.random.choice((WHOLE_TERM, self.day()))),
                series._replace(first=self.day()),
                series._replace(weeks=parse_week_ranges([f"{self.random.randint(1, 9)}-10"])),
                Requirements(dates=(self.meeting(),)),
            )
        )

    def scope(self):
        day, week = self.day(), self.random.randint(1, 9)
        periods = (Period(weeks=parse_week_ranges([f"{week}-{self.random.choice((week, 53))}"])),)
        scopes = {}, {"since": str(self.today)}, {"since": day}, {"first": day}, {"at": periods}
        return self.random.choice(scopes)

    def command(self, kind):
        random, new_id = self.random, self.campus.new_id()
        sender = random.choice((None, COORDINATOR, Attribution(import_id="list")))
        if kind in ("book", "ask"):
            request = Reserve(new_id, 1, "F", 1, "P", TERM, 1, 0, fit=self.requirements(), accept=random.random() < 0.8)
            return request._replace(planned=random.choice(ROOMS), attribution=EVA if kind == "ask" else sender)
        states = {"answer": ("held",), "reinstate": ("released",)}.get(kind, ("confirmed",))
        bookings = self.history.bookings(TERM, states)
        booking = random.choice(
            [each for each in bookings if kind != "restore" or each.requirements.cancelled] or [self.history.booking(0)]
        )
        name, room = booking.transaction_id, booking.term.catalog.ids[random.choice(booking.placements or [(0,)])[0]]
        sender = EVA if booking.owner and kind != "answer" and random.random() < 0.6 else sender
        if kind == "answer":
            return Answer(name, 1, True, COORDINATOR)
        if kind == "release":
            return Release(name, 1, "faculty:1", "why", by_import=sender != EVA, attribution=sender, **self.scope())
        if kind == "reinstate":
            return Reinstate(name, 1, "faculty:1", "why", booking.ended_seq, sender, self.scope().get("at"))
        if kind == "drop":
            return Correct(new_id, TERM, "faculty:1", "why", changes=(Change(1, name, room, ""),), attribution=sender)
        correction = CorrectPlacements(new_id, TERM, "faculty:1", "why", attribution=sender, **self.scope())
        if kind == "move":
            return correction._replace(changes=(PlacementChange(1, name, room, random.choice(ROOMS)),))
        meetings = self.meetings_of(booking.at(booking.number)) or [self.meeting()]
        if kind in ("cancel", "dates"):
            day = random.choice(meetings)[0]
            correction = correction._replace(first=day, last=day, at=None)
        if kind == "restore":
            meetings = [meeting for meeting in meetings if meeting[0] in booking.requirements.cancelled] or meetings
        fields = {
            "cancel": {"cancels": True},
            "reschedule": random.choice(({"hours": self.hours()}, {"first": self.day()}, {"last": self.day()})),
            "dates": {"dates": (self.meeting(),)},
            "seats": {"seats": random.randint(1, 8)},
            "restore": {"restores": (random.choice(meetings),)},
        }[kind]
        return correction._replace(amendments=(Amendment(1, name, **fields),))

    def meetings_of(self, booking):
        days = (FIRST_DAY + timedelta(offset) for offset in range(70))
        return [(str(day), start, end) for day in days for _, start, end in booking.meetings_on(day)]

    def past(self):
        """Return every meeting of the earlier days, as the read model shows it, with its `Size`."""
        for batch in self.campus.batches:
            if batch.first_seq > self.history.seq:
                self.history.apply(batch)
        days = [FIRST_DAY + timedelta(offset) for offset in range((self.today - FIRST_DAY).days)]
        bookings = [booking for booking in self.history.bookings(TERM) if booking.confirmed_seq]
        return {
            (booking.number, day, *meeting): Size(booking.requirements.seats_on(day), bool(booking.requirements.hours))
            for booking in bookings
            for day in days
            for meeting in booking.meetings_on(day)
        }


@pytest.mark.slow
def test_no_operation_changes_a_meeting_of_an_earlier_day():
    succeeded, refused = Counter(), Counter()
    for seed in range(8):
        commands = RandomCommands(seed)
        past = commands.past()
        for step in range(STEPS):
            if step % 12 == 11:
                commands.campus.now_us += commands.random.randint(1, 48) * 3_600_000_000
                past = commands.past()
            kind = commands.random.choice(KINDS)
            decision = commands.campus.decide(command := commands.command(kind))
            if isinstance(decision, Accepted):
                succeeded[kind] += 1
                assert changed_meetings(past, commands.past()) == set(), f"seed {seed}: {command}"
            elif getattr(getattr(decision.answer, "reason", None), "code", None) == "PAST_LOCKED":
                refused[kind] += 1
        commands.campus.assert_consistent()
    # A hold expires before its first meeting, so no answer comes too late.
    assert set(succeeded) == set(KINDS) and set(refused) == set(KINDS) - {"answer"}, (succeeded, refused)
