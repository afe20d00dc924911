"""An import that would exceed a limit is refused before anything is sent."""

from dataclasses import replace
from pathlib import Path

from es.name_validation import ID_MAX
from ops.services.imports.list_import import find_exceeded_limit
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.limits import Quotas
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview import ImportPreview
from tests.laws.campus import opened_campus, run_command
from tests.unit.rooms.driver import Driver


def courses(number: int) -> list[ImportedRequest]:
    return [ImportedRequest(n + 2, f"t{n}", 1, f"Course {n}", 1, 0) for n in range(number)]


def test_list_with_too_many_courses_is_refused() -> None:
    with opened_campus() as campus:
        machine = campus.driver.machine
        machine.settings = replace(machine.settings, bounds=Quotas(programs_per_faculty_max=2))
        Path("courses.csv").write_text("Program;Classrooms\n" + "".join(f"Course {n};1\n" for n in range(3)))
        seq = campus.history.seq
        refused = run_command("import", "courses.csv", "--faculty", 1, "--yes", "-o", "json")
        assert (refused.status, refused.stdout, campus.history.seq) == (1, "", seq)
    assert "1 of the requests would exceed a limit, the first on line 4" in refused.stderr
    assert "at most 2 programs (courses) in open terms" in refused.stderr


def test_course_limit_includes_courses_of_other_open_terms() -> None:
    driver = Driver(RoomsMachine(default_catalog(), bounds=Quotas(programs_per_faculty_max=3)))
    driver.allocate("earlier", 1, 0, program_id=ID_MAX - 1, term="another")
    rows = list(ImportPreview(driver.machine, 100, driver.now_us, {1: "Artes"}).preview_rows(courses(4), "T1"))
    assert find_exceeded_limit(rows[:2]) is None
    assert find_exceeded_limit(rows)[:2] == (2, 4)
