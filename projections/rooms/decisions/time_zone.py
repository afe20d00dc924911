"""Choose the time zone together with a term's dates, and refuse dates without a zone."""

from typing import Any, Final

from es.machine import Accepted, Decision, ReadResult
from projections.rooms.commands import NO_TIME_ZONE, SetTermDates, TermChangeResult
from projections.rooms.decisions.attributed_commands import refuse_command
from projections.rooms.directory.events import TimeZoneChosen
from projections.rooms.directory.state import Directory
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of
from projections.rooms.events import TermDated

_NO_ZONE_REASON: Final = (
    "a term cannot get dates without a time zone; choose one with `aulario term zone ZONE`, "
    "or add --zone ZONE to `aulario term dates`"
)


def with_chosen_zone(directory: Directory, command: SetTermDates, decision: Decision, previous_zone: str) -> Decision:
    """Add the command's zone to the decision about its dates, so that both are logged or neither is."""
    if command.zone is None or command.zone == directory.time_zone:
        return decision
    choice = TimeZoneChosen(command.zone, previous_zone)
    zone_event = event_of(choice, command.actor, request_id_of(command.transaction_id))
    if isinstance(decision, Accepted):
        return Accepted([zone_event, *decision.events], decision.answer)
    # A retry has the position of its first attempt, and must not revert a zone that was chosen since.
    if isinstance(decision, ReadResult) and isinstance(decision.answer, TermChangeResult) and not decision.seq:
        return Accepted([zone_event], decision.answer)
    return decision


def refuse_dates_without_zone(command: Any, decision: Decision) -> Decision:
    """Refuse a decision that dates a term without choosing a zone, because calendars would show the wrong hours.

    Any command that opens a term may give it the dates from the configuration, so this checks the events.
    """
    if not isinstance(decision, Accepted):
        return decision
    types = [event.type for event in decision.events]
    if TermDated.__name__ in types and TimeZoneChosen.__name__ not in types:
        return refuse_command(command, NO_TIME_ZONE, _NO_ZONE_REASON)
    return decision
