"""Look up and export the dates of a term."""

from collections.abc import Mapping
from typing import Any

from projections.rooms.domain.term_calendar import Break, TermCalendar
from projections.rooms.history.store import RequestHistory


def find_term_calendar(
    history: RequestHistory, term: str, term_calendars: Mapping[str, TermCalendar]
) -> TermCalendar | None:
    """Return a term's current dates or, if it is not open yet, the configured dates that it will get."""
    term_history = history.terms.get(term)
    return term_calendars.get(term) if term_history is None else term_history.calendar_at(history.seq)


def calendar_json_fields(calendar: TermCalendar | None) -> dict[str, Any]:
    """Return the JSON fields of a term's dates, named as in `log export`."""
    first, last, breaks = (None, None, ()) if calendar is None else calendar.to_plain()
    pauses = [dict(zip(Break._fields, term_break, strict=False)) for term_break in breaks]
    return {"first": first, "last": last, "pauses": pauses}


def describe_term_break(term_break: Break) -> str:
    """Like `format_term_break`, but with the date on which the break's classes meet."""
    text = format_term_break(term_break)
    return f"{text} (its classes meet on {term_break.classes_meet_on})" if term_break.classes_meet_on else text


def format_term_break(term_break: Break) -> str:
    """Format a break as `--pause` takes it: `2026-11-23..2026-11-27 Recess`."""
    return (
        f"{term_break.first}{'' if term_break.first == term_break.last else f'..{term_break.last}'} {term_break.name}"
    )
