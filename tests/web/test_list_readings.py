"""Keeping a list's rooms needs no second reading."""

from unittest.mock import patch

import pytest

from nodes.rooms.principals import OPERATOR
from ops.lists.courses import section_reader
from ops.lists.list_options import TermDetails
from ops.lists.rooms import read_rooms
from ops.services.imports.list_reader import ListReader
from ops.services.imports.section_import import SectionsToImport, _read_file
from ops.services.plans import Actor
from ops.web.actions.imports import ImportJob
from tests.web.uploads import open_term, preview

HAS_CONFIGURED_ROOMS = True
ROOMS = "room,seats\nA-1,40\nA-2,70\n"
LIST = "Course,Section,Hours,Room\nArt,A,Mo 8-10,A-1\nArt,A,We 8-10,A-2\n"


@pytest.fixture
def readings():
    with patch.object(section_reader, "read_sections", wraps=section_reader.read_sections) as spy:
        yield spy


def test_api_reads_a_list_once(site, readings):
    # The API imports in a child process, whose calls cannot be counted here.
    reader = ListReader("once", TermDetails(catalog=read_rooms(ROOMS.encode()).catalog), None, False)
    sections = SectionsToImport("once", (), file=LIST.encode(), faculty=1, keep_rooms=True)
    parsed_file = _read_file(reader, site.cluster.config, Actor.with_key(OPERATOR), sections)
    assert (len(parsed_file.requests), parsed_file.keeps_rooms, readings.call_count) == (2, True, 1)


def test_browser_reads_again_only_to_ignore_the_rooms(site, browse, readings, tmp_path):
    open_term(site, "toggle", ROOMS, tmp_path)
    page = browse("/pedir/lista")
    preview(page, LIST, term="toggle")
    assert (page.text("main .main"), readings.call_count) == ("Reservar aula para 2 grupos", 1)
    for toggle, sections in ((page.uncheck, "un grupo"), (page.check, "2 grupos")):
        toggle("Conservar estas aulas")
        page.submit()
        assert (page.text("main .main"), readings.call_count) == (f"Reservar aula para {sections}", 2)


@pytest.mark.parametrize(("title", "keeps_rooms"), [("Room", True), ("Notes", False)])
def test_browser_keeps_rooms_if_their_column_is_still_empty(site, browse, tmp_path, title, keeps_rooms):
    open_term(site, title, ROOMS, tmp_path)
    with patch.object(ImportJob, "plan", autospec=True, side_effect=ImportJob.plan) as plan:
        preview(browse("/pedir/lista"), f"Course,Section,Hours,{title}\nArt,A,Mo 8-10,\n", term=title)
    assert plan.call_args.args[0].parsed_file.keeps_rooms == keeps_rooms


def test_box_is_ticked_as_the_bookings_record(site, browse, tmp_path):
    open_term(site, "recorded", ROOMS, tmp_path)
    (tmp_path / "list.csv").write_text(LIST)
    site.run("import", tmp_path / "list.csv", "--faculty", 2, "--term", "recorded", "--no-keep-rooms", "--yes")
    page = browse("/pedir/lista")
    preview(page, LIST, term="recorded")
    for _ in range(2):
        assert (page.is_checked("Conservar estas aulas"), page.texts("#counts li")) == (False, ["1 sin cambios"])
        page.click("Actualizar la vista previa")
    page.check("Conservar estas aulas")
    page.click("Actualizar la vista previa")
    assert (page.is_checked("Conservar estas aulas"), page.count("#counts .changed")) == (True, 1)
