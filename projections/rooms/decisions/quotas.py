"""Refuse commands that would exceed a quota (`limits.Quotas`), such as the number of open terms.

A quota that frees up by itself produces BUSY, and the client should retry. Any other quota produces LIMIT_REACHED, with
a message that says how to resolve it.
"""

from typing import Final, NamedTuple

from projections.rooms.commands import BUSY, LIMIT_REACHED, Reserve
from projections.rooms.domain.limits import CATALOGS_MAX, Quotas
from projections.rooms.events import Corrected, PlacementMoved, is_operator
from projections.rooms.state.quota_usage import UsageCounters
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


class QuotaRefusal(NamedTuple):
    """The error code and message for an exceeded quota."""

    code: str
    reason: str


_HOLDS: Final = QuotaRefusal(BUSY, "too many proposals are waiting for an answer; try again later")
NOT_EXPIRED_YET: Final = QuotaRefusal(
    BUSY, "suitable rooms may still be held by proposals that have just expired; try again shortly"
)
_IN_TERM: Final = QuotaRefusal(
    LIMIT_REACHED,
    "transaction quota for this term (semester) reached by this program or faculty; others are unaffected. "
    "A registrar can close the term",
)
_TRANSACTIONS: Final = QuotaRefusal(
    LIMIT_REACHED,
    "total transaction quota reached by this program or faculty; a registrar can close terms that are over",
)
_OPEN_TERMS: Final = QuotaRefusal(
    LIMIT_REACHED,
    "quota of open terms reached by this program or faculty; use an open term (semester), "
    "or ask a registrar to close terms that are over",
)
_TERMS_EVER: Final = QuotaRefusal(
    LIMIT_REACHED, "lifetime quota of terms reached by this program or faculty; use an open term (semester)"
)
_CATALOGS: Final = QuotaRefusal(
    LIMIT_REACHED, f"limit of {CATALOGS_MAX} room catalogs reached; an operator can configure a previously used one"
)
_LISTS: Final = QuotaRefusal(
    LIMIT_REACHED,
    "limit of terms, room lists or transactions reached; close terms that are over, or reuse an earlier room list",
)
_CORRECTIONS: Final = QuotaRefusal(
    LIMIT_REACHED,
    "half of the transaction quota is used, so only a registrar can move or amend requests; "
    "a registrar can close terms that are over",
)
_FACULTIES: Final = QuotaRefusal(LIMIT_REACHED, "limit of faculties reached; use a faculty that is already registered")
NO_MORE_PROGRAMS: Final = QuotaRefusal(
    LIMIT_REACHED, "lifetime quota of programs reached by this faculty; use a program that is already registered"
)
"""Faculty processes also send this refusal."""

_ACTIVE_PROGRAMS: Final = QuotaRefusal(
    LIMIT_REACHED, "the cluster's limit of programs in open terms is reached; a registrar can close terms that are over"
)


def program_quota_refusal(bounds: Quotas) -> QuotaRefusal:
    """Return the refusal for a faculty that has too many programs in open terms."""
    return QuotaRefusal(
        LIMIT_REACHED,
        f"a faculty can have at most {bounds.programs_per_faculty_max} programs (courses) in open terms; "
        "a registrar can close terms that are over",
    )


def find_exceeded_quota(
    state: WriteModel, bounds: Quotas, catalog_id: str, command: Reserve, term: Term | None, is_known: bool
) -> QuotaRefusal | None:
    """Return the refusal if a new transaction would exceed a quota, otherwise None.

    `term` is None if the transaction would open its term with the catalog `catalog_id`. `is_known` is true if its
    program is already registered.
    """
    # The sender's own usage is added to each total, so that it gets only a share of a quota (see `quota_usage`).
    faculty, program = state.shares.used_by(command.faculty_id, command.program_id)
    hold_count = len(state.holds)
    if hold_count + faculty.held >= bounds.holds_max:
        return _HOLDS
    if len(state.sessions) + hold_count + faculty.transactions + program.transactions >= bounds.transactions_max:
        return _TRANSACTIONS
    if term is not None:
        number = term.number
        share_used = faculty.by_term.get(number, 0) + program.by_term.get(number, 0)
        if term.transactions + share_used >= bounds.transactions_per_term_max:
            return _IN_TERM
    elif (refusal := _check_term_quotas(state, bounds, catalog_id, faculty, program)) is not None:
        return refusal
    if not program.transactions:  # this request makes the program active
        if faculty.active_programs >= bounds.programs_per_faculty_max:
            return program_quota_refusal(bounds)
        if state.shares.active_programs + faculty.active_programs >= bounds.programs_max:
            return _ACTIVE_PROGRAMS
    return None if is_known else _check_name_quotas(state, bounds, command.faculty_id, faculty)


def find_exceeded_term_quota(
    state: WriteModel, bounds: Quotas, *, is_new_term: bool, is_new_list: bool
) -> QuotaRefusal | None:
    """Return the refusal if an operator's command would exceed a quota, otherwise None.

    An operator's commands do not count against any faculty's share of a quota.
    """
    terms_full = len(state.terms) >= bounds.open_terms_max or state.opened_term_count >= bounds.terms_ever_max
    lists_full = len(state.catalogs) >= CATALOGS_MAX or len(state.sessions) >= bounds.transactions_max
    return _LISTS if (is_new_term and terms_full) or (is_new_list and lists_full) else None


def find_exceeded_correction_quota(
    state: WriteModel, bounds: Quotas, actor: str, corrected: Corrected
) -> QuotaRefusal | None:
    """Return the refusal if a faculty's correction would exceed its share of the transaction quota, otherwise None.

    Each correction is stored to answer retries. Releasing rooms for the whole term is always allowed, because it cannot
    be repeated without another request or move.
    """
    if is_operator(actor) or 2 * len(state.sessions) < bounds.transactions_max:
        return None
    moves = (PlacementMoved(*change) for change in corrected.changes)
    is_release = all(move.to is None and not (move.hours or move.weeks or move.as_lab) for move in moves)
    return None if is_release and corrected.at is None and not corrected.amendments else _CORRECTIONS


def _check_term_quotas(
    state: WriteModel, quotas: Quotas, catalog_id: str, faculty: UsageCounters, program: UsageCounters
) -> QuotaRefusal | None:
    if len(state.terms) + faculty.open_terms + program.open_terms >= quotas.open_terms_max:
        return _OPEN_TERMS
    if state.opened_term_count + faculty.terms_ever + program.terms_ever >= quotas.terms_ever_max:
        return _TERMS_EVER
    if catalog_id not in state.catalogs and len(state.catalogs) >= CATALOGS_MAX:
        return _CATALOGS
    return None


def _check_name_quotas(
    state: WriteModel, quotas: Quotas, faculty_id: int, faculty: UsageCounters
) -> QuotaRefusal | None:
    if faculty_id not in state.faculties and len(state.faculties) >= quotas.faculties_max:
        return _FACULTIES
    return NO_MORE_PROGRAMS if len(state.programs) + faculty.programs >= quotas.programs_ever_max else None
