"""Make a term that a page has created a draft."""

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.rooms.wire.messages import Res
from ops.services.terms.term_rules import plan_draft
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.views.links import RULES_PATH, url_with_query
from projections.rooms.domain.catalog import Catalog
from projections.rooms.history.store import RequestHistory


async def start_as_draft(
    request: Request, sender: CommandSender, history: RequestHistory, term: str, catalog: Catalog, source: str = ""
) -> Response | None:
    """Give a new term its first rules. If that fails, return a redirect to the page that shows its status."""
    action = PageAction(request, "set term rules", term=term)
    plan = plan_draft(history, action.person.actor, term, catalog, source)
    if plan is None:
        return None
    reply = await action.send(sender, plan.command, plan.role)
    if reply is None or isinstance(reply, Res):
        return RedirectResponse(url_with_query(RULES_PATH, {"periodo": term}), 303)
    return None
