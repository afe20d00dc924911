"""The pending decisions that the start page lists for each role, and the reuse of overviews between viewers."""

import pytest

from nodes.config.cluster import single_host_config
from nodes.rooms.principals import principal
from ops.text.translations import get_translations
from ops.web.authentication import SignedInUser
from ops.web.live.overviews import OverviewCache
from ops.web.rooms.pages.pending_decisions import pending_decision_groups, user_faculty_ids
from projections.rooms.commands import Amendment
from projections.rooms.queries.overview import overview_of
from tests.unit.rooms.fall_campus import MO_WE, TERM, TWO_WEEKS, FallCampus, october


@pytest.mark.parametrize(
    ("who", "actions"),
    [
        ("operator:ana", ["find", "move", "reopen"]),
        ("faculty:1", ["find", "move", "show"]),
        ("auditor:eva", ["show"] * 3),
        ("program:1/*", ["show"] * 3),
        ("faculty:2", ["show"]),
    ],
)
def test_each_role_sees_its_own_sections_and_actions(who, actions):
    campus = FallCampus(30, 70)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", *MO_WE)
    campus.book("Chemistry", "FR 08:00-10:00")
    campus.close("A-2", TWO_WEEKS, allow_unplaced=True)
    campus.correct(amendments=(Amendment(1, "Chemistry", seats=62),))
    campus.correct(reopens=("A-2",))
    campus.close("A-2", campus.query.calendar.periods(october(12), october(15)))
    person = SignedInUser(None, "", (principal(who),))
    overview = overview_of(campus.history, TERM, october(13))
    rows = [
        group.rows[0]
        for group in pending_decision_groups(
            campus.history, [overview], person, user_faculty_ids(person), "", 1, get_translations("en")
        )
    ]
    assert [row.action for row in rows] == actions
    if who == "operator:ana":
        assert [row.detail for row in rows] == [
            "October 14 to 21: a room is free for at least one of these meetings",
            "62 students, 30 seats in A-1. A-2 (70 seats) is free at those times.",
            "October 13 to 15: painting",
        ]
        assert rows[1].url.endswith("/cambiar?inscritos=62")
        assert rows[2].url.endswith("accion=reabrir&aula=A-2&desde=2026-10-13&hasta=2026-10-15")


def test_refreshes_share_an_overview_within_a_frame_but_an_opened_page_is_current(tmp_path):
    campus = FallCampus(30, 30, 30)
    campus.book("Algebra", *MO_WE)
    history = campus.history
    cache = OverviewCache(history, single_host_config(tmp_path, cluster_id="campus"))

    def book(name, hours=MO_WE):
        campus.book(name, *hours)
        for batch in campus.batches:
            if batch.first_seq > history.seq:
                history.apply(batch)

    assert cache.get(TERM, october(14), "frame-1") is cache.get(TERM, october(14), "frame-2")
    book("Biology")
    assert cache.get(TERM, october(14), "frame-3").day.in_use[8] == 2
    book("Chemistry")
    assert [cache.get(TERM, october(14), frame).day.in_use[8] for frame in ("frame-3", "frame-4")] == [2, 3]
    for name, rooms_in_use in (("Dance", 1), ("Economics", 2)):
        book(name, ["WE 12:00-13:00"])
        assert cache.get(TERM, october(14)).day.in_use[12] == rooms_in_use
