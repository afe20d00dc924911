"""The laws that every step obeys. Each yields its violations; `exceptions/` has those that are allowed."""

import csv
import math
import re
from collections import Counter
from itertools import combinations
from operator import itemgetter
from typing import NamedTuple

from nodes.config.mail import MailConfig
from ops.lists.tables.result_columns import ROOM_SEPARATOR
from ops.services.bookings.denials import find_offers
from ops.text.reasons import ROW_MISSING
from ops.text.translations import get_translations
from ops.web.mail.messages import draft_messages
from ops.web.rooms.pages.bookings.request_page import booking_history_entries
from ops.web.views.booking_advice import describe_room_problems, placement_context
from projections.rooms.domain.meeting_times import hour_texts
from projections.rooms.history.columns import DENIED, RELEASED
from projections.rooms.queries.clashes import clashes_of_booking
from projections.rooms.queries.request_schedules import schedule_of
from projections.rooms.queries.visibility import UNRESTRICTED
from tests.laws.campus import TERM, run_command
from tests.laws.course_list import section_of_row, times_of, times_of_row
from tests.laws.edits import HOURS, MOVES, NEW_BOOKINGS
from tests.laws.free_rooms import can_be_seated
from tests.laws.timetable import PEOPLE, ROOM, SIZE, TIME, differences, partners_of, week_of

MAIL = MailConfig("", "", "", domain="example.edu", language="en", faculties={1: "1@example.edu", 2: "2@example.edu"})
ENGLISH = get_translations("en")


class Violation(NamedTuple):
    """`subject` is what an exception needs to know besides the section: a difference, a meeting or a person."""

    text: str
    section: str = ""
    subject: object = None


def only_what_is_named(change):
    for difference in change.differences:
        if not _is_named(change, difference):
            yield Violation(f"{difference}, which the step does not name", difference.section, difference)
    status = change.outcome.status
    # Imports and their undos apply the rows that they can.
    is_partial = status == 1 and "import" in change.kind
    if status and not is_partial and (status > 2 or change.differences):
        yield Violation(f"the step failed with status {status}: {change.outcome.stderr}")


def _is_named(change, difference):
    """A step also names the sections that are cross-listed with its own, and the other class of a swap."""
    action = change.action
    section, day, aspect = difference
    if not action.covers(day):
        return False
    if aspect in action.aspects.get(section, ()):
        return True
    if aspect == TIME and _has_lost_only_unlisted_groups(change, section, day):
        return True
    partners = partners_of({section}, change.before, change.after) - {section}
    if any(map(action.aspects.get, partners)):
        return True
    if aspect == SIZE and any(_has_unapplied_size(change, partner) for partner in partners):
        return True
    if change.kind != "swap_meeting" or aspect != ROOM:
        return False
    swapped = [each for each in change.before if each.section in action.aspects and each.day == day]
    return any(one.overlaps(*other.time) for one in swapped for other in change.before if other.section == section)


def _has_lost_only_unlisted_groups(change, section, day):
    """`--release-missing` names a parallel group whose row left an earlier list, which lacked that option."""
    listed = change.sent_list
    if not listed or "--release-missing" not in listed.options:
        return False
    stated = Counter(time for row in listed.sections.get(section, ()) for time in times_of_row(row) if time[0] == day)
    before, after = (
        Counter(each.time for each in side if (each.section, each.day) == (section, day))
        for side in (change.before, change.after)
    )
    return bool(stated) and before > after == stated


def _has_unapplied_size(change, section):
    """A row that was refused earlier still names its enrollment, which is a part of its cross-listed class's."""
    rows = change.sent_list.sections.get(section, ()) if change.sent_list else ()
    size = max((each.size for each in change.coming(change.before, section)), default=0)
    return any((row.get("Students") or 0) > size for row in rows)


def ended_meetings_stay(change):
    """A meeting that has ended changes only if the user names its date."""
    old = [each for each in change.before if each.has_ended(change.story.now)]
    new = [each for each in change.after if each.has_ended(change.story.now)]
    for difference in differences(old, new):
        if not _names_date(change, difference.day):
            yield Violation(f"{difference}, although that meeting has ended", difference.section, difference)


def _names_date(change, day):
    if change.kind == "change_last_day":
        return str(day) > change.step["meeting"][1]
    if change.kind == "accept_offer" and change.step["meeting"][0].endswith("exam"):
        return str(day) == change.step["meeting"][1]
    return change.action.first and change.action.covers(day)


def cancelled_meetings_stay(change):
    """A cancelled meeting returns only if the user brings it back."""
    may_restore = change.kind in (*NEW_BOOKINGS, "restore", "reschedule", "undo_correction")
    for meeting in change.story.cancelled:
        if change.brings_back(meeting) and not (may_restore and change.action.covers(meeting.day)):
            yield Violation(f"the cancelled meeting of {meeting} has returned", meeting.section, meeting)


def edits_stay(change):
    """A list keeps each coming fact that was set by hand, unless `--replace` overrides it."""
    if not change.sent_list:
        return
    for fact, kind in sorted(change.story.edits.added.items()):
        if fact in change.facts_after or not _is_protected(change, fact, kind):
            continue
        for meeting in change.coming(change.facts_before.get(fact, ())):
            if _still_applies(change, fact, meeting):
                yield Violation(f"{meeting} has lost the {fact.aspect} that {kind} gave it", fact.section, fact)


def _is_protected(change, fact, kind):
    if "--replace" in change.sent_list.options:  # it overrides fields, but not the single meetings of a class
        return fact.aspect == TIME and kind == "reschedule" and change.sent_list.kind == "classes"
    if fact.aspect == PEOPLE and _replaces_listed_instructor(change, fact):
        return False
    if fact.aspect != ROOM:
        return kind != "undo_correction"  # it may bring back an earlier list's value
    # Nobody chose the room that follows from a closure or a new size, and a move into the row's room obeys the list.
    named_rooms = {row.get("Room") for row in change.story.rows.get(fact.section, ())}
    return kind in MOVES and not named_rooms.issuperset(fact.value)


def _replaces_listed_instructor(change, fact):
    """A list with new instructors decides about the meetings that were given to one whom it had named itself."""
    old, new = (
        {row["accounts"] for row in rows.get(fact.section, ()) if row.get("accounts")}
        for rows in (change.story.rows, change.sent_list.sections)
    )
    return bool(fact.value) and old.issuperset(fact.value) and bool(new - old)


def _is_released_part(change, meeting):
    """Return whether a meeting's booking was one of several, or of another kind of room, and has left the list."""
    booking = change.story.campus.history.booking_by_number(meeting.number)
    if booking.state != RELEASED or booking.ending_step().reason != ROW_MISSING:
        return False
    has_other_parts = any(each.number != meeting.number for each in change.coming(change.before, meeting.section))
    rows = change.sent_list.sections.get(meeting.section, ())
    return has_other_parts or all("Labs" in row and bool(row["Labs"]) != bool(booking.parameters.labs) for row in rows)


def _continues(change, meeting, later):
    """Another booking of the section never had a meeting's edits. A further row at other hours has one of its own."""
    if later.number == meeting.number or later.number < change.first_seq:
        return later.number == meeting.number
    history = change.story.campus.history
    is_further_row = not history.booking_by_number(later.number).replaced_bookings
    keeps_booking = history.booking_by_number(meeting.number).state != RELEASED
    return later.time == meeting.time or not (is_further_row and keeps_booking)


def _still_applies(change, fact, meeting):
    """Return whether the class still has the meeting that an edit was made for."""
    if _is_released_part(change, meeting):
        return False
    # Weekly hours that begin later are no edit of the meetings before then.
    if fact.aspect == HOURS and not any(meeting.time in times_of(text.title()) for text in hour_texts(fact.value)):
        return False
    meetings = change.coming(change.after, fact.section)
    if fact.aspect != TIME:
        return any(each.day == meeting.day and _continues(change, meeting, each) for each in meetings)
    rows = change.sent_list.sections.get(fact.section, [])
    is_week_listed = any(week_of(day) == fact.week for day, _, _ in change.wanted_times(rows))
    # New weekly hours absorb a rescheduled meeting that they overlap.
    former_times = {time for row in change.story.rows.get(fact.section, ()) for time in times_of_row(row)}
    is_retried = TIME in change.story.pending[fact.section]
    new_meetings = [each for each in meetings if is_retried or each.time not in former_times]
    return is_week_listed and not any(each.overlaps(*meeting.time) for each in new_meetings)


def nothing_is_booked_twice(change):
    def collisions(timetable):
        by_day = {}
        for meeting in timetable:
            by_day.setdefault(meeting.day, []).append(meeting)
        for one, other in (pair for meetings in by_day.values() for pair in combinations(meetings, 2)):
            is_shared = set(one.rooms) & set(other.rooms) or one.section == other.section
            if is_shared and one.number != other.number and one.overlaps(*other.time):
                yield one, other

    known = {(one.section, other.section, one.day) for one, other in collisions(change.before)}
    for one, other in collisions(change.after):
        if (one.section, other.section, one.day) not in known:
            yield Violation(f"{one} collides with {other}", one.section, (one, other))


def mail_follows_changes(change):
    history, now = change.story.campus.history, change.story.now
    drafts = draft_messages(history, MAIL, change.first_seq, history.seq) if change.events else {}
    before, after = ([each for each in side if not each.has_ended(now)] for side in (change.before, change.after))
    people = {person for each in (*before, *after) for person in each.people}
    for person in sorted(people | {name.removeprefix("owner:") for name in drafts if name.startswith("owner:")}):
        old, new = (
            Counter((each.section, each.time, each.rooms) for each in side if person in each.people)
            for side in (before, after)
        )
        draft = drafts.get(f"owner:{person}")
        if draft and (old == new or "no change of room" in draft.body.lower()):
            section = min((name for name, _, _ in old if draft.body.startswith(name[:3])), default="")
            yield Violation(f"needless mail to {person}: {draft.body}", section, person)
        for section, time, rooms in () if draft else sorted(old.keys() ^ new.keys()):
            # A section that joins or leaves a lecturer's class changes none of their meetings.
            is_kept = all((time, rooms) in map(itemgetter(1, 2), side) for side in (old, new))
            if not is_kept and not _is_first_booking(change, section, person):
                yield Violation(f"no mail to {person} about {section} on {time[0]}", section, person)

    yield from _mail_to_faculties(change, drafts, before, after)


def _is_first_booking(change, section, person):
    """A first booking is no news to its instructor, nor are a booking's first accounts from a list."""
    if change.kind in ("book", "book_exam", "spread_exam", "hold"):
        return True
    story = change.story
    numbers = {each.number for each in change.after if each.section == section and person in each.people}
    if {(section, story.campus.history.booking_by_number(number).faculty_id) for number in numbers} - story.taught:
        return True
    former = [each for each in change.before if each.section == section and each.number in numbers]
    return change.action.listed and former and not any(each.people for each in former)


def _mail_to_faculties(change, drafts, before, after):
    """Which booking holds a meeting is no news, and neither is a new booking."""
    history = change.story.campus.history
    old, new = ({(each.time, each.rooms, each.section) for each in side} for side in (before, after))
    for side, other in ((before, after), (after, before)):
        kept = {(each.time, each.rooms) for each in other}
        for meeting in side:
            if meeting.rooms and meeting.number < change.first_seq and (meeting.time, meeting.rooms) not in kept:
                booking = history.booking_by_number(meeting.number, change.first_seq - 1)
                if booking.confirmed_seq and f"faculty:{booking.faculty_id}" not in drafts:
                    yield Violation(f"faculty {booking.faculty_id} got no mail about {meeting}", meeting.section)

    # A booking that stays may have other news, such as its enrollment.
    staying = {each.number for each in before} & {each.number for each in after}
    # It is no news that a section joins or leaves a class which keeps its times and rooms.
    shared = {(time, rooms) for time, rooms, _ in old & new if rooms}
    lasting = {each.section for each in before} & {each.section for each in after}
    changed = {section for time, rooms, section in old ^ new if section in lasting or (time, rooms) not in shared}
    changed = partners_of(changed, before, after)
    for name, draft in drafts.items():
        for number in map(int, re.findall(r"^/\S+/(\d+)$", draft.body, re.MULTILINE)):
            sections = {each.section for each in (*before, *after) if each.number == number}
            if name.startswith("faculty:") and number not in staying and not sections & changed:
                yield Violation(f"needless mail to {name}: {draft.body}", min(sections, default=""))


def pages_work(change):
    """Run the queries behind *Today* and the bookings' pages. *Today* lists exactly the classes without a room."""
    story, outcome = change.story, run_command("today", "-o", "json")
    assert outcome.status == 0, outcome
    history = story.campus.history
    bookings = {each: history.booking_by_number(each.number) for each in change.after if each.day >= story.today}
    by_id = {
        booking.transaction_id: each
        for each, booking in bookings.items()
        if len(each.rooms) < (booking.room_count or 1)
    }
    listed = {row["transaction"]: row["section"] for row in outcome.rows if row["kind"].startswith("no_room")}
    for booking_id in sorted(by_id.keys() - listed.keys()):
        if not ((meeting := by_id[booking_id]).rooms or meeting.has_ended(story.now)):
            yield Violation(f"{meeting} is not under Today", meeting.section)
    for booking_id in sorted(listed.keys() - by_id.keys()):
        yield Violation(f"Today lists {listed[booking_id]}, which lacks no room")
    # A booking that lacks seats can also have a line for its list's open question.
    details = {row["transaction"]: row["detail"] for row in outcome.rows if row["kind"] != "row_not_applied"}
    for each, booking in bookings.items():
        if booking.headcount and each.rooms and each.section.endswith("exam") and len(booking.requirements.dates) == 1:
            shown = re.match(rf"(\d+) of {each.size} people", details.get(booking.transaction_id, ""))
            if (int(shown[1]) if shown else 0) != max(each.size - each.seats, 0) and change.kind != "close_term":
                yield Violation(f"Today miscounts the people of {each} who have no seat", each.section)
    changed = {step.after.number for seq in range(change.first_seq, history.seq + 1) for step in history.steps_at(seq)}
    for booking in history.bookings(TERM) if change.events else ():
        if booking.state == DENIED and any(each.number == booking.number for each in change.after):
            find_offers(history, booking)
        if booking.number in changed:
            schedule = schedule_of(history, booking.number, today=story.today)
            list(describe_room_problems(booking, schedule, booking.term.catalog, ENGLISH))
            booking_history_entries(history, booking, UNRESTRICTED, ENGLISH)
            clashes_of_booking(history, booking, story.today)
            placement_context(history, booking, None)


def copy_shows_reported_rooms(change):
    """`allocations --into` must agree with the import, although it does not know the import's options."""
    listed = change.sent_list
    if not listed or change.action.call:
        return
    outcome = run_command("allocations", "--into", "list.csv")
    assert outcome.status == 0, outcome
    copy = dict(enumerate(csv.DictReader(outcome.stdout.splitlines()), 2))
    for result in change.outcome.rows:
        # The rooms of a refused row are those of the bookings that it could not change.
        if result["line"] and result["status"] == "ACCEPTED":
            row = copy[result["line"]]
            reported = set(result["rooms"])
            if _has_lost_coming_meetings(change, row, result):  # the import reports the rooms of past ones
                reported = set()
            if not any(_shows_rooms(copy[line], reported) for line in _lines_of_result(change, result["line"])):
                text = f"the import reported {sorted(reported)} for line {result['line']}, but --into shows {row}"
                yield Violation(text, section_of_row(row), result)


def _has_lost_coming_meetings(change, row, result):
    numbers = {each.number for each in change.story.campus.history.bookings_with_id(result["transaction_id"])}
    has_room = any(each.rooms for each in change.coming(change.after) if each.number in numbers)
    return not has_room and row["Aulario note"] == "the remaining meetings were cancelled"


def _lines_of_result(change, first):
    """Yield the lines of which any may show a result's rooms.

    Nothing tells equal lines apart. Lines that share a booking have one result, and each shows only its own meetings.
    """
    lines = dict(enumerate(change.sent_list.lines, 2))
    reported = {result["line"] for result in change.outcome.rows}
    row = lines[first]
    for line, other in lines.items():
        if other == row or (section_of_row(other) == section_of_row(row) and line not in reported):
            yield line


def _shows_rooms(row, rooms):
    """Of a class that changes rooms, the cell has only the usual one."""
    shown = set(row["Aulario room"].split(ROOM_SEPARATOR)) - {""}
    return shown <= rooms and bool(shown) == bool(rooms)


# -- Progress. A product that refused everything would obey the laws above.


def steps_have_their_effect(change):
    action = change.action
    for section in change.sent_list.sections if change.sent_list else ():
        if action.aspects[section] or change.story.pending[section]:
            for aspect in sorted(change.deviations(section)):
                yield Violation(f"{section} does not have the {aspect} that its rows state", section, aspect)
    meetings = [each for each in change.after if each.section in action.aspects and action.covers(each.day)]
    meetings = [each for each in meetings if not each.has_ended(change.story.now)]
    if change.outcome.status == 0 and not action.effect(meetings):
        yield Violation("the step was accepted, but does not have its effect")


def conflicts_have_a_cause(change):
    """Every conflict violates this law, unless an exception names its cause."""
    for section, reason in change.sent_list.conflicts_in(change.outcome).items() if change.sent_list else ():
        yield Violation(f"{section} is a conflict: {reason}", section)


def lists_are_complete(change):
    if listed := change.sent_list:
        for section, rows in listed.sections.items():
            has_vanished = change.coming(change.before, section) and not change.coming(change.after, section)
            days = [day for day, _, _ in change.wanted_times(rows) if not change.is_after_last_day(section, day)]
            weeks = set(map(week_of, days))
            if has_vanished and weeks - change.story.edits.irregular_weeks(section):
                yield Violation(f"{section} is listed, but has neither a room nor a place under Today", section)
            for meeting in _lost_meetings(change, section, rows):
                yield Violation(f"{meeting} is still listed, but gone", section, meeting)
            if change.after_crash is not None:
                sides = change.before, change.after_crash, change.after
                before, between, after = ({each.time for each in change.coming(side, section)} for side in sides)
                lost = (before & after) - between
                # A class without a room need only stay under *Today* until the list is sent again.
                if between:
                    lost &= {each.time for each in change.coming(change.before, section) if each.rooms}
                if lost:
                    yield Violation(f"{section} lost meetings while its import was interrupted", section, lost)
        for section in sorted(change.story.missing_from(listed)) if "--release-missing" in listed.options else ():
            if _has_only_make_ups(change, section):
                continue
            faculties = listed.covered_faculties(section)  # another faculty may have a section of this name
            if any(change.story.faculty_of(each) in faculties for each in change.coming(change.after, section)):
                yield Violation(f"{section} has left the list, but still meets", section)


def _lost_meetings(change, section, rows):
    """Overlapping rows may become one longer meeting. In an edited week, the row may be another parallel group's."""
    edits = change.story.edits.in_force({section}, change.story.today)
    edited_weeks = {fact.week for fact, _ in edits if fact.aspect == TIME}
    wanted = change.wanted_times(rows)
    remaining = change.coming(change.after, section)
    for meeting in change.coming(change.before, section):
        is_due = meeting.rooms and meeting.time in wanted and week_of(meeting.day) not in edited_weeks
        if is_due and not any(each.overlaps(*meeting.time) for each in remaining):
            yield meeting


def _has_only_make_ups(change, section):
    """A list may omit a class whose own dates are over. A meeting that was moved beyond them stays."""
    is_over = not change.wanted_times(change.story.rows[section])
    return is_over and all((section, *each.time) in change.story.moved for each in change.coming(change.after, section))


def seats_are_kept(change):
    old, by_booking = {}, {}
    for each in (*change.story.cancelled, *change.before):
        shortage = each.size - each.seats if each.rooms else math.inf  # without a room, it has no seat to lose
        for time in (each.time, change.time_after_exchange(each)):
            old[each.section, time] = max(shortage, old.get((each.section, time), 0))
    for each in change.coming(change.after):
        if each.size - each.seats > old.get((each.section, each.time), 0):
            by_booking.setdefault(each.number, []).append(each)
    for meetings in by_booking.values():
        if can_be_seated(change, meetings):
            yield Violation(f"{meetings[0]} lacks seats, although enough are free", meetings[0].section, meetings)


# A history ends at its first violation. `named` describes so much that it follows the laws whose violations it would
# hide, which have a smaller budget in `make prove`.
LAWS = {
    "past": ended_meetings_stay,
    "cancelled": cancelled_meetings_stay,
    "twice": nothing_is_booked_twice,
    "named": only_what_is_named,
    "edits": edits_stay,
    "mail": mail_follows_changes,
    "pages": pages_work,
    "effect": steps_have_their_effect,
    "conflict": conflicts_have_a_cause,
    "complete": lists_are_complete,
    "seats": seats_are_kept,
    "into": copy_shows_reported_rooms,
}
