"""What an exception's condition knows about a violation."""

from itertools import combinations, product

from tests.laws.course_list import overlap, times_of_row
from tests.laws.edits import CLOSURES, HOURS, NEEDS, SINGLE_MEETINGS
from tests.laws.free_rooms import free_rooms
from tests.laws.timetable import ROOM, TIME, partners_of


class Case:
    """A violation and its step. For an import, `rows` are the section's, and `former_rows` those that it had before."""

    def __init__(self, change, violation, law):
        self.law = law
        self.change, self.story, self.kind, self.step = change, change.story, change.kind, change.step
        self.text, self.section, self.subject = violation
        self.aspect = getattr(self.subject, "aspect", self.subject)
        self.listed = listed = change.action.listed
        self.options, self.columns = (listed.options, listed.columns) if listed else ((), ())
        self.rows = self.listed_rows(self.section)
        self.former_rows = self.story.rows.get(self.section, [])
        sides = change.before, change.after
        self.before, self.after = ([each for each in side if each.section == self.section] for side in sides)
        self.partners = partners_of({self.section}, *sides) - {self.section}
        self.sections, found = set(), {self.section}
        """The section, and those with which it is or could be cross-listed, also through others."""
        while found != self.sections:
            self.sections = found
            found = partners_of(found.union(*map(listed.possible_partners, found)) if listed else found, *sides)

    @property
    def is_stopped(self):
        return self.section in self.change.stops

    @property
    def class_rows(self):
        return [row for section in self.sections for row in self.listed_rows(section)]

    @property
    def class_size(self):
        listed = self.listed.sections
        # Bookings keep the values of the columns that a list omits.
        rows = listed if "Students" in self.columns else self.story.earlier_rows
        sizes = [
            max((row.get("Students") or 0 for row in rows[each]), default=0) for each in self.sections & rows.keys()
        ]
        if len(self.sections) > 1:  # a section's parallel rows can all join one class
            sizes += [
                other.get("Students") or 0
                for name in self.sections
                for one, other in combinations(self.listed_rows(name), 2)
                if overlap(one, other)
            ]
        return sum(sizes)

    @property
    def edits(self):
        """The edits of the class that a list must respect. A closure is none, because nobody chose its rooms."""
        edits = self.story.edits.in_force(self.sections, self.story.today) if self.listed else []
        return [(fact, kind) for fact, kind in edits if kind not in CLOSURES]

    @property
    def edited_aspects(self):
        """The aspects of the fields that were edited. Cancelling or rescheduling one of several meetings edits none."""
        is_event = self.section.endswith("exam") or sum(len(times_of_row(row)) for row in self.former_rows) == 1
        aspects = set()
        for fact, kind in self.edits:
            if fact.aspect != TIME or kind not in SINGLE_MEETINGS or is_event:
                aspects.add({HOURS: TIME, NEEDS: ROOM}.get(fact.aspect, fact.aspect))
        return aspects

    @property
    def named_aspects(self):
        """The aspects of the class that this list changes, or that an earlier list could not change."""
        aspects = set()
        for section in self.sections:
            aspects |= self.change.action.aspects.get(section, set()) | self.story.pending[section]
        return aspects

    @property
    def was_decided_by_hand(self):
        """Whether the class was booked, released or dismissed by hand. Cancelling all its meetings releases it."""
        if not self.listed:
            return False
        cancelled = [each for each in self.story.cancelled if each.section in self.sections]
        has_no_meetings = any(self.booking_before(each).requirements.is_cancelled for each in cancelled)
        return has_no_meetings or self.sections & self.story.edits.decided

    @property
    def needs_replacement(self):
        """Whether the rows may divide or combine bookings, or ask for another faculty or kind of room."""
        numbers = {each.number for each in self.change.coming(self.before)}
        return len(self.sections) > 1 or len(self.rows) > 1 or len(numbers) > 1 or self.has_new_faculty_or_kind

    @property
    def has_new_faculty_or_kind(self):
        bookings = map(self.booking_before, self.change.coming(self.before) or self.before)
        for booking, row in product(bookings, self.rows):
            has_new_kind = "Labs" in row and bool(row["Labs"]) != bool(booking.parameters.labs)
            if has_new_kind or row["Faculty"] != booking.faculty_id:
                return True
        return False

    @property
    def has_unchanged_booking(self):
        """Whether the class, or one of its bookings, stayed as it was. Another row may have taken its room."""

        def meetings_of_class(timetable):
            return {each._replace(rooms=()) for each in self.change.coming(timetable) if each.section in self.sections}

        old = meetings_of_class(self.change.before)
        new = meetings_of_class(self.change.after)
        return old == new or {each.number for each in old} - {each.number for each in old ^ new}

    @property
    def has_parallel_rows(self):
        return any(overlap(*pair) for rows in (self.rows, self.former_rows) for pair in combinations(rows, 2))

    @property
    def lacked_room_that_day(self):
        return any(not each.rooms for each in self.before if each.day == self.subject.day)

    @property
    def shares_room(self):
        return "collides" in self.text and set(self.subject[0].rooms) & set(self.subject[1].rooms)

    def keeps_value(self, column):
        return column not in self.columns and any(self.story.had_value(each, column) for each in self.sections)

    def listed_rows(self, section):
        return self.listed.sections.get(section, []) if self.listed else []

    def booking_before(self, meeting):
        return self.story.campus.history.booking_by_number(meeting.number).at(self.change.first_seq - 1)

    def free_rooms(self, rows, *, is_lab, needs, is_own_room_free=True):
        """Rows are applied one by one, so a room that another row vacates may become free too late."""
        today = self.story.today
        times = {time for row in rows for time in times_of_row(row) if time[0] >= today or states_weeks(row)}
        occupied = [*self.change.before, *self.change.after]
        ignored = {self.section} if is_own_room_free else ()
        return free_rooms(self.change, times, occupied, ignored=ignored, is_lab=is_lab, needs=needs)


def states_weeks(row):
    return row.get("Weeks") or row.get("Date") or row.get("Dates")
