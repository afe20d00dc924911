"""A row that needs no room can make its own section missing, but no other section of its faculty."""

import pytest

import aulario
from tests.api.student_system import FRONT_ENDS, StudentSystem
from tests.api.writing import ART, RELEASE, booked_classes, coordinator_token
from tests.api.writing import writer as writer

HEADER = "Faculty,Course,Section,Hours,Status,Classrooms,CRN\n"
CENTRAL_LIST = HEADER + "1,Art,,Tu 8-10,Open,1,7001\n"
LAW_LIST = HEADER + "2,Torts,01,We 8-10,Open,1,7002\n2,Torts,02,Th 8-10,Open,1,7003\n"
CANCELLED_ROW = "2,Torts,01,We 8-10,Cancelled,1,7002"
ALL_CLASSES = [["Art"], ["Torts 01"], ["Torts 02"]]


@pytest.fixture
def file(tmp_path):
    return tmp_path / "list.csv"


@pytest.fixture
def import_file(writer, file):
    def run_import(text, *options):
        file.write_text(text)
        writer.api.run("import", file, "--term", writer.term, "--yes", "--release-missing", *options)
        return booked_classes(writer)

    return run_import


@pytest.mark.parametrize("cells", [",Online,1", "We 8-10,Cancelled,1", "TBA,Open,1", "We 8-10,Open,0"])
def test_row_releases_only_its_own_section(import_file, cells):
    import_file(LAW_LIST)
    assert import_file(f"{CENTRAL_LIST}2,Writing,01,{cells},") == ALL_CLASSES
    assert import_file(f"{CENTRAL_LIST}2,TORTS,1,{cells},") == [["Art"], ["Torts 02"]]


@pytest.mark.parametrize("front_end", FRONT_ENDS)
def test_file_from_a_program_releases_only_the_cancelled_section(writer, import_file, file, front_end):
    import_file(LAW_LIST)
    file.write_text(CENTRAL_LIST + CANCELLED_ROW)
    StudentSystem(writer, file).send_file(front_end, release_missing="true" if front_end == "api" else True)
    assert booked_classes(writer) == [["Art"], ["Torts 02"]]


def test_class_with_the_same_name_and_another_crn_stays(writer, import_file):
    import_file(HEADER + "2,Torts,,We 8-10,Open,1,7002\n2,Torts,,Th 8-10,Open,1,7003\n")
    assert import_file(CENTRAL_LIST + "2,Torts,,,Online,1,7003") == [["Art"], ["Torts"]]
    [booking] = writer.api.rows("allocations", "--term", writer.term, "--faculty", 2)
    assert booking["hours"] == ["WE 08:00-10:00"]


def test_section_of_a_list_with_another_name_stays(import_file):
    import_file(LAW_LIST, "--list", "law")
    assert import_file(CENTRAL_LIST + CANCELLED_ROW) == ALL_CLASSES


def test_caption_releases_nothing(import_file):
    import_file(HEADER + "2,Law,,We 8-10,Open,1,7002\n")
    assert import_file(CENTRAL_LIST + ",Law,,,,,", "--faculty", 2) == [["Art"], ["Law"]]


def test_row_skipped_by_a_meaning_leaves_its_faculty_alone(import_file):
    import_file(LAW_LIST)
    booked = import_file(CENTRAL_LIST + "2,Writing,01,Fr 8-10,Draft,1,", "--value", "Status:Draft=skip")
    assert booked == [["Art"], ["Torts 01"], ["Torts 02"]]


def test_coordinator_can_import_a_list_with_a_cancelled_section_of_another_faculty(api, writer, import_file, file):
    import_file(LAW_LIST)
    file.write_text(CENTRAL_LIST + CANCELLED_ROW)
    with aulario.connect(api.url, token=coordinator_token(api, 1)) as client:
        assert client.import_sections(writer.term, file, release_missing=True).missing == ()
    assert booked_classes(writer) == ALL_CLASSES


@pytest.mark.parametrize(("cancelled", "remaining"), [("Ethics", "Torts"), ("Torts", "Ethics")])
def test_cross_listed_class_loses_only_the_cancelled_section(writer, import_file, cancelled, remaining):
    shared = {"faculty": 2, "hours": "We 8-10", "cross_list": "X1"}
    writer.send_list([shared | {"program": "Ethics"}, shared | {"program": "Torts"}])
    assert import_file(f"{CENTRAL_LIST}2,{cancelled},,We 8-10,Cancelled,1,") == [["Art"], [remaining]]


@pytest.mark.parametrize("fields", [{"hours": None}, {"hours": "Online"}, {"classrooms": 0}, {"room": "Online"}])
@pytest.mark.parametrize("other_rows", [[], [ART]])
def test_json_row_is_unclear_and_releases_nothing(writer, fields, other_rows):
    torts = {"faculty": 2, "program": "Torts", "group": "01", "hours": "We 8-10"}
    booked = writer.send_list([torts, torts | {"group": "02"}, ART])["sections"][0]
    result = writer.send_list([torts | fields, *other_rows], RELEASE)
    assert (result["sections"][0]["status"], result["sections"][0]["rooms"]) == ("UNCLEAR", booked["rooms"])
    assert booked_classes(writer) == ALL_CLASSES
