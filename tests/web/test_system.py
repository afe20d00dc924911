"""/sistema shows the primary and the number of copies (R27). Pages survive a failover (R2) and show when their
data is stale (R4).
"""

import re
import signal
from concurrent.futures import ThreadPoolExecutor

from playwright.sync_api import expect

from ops.lab.report.resource_usage import child_pids
from tests.process.running_cluster import aulario, wait_for
from tests.web.site import Site, Visitor

CLUSTER = ("--faculties", 2, "--profile", "slow")


def test_page_shows_the_new_primary_and_one_copy_after_failover(site: Site, visit: Visitor) -> None:
    page, rooms = visit("/sistema"), visit("/aulas?vista=mapa")
    expect(page.locator("main")).to_contain_text(re.compile(r"El servidor a es el primario desde .*en 2 réplicas"))
    expect(page.locator("#diagnosis")).to_contain_text("En buen estado")
    rooms.evaluate("window.isFirst = true")
    site.cluster.kill(site.cluster.active()["pid"])
    expect(page.locator("main")).to_contain_text(re.compile(r"El servidor b es el primario desde .*una sola réplica"))
    diagnosis = r"En riesgo: solo server-b guarda.*No hay respuesta de server-a.*ejecute aulario server a --dir"
    expect(page.locator("#diagnosis")).to_contain_text(re.compile(diagnosis, re.DOTALL))
    dead = page.locator("tbody tr").filter(has_text="Servidor a").locator("td")
    assert dead.all_inner_texts()[1:5] == ["no responde", "–", "–", "–"], "unknown values are shown as dashes"

    aulario("request", "--dir", site.cluster.directory, "--faculty", 1, "Biología", 4, 0)
    expect(rooms.locator("#plan").get_by_title("Biología")).to_have_count(4)
    assert rooms.evaluate("window.isFirst"), "the page was not reloaded"


def followers(site: Site) -> list[int]:
    """Return the pids of the web server's log readers."""
    return child_pids(site.cluster.wait_alive(site.url)["pid"])


def test_page_shows_stale_data_while_log_readers_are_frozen(site: Site, visit: Visitor) -> None:
    page = visit("/aulas?vista=mapa")
    expect(page.locator("#live")).to_have_text("En vivo")
    for pid in followers(site):
        site.cluster.kill(pid, signal.SIGSTOP)
    stale = re.compile(r"Sin actualizar desde las \d\d:\d\d:\d\d")
    expect(page.locator("#live")).to_have_text(stale)
    aulario("request", "--dir", site.cluster.directory, "--faculty", 1, "Danza", 4, 0)
    new_page = visit("/aulas?vista=mapa")

    def show_the_same_time() -> bool:  # a page whose frames are late shows the time of its last frame for a moment
        first, second = (shown.locator("#live").inner_text() for shown in (page, new_page))
        return first == second and bool(stale.search(first))

    wait_for(show_the_same_time, "the same time of the last update on both pages")
    expect(page.locator("#plan").get_by_title("Danza")).to_have_count(0)

    site.cluster.thaw()
    expect(page.locator("#live")).to_have_text("En vivo")
    expect(page.locator("#plan").get_by_title("Danza")).to_have_count(4)


def test_web_server_crash_affects_no_request_and_open_pages_reconnect(site: Site, visit: Visitor) -> None:
    page, web_status = visit("/aulas?vista=mapa"), site.cluster.wait_alive(site.url)
    expect(page.locator("#live")).to_have_text("En vivo")
    options = ("--dir", site.cluster.directory, "--faculty", 1)
    with ThreadPoolExecutor() as programs:
        futures = [programs.submit(aulario, "request", *options, f"Idiomas {number}", 1, 0) for number in range(6)]
        site.cluster.kill(web_status["pid"])
        assert [future.result().returncode for future in futures] == [0] * 6
    expect(page.locator("#live")).to_have_text(re.compile("Sin actualizar"))

    site.restart_web_server()
    expect(page.locator("#live")).to_have_text("En vivo")
    expect(page.locator("#plan").get_by_title("Idiomas")).to_have_count(6)
    visit.complaints.clear()  # the browser logged the failed connections
