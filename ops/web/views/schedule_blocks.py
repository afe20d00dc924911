"""Turn meetings, closures and free time into the blocks that the day grid and the dated week draw.

Templates get only blocks, so the `Audience` decides here what a page can reveal.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from itertools import pairwise
from typing import Final, NamedTuple

from es.text_cache import text_cache
from ops.text.class_links import labelled_name
from ops.text.meeting_notes import change_in_words
from ops.text.meeting_times import time_range_in_words, weeks_in_words
from ops.text.places import place_in_words, split_place
from ops.text.reasons import translated_reason
from ops.text.translations import Translations
from ops.web.views.booking_limits import BookingLimits
from ops.web.views.links import PROGRAM, ROOM, booking_url, meeting_url, request_url, url_with_query
from ops.web.views.word_search import matches_all_words
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import SLOT_MINUTES
from projections.rooms.domain.name_matching import search_key
from projections.rooms.domain.real_week import weekday_code
from projections.rooms.domain.requirements import EXAM, MAKE_UP
from projections.rooms.domain.section_titles import further_sections_with_titles
from projections.rooms.domain.term_rules import FACULTY_ROLE
from projections.rooms.history.columns import RELEASED
from projections.rooms.queries.dated_schedule import DatedSchedule, RoomDay, ScheduledClosure, ScheduledMeeting
from projections.rooms.queries.former_meetings import MOVED
from projections.rooms.queries.meeting_status import MeetingStatus, meeting_statuses
from projections.rooms.queries.timetable import DAY_MINUTES
from projections.rooms.queries.visibility import Reader

BOOKING_MINUTES: Final = 60
"""The duration that a free slot proposes."""

SLOT_MINUTES_MIN: Final = 30
"""Shorter free times, such as the breaks between classes, get no link."""

SYMBOLS: Final = {"single": "◆", "problem": "⚠", "held": "◔"}
"""The marks that distinguish kinds of blocks without relying on color."""

_search_key: Final = text_cache(search_key)  # faculties and titles repeat


class Audience(NamedTuple):
    """Who views a schedule, where its links lead, and the template that its pages extend.

    A public audience sees names, titles, times and rooms. It gets no other detail, no enrollment, faculty or
    reason, only the time of a pending proposal, and no link except to the day and week views. A requester is a public
    audience with an `owner`, who also sees their own requests.
    """

    day_path: str
    week_path: str
    reader: Reader
    layout: str = "base.html"
    may_book: bool = False
    static_path: str = "/static"
    role: str = FACULTY_ROLE

    @property
    def is_public(self) -> bool:
        return not self.reader.is_staff

    @property
    def is_visitor(self) -> bool:
        return self.is_public and not self.owner

    @property
    def owner(self) -> str:
        return self.reader.account if self.is_public else ""

    def owns(self, meeting: ScheduledMeeting) -> bool:
        return bool(self.owner) and meeting.owner == self.owner


class RoomLink(NamedTuple):
    """A link to a room's week, and the text that follows it in a list of rooms."""

    room: str
    url: str
    following_text: str


class Block(NamedTuple):
    """A range of time in a schedule, in minutes since midnight.

    kind        `weekly`, `single`, `held`, `problem`, `changed` (no longer here), `closed`, `free`, `wanted` or
                `unavailable` (under the term's rules, or held for a request that the reader may not see)
    note        what a viewer must not miss: a problem, or where the meeting went
    short_note  a shorter note, for narrow blocks
    details     further lines, as far as they fit
    lane        the block's column among `lanes` overlapping ones
    rooms       where a class meets, in the week of a course, section or instructor
    room_links  `rooms` with a link to each, if there are several. The block itself is then no link
    """

    kind: str
    start: int
    end: int
    times: str
    label: str = ""
    url: str = ""
    note: str = ""
    short_note: str = ""
    details: Sequence[str] = ()
    lane: int = 0
    lanes: int = 1
    is_match: bool = False
    room_count: int = 1
    rooms: str = ""
    room_links: tuple[RoomLink, ...] = ()

    @property
    def css_classes(self) -> str:
        """The CSS classes that style and place the block."""
        position = position_css_classes(self.start, self.end)
        if self.kind == "free":
            return f"slot gap {position}" if self.label else f"slot {position}"
        if self.kind == "unavailable":
            return f"unavailable-time {position}"
        lane = f" lane-{self.lane} lanes-{self.lanes}" if self.lanes > 1 else ""
        return f"entry is-{self.kind} {position}{lane}{' is-match' if self.is_match else ''}"

    @property
    def is_class_time(self) -> bool:
        """Whether students must be there. A booking for the whole day has no such time, and would hide every class."""
        return self.kind in ("weekly", "single", "problem") and self.end - self.start < DAY_MINUTES

    @property
    def summary_text(self) -> str:
        return ", ".join(filter(None, (self.label, self.times, self.note, *self.details)))


def position_css_classes(start: int, end: int) -> str:
    """Return the CSS classes for a range of minutes. The content security policy forbids inline styles."""
    return f"sh{start // 60} sm{start % 60} eh{end // 60} em{end % 60}"


@dataclass(frozen=True, slots=True)
class BlockBuilder:
    """Build the blocks of one page.

    `attendee_count` and `features` are passed on to the booking form. Meetings that contain the text `search_text` are
    marked. `links_name_dates` is false if the reader chose no term or date, so that a saved link stays current.
    """

    schedule: DatedSchedule
    audience: Audience
    translate: Translations
    now: datetime
    is_open: bool
    limits: BookingLimits
    attendee_count: int = 0
    features: str = ""
    search_text: str = ""
    is_year: bool = False
    links_name_dates: bool = True

    def find_room(self, room_id: str) -> Room | None:
        return next((room for room in self.schedule.catalog.current_rooms if room.id == room_id), None)

    def visible_meetings(self, meetings: Iterable[ScheduledMeeting]) -> list[ScheduledMeeting]:
        return [meeting for meeting in meetings if not self._is_hidden(meeting)]

    def _is_hidden(self, meeting: ScheduledMeeting) -> bool:
        return meeting.is_held and self.audience.is_public and not self.audience.owns(meeting)

    def _is_title_withdrawn(self, meeting: ScheduledMeeting) -> bool:
        """A requester who releases a booking takes its title off the rooms' public pages."""
        if meeting.change is None or not meeting.owner or not self.audience.is_public or self.audience.owns(meeting):
            return False
        return self.schedule.booking_of(meeting).state == RELEASED

    def matches_search(self, meeting: ScheduledMeeting) -> bool:
        """Return whether the searched text occurs in what the audience may know about a meeting."""
        if self._is_title_withdrawn(meeting):
            return False
        requirements = meeting.requirements
        texts = [meeting.name, *further_sections_with_titles(requirements), requirements.title]
        if matches_all_words(self.search_text, texts):
            return True
        if not self.audience.is_public:
            details = self.audience.reader.details_of(self.schedule.booking_of(meeting))
            texts += [meeting.faculty, *(text for _, text in details)]
        return _search_key(self.search_text) in " ".join(map(_search_key, texts))

    def build_room_day_blocks(
        self, room: Room, day: date, room_day: RoomDay, hours: range, wanted: tuple[int, int] | None = None
    ) -> list[Block]:
        """Return a room's day in order of time. `wanted` is a free interval that gets a slot of its own."""
        meetings = self.visible_meetings(room_day.meetings)
        blocks = []
        for meeting in meetings:
            block = self.build_meeting_block(meeting, room, _conflicting_meeting_names(meeting, meetings))
            if self._is_title_withdrawn(meeting):
                block = block._replace(label=self.translate("schedule.booking"), details=())
            blocks.append(block)
        blocks += [self._closure_block(closure, room) for closure in room_day.closures]
        blocks += map(self._unnamed_request_block, filter(self._is_hidden, room_day.meetings))
        unbookable_times = sorted(self.limits.unbookable_times(room, day))
        busy_times = sorted([*room_day.busy_times(), *unbookable_times])
        if wanted is not None and self.can_book(day) and is_free_during(busy_times, *wanted):
            label = self.translate("schedule.ask" if self.audience.owner else "schedule.book")
            blocks.append(
                Block("wanted", *wanted, time_range_in_words(*wanted), label, self.booking_form_url(room, day, *wanted))
            )
            busy_times = sorted([*busy_times, wanted])
        if self.can_book(day):
            for start, end in _free_intervals(busy_times, hours):
                blocks += self._free_slot_blocks(room, day, start, end)
            bookable_times = list(_free_intervals(unbookable_times, hours))
            for start, end in _free_intervals(bookable_times, hours):
                blocks.append(Block("unavailable", start, end, time_range_in_words(start, end)))
        return sorted(blocks, key=lambda block: (block.start, block.kind == "free"))

    def build_course_day_blocks(self, meetings: Iterable[ScheduledMeeting]) -> list[Block]:
        """Return one day of a course or instructor, with one block for each meeting, however many rooms it has."""
        return [self._build_block_for_all_rooms(status) for status in meeting_statuses(self.visible_meetings(meetings))]

    def _build_block_for_all_rooms(self, status: MeetingStatus) -> Block:
        blocks = [self.build_meeting_block(part, row_room=part.room) for part in status.parts]
        # A problem in any of the rooms must stay visible.
        block = next((block for block in blocks if block.note), blocks[0])
        if class_name := self._class_of_make_up(status.meeting):
            block = block._replace(details=[class_name, *block.details])
        place = place_in_words(status.rooms)
        if status.change is not None:
            note = self._change_in_words(status)
            return block._replace(note=note, details=[place, *block.details] if place else block.details)
        block = block._replace(room_count=len(status.parts), rooms=place)
        if not place:
            return block
        if self.audience.is_public and not self._is_own(status.meeting):
            block = self._link_to_rooms(block, status)
        if status.new_rooms:
            new_place = place_in_words(status.new_rooms)
            former_place = place_in_words(status.former_rooms)
            move = self.translate("placements.moved", to=new_place, room=former_place)
            block = block._replace(note=f"{move}. {block.note}" if block.note else move)
            if len(status.new_rooms) == len(status.rooms) and not block.room_links:  # the note already names them all
                return block
        return block._replace(details=[place, *block.details])

    def _class_of_make_up(self, meeting: ScheduledMeeting) -> str:
        """Return the name of a make-up's class, unless the title that its lecturer chose already has it."""
        class_booking = self.schedule.class_booking_of(meeting) if meeting.owner else None
        return "" if class_booking is None or class_booking.name in meeting.name else class_booking.full_name

    def _link_to_rooms(self, block: Block, status: MeetingStatus) -> Block:
        day = status.meeting.day
        links = [RoomLink(room, self._week_url(ROOM, room, day), text) for room, text in split_place(status.rooms)]
        if len(links) == 1:
            return block._replace(url=links[0].url)
        return block._replace(url="", room_links=tuple(links))

    def build_meeting_block(
        self, meeting: ScheduledMeeting, row_room: Room | None = None, rivals: Sequence[str] = ()
    ) -> Block:
        """Describe a meeting. Its room is named unless that is `row_room`, under which it is listed."""
        requirements, translate = meeting.requirements, self.translate
        label, title = meeting.name, "" if requirements.title == meeting.program else requirements.title
        if requirements.class_event == EXAM:
            label = labelled_name(label, requirements, translate)
        elif meeting.is_single_date and title and not requirements.class_event:
            label, title = title, label
        details = [meeting.room.id if meeting.room and meeting.room != row_room else "", title]
        details += further_sections_with_titles(requirements)
        if self.schedule.calendar is None and (weeks := requirements.weeks):
            details.insert(0, translate("week.some", count=weeks.bit_count(), weeks=weeks_in_words(weeks)))
        if not self.audience.is_public:
            details.append(dict(requirements.details).get("instructor", ""))
            if seats := requirements.seats_on(meeting.day):
                details.append(translate("schedule.people", count=seats))
        kind, note = self._block_kind_and_note(meeting, rivals)
        return Block(
            kind=kind,
            start=meeting.start,
            end=meeting.end,
            times=self._format_time_range(meeting.start, meeting.end),
            label=label,
            url=self._meeting_url(meeting),
            note=note,
            short_note=self._describe_destination(meeting),
            details=[detail for detail in details if detail],
            is_match=bool(self.search_text) and self.matches_search(meeting),
        )

    def can_book(self, day: date) -> bool:
        is_past = self.schedule.calendar is not None and day < self.now.date()
        may_book = self.audience.may_book and self.limits.is_open_on(day)
        return self.is_open and may_book and self.schedule.covers(day) and not is_past

    def booking_form_url(self, room: Room, day: date, start: int, end: int) -> str:
        term = "" if self.is_year else self.schedule.term  # the form finds a year by the date
        return booking_url(
            term=term, room=room.id, day=day, start=start, end=end, people=self.attendee_count, features=self.features
        )

    def _block_kind_and_note(self, meeting: ScheduledMeeting, rivals: Sequence[str]) -> tuple[str, str]:
        """Return the kind and the note of a meeting's block."""
        translate = self.translate
        if meeting.change is not None:
            return "changed", self._change_in_words(MeetingStatus([meeting]))
        if meeting.room is None:
            return "problem", translate("schedule.no_room")
        if meeting.is_held:
            return "held", translate("schedule.requested" if meeting.owner else "schedule.held")
        if not self.audience.is_public and self.schedule.calendar is not None and rivals:
            return "problem", translate("schedule.conflict", names=", ".join(rivals))
        if not self.audience.is_public and meeting.is_over_capacity:
            people = meeting.requirements.seats_on(meeting.day)
            return "problem", translate("schedule.over_capacity", people=people, seats=meeting.room.seats)
        if meeting.requirements.class_event == MAKE_UP:
            return "weekly", translate("schedule.make_up")
        is_make_up = meeting.requirements.class_booking and (meeting.owner or meeting.requirements.replaced_meeting)
        return "single" if meeting.is_single_date else "weekly", translate("schedule.make_up") if is_make_up else ""

    def _change_in_words(self, status: MeetingStatus) -> str:
        has_lost_room = status.change is not None and status.change.kind == MOVED and not status.change.rooms
        note = change_in_words(status, self.translate)
        return f"{SYMBOLS['problem']} {note}" if has_lost_room else note

    def _describe_destination(self, meeting: ScheduledMeeting) -> str:
        """Say in a few characters where a meeting went: its new room, time, or date and time."""
        change = meeting.change
        if change is None or change.to is None:
            return ""
        if change.kind == MOVED:
            return ", ".join(room.id for room in change.rooms)
        day, start, _ = change.to
        time = f"{start // 60}:{start % 60:02}"
        if day == meeting.day:
            return time
        return f"{self.translate.table('short_days')[weekday_code(day)]} {day.day}, {time}"

    def _is_own(self, meeting: ScheduledMeeting) -> bool:
        return self.audience.owns(meeting) or self.audience.owner in meeting.requirements.instructors

    def _week_url(self, kind: str, name: str, day: date) -> str:
        return url_with_query(self.audience.week_path, {kind: name, "fecha": str(day) if self.links_name_dates else ""})

    def _meeting_url(self, meeting: ScheduledMeeting) -> str:
        if self.audience.owner in meeting.requirements.instructors:
            return meeting_url(meeting.request, meeting.day, meeting.start)
        if self.audience.is_public and meeting.owner:  # it belongs to no course that has a week of its own
            return request_url(meeting.request) if self.audience.owns(meeting) else ""
        if self.audience.is_public:
            return self._week_url(PROGRAM, meeting.program, meeting.day)
        room, change = meeting.room.id if meeting.room else "", meeting.change
        if change is not None and change.to is not None:
            new_room = change.rooms[0].id if change.rooms else ""
            return meeting_url(change.request, change.to.day, change.to.start, new_room)
        if meeting.is_held or self.schedule.calendar is None:
            return url_with_query(f"/solicitudes/{meeting.request}", {"aula": room})
        return meeting_url(meeting.request, meeting.day, meeting.start, room)

    def _unnamed_request_block(self, meeting: ScheduledMeeting) -> Block:
        times = self._format_time_range(meeting.start, meeting.end)
        if self.audience.is_visitor:
            return Block("unavailable", meeting.start, meeting.end, times)
        return Block("held", meeting.start, meeting.end, times, self.translate("schedule.requested"))

    def _closure_block(self, part: ScheduledClosure, room: Room) -> Block:
        closure, url = part.closure, ""
        details = [] if closure.room == room.id else [closure.room]
        if not self.audience.is_public:
            details.append(translated_reason(closure.reason, self.translate))
            url = url_with_query("/aulas", {"periodo": part.term, "aula": closure.room})
        times = self._format_time_range(part.start, part.end)
        return Block("closed", part.start, part.end, times, self.translate("placements.closed"), url, details=details)

    def _free_slot_blocks(self, room: Room, day: date, start: int, end: int) -> Iterator[Block]:
        """Divide a free time at the full hours. The first slot's label describes all of it, for the list layout."""
        cuts = [start, *range(start // 60 * 60 + 60, end, 60), end]
        slots = [slot for slot in pairwise(cuts) if slot[1] - slot[0] >= SLOT_MINUTES_MIN] or [(start, end)]
        if self.schedule.calendar is not None and day == self.now.date():
            slots = [slot for slot in slots if slot[1] > 60 * self.now.hour + self.now.minute]
        for number, (first, last) in enumerate(slots):
            until = min(first + BOOKING_MINUTES, end)
            label = ""
            if number == 0:
                # Today, a free time that began in an earlier hour is described from the current one.
                since = start if first - start < SLOT_MINUTES_MIN else first
                label = self.translate("schedule.free", times=time_range_in_words(since, end))
            url = self.booking_form_url(room, day, first, until)
            yield Block("free", first, last, time_range_in_words(first, until), label, url)

    def _format_time_range(self, start: int, end: int) -> str:
        return self.translate("schedule.all_day") if end - start == DAY_MINUTES else time_range_in_words(start, end)


def displayed_hour_range(first: int, last: int, times: Iterable[tuple[int, int]]) -> range:
    """Return the whole hours that cover the minutes from `first` to `last`, and all `times` except whole days."""
    for start, end in times:
        if end - start < DAY_MINUTES:
            first = min(first, start)
            last = max(last, end)
    return range(first // 60, -(-last // 60))


def current_time_css_classes(now: datetime, day: date, hours: range) -> str:
    """Return the CSS classes that place the line for the current time, or "" if the schedule does not include it."""
    minutes = 60 * now.hour + now.minute // SLOT_MINUTES * SLOT_MINUTES
    return position_css_classes(minutes, minutes) if day == now.date() and now.hour in hours else ""


def is_free_during(busy_times: Iterable[tuple[int, int]], first: int, last: int) -> bool:
    return not any(start < last and first < end for start, end in busy_times)


def _free_intervals(busy_times: Sequence[tuple[int, int]], hours: range) -> Iterator[tuple[int, int]]:
    minute, last = 60 * hours.start, 60 * hours.stop
    for start, end in (*busy_times, (last, last)):
        if min(start, last) - minute >= SLOT_MINUTES_MIN:
            yield minute, min(start, last)
        minute = max(minute, end)


def _conflicting_meeting_names(meeting: ScheduledMeeting, meetings: Sequence[ScheduledMeeting]) -> list[str]:
    """Return the names of the other meetings that have the same room at the same time."""
    return [
        other.name
        for other in meetings
        if other.start < meeting.end
        and meeting.start < other.end
        and other.request != meeting.request
        and other.change is None
        and _single_room_ids(other) & _single_room_ids(meeting)
    ]


def _single_room_ids(meeting: ScheduledMeeting) -> set[str]:
    return set(meeting.room.parts or (meeting.room.id,)) if meeting.room else set()
