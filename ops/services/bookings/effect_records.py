"""The effects of a change as JSON, in the same form for commands and the HTTP API."""

from collections.abc import Iterable
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from ops.text.amendments import summarize_meetings
from ops.text.dates import dates_in_words
from ops.text.series_exceptions import exceptions_in_words
from ops.text.translations import get_translations
from projections.rooms.domain.effects import BookingEffect, Meetings
from projections.rooms.domain.requirements import dated_span_text
from projections.rooms.domain.term_calendar import Occurrence

_MeetingList = Annotated[
    tuple[str, ...], Meta(description="Each meeting, such as `2026-10-14 08:00-10:00`, if the term has dates.")
]
PastMeetings = Annotated[tuple[str, ...], Meta(description="The meetings that change although they have ended.")]


class MovedMeetings(msgspec.Struct):
    """Meetings that leave `room` and get `to`. Either is null if a room is only gained or only lost."""

    room: str | None
    to: str | None
    dates: Annotated[str, Meta(description="The dates in words; empty for all of the section's meetings.")]
    meetings: _MeetingList


class ChangedMeetings(msgspec.Struct):
    """Meetings that are added or removed. `room` is null if they have none."""

    room: str | None
    dates: Annotated[str, Meta(description="The dates and times in words.")]
    meetings: _MeetingList


class SectionEffect(msgspec.Struct):
    """What a change does to one section. A meeting that gets another time is both removed and added."""

    faculty_id: int
    transaction_id: str
    name: str
    moves: list[MovedMeetings]
    unplaced: Annotated[bool, Meta(description="Whether some meetings lack a room afterwards.")]
    over_capacity: Annotated[list[str], Meta(description="The rooms that are too small afterwards.")]
    added: tuple[ChangedMeetings, ...]
    removed: tuple[ChangedMeetings, ...]
    exceptions: Annotated[
        tuple[str, ...], Meta(description="In words, what new hours did to cancelled and moved meetings.")
    ] = ()
    past_meetings: PastMeetings = ()


def effect_records(effects: Iterable[BookingEffect]) -> list[SectionEffect]:
    translate = get_translations("en")

    def changed_meeting_records(groups: Iterable[Meetings]) -> tuple[ChangedMeetings, ...]:
        return tuple(
            ChangedMeetings(room, summarize_meetings(dated_times, translate), meeting_texts(dated_times.occurrences()))
            for room, dated_times in groups
        )

    def moved_meeting_records(effect: BookingEffect) -> list[MovedMeetings]:
        return [
            MovedMeetings(
                room, destination, dates_in_words(dated_times, translate), meeting_texts(dated_times.occurrences())
            )
            for room, destination, dated_times in effect.room_changes
        ]

    return [
        SectionEffect(
            faculty_id=effect.faculty_id,
            transaction_id=effect.transaction_id,
            name=effect.name,
            moves=moved_meeting_records(effect),
            unplaced=effect.unplaced is not None,
            over_capacity=list(effect.over_capacity),
            added=changed_meeting_records(effect.added),
            removed=changed_meeting_records(effect.removed),
            exceptions=tuple(exceptions_in_words(effect, translate)),
            past_meetings=meeting_texts(effect.past),
        )
        for effect in effects
    ]


def effects_to_json(effects: Iterable[BookingEffect]) -> list[dict[str, Any]]:
    """Return the records as commands print them, without the tuples that are empty, such as `added`."""

    def non_empty_fields(record: msgspec.Struct) -> dict[str, Any]:
        return {name: value for name, value in msgspec.structs.asdict(record).items() if value != ()}

    sections = list(map(non_empty_fields, effect_records(effects)))
    for section in sections:
        for name in section.keys() & {"moves", "added", "removed"}:
            section[name] = list(map(non_empty_fields, section[name]))
    return sections


def meeting_texts(meetings: Iterable[Occurrence]) -> tuple[str, ...]:
    return tuple(dated_span_text((str(day), start, end)) for day, start, end in meetings)
