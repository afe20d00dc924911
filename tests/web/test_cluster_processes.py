"""Pages that need the processes of `aulario up`: its sign-in link and a failover."""

import re
import signal

from playwright.sync_api import expect

CLUSTER = ("--faculties", 2, "--profile", "slow")


def test_link_that_up_prints_signs_in(site, browse):
    page = browse("/entrar", signed_in=False)
    page.sign_in(site.cluster.ready["web"]["url"])
    assert page.url.endswith("/hoy")


def test_unknown_outcome_is_retried_until_the_single_result_arrives(site, visit):
    page = visit("/pedir?facultad=1&programa=Astronomía&salones=3&laboratorios=1")
    # Without a frozen witness, the failover could finish before a busy browser submits the form.
    site.cluster.kill(site.cluster.complete_status()["witness"]["pid"], signal.SIGSTOP)
    site.cluster.kill(site.cluster.active()["pid"])
    page.get_by_role("button", name="Solicitar").click()
    expect(page.locator("h1")).to_have_text("Esperando el resultado")
    site.cluster.thaw()
    expect(page.locator("h1")).to_have_text("Astronomía recibió 4 aulas")
    assert [row["program"] for row in site.rows("allocations")].count("Astronomía") == 1


def test_open_preview_says_that_a_restart_ended_it(site, visit):
    pages = {"has expired": visit("/pedir/lista", language="en"), "ya no está disponible": visit("/pedir/lista")}
    content = b"Faculty,Course,Hours\n1,Art,Mo 8-10\n"
    for page in pages.values():
        page.set_input_files("#archivo", {"name": "art.csv", "mimeType": "text/csv", "buffer": content})
        page.click("main button.main")
        expect(page.locator("#counts")).to_be_visible()
        # The content appears before the scripts have loaded, and a page without them cannot reconnect.
        expect(page.locator("#live")).to_have_text(re.compile("Live|En vivo"))
    site.cluster.kill(site.cluster.wait_alive(site.url)["pid"])
    site.restart_web_server()
    for notice, page in pages.items():
        expect(page.locator("h1")).to_contain_text(notice)
        # A page that still had its old place would be refused, and would fetch itself again and again.
        expect(page.locator("#live")).to_have_text(re.compile("Live|En vivo"))
    visit.complaints.clear()  # the browser logged the failed connections
