"""Plan a change of the dates of a term. Listings import `term_dates`, which must not load the wire protocol."""

from datetime import date
from typing import NamedTuple
from uuid import uuid4

from nodes.rooms.wire.messages import DatesRequest
from ops.services.plans import Actor, CommandPlan
from ops.services.terms.time_zone import parse_zone
from projections.rooms.commands import SetTermDates
from projections.rooms.domain.term_calendar import InvalidCalendar, TermCalendar, parse_break


class DateChange(NamedTuple):
    """New first and last days, breaks to add (`Break.to_plain`), first days of breaks to remove, and a zone."""

    first: str | None = None
    last: str | None = None
    pauses: tuple[tuple[str, ...], ...] = ()
    drops: tuple[str, ...] = ()
    zone: str | None = None


def with_exchange(
    change: DateChange, calendar: TermCalendar | None, holiday: date, class_day: date | None
) -> DateChange:
    """Return a change that also moves the classes of a break to `class_day` or, with None, stops moving them.

    The break is the one that begins on `holiday`, in `change` or else in the term's `calendar`. Raises InvalidDates.
    """
    day = str(holiday)
    candidates = list(map(parse_break, change.pauses))
    if calendar is not None and day not in change.drops:
        candidates += calendar.breaks
    term_break = next((each for each in candidates if each.first == holiday), None)
    if term_break is None:
        raise InvalidCalendar("no_break", day=holiday)
    other_pauses = (pause for pause in change.pauses if pause[0] != day)
    pauses = *other_pauses, term_break._replace(classes_meet_on=class_day).to_plain()
    # A break that is only added again keeps its exchange.
    drops = (*change.drops, day) if class_day is None else change.drops
    return change._replace(pauses=pauses, drops=drops)


def plan_dates(actor: Actor, term: str, change: DateChange) -> CommandPlan[DatesRequest]:
    """Raises InvalidInput for an unknown zone, or Forbidden."""
    role = actor.operator_role()
    if change.zone is not None:
        change = change._replace(zone=parse_zone(change.zone))
    return CommandPlan(DatesRequest(str(uuid4()), term, **change._asdict()), role)


def dates_command(request: DatesRequest, actor: str = "") -> SetTermDates:
    """Return the command that the primary decodes from a request, for a dry run."""
    return SetTermDates(actor=actor, **request._asdict())
