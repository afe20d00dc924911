"""The link *Help* opens the guide for the reader's role and language."""

from urllib.parse import unquote, urldefrag, urljoin, urlsplit

import pytest

from ops.web.views.manual import DIRECTORY
from tests.process.running_cluster import aulario, find_free_base_port
from tests.web.in_process import in_process_cluster
from tests.web.requesters import linked_requester
from tests.web.site import Site

HELP = {"en": "Help", "es": "Ayuda"}
SUFFIXES = {"en": ".md", "es": ".es.md"}
PAGES = sorted(path.relative_to(DIRECTORY).as_posix() for path in DIRECTORY.rglob("*.md"))


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    with (directory / "aulario.toml").open("a") as file:
        file.write("\n[web]\npublic_timetable = true\n")
    with in_process_cluster(directory) as cluster:
        yield Site(cluster)


def title_of(name):
    return (DIRECTORY / name).read_text(encoding="utf-8").splitlines()[0].removeprefix("# ")


def first_page_of(site, role, language):
    if role == "lecturer":
        return linked_requester(site, "ana@example.edu", language)
    if role == "student":
        return site.browse("/horario", language=language, signed_in=False)
    return site.browse("/", role, language=language)


def addresses_in(page, selector):
    """Return the addresses of the links, pictures, style sheets and scripts within an element."""
    elements = page.find_all(f"{selector} [href], {selector} [src]")
    return {urljoin(page.url, element["href"] or element["src"]) for element in elements}


@pytest.mark.parametrize("language", HELP)
@pytest.mark.parametrize(
    ("role", "guide"),
    [
        ("operator:local", "registrar"),
        ("faculty:1", "coordinator"),
        ("auditor:local", "coordinator"),
        ("lecturer", "lecturer"),
        ("student", "student"),
    ],
)
def test_help_opens_the_guide_for_the_role_and_language(site, role, guide, language):
    page = first_page_of(site, role, language)
    page.click(page.find("header a", HELP[language]))
    assert page.text("h1") == title_of(f"use/{guide}{SUFFIXES[language]}")
    assert page.count("#untranslated") == 0


@pytest.mark.parametrize("language", HELP)
@pytest.mark.parametrize("role", ["operator:local", "lecturer", "student"])
def test_guide_is_accessible_and_fits_its_window(site, check_look, role, language):
    page = first_page_of(site, role, language)
    page.click(page.find("header a", HELP[language]))
    check_look(page, f"help-{role.partition(':')[0]}")


@pytest.mark.parametrize("name", ["reference/imports.md", "reference/configuration.md", "internals/performance.md"])
def test_wide_tables_and_commands_fit_the_window(browse, check_look, name):
    check_look(browse(f"/ayuda/{name}"), f"help-{name.partition('/')[2]}")


def test_coordinators_guide_opens_in_the_browser(site, visit):
    page = visit.show(first_page_of(site, "faculty:1", "en"))
    with page.expect_navigation():
        page.get_by_role("link", name="Help").click()
    assert page.locator("article h2").first.inner_text().startswith("Look something up")


def test_browser_shows_the_pictures(visit):
    page = visit("/ayuda")
    widths = page.locator("article img").evaluate_all("images => images.map(image => image.naturalWidth)")
    assert widths and min(widths) > 0


@pytest.mark.parametrize(
    ("start", "end"),
    [
        ("/ayuda", "/ayuda/use/registrar.es.md"),
        ("/horario/ayuda", "/horario/ayuda/use/student.es.md"),
        ("/ayuda/use/lecturer.md", "/ayuda/use/lecturer.es.md"),
        ("/ayuda/use/terms.md", "/ayuda/use/terms.md"),
    ],
)
def test_switching_the_language_switches_the_guide(browse, start, end):
    page = browse(start, language="en")
    page.click("Español")
    assert urlsplit(page.url).path == end


@pytest.mark.parametrize("width", [320, 390, 1241, 1280])
def test_link_stays_in_the_window_when_updates_stop(visit, width):
    page = visit("/hoy")
    page.set_viewport_size({"width": width, "height": 800})
    right_edge = page.locator("#live").evaluate("""state => {
        state.className = "state silent";
        state.textContent = "Sin actualizar desde las 09:55:13";
        return document.querySelector(".help").getBoundingClientRect().right;
    }""")
    assert right_edge <= width


def test_untranslated_page_names_its_language(browse):
    page = browse("/ayuda/use/terms.md", language="es")
    assert page.text("#untranslated") == "Esta página está en inglés."
    assert page.find("article")["lang"] == "en"


def test_every_link_of_the_manual_leads_to_a_file_and_its_heading(site):
    page, addresses, anchors = linked_requester(site, "ana@example.edu"), set(), {}
    for name in PAGES:
        page.goto(f"/ayuda/{name}")
        anchors[page.url] = {element["id"] for element in page.find_all("main [id]")}
        addresses |= addresses_in(page, "main")
        assert "<!--" not in page.text("main")
    local_addresses = [urldefrag(address) for address in addresses if address.startswith(site.url)]
    assert {url for url, _ in local_addresses} > anchors.keys()
    for url, anchor in local_addresses:
        if url not in anchors:
            assert page.get(url).status == 200, url
        elif anchor:
            assert unquote(anchor) in anchors[url], f"{url}#{anchor}"


def test_link_to_source_code_is_plain_text(browse):
    page = browse("/ayuda/internals/performance.md")
    assert "a function checks an idempotency key" in page.text("article")
    assert page.links("a function") == []


def test_example_is_shown_as_text(browse):
    response = browse("/ayuda").get("/ayuda/nginx/load-balancer.conf")
    assert response.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert response.content == (DIRECTORY / "nginx/load-balancer.conf").read_bytes()


def test_sample_list_is_downloaded(browse):
    assert browse("/ayuda").get("/ayuda/examples/rooms.csv").filename == "rooms.csv"


@pytest.mark.parametrize("name", ["use", "use/none.md", "../pyproject.toml", "%2e%2e/README.md", "/etc/passwd"])
def test_only_files_of_the_manual_are_served(browse, name):
    assert browse("/ayuda").get(f"/ayuda/{name}").status == 404


@pytest.mark.parametrize("language", HELP)
def test_students_guide_needs_nothing_outside_the_timetable(browse, language):
    page = browse("/horario/ayuda", language=language, signed_in=False)
    addresses = addresses_in(page, "html")
    assert any(address.endswith(".md") for address in addresses), "it links to its translation"
    for address in addresses:
        assert urlsplit(address).path.startswith("/horario") and page.get(address).status == 200, address


def test_visitor_can_open_no_other_page_of_the_manual(browse):
    visitor = browse("/horario", signed_in=False)
    served = [name for name in PAGES if visitor.get(f"/horario/ayuda/{name}").status != 404]
    assert served == ["use/student.es.md", "use/student.md"]
    visitor.goto("/ayuda/use/registrar.md")
    assert urlsplit(visitor.url).path == "/entrar"
