"""Offer to open the year that `aulario request` needs for dates outside every term."""

import sys

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import Res
from ops.commands.log.command_log import local_log
from ops.commands.rooms.bookings.request_prompts import ask_yes_no
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import OperationError
from ops.services.bookings.book import DatesOutsideTerms
from ops.services.plans import Actor, Note
from ops.services.server_requests import exit_status_of
from ops.services.terms.years import plan_year_opening
from ops.text.formatting import printable_text
from projections.rooms.queries.years import open_years


def open_year_or_refuse(cluster: ClusterOptions, sender: Sender, refusal: DatesOutsideTerms, *, agreed: bool) -> None:
    """Open the year for a refused booking if an operator agrees, or has `agreed` by a flag. Raises OperationError."""
    if refusal.year is None or sender.caller.operator is None:
        raise refusal
    days = {"first": refusal.year.calendar.first, "last": refusal.year.calendar.last}
    actor = Actor.with_key(OPERATOR)
    plan_year_opening(local_log(cluster).current(), sender.config, actor, refusal.year)  # refuse before asking
    question = Note("booking_terms.question", days).text()
    if not agreed and not (sys.stdin.isatty() and ask_yes_no(question)):
        raise DatesOutsideTerms(refusal, Note("booking_terms.use_flag", days))
    # A colleague may have opened the year, or changed the rooms or rules, while the question was open.
    history = local_log(cluster).current()
    if refusal.year.name in open_years(history):
        return
    for plan in plan_year_opening(history, sender.config, actor, refusal.year):
        answer = sender.send(plan.command, plan.role)
        if isinstance(answer, Res):
            cause = printable_text(answer.reason or answer.code or answer.status)
            raise OperationError(Note("booking_terms.failed", {**days, "cause": cause}).text(), exit_status_of(answer))
    echo(Note("booking_terms.opened", days).text(), err=True)
