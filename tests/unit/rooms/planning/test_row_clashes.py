"""The clashes of instructors that an import's preview lists."""

from projections.rooms.commands import OpenTerm, SetTermDates
from projections.rooms.domain.clashes import CLASHES_MAX
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.queries.clashes import clashes_of_booking
from tests.unit.rooms.planning.campus import ROOMS
from tests.unit.rooms.planning.registrar import ANA, BO, OPERATOR, open_registrar

HEADER = "Course,Students,Hours,accounts\n"


def clashes(registrar, *rows, **options):
    registrar.send("\n".join(rows), HEADER, **options)
    return registrar.report.clashes


def test_clash_is_listed_once_and_only_when_it_is_new():
    registrar = open_registrar()
    [clash] = clashes(registrar, f"Art,20,Mo 8-10,{ANA}", f"Botany,500,Mo 9-11,{ANA}", f"Civics,20,Mo 11-12,{ANA}")
    assert f"{ANA} has both Art and Botany" in clash and "9:00–10:00" in clash
    assert clashes(registrar, f"Art,21,Mo 8-10,{ANA}", f"Botany,501,Mo 9-11,{ANA}") == []


def test_classes_are_compared_as_they_are_after_the_import():
    registrar = open_registrar()
    clashes(registrar, f"Art,20,Mo 8-10,{ANA}", f"Botany,20,Tu 8-10,{ANA}")
    assert clashes(registrar, f"Art,20,Tu 8-10,{ANA}", f"Botany,20,Mo 8-10,{ANA}") == []
    assert clashes(registrar, f"Art,20,Mo 8-10,{ANA}", f"Botany,20,Mo 8-10,{BO}") == []
    assert clashes(registrar, f"Art,20,Mo 8-10,{BO}", releases_missing=True) == []


def test_address_of_a_department_does_not_list_every_pair():
    assert 30 < len(clashes(open_registrar(), *(f"C{n},20,Mo 8-10,{ANA}" for n in range(30)))) <= 30 * CLASHES_MAX


def test_weeks_of_an_overlapping_term_are_converted():
    registrar = open_registrar()
    registrar.driver.do(OpenTerm("open short", "short", ROOMS, OPERATOR))
    registrar.driver.do(SetTermDates("short dates", "short", OPERATOR, "2026-10-05", "2026-10-16"))
    fit = Requirements(20, hours=parse_meeting_times(["MO 08:00-10:00"]), accounts=(ANA,))
    registrar.driver.reserve("short", 1, 0, term="short", fit=fit, program_id=99)
    registrar.driver.accept("short")
    [row] = registrar.send(f"Art,20,Mo 8-10,{ANA}", HEADER).rows
    [booking] = registrar.history.bookings_with_id("short")
    for [clash] in row.clashes, clashes_of_booking(registrar.history, booking, registrar.now.date()):
        assert [str(day) for day, _, _ in clash.when.occurrences()] == ["2026-10-05", "2026-10-12"]
