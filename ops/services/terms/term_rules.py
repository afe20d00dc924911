"""Plan and check a term's rules and status, and read and write its opening hours as people type them."""

import re
from collections.abc import Iterator, Mapping
from itertools import groupby
from typing import Any, Final
from uuid import uuid4

from nodes.rooms.wire.messages import RulesRequest
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan
from projections.rooms.commands import SetTermRules
from projections.rooms.decisions.expected_values import rules_digest
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES, Hours, format_time_of_day, weekdays_by_time
from projections.rooms.domain.term_rules import EVERYONE, FACULTIES, OPERATORS, TermRules, matches_any_name
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year
lazy from ops.times.time_parser import MeetingTimeParser
lazy from ops.times.weekdays import TimeParseError

_FIRST_RULES: Final = TermRules(lock_past=True)
_END_AT_MIDNIGHT: Final = re.compile(
    r"\s*(?:[-\u2010-\u2015]|\b(?:to|a)\b)\s*(?:midnight|medianoche|00?(?:[:.h]?00)?h?)(?!\w|[:.]\d)"
    r"|(?<=[m.])\s*(?:[-\u2010-\u2015]|to)\s*12(?::00)? ?a\.?m\b\.?",  # after am or pm, since 8-12am may mean noon
    re.IGNORECASE,
)

STATUSES: Final = {
    "draft": (OPERATORS, False),
    "draft_for_faculties": (FACULTIES, False),
    "published": (OPERATORS, True),
    "faculties": (FACULTIES, True),
    "everyone": (EVERYONE, True),
}
"""The rule `open_to` of each status, and whether the term is published."""


def status_of(rules: TermRules | None) -> str:
    rules = rules or TermRules()
    return next(name for name, meaning in STATUSES.items() if meaning == (rules.open_to, rules.is_published))


def open_to_of(status: str) -> str:
    return STATUSES[status][0]


def plan_rules(
    actor: Actor, term: str, changes: Mapping[str, Any], status: str | None = None
) -> CommandPlan[RulesRequest]:
    """Change the rules in `changes`, which are fields of TermRules, and the status if one is given."""
    request = RulesRequest(str(uuid4()), term, **changes)
    if status is not None:
        open_to, is_published = STATUSES[status]
        request = request._replace(open_to=open_to, published=is_published)
    return CommandPlan(request, actor.operator_role())


def plan_rules_edit(
    actor: Actor, term: str, old_rules: TermRules | None, changes: Mapping[str, Any], status: str | None = None
) -> CommandPlan[RulesRequest]:
    """Like `plan_rules`, but the primary refuses the change if a rule that it sets differs from `old_rules` by then."""
    plan = plan_rules(actor, term, changes, status)
    expected = rules_digest(old_rules, SetTermRules(actor="", **plan.command._asdict()))
    return CommandPlan(plan.command._replace(expected=expected), plan.role)


def find_rule_errors(request: RulesRequest, catalog: Catalog) -> Iterator[InvalidInput]:
    """Yield the rules that the primary would refuse. It names only the first, and only in English."""
    for field in ("request_rooms", "without_approval"):
        for name in getattr(request, field) or ():
            if not any(matches_any_name(room, [name]) for room in catalog.current_rooms):
                yield InvalidInput(field, "term_rules.no_such_room", {"name": name})


def plan_draft(
    history: RequestHistory, actor: Actor, term: str, catalog: Catalog, source: str = ""
) -> CommandPlan[RulesRequest] | None:
    """Make a new term a draft, which prevents bookings and mail until it is ready.

    It gets the rules of the term `source`. Returns None if the term has rules or bookings by now.
    """
    has_bookings = next(iter(history.bookings(term)), None) is not None
    if history.rules(term) or has_bookings:
        return None
    # An unused term for operators is hidden by default.
    rules = copied_rules(history, source, catalog)._replace(open_to=OPERATORS, published=None)
    return plan_rules_edit(actor, term, None, rules._asdict())


def copied_rules(history: RequestHistory, source: str, catalog: Catalog) -> TermRules:
    """Return the rules of the term `source`, without the names that `catalog` lacks."""
    return _without_unmatched_names(history.rules(source) or _FIRST_RULES, catalog)


def rules_for_year(rules: TermRules, catalog: Catalog) -> TermRules:
    """Return the rules that a year with these rooms can have. A year is always published."""
    year_rules = _without_unmatched_names(rules, catalog)._replace(published=True)
    # An empty list would let lecturers ask for every room.
    if rules.open_to == EVERYONE and rules.request_rooms and not year_rules.request_rooms:
        return year_rules._replace(open_to=FACULTIES)
    return year_rules


def _without_unmatched_names(rules: TermRules, catalog: Catalog) -> TermRules:
    unmatched_names = rules.unmatched_names(catalog)
    return rules._replace(
        request_rooms=tuple(name for name in rules.request_rooms if name not in unmatched_names),
        without_approval=tuple(name for name in rules.without_approval if name not in unmatched_names),
    )


def propose_rules(history: RequestHistory) -> TermRules:
    """Return the latest term's rules, or else strict ones."""
    names = (name for name in reversed(history.terms) if not is_year(history, name))
    return next(filter(None, map(history.rules, names)), _FIRST_RULES)


def parse_opening_hours(text: str) -> Hours:
    """Parse hours such as `Mo-Fr 7-21, Sa 8-13`, or `7-21` for every day. Raises ValueError.

    An empty text or `any` means no limit.
    """
    if text.strip().lower() in ("", "any"):
        return ()
    text = _END_AT_MIDNIGHT.sub("-24:00", text)
    try:
        return MeetingTimeParser([text]).read(text, range(len(DAYS)), dash_is_range=True)
    except TimeParseError as error:
        raise ValueError(str(error)) from None


def format_opening_hours(hours: Hours, day_names: Mapping[str, str] | None = None) -> str:
    """Return hours in a form that `parse_opening_hours` reads: `Mo-Fr 07:00-21:00, Sa 08:00-13:00`.

    `day_names` has the translated abbreviation of each of DAYS.
    """
    day_names = day_names or {day: day.title() for day in DAYS}
    ranges = []
    for (start, end), weekdays in weekdays_by_time(hours).items():
        times = f"{format_time_of_day(start * SLOT_MINUTES)}-{format_time_of_day(end * SLOT_MINUTES)}"
        for _, run in groupby(enumerate(weekdays), key=lambda pair: pair[1] - pair[0]):  # consecutive days
            days = [day for _, day in run]
            names = [day_names[DAYS[day]] for day in days]
            days_text = f"{names[0]}-{names[-1]}" if len(days) > 2 else " ".join(names)
            ranges.append((days[0], start, f"{days_text} {times}"))
    return ", ".join(text for _, _, text in sorted(ranges))
