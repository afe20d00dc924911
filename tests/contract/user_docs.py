"""Read the Python code, commands and HTTP addresses that README.md and docs/ show."""

import re
from typing import NamedTuple

_FENCED_BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
# In `docker compose exec aulario aulario status`, the first `aulario` is the service.
_COMMAND = re.compile(
    r"(?:^\s*(?:\$ )?(?:\w+=\S+ )*|\$\(|[|&;] |/bin/|compose exec aulario |compose run --rm )aulario ([a-z-].*)",
    re.MULTILINE,
)
_OWN_URL = re.compile(r"https?://(?:127\.0\.0\.1|localhost|10\.[\d.]+|rooms\.example\.edu)(?::(\d+))?(/[^\s`\"')]+)")
_PAGES_PORT = "9680"
_FOREIGN_PATHS = ("/etc/", "/srv/", "/var/", "/opt/", "/oauth2/")  # files, and the routes of oauth2-proxy


class Page(NamedTuple):
    name: str
    prose: str
    blocks: list[tuple[str, str]]  # the language and text of each block of code

    @property
    def spans(self):
        return re.findall(r"`([^`\n]+)`", self.prose)

    @property
    def shell_text(self):
        """The blocks without a language, with continued lines joined."""
        text = "".join(code for language, code in self.blocks if not language)
        return re.sub(r"\\\n\s*", "", text)


class Address(NamedTuple):
    target: str
    method: str | None = None
    server: str | None = None  # "web" or "health", if the docs show which


def read_pages(root):
    """Return the pages under `root`. An example program or an nginx file is a page with one block."""
    pages = []
    for path in sorted([root / "README.md", *root.glob("docs/**/*")]):
        if path.suffix not in (".md", ".py", ".conf"):
            continue
        name = path.relative_to(root).as_posix()
        text = path.read_text(encoding="utf-8")
        if path.suffix == ".md":
            pages.append(Page(name, _FENCED_BLOCK.sub("", text), _FENCED_BLOCK.findall(text)))
        else:
            pages.append(Page(name, "", [("python" if path.suffix == ".py" else "nginx", text)]))
    return pages


def tables(page, first_title):
    """Yield the rows of each table whose first column has this title. A row has the code spans of each cell."""
    for table in re.findall(rf"^\| {first_title} \|.*\n\|[-:|]+\n((?:\|.*\n)+)", page.prose, re.MULTILINE):
        yield [[re.findall(r"`([^`]+)`", cell) for cell in row.split("|")[1:-1]] for row in table.splitlines()]


def command_lines(page):
    """Yield the arguments of each `aulario` command."""
    for text in (page.shell_text, *page.spans):
        for line in _COMMAND.findall(text):
            yield re.split(r" [|&#]|\)", line)[0]  # the rest is a comment, or belongs to another program
    # The list of commands has the form: `aulario term` (`list`, `open`)
    for group, names in re.findall(r"`aulario ([a-z -]+)` \((`[a-z-]+`(?:, `[a-z-]+`)*)\)", page.prose):
        yield from (f"{group} {name.strip('`')}" for name in names.split(", "))


def addresses(page):
    """Yield each address of the API, the pages and the health checks."""
    is_api_page = page.name == "docs/reference/http-api.md"
    for span in page.spans:
        match = re.fullmatch(r"(?:([A-Z]+) )?(/[a-z]\S*)", span)
        if not match or match[2].startswith(_FOREIGN_PATHS):
            continue
        method, target = match.groups()
        if is_api_page and not target.startswith("/api"):
            target = f"/api{target}"
        yield Address(target, method, "health" if page.name == "docs/reference/metrics.md" else None)

    for port, target in _OWN_URL.findall(page.prose + page.shell_text):
        if not target.startswith(_FOREIGN_PATHS):
            yield Address(target, server="web" if port in ("", _PAGES_PORT) else "health")

    for options, target in re.findall(r'curl (.*)"\$API(/[^"]*)"', page.shell_text):
        yield Address(f"/api{target}", _curl_method(options), "web")

    for language, code in page.blocks:
        if language == "nginx":
            yield from (Address(path, server="web") for path in _nginx_paths(code))


def api_parameters(page):
    """Yield the query parameters that the API's page shows without a route, as in `?plan=true`."""
    if page.name == "docs/reference/http-api.md":
        for span in page.spans:
            if re.fullmatch(r"\??[a-z_]+=\S*", span):
                yield from re.findall(r"([a-z_]+)=", span)


def _curl_method(options):
    if match := re.search(r"-X (\w+)", options):
        return match[1]
    return "PUT" if "-T" in options.split() else "GET"


def _nginx_paths(configuration):
    for modifier, location in re.findall(r"^\s*location ([=~] )?([/^]\S*) \{", configuration, re.MULTILINE):
        if modifier == "~ ":
            pattern = re.sub(r"\(\?<!.*?\)|\(/\|\$\)|^\^|\$$", "", location)  # without its assertions
            yield from _expand_groups(re.sub(r"(\[\^/\]|\.)\+", "x", pattern))
        elif not location.startswith(_FOREIGN_PATHS):
            yield location


def _expand_groups(pattern):
    """Return the texts that a pattern such as `/a(/b|/c)?` matches."""
    group = re.search(r"\(([^()]*)\)(\??)", pattern)
    if group is None:
        return {pattern}
    choices = group[1].split("|")
    if group[2]:
        choices.append("")
    texts = set()
    for choice in choices:
        texts |= _expand_groups(pattern[: group.start()] + choice + pattern[group.end() :])
    return texts
