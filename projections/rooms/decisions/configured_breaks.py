"""Refuse to open a term with a configured break whose name shows that it should not cancel its whole day.

The names are not checked when a server starts, because the configuration also has the dates of terms that are open.
"""

from typing import Any

from es.machine import Accepted, Decision
from projections.rooms.commands import BAD_FIELD
from projections.rooms.decisions.attributed_commands import refuse_command
from projections.rooms.domain.break_names import check_break_name
from projections.rooms.domain.term_calendar import InvalidCalendar
from projections.rooms.events import TermDated
from projections.rooms.state.write_model import WriteModel
from projections.rooms.upcast import record_of


def refuse_misnamed_breaks(state: WriteModel, command: Any, decision: Decision) -> Decision:
    """Check the events, because any command that opens a term may give it the dates from the configuration."""
    if not isinstance(decision, Accepted):
        return decision
    for event in decision.events:
        if event.type != TermDated.__name__ or command.term in state.terms:
            continue
        record = record_of(event)
        assert isinstance(record, TermDated)
        for term_break in record.to_calendar().breaks:
            try:
                check_break_name(term_break)
            except InvalidCalendar as error:
                subject = "hours" if error.code == "break_hours" else "another day's classes"
                reason = (
                    f"the break on {term_break.first} names {subject}, but would cancel its whole day; rename or "
                    f"remove it in dates.{command.term}.pauses of aulario.toml, and restart the servers"
                )
                return refuse_command(command, BAD_FIELD, reason)
    return decision
