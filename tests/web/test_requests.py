"""/solicitudes: pending proposals come first, and each request has a timeline (R15, R16)."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from ops.terminal.exit_codes import OK, REFUSED
from tests.process.running_cluster import aulario
from tests.process.wire_client import Clients, Dealer, ack, sol, wire_clients
from tests.process.wire_keys import WireKeys
from tests.web.site import Site, Visitor

CLUSTER = ("--faculties", 2)
SETTINGS = {
    "AULARIO_TIMING_PROFILE": "slow",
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
    expect(rows.first).to_contain_text(re.compile("Danza.*-C\\d\\d B\\d\\d-L\\d\\d.*espera respuesta", re.DOTALL))

    rows.first.get_by_role("link").click()
    expect(page.locator("h1")).to_have_text("Hay 4 aulas apartadas para Danza")
    faculty.ask(ack(held, "REJECT"))
    expect(page.locator("h1")).to_have_text("La facultad rechazó 4 aulas para Danza")
    expect(page.locator(".story li").last).to_contain_text("La facultad las rechazó, y quedaron libres.")


def test_page_shows_the_same_times_as_the_terminal_and_names_the_zone(site: Site, visit: Visitor) -> None:
    ask(site, "Geografía", 1, "--transaction-id", "clock")
    explanation = aulario("explain", "clock", "--dir", site.cluster.directory).stdout
    times = re.findall(r"  ([\d-]+ [\d:]+)  event", explanation)
    page = visit("/solicitudes?programa=geografia")
    page.get_by_role("link", name="Geografía").click()
    expect(page.locator(".story time")).to_have_text([times[0], times[-1]])
    expect(page.get_by_role("contentinfo")).to_contain_text("Zona horaria: Asia/Kathmandu")


def test_requests_are_found_by_program_and_result(site: Site, visit: Visitor) -> None:
    ask(site, "Música", 1)
    ask(site, "Música", 900)
    page = visit("/solicitudes?programa=musica&resultado=confirmed")
    expect(page.locator("#requests tbody tr")).to_contain_text(re.compile(r"B\d\d-C\d\d.* B\d\d-L\d\d\s*reservada"))
    page = visit("/solicitudes")
    page.get_by_role("searchbox").fill("musica")
    page.get_by_role("combobox", name="Resultado").select_option("denegada")
    page.get_by_role("button", name="Filtrar").click()
    rows = page.locator("#requests tbody tr")
    expect(rows).to_have_count(1)
    expect(rows).to_contain_text("900 salones y 2 laboratorios")


def test_a_denial_says_how_many_rooms_were_missing(site: Site, visit: Visitor) -> None:
    ask(site, "Filosofía", 1)
    ask(site, "Derecho", 500, "--transaction-id", "many")
    page = visit("/solicitudes?programa=derecho")
    page.get_by_role("link", name="Derecho").click()
    expect(page.locator("h1")).to_have_text("No había aulas suficientes para Derecho")
    expect(page.locator(".why").first).to_contain_text(
        re.compile(r"La solicitud era de 500 salones y 2 laboratorios\. .*: faltaban \d+ aulas")
    )
    expect(page.locator("#remedies")).to_contain_text("Solicitar menos aulas")
    expect(page.locator("#blocked")).to_contain_text("toda la semana")
    expect(page.locator("#blocked a").first).to_have_attribute("href", re.compile(r"^/solicitudes/\d+$"))
    page.get_by_text("Detalles técnicos").click()
    expect(page.locator(".arrows")).to_contain_text(re.compile("SOL.*RES", re.DOTALL))
    page.get_by_role("link", name="Solicitar de nuevo").click()
    expect(page.get_by_label("Programa")).to_have_value("Derecho")
    expect(page.get_by_label("Salones")).to_have_value("500")
