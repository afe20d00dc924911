"""`log export` and the log page select the events of one import, and the changes to meetings that had ended."""

import re
from functools import partial

import pytest

from projections.rooms.commands import Amendment, Release
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.requirements import Requirements
from tests.unit.ops.command import aulario
from tests.unit.ops.log.node_logs import export
from tests.unit.ops.log.stored_timetable import store
from tests.unit.ops.web.dated_site import Site, listed_events
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import FROM_TODAY, MONDAY, OPERATOR, TERM, TODAY, SpringCampus, on

pytestmark = pytest.mark.slow


@pytest.fixture
def site(tmp_path):
    """Return a site with its `log`, whose `steps` has the name of the step that ended with each event."""
    campus, first, second = SpringCampus(), Attribution(import_id="first"), Attribution(import_id="second")
    reserve = partial(campus.reserve, classrooms=1, labs=0, term=TERM, attribution=first)
    amendments = Amendment(1, "algebra", seats=9), Amendment(1, "late", name="Choir")

    def add_break(day):
        campus.set_dates(TERM, None, None, ((day, day, "Strike"),))

    before_term = {
        "start": lambda: campus.do(ChangeDirectory("start", ImportStarted("first", TERM, (1,)), OPERATOR)),
        "proposal": lambda: reserve("algebra", fit=Requirements(hours=MONDAY, group="algebra")),
        "acceptance": lambda: campus.accept("algebra"),
        "denial": lambda: reserve("huge", classrooms=3),
        "early move": lambda: campus.move("algebra", "A1", "A3", on("2027-03-08")),
    }
    during_term = {
        "late booking": lambda: campus.book("late", **FROM_TODAY),
        "future move": lambda: campus.move("algebra", "A1", "A3", on("2027-03-15")),
        "past move": lambda: campus.move("algebra", "A1", "A3", on("2027-03-01")),
        "rename": lambda: campus.correct(amendments=(Amendment(1, "algebra", name="Logic"),)),
        "past seats": lambda: campus.correct(amendments=amendments, attribution=second),
        "backdated": lambda: campus.book("exam", hours=(), dates=(("2027-03-02", 480, 600),)),
        "past release": lambda: campus.do(Release("exam", 1, OPERATOR, "test")),
        "future break": lambda: add_break("2027-03-29"),
        "past break": lambda: add_break("2027-02-22"),
        "closure": lambda: campus.correct(closes=("A3",), **on("2027-03-03")),
        "release": lambda: campus.do(Release("algebra", 1, OPERATOR, "test", since=TODAY)),
    }
    new_site = Site(campus, tmp_path)
    new_site.steps = {}
    for time, steps in (("2027-02-01", before_term), (TODAY, during_term)):
        campus.set_log_time(time)
        for name, step in steps.items():
            answer = step()
            seq = max(seq for seq, event in enumerate(campus.events(), 1) if event.type != "AlertRaised")
            assert new_site.steps.setdefault(seq, name) == name, answer
    new_site.log = store(tmp_path / "log", campus.batches)
    return new_site


def exported_steps(site, *options):
    return [site.steps.get(event["seq"]) for event in export(site.log, *options)]


def listed_steps(site, query):
    return [site.steps.get(seq) for seq in sorted(listed_events(site, query))]


def test_import_is_selected_by_its_id_or_any_of_its_events(site):
    for which in ("first", *list(site.steps)[:4]):
        assert exported_steps(site, "--import", which) == ["start", "proposal", "acceptance", "denial"]
    assert exported_steps(site, "--import", "first", "--kind", "denied") == ["denial"]


def test_page_offers_each_import_and_lists_its_bookings_one_by_one(site):
    assert listed_steps(site, "importacion=first") == ["acceptance", "denial"]
    options = re.findall(rf'<option value="(\w+)"( selected)?>{TERM} ·', site.get("/registro?importacion=first"))
    assert options == [("second", ""), ("first", " selected")]


@pytest.mark.parametrize("which", ["third", "0", "1", "9999", "9" * 40])
def test_unknown_import_is_an_error(site, which):
    message, result = (
        f"No import has the id or event number “{which}”",
        aulario("log", "export", site.log, "--import", which),
    )
    assert (result.returncode, result.stdout) == (2, "")
    assert message in result.stderr
    assert message in site.text(f"/registro?importacion={which}")


@pytest.mark.parametrize(
    ("options", "query", "steps"),
    [
        ((), "", ["past move", "past seats", "backdated", "past release", "past break"]),
        (("--import", "second"), "importacion=second", ["past seats"]),
        (("--room", "A3"), "aula=A3", ["past move", "past seats"]),
        (("--program", "Choir"), "programa=Choir", []),
        (("--program", "Logic"), "programa=Logic", ["past move", "past seats", "past break"]),
        (("--room", "A1", "--meeting-date", "2027-02-22"), "aula=A1&fecha=2027-02-22", ["past break"]),
    ],
)
def test_past_meetings_are_those_that_had_ended_at_the_change(site, options, query, steps):
    assert exported_steps(site, "--past-meetings", *options) == steps
    assert listed_steps(site, f"pasadas=1&{query}") == steps


def test_readable_rows_of_a_correction_have_only_the_bookings_whose_past_changed(site):
    assert len(export(site.log, "--import", "second", "--readable")) == 2
    [row] = export(site.log, "--import", "second", "--past-meetings", "--readable")
    assert row["what"].startswith("Logic")
