"""Read a calendar file as a calendar application would."""

import re

from dateutil.parser import parse
from dateutil.rrule import rrulestr


def events_of(content):
    """Parse a calendar without the library that wrote it. Return each event's properties by UID."""
    blocks = re.findall(r"BEGIN:VEVENT\r\n(.*?)END:VEVENT", content.decode().replace("\r\n ", ""), re.DOTALL)
    events = [dict(re.findall(r"([A-Z]+)[^:]*:(.*)\r\n", block)) for block in blocks]
    by_uid = {event["UID"]: event for event in events}
    assert len(by_uid) == len(events)
    return by_uid


def displayed_meetings(events):
    """Return the start and room of each meeting that a calendar application would show."""
    meetings = []
    for event in events.values():
        starts = [parse(event["DTSTART"])]
        if "RRULE" in event:
            rule = "\n".join(f"{name}:{event[name]}" for name in ("RRULE", "EXDATE") if name in event)
            starts = rrulestr(rule, dtstart=starts[0])
        if event.get("STATUS") != "CANCELLED":
            meetings += [(f"{start:%m-%d %H}", event.get("LOCATION")) for start in starts]
    return sorted(meetings)
