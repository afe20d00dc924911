"""Explain an empty result that is due to a closed term."""

from ops.commands.terminal.wrapping import echo
from ops.text.formatting import format_timestamp, printable_text
from projections.rooms.history.store import RequestHistory


def print_closed_term_note(history: RequestHistory, term_name: str, remedy: str) -> None:
    """If the term is closed, print to stderr when that happened, and `remedy`."""
    term = history.terms.get(term_name)
    if term is not None and term.closed_seq is not None:
        closed_at = format_timestamp(history.ts_us(term.closed_seq))
        echo(f"note: term {printable_text(term_name)} was closed at {closed_at}; {remedy}", err=True)
