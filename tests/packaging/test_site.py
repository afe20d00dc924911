"""`make docs` builds a site without broken links, and publishes nothing else from the checkout."""

import shutil
import subprocess
import sys
from pathlib import Path
from urllib.parse import unquote, urlsplit

import pytest
from markdown_it import MarkdownIt
from selectolax.lexbor import LexborHTMLParser

from tests.packaging.environments import REPOSITORY
from tests.waiting import WITHIN_S


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    checkout = tmp_path_factory.mktemp("checkout")
    for folder in ("docs", "es", "tests"):
        shutil.copytree(REPOSITORY / folder, checkout / folder, ignore=shutil.ignore_patterns("__pycache__"))
    for file in (*REPOSITORY.glob("*.md"), REPOSITORY / "mkdocs.yml"):
        shutil.copy(file, checkout)
    (checkout / "cluster/keys").mkdir(parents=True)
    (checkout / "cluster/keys/server-a.key_secret").write_text("secret")
    command = [Path(sys.executable).with_name("zensical"), "build", "--strict"]
    process = subprocess.run(command, cwd=checkout, capture_output=True, text=True, timeout=WITHIN_S)
    assert process.returncode == 0, process.stdout + process.stderr
    return checkout / "build/site"


def test_cluster_in_the_checkout_is_not_published(site):
    assert list(site.rglob("*.key_secret")) == []


def test_every_linked_file_is_published(site):
    """Zensical checks only the links to pages."""
    targets = set()
    for page in site.rglob("*.html"):
        for element in LexborHTMLParser(page.read_text(encoding="utf-8")).css("article a[href], article img"):
            url = urlsplit(element.attributes.get("href") or element.attributes["src"])
            if url.path and not url.scheme:
                targets.add((page.parent / unquote(url.path)).resolve())
    assert site / "docs/nginx/load-balancer.conf" in targets
    assert [target for target in targets if not target.is_file()] == []


def test_lists_and_code_blocks_are_nested_as_in_commonmark(site):
    """Zensical needs four spaces of indentation, and does not warn."""
    markdown = MarkdownIt("commonmark").enable("table")
    for source in (*REPOSITORY.glob("docs/**/*.md"), *REPOSITORY.glob("*.md")):
        name = source.relative_to(REPOSITORY).as_posix().replace("README", "index")
        built = LexborHTMLParser((site / name).with_suffix(".html").read_text(encoding="utf-8")).css_first("article")
        expected = LexborHTMLParser(markdown.render(source.read_text(encoding="utf-8")))
        for selector in ("ol", "li", "li li", "li pre", "td"):
            assert len(built.css(selector)) == len(expected.css(selector)), f"{selector} in {name}"
