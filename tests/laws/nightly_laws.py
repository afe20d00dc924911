"""The laws of a list of classes and a list of exams.

A booking belongs to the list whose import created it. Only coming meetings that have a room count.
"""

from collections import Counter
from typing import NamedTuple

from tests.laws.nightly_lists import NightlyList, Slot
from tests.naive_calendar import NaiveCalendar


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
    older_bookings: frozenset[int]
    calendar: NaiveCalendar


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
        for course, slot in sorted(listed.meetings_in(run.calendar) - booked):
            if slot.day >= run.sent.day:
                yield f"{course} on {slot} is in the list of {listed.kind}, but has no room"


def nothing_is_booked_twice(run):
    """An exam in a meeting of its class may also have a room of its own."""
    counts = Counter((each.course, each.slot, each.kind) for each in run.after)
    for (course, slot, kind), count in counts.items():
        if count > 1:
            yield f"{course} on {slot} has {count} bookings from the list of {kind}"


def no_room_is_idle(run):
    """A course that it lacks stays without `--release-missing`."""
    sent = run.sent
    listed = {meeting for each in run.latest for meeting in each.meetings_in(run.calendar)}
    unlisted = [each for each in run.after if each.kind == sent.kind and (each.course, each.slot) not in listed]
    for meeting in unlisted:
        if sent.releases_missing or (meeting.course in sent.courses and not _is_absent_part(run, meeting)):
            yield f"{meeting}, is no longer listed"


def _is_absent_part(run, idle):
    """A booking is only reported as missing if its section's rows continue another one."""
    numbers = {each.number for each in run.after if (each.course, each.kind) == (idle.course, idle.kind)}
    return bool(numbers & run.older_bookings - {idle.number})


LAWS = {
    "other_list": other_list_is_untouched,
    "lost": listed_meetings_have_rooms,
    "twice": nothing_is_booked_twice,
    "idle": no_room_is_idle,
}
