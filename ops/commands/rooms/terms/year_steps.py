"""Send the commands that open years or save their rules, for the `term` commands."""

from collections.abc import Sequence

from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import Receipt, Res
from ops.commands.terminal.wrapping import echo
from ops.config.time_zone import today
from ops.errors import OperationError
from ops.services.plans import Actor
from ops.services.server_requests import refusal_error
from ops.services.terms.between_terms import YearSteps, plan_years_for_gaps
from ops.text.formatting import printable_text
from projections.rooms.history.store import RequestHistory


def send_year_steps(config: ClusterConfig, steps: Sequence[YearSteps]) -> Receipt | None:
    """Send the commands in order, and return the last receipt. Raises OperationError at the first that fails."""
    sender = Sender(config)
    receipt = None
    for year, plans in steps:
        for plan in plans:
            answer = sender.send(plan.command, plan.role)
            if isinstance(answer, Res):
                raise refusal_error(f"save the rules of {year}", answer)
            receipt = answer.receipt or receipt
        echo(f"note: saved the rules of {year}", err=True)
    return receipt


def open_years_for_gaps(config: ClusterConfig, history: RequestHistory | None, principal: Principal) -> None:
    """Open the years that a term's new dates need. A failure only warns, because the term was changed."""
    if history is None:
        return
    try:
        send_year_steps(config, plan_years_for_gaps(history, config, Actor.with_key(principal), today()))
    except OperationError as error:
        echo(printable_text(f"warning: a gap between terms is not open: {error}; repeat this command"), err=True)
