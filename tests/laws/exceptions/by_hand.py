"""When an edit by hand stops a list, and when it gives way."""

from tests.laws.edits import HOURS
from tests.laws.exceptions.table import allows
from tests.laws.free_rooms import WITH_COMPUTERS, free_rooms
from tests.laws.timetable import ROOM, SIZE, TIME, partners_of


@allows("effect conflict last_list", "an edited field keeps its value")
def _(case):
    if case.law == "conflict":
        return case.edited_aspects & case.named_aspects
    return case.aspect in case.edited_aspects


@allows("effect conflict complete last_list", "an edit stops a replacement")
def _(case):
    return case.edits and case.needs_replacement and case.has_unchanged_booking


@allows("effect conflict complete last_list", "the section was booked, released or dismissed by hand")
def _(case):
    return case.was_decided_by_hand


@allows("twice", "--replace lets a row overlap a meeting that was moved by hand")
def _(case):
    one, other = case.subject
    if one.time == other.time and (case.section, *one.time) in case.story.moved:
        return False  # the row must match that meeting
    has_edited_times = any(fact.aspect in (TIME, HOURS) for fact, _ in case.edits)
    return "--replace" in case.options and case.rows[1:] and has_edited_times and not case.shares_room


@allows("edits", "a section that leaves its cross-listed class for other times leaves the enrollment to that class")
def _(case):
    if case.aspect != SIZE:
        return False
    old, new = (case.change.coming(side) for side in (case.before, case.after))
    has_other_times = not any(one.overlaps(*other.time) for one in old for other in new)
    is_kept = any(case.subject._replace(section=partner) in case.change.facts_after for partner in case.partners)
    has_left = partners_of({case.section}, case.change.coming(case.change.after)) < {case.section, *case.partners}
    return has_other_times and has_left and is_kept


@allows("edits", "a class leaves a room that no longer suits it, or is taken at its new times")
def _(case):
    if case.aspect != ROOM:
        return False
    meetings = case.change.coming(case.after)
    edited = case.change.facts_before[case.subject][0]
    needs = any(row.get("Needs") for row in case.class_rows)
    new_times = {each.time for each in meetings} - {each.time for each in case.before}
    size = max(each.size for each in meetings)
    is_replaced = all(each.number != edited.number for each in meetings)
    has_other_times = {each.time for each in meetings} != {each.time for each in case.change.coming(case.before)}
    is_too_small = size > edited.seats and (has_other_times or size > edited.size or is_replaced)
    was_lab = bool(case.booking_before(edited).parameters.labs)
    has_new_kind = any(bool(row.get("Labs", was_lab)) != was_lab for row in case.rows)
    if is_too_small or has_new_kind or (needs and set(edited.rooms) - WITH_COMPUTERS):
        return True
    occupied = [*case.change.before, *case.change.after]
    classmates = {case.section, *case.partners}
    free = free_rooms(case.change, new_times, occupied, ignored=classmates, is_lab="Lab" in edited.rooms)
    return not free.issuperset(edited.rooms)
