"""Find free rooms in a plain timetable, without the product's search."""

from datetime import date

from projections.rooms.queries.placements import PlacementQuery
from tests.laws.campus import SEATS, TERM

WITH_COMPUTERS = {"Medium", "Lab"}


def free_rooms(change, times, timetable, *, ignored=(), is_lab=False, needs=()):
    """Return the suitable rooms that are open at all `times`, and used by no section other than the `ignored` ones."""
    rooms = {room for room in SEATS if (room == "Lab") == is_lab and (room in WITH_COMPUTERS or not needs)}
    for meeting in timetable:
        if meeting.section not in ignored and any(meeting.overlaps(*time) for time in times):
            rooms -= set(meeting.rooms)
    days = {day for day, _, _ in times}
    for room, when, *_ in PlacementQuery(change.story.campus.history, TERM).closures(change.story.today):
        if any(when.times.overlaps(when.calendar.days(day, day)) for day in days):
            rooms.discard(room)
    return rooms


def can_be_seated(change, meetings):
    """Return whether a free room seats these meetings of one booking. A headcount may add up several rooms."""
    booking = change.story.campus.history.booking_by_number(meetings[0].number)
    others = [each for each in change.after if each.number != booking.number]
    # A section keeps one room for all its meetings.
    first_day = date.min if booking.number >= change.first_seq else change.story.today
    times = {each.time for each in change.after if each.number == booking.number and each.day >= first_day}
    rooms = free_rooms(change, times, others, is_lab=bool(booking.parameters.labs), needs=booking.requirements.needs)
    seats = [SEATS[room] for room in rooms]
    is_new_row = change.action.listed and booking.number >= change.first_seq
    may_spread = booking.headcount or (is_new_row and "--spread" in change.action.listed.options)
    return (sum(seats) if may_spread else max(seats, default=0)) >= max(each.size for each in meetings)
