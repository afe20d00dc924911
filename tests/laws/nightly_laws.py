"""The laws of two unnamed lists. They know which list each row came from, which the importer has to infer.

A booking belongs to the list whose import created it. Only coming meetings that have a room count.
"""

from collections import Counter
from typing import NamedTuple

from tests.laws.nightly_lists import CLASSES, DATES, NEW_EXAM_WEEKS_MAX, WEEKLY, NightlyList, Slot
from tests.laws.timetable import week_of


class BookedMeeting(NamedTuple):
    """`kind` is that of the list to which the booking belongs."""

    course: str
    slot: Slot
    kind: str
    number: int
    rooms: tuple[str, ...]
    size: int

    def __str__(self):
        return f"{self.course} on {self.slot} in {' '.join(self.rooms)} for {self.size}, from the list of {self.kind}"


class Import(NamedTuple):
    """An import that has ended. `latest` has the latest list of each kind, including `sent`."""

    sent: NightlyList
    latest: list[NightlyList]
    before: list[BookedMeeting]
    after: list[BookedMeeting]
    older_bookings: frozenset[int] = frozenset()


def other_list_is_untouched(run):
    before, after = (set(_of_other_list(side, run.sent)) for side in (run.before, run.after))
    for meeting in sorted(before - after):
        yield f"the list of {run.sent.kind} changed or released {meeting}"
    for meeting in sorted(after - before):
        yield f"the list of {run.sent.kind} added {meeting}"


def _of_other_list(meetings, sent):
    return [each for each in meetings if each.kind != sent.kind]


def listed_meetings_have_rooms(run):
    """An exam in a meeting of its class may share the class's room."""
    booked = {(each.course, each.slot) for each in run.after}
    for listed in run.latest:
        for course, slot in sorted(listed.meetings - booked):
            if slot.day >= run.sent.day:
                yield f"{course} on {slot} is in the list of {listed.kind}, but has no room"


def nothing_is_booked_twice(run):
    """An exam in a meeting of its class may also have a room of its own."""
    counts = Counter((each.course, each.slot, each.kind) for each in run.after)
    for (course, slot, kind), count in counts.items():
        if count > 1:
            yield f"{course} on {slot} has {count} bookings from the list of {kind}"


LAWS = {"other_list": other_list_is_untouched, "lost": listed_meetings_have_rooms, "twice": nothing_is_booked_twice}
"""These have no exceptions. The weaker law `idle` follows them."""


def find_idle_meetings(run):
    """Return the meetings that the list no longer has. A course that it lacks stays without `--release-missing`."""
    sent = run.sent
    listed = {meeting for each in run.latest for meeting in each.meetings}
    unlisted = [each for each in run.after if each.kind == sent.kind and (each.course, each.slot) not in listed]
    return [each for each in unlisted if sent.releases_missing or each.course in sent.courses]


# -- The lists that could also be of the other kind. The manual says that they leave a room idle.


def has_two_readings(run, idle):
    if run.sent.kind != CLASSES:
        return _looks_like_last_meetings(run) or _is_absent_part(run, idle)
    rules = _looks_like_finals, _most_classes_left_short_rows, _looks_like_first_tests, _outlasts_short_rows
    return any(rule(run, idle) for rule in rules)


def _looks_like_last_meetings(run):
    """Half of the list's exams lie in the only week that their classes have left, or had."""
    this_week = week_of(run.sent.day)
    count = 0
    for entry in run.sent.entries:
        own = [each for each in run.before if (each.course, each.kind) == (entry.course, CLASSES)]
        class_weeks = {week_of(each.slot.day) for each in own} or {this_week}
        if class_weeks & entry.weeks and class_weeks - {this_week} <= entry.weeks:
            count += 1
    return 2 * count >= len(run.sent.entries)


def _is_absent_part(run, idle):
    """Without `--release-missing`, a booking stays if its section's rows continue another one."""
    numbers = {each.number for each in run.after if (each.course, each.kind) == (idle.course, idle.kind)}
    return not run.sent.releases_missing and bool(numbers & run.older_bookings - {idle.number})


def _looks_like_finals(run, idle):
    """A class leaves a dated list, or changes its weekday, when every class has one meeting left."""
    sent = run.sent
    keeps_day = any((course, slot.day) == (idle.course, idle.slot.day) for course, slot in sent.meetings)
    return sent.form != WEEKLY and all(len(entry.slots) == 1 for entry in sent.entries) and not keeps_day


def _most_classes_left_short_rows(run, idle):
    return idle.course not in run.sent.courses and _has_only_short_rows(run.sent) and _lacks_most_classes(run)


def _looks_like_first_tests(run, _idle):
    """A dated list lacks most classes, and gives one under half its weeks, at other times."""
    if run.sent.form != DATES or not _lacks_most_classes(run):
        return False
    for entry in run.sent.entries:
        booked = {each.slot for each in run.before if each.kind == CLASSES and each.course == entry.course}
        if booked.isdisjoint(entry.slots) and 2 * len(entry.weeks) < len({week_of(slot.day) for slot in booked}):
            return True
    return False


def _outlasts_short_rows(run, idle):
    """A list without long rows releases no class that ends after the list's last week."""
    if idle.course in run.sent.courses or not _has_only_short_rows(run.sent):
        return False
    last_day = max(each.slot.day for each in run.before if each.number == idle.number)
    return week_of(last_day) > max(max(entry.weeks) for entry in run.sent.entries)


def _has_only_short_rows(sent):
    return all(len(entry.weeks) <= NEW_EXAM_WEEKS_MAX for entry in sent.entries)


def _lacks_most_classes(run):
    running = {each.course for each in run.before if each.kind == CLASSES}
    return 2 * len(running - run.sent.courses) > len(running)
