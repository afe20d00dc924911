"""Refuse a command that would overwrite values which its sender has not seen (compare-and-set).

The sender puts the digest of the values that it means to replace in the command's field `expected`. The digest covers
only what the command sets, so simultaneous changes of different values all succeed.
"""

import json
from hashlib import sha256
from typing import Final

from es.machine import Accepted, Decision
from projections.rooms.commands import VALUES_CHANGED, SetTermDates, SetTermRules
from projections.rooms.decisions.attributed_commands import refuse_command
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import RolesAssigned, SessionsEnded, TimeZoneChosen
from projections.rooms.directory.people import Person
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.state.write_model import WriteModel

_DIGEST_CHARS: Final = 16
_REASON: Final = "someone else has changed the same values meanwhile; check them, and try again"


def dates_digest(calendar: TermCalendar | None, zone: str | None, command: SetTermDates) -> str:
    """Return the digest of the days and the zone that a command replaces. It adds and removes breaks one by one."""
    first = str(calendar.first) if calendar and command.first else None
    last = str(calendar.last) if calendar and command.last else None
    return _digest([first, last, zone if command.zone else None])


def rules_digest(rules: TermRules | None, command: SetTermRules) -> str:
    """Return the digest of the rules that a command replaces."""
    if rules is None:
        return _digest(None)
    return _digest([getattr(rules, name) for name in TermRules._fields if getattr(command, name) is not None])


def roles_digest(person: Person) -> str:
    return _digest([person.roles, person.is_blocked])


def sessions_digest(session_generation: int) -> str:
    return _digest(session_generation)


def zone_digest(zone: str | None) -> str:
    return _digest(zone)


def refuse_unexpected_values(
    state: WriteModel, command: SetTermDates | SetTermRules | ChangeDirectory, decision: Decision
) -> Decision:
    """Refuse a decision that replaces other values than expected. A retry or a change without effect replaces none."""
    if command.expected and isinstance(decision, Accepted) and command.expected != _current_digest(state, command):
        return refuse_command(command, VALUES_CHANGED, _REASON)
    return decision


def _current_digest(state: WriteModel, command: SetTermDates | SetTermRules | ChangeDirectory) -> str | None:
    directory = state.directory
    match command:
        case SetTermDates():
            term = state.terms.get(command.term)
            return dates_digest(term.calendar if term else None, directory.time_zone, command)
        case SetTermRules():
            term = state.terms.get(command.term)
            return rules_digest(term.rules if term else None, command)
        case ChangeDirectory(change=RolesAssigned() as change):
            return roles_digest(directory.person(change.account))
        case ChangeDirectory(change=SessionsEnded() as change):
            return sessions_digest(directory.person(change.account).session_generation)
        case ChangeDirectory(change=TimeZoneChosen()):
            return zone_digest(directory.time_zone)
    return None


def _digest(values: object) -> str:
    return sha256(json.dumps(values).encode()).hexdigest()[:_DIGEST_CHARS]
