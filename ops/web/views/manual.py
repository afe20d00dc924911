"""Read the manual that is installed with the product, and convert its pages to HTML."""

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token
from markupsafe import Markup

import ops

DIRECTORY: Final = Path(ops.__file__).resolve().parents[1] / "docs"
INDEX: Final = "README.md"
_MANUAL_LANGUAGE: Final = "en"
_PAGE_SUFFIX: Final = re.compile(r"(?:\.(?P<language>\w\w))?\.md$")


class Edition(NamedTuple):
    """The files of the manual that a reader may open, and the path under which they are served."""

    path: str
    names: frozenset[str]

    def url_of(self, name: str) -> str:
        return f"{self.path}/{name}"


class Heading(NamedTuple):
    anchor: str
    text: str


class ManualPage(NamedTuple):
    """`body` is the HTML that follows the title. `sections` are its second-level headings."""

    title: Heading
    language: str
    sections: Sequence[Heading]
    body: Markup


@cache
def list_files() -> Mapping[str, Path]:
    """Return the manual's pages, pictures and examples by name, such as `use/student.md`."""
    paths = [path for path in DIRECTORY.rglob("[!.]*") if path.is_file() and path.suffix != ".pyc"]
    return {path.relative_to(DIRECTORY).as_posix(): path for path in paths}


def topic_of(name: str) -> str:
    """Return what a page's name shares with its translations, such as `use/student`."""
    return _PAGE_SUFFIX.sub("", name)


def page_name_for(topic: str, language: str) -> str:
    """Return the name of a topic's page in `language`, or else in the manual's own."""
    translation = f"{topic}.{language}.md"
    return translation if translation in list_files() else f"{topic}.md"


@cache
def render_page(name: str, edition: Edition) -> ManualPage:
    """Convert a page. A link to a file that the edition lacks, such as source code, becomes plain text."""
    markdown = MarkdownIt("commonmark").enable("table")
    # The manual's only HTML is comments.
    tokens = [token for token in markdown.parse(list_files()[name].read_text("utf-8")) if token.type != "html_block"]
    headings = list(_add_anchors(tokens))
    _label_cells(tokens)
    for token in tokens:
        if token.children:
            token.children = list(_resolve_links(token.children, name, edition))
        elif token.type == "fence":
            token.attrSet("tabindex", "0")  # lets the keyboard scroll long lines
    # Drawing a diagram would take a large script.
    body_tokens = [token for token in tokens[3:] if token.info != "mermaid"]  # the first three are the title
    suffix = _PAGE_SUFFIX.search(name)
    assert suffix is not None
    return ManualPage(
        title=headings[0][1],
        language=suffix["language"] or _MANUAL_LANGUAGE,
        sections=[heading for tag, heading in headings if tag == "h2"],
        body=Markup(markdown.renderer.render(body_tokens, markdown.options, {})),
    )


def _plain_text(inline: Token) -> str:
    return "".join(child.content for child in inline.children or ())


def _add_anchors(tokens: Sequence[Token]) -> Iterator[tuple[str, Heading]]:
    """Give each heading the anchor that it has on a code hosting site. Yield it with its tag."""
    for index, token in enumerate(tokens):
        if token.type == "heading_open":
            text = _plain_text(tokens[index + 1])
            anchor = re.sub(r"[^\w\- ]", "", text.lower()).replace(" ", "-")
            token.attrSet("id", anchor)
            yield token.tag, Heading(anchor, text)


def _label_cells(tokens: Sequence[Token]) -> None:
    """Give each cell its column's title, which a narrow screen shows in place of the table's header."""
    column_titles: list[str] = []
    column = 0
    for index, token in enumerate(tokens):
        # Alignment is an inline style, which the content security policy forbids.
        token.attrs.pop("style", None)
        if token.type == "table_open":
            column_titles = []
        elif token.type == "tr_open":
            column = 0
        elif token.type == "th_open":
            column_titles.append(_plain_text(tokens[index + 1]))
        elif token.type == "td_open":
            token.attrSet("data-head", column_titles[column])
            column += 1


def _resolve_links(tokens: Sequence[Token], page_name: str, edition: Edition) -> Iterator[Token]:
    """Yield a paragraph's tokens with the addresses of the edition, without the links that it cannot follow."""
    is_link_dropped = False
    for token in tokens:
        if token.type == "image":
            if url := _resolve_url(str(token.attrs["src"]), page_name, edition):
                token.attrSet("src", url)
                # The link opens the picture at its full size.
                yield from (Token("link_open", "a", 1, attrs={"href": url}), token, Token("link_close", "a", -1))
        elif token.type == "link_open":
            if url := _resolve_url(str(token.attrs["href"]), page_name, edition):
                token.attrSet("href", url)
                yield token
            else:
                is_link_dropped = True
        elif token.type == "link_close" and is_link_dropped:
            is_link_dropped = False
        else:
            yield token


def _resolve_url(target: str, page_name: str, edition: Edition) -> str | None:
    parts = urlsplit(target)
    if parts.scheme or not parts.path:
        return target  # another site, or a heading of this page
    name = posixpath.normpath(posixpath.join(posixpath.dirname(page_name), parts.path))
    if name not in edition.names:
        return None
    return parts._replace(path=edition.url_of(name)).geturl()
