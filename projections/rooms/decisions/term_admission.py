"""Keep requests out of mistyped terms and sample rooms, once a cluster has real rooms."""

from collections.abc import Collection

from projections.rooms.decisions.field_validation import term_reason, truncate_reason
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.name_matching import find_similar_term
from projections.rooms.state.write_model import WriteModel


def has_real_rooms(state: WriteModel, configured: Catalog) -> bool:
    """Return whether the configuration, or any term so far, has rooms other than the samples."""
    return not configured.is_sample or len(state.catalogs) > (configured.catalog_id in state.catalogs)


def find_similar_known_term(state: WriteModel, name: str, dated_terms: Collection[str]) -> str | None:
    """Return a term that a new name resembles: one in the log, or an upcoming one that was chosen or dated."""
    upcoming_terms = [*dated_terms, *filter(None, [state.directory.current_term])]
    other_terms = () if name in upcoming_terms else upcoming_terms
    return find_similar_term(name, [*state.terms, *state.closed_terms, *other_terms])


def similar_term_reason(name: str, similar_term: str) -> str:
    return truncate_reason(
        f"there is no term {name}; use {similar_term}, or open a separate term with `aulario term open`"
    )


def sample_rooms_reason(state: WriteModel, name: str) -> str:
    """Return the refusal for a term without real rooms, which lists the terms that have them."""
    problem = "has only sample rooms" if name in state.terms else "is not open"
    open_terms = [term.name for term in reversed(state.terms.values()) if not term.catalog.is_sample]
    alternative = ", or use one of these terms" if open_terms else ""
    return term_reason("term", name, f"{problem}; import its rooms with `aulario term open`{alternative}", open_terms)
