"""A new cluster's pages: the first steps, their example files, and booking in a term without dates."""

import re
from html import unescape
from urllib.parse import parse_qs, urlsplit

import pytest

from ops.cluster.sign_in_codes import create_sign_in_code
from ops.lists.files.diagnostics import WARNINGS
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from ops.lists.rooms import read_rooms
from ops.web.authentication import UserSessions
from ops.web.rooms.pages.administration.first_steps import TRIAL_REQUESTS_MAX
from projections.rooms.commands import CloseTerm, OpenTerm
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.spring_campus import MONDAY, OPERATOR, ROOMS, TERM, SpringCampus

pytestmark = pytest.mark.slow

DATES = "2027-02-22", "2027-04-09"
ALL_STEPS = ["Import rooms", "Set term dates", "Import courses", "Set the rules"]


class NewCampus(SpringCampus):
    """A campus as `aulario up` leaves it, with the sample rooms and no term in its log."""

    def __init__(self):
        Driver.__init__(self, RoomsMachine(default_catalog()))
        self.begin_epoch()


@pytest.fixture
def campus():
    return NewCampus()


@pytest.fixture
def site(campus, tmp_path):
    return Site(campus, tmp_path)


def remaining_steps(site):
    steps = re.search(r'<ol[^>]* id="first-steps">.*?</ol>', site.get("/hoy"), re.DOTALL)
    return re.findall(r'class="button[^>]*>([^<]+)', steps[0]) if steps else []


def sign_in_as_coordinator(site):
    code = create_sign_in_code(site.directory, "faculty:1\nprogram:1/*")
    site.headers["cookie"] = f"aulario-http={UserSessions(site.config, site.directory).sign_in(code)}"


def test_each_step_stays_until_it_is_done(campus, site):
    assert remaining_steps(site) == ALL_STEPS
    campus.book("trial")
    assert remaining_steps(site) == ALL_STEPS
    campus.set_dates(TERM, *DATES)
    assert remaining_steps(site) == ["Import rooms", "Import courses", "Set the rules"]
    campus.do(OpenTerm("open", TERM, tuple(ROOMS.current_rooms), OPERATOR))
    campus.book("second trial")
    assert remaining_steps(site) == ["Import courses", "Set the rules"]
    assert "Next step: Import courses" in site.text("/aulas")
    campus.book("imported", origin=Origin.of(Requirements(hours=MONDAY)).to_stored())
    assert remaining_steps(site) == []
    assert "Next step" not in site.text("/aulas")
    assert "has no rules" in site.text("/hoy")


def test_many_single_requests_count_as_the_courses_of_their_own_term(campus, site):
    campus.book("elsewhere", term="fall")
    for number in range(TRIAL_REQUESTS_MAX):
        campus.reserve(f"request {number}", 1, 0, term=TERM, accept=True)
    assert "Import courses" in remaining_steps(site)
    campus.reserve("one more", 1, 0, term=TERM, accept=True)
    assert remaining_steps(site) == ["Import rooms", "Set term dates", "Set the rules"]


def test_closed_term_has_no_steps(campus, site):
    campus.book("trial")
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    assert remaining_steps(site) == []


@pytest.mark.parametrize(
    ("language", "file_type", "faculties", "course"),
    [("en", "csv", 10, "Calculus I"), ("es", "xlsx", 1, "Cálculo I")],
)
def test_example_files_import_without_warnings_and_every_section_gets_a_room(
    campus, tmp_path, language, file_type, faculties, course
):
    site = Site(campus, tmp_path, faculties)
    site.headers["accept-language"] = language
    files = []
    for url in re.findall(rf'href="(/ejemplos/\w+\.{file_type})"', site.get("/hoy")):
        site.get(url)
        files.append(site.content)
    rooms, courses = read_rooms(files[0]), read_list(files[1], ListOptions(TERM, site.config.faculty_names()))
    assert not [*rooms.problems, *courses.problems, *courses.skipped_rows, *courses.unknown_faculties]
    assert not [note for note in (*rooms.notes, *courses.notes) if note.code in WARNINGS]
    assert course in {request.program for request in courses.requests}

    campus.do(OpenTerm("open", TERM, tuple(rooms.catalog.current_rooms), OPERATOR))
    for request in courses.requests:
        campus.reserve(
            request.transaction_id, request.classrooms, request.labs, term=TERM, fit=request.fit, accept=True
        )
    history = RequestHistory.of(campus.batches)
    assert [len(history.placements(row, history.seq)) for row in range(len(courses.requests))] == [1] * 73


def test_rooms_opens_with_the_day_grid_until_rooms_are_requested_for_the_whole_week(campus, site):
    assert 'class="day-grid' in site.get("/aulas")
    campus.reserve("all week", 1, 0, term=TERM, accept=True)
    assert 'id="plan"' in site.get("/aulas")
    campus.book("timed", hours=parse_meeting_times(["TU 08:00-10:00"]))
    assert 'class="day-grid' in site.get("/aulas")


def test_free_slot_asks_for_the_terms_dates_and_then_opens_the_short_form(campus, site):
    slot = unescape(re.search(r'href="([^"]*B01-C01[^"]*desde=14:00[^"]*)"', site.get("/aulas?fecha=2027-03-16"))[1])
    action = unescape(re.search(r'id="dates" method="post" action="([^"]+)"', site.get(slot))[1])
    campus.set_dates(TERM, *DATES)
    [return_url] = parse_qs(urlsplit(action).query)["volver"]
    form = site.get(site.redirect(return_url))
    assert "Book B01-C01" in form
    assert 'name="fecha" type="date" value="2027-03-16"' in form


def test_weekly_alternative_for_a_lab_requests_a_lab(site):
    assert "laboratorios=1&amp;cuando=TU" in site.get(
        "/pedir/aula?aula=B01-L01&fecha=2027-03-16&desde=14:00&hasta=15:00"
    )


def test_book_asks_a_new_operator_for_dates_and_then_opens_the_short_form(campus, site):
    assert "has no dates yet" in site.text("/pedir/aula")
    campus.set_dates(TERM, *DATES)
    assert site.redirect("/pedir/aula").startswith("/pedir/aula?")


def test_coordinator_gets_no_steps_and_is_told_who_sets_the_dates(site):
    sign_in_as_coordinator(site)
    assert remaining_steps(site) == []
    assert "Ask an operator to set them" in site.text("/pedir/aula?aula=B01-C01&fecha=2027-03-16")
    assert site.redirect("/pedir/aula").startswith("/pedir?")
