"""The `aulario term` command group."""

import click

from ops.commands.terminal.lazy_group import LazyGroup


@click.group(
    cls=LazyGroup,
    lazy={
        "between": "ops.commands.rooms.terms.term_between:term_between",
        "close": "ops.commands.rooms.terms.term_close:close",
        "dates": "ops.commands.rooms.terms.term_dates:term_dates",
        "list": "ops.commands.rooms.listings.allocations:list_terms",
        "open": "ops.commands.rooms.terms.term_open:open_term",
        "rules": "ops.commands.rooms.terms.term_rules:term_rules",
        "use": "ops.commands.rooms.terms.term_use:use",
        "zone": "ops.commands.rooms.terms.term_zone:term_zone",
    },
)
def term() -> None:
    """List terms, open a term with a room file, set its dates, rules and time zone, make it current, or close it.

    \b
    Examples:
      aulario term open 2038-1 --rooms rooms.xlsx --dir cluster
      aulario term dates 2038-1 2038-01-18 2038-05-28 --zone America/Bogota --dir cluster
      aulario term use 2038-1 --dir cluster
      aulario term list --dir cluster
      aulario term close 2037-2 --dir cluster
    """
