"""The laws that take further steps on a copy of the log. They are slow, so a random history checks only a sample."""

import re
from collections import Counter
from functools import lru_cache
from itertools import product
from pathlib import Path

from icalendar import Event

from ops.services.calendars.calendar_files import render_feed_calendar
from ops.services.calendars.calendar_sections import PERSON, select_feed_sections
from projections.rooms.audit.checker import check_rooms
from tests.laws.campus import FIRST_DAY, LAST_DAY, SEATS, Campus, run_command
from tests.laws.course_list import times_of, weekly_hours_of
from tests.laws.laws import Violation
from tests.laws.timetable import differences, read_timetable, week_of
from tests.laws.use_cases import REASON
from tests.naive_calendar import NaiveCalendar

WITHOUT_PREVIEW = ("request", "dismiss", "approve", "reject")
WITHOUT_EXCHANGES = NaiveCalendar(FIRST_DAY, LAST_DAY)


def preview_equals_outcome(change):
    action, outcome = change.action, change.outcome
    if action.call or action.words[0] in WITHOUT_PREVIEW or change.kind in ("set_rules", "close_term"):
        return
    if action.crashes_after:  # the outcome covers only the rest of the import
        return
    campus = change.campus_before()
    preview = action.run("--dry-run")
    if campus.history.seq >= change.first_seq:
        yield Violation("the preview has logged an event")
    fields = "line", "status", "change", "rooms", "changes", "meetings", "sections", "action", "obstacle"
    shown, done = ([{name: row.get(name) for name in fields} for row in each.rows] for each in (preview, outcome))
    if action.words[0] == "release":
        shown, done = ([row["sections"] for row in rows] for rows in (shown, done))
    if preview.status != outcome.status or (shown != done and (action.listed or not outcome.status)):
        yield Violation(f"the preview showed {preview}, but the outcome is {outcome}")


def undo_restores(change):
    if not change.differences or change.lecturer or change.kind == "undo_import":
        return
    ways = {}
    if change.action.listed or change.undoable_seq:
        ways["after the undo"] = ("undo-import", "--yes") if change.action.listed else ("room", "undo", *REASON)
    if change.kind == "cancel" and "Corrected" in change.events:
        cancelled = min(set(change.before) - set(change.after))
        booking_id = change.story.campus.history.booking_by_number(cancelled.number).transaction_id
        during = weekly_hours_of(cancelled.day, cancelled.hours)
        ways["after restoring"] = "change", booking_id, "--on", cancelled.day, "--during", during, "--restore"
    for when, words in ways.items():
        campus = change.story.campus.copy().connect()
        outcome = run_command(*words)
        yield from _violations(change.before, read_timetable(campus.history), when, outcome.stderr)


def sending_again_changes_nothing(change):
    if not (listed := change.sent_list):
        return
    campus = change.story.campus.copy().connect()
    outcome = change.action.run()
    yield from _violations(change.after, read_timetable(campus.history), "after sending the list again")
    for section in sorted(listed.conflicts_in(outcome).keys() - listed.conflicts_in(change.outcome).keys()):
        yield Violation(f"sending the list again makes {section} a conflict", section)


def own_export_changes_nothing(change):
    if change.sent_list:
        campus = change.story.campus.copy().connect()
        Path("export.csv").write_text(run_command("allocations", "-o", "csv").stdout)
        run_command("import", "export.csv", "--yes")
        yield from _violations(change.after, read_timetable(campus.history), "after importing the export")


def last_list_decides(change):
    listed, story = change.sent_list, change.story
    if not listed or "--release-missing" not in listed.options:
        return
    campus = story.empty_campus.copy().connect(story.campus.now)
    if story.calendar.exchanges:
        outcome = run_command(*campus.dates_command(story.holidays, story.calendar.exchanges))
        assert outcome.status == 0, outcome
    change.action.run()
    irregular_weeks = {section: change.irregular_weeks(section) for section in listed.sections}

    def comparable(timetable):
        meetings = [each for each in change.coming(timetable) if each.day not in story.holidays]
        meetings = [each for each in meetings if week_of(each.day) not in irregular_weeks.get(each.section, ())]
        meetings = [each for each in meetings if not change.is_after_last_day(each.section, each.day)]
        return [each._replace(rooms=(), details=()) for each in meetings if each.section in listed.sections]

    yield from _violations(
        comparable(change.after), comparable(read_timetable(campus.history)), "with the last list alone"
    )


def outputs_agree(change):
    story, history = change.story, change.story.campus.history
    assert check_rooms(story.campus.driver.batches) == []
    if change.kind == "close_term":
        return  # listings leave out a closed term
    booked = [each for each in change.after if history.booking_by_number(each.number).answered_seq]
    coming = {(*each.time, room) for each in change.coming(booked) for room in each.rooms}
    placed = {(*each.time, room) for each in booked for room in each.rooms}
    for name, found in (("room week", _from_week(placed)), ("allocations", _from_allocations(placed))):
        # Both describe weekly patterns, which say nothing about the past or about holidays.
        if wrong := sorted(
            each for each in set(found) ^ coming if each[0] > story.today and each[0] not in story.holidays
        ):
            yield Violation(f"{name} disagrees about {wrong[0]}", subject=wrong[0][0])
    people = sorted({person for each in booked for person in each.people})
    for kind, name in [*(("room", room) for room in SEATS), *((PERSON, person) for person in people)]:
        shown = Counter(_from_feed(history, kind, name))
        own = {(each.time, each.number) for each in booked if name in (*each.rooms, *each.people)}
        if shown != (expected := Counter(time for time, _ in own)):
            yield Violation(
                f"the feed of {name} disagrees about {min((shown - expected) + (expected - shown))}", subject=name
            )


def _violations(expected, found, when, remark=""):
    for difference in differences(expected, found):
        yield Violation(f"{when}, {difference}. {remark}", difference.section, difference)


def _from_week(placed):
    for row in run_command("room", "week", "-o", "json").rows:
        weeks = row["weeks"] and row["weeks"].split(", ")
        yield from _expand_real_weeks("{day} {start}-{end}".format(**row), weeks, row["room"], placed)


def _from_allocations(placed):
    for row in run_command("allocations", "-o", "json").rows:
        if "placements" not in row:
            for room, hours in product((*row["classrooms"], *row["labs"], *row["mobile"]), row.get("hours") or ()):
                yield from _expand_real_weeks(hours, row.get("weeks"), room, placed)
        for placement in row.get("placements", ()):
            for period in placement["times"] if placement["room"] else ():
                for hours in period["hours"]:
                    yield from _expand_exact_weeks(hours, period.get("weeks"), placement["room"])


def _from_feed(history, kind, name):
    feed = render_feed_calendar(select_feed_sections(history, kind, name), name).content
    events = re.findall(rb"BEGIN:VEVENT.*?END:VEVENT", feed, re.DOTALL)
    return [_time_of_event(text) for text in events if b"STATUS:CANCELLED" not in text]


@lru_cache(maxsize=1_024)  # parsing is slow, and a step changes few events
def _time_of_event(text):
    event = Event.from_ical(text)
    start, end = event["DTSTART"].dt, event["DTEND"].dt
    return start.date(), start.hour * 60 + start.minute, end.hour * 60 + end.minute


def _expand_real_weeks(hours, weeks, room, placed):
    """A meeting that repeats has the weekday of its classes, and a single one that of its date."""
    calendar = Campus.current.calendar
    is_single = weeks and not weeks[1:] and weeks[0].isdigit()
    for own_day, start, end in _times_in_weeks(hours.title(), weeks or [""]):
        days = [day for day in calendar.days_like(own_day.weekday()) if week_of(day) == week_of(own_day)]
        meetings = {(day, start, end, room) for day in (*days, *[own_day] * bool(is_single))}
        # An exchange can give a week two such days, which only the row's `dates` tell apart.
        yield from (meetings & placed if weeks else ()) or meetings


def _expand_exact_weeks(hours, weeks, room):
    return {(*time, room) for time in _times_in_weeks(hours.title(), weeks or [""])}


def _times_in_weeks(hours, weeks):
    return {time for text in weeks for time in times_of(hours, text, WITHOUT_EXCHANGES)}


SAMPLED_LAWS = {
    "preview": preview_equals_outcome,
    "undo": undo_restores,
    "again": sending_again_changes_nothing,
    "export": own_export_changes_nothing,
    "last_list": last_list_decides,
    "outputs": outputs_agree,
}
