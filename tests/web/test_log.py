"""/registro: the room map after any event, and the signature status (R25, R26)."""

import re
import shutil
from collections.abc import Sequence
from pathlib import Path

import pytest
from playwright.sync_api import Route, expect

from es.codec import Batch
from es.log.lmdb_log import DATA_FILE, LmdbLog
from ops.lab.scratch_directory import find_free_base_port
from ops.log.reader import committed_batches, open_log_readonly
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.process.running_cluster import aulario, wait_for
from tests.unit.ops.log.node_logs import keep, own_history, signed, store
from tests.unit.rooms.driver import Driver, replays
from tests.web.client import Client
from tests.web.site import Site, Visitor, pages_of

TERM = "2025-2"
SETTINGS = {"AULARIO_TERM": TERM}


@pytest.fixture(scope="module", autouse=True)
def some_events(site: Site) -> None:
    """Allocate rooms to six programs, and release one allocation."""
    for number in range(6):
        name = ("--transaction-id", f"t{number}")
        site.run("request", "--faculty", 1 + number % 2, f"Programa {number}", 5 + number, 2, *name)
    site.run("release", "t2", "--faculty", 1, "--reason", "no students")


def room_counts(page: Client) -> tuple[int, ...]:
    """Count the free, held and taken rooms on the map."""
    return tuple(page.count(f"#moment .room.{state}") for state in ("free", "held", "taken"))


def test_room_map_after_any_event_matches_a_replay(site, browse, visit, tmp_path):
    # A request takes one batch or two, so the module's seven commands alone may give too few.
    for number in range(4):
        site.run("request", "--faculty", 2, f"Otro programa {number}", 1, 0)
    # LMDB lets a process open a file only once, and the server has this one open. The cluster is idle.
    shutil.copy(site.cluster.config.server("a").data / DATA_FILE, tmp_path)
    with open_log_readonly(tmp_path) as log:
        batches = list(committed_batches(log))
    replayed = {}
    for batch, machine in zip(batches, replays(RoomsMachine(default_catalog()), batches), strict=True):
        term = machine.inventory.terms.get(TERM)
        if term is not None:
            replayed[batch.last_seq] = tuple(map(sum, zip(term.classrooms()[:3], term.labs()[:3], strict=True)))
    assert len(replayed) >= 10
    for seq, counts in replayed.items():
        assert room_counts(browse(f"/registro?evento={seq}")) == counts, seq

    page = visit(f"/registro?evento={batches[-1].last_seq}")
    for seq in sorted(replayed)[1:4]:
        page.get_by_role("slider").fill(str(seq))
        expect(page.locator("#place")).to_have_text(re.compile(f"^Evento {seq} de"))
        page.wait_for_url(f"**evento={seq}")
        for state, count in zip(("free", "held", "taken"), replayed[seq], strict=True):
            expect(page.locator(f"#moment .room.{state}")).to_have_count(count)


def test_event_is_found_by_filter_and_shows_its_changes(browse):
    page = browse("/registro")
    page.select("Tipo de evento", "Reservas canceladas")
    page.click("Filtrar")
    assert "Programa 2 ya no usa 7 aulas y 2 laboratorios" in page.text("#events tbody tr")
    page.click(page.find("#events tbody a"))
    assert "9 aulas quedaron libres" in page.text("#moment aside")
    assert page.count(".room.free.changed") == 9


def test_log_page_showing_the_newest_event_updates_live(site: Site, visit: Visitor) -> None:
    page = visit("/registro")
    expect(page.locator("#live")).to_have_text("En vivo")
    site.run("request", "--faculty", 2, "Un programa más", 3, 0)
    expect(page.locator("#events")).to_contain_text("Un programa más recibió 3 aulas")
    expect(page.locator("#moment aside")).to_contain_text("3 aulas quedaron ocupadas")


def test_a_hidden_page_is_refetched_only_once_it_is_shown(site: Site, visit: Visitor) -> None:
    hidden_page, visible_page = visit("about:blank"), visit("/registro")
    set_hidden = """value => {
        Object.defineProperty(document, "hidden", {value, configurable: true});
        document.dispatchEvent(new Event("visibilitychange"));
    }"""  # a headless browser shows every tab
    hidden_page.add_init_script(f"({set_hidden})(true)")  # a refetch that began while it was shown could finish late
    hidden_page.goto("/registro")
    for program in ("Antes de mirar", "Justo antes de mirar"):  # the second gives a wrong refetch time to finish
        site.run("request", "--faculty", 2, program, 1, 0)
        expect(visible_page.locator("#events")).to_contain_text(program)
    assert "Antes de mirar" not in hidden_page.locator("#events").inner_text()
    hidden_page.evaluate(set_hidden, False)
    expect(hidden_page.locator("#events")).to_contain_text("Justo antes de mirar")


def test_verification_badge_shows_the_last_signed_event(visit: Visitor) -> None:
    page = visit("/registro")
    expect(page.locator("#proof")).to_contain_text(re.compile(r"Firmado hasta el evento \d+, y nada fue alterado"))
    page.get_by_role("button", name="Comprobar ahora").click()
    expect(page.locator("#proof")).to_contain_text("Comprobado a las")


def test_live_update_does_not_cancel_a_form_that_is_being_submitted(site: Site, visit: Visitor) -> None:
    page = visit("/registro")
    session_checks: list[Route] = []
    page.route("**/sesion", lambda route: session_checks.append(route))
    page.locator("#prove").click()
    page.evaluate("document.getElementById('proof').dataset.outdated = ''")  # so that a refetch would replace it
    for number in range(2):  # the second refetch starts after the first has been handled
        with page.expect_response(lambda response: response.url == page.url):
            site.run("request", "--faculty", 2, f"Durante el envío {number}", 1, 0)
    with page.expect_request("**/registro/comprobar"):
        session_checks[0].continue_()


def test_verification_badge_shows_the_range_of_altered_events(tmp_path: Path) -> None:
    """The log is rewritten for another program after the witness has stored a signed checkpoint."""
    assert aulario("init", "--dir", tmp_path, "--base-port", find_free_base_port()).returncode == 0
    original, altered = (history_of(program) for program in ("Física", "Danza"))
    LmdbLog.open(tmp_path / "server-a").close()
    own_history(tmp_path, signed(tmp_path, original[0]))
    keep(tmp_path / "witness", signed(tmp_path, original[-1]))
    store(tmp_path / "server-a", altered)
    with pages_of(tmp_path) as stopped_site:
        page = stopped_site.browse("/registro")
        between = f"fue alterado entre los eventos {original[0].last_seq + 1} y {original[-1].last_seq}"
        wait_for(lambda: page.reload() and between in page.text("#proof"), "the result of the verification")


def history_of(program: str) -> Sequence[Batch]:
    """Return a log in which one program has rooms."""
    driver = Driver(RoomsMachine(default_catalog()))
    driver.format_level = 0  # the pages then expect no primary
    driver.begin_epoch()
    driver.allocate("t1", 7, 2, program=program)
    return driver.batches
