"""Find the classes that match a text, each with its next meetings."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date, timedelta
from functools import partial
from typing import Final, NamedTuple

from ops.services.calendars.class_bookings import (
    announced_denials,
    find_class_key,
    is_exam,
    make_up_numbers,
    open_announcements,
)
from ops.services.calendars.class_keys import PublishedClass, classes_of_booking
from ops.text.class_links import labelled_name
from ops.text.dates import date_in_words, meetings_in_words
from ops.text.meeting_notes import change_in_words
from ops.text.meeting_times import time_range_in_words
from ops.text.places import abbreviated_place
from ops.web.views.links import PROGRAM, SECTION, request_url, url_with_query
from ops.web.views.schedule_blocks import Audience
from ops.web.views.schedule_context import ScheduleContext
from ops.web.views.versioned_cache import VersionedCache
from ops.web.views.word_search import matches_all_words
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.name_matching import name_sort_key, search_key
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.section_titles import other_titles
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CLOSED, CONFIRMED, DENIED, HELD, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.former_meetings import CANCELLED
from projections.rooms.queries.meeting_status import meeting_statuses
from projections.rooms.queries.pending_decisions import open_denials_among
from projections.rooms.queries.years import is_year

CLASSES_MAX: Final = 30
MEETING_DAYS_MAX: Final = 3


class MeetingLine(NamedTuple):
    """When and where a class meets. `is_problem` marks a meeting that is cancelled, elsewhere or without a room."""

    when: str
    place: str
    is_problem: bool = False


class FoundClass(NamedTuple):
    """A booking or a section without a room. `url` is empty if the audience has no page for it.

    `has_phrase` is true if it contains the searched text as typed, and not only each of its words. `classes` are
    those that a student can add to a timetable, the one that the text matches first.
    """

    name: str
    title: str
    url: str
    lines: Sequence[MeetingLine]
    day: date | None = None
    has_phrase: bool = False
    classes: Sequence[PublishedClass] = ()
    is_exam: bool = False

    def is_in(self, timetable: Collection[str]) -> bool:
        """Return whether a student's timetable has it, under a key or a bare name."""
        return any(each.is_selected_by(address) for each in self.classes for address in timetable)


def find_classes(
    history: RequestHistory, context: ScheduleContext, text: str, cache: VersionedCache
) -> tuple[list[FoundClass], int]:
    """Return the best matches, those that meet soonest first and exams last, and the number of further ones."""
    wanted = search_key(text)
    audience = context.builder.audience

    def has_phrase(booking: Booking) -> bool:
        return any(wanted in search_key(name) for name in _searched_texts(booking, audience))

    def is_match(booking: Booking) -> bool:
        return has_phrase(booking) or matches_all_words(text, _searched_texts(booking, audience))

    def relevance(booking: Booking) -> tuple[object, ...]:
        return not search_key(booking.name).startswith(wanted), not has_phrase(booking), name_sort_key(booking.name)

    def rank(found: FoundClass) -> tuple[bool, bool, bool, float]:
        return found.is_exam, search_key(found.name) != wanted, not found.has_phrase, _days_until(found, context.today)

    bookings = []
    for term in _searched_terms(history, context):
        matches = list(filter(is_match, reversed(history.candidates_by_text(term, text))))
        visible = _visible_bookings(history, matches, audience)
        visible += [booking for booking in matches if _is_reported_as_cancelled(context, booking)]
        # A make-up class has only the name of its class, so a search for the title would miss it.
        numbers = make_up_numbers(history, visible) - {booking.number for booking in visible}
        make_ups = [history.booking_by_number(number) for number in sorted(numbers)]
        bookings += visible + _visible_bookings(history, make_ups, audience)
    exam_numbers = {booking.number for booking in bookings if is_exam(history, booking)}
    bookings.sort(key=lambda booking: (booking.number in exam_numbers, relevance(booking)))
    classes = []
    for booking in bookings[:CLASSES_MAX]:
        found = cache.get(("class", context.cache_key, booking.number), partial(_describe_class, context, booking))
        found = found._replace(has_phrase=has_phrase(booking), is_exam=booking.number in exam_numbers)
        # An exam comes with its class, and a dropped section may have the name of the one that a student wants.
        if not found.is_exam and booking.state != RELEASED:
            found = found._replace(classes=_classes_to_add(history, booking, text))
        # A booking whose meetings were all cancelled matters only while people may still go to one.
        if not booking.is_restorable or (found.day is not None and found.day >= context.today):
            classes.append(found)
    classes.sort(key=rank)
    return classes, max(len(bookings) - CLASSES_MAX, 0)


def _classes_to_add(history: RequestHistory, booking: Booking, text: str) -> list[PublishedClass]:
    """Put the cross-listed section that was searched first: the student's lab may have only its name."""

    def rank(section: PublishedClass) -> tuple[bool, bool]:
        has_name = search_key(text) in search_key(section.name)
        return not has_name, not matches_all_words(text, (section.name, section.title))

    return sorted(classes_of_booking(history, booking), key=rank)


def _days_until(found: FoundClass, today: date) -> float:
    """Rank a class by its next meeting. One without a date comes first, and one that is over last."""
    if found.day is None:
        return 0
    return (found.day - today).days if found.day >= today else float("inf")


def _searched_terms(history: RequestHistory, context: ScheduleContext) -> list[str]:
    """Return the page's term, and the other open ones that are running or have yet to begin."""
    terms = [context.term]
    for name, term in history.terms.items():
        calendar = term.calendar_at(history.seq)
        is_current = term.closed_seq is None and calendar is not None and calendar.last >= context.today
        if is_current and name not in (*terms, *context.terms.hidden) and context.calendar is not None:
            terms.append(name)
    return terms


def _searched_texts(booking: Booking, audience: Audience) -> Iterator[str]:
    requirements = booking.requirements
    yield from (booking.name, requirements.title, *other_titles(requirements).values())
    if not booking.owner:  # the program of requesters' bookings is no name
        yield from (*booking.registered_names, *requirements.further_names)
    if not audience.is_public:
        yield from (text for _, text in audience.reader.details_of(booking))


def _visible_bookings(history: RequestHistory, bookings: list[Booking], audience: Audience) -> list[Booking]:
    """Drop the denials that need no room any more, and the proposals and denials that the audience may not see."""
    denials = [booking for booking in bookings if booking.state == DENIED]
    if audience.is_public:
        visible_denials = open_announcements(history, denials)
    else:
        visible_denials = {history.booking(row).number for row in open_denials_among(history, denials)}
    visible = []
    for booking in bookings:
        if booking.state == HELD:
            is_visible = not audience.is_public or _is_own(booking, audience)
        else:
            is_visible = booking.state in (CONFIRMED, CLOSED) or booking.number in visible_denials
        if is_visible:
            visible.append(booking)
    return visible


def _is_reported_as_cancelled(context: ScheduleContext, booking: Booking) -> bool:
    """Return whether a booking was released, and the week still marks its next meeting as cancelled."""
    # Visitors no longer see the title of a request that was released.
    if booking.state != RELEASED or booking.owner:
        return False
    day = min((day for day in _meeting_days(booking, booking.hours) if day >= context.today), default=None)
    parts = [] if day is None else context.schedule.meetings_of_requests([booking.number], day)
    return any(part.change is not None and part.change.kind == CANCELLED for part in parts)


def _is_own(booking: Booking, audience: Audience) -> bool:
    return bool(audience.owner) and booking.owner == audience.owner


def _describe_class(context: ScheduleContext, booking: Booking) -> FoundClass:
    translate = context.builder.translate
    times = booking.dated_times(Times.of(booking.hours))
    has_dates = booking.calendar is not None and bool(booking.hours)
    lines_by_day = _next_meetings(context, booking) if has_dates else {}
    day = min(lines_by_day, default=None)
    lines = [line for day_lines in lines_by_day.values() for line in day_lines]
    if not lines:
        rooms = [booking.term.catalog.rooms[placement.room] for placement in booking.placements]
        place = abbreviated_place(dict.fromkeys(rooms)) or translate("search.no_room")
        lines = [MeetingLine(meetings_in_words(times, translate) or translate("week.all_day"), place, not rooms)]
    titles = dict.fromkeys((booking.requirements.title, *other_titles(booking.requirements).values()))
    title = " / ".join(each for each in titles if each not in ("", booking.name))
    if booking.term.name != context.term and not is_year(context.terms.history, booking.term.name):
        title = " · ".join(filter(None, (title, booking.term.name)))
    name = labelled_name(booking.full_name, booking.requirements, translate)
    return FoundClass(name, title, _class_url(context, booking), lines, day)


def _next_meetings(context: ScheduleContext, booking: Booking) -> dict[date, list[MeetingLine]]:
    """Describe a booking's next few days from today on, or else its last day.

    If their meetings were all cancelled or moved, add the next day on which one takes place.
    """
    # Only the hours of earlier versions have the meetings that were cancelled or moved.
    all_hours = {booking.at(seq).hours for seq in (booking.number, *booking.revision_seqs)}
    replaced_denials = _replaced_denials(booking)
    all_hours.update(denial.at(denial.number).hours for denial in replaced_denials)
    announced = announced_denials(context.terms.history, replaced_denials)
    denials = {denial.number: announced.get(denial.number, NEVER) for denial in replaced_denials}
    if booking.state == DENIED:
        denials[booking.number] = Times.of(booking.hours)
    days = sorted({day for hours in all_hours for day in _meeting_days(booking, hours)})
    current_days = _meeting_days(booking, booking.hours)
    next_day = min((day for day in current_days if day >= context.today), default=None)
    lines_by_day: dict[date, list[MeetingLine]] = {}
    for day in days:
        is_wanted = day == next_day or (day >= context.today and len(lines_by_day) < MEETING_DAYS_MAX)
        if is_wanted and (lines := list(_describe_day(context, booking, denials, day))):
            lines_by_day[day] = lines
    if not lines_by_day and days:
        last_day = max(current_days or days)
        return {last_day: list(_describe_day(context, booking, denials, last_day))}
    return lines_by_day


def _replaced_denials(booking: Booking) -> list[Booking]:
    """Return a class's earlier requests without a room. They record the meetings that were cancelled meanwhile."""
    denials: dict[int, Booking] = {}
    waiting = booking.replaced_bookings
    while waiting:
        former = waiting.pop()
        if former.state == DENIED and former.number not in denials:
            denials[former.number] = former
            waiting += former.replaced_bookings
    return list(denials.values())


def _meeting_days(booking: Booking, hours: Hours) -> set[date]:
    return {meeting.day for meeting in DatedTimes(Times.of(hours), hours, booking.calendar).occurrences()}


def _describe_day(
    context: ScheduleContext, booking: Booking, denials: Mapping[int, Times], day: date
) -> Iterator[MeetingLine]:
    translate = context.builder.translate
    relative_days = {context.today: "search.today", context.today + timedelta(1): "search.tomorrow"}
    day_text = translate(relative_days[day]) if day in relative_days else date_in_words(day, translate, weekday=True)
    # A booking that it replaced has the room in which readers saw the meeting before.
    numbers = [booking.number, *(former.number for former in booking.replaced_bookings if former.confirmed_seq)]
    parts = context.schedule.meetings_of_requests(dict.fromkeys((*numbers, *denials)), day, denials)
    for status in meeting_statuses(parts):
        is_notice_of_denial = status.change is not None and status.meeting.request in denials
        if status.meeting.request != booking.number and not is_notice_of_denial:
            continue
        when = f"{day_text}, {time_range_in_words(status.meeting.start, status.meeting.end)}"
        place = abbreviated_place(status.rooms)
        if status.change is not None:
            yield MeetingLine(when, change_in_words(status, translate), is_problem=True)
        elif not place:
            yield MeetingLine(when, translate("search.no_room"), is_problem=True)
        elif booking.state == HELD:
            yield MeetingLine(when, translate("search.held", rooms=place))
        else:
            yield MeetingLine(when, translate("search.moved", rooms=place) if status.former_rooms else place)


def _class_url(context: ScheduleContext, booking: Booking) -> str:
    audience = context.builder.audience
    if not audience.is_public or _is_own(booking, audience):
        return request_url(booking.number)
    if booking.owner:
        return ""
    key = find_class_key(context.terms.history, booking)
    subject = {PROGRAM: booking.program} if key is None else {SECTION: key}
    term = context.term_parameter if booking.term.name == context.term else ""
    return url_with_query(audience.week_path, {"periodo": term, **subject})
