"""The rules and the status that all years share, and the years that the gaps between terms need."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date, timedelta
from typing import Any, Final, NamedTuple

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import RulesRequest
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan
from ops.services.terms.term_rules import plan_rules_edit, propose_rules, rules_for_year
from ops.services.terms.years import OpeningRequest, Year, latest_year_rules, plan_year_opening, years_for
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.term_rules import FACULTY_ROLE, OPERATORS, TermRules, matches_any_name
from projections.rooms.domain.years import Gap, gaps_within
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import gaps_between_terms, open_years

STATUSES: Final = ("published", "faculties", "everyone")
_ACCESS_RULES: Final = frozenset({"open_to", "published", "request_rooms"})
"""The rules that `rules_for_year` derives from each other, and that a year must therefore get together."""


class YearSteps(NamedTuple):
    """The commands that open a year or save its rules, to be sent in order. Each can be repeated."""

    year: str
    plans: Sequence[CommandPlan[OpeningRequest]]


class OpenDates(NamedTuple):
    """The part of a gap that lies in one year, and whether faculties can book it."""

    gap: Gap
    is_open: bool


def between_terms_rules(history: RequestHistory) -> TermRules:
    """Return the latest year's rules. Without a year, only operators can book, and the other rules are a proposal."""
    return latest_year_rules(history) or propose_rules(history)._replace(open_to=OPERATORS, published=True)


def list_gaps(history: RequestHistory, today: date) -> list[OpenDates]:
    """Return the gaps from `today` on. A gap counts as open if faculties can book all its days."""
    gaps = gaps_between_terms(history, today)
    open_parts: list[Gap] = []
    for name, calendar in open_years(history).items():
        if (history.rules(name) or TermRules()).is_open_to(FACULTY_ROLE):
            open_parts += gaps_within(calendar, gaps)
    return [OpenDates(gap, _is_covered(gap, open_parts)) for gap in gaps]


def _is_covered(gap: Gap, parts: Sequence[Gap]) -> bool:
    day = gap.first
    for first, last in sorted(parts):
        if first <= day <= last:
            day = last + timedelta(days=1)
    return day > gap.last


def plan_between_terms_rules(
    history: RequestHistory, config: ClusterConfig, actor: Actor, changes: Mapping[str, Any], today: date
) -> list[YearSteps]:
    """Change the rules of every year that has not ended, and open those that the gaps need. Raises InvalidInput.

    `changes` has fields of TermRules. An open year keeps its other rules.
    """
    rules = between_terms_rules(history)._replace(**changes)
    years = [Year(calendar) for calendar in open_years(history).values() if today <= calendar.last]
    if rules.is_open_to(FACULTY_ROLE):
        years += _missing_years(history, config, today)
    # Only a year can store the status.
    years = years or years_for(history, config, today, today, today)
    if not years:
        raise InvalidInput("", "between_terms.needs_term", {"term": config.current_term}, REFUSED)
    steps = []
    for year in years:
        if year.is_open:
            steps.append(YearSteps(year.name, [_plan_year_rules(history, actor, year.name, rules, changes.keys())]))
        else:
            steps.append(YearSteps(year.name, plan_year_opening(history, config, actor, year, rules)))
    return steps


def _plan_year_rules(
    history: RequestHistory, actor: Actor, year: str, rules: TermRules, changed_names: Collection[str]
) -> CommandPlan[RulesRequest]:
    values = rules_for_year(rules, history.terms[year].catalog)._asdict()
    old_rules = history.rules(year)
    if old_rules is not None:
        names = set(changed_names)
        if names & _ACCESS_RULES:
            names |= _ACCESS_RULES
        values = {name: value for name, value in values.items() if name in names}
    return plan_rules_edit(actor, year, old_rules, values)


def find_unknown_names(history: RequestHistory, rules: TermRules, today: date) -> Iterator[InvalidInput]:
    """Yield an error for each name in the rules that matches no room of a term or year that has not ended."""
    rooms: list[Room] = []
    for term in history.terms.values():
        calendar = term.calendar_at(history.seq)
        if term.closed_seq is None and (calendar is None or today <= calendar.last):
            rooms += term.catalog.current_rooms
    for field in ("request_rooms", "without_approval"):
        for name in getattr(rules, field):
            if not any(matches_any_name(room, [name]) for room in rooms):
                yield InvalidInput(field, "between_terms.no_such_room", {"name": name}, REFUSED)


def plan_years_for_gaps(history: RequestHistory, config: ClusterConfig, actor: Actor, today: date) -> list[YearSteps]:
    """Open the years that the gaps lack, if an operator has opened the time between terms. Raises InvalidInput."""
    if not between_terms_rules(history).is_open_to(FACULTY_ROLE):
        return []
    years = _missing_years(history, config, today)
    return [YearSteps(year.name, plan_year_opening(history, config, actor, year)) for year in years]


def _missing_years(history: RequestHistory, config: ClusterConfig, today: date) -> list[Year]:
    years: dict[str, Year] = {}
    for first, last in gaps_between_terms(history, today):
        with suppress(InvalidInput):  # a gap that lies years ahead can wait
            years |= {year.name: year for year in years_for(history, config, first, last, today)}
    return [year for year in years.values() if not year.is_open]
