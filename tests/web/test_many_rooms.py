"""/aulas with the maximum number of rooms (R12)."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import expect

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.limits import ROOMS_MAX
from projections.rooms.machine import RoomsMachine
from tests.process.running_cluster import aulario, wait_for
from tests.unit.rooms.driver import Driver
from tests.web.site import Site, Visitor, pages_of

BUILDINGS = 16
MOST = 1_000


class University:
    """A cluster whose log the test writes directly."""

    def __init__(self, directory: Path) -> None:
        rooms = []
        for number in range(ROOMS_MAX):
            building = f"B{1 + number % BUILDINGS:02d}"
            rooms.append(Room(f"{building}-C{1 + number // BUILDINGS:03d}", "classroom", building, 40))
        self._driver = Driver(RoomsMachine(Catalog.of(sorted(rooms))))
        self._driver.format_level = 0  # the pages then expect no primary
        self._driver.begin_epoch()
        self._term = config_in_force(directory).term
        self._log = LmdbLog.open(directory / "server-a")
        self._written = 0

    def allocate(self, program: str, classrooms: int) -> None:
        self._driver.allocate(program, classrooms, 0, program_id=1 + self._written, program=program, term=self._term)
        new = self._driver.batches[self._written :]
        self._log.write(LogWrite(new, commit_seq=new[-1].last_seq))
        self._written += len(new)

    def close(self) -> None:
        self._log.close()


@pytest.fixture
def university(tmp_path: Path) -> Iterator[University]:
    assert aulario("init", "--dir", tmp_path, "--base-port", find_free_base_port()).returncode == 0
    university = University(tmp_path)
    yield university
    university.close()


@pytest.fixture
def site(university: University, tmp_path: Path) -> Iterator[Site]:
    """Serve the pages, with nearly half of the rooms allocated to Física."""
    university.allocate("Física", MOST)
    with pages_of(tmp_path) as stopped_site:
        yield stopped_site


def test_room_map_works_with_the_maximum_number_of_rooms(university: University, visit: Visitor) -> None:
    page = visit("/aulas")
    expect(page.locator("#plan .room.taken")).to_have_count(MOST)
    expect(page.locator("#summary")).to_have_text(re.compile(r"Quedan libres 1\s048 aulas"))
    expect(page.locator("[data-state=taken]")).to_have_text(re.compile(r"1\W?000 ocupadas"))
    university.allocate("Química", 500)
    expect(page.locator("#plan .room.taken")).to_have_count(MOST + 500)

    page.locator("main [type=search]").fill("quimica")
    expect(page.locator("#plan .room:not(.away)")).to_have_count(500)
    page.keyboard.press("Enter")
    expect(page.locator("#detail")).to_contain_text("Química")
    page.locator("#plan [aria-current]").focus()
    page.keyboard.press("End")
    page.keyboard.press("Enter")
    expect(page.locator("#detail h2")).to_have_text(re.compile(f"^B{BUILDINGS}-C"))
    assert page.evaluate("document.documentElement.scrollWidth") <= 1280


def test_closing_all_rooms_keeps_the_selection_after_a_refusal(university: University, site: Site) -> None:
    university.allocate("Química", 600)
    page = site.browse("/aulas")
    wait_for(lambda: page.reload() and page.count("#plan .room.taken") == MOST + 600, "the allocations on the map")
    page.goto("/aulas/corregir?accion=cerrar")
    for room in page.find_all("[name=elegida]"):
        room.node.attrs["checked"] = "checked"
    page.fill("#motivo", "obras")
    page.submit()
    assert "como máximo 1500 aulas reservadas" in page.text(".note")
    page.uncheck("[name=mudar]")
    page.submit()
    assert re.search("no se conoce el resultado|estas aulas están ocupadas", page.text(".note"))
    assert page.count("[name=elegida][checked]") == ROOMS_MAX
    assert len(page.url) < 500
