"""A list's answers are kept under its name."""

import pytest

from ops.services.imports.list_reader import ReadOptions
from ops.services.imports.row_matching import TermRequests
from ops.services.imports.write_back import copy_file_with_rooms
from ops.text.translations import get_translations
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import SEVENTH_LEVEL, SIXTH_LEVEL
from tests.unit.ops.lists.kept_tables import TableRegistrar, with_column
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import FACULTIES

CLASSES = "Course,Hours\nArt,Mo 8-9\nLaw,Mo 9-10\n"
WITH_SECTIONS = with_column(CLASSES, "Section", "A", "A")
EVENING = "Course,Hours,Section\nZoo,Tu 18-19,A\n"
BOOKED = ["Art", "Law", "Zoo A"]


@pytest.fixture
def registrar():
    return TableRegistrar()


@pytest.fixture
def old_registrar(monkeypatch):
    """A registrar whose cluster has not finished the upgrade."""
    monkeypatch.setattr(Driver, "format_level", SIXTH_LEVEL)
    return TableRegistrar()


def names_in(imported):
    return [request.names[0] for request in imported.requests]


@pytest.mark.parametrize("name", ["", "classes"])
def test_list_that_gains_the_column_of_another_keeps_its_names(registrar, name):
    registrar.load(CLASSES, list_name=name)
    registrar.load(EVENING, list_name="evening")
    for _ in range(2):
        assert registrar.load(WITH_SECTIONS, list_name=name) == ["unchanged"] * 2
        assert registrar.load(EVENING, list_name="evening") == ["unchanged"]
    assert registrar.booked() == BOOKED


def test_list_that_loses_its_sections_is_stopped_although_another_has_none(registrar):
    registrar.load(WITH_SECTIONS)
    registrar.load(CLASSES.replace("Mo", "Fr"), list_name="tutorials")
    assert [note.code for note in registrar.answer(CLASSES).unusable_answers] == ["missing_key_column"]


def test_sections_of_another_list_do_not_rename_a_list(registrar):
    registrar.load(CLASSES)
    registrar.load(WITH_SECTIONS.replace("Mo", "Fr") + "Zoo,Fr 11-12,A\n", list_name="tutorials")
    assert names_in(registrar.answer(WITH_SECTIONS + "Zoo,Mo 11-12,A\n")) == ["Art", "Law", "Zoo"]


@pytest.mark.parametrize(("old_name", "new_name"), [("", "classes"), ("classes", ""), ("classes", "day")])
def test_list_that_changes_its_name_is_read_as_it_was_booked(registrar, old_name, new_name):
    registrar.load(CLASSES, list_name=old_name)
    registrar.load(EVENING, list_name="evening")
    assert names_in(registrar.answer(WITH_SECTIONS, list_name=new_name)) == ["Art", "Law"]


def test_list_that_gets_a_name_and_loses_its_sections_is_stopped(registrar):
    registrar.load(WITH_SECTIONS)
    imported = registrar.answer(CLASSES, list_name="classes")
    assert [note.code for note in imported.unusable_answers] == ["missing_key_column"]


def test_new_list_starts_from_similar_answers_and_changes_only_its_own(registrar):
    text = with_column(CLASSES, "Active", "Y", "N")
    registrar.load(text, "Active:N=skip")
    assert names_in(registrar.answer(text.replace("Mo", "Fr"), list_name="clubs")) == ["Art"]
    registrar.answer(text.replace("Mo", "Fr"), "Active:Y=skip", "Active:N=nothing", list_name="clubs")
    assert names_in(registrar.answer(text)) == ["Art"]
    assert names_in(registrar.answer(text.replace("Mo", "Fr"), list_name="clubs")) == ["Law"]


def test_forgotten_answers_do_not_return_from_another_list(registrar):
    text = with_column(CLASSES, "Active", "Y", "N")
    registrar.answer(text, "Active:N=skip")
    registrar.answer(text, forgets=True, list_name="clubs")
    assert [len(registrar.answer(text, list_name=name).requests) for name in ("clubs", "")] == [2, 1]


def test_answers_have_no_name_until_the_upgrade_is_finished(old_registrar):
    old_registrar.load(CLASSES)
    old_registrar.load(EVENING, list_name="evening")
    assert [record.list_name for record in old_registrar.history.directory.import_answers] == [None, None]
    assert old_registrar.booked() == BOOKED


def test_upgraded_list_copies_its_answers_with_its_first_change(old_registrar):
    registrar = old_registrar
    registrar.load(CLASSES)
    registrar.load(EVENING, list_name="evening")
    registrar.change(FormatLevelRaised(SEVENTH_LEVEL))
    assert registrar.answer(CLASSES).answers_to_save is None
    assert registrar.load(CLASSES + "Bio,We 8-9\n") == ["unchanged", "unchanged", "new"]
    assert names_in(registrar.answer(WITH_SECTIONS)) == ["Art", "Law"]
    assert names_in(registrar.answer(EVENING, list_name="evening")) == ["Zoo A"]


def test_upgraded_files_without_names_keep_their_separate_answers(old_registrar):
    registrar = old_registrar
    second = "Course,Hours,Section,Active\nZoo,Tu 18-19,A,Y\nBio,Tu 19-20,A,N\n"
    registrar.load(second, "Active:N=skip")
    registrar.load("Course,Hours,Notes,Fee\nArt,Mo 8-9,x,1\n")
    registrar.change(FormatLevelRaised(SEVENTH_LEVEL))
    registrar.load("Course,Hours,Notes,Fee,Active\nArt,Mo 8-9,x,1,N\n", Notes="-")
    assert names_in(registrar.answer(second)) == ["Zoo A"]


def test_copy_with_rooms_reads_each_list_with_its_own_roles(registrar):
    registrar.load(CLASSES)
    registrar.load(EVENING, list_name="evening")
    registrar.load(WITH_SECTIONS)
    requests = TermRequests(registrar.history, TERM)
    for text in (WITH_SECTIONS, EVENING):
        copy = copy_file_with_rooms(text.encode(), requests, FACULTIES, ReadOptions(1), get_translations("en"))
        assert copy.rows_without_room == 0
