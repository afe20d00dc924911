"""/aulas with the maximum number of rooms (R12)."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import free_base_port
from ops.web.command import new_link
from projections.rooms.domain.catalog import parse_rooms
from projections.rooms.domain.limits import ROOMS_MAX
from projections.rooms.machine import RoomsMachine
from tests.process.running_cluster import aulario
from tests.unit.rooms.driver import Driver
from tests.web.site import new_context, pages_of

BUILDINGS = 16
MOST = 1_000


class University:
    """A cluster whose log the test writes directly."""

    def __init__(self, directory: Path) -> None:
        rows = [
            {"id": f"B{1 + number % BUILDINGS:02d}-C{1 + number // BUILDINGS:03d}", "kind": "classroom",
             "building": f"B{1 + number % BUILDINGS:02d}", "seats": "40"}
            for number in range(ROOMS_MAX)
        ]  # fmt: skip
        self._driver = Driver(RoomsMachine(parse_rooms(sorted(rows, key=lambda row: row["id"]))))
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
    assert aulario("init", "--dir", tmp_path, "--base-port", free_base_port()).returncode == 0
    university = University(tmp_path)
    yield university
    university.close()


@pytest.fixture
def page(university: University, tmp_path: Path, browser: Browser) -> Iterator[Page]:
    """Open the room map, with nearly half of the rooms allocated to Física."""
    university.allocate("Física", MOST)
    with pages_of(tmp_path):
        context = new_context(browser, locale="es-CO", viewport={"width": 1280, "height": 960})
        rooms_page = context.new_page()
        rooms_page.goto(new_link(tmp_path, config_in_force(tmp_path)))
        rooms_page.wait_for_url("**/hoy")
        rooms_page.get_by_role("link", name="Aulas", exact=True).click()
        rooms_page.wait_for_url("**/aulas")
        yield rooms_page
        context.close()


def test_room_map_works_with_the_maximum_number_of_rooms(university: University, page: Page) -> None:
    expect(page.locator("#plan .room.taken")).to_have_count(MOST)
    expect(page.locator("#summary")).to_have_text(re.compile(r"Quedan libres 1\s048 salones"))
    expect(page.locator("[data-state=taken]")).to_have_text(re.compile(r"1\W?000 ocupadas"))
    university.allocate("Química", 500)
    expect(page.locator("#plan .room.taken")).to_have_count(MOST + 500)

    page.get_by_role("searchbox").fill("quimica")
    expect(page.locator("#plan .room:not(.away)")).to_have_count(500)
    page.keyboard.press("Enter")
    expect(page.locator("#detail")).to_contain_text("Química")
    page.locator("#plan [aria-current]").focus()
    page.keyboard.press("End")
    page.keyboard.press("Enter")
    expect(page.locator("#detail h2")).to_have_text(re.compile(f"^B{BUILDINGS}-C"))
    assert page.evaluate("document.documentElement.scrollWidth") <= 1280


def test_closing_all_rooms_keeps_the_selection_after_a_refusal(university: University, page: Page) -> None:
    university.allocate("Química", 600)
    expect(page.locator("#plan .room.taken")).to_have_count(MOST + 600)
    page.goto(page.url + "/corregir?accion=cerrar")
    for building in page.locator("[data-all]").all():
        building.click()
    page.locator("#motivo").fill("obras")
    page.locator("button.main").click()
    expect(page.locator(".note")).to_contain_text("como máximo 1500 aulas asignadas")
    page.locator('input[name="mudar"]').uncheck()
    page.locator("button.main").click()
    expect(page.locator(".note")).to_contain_text(re.compile("no se conoce el resultado|estas aulas están ocupadas"))
    expect(page.locator('input[name="elegida"]:checked')).to_have_count(ROOMS_MAX)
    assert len(page.url) < 500
