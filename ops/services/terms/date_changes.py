"""Plan a change of the dates of a term. Listings import `term_dates`, which must not load the wire protocol."""

from typing import NamedTuple
from uuid import uuid4

from nodes.rooms.wire.messages import DatesRequest
from ops.services.plans import Actor, CommandPlan
from projections.rooms.commands import SetTermDates


class DateChange(NamedTuple):
    """New first and last days, breaks to add as (first, last, name), and the first days of breaks to remove."""

    first: str | None = None
    last: str | None = None
    pauses: tuple[tuple[str, str, str], ...] = ()
    drops: tuple[str, ...] = ()


def plan_dates(actor: Actor, term: str, change: DateChange) -> CommandPlan[DatesRequest]:
    return CommandPlan(DatesRequest(str(uuid4()), term, **change._asdict()), actor.operator_role())


def dates_command(request: DatesRequest, actor: str = "") -> SetTermDates:
    """Return the command that the primary decodes from a request, for a dry run."""
    return SetTermDates(
        request.transaction_id, request.term, actor, request.first, request.last, request.pauses, request.drops
    )
