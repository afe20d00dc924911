"""Random offers, lists, swaps and undos for several classes, with a naive model of each class's dated meetings."""

import re
from collections import Counter
from datetime import date, datetime, timedelta
from random import Random
from uuid import uuid4

from nodes.rooms import principals
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.change import BookingChange, plan_change
from ops.services.bookings.denials import may_undo_placement, plan_offer, plan_offer_undo, remedy_form_key
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.meetings import MeetingChoice, plan_swap
from ops.services.days import DayRange
from ops.services.plans import Actor
from ops.web.mail.messages import draft_messages
from ops.web.views.own_bookings import timeline_entries
from projections.rooms.commands import Amendment, SetTermDates, SetTermRules, TermChangeResult
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY
from projections.rooms.domain.moment import Moment
from projections.rooms.queries.clashes import clashes_of_effects
from projections.rooms.queries.effects import effects_of_event
from projections.rooms.queries.personal_bookings import personal_bookings
from projections.rooms.queries.shortfalls import RemedyKind, remedies_for_lost_room
from projections.rooms.queries.undo import inverse_of
from projections.rooms.queries.visibility import Reader
from tests.unit.ops.web.mail.campus import CONFIG
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, TEXTS, Registrar

FIRST_DAY, WEEKS = date(2026, 8, 31), 15
CLASS_DAYS = [FIRST_DAY + timedelta(weekday, weeks=week) for week in range(WEEKS) for weekday in range(5)]
PEOPLE = tuple(f"{name}@example.edu" for name in ("ana", "bo", "cy", "di"))
HEADER = "Course,Section,Students,Hours,accounts\n"
ACTOR = Actor.with_key(principals.OPERATOR)


def hours_text(weekday, hour):
    return f"{('MO', 'TU', 'WE', 'TH', 'FR')[weekday]} {hour:02}:00-{hour + 1:02}:00"


class SeveralClasses:
    """Art has the only large room, so the imported Biology and the hand-made Chemistry are denied it.

    Drama and Ethics can swap their rooms, and French fits nowhere. `meetings` maps a class and a date to the hour, the
    room and the account. Everything happens at 6:00.
    """

    OPERATIONS = (
        "accept_offer", "undo_offer", "change_row", "drop_row", "undo_list", "swap", "undo_swap", "substitute",
        "cancel", "add_holiday", "wait",
    )  # fmt: skip

    def __init__(self, seed, monkeypatch):
        self.random, self.monkeypatch, self.done = Random(seed), monkeypatch, Counter()
        self.registrar = registrar = Registrar(has_dates=True)
        registrar.driver.do(SetTermRules("rules", TERM, OPERATOR, "everyone", lock_past=False))
        self.set_day(FIRST_DAY)
        self.meetings, self.ids, self.offers, self.readers, self.holidays = {}, {}, {}, {}, []
        self.accounts = {
            name: self.random.choice(PEOPLE) for name in ("Art", "Biology", "Chemistry", "Drama", "Ethics")
        }
        for name, account in self.accounts.items():
            seats, hour = (20, 9) if name in ("Drama", "Ethics") else (50, 8)
            if name == "Chemistry":
                self.ids[name] = registrar.book(f"{name} 1", seats, hours_text(0, hour), accounts=(account,))
            else:
                registrar.send(f"{name},1,{seats},{hours_text(0, hour)},{account}\n", HEADER, list_name=name)
                self.ids[name] = registrar.report.rows[0].transaction_id
            self.schedule(name, 0, hour, "".join(self.booking(self.ids[name]).proposed_room_ids), account)
        self.row = self.last = None
        self.change_row()
        assert draft_messages(registrar.history, CONFIG, 1, registrar.seq) == {}

    def set_day(self, day):
        self.today, self.registrar.now = day, datetime(day.year, day.month, day.day, 6)  # noqa: DTZ001 - local time
        self.monkeypatch.setenv("AULARIO_NOW", f"{day} 06:00")

    def booking(self, transaction_id):
        return self.registrar.history.bookings_with_id(transaction_id)[0]

    def coming(self, *names):
        return sorted(key for key in self.meetings if key[0] in names and key[1] >= self.today)

    def schedule(self, name, weekday=None, *values):
        """Replace a class's coming meetings."""
        for key in self.coming(name):
            del self.meetings[key]
        for day in CLASS_DAYS:
            if day >= self.today and day.weekday() == weekday and day not in self.holidays:
                self.meetings[name, day] = values

    def reason(self, *readers):
        reason = f"secret{self.registrar.seq}"
        self.readers[reason] = readers
        return reason

    def clashing(self, name, day):
        hour, _, account = self.meetings[name, day]
        others = (key[0] for key, other in self.meetings.items() if key[1] == day and other[::2] == (hour, account))
        return {f"{other} 1" for other in others if other != name}

    def do(self, command):
        assert isinstance(answer := self.registrar.driver.do(command), TermChangeResult), answer

    # -- Operations

    def accept_offer(self):
        if (name := self.random.choice(("Biology", "Chemistry"))) in self.offers:
            return
        history, denial = self.registrar.history, self.booking(self.ids[name])
        remedies = remedies_for_lost_room(history, denial.number, self.today, 0)
        offer = self.random.choice([remedy for remedy in remedies if remedy.kind == RemedyKind.OTHER_TIME])
        request = plan_offer(history, ACTOR, denial, remedy_form_key(offer), "", str(uuid4())).command
        self.registrar.submit(request)
        self.offers[name] = request.transaction_id
        weekday, slot = divmod(offer.hours[0], SLOTS_A_DAY)
        self.schedule(name, weekday, slot * SLOT_MINUTES // 60, "large", self.accounts[name])
        assert not any(self.clashing(*key) for key in self.coming(name))

    def undo_offer(self):
        if self.offers:
            name = self.random.choice(sorted(self.offers))
            history, booking = self.registrar.history, self.booking(self.offers.pop(name))
            assert may_undo_placement(history, booking)
            self.registrar.driver.do(plan_offer_undo(history, ACTOR, booking, "undo").command)
            self.schedule(name, 0, 8, "", self.accounts[name])

    def change_row(self):
        self.row = self.random.randrange(2), self.random.choice((9, 11)), "", self.random.choice(PEOPLE[:2])
        self.send_list()

    def drop_row(self):
        self.row = ()
        self.send_list()

    def send_list(self):
        text = f"French,1,500,{hours_text(*self.row[:2])},{self.row[3]}\n" if self.row else ""
        options = {"list_name": "French", "since": str(self.today), "releases_missing": True}
        before = dict(self.meetings)
        preview = self.registrar.send(
            f"German,1,{1 + self.registrar.seq % 29},FR 17:00-18:00,\n{text}", HEADER, **options
        )
        self.schedule("French", *self.row)
        gained = [key for key in self.coming("French") if before.get(key) != self.meetings[key]]
        named = {clash.other for row in preview.rows for clash in row.clashes}
        assert named == {other for key in gained for other in self.clashing(*key)}

    def undo_list(self):
        if self.last and self.last[0] in ("change_row", "drop_row"):
            assert not self.registrar.undo(Moment(self.today, 360))
            _, self.meetings, self.row = self.last

    def swap(self):
        """Swap the rooms for one date or, if all later meetings have the same two rooms, for the series."""
        days = [day for _, day in self.coming("Drama") if ("Ethics", day) in self.meetings]
        if not days:
            return
        first = self.random.choice(days)
        later = [key for key in self.coming("Drama", "Ethics") if key[1] >= first]
        is_series = len({(key[0], self.meetings[key][1]) for key in later}) == 2 and self.random.random() < 0.5
        drama, ethics = (self.meetings[name, first][1] for name in ("Drama", "Ethics"))
        meeting = MeetingChoice(self.booking(self.ids["Drama"]).number, first, 9 * 60, drama, is_series)
        choice = f"{self.booking(self.ids['Ethics']).number}:{ethics}"
        self.do(plan_swap(self.registrar.history, ACTOR, meeting, Attempt(reason=self.reason()), choice).command)
        for key in later:
            if ("Drama", key[1]) in later and (is_series or key[1] == first):
                hour, room, account = self.meetings[key]
                self.meetings[key] = hour, ethics if room == drama else drama, account

    def undo_swap(self):
        if self.last and self.last[0] == "swap":
            history = self.registrar.history
            self.do(inverse_of(history, history.seq, str(uuid4()), OPERATOR, self.reason(), Moment(self.today, 360)))
            _, self.meetings, _ = self.last

    def substitute(self):
        key = name, day = self.random.choice(self.coming("Art", "Drama", "Ethics"))
        hour, room, former = self.meetings[key]
        account = self.random.choice([each for each in PEOPLE if each != former])
        change = BookingChange(fields=BookingFields(accounts=(account,)), days=DayRange(on=day), instead_of=former)
        attempt = Attempt(reason=self.reason())
        self.do(plan_change(self.registrar.history, ACTOR, (1, self.ids[name]), change, attempt).command)
        self.meetings[key] = hour, room, account
        history = self.registrar.history
        clashes = clashes_of_effects(history, TERM, effects_of_event(history, history.seq), self.today)
        assert {clash.other for clash in clashes} == self.clashing(*key)
        self.done["clash"] += len(clashes)

    def cancel(self):
        key = name, day = self.random.choice(self.coming("Drama", "Ethics"))
        if len(self.coming(name)) > 2:
            amendments = (Amendment(1, self.ids[name], cancels=True),)
            reason = self.reason(self.meetings.pop(key)[2])
            self.registrar.correct(reason, amendments=amendments, first=str(day), last=str(day))

    def add_holiday(self):
        if len(self.holidays) < 2 and (day := self.random.choice(self.coming(*self.accounts))[1]) < CLASS_DAYS[-15]:
            self.holidays.append(day)
            pauses = (
                *((str(day), str(day), "Holiday") for day in sorted(self.holidays)),
                ("2026-12-14", "2026-12-18", "Exams"),
            )
            self.do(SetTermDates(str(uuid4()), TERM, OPERATOR, pauses=pauses))
            self.meetings = {key: values for key, values in self.meetings.items() if key[1] != day}

    def wait(self):
        self.set_day(min(self.today + timedelta(self.random.randint(3, 12)), CLASS_DAYS[-25]))

    # -- Checks

    def step(self):
        operation, seq, before = self.random.choice(self.OPERATIONS), self.registrar.seq, dict(self.meetings)
        if self.last and self.random.random() < 0.3:
            operation = "undo_swap" if self.last[0] == "swap" else "undo_list"
        state = operation, dict(before), self.row
        getattr(self, operation)()
        history = self.registrar.history
        self.last = state if history.seq > seq else None
        self.done[operation] += history.seq > seq
        drafts = draft_messages(history, CONFIG, seq + 1, history.seq)
        for account in PEOPLE:
            changed = {key[0] for key, values in before.items() ^ self.meetings.items() if values[2] == account}
            body = draft.body if (draft := drafts.get(f"owner:{account}")) else ""
            assert set(re.findall(r"^(\w+) 1$", body, re.MULTILINE)) == changed, (operation, body)
            if draft and self.coming(*changed) and len(changed) == 1 and operation not in ("cancel", "add_holiday"):
                assert "cancelled" not in draft.subject, (operation, body)
            readable = {reason for reason, readers in self.readers.items() if account in readers}
            assert set(re.findall(r"secret\d+", body)) == readable & {f"secret{seq}"}
            for booking in personal_bookings(history, account):
                shown = {entry.reason for entry in timeline_entries(history, booking, Reader(account), TEXTS)}
                assert shown & self.readers.keys() == readable & {step.reason for step in booking.timeline()}
                assert set(map(Reader(account).reason_of, booking.timeline())) & self.readers.keys() <= readable

    def timetables(self):
        timetables = {account: [] for account in PEOPLE}
        for (_, day), (hour, room, account) in self.meetings.items():
            timetables[account].append((day, hour, room))
        return timetables
