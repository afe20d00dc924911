"""Every view reports a booking whose meetings were all cancelled as released, until that is undone."""

import pytest

from ops.services.listings import AllocationFilter
from projections.rooms.commands import CloseTerm, Release
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from tests.export_reader.allocations import AllocationsFromExport
from tests.unit.ops.commands.rooms.spring_changes import select
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import OPERATOR, TERM, SpringCampus

SEQUELS = {
    "nothing": lambda campus: None,
    "release": lambda campus: campus.do(Release("course", 1, OPERATOR, "later")),
    "close": lambda campus: campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True)),
    "undo": lambda campus: campus.undo(),
}


@pytest.fixture
def campus():
    campus = SpringCampus()
    campus.book("course", seats=15)
    campus.do(select(campus, "02-22 08", later=True).cancel())
    return campus


@pytest.mark.parametrize("sequel", SEQUELS)
def test_allocations_and_the_export_agree(campus, sequel):
    SEQUELS[sequel](campus)
    history, exporter, from_export = RequestHistory.of(campus.batches), EventExporter(), AllocationsFromExport()
    for batch in campus.batches:
        for event in exporter.export_batch(batch):
            from_export.apply_event(event)
    [allocation] = AllocationHistory(history).all()
    is_restored = sequel == "undo"
    assert (allocation.state, allocation.ended_by) == (("confirmed", None) if is_restored else ("released", OPERATOR))
    assert list(from_export.all()) == [allocation]
    assert len(list(AllocationFilter(None, None, None, None, False).select_allocations(history))) == is_restored
    assert AllocationHistory(history).term_summaries()[TERM].allocations == is_restored


@pytest.mark.parametrize("sequel", ["nothing", "undo"])
def test_door_sign_and_weekly_views_list_it_only_if_it_was_restored(campus, tmp_path, sequel):
    SEQUELS[sequel](campus)
    site, is_restored = Site(campus, tmp_path), sequel == "undo"
    assert bool(site.classes("A1", "2027-03-15")) == is_restored
    assert bool(site.api("/meetings")["meetings"]) == is_restored
    for url in ("/aulas/semana?aula=A1&vista=tipica", "/aulas/semana?edificio=A&hojas=1"):
        assert ("Sistemas" in site.text(url)) == is_restored


def test_changes_say_released_and_added(campus):
    campus.undo()
    changes = AllocationHistory(RequestHistory.of(campus.batches)).changes(TERM, 0, every_step=True)
    assert [change.change for change in changes] == ["added", "released", "added"]


@pytest.mark.parametrize("sequel", SEQUELS)
def test_pages_and_the_api_agree(campus, tmp_path, sequel):
    SEQUELS[sequel](campus)
    site, result = Site(campus, tmp_path), "confirmed" if sequel == "undo" else "released"
    [row] = site.api("/requests")["requests"]
    assert row["result"] == result
    for other in ("confirmed", "released", "closed"):
        assert len(site.api(f"/requests?result={other}")["requests"]) == (other == result)
        assert ("Sistemas course" in site.text(f"/solicitudes?resultado={other}")) == (other == result)
    for url in (f"/solicitudes/{row['seq']}", f"/reunion?solicitud={row['seq']}&fecha=2027-03-15&hora=08:00"):
        assert ("/deshacer" in site.get(url)) == (sequel != "close")
