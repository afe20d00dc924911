"""An import that would exceed a limit is refused before anything is sent."""

from pathlib import Path

import pytest

from es.name_validation import ID_MAX
from ops.lab.scratch_directory import find_free_base_port
from ops.services.imports.list_import import find_exceeded_limit
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.limits import Quotas
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview import ImportPreview
from tests.unit.ops.command import aulario
from tests.unit.rooms.driver import Driver


def courses(number: int, faculty_id: int = 1) -> list[ImportedRequest]:
    return [ImportedRequest(n + 2, f"t{n}", faculty_id, f"Course {n}", 1, 0) for n in range(number)]


@pytest.mark.slow
def test_file_with_more_than_10000_courses_is_refused(tmp_path: Path) -> None:
    """The cluster is not running, so an attempt to send would end with exit status 3."""
    assert aulario("init", "--dir", tmp_path, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    file = tmp_path / "courses.csv"
    file.write_text("Program;Classrooms\n" + "".join(f"Course {n};1\n" for n in range(10_001)))
    refused = aulario("import", file, "--faculty", 1, "--yes", "-o", "json", "--dir", tmp_path)
    assert (refused.returncode, refused.stdout) == (1, "")
    assert "1 of the requests would exceed a limit, the first on line 10002" in refused.stderr
    assert "at most 10000 programs (courses) in open terms" in refused.stderr


def test_course_limit_includes_courses_of_other_open_terms() -> None:
    driver = Driver(RoomsMachine(default_catalog(), bounds=Quotas(programs_per_faculty_max=3)))
    driver.allocate("earlier", 1, 0, program_id=ID_MAX - 1, term="another")
    rows = list(ImportPreview(driver.machine, 100, driver.now_us, {1: "Artes"}).preview_rows(courses(4), "T1"))
    assert find_exceeded_limit(courses(2), rows[:2]) is None
    assert find_exceeded_limit(courses(4), rows)[:2] == (2, 4)


def test_without_a_log_the_courses_of_the_file_are_counted_by_faculty() -> None:
    assert find_exceeded_limit(courses(10_000) * 2 + courses(5, faculty_id=2), None) is None
    assert find_exceeded_limit(courses(10_002), None)[:2] == (2, 10_002)
