"""Parse dates and breaks on the command line, and look up the term dates that a command needs."""

import re
from datetime import date
from typing import Final

import click

from es.name_validation import normalize_nfc
from nodes.rooms.configured_machine import configured_calendars
from ops.commands.rooms.options.default_term import default_term, find_config_for_log
from ops.config.cluster_options import ClusterOptions
from ops.services.listings import require_term
from ops.services.terms.term_dates import find_term_calendar
from projections.rooms.domain.term_calendar import Break, InvalidDates, TermCalendar, parse_date
from projections.rooms.history.store import RequestHistory

_SECOND_DATE: Final = re.compile(r"\.\.|\W*(?:(?:to|through|until|al?|hasta) )?\d{4}-\d\d-\d\d", re.IGNORECASE)
"""The rest of a range that was not written as DATE..DATE, which would become the name of a break of one day."""


def parse_date_option(text: str) -> date:
    """Parse YYYY-MM-DD. Raise click.BadParameter."""
    try:
        return parse_date(text)
    except InvalidDates as error:
        raise click.BadParameter(str(error)) from None


def parse_break_option(text: str) -> Break:
    """Parse `DATE[..DATE] NAME`. Raise click.BadParameter."""
    days, _, name = normalize_nfc(text).strip().partition(" ")
    first, is_range, last = days.partition("..")
    term_break = Break(parse_date_option(first), parse_date_option(last if is_range else first), name.strip())
    if not term_break.name or _SECOND_DATE.match(term_break.name):
        raise click.BadParameter(f'{text!r} must be "DATE NAME" or "DATE..DATE NAME", such as "2026-09-07 Labor Day"')
    return term_break


def read_calendar(cluster: ClusterOptions, history: RequestHistory, term: str | None) -> TermCalendar | None:
    """Return a term's dates from the history, or from the configuration if the term is not open yet.

    None selects the default term. Raise OperationError if the term is unknown.
    """
    config = find_config_for_log(cluster)
    term_calendars = {} if config is None else configured_calendars(config)
    upcoming_terms = () if config is None else (*config.configured_terms, *term_calendars)
    term_name = default_term(cluster, history) if term is None else term
    if term_name not in (*upcoming_terms, history.directory.current_term):
        require_term(term_name, history.terms)
    return find_term_calendar(history, term_name, term_calendars)
