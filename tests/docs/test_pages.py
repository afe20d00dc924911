"""The manual matches the code's roles, codes and rules, and its links are valid."""

import re
from pathlib import Path

import pytest

from nodes.rooms.wire.messages import FORBIDDEN, NOT_ACTIVE, STATUSES
from projections.rooms import commands

ROOT = Path(__file__).parents[2]
PATTERNS = ("*.md", "docs/**/*.md", "tests/**/*.md")
PAGES = {str(page.relative_to(ROOT)): page for pattern in PATTERNS for page in ROOT.glob(pattern)}
REPLICATION = PAGES["docs/internals/replication.md"].read_text(encoding="utf-8")


def test_index_links_every_page() -> None:
    index = ROOT / "docs/README.md"
    linked = {index.parent / target for target in re.findall(r"\]\(([^)#]+)", index.read_text(encoding="utf-8"))}
    assert set(ROOT.glob("docs/**/*.md")) - linked == {index}


def test_every_page_that_the_code_names_exists() -> None:
    for pattern in ("es/**/*.py", "projections/**/*.py", "nodes/**/*.py", "ops/**/*.py", "grafana/**/*.yml"):
        for path in ROOT.glob(pattern):
            named = set(re.findall(r"docs/[\w./-]+\.md", path.read_text(encoding="utf-8")))
            assert named <= PAGES.keys(), path


def test_every_status_and_code_is_documented() -> None:
    constants = {name for name, value in vars(commands).items() if name == value}
    codes = {*constants, NOT_ACTIVE, FORBIDDEN} - {*STATUSES, commands.LABS_EXHAUSTED}  # the last one is an alert
    clients = PAGES["docs/reference/zeromq.md"].read_text(encoding="utf-8")
    statuses = clients.split("| status |")[1].split("\n\n")[0]
    for word in (*STATUSES, *codes):
        assert f"`{word}`" in statuses, f"{word} is not in the table of statuses"
    for code in codes:
        assert f"\n| `{code}` | " in clients, f"nothing says what {code} means"


@pytest.mark.parametrize("name", PAGES)
def test_links_point_to_existing_files_headings_and_tests(name: str) -> None:
    page = PAGES[name]
    links = re.findall(r"\[([^]]+)\]\(([^)#:]*)(?:#([^):]*))?\)", page.read_text(encoding="utf-8"))
    for text, target, heading in links:
        path = page.parent / target if target else page
        assert path.exists(), f"{name} links to {target}"
        if heading:
            assert heading in headings(path), f"{name} links to {target}#{heading}"
        if test := re.fullmatch(r"`(test_\w+)(\*?)`", text):
            pattern = rf"def {test[1]}" + ("" if test[2] else r"\b")
            assert re.search(pattern, path.read_text(encoding="utf-8")), f"{name} names {text}"


@pytest.mark.parametrize("name", PAGES)
def test_every_mentioned_path_exists(name: str) -> None:
    text = PAGES[name].read_text(encoding="utf-8")
    for path in re.findall(r"`((?:es|projections|nodes|ops|tests|grafana|docs)/[\w./-]+)`", text):
        assert (ROOT / path).exists(), f"{name} names {path}"


def headings(page: Path) -> set[str]:
    """Return the anchors of a page's headings."""
    titles = re.findall(r"^#+ (.+)$", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in titles}


def test_every_documented_replication_rule_has_a_test_named_after_it() -> None:
    sources = "".join(
        path.read_text(encoding="utf-8") for path in (ROOT / "tests/unit/es/replication").glob("test_*.py")
    )
    rules = re.findall(r"^### (R\d+b?) ", REPLICATION, re.MULTILINE)
    assert len(rules) == 22
    for rule in rules:
        assert f"def test_{rule.lower()}_" in sources, f"no test is called test_{rule.lower()}_…"


def test_every_rule_that_the_code_cites_is_documented() -> None:
    requirements = PAGES["tests/requirements.md"].read_text(encoding="utf-8")
    documented = set(re.findall(r"^\| ((?:A|CP)\d+) \|", requirements, re.MULTILINE))
    for folder in ("es", "projections", "nodes", "ops"):
        for path in (ROOT / folder).rglob("*.py"):
            cited = set(re.findall(r"\b(?:A|CP)[1-9]\d?\b", path.read_text(encoding="utf-8")))
            assert cited <= documented, f"{path} cites {cited - documented}"


def test_every_message_on_the_troubleshooting_page_is_in_the_source() -> None:
    modules = (path for top in ("es", "nodes", "ops") for path in (ROOT / top).rglob("*.py"))
    sources = "".join(path.read_text(encoding="utf-8") for path in modules)
    table = (
        PAGES["docs/operate/troubleshooting.md"].read_text(encoding="utf-8").split("| message |")[1].split("\n\n")[0]
    )
    fragments = re.findall(r"`([^`]+)`", " ".join(row.split("|")[1] for row in table.splitlines()[2:]))
    assert len(fragments) > 5
    assert [fragment for fragment in fragments if fragment not in sources] == []
