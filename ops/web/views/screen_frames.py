"""Arrange the public timetable's blocks into a corridor screen's content at one moment."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import date, datetime
from typing import Final, NamedTuple

from starlette.exceptions import HTTPException

from ops.config import time_zone
from ops.services.timetable import UnknownName, resolve_room
from ops.text.breaks import day_note_sentence
from ops.text.translations import Translations
from ops.web.views.building_rooms import find_building_rooms
from ops.web.views.links import ROOM
from ops.web.views.now_and_next import coming_days, now_and_next
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Block, BlockBuilder
from ops.web.views.visible_terms import VisibleTerms
from projections.rooms.domain.catalog import Room
from projections.rooms.queries.timetable import DAY_MINUTES

_NOTICE_KINDS: Final = ("changed", "closed", "unavailable")


class ScreenSubject(NamedTuple):
    """The building or room that a screen shows, under its current name."""

    name: str
    rooms: tuple[Room, ...]
    is_room: bool


class ScreenEntry(NamedTuple):
    start: datetime
    end: datetime
    block: Block

    @property
    def is_meeting(self) -> bool:
        """False for a notice, such as a closure or a class that was cancelled or has moved away."""
        return self.block.kind not in _NOTICE_KINDS


class ScreenRow(NamedTuple):
    """The rest of a room's day. Only the last entry of `next` can be on a later date."""

    room: Room
    now: Sequence[ScreenEntry]
    next: Sequence[ScreenEntry]
    later: Sequence[ScreenEntry]


class ScreenFrame(NamedTuple):
    """`notes` describe the day. `idle_rooms` have no row, because they have nothing to show."""

    moment: datetime
    day_end: datetime
    notes: Sequence[str]
    rows: Sequence[ScreenRow]
    idle_rooms: Sequence[str]


class ScreenFrameBuilder:
    """Build the frames of one response."""

    def __init__(self, terms: VisibleTerms, map_builder: RoomMapBuilder, translate: Translations) -> None:
        self._terms = terms
        self._map_builder = map_builder
        self._translate = translate
        self._terms_by_day: dict[date, list[str]] = {}
        self._entries_by_room_and_day: dict[tuple[str, date], list[ScreenEntry]] = {}

    def find_subject(self, kind: str, name: str) -> ScreenSubject:
        """Return the building or room with a current or former name. Raises a 404."""
        today = self._terms.now.date()
        coming_terms = [term for day in coming_days(today) for term in self._terms_on(day)]
        if subject := self._find_subject_in(coming_terms, kind, name):
            return subject
        # A summer term may list only a few rooms. The screens of the others are then empty, but not in error.
        for term in self._map_builder.terms_for_page(today):
            if term not in self._terms.hidden and (subject := self._find_subject_in([term], kind, name)):
                return subject
        raise HTTPException(404, self._translate("screen.unknown", name=name))

    def build_frame(self, subject: ScreenSubject, moment: datetime) -> ScreenFrame:
        today = moment.date()
        rows = [self._build_row(room, moment) for room in subject.rooms]
        _, day_end = time_zone.local_interval(today, 0, DAY_MINUTES)
        return ScreenFrame(
            moment=moment,
            day_end=day_end,
            notes=self._day_notes(subject, today),
            rows=[row for row in rows if row.now or row.next],
            idle_rooms=[row.room.id for row in rows if not row.now and not row.next],
        )

    def _find_subject_in(self, terms: Sequence[str], kind: str, name: str) -> ScreenSubject | None:
        if kind != ROOM:
            building, rooms = find_building_rooms(
                self._terms.history, self._map_builder, name, terms, self._terms.hidden
            )
            return ScreenSubject(building, tuple(rooms), is_room=False) if rooms else None
        for term in dict.fromkeys(terms):
            if room := self._find_room(term, name):
                return ScreenSubject(room.id, (room,), is_room=True)
        return None

    def _terms_on(self, day: date) -> list[str]:
        """Return the visible terms and years that contain a date, or else the term that the timetable shows."""
        if day not in self._terms_by_day:
            names = self._map_builder.terms_for_date(day, with_years=True)
            visible_names = [name for name in names if name not in self._terms.hidden]
            self._terms_by_day[day] = visible_names or [self._terms.implied_by(day)]
        return self._terms_by_day[day]

    def _find_room(self, term: str, name: str) -> Room | None:
        with suppress(UnknownName):
            return resolve_room(self._terms.history, term, self._map_builder.catalog(term).current_rooms, name)
        return None

    def _build_row(self, room: Room, moment: datetime) -> ScreenRow:
        entries = self._entries_on(room, moment.date())
        in_progress, _ = now_and_next(entries, moment)
        _, next_meeting = now_and_next(self._coming_meetings(room, moment.date()), moment)
        upcoming = [entry for entry in entries if entry.start > moment]
        earlier_notices = [entry for entry in upcoming if next_meeting is None or entry.start < next_meeting.start]
        # People are about to come for a class that was cancelled or moved, so its notice is next as well. A closed
        # room has a whole day of notices, which would crowd out the other rooms.
        shown_next = earlier_notices[:1]
        if next_meeting is not None and len(earlier_notices) <= 1:
            shown_next.append(next_meeting)
        return ScreenRow(room, in_progress, shown_next, later=[entry for entry in upcoming if entry not in shown_next])

    def _coming_meetings(self, room: Room, today: date) -> Iterator[ScreenEntry]:
        for day in coming_days(today):
            yield from (entry for entry in self._entries_on(room, day) if entry.is_meeting)

    def _entries_on(self, room: Room, day: date) -> list[ScreenEntry]:
        if (room.id, day) not in self._entries_by_room_and_day:
            self._entries_by_room_and_day[room.id, day] = [
                ScreenEntry(*time_zone.local_interval(day, block.start, block.end), block)
                for block in self._blocks_on(room, day)
            ]
        return self._entries_by_room_and_day[room.id, day]

    def _blocks_on(self, room: Room, day: date) -> list[Block]:
        # Any term that lists the room will do, because its schedule includes the terms that overlap it.
        for term in self._terms_on(day):
            if listed_room := self._find_room(term, room.id):
                builder = self._terms.builder(term)
                room_day = builder.schedule.room_day(listed_room, day)
                return builder.build_room_day_blocks(listed_room, day, room_day, hours=range(24))
        return []

    def _day_notes(self, subject: ScreenSubject, day: date) -> list[str]:
        builders = [self._terms.builder(term) for term in self._terms_on(day)]
        in_session = [builder for builder in builders if builder.schedule.covers(day) and not builder.is_year]
        if not in_session:
            return [self._translate("between_terms.label")]
        notes_by_term = {
            builder.schedule.term: day_note_sentence(builder.schedule.calendar, day, self._translate)
            for builder in in_session
            if self._lists_subject(builder, subject)
        }
        notes = set(notes_by_term.values())
        if len(notes) == 1:
            return [note for note in notes if note]
        # The classes of an overlapping term may meet during another term's break.
        return [
            self._translate("screen.term_note", term=term, note=note) for term, note in notes_by_term.items() if note
        ]

    def _lists_subject(self, builder: BlockBuilder, subject: ScreenSubject) -> bool:
        return any(self._find_room(builder.schedule.term, room.id) for room in subject.rooms)
