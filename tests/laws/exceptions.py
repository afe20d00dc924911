"""The violations that are allowed, each with a narrow condition and its reason.

A condition looks only at what users did, and at the timetables. It never trusts what the product reported, because a
false report would then excuse itself.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from itertools import combinations, permutations
from typing import NamedTuple

from ops.text.reasons import IMPORT_UNDONE, ROW_MISSING
from projections.rooms.domain.meeting_times import hour_texts
from tests.laws.campus import SEATS, TERM
from tests.laws.course_list import WEEKDAYS, changed_aspects, is_short, overlap, times_of_row
from tests.laws.free_rooms import free_rooms
from tests.laws.story import UNDOS
from tests.laws.timetable import DETAILS, PEOPLE, ROOM, SIZE, TIME, differences, partners_of

NEW_BOOKINGS = "book", "book_exam", "spread_exam", "hold", "accept_offer"


class Exemption(NamedTuple):
    """`applies` takes a `Case`. The tester cannot follow a term past an exemption that `ends_history`."""

    laws: list[str]
    reason: str
    applies: Callable
    ends_history: bool
    is_known_fault: bool


EXCEPTIONS = []


def allows(laws, reason, *, ends_history=False, is_known_fault=False):
    """Add a condition to the table. `laws` has keys of `LAWS` and `SAMPLED_LAWS`."""
    return lambda applies: EXCEPTIONS.append(Exemption(laws.split(), reason, applies, ends_history, is_known_fault))


def known_fault(laws, reason, *, ends_history=True):
    """Like `allows`, for behavior that is wrong. `saved/unfixed` has a history for each."""
    return allows(laws, reason, ends_history=ends_history, is_known_fault=True)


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
    def was_edited(self):
        return self.listed and any(self.story.edits.get(section) for section in self.sections)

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
        times = {time for row in rows for time in times_of_row(row) if time[0] >= today or _states_weeks(row)}
        occupied = [*self.change.before, *self.change.after]
        ignored = {self.section} if is_own_room_free else ()
        return free_rooms(self.change, times, occupied, ignored=ignored, is_lab=is_lab, needs=needs)


def _states_weeks(row):
    return row.get("Weeks") or row.get("Date")


# -- Only what is named changes


@allows("named", "cross-listed sections change together")
def _(case):
    action = case.change.action
    return any(action.aspects.get(partner) for partner in case.partners) and action.covers(case.subject.day)


@allows("named", "a swap moves the other class's overlapping meetings")
def _(case):
    if case.kind != "swap_meeting" or case.aspect != ROOM or not case.change.action.covers(case.subject.day):
        return False
    own = [each for each in case.change.before if each.section in case.change.action.aspects]
    return any(one.overlaps(*each.time) for one in own for each in case.before if each.day == case.subject.day)


@allows("named again", "--move may move any class")
def _(case):
    return "--move" in case.options and case.aspect == ROOM


@allows("named undo", "a closure rejects pending requests")
def _(case):
    return case.kind == "close_room" and any(case.booking_before(each).is_pending_request for each in case.before)


@allows("named", "refused and undone rows are retried")
def _(case):
    return case.listed and case.sections & case.listed.sections.keys() - case.story.followed


@allows("named", "a refused or undone regrouping is retried")
def _(case):
    if case.aspect == DETAILS and "Instructor" in case.columns and case.section in case.story.unfinished:
        return bool(case.rows)
    if not case.listed or not (case.rows[1:] or len(case.sections) > 1):
        return False
    is_replaced = any(each.number >= case.change.first_seq for each in case.after)
    may_differ = case.aspect != TIME or case.has_parallel_rows
    return is_replaced and may_differ and case.sections & case.story.unfinished


@allows("named", "a changed row is requested again although its denial was dismissed")
def _(case):
    history = case.story.campus.history
    denials = (each.at(case.change.first_seq - 1) for each in history.bookings(TERM, ["denied"]))
    is_dismissed = any(each.dismissed_seq and case.section[:3] == each.name[:3] for each in denials)
    return case.rows and case.was_edited and is_dismissed and case.change.action.aspects[case.section]


@allows("again", "without a column that divided a section, its rows are divided like its latest bookings")
def _(case):
    has_parts = any(
        len({each.number for each in case.change.before if each.section == name}) > 1 for name in case.sections
    )
    return has_parts and any(map(case.keeps_value, ("Students", "Weeks", "Labs", "Needs")))


@allows("named", "a class moves to its named room once that is free")
def _(case):
    old, new = (
        {room for each in side if case.aspect == ROOM and each.day == case.subject.day for room in each.rooms}
        for side in (case.before, case.after)
    )
    return "--keep-rooms" in case.options and new - old and new - old <= {row.get("Room") for row in case.class_rows}


@allows("named", "a section that joins or leaves a class gets other values")
def _(case):
    has_other_columns = case.rows and case.former_rows and case.rows[0].keys() != case.former_rows[0].keys()
    if (
        not case.listed
        or case.aspect == TIME
        or not (has_other_columns or any(map(case.change.action.aspects.get, case.sections)))
    ):
        return False
    sides = case.change.before, case.change.after
    old, new = (partners_of({case.section}, [each for each in side if each.day == case.subject.day]) for side in sides)
    return old != new


@allows("effect", "rooms that share an instructor are no parallel classes")
def _(case):
    pairs = [pair for pair in combinations(case.rows, 2) if overlap(*pair)] if case.aspect == "parallel classes" else ()
    return any(one["accounts"] == other["accounts"] and one["Room"] != other["Room"] for one, other in pairs)


@allows("named", "--replace overrides edits by hand")
def _(case):
    return "--replace" in case.options and case.was_edited


@allows("named", "imports and their undos may partly succeed")
def _(case):
    return "import" in case.kind and not case.section and case.change.outcome.status == 1


@allows("named", "a denied request awaits a decision")
def _(case):
    changed = set(case.change.before) ^ set(case.change.after)
    return case.kind in NEW_BOOKINGS and not case.section and not any(each.rooms for each in changed)


# -- The past and cancellations


@allows("past", "names and details, such as an exam's headcount, apply to all meetings")
def _(case):
    return case.aspect == DETAILS or (case.aspect == SIZE and any(each.rooms[1:] for each in case.before))


@allows("past", "a date that the user names may be over")
def _(case):
    if case.kind == "change_last_day":
        return str(case.subject.day) > case.step["meeting"][1]
    return case.change.action.first and case.change.action.covers(case.subject.day)


@allows("named past", "a row's weeks may be over")
def _(case):
    if not case.section or case.subject.day > case.story.today:
        return False
    is_new_request = case.aspect == TIME or case.lacked_room_that_day
    return case.listed and is_new_request and (any(map(_states_weeks, case.class_rows)) or case.keeps_value("Weeks"))


@allows("past", "imports and new bookings include all of today")
def _(case):
    return (case.listed or case.kind in NEW_BOOKINGS) and case.subject.day == case.story.today


@allows("past", "an undo reverses what its change did to the past")
def _(case):
    if not (undone := case.story.undoable.get(UNDOS.get(case.kind))):
        return False
    old, new = ([each for each in side if each.has_ended(undone.now)] for side in (undone.before, undone.after))
    return case.subject[:2] in [difference[:2] for difference in differences(old, new)]


@allows("past", "a class that returns to Today has its past meetings again, without a room")
def _(case):
    old, new = ({each for each in side if each.day == case.subject.day} for side in (case.before, case.after))
    old, new = ({each for each in side if each.has_ended(case.story.now)} for side in (old, new))
    return case.kind in ("undo_import", "undo_offer") and old < new and not any(each.rooms for each in new - old)


@allows("cancelled", "the user brings the meeting back")
def _(case):
    return case.kind in (*NEW_BOOKINGS, "restore", "reschedule", "undo_correction") and case.change.action.covers(
        case.subject.day
    )


@allows("cancelled", "a cancellation does not pass to an unrelated booking of the section")
def _(case):
    if any(each.number == case.subject.number and each.day == case.subject.day for each in case.after):
        return False
    booking = case.booking_before(case.subject)
    if case.listed:
        has_left = booking.state == "released" and booking.ending_step().reason in (IMPORT_UNDONE, ROW_MISSING)
        return has_left or not booking.origin or booking.faculty_id not in case.listed.covered_faculties(case.section)
    return case.kind != "undo_import"


@allows("cancelled", "a weekday that returns to a class has no cancellations")
def _(case):
    pattern = hour_texts(case.booking_before(case.subject).requirements.hours)
    return case.listed and not any(text.startswith(WEEKDAYS[case.subject.day.weekday()].upper()) for text in pattern)


@allows("cancelled", "a new parallel group has no cancellations")
def _(case):
    return case.listed and case.has_parallel_rows


@allows("cancelled", "with --replace, new times revive a class whose meetings were all cancelled")
def _(case):
    return "--replace" in case.options and not case.change.coming(case.before) and not case.change.has(case.subject)


# -- Classes that are booked twice, mail and listings


@allows("twice", "an undo brings back parallel classes")
def _(case):
    if case.kind != "undo_import" or case.shares_room:
        return False
    former = {(each.number, each.time) for each in case.story.undoable["import"].before}
    return all((each.number, each.time) in former for each in case.subject)


@allows("twice", "a list may overlap a request by hand that was denied, or any with --replace")
def _(case):
    by_hand = [each for each in case.subject if not case.story.campus.history.booking_by_number(each.number).origin]
    is_overruled = "--replace" in case.options and all(each.number < case.change.first_seq for each in case.subject)
    return any(is_overruled or not each.rooms for each in by_hand) and not case.shares_room


@allows("twice", "a new row is booked for all its weeks, even those that are over")
def _(case):
    is_new = any(each.number >= case.change.first_seq for each in case.subject)
    has_no_predecessor = not any(
        case.story.campus.history.booking_by_number(each.number).replaced_bookings
        for each in case.subject
        if each.number >= case.change.first_seq
    )
    is_past = case.subject[0].day < case.story.today and any(map(_states_weeks, case.rows))
    return is_new and has_no_predecessor and is_past and not case.shares_room


@allows("twice", "a part that was moved by hand may overlap another part")
def _(case):
    return case.rows[1:] and TIME in case.story.edits[case.section] and not case.shares_room


@allows("pages", "a closed term needs no decision, even about a meeting that has begun")
def _(case):
    return case.kind == "close_term" and "is not under Today" in case.text


@allows("twice", "another faculty's booking by hand only shares a listed section's name")
def _(case):
    one, other = (case.story.campus.history.booking_by_number(each.number) for each in case.subject)
    is_by_hand = not (one.origin and other.origin)
    return is_by_hand and one.faculty_id != other.faculty_id and not case.shares_room


@allows("twice", "a user may book a section again by hand")
def _(case):
    return not case.listed and case.kind != "undo_import" and not case.shares_room


@allows("twice", "overlapping rows are parallel groups")
def _(case):
    return case.has_parallel_rows and not case.shares_room


@allows("twice cancelled", "a section's lab is another class than its lecture")
def _(case):
    kinds = {bool(row.get("Labs")) for row in (*case.rows, *case.story.earlier_rows[case.section])}
    return "Labs" in case.columns and len(kinds) > 1 and not case.shares_room


@allows("mail", "a first booking is no news, nor are a booking's first accounts from a list")
def _(case):
    numbers = {each.number for each in case.after if case.subject in each.people}
    former = [each for each in case.before if each.number in numbers]
    has_first_accounts = case.listed and former and not any(each.people for each in former)
    keys = {(case.section, case.story.campus.history.booking_by_number(number).faculty_id) for number in numbers}
    is_first = case.kind in ("book", "book_exam", "spread_exam", "hold") or keys - case.story.taught
    return case.text.startswith("no mail") and (is_first or has_first_accounts)


@allows("mail", "a lecturer's parallel groups may swap their rooms")
def _(case):
    are_parallel = case.has_parallel_rows or any(one.time == other.time for one, other in combinations(case.before, 2))
    return case.text.startswith("needless") and case.kind.startswith(("swap", "undo_correction")) and are_parallel


@allows("mail", "one's own action is no news")
def _(case):
    return case.change.lecturer == case.subject


@allows("mail", "requesters hear of any change")
def _(case):
    named = (each for each in case.change.before if each.section in case.change.action.aspects)
    return case.text.startswith("needless") and any(case.booking_before(each).owner == case.subject for each in named)


@allows("outputs", "a booking's meetings without a gap between them form one period")
def _(case):
    pairs = permutations((each for each in case.change.after if each.day == case.subject), 2)
    return any(one.number == other.number and one.end == other.start for one, other in pairs)


# -- Undo and progress


@allows("undo", "a dismissal cannot be undone")
def _(case):
    return case.kind == "dismiss"


@allows("undo", "a list that is repeated within 12 hours is one import")
def _(case):
    earlier = case.story.undoable.get("import")
    if not (case.listed and earlier) or case.story.now - earlier.now >= timedelta(hours=12):
        return False
    # Neither the order of the rows nor a repeated row makes another list.
    old, new = (
        {(row["Course"], row["Hours"], row.get("Students")) for row in each.rows}
        for each in (earlier.listed, case.listed)
    )
    return old == new and earlier.listed.options == case.options


@allows("undo", "a restored meeting that lacked a room or seats may get them")
def _(case):
    own = [each for each in case.before if each.day == case.subject.day]
    return case.text.startswith("after restoring") and any(not each.rooms or each.seats < each.size for each in own)


@allows("undo", "a moved meeting is restored at its original time")
def _(case):
    moved = [[section, str(day), start] for section, day, start, _ in case.story.moved]
    return case.text.startswith("after restoring") and case.step["meeting"] in moved


@allows("effect", "editing a list of accounts gives a former substitute no meetings that have no instructor")
def _(case):
    if case.kind != "hand_over" or case.step["scope"]:
        return False
    own = [each for each in case.change.before if each.section == case.step["meeting"][0]]
    return any(
        not each.people and case.step["person"] in case.booking_before(each).requirements.accounts for each in own
    )


@allows("effect", "a feature that a move has waived stays waived")
def _(case):
    if case.kind != "require_feature":
        return False
    own = [each for each in case.change.before if each.section == case.step["meeting"][0]]
    return any(case.booking_before(each).requirements.needs for each in own)


@allows("seats", "a class that lacked a room in some weeks lacks it at its new times too")
def _(case):
    weeks = {each.day.isocalendar().week for each in case.before if not each.rooms}
    return all(each.day.isocalendar().week in weeks and each.number < case.change.first_seq for each in case.subject)


@allows("seats", "the user gives up the room, or names one that is too small")
def _(case):
    names_room = case.step.get("room") in (*case.change.action.words, *case.change.action.call)
    return names_room or case.kind in ("book_exam", "release_room", "undo_offer", *UNDOS)


@allows("effect conflict complete last_list", "an edit by hand stays")
def _(case):
    return case.was_edited


@allows("effect complete last_list", "no room is free for the row")
def _(case):
    # A missing member stays in a class whose change is refused, but a listed section must never vanish.
    if not case.class_rows or (case.rows and case.law == "complete"):
        return False
    rows, history = case.class_rows, case.story.campus.history
    meetings = [each for each in (*case.change.before, *case.change.after) if each.section in case.sections]
    bookings = [history.booking_by_number(number) for number in {each.number for each in meetings}]
    # Bookings keep the values of the columns that a list omits.
    size = max([case.class_size, *(each.requirements.seats for each in bookings if "Students" not in case.columns)])
    needs = any(row.get("Needs") for row in rows) or any(each.requirements.needs for each in bookings)
    kinds = {bool(row.get("Labs")) for row in rows}
    kinds |= {bool(each.parameters.labs) for each in bookings if "Labs" not in case.columns}
    # A replacement is requested while the old booking still has its room.
    identities = {(each.faculty_id, bool(each.parameters.labs)) for each in bookings}
    is_amended = len(rows) == 1 and identities <= {(rows[0]["Faculty"], is_lab) for is_lab in kinds}
    options = (case.free_rooms(rows, is_lab=is_lab, needs=needs, is_own_room_free=is_amended) for is_lab in kinds)
    # All parts of a replacement need a room at once.
    parts = {(row["Hours"], row.get("Room") or row.get("Taught with") or index): row for index, row in enumerate(rows)}
    needed = max(sum(overlap(one, other) for other in parts.values()) for one in parts.values())
    return any(sum(SEATS[room] >= size for room in rooms) < needed for rooms in options)


@allows("effect conflict", "the named room is unavailable")
def _(case):
    for row in case.class_rows if "--keep-rooms" in case.options else ():
        is_lab = bool(row.get("Labs")) or case.keeps_value("Labs")
        needs = any(each.get("Needs") for each in case.class_rows) or case.keeps_value("Needs")
        # A section's rows that name one room are one booking.
        own = [each for each in case.class_rows if each.get("Room") == row.get("Room")]
        # Another part of the section, even an absent one, may be in the room.
        is_whole = not any(one.overlaps(*other.time) for one, other in combinations(case.after, 2))
        rooms = case.free_rooms(own, is_lab=is_lab, needs=needs, is_own_room_free=is_whole)
        if row.get("Room") and (row["Room"] not in rooms or SEATS[row["Room"]] < case.class_size):
            return True
    return False


@allows("effect", "a room that was named before rooms were kept moves no booking")
def _(case):
    return case.aspect == ROOM and any(
        row.get("Room") in case.story.waived_rooms[each] for each in case.sections for row in case.rows
    )


@allows("effect", "overlapping rows that are not parallel classes form one meeting")
def _(case):
    def minutes(times):
        return {(day, minute) for day, start, end in times for minute in range(start, end, 30)}

    booked = minutes(each.time for each in case.change.coming(case.after) if each.day not in case.story.holidays)
    return case.aspect == TIME and case.has_parallel_rows and booked == minutes(case.change.wanted_times(case.rows))


@allows("complete", "the parts of a denied class reach Today one by one")
def _(case):
    return "interrupted" in case.text and not any(each.rooms for each in case.before if each.time in case.subject)


@allows(
    "named past twice cancelled",
    "without its CRN, a row with a new faculty and new times is another section",
    ends_history=True,
)
def _(case):
    faculties = {case.booking_before(each).faculty_id for each in case.before}
    latest = case.change.coming(case.before) or case.before
    shares_times = any(each.overlaps(*time) for each in latest for row in case.rows for time in times_of_row(row))
    is_transferred = faculties and case.rows and case.rows[0]["Faculty"] not in faculties
    return is_transferred and "CRN" not in case.columns and not shares_times


@allows("effect", "only --again retries an unchanged row that got no room")
def _(case):
    was_denied = not all(each.rooms for each in case.change.coming(case.before))
    known = {column for row in case.former_rows for column in row}
    # A column that returns has changed only if it has a new value.
    earlier = {pair for row in case.story.earlier_rows[case.section] for pair in row.items()}
    rows = [
        {
            name: value
            for name, value in row.items()
            if name not in ("Room", "Taught with") and (name in known or (value and (name, value) not in earlier))
        }
        for row in case.rows
    ]
    if case.change.wanted_times(case.rows) == case.change.wanted_times(case.former_rows):  # past weeks do not count
        rows = [{name: value for name, value in row.items() if name != "Weeks"} for row in rows]
    is_unchanged = rows and case.former_rows and changed_aspects(case.former_rows, rows) <= {DETAILS, PEOPLE}
    # Another part of the section may have changed.
    denied = [each for each in case.change.coming(case.after) if not each.rooms]
    own = [row for row in rows if any(each.time in times_of_row(row) and each in case.before for each in denied)]
    if case.aspect == ROOM and (case.rows[1:] or case.former_rows[1:]) and own:
        is_unchanged = is_unchanged or any(
            changed_aspects([old], [row]) <= {DETAILS, PEOPLE}
            for row in own
            for old in case.story.earlier_rows[case.section]
        )
    return was_denied and is_unchanged and "--again" not in case.options


@allows("effect conflict", "without --release-missing, the absent parts and members of a class stay")
def _(case):
    if not case.rows or "--release-missing" in case.options:
        return False
    has_parts = len({each.number for each in case.change.coming(case.before)}) > 1
    lacks_part = has_parts and {each.time for each in case.change.coming(case.before)} > case.change.wanted_times(
        case.rows
    )
    lacks_part = lacks_part or len({each.number for each in case.change.coming(case.before)}) > len(case.rows)
    return lacks_part or case.sections - case.listed.sections.keys()


@allows("effect conflict", "without --release-missing, a move among several parts is unclear")
def _(case):
    for section in case.sections if case.rows and "--release-missing" not in case.options else ():
        rows, meetings = case.listed_rows(section), [each for each in case.change.before if each.section == section]
        booked = {each.time for each in case.change.coming(meetings)}
        has_moved = booked != case.change.wanted_times(rows) or case.has_parallel_rows
        if rows and meetings and has_moved and (rows[1:] or len({each.number for each in meetings}) > 1):
            return True
    return False


@allows("conflict", "a new instructor needs an account if the former one had one")
def _(case):
    names = {row["Instructor"] for row in case.class_rows if "Instructor" in row}
    return case.keeps_value("accounts") and any(names - {each.details[2]} for each in case.before if each.details[2])


@allows("effect conflict last_list", "a row that is over does not replace a booking that has met", ends_history=True)
def _(case):
    if not case.rows or case.change.wanted_times(case.rows):
        return False
    bookings = list(map(case.booking_before, case.before))
    identities = {(row["Faculty"], bool(row.get("Labs"))) for row in case.rows}
    return len(case.sections) > 1 or any(
        (each.faculty_id, bool(each.parameters.labs)) not in identities for each in bookings
    )


@allows("effect last_list", "a single date cannot move into the past")
def _(case):
    return len(case.before) == 1 and case.rows and not case.change.wanted_times(case.rows)


@allows("conflict", "an import does not change a class that is over")
def _(case):
    return case.before and not case.change.coming(case.before)


@allows(
    "mail effect conflict last_list", "a row with a new name and new times may be another course", ends_history=True
)
def _(case):
    coming = case.change.coming(case.before)
    has_new_name = case.rows and any(not each.details[0].startswith(case.rows[0]["Course"] + " ") for each in coming)
    has_new_name = has_new_name or (
        case.rows and not coming and any(row["Course"] != case.rows[0]["Course"] for row in case.former_rows)
    )
    return has_new_name and {each.time for each in coming} != case.change.wanted_times(case.rows)


@allows(
    "named cancelled effect conflict complete last_list mail twice",
    "a list covers only its own faculties",
    ends_history=True,
)
def _(case):
    former = {case.booking_before(each).faculty_id for each in case.change.coming(case.before) or case.before}
    if not case.change.coming(case.before):  # its meetings may all be cancelled
        former.update(row["Faculty"] for row in case.former_rows)
    return case.rows and former - case.listed.covered_faculties(case.section)


@allows("last_list", "bookings keep the values of an omitted column")
def _(case):
    column = {SIZE: "Students", PEOPLE: "accounts", TIME: "Weeks"}[case.aspect]
    return case.keeps_value(column)


@allows(
    "named past cancelled twice mail effect conflict complete last_list",
    "a short course counts as an exam",
    ends_history=True,
)
def _(case):
    listed = case.listed.sections if case.listed else {}
    name = case.section.removesuffix(" exam")
    are_short = [is_short(row) for row in (*listed.get(name, ()), *case.story.earlier_rows[name])]
    is_mixed_up = f"{name} exam" in (*listed, *case.story.rows) or not all(are_short) or (listed and not case.rows)
    is_mixed_up = is_mixed_up or (listed and any(not case.booking_before(each).origin for each in case.before))
    has_only_short_rows = (
        listed and "Date" not in case.columns and all(is_short(row) for rows in listed.values() for row in rows)
    )
    return (any(are_short) and is_mixed_up) or (has_only_short_rows and not case.rows)


# -- Known faults of changes by hand


@known_fault(
    "effect", "naming only a class's future instructor again does not bring the handover forward", ends_history=False
)
def _(case):
    if case.kind != "hand_over" or case.change.differences:
        return False
    own = [each for each in case.change.before if each.section == case.step["meeting"][0]]
    return any(case.booking_before(each).requirements.accounts == (case.step["person"],) for each in own)
