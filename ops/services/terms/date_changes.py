"""Plan a change of the dates of a term. Listings import `term_dates`, which must not load the wire protocol."""

from typing import NamedTuple
from uuid import uuid4

from nodes.rooms.wire.messages import DatesRequest
from ops.services.plans import Actor, CommandPlan
from ops.services.terms.time_zone import parse_zone
from projections.rooms.commands import SetTermDates


class DateChange(NamedTuple):
    """New first and last days, breaks to add as (first, last, name), first days of breaks to remove, and a zone."""

    first: str | None = None
    last: str | None = None
    pauses: tuple[tuple[str, str, str], ...] = ()
    drops: tuple[str, ...] = ()
    zone: str | None = None


def plan_dates(actor: Actor, term: str, change: DateChange) -> CommandPlan[DatesRequest]:
    """Raises InvalidInput for an unknown zone, or Forbidden."""
    role = actor.operator_role()
    if change.zone is not None:
        change = change._replace(zone=parse_zone(change.zone))
    return CommandPlan(DatesRequest(str(uuid4()), term, **change._asdict()), role)


def dates_command(request: DatesRequest, actor: str = "") -> SetTermDates:
    """Return the command that the primary decodes from a request, for a dry run."""
    return SetTermDates(actor=actor, **request._asdict())
