"""How a list that is sent again is divided."""

from pathlib import Path
from unittest.mock import patch

import pytest

from ops.lists import requests
from ops.lists.courses import section_reader
from ops.lists.list_options import ListOptions
from ops.services.imports.list_import import with_list_choices
from ops.services.imports.term_for_import import term_details
from tests.laws.campus import opened_campus, run_command
from tests.unit.ops.lists.api_rows import ROW, parse
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import FACULTIES, Registrar

HEADER = "Course,Section,Hours,Room\n"
ART = "Art,A,Mo 8-10,plain\nArt,A,We 8-10,large\n"
LAW = "Law,A,Tu 8-10,plain\nLaw,A,Th 8-10,large\n"


def programs(registrar, text, faculty_id=1, list_name=""):
    details = term_details(registrar.history, None, TERM, list_name)
    imported = requests.read_list(text.encode(), ListOptions(TERM, FACULTIES, faculty_id=faculty_id, details=details))
    return [request.program for request in imported.requests]


def test_overlapping_rows_divide_nothing_on_the_second_night():
    registrar, text = Registrar(), HEADER + ART + "Art,A,We 9-11,computers\n" + LAW
    first = registrar.read(text)
    registrar.send("", text)
    assert registrar.read(text).requests == first.requests


def test_kept_room_divides_only_its_own_section_faculty_and_list():
    registrar = Registrar()
    registrar.send("Art,A,Mo 8-10,plain", HEADER, keeps_rooms=True)
    assert programs(registrar, HEADER + ART + LAW) == ["Art", "Art", "Law"]
    assert programs(registrar, HEADER + ART, faculty_id=2) == ["Art"]
    assert programs(registrar, HEADER + ART, list_name="other") == ["Art"]


def test_section_that_was_divided_without_recording_rooms_stays_divided():
    registrar = Registrar()
    registrar.send(ART, HEADER, apart=True)
    assert programs(registrar, HEADER + ART + LAW) == ["Art", "Art", "Law"]


def test_labs_from_another_file_are_not_divided_like_their_lectures():
    registrar = Registrar()
    labs = "Course,Section,Hours,Room,Labs\nArt,A,Tu 8-10,plain,1\nArt,A,Th 8-10,large,1\n"
    registrar.send("", labs)
    registrar.send(ART, HEADER, keeps_rooms=True, replaces=False)
    assert programs(registrar, labs) == ["Art"]


def test_sections_are_combined_after_they_are_divided():
    imported = Registrar().read(HEADER + ART + "Law,A,Mo 8-10,plain\n")
    imported = with_list_choices(imported, cross_listed=True, keep_rooms=True)
    assert [request.names for request in imported.requests] == [("Art A", "Law A"), ("Art A",)]


def test_keeping_rooms_changes_no_id_if_only_an_online_row_differs():
    registrar, text = Registrar(), HEADER + "Art,A,Mo 8-10,plain\nArt,A,We 8-10,Online\n"
    assert registrar.read(text, by_room=True).requests == registrar.read(text).requests


@pytest.mark.slow
def test_command_reads_a_list_once():
    with opened_campus(), patch.object(section_reader, "read_sections", wraps=section_reader.read_sections) as readings:
        Path("list.csv").write_text(f"{HEADER}Art,A,Mo 8-10,Small\nArt,A,We 8-10,Large\n")
        for night, options in enumerate((["--keep-rooms"], ["--keep-rooms", "--cross-listed"], []), 1):
            assert run_command("import", "list.csv", "--faculty", "1", "--yes", *options).status == 0
            assert readings.call_count == night


def test_json_rows_keep_rooms_if_any_has_the_field():
    assert parse(ROW | {"room": ""}).parsed_file.keeps_rooms
    assert not parse(ROW).parsed_file.keeps_rooms


def test_cross_listed_class_has_the_ids_of_its_members():
    from_file = Registrar().read("CRN,Course,Section,Hours,Room\n71,Law,A,Mo 8-10,plain\n72,Art,A,Mo 8-10,plain\n")
    from_file = with_list_choices(from_file, cross_listed=True, keep_rooms=False)
    row = ROW | {"cross_list": "G1"}
    from_rows = parse(row | {"program": " Law ", "id": 71}, row | {"id": 72}).parsed_file
    for [request] in (from_file.requests, from_rows.requests):
        assert (request.names, request.member_ids) == (("Art A", "Law A"), ("72", "71"))
