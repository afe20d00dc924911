"""An entry of the pages' menu."""

from collections.abc import Callable
from typing import NamedTuple
from urllib.parse import urlencode

from ops.web.authentication import SignedInUser


class NavigationEntry(NamedTuple):
    """A navigation link: its path and the translation key of its label.

    `link` is the page below `path` that the entry opens, if that is not `path` itself. `is_visible_to` selects the
    users who can use the page; the menu of others leaves it out. `other_paths` are pages outside `path` that belong to
    the entry. An entry with `query` opens its page with these parameters, and is current only while the URL has them.
    """

    path: str
    text: str
    link: str = ""
    is_visible_to: Callable[[SignedInUser], bool] = lambda _person: True
    other_paths: tuple[str, ...] = ()
    is_button: bool = False
    query: tuple[tuple[str, str], ...] = ()

    @property
    def url(self) -> str:
        path = self.link or self.path
        return f"{path}?{urlencode(self.query)}" if self.query else path
