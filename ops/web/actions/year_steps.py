"""Send the commands that open years or save their rules, for a page."""

from collections.abc import Sequence
from typing import NamedTuple

from starlette.requests import Request

from nodes.rooms.wire.messages import Res
from ops.services.terms.between_terms import YearSteps
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction


class FailedYear(NamedTuple):
    """The year at which sending stopped. `refusal` is None if the servers did not answer in time."""

    year: str
    done_years: Sequence[str]
    refusal: Res | None


async def send_year_steps(
    request: Request, sender: CommandSender, description: str, steps: Sequence[YearSteps]
) -> FailedYear | None:
    """Send the commands in order, and stop at the first that fails. `description` goes to the audit trail."""
    done_years: list[str] = []
    for year, plans in steps:
        action = PageAction(request, description, term=year)
        for plan in plans:
            answer = await action.send(sender, plan.command, plan.role)
            if answer is None or isinstance(answer, Res):
                return FailedYear(year, done_years, answer)
        done_years.append(year)
    return None
