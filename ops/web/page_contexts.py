"""Free a rendered page's values at once.

A template's macros and its context refer to each other, so everything that the page shows would otherwise stay in
memory until the next garbage collection. In a rush of visitors, those collections take a tenth of the time.
"""

from collections.abc import Mapping
from typing import Any, Final

from jinja2 import Environment, Template
from jinja2.runtime import Context

_CONTEXTS: Final = "_page_contexts"


class PageContext(Context):
    """Registers itself with the page that is being rendered. Jinja's cached modules belong to no page."""

    def __init__(self, environment: Environment, parent: dict[str, Any], *args: Any, **kwargs: Any) -> None:
        super().__init__(environment, parent, *args, **kwargs)
        if _CONTEXTS in parent:
            parent[_CONTEXTS].append(self)


def render_and_free(template: Template, values: Mapping[str, Any]) -> str:
    """Render a template whose environment uses `PageContext`."""
    contexts: list[Context] = []
    try:
        return template.render(values, **{_CONTEXTS: contexts})
    finally:
        while contexts:
            contexts.pop().vars.clear()
