"""/solicitudes: pending proposals come first, and each request has a timeline (R15, R16)."""

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from ops.commands.terminal.exit_codes import OK
from ops.errors import REFUSED
from tests.process.wire_client import Clients, Dealer, ack, sol, wire_clients
from tests.process.wire_keys import WireKeys
from tests.web.site import Site, Visitor

SETTINGS = {
    "AULARIO_TIMING_ACK_TIMEOUT_MS": "600000",
    "AULARIO_TERM": "2025-2",
    "AULARIO_TIME_ZONE": "Asia/Kathmandu",
}
"""The long timeout keeps proposals from expiring during a test."""

TERM = "2025-2"


@pytest.fixture
def clients(site: Site) -> Iterator[Clients]:
    """Return wire clients for the test faculty 501."""
    with wire_clients(WireKeys(site.cluster)) as test_clients:
        yield test_clients


@pytest.fixture
def faculty(site: Site, clients: Clients) -> Dealer:
    """Connect the test faculty to the primary."""
    return clients.dealer(site.cluster.active()["requests"])


def ask(site: Site, program: str, classrooms: int, *options: str) -> None:
    """Run `aulario request` for faculty 1. The term has 380 classrooms."""
    code = REFUSED if classrooms > 380 else OK
    site.run("request", "--faculty", 1, program, classrooms, 2, *options, code=code)


def test_pending_proposals_are_listed_first(site: Site, visit: Visitor, faculty: Dealer) -> None:
    page = visit("/solicitudes")
    held = sol(TERM, 3, 1, programa="Danza")
    assert faculty.ask(held)["tipo"] == "PROP"
    ask(site, "Historia", 2)
    rows = page.locator("#requests tbody tr")
    expect(rows.nth(1)).to_contain_text("Historia")
    expect(rows.first).to_contain_text(re.compile("Danza.*-C\\d\\d, B\\d\\d-L\\d\\d.*espera respuesta", re.DOTALL))

    rows.first.get_by_role("link").click()
    expect(page.locator("h1")).to_have_text("Hay 4 aulas apartadas para Danza")
    faculty.ask(ack(held, "REJECT"))
    expect(page.locator("h1")).to_have_text("La facultad rechazó 4 aulas para Danza")
    expect(page.locator(".story li").first).to_contain_text("La facultad las rechazó, y quedaron libres.")


def test_page_shows_the_same_times_as_the_terminal_and_names_the_zone(site, browse):
    ask(site, "Geografía", 1, "--transaction-id", "clock")
    times = re.findall(r"  ([\d-]+ [\d:]+)  event", site.run("explain", "clock"))
    page = browse("/solicitudes?programa=geografia")
    page.click("Geografía")
    assert page.texts(".story time") == [times[-1], times[0]]
    assert "Zona horaria: Asia/Kathmandu" in page.text("footer")


def test_requests_are_found_by_program_and_result(site, browse):
    ask(site, "Música", 1)
    ask(site, "Música", 900)
    page = browse("/solicitudes?programa=musica&resultado=confirmed")
    assert re.search(r"B\d\d-C\d\d.* B\d\d-L\d\d\s*reservada", page.text("#requests tbody tr"))
    page.goto("/solicitudes")
    page.fill("[name=programa]", "musica")
    page.select("Resultado", "sin aula")
    page.click("Filtrar")
    assert "900 aulas y 2 laboratorios" in page.text("#requests tbody tr")


def test_a_denial_says_how_many_rooms_were_missing(site, browse):
    ask(site, "Filosofía", 1)
    ask(site, "Derecho", 500, "--transaction-id", "many")
    page = browse("/solicitudes?programa=derecho")
    page.click("Derecho")
    assert page.text("h1") == "No había aulas suficientes para Derecho"
    reason = page.texts(".why")[0]
    assert re.search(r"La solicitud era de 500 aulas y 2 laboratorios\. .*: faltaban \d+ aulas", reason)
    assert "Solicitar menos aulas" in page.text("#remedies")
    assert "toda la semana" in page.text("#blocked")
    assert re.fullmatch(r"/solicitudes/\d+", page.find_all("#blocked a")[0]["href"])
    assert re.search("SOL.*RES", page.text(".arrows"))
    page.click("Solicitar de nuevo")
    assert (page.value("Curso o evento"), page.value("Aulas")) == ("Derecho", "500")
