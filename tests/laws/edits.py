"""The edits by hand that are in force, as facts about the timetable.

A step by hand adds and removes facts, and its reversal cancels them. A list ends an edit if it overrides the value, or
comes to state it. Facts are dated by week, because an edit follows its meeting to another weekday.
"""

from collections import defaultdict
from typing import NamedTuple

from projections.rooms.planning.matching.meeting_edits import listed_meetings
from tests.laws.timetable import DETAILS, PEOPLE, ROOM, SIZE, TIME, week_of

HOURS, NEEDS = "weekly hours", "required features"
NEW_BOOKINGS = "book", "book_talk", "book_exam", "spread_exam", "hold", "accept_offer"
MOVES = "move_meeting", "swap_meeting", "move_room", "swap_rooms"
CLOSURES = "close_room", "reopen_room"
SINGLE_MEETINGS = "cancel", "reschedule", "restore"


class Fact(NamedTuple):
    section: str
    week: int
    aspect: str
    value: object


def facts_of(meeting, requirements):
    values = [(TIME, meeting.time), (SIZE, meeting.size), (PEOPLE, meeting.people), (ROOM, meeting.rooms)]
    values += [(DETAILS, meeting.details[0]), (HOURS, requirements.hours), (NEEDS, requirements.needs)]
    return {Fact(meeting.section, week_of(meeting.day), aspect, value) for aspect, value in values}


def read_facts(history, timetable, seq):
    """Return the meetings that have each fact. `seq` is the last event that the timetable includes."""
    numbers = {each.number for each in timetable}
    requirements = {number: history.booking_by_number(number).at(seq).requirements for number in numbers}
    facts = defaultdict(list)
    for meeting in timetable:
        for fact in facts_of(meeting, requirements[meeting.number]):
            facts[fact].append(meeting)
    return dict(facts)


class Edits:
    """`added` and `removed` have the kind of step that changed each fact.

    `decided` has the sections that were booked, released or dismissed as a whole, until a list takes them over.
    """

    def __init__(self):
        self.added = {}
        self.removed = {}
        self.decided = set()

    def in_force(self, sections, today):
        """Return the edits of some sections from this week on, as pairs of a fact and a kind of step."""
        edits = *self.added.items(), *self.removed.items()
        return [(fact, kind) for fact, kind in edits if fact.section in sections and fact.week >= week_of(today)]

    def irregular_weeks(self, section):
        """Return the weeks of a section's cancelled and rescheduled meetings. An exam's time is a field instead."""
        if section.endswith("exam"):
            return set()
        edits = *self.added.items(), *self.removed.items()
        facts = [fact for fact, kind in edits if kind in SINGLE_MEETINGS]
        return {fact.week for fact in facts if fact.section == section and fact.aspect == TIME}

    def record_step(self, change):
        old = change.facts_before.keys()
        new = change.facts_after.keys()
        if change.kind in (*NEW_BOOKINGS, "dismiss") or not {"Released", "Reinstated"}.isdisjoint(change.events):
            self.decided |= change.action.aspects.keys() | {fact.section for fact in old ^ new}
            return
        # A week that gains or loses its only meeting has no new enrollment or instructor.
        lasting_weeks = _weeks_of(old) & _weeks_of(new)
        for fact in old ^ new:
            if fact.aspect == TIME or (fact.section, fact.week) in lasting_weeks:
                self._record_fact(fact, change.kind, is_added=fact in new)

    def _record_fact(self, fact, kind, *, is_added):
        same, opposite = (self.added, self.removed) if is_added else (self.removed, self.added)
        if fact in opposite:
            del opposite[fact]
        else:
            same[fact] = kind

    def record_list(self, change):
        self._follow_into_new_weeks(change)
        weeks = _weeks_of(change.facts_after)
        replaced = {fact[:3] for fact in self.added}
        for fact in list(self.added):
            is_overridden = fact not in change.facts_after and (fact.section, fact.week) in weeks
            if is_overridden or _is_stated(change, fact):
                del self.added[fact]
        edited = {fact[:3] for fact in self.added}
        for fact in list(self.removed):
            if fact.aspect == TIME:
                has_ended = _is_week_as_listed(change, fact)
            elif fact[:3] in replaced:
                has_ended = fact[:3] not in edited
            else:  # the edit added no fact, because another meeting of that week had its value already
                is_listed = fact.section in change.sent_list.sections
                has_ended = is_listed and fact.aspect not in change.deviations(fact.section)
            if has_ended:
                del self.removed[fact]
        self.decided -= {section for section in self.decided if _is_taken_over(change, section)}

    def reinstate(self, former):
        """Bring back the edits that an import ended, because the import was undone."""
        self.added = former.added | self.added
        self.removed = former.removed | self.removed
        self.decided |= former.decided

    def _follow_into_new_weeks(self, change):
        old_weeks = _weeks_of(change.facts_before)
        kinds = {fact._replace(week=0): kind for fact, kind in self.added.items()}
        for fact in change.facts_after:
            kind = kinds.get(fact._replace(week=0))
            if kind and (fact.section, fact.week) not in old_weeks:
                self.added[fact] = kind


def _weeks_of(facts):
    return {(fact.section, fact.week) for fact in facts}


def _is_stated(change, fact):
    """Return whether a section's rows have the value that it was given by hand."""
    rows = change.sent_list.sections.get(fact.section, [])
    if fact.aspect == TIME:
        return fact.value in change.wanted_times(rows) and not _stays_rescheduled(change, fact)
    if fact.aspect == HOURS:
        return bool(change.wanted_times(rows)) and TIME not in change.deviations(fact.section)
    if fact.aspect == ROOM and rows:
        # A move of some meetings into the named room still keeps the others out of it.
        has_named_room = "--keep-rooms" in change.sent_list.options and ROOM not in change.deviations(fact.section)
        if not has_named_room:
            return False
    return {_stated_value(row, fact.aspect) for row in rows} == {fact.value}


def _stays_rescheduled(change, fact):
    """A further row that states a rescheduled meeting only matches it. The meeting remains an edit of its class."""
    for meeting in change.facts_after.get(fact, ()):
        booking = change.story.campus.history.booking_by_number(meeting.number)
        if booking.origin and (fact.section, *meeting.time) in change.story.moved:
            return meeting.time not in listed_meetings(booking.origin.times, booking.calendar)
    return False


def _stated_value(row, aspect):
    if aspect == DETAILS:
        return f"{row['Course']} {row['Section']}"
    if aspect == SIZE:
        return row.get("Students")
    column = {PEOPLE: "accounts", ROOM: "Room", NEEDS: "Needs"}[aspect]
    return tuple(row[column].split()) if column in row else None


def _is_week_as_listed(change, fact):
    """A week or a weekday that a list drops does not count, because its cancellations apply again if it returns."""
    rows = change.sent_list.sections.get(fact.section, [])
    weekday_on = change.story.calendar.weekday_on
    if all(weekday_on(day) != weekday_on(fact.value[0]) for day, _, _ in change.wanted_times(rows)):
        return False
    wanted = {time for time in change.wanted_times(rows) if week_of(time[0]) == fact.week}
    booked = {each.time for each in change.coming(change.after, fact.section) if week_of(each.day) == fact.week}
    return bool(wanted) and wanted == booked and fact.value[0] > change.story.today


def _is_taken_over(change, section):
    """Return whether a list has new bookings for all of a section's coming meetings."""
    meetings = change.coming(change.after, section)
    if not meetings or section not in change.sent_list.sections:
        return False
    return all(each.number >= change.first_seq for each in meetings) and not change.deviations(section)
