"""The law `exchange`: an exchange changes only the weekly meetings of its two dates, and can be taken back."""

from projections.rooms.domain.meeting_times import is_weekly
from tests.laws.campus import TERM, Campus, run_command
from tests.laws.course_list import times_of_row
from tests.laws.laws import Violation
from tests.laws.timetable import differences, read_timetable


def exchange_moves_only_weekly_meetings(change):
    if change.kind != "exchange_days":
        return
    old, new = change.calendar_before, change.story.calendar
    if not change.events:
        yield from _needless_refusal(change, old)
        return
    days = {day for pair in old.exchanges.items() ^ new.exchanges.items() for day in pair}
    days |= old.holidays ^ new.holidays
    for meeting in sorted(set(change.before) ^ set(change.after)):
        if meeting.day not in days:
            yield Violation(f"{meeting} has changed, although the exchange does not name its date", meeting.section)
        elif (str(meeting.day), meeting.start, meeting.end) in _requirements_of(change, meeting).dates:
            yield Violation(f"{meeting} has changed, although it was booked by its date", meeting.section)
    yield from _classes_that_left_their_rows(change, days)
    yield from _reversal(change, old)


def _requirements_of(change, meeting):
    return change.story.campus.history.booking_by_number(meeting.number).requirements


def _classes_that_left_their_rows(change, days):
    """A class that met as its rows state still does. Its dates in holidays are left to the next list."""
    story = change.story

    def is_as_listed(section, timetable):
        holidays = Campus.current.calendar.holidays
        wanted = {time for row in story.rows[section] for time in times_of_row(row)}
        booked = {each.time for each in timetable if each.section == section}
        return not any(day > story.today and day not in holidays for day, _, _ in wanted ^ booked)

    change.campus_before()
    sections = [section for section in story.rows if is_as_listed(section, change.before)]
    story.campus.connect()
    for section in sections:
        is_untouched = not story.edits.in_force({section}, story.today) and not story.pending[section]
        meetings = change.coming(change.before, section)
        # Single dates that continue a range are booked as a part of its series, and follow their weekday's classes.
        single_dates = {
            text for row in story.rows[section] for text in row.get("Dates", "").split() if ".." not in text
        }
        has_joined_series = single_dates and any(is_weekly(_requirements_of(change, each).times) for each in meetings)
        if is_untouched and meetings and not has_joined_series and not is_as_listed(section, change.after):
            yield Violation(f"{section} no longer meets as its rows state on {sorted(map(str, days))}", section)


def _reversal(change, old):
    campus = change.story.campus.copy().connect()
    outcome = run_command(*campus.dates_command(old.holidays, old.exchanges))
    if outcome.status:
        # After later changes, an exchange that was removed may no longer fit.
        if old.exchanges.items() <= change.story.calendar.exchanges.items():
            yield Violation(f"the new exchange cannot be removed: {outcome.stdout}{outcome.stderr}")
        return
    for difference in differences(change.before, read_timetable(campus.history)):
        yield Violation(f"after the exchange is taken back, {difference}", difference.section, difference)


def _needless_refusal(change, old):
    """Nothing can prevent an exchange of two unused, coming dates if all classes meet in every week."""
    story, step = change.story, change.step
    days = {step["day"], step["target"]} - {""}
    is_new = len(days) == 2 and days.isdisjoint(map(str, (*old.holidays, *old.exchanged_days)))
    history = story.campus.history
    is_corrected = not {"Corrected", "Released"}.isdisjoint(story.campus.event_types_after(0))
    bookings = history.bookings(TERM)
    are_weekly = not any(each.requirements.schedule or each.requirements.weeks for each in bookings)
    if is_new and min(days) > str(story.today) and are_weekly and not is_corrected:
        yield Violation(f"the exchange is refused without a cause: {change.outcome.stderr}")
