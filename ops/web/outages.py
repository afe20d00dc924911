"""The cause of a 503, which makes a client repeat it and a proxy try another machine."""

from typing import Final, NamedTuple

from starlette.types import Scope

RETRY_AFTER_S: Final = 1
_SCOPE_KEY: Final = "aulario.outage"


class Outage(NamedTuple):
    """Why a request cannot be served.

    - `text_key`: the explanation for people, in the translations
    - `reason`: the explanation for programs and operators
    - `has_begun`: the request was interrupted, so it may have changed something
    - `reloads`: the outage is brief, so a page reloads itself
    """

    text_key: str
    reason: str = ""
    has_begun: bool = False
    reloads: bool = False

    def headers(self, method: str) -> dict[str, str]:
        headers = {"Retry-After": str(RETRY_AFTER_S)}
        if self.reloads and method in ("GET", "HEAD"):  # a refresh would discard a form
            headers["Refresh"] = str(RETRY_AFTER_S)
        return headers


def with_outage(scope: Scope, outage: Outage) -> Scope:
    """Return a copy of a request, which the pages answer with the outage's page."""
    return {**scope, _SCOPE_KEY: outage}


def outage_to_report(scope: Scope) -> Outage | None:
    """Return the outage whose page must answer this request, or None if the request is to be served."""
    return scope.get(_SCOPE_KEY)
