"""Tell a repeated correction from another one that reuses its id.

The servers return the first reply to both, because commands compute their changes again for a retry. A caller that
chooses its own ids would then take a correction that was never applied for a success.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from datetime import date

from ops.rooms.services.correction_scope import CorrectionScope
from ops.rooms.services.corrections import sections_in
from projections.rooms.commands import Change, CorrectPlacements, PlacementChange
from projections.rooms.decisions.amendments import amended
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.date_scope import DateScope
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, occupied
from projections.rooms.events import Corrected
from projections.rooms.history.store import RequestHistory


def is_same_correction(
    history: RequestHistory, seq: int, command: CorrectPlacements, scope: CorrectionScope,
    applied: Sequence[Change | PlacementChange], *, moves: bool,
) -> bool:  # fmt: skip
    """Return whether event `seq`, which `applied` these changes, did what the command asks and nothing else.

    The command has only the changes that the caller listed. With `moves`, the event may have further ones.
    """
    note = history.note(seq)
    if note is None or note.type != Corrected.__name__:
        return False
    logged_fields = dict(note.body)
    if (logged_fields["term"], logged_fields["reason"]) != (command.term, command.reason):
        return False
    logged_times = Times.during(logged_fields.get("at"))
    dates = _scope_on_first_attempt(scope, logged_times, history.terms[command.term].calendar_at(seq))
    counts = {"closed": command.closes, "reopened": command.reopens, "amended": command.amendments}
    named_sections = {change[:2] for change in command.changes} | {amendment[:2] for amendment in command.amendments}
    return (
        dates is not None
        and all(logged_fields.get(name, 0) <= len(requested) for name, requested in counts.items())
        and (moves or {change[:2] for change in applied} <= named_sections)
        and _has_changes(history, seq, command, applied, dates.times)
        and _has_closures(history, seq, command, dates.times)
        and _has_amendments(history, seq, command, dates)
    )


def _scope_on_first_attempt(
    scope: CorrectionScope, logged_times: Times, calendar: TermCalendar | None
) -> DateScope | None:
    """Return the scope for the value of "today" that results in the logged times, or None if there is none."""
    days: list[date | None] = [None]
    if scope.today is not None and calendar is not None:
        days += [occurrence.day for occurrence in calendar.occurrences(logged_times)[:1]]
    for day in days:
        with suppress(InvalidDates):
            dates = scope._replace(today=day).resolve(calendar)
            if occupied(calendar, dates.times) == occupied(calendar, logged_times):
                return dates._replace(times=logged_times)
    return None


def _has_changes(
    history: RequestHistory, seq: int, command: CorrectPlacements, applied: Sequence[Change | PlacementChange],
    times: Times,
) -> bool:  # fmt: skip
    """Return whether each change was made, or left out by the servers because it had no effect."""
    moves, departures = {change[:4] for change in applied}, {change[:3] for change in applied}
    sections = sections_in(history, command, seq)
    for change in command.changes:
        if change.to == change.room or (change[:3] in departures if change.to is None else change[:4] in moves):
            continue
        section = sections.get(change[:2])
        if change.to is not None or section is None:
            return False
        placed_times = dict(section.placements).get(change.room)
        has_no_meeting = placed_times is not None and not placed_times.times.overlaps(times)
        if not (has_no_meeting or (not change.room and command.allow_unplaced)):
            return False
    return True


def _has_closures(history: RequestHistory, seq: int, command: CorrectPlacements, scope: Times) -> bool:
    term = history.terms[command.term]
    catalog, closures = term.catalog_at(seq), term.closures_at(seq)
    if not {*command.closes, *command.reopens} <= set(catalog.ids):
        return False

    def closed_times(rooms: Sequence[str]) -> list[Times]:
        return [closures.get(part, NEVER) for part in positions_in(catalog.mask(map(catalog.ids.index, rooms)))]

    is_closed = not any(scope - times for times in closed_times(command.closes))
    return is_closed and not any(scope & times for times in closed_times(command.reopens))


def _has_amendments(history: RequestHistory, seq: int, command: CorrectPlacements, scope: DateScope) -> bool:
    if not command.amendments:
        return True
    old_sections, new_sections = (sections_in(history, command, moment) for moment in (seq - 1, seq))
    calendar = history.terms[command.term].calendar_at(seq)
    for amendment in command.amendments:
        if (section := old_sections.get(amendment[:2])) is None:
            return False
        try:
            expected_requirements = amended(section.fit, amendment, scope.for_request(section.fit, calendar), calendar)
        except InvalidDates:
            return False
        logged_requirements = new_sections[amendment[:2]].fit
        # An older release stored the same amendment without the rule for breaks.
        if expected_requirements._replace(skips_breaks=logged_requirements.skips_breaks) != logged_requirements:
            return False
    return True
