"""What a step may change besides what it names, and how it may be reported or undone."""

from datetime import timedelta
from itertools import combinations, permutations

from ops.text.reasons import IMPORT_UNDONE
from tests.laws.campus import TERM
from tests.laws.course_list import overlap, times_of_row
from tests.laws.edits import NEW_BOOKINGS
from tests.laws.exceptions.case import states_weeks
from tests.laws.exceptions.table import allows
from tests.laws.story import UNDOS
from tests.laws.timetable import DETAILS, ROOM, SIZE, TIME, differences, partners_of, week_of

# -- Only what is named changes


@allows("named again", "--move may move the classes of any list")
def _(case):
    return "--move" in case.options and case.aspect == ROOM


@allows("named undo", "a closure rejects pending requests")
def _(case):
    return case.kind == "close_room" and any(case.booking_before(each).is_pending_request for each in case.before)


@allows("effect", "a move leaves pending requests in their room")
def _(case):
    if case.kind != "move_room":
        return False
    change, history = case.change, case.story.campus.history
    room = change.action.words[2]
    coming = [each for each in change.after if change.action.covers(each.day) and not each.has_ended(case.story.now)]
    staying = [each for each in coming if room in each.rooms]
    return staying and all(history.booking_by_number(each.number).is_pending_request for each in staying)


@allows("past", "a day has only one enrollment")
def _(case):
    today = [each for each in case.before if each.day == case.story.today]
    meets_later = any(not each.has_ended(case.story.now) for each in today)
    return (
        case.kind.startswith("resize") and case.aspect == SIZE and case.subject.day == case.story.today and meets_later
    )


@allows("named", "refused and undone rows are retried")
def _(case):
    return any(case.aspect in case.story.pending[section] for section in case.sections if case.listed_rows(section))


@allows("named", "a refused or undone regrouping is retried")
def _(case):
    if case.aspect == DETAILS and "Instructor" in case.columns and case.section in case.story.unfinished:
        return bool(case.rows)
    if not case.listed or not (case.rows[1:] or len(case.sections) > 1):
        return False
    is_replaced = any(each.number >= case.change.first_seq for each in case.after)
    may_differ = case.aspect != TIME or case.has_parallel_rows
    return is_replaced and may_differ and case.sections & case.story.unfinished


@allows("named", "a changed row is requested again although its denial was settled by hand")
def _(case):
    denials = case.story.campus.history.bookings(TERM, ["denied"])
    was_denied = any(each.number < case.change.first_seq and case.section[:3] == each.name[:3] for each in denials)
    is_changed = case.rows and (case.change.action.aspects[case.section] or "--spread" in case.options)
    return is_changed and case.was_decided_by_hand and was_denied


@allows("again", "without a column that divided a section, its rows are divided like its latest bookings")
def _(case):
    has_parts = any(
        len({each.number for each in case.change.before if each.section == name}) > 1 for name in case.sections
    )
    return has_parts and any(map(case.keeps_value, ("Students", "Weeks", "Labs", "Needs")))


@allows("named again", "a class moves to its named room once that is free")
def _(case):
    if case.law == "again":  # a new row needs its room in its past weeks too, but a move does not
        rows = [row for row in case.class_rows if row.get("Room") and states_weeks(row)]
        past = [each for each in case.change.after if each.day < case.story.today]
        was_taken = any(_blocks_room(each, row) for each in past for row in rows if each not in case.after)
        is_new = any(each.number >= case.change.first_seq for each in case.after)
        return case.aspect == ROOM and "--keep-rooms" in case.options and is_new and was_taken
    old, new = (
        {room for each in side if case.aspect == ROOM and each.day == case.subject.day for room in each.rooms}
        for side in (case.before, case.after)
    )
    return "--keep-rooms" in case.options and new - old and new - old <= {row.get("Room") for row in case.class_rows}


@allows("named", "a listed meeting that lacks a room or seats gets them once a room is free")
def _(case):
    if case.aspect != ROOM or not case.class_rows:
        return False
    old, new = ([each for each in side if each.day == case.subject.day] for side in (case.before, case.after))
    released = [fact for fact, kind in case.edits if kind == "release_room" and fact.week == week_of(case.subject.day)]
    has_gained = sum(each.seats for each in new) > sum(each.seats for each in old)
    was_released = released and any(not each.rooms for each in old)
    return has_gained and not was_released and any(not each.rooms or each.seats < each.size for each in old)


def _blocks_room(meeting, row):
    return row["Room"] in meeting.rooms and any(meeting.overlaps(*time) for time in times_of_row(row))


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
    return "--replace" in case.options and (case.edits or case.was_decided_by_hand)


@allows("named", "a denied request awaits a decision")
def _(case):
    changed = set(case.change.before) ^ set(case.change.after)
    return case.kind in NEW_BOOKINGS and not case.section and not any(each.rooms for each in changed)


# -- The past and cancellations


@allows("past", "names and details, such as an exam's headcount, apply to all meetings")
def _(case):
    return case.aspect == DETAILS or (case.aspect == SIZE and any(each.rooms[1:] for each in case.before))


@allows("named past", "a row's weeks may be over")
def _(case):
    if not case.section or case.subject.day > case.story.today:
        return False
    old_numbers = {each.number for each in case.before if each.rooms}
    day_numbers = {each.number for each in case.after if each.day == case.subject.day}
    if case.law == "past" and case.subject.day < case.story.today and day_numbers and day_numbers <= old_numbers:
        return False  # only a new booking can get past meetings
    is_new_request = case.aspect == TIME or case.lacked_room_that_day
    return case.listed and is_new_request and (any(map(states_weeks, case.class_rows)) or case.keeps_value("Weeks"))


@allows("past", "imports and new bookings include all of today")
def _(case):
    return (case.listed or case.kind in NEW_BOOKINGS) and case.subject.day == case.story.today


@allows("past", "an undo reverses what its change did to the past")
def _(case):
    if not (undone := case.story.undoable.get(UNDOS.get(case.kind))):
        return False
    old, new = ([each for each in side if each.has_ended(undone.now)] for side in (undone.before, undone.after))
    return case.subject[:2] in [difference[:2] for difference in differences(old, new)]


@allows("past cancelled", "a class that returns to Today has its past meetings again, without a room")
def _(case):
    old, new = ({each for each in side if each.day == case.subject.day} for side in (case.before, case.after))
    old, new = ({each for each in side if each.has_ended(case.story.now)} for side in (old, new))
    return case.kind in ("undo_import", "undo_offer") and old < new and not any(each.rooms for each in new - old)


@allows("cancelled", "a cancellation does not pass to an unrelated booking of the section")
def _(case):
    if any(each.number == case.subject.number and each.day == case.subject.day for each in case.after):
        return False
    booking = case.booking_before(case.subject)
    if case.listed:
        has_left = booking.state == "released" and booking.ending_step().reason == IMPORT_UNDONE
        return has_left or not booking.origin or booking.faculty_id not in case.listed.covered_faculties(case.section)
    return case.kind != "undo_import"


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
    is_past = case.subject[0].day < case.story.today and any(map(states_weeks, case.rows))
    return is_new and has_no_predecessor and is_past and not case.shares_room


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
    faculties = set(map(case.story.faculty_of, case.subject))
    is_one_list = (
        len(faculties) == 1
        or case.partners
        or (case.listed and faculties <= case.listed.covered_faculties(case.section))
    )
    return case.has_parallel_rows and is_one_list and not case.shares_room


@allows("twice cancelled", "a section's lab is another class than its lecture")
def _(case):
    kinds = {bool(row.get("Labs")) for row in (*case.rows, *case.story.earlier_rows[case.section])}
    if case.law == "twice" and case.subject[0].time != case.subject[1].time:  # one may have been booked by hand
        history = case.story.campus.history
        kinds |= {bool(history.booking_by_number(each.number).parameters.labs) for each in case.subject}
    return "Labs" in case.columns and len(kinds) > 1 and not case.shares_room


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


# -- Undo


@allows("undo", "a dismissal cannot be undone")
def _(case):
    return case.kind == "dismiss"


@allows("undo", "a list that is repeated within 12 hours is one import")
def _(case):
    earlier = case.story.undoable.get("import")
    if not (case.listed and earlier) or case.story.now - earlier.now >= timedelta(hours=12):
        return False

    def requests_of(listed):  # the order and the division of the rows make no other list
        rows = [row for rows in listed.sections.values() for row in rows]
        return {(row["Course"], row.get("Students"), time) for row in rows for time in times_of_row(row)}

    return requests_of(earlier.listed) == requests_of(case.listed) and earlier.listed.options == case.options


@allows("undo", "a restored meeting that lacked a room or seats may get them")
def _(case):
    own = [each for each in case.before if each.day == case.subject.day]
    return case.text.startswith("after restoring") and any(not each.rooms or each.seats < each.size for each in own)


@allows("undo", "a moved meeting is restored at its original time")
def _(case):
    moved = [[section, str(day), start] for section, day, start, _ in case.story.moved]
    return case.text.startswith("after restoring") and case.step["meeting"] in moved
