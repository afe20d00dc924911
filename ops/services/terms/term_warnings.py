"""Internal: warn of rules that do not have the effect that an operator expects, for commands and pages alike."""

from __future__ import annotations

from collections.abc import Iterator

from ops.text.translations import Translations
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year


def term_warnings(history: RequestHistory, name: str, translate: Translations) -> Iterator[str]:
    """Yield why a term takes no requests, its rules that match no room, and overlaps that bypass rules."""
    term = history.terms.get(name)
    # Only operators book in a year, and they are exempt from rules.
    if term is None or term.closed_seq is not None or is_year(history, name):
        return
    if term.catalog.is_sample and not all(other.catalog.is_sample for other in history.terms.values()):
        yield translate("terms.needs_rooms", term=name)
    rules = history.rules(name)
    calendar = term.calendar_at(history.seq)
    for unmatched_name in rules.unmatched_names(term.catalog) if rules else ():
        yield translate("term_rules.unmatched", term=name, name=unmatched_name)
    room_ids = {normalize_name(room.id) for room in term.catalog.current_rooms}
    for other in history.terms.values():
        if other.closed_seq is not None or (history.rules(other.name) is None) == (rules is None):
            continue
        if is_year(history, other.name):
            continue
        other_calendar = other.calendar_at(history.seq)
        if calendar is None or other_calendar is None or not calendar.overlaps(other_calendar):
            continue
        if any(normalize_name(room.id) in room_ids for room in other.catalog.current_rooms):
            without_rules, with_rules = (name, other.name) if rules is None else (other.name, name)
            yield translate("term_rules.overlap", term=without_rules, other=with_rules)
