"""Look up what the reading of an import file depends on: the term's dates, rooms and cross-listed sections."""

from __future__ import annotations

from nodes.config.cluster import ClusterConfig
from nodes.imports.requests import TermDetails
from nodes.rooms.catalog_file import configured_calendars, configured_catalog
from ops.terminal.time_zone import configured_zone
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.pending_decisions import names_of_row, open_denials
from projections.rooms.queries.placements import PlacementQuery


def term_details(history: RequestHistory | None, config: ClusterConfig, term: str) -> TermDetails:
    """Return a term's details from the log or, if it is not open or there is no log, from the configuration."""
    if history is None or term not in history.terms:
        return TermDetails(
            configured_calendars(config).get(term), configured_catalog(config), time_zone=configured_zone()
        )
    query = PlacementQuery(history, term)
    requests = [section.names for section in query.sections]
    requests += [names_of_row(history, row) for row in open_denials(history, term)]
    names = frozenset(name for names in requests if len(names) > 1 for name in names)
    return TermDetails(query.calendar, history.terms[term].catalog, names, configured_zone())
