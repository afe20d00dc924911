"""Refuse an import into a term that has ended. Such a list is usually the next term's, sent by a nightly job."""

from datetime import date
from typing import Final

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.config.time_zone import today
from ops.services.imports.errors import ImportRefused
from projections.rooms.domain.term_rules import FACULTY_ROLE, OPERATOR_ROLE
from projections.rooms.history.store import RequestHistory

TERM_ENDED: Final = "TERM_ENDED"


class TermEnded(ImportRefused):
    """`is_past_locked` means that the term's rules forbid the sender to import for the whole term too."""

    def __init__(self, term: str, last_day: date, is_past_locked: bool) -> None:
        self.term = term
        self.last_day = last_day
        self.is_past_locked = is_past_locked
        super().__init__(self.describe("choose another term", "set whole_term"), TERM_ENDED, "term")

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (self.term, self.last_day, self.is_past_locked)

    def describe(self, how_to_choose_term: str, how_to_include_past: str) -> str:
        """Return the message, with a front end's words for the two remedies."""
        remedy = "ask an operator, because its past is locked" if self.is_past_locked else how_to_include_past
        return (
            f"term {self.term} ended on {self.last_day}; nothing was sent. If the list is for a later term, "
            f"{how_to_choose_term}. To change term {self.term}, {remedy}"
        )


def refuse_ended_term(
    history: RequestHistory, config: ClusterConfig, term: str, *, whole_term: bool, is_operator: bool
) -> None:
    """Raise TermEnded, unless the sender asks for the whole term and may change its past."""
    logged_term = history.terms.get(term)
    calendar = configured_calendars(config).get(term) if logged_term is None else logged_term.calendar_at(history.seq)
    if calendar is None or today() <= calendar.last:
        return
    if logged_term is not None and logged_term.closed_seq is not None:
        return  # the preview refuses a closed term, for which `whole_term` is no remedy
    rules = history.rules(term)
    is_past_locked = rules is not None and rules.locks_past_for(OPERATOR_ROLE if is_operator else FACULTY_ROLE)
    if is_past_locked or not whole_term:
        raise TermEnded(term, calendar.last, is_past_locked)
