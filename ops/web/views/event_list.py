"""The start page's list of today's events."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Final, NamedTuple

from ops.web.views.schedule_blocks import Block
from ops.web.views.visible_terms import VisibleTerms
from projections.rooms.queries.dated_schedule import ScheduledMeeting

EVENTS_SHOWN: Final = 10


class EventList(NamedTuple):
    """The events that are shown, and the number of the others."""

    rows: Sequence[Block]
    omitted: int


def build_event_list(meetings: Sequence[ScheduledMeeting], terms: VisibleTerms, term: str) -> EventList:
    """Describe today's meetings, which are in order of time. A long list drops those that have ended first."""
    rooms_by_event = defaultdict[tuple[int, int, int], list[ScheduledMeeting]](list)
    for meeting in meetings:
        rooms_by_event[meeting.start, meeting.end, meeting.request].append(meeting)
    events = list(rooms_by_event.values())
    minute = 60 * terms.now.hour + terms.now.minute
    coming = [parts for parts in events if minute < parts[0].end][:EVENTS_SHOWN]
    ended = [parts for parts in reversed(events) if parts[0].end <= minute]

    rows = []
    for parts in (*coming, *ended)[:EVENTS_SHOWN]:
        name = parts[0].name
        for block in terms.builder(term).build_course_day_blocks(parts):
            # Unless a grid booked it, an exam's label is only its title, such as "Resit".
            has_name = block.label == name or bool(parts[0].requirements.class_event)
            rows.append(block if has_name else block._replace(label=f"{block.label} · {name}"))
    rows.sort(key=lambda block: (block.start, block.end))
    return EventList(rows, len(events) - len(rows))
