"""Random imports, handovers, moves, cancellations and undos, compared with a naive model of who teaches each meeting.

The model is a table of dated meetings, each with its set of accounts. It shares no code with the product.
"""

from collections import Counter
from datetime import datetime, timedelta
from itertools import product
from random import Random
from uuid import uuid4

import pytest
from icalendar import Calendar

from ops.config.time_zone import display_zone
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.change import BookingChange, plan_change
from ops.services.bookings.fields import BookingFields
from ops.services.calendars.calendar_files import render_feed_calendar
from ops.services.calendars.calendar_sections import select_feed_sections
from ops.services.days import DayRange
from ops.web.mail.messages import draft_messages
from ops.web.views.personal_week import PersonalWeek
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Change, CorrectPlacements, SetTermRules, TermChangeResult
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.requirements import WHOLE_TERM
from projections.rooms.queries.notices import find_notices
from projections.rooms.queries.undo import UndoRefused, inverse_of
from tests.property.replaced_classes import (
    ACTOR,
    CLASS_DAYS,
    FIRST_DAY,
    HEADER,
    PEOPLE,
    WEEKS,
    SeveralClasses,
    hours_text,
)
from tests.unit.ops.web.mail.campus import CONFIG
from tests.unit.rooms.personal_meetings import personal_meetings
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, TEXTS, Registrar

GUEST = "guest@example.edu"
HANDOVERS = "send_list", "hand_over", "hand_over_one_person", "hand_over_weekly_time", "substitute"
OPERATIONS = (
    *HANDOVERS, "write_back", "move", "change_hours", "cancel", "restore", "take_room", "undo", "undo", "wait", "wait",
)  # fmt: skip


class Meeting:
    """`slot` is the regular date and hour, and `at` the actual one, or None if it is cancelled."""

    def __init__(self, row, slot, accounts):
        self.row, self.slot, self.at, self.accounts = row, slot, slot, frozenset(accounts)

    def copy(self):
        other = Meeting(self.row, self.slot, self.accounts)
        other.at = self.at
        return other

    @property
    def shown(self):
        return self.at or self.slot


class Term:
    """One class with two rows. Everything happens at 6:00, before the day's meetings.

    A list keeps a substitute's dates if it never named them and the class had no manual handover. So some terms
    have a guest and no such handover, and in the others a listed colleague substitutes, whom the next list replaces.
    """

    def __init__(self, seed, monkeypatch):
        self.random, self.monkeypatch, self.done = Random(seed), monkeypatch, Counter()
        self.has_guest, self.keeps_guest = seed % 3 == 0, False
        self.operations = [each for each in OPERATIONS if not (self.has_guest and each.startswith("hand_over"))]
        self.registrar = registrar = Registrar(has_dates=True)
        registrar.driver.do(SetTermRules("rules", TERM, OPERATOR, "everyone", lock_past=False))
        self.set_day(FIRST_DAY)
        self.hours = self.listed_hours = [(0, 8), (3, 8)]
        self.listed = [self.some_people(), self.some_people()]
        self.send(since="")
        self.key, self.undoable = (1, registrar.report.rows[0].transaction_id), None
        self.meetings = [
            Meeting(row, (FIRST_DAY + timedelta(weekday, weeks=week), hour), self.listed[row])
            for week in range(WEEKS)
            for row, (weekday, hour) in enumerate(self.hours)
        ]

    def set_day(self, day):
        self.today, self.registrar.now = day, datetime(day.year, day.month, day.day, 6)  # noqa: DTZ001 - local time
        self.monkeypatch.setenv("AULARIO_NOW", f"{day} 06:00")

    def some_people(self):
        return tuple(sorted(self.random.sample(PEOPLE, self.random.choice((1, 1, 1, 2)))))

    def booking(self):
        return self.registrar.history.bookings_with_id(self.key[1])[0]

    def correction(self, account):
        person = Attribution(account, PROXY, role="requester")
        return CorrectPlacements(str(uuid4()), TERM, "faculty:1", "ill", attribution=person)

    def upcoming(self):
        return [meeting for meeting in self.meetings if meeting.at and meeting.at[0] >= self.today]

    def send(self, since):
        rows = zip(self.listed_hours, self.listed, strict=True)
        text = "".join(f"Physics,1,20,{hours_text(*hours)},{' '.join(accounts)}\n" for hours, accounts in rows)
        self.registrar.send(text, HEADER, since=since)

    def change(self, days=None, during=(), restore=False, instead_of="", **fields):
        change = BookingChange(
            fields=BookingFields(**fields),
            days=days or DayRange(),
            during=during,
            restore=restore,
            instead_of=instead_of,
        )
        plan = plan_change(self.registrar.history, ACTOR, self.key, change, Attempt())
        assert isinstance(answer := self.registrar.driver.do(plan.command), TermChangeResult), answer

    def assign(self, accounts, is_selected):
        for meeting in filter(is_selected, self.meetings):
            meeting.accounts = frozenset(accounts)

    # -- Operations

    def send_list(self):
        row = self.random.randrange(2)
        self.listed[row] = self.random.choice([(each,) for each in PEOPLE if (each,) != self.listed[row]])
        self.is_whole_term = self.random.random() < 0.15
        self.send(WHOLE_TERM if self.is_whole_term else str(self.today))
        # A guest who has no coming date at one list counts as replaced, so a later list for the whole term drops them.
        self.keeps_guest &= self.is_whole_term or any(GUEST in meeting.accounts for meeting in self.upcoming())
        for meeting in self.meetings:
            is_kept = self.keeps_guest and GUEST in meeting.accounts
            if (self.is_whole_term or meeting.shown[0] >= self.today) and not is_kept:
                meeting.accounts = frozenset(self.listed[meeting.row])

    def hand_over(self):
        accounts, day = self.some_people(), self.random.choice(self.upcoming()).at[0]
        self.change(DayRange(first=day), accounts=accounts)
        self.assign(accounts, lambda meeting: meeting.shown[0] >= day)

    def hand_over_one_person(self):
        accounts, chosen = self.some_people(), self.random.choice(self.upcoming())
        former, day = self.random.choice(sorted(chosen.accounts)), chosen.at[0]
        if not any(former in meeting.accounts for meeting in self.meetings[-2:]):
            return  # the successor's meetings would end early too, so a list would keep them like a substitute's
        self.change(DayRange(first=day), instead_of=former, accounts=accounts)
        for meeting in self.meetings:
            if meeting.shown[0] >= day and former in meeting.accounts:
                meeting.accounts = (meeting.accounts - {former}).union(accounts)

    def hand_over_weekly_time(self):
        accounts, (day, hour) = self.some_people(), self.random.choice(self.upcoming()).at
        self.change(during=parse_meeting_times([hours_text(day.weekday(), hour)]), accounts=accounts)
        days = [each for each in CLASS_DAYS if each >= self.today and each.weekday() == day.weekday()]
        self.assign(accounts, lambda meeting: meeting.shown[0] in days and meeting.shown[1] == hour)

    def substitute(self):
        accounts = (GUEST,) if self.has_guest else self.random.choice(self.listed)
        day = self.random.choice(self.upcoming()).at[0]
        self.change(DayRange(on=day), accounts=accounts)
        self.keeps_guest = True
        self.assign(accounts, lambda meeting: meeting.shown[0] == day)

    def write_back(self):
        before = self.booking().requirements
        self.change(accounts=before.accounts, seats=before.seats)
        assert self.booking().requirements == before

    def move(self):
        meeting = self.random.choice(self.upcoming())
        (day, hour), taken = meeting.at, {each.at for each in self.meetings}
        days = [each for each in CLASS_DAYS if self.today <= each and abs((each - day).days) < 9]
        new = self.random.choice(sorted(set(product(days, (15, 17, 19))) - taken))
        during = parse_meeting_times([hours_text(day.weekday(), hour)])
        self.change(DayRange(on=day), during, dates=((str(new[0]), new[1] * 60, new[1] * 60 + 60),))
        meeting.at = new

    def change_hours(self):
        """Give one weekly meeting another weekday and hour, from next Monday. The rows keep their order."""
        row, monday = self.random.randrange(2), self.today + timedelta(7 - self.today.weekday())
        new = self.random.choice([(0, 1), (3, 4)][row]), self.random.choice((8, 10, 12))
        if new == self.hours[row]:
            return
        self.hours = [new if index == row else old for index, old in enumerate(self.hours)]
        self.change(DayRange(first=monday), hours=parse_meeting_times(hours_text(*each) for each in self.hours))
        for meeting in self.meetings:
            if meeting.row == row and meeting.slot[0] >= monday:
                slot = meeting.slot[0] + timedelta(new[0] - meeting.slot[0].weekday()), new[1]
                meeting.at, meeting.slot = slot if meeting.at == meeting.slot else meeting.at, slot

    def cancel(self):
        """Let a random person try to cancel a meeting. Only its instructors may."""
        meeting, account = self.random.choice(self.upcoming()), self.random.choice(PEOPLE)
        editor = BookingEditor(self.booking().to_state(), self.correction(account))
        answer = self.registrar.driver.do(editor.select_meeting(meeting.at[0], meeting.at[1] * 60).cancel())
        assert isinstance(answer, TermChangeResult) == (account in meeting.accounts), answer
        if account in meeting.accounts:
            self.actor, meeting.at = account, None

    def restore(self):
        def can_return(meeting):
            return meeting.at != meeting.slot and min(meeting.shown, meeting.slot)[0] >= self.today

        if candidates := list(filter(can_return, self.meetings)):
            meeting = self.random.choice(candidates)
            (day, hour), meeting.at = meeting.slot, meeting.slot
            self.change(DayRange(on=day), parse_meeting_times([hours_text(day.weekday(), hour)]), restore=True)

    def take_room(self):
        day = self.random.choice(self.upcoming()).at[0]
        rooms = {self.booking().term.catalog.ids[room] for room, _, _ in self.booking().meetings_on(day)}
        if len(rooms) == 1:
            self.registrar.correct("leak", changes=(Change(*self.key, *rooms, ""),), first=str(day), last=str(day))

    def undo(self):
        if self.undoable is None:
            return
        self.undone, seq, day, self.is_whole_term, (former, listed, hours, keeps_guest) = self.undoable
        now = Moment(self.today, 360)
        if self.undone == "send_list":
            assert not self.registrar.undo(now) or day < self.today
        else:
            try:
                command = inverse_of(self.registrar.history, seq, str(uuid4()), OPERATOR, "undo", now)
            except UndoRefused:  # all of its meetings have ended
                assert day < self.today
                return
            assert isinstance(answer := self.registrar.driver.do(command), TermChangeResult), answer
        pairs = zip(self.meetings, former, strict=True)
        self.meetings = [new if day <= new.shown[0] < self.today else old for new, old in pairs]
        self.listed, self.hours, self.keeps_guest = listed, hours, keeps_guest
        self.done["late undo" if day < self.today else "prompt undo"] += 1

    def wait(self):
        self.set_day(min(self.today + timedelta(self.random.randint(1, 9)), FIRST_DAY + timedelta(weeks=WEEKS - 4)))

    # -- Checks

    def step(self):
        operation = self.random.choice(self.operations)
        self.actor, self.is_whole_term, seq, before = "", False, self.registrar.seq, self.timetables()
        state = [meeting.copy() for meeting in self.meetings], list(self.listed), self.hours, self.keeps_guest
        getattr(self, operation)()
        if self.registrar.seq > seq:
            self.done[operation] += 1
            undoable = operation, self.registrar.seq, self.today, self.is_whole_term, state
            self.undoable = None if operation == "undo" else undoable
        elif operation == "undo" or (operation == "wait" and self.undoable and self.undoable[0] not in HANDOVERS):
            self.undoable = None  # the model has no rule for a late undo of new times
        for account, timetable in self.timetables().items():
            changed_days = {day for day, _, _ in timetable ^ before[account]}
            assert self.is_whole_term or all(day >= self.today for day in changed_days), operation
            self.check_mail(account, seq, before[account], timetable, operation)

    def timetables(self):
        """Return each person's meetings. The model knows no rooms, so they come from the booking's placements."""
        booking, timetables = self.booking(), {account: set() for account in (*PEOPLE, GUEST)}
        for meeting in self.meetings:
            for account in meeting.accounts if meeting.at else ():
                day, hour = meeting.at
                rooms = [room for room, start, _ in booking.meetings_on(day) if start == hour * 60]
                timetables[account].add((day, hour, booking.term.catalog.ids[rooms[0]] if rooms else ""))
        return timetables

    def check_mail(self, account, seq, before, after, operation):
        history, recipient = self.registrar.history, f"owner:{account}"
        gained, lost = ({each for each in times if each[0] >= self.today} for times in (after - before, before - after))
        draft = draft_messages(history, CONFIG, seq + 1, history.seq).get(recipient)
        assert (draft is not None) == (bool(gained or lost) and account != self.actor), (operation, draft)
        if draft is None:
            return
        is_handover = operation in HANDOVERS or (operation == "undo" and self.undone in HANDOVERS)
        assert ("You now teach" in draft.body) == (is_handover and bool(gained)), (operation, draft)
        assert ("You no longer teach" in draft.body) == (is_handover and bool(lost)), (operation, draft)
        assert "@" not in draft.body
        [notice] = find_notices(history, seq + 1, history.seq)[recipient]
        for times, expected in ((notice.gained, gained), (notice.lost, lost)) if is_handover else ():
            meetings = self.booking().dated_times(times).occurrences()
            assert {(day, start // 60) for day, start, _ in meetings} == {each[:2] for each in expected}


def check_page_and_feed(history, account, timetable):
    timetable = [(day, hour, room and f"{room} (A)") for day, hour, room in timetable]
    listed = [(meeting.day, meeting.start // 60) for meeting, _ in personal_meetings(history, account)]
    assert listed == sorted(each[:2] for each in timetable)
    week = PersonalWeek(history, account, FIRST_DAY, TEXTS)
    week.days = CLASS_DAYS
    entries = [(each.meeting.day, each.meeting.start // 60, each.rooms) for each in week.entries() if each.takes_place]
    assert [each[:2] for each in entries] == listed
    assert sorted(entries) == sorted(timetable)
    feed = Calendar.from_ical(render_feed_calendar(select_feed_sections(history, "person", account), "feed").content)
    meetings = [event for event in feed.events if "STATUS" not in event]
    starts = [(event.start.astimezone(display_zone()), event["LOCATION"]) for event in meetings]
    events = [(start.date(), start.hour, "" if "No room" in room else room) for start, room in starts]
    assert sorted(events) == sorted(timetable)


def run_histories(model, seeds, monkeypatch):
    done = Counter()
    for seed in seeds:
        term = model(seed, monkeypatch)
        for _ in range(30):
            term.step()
            for account, timetable in term.timetables().items():
                check_page_and_feed(term.registrar.history, account, timetable)
        assert check_rooms(term.registrar.driver.batches) == [], seed
        done += term.done
    return done


@pytest.mark.slow
def test_page_feed_and_mail_agree_with_the_model(monkeypatch):
    done = run_histories(Term, range(12), monkeypatch)
    assert done.keys() >= {*OPERATIONS, "late undo", "prompt undo"} - {"write_back", "wait"}


@pytest.mark.slow
def test_denied_and_swapped_classes_agree_with_the_model(monkeypatch):
    done = run_histories(SeveralClasses, range(6), monkeypatch)
    assert done.keys() >= {*SeveralClasses.OPERATIONS, "clash"} - {"wait"}


@pytest.mark.prove
@pytest.mark.parametrize("first_seed", range(12, 212, 50))
def test_more_histories(monkeypatch, first_seed):
    run_histories(Term, range(first_seed, first_seed + 50), monkeypatch)
    run_histories(SeveralClasses, range(first_seed, first_seed + 15), monkeypatch)
