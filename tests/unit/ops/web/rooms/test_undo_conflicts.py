"""The page that refuses an undo describes the conflicting event with the reader's own rights."""

import pytest

from ops.cluster.sign_in_codes import create_sign_in_code
from ops.web.authentication import UserSessions
from projections.rooms.commands import CorrectPlacements, PlacementChange, SetTermRules
from projections.rooms.decisions import room_requests
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.requirements import Requirements
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import MONDAY, OPERATOR, TERM, SpringCampus, on

DAY = on("2027-03-15")
NOTE = "medical appointment"


@pytest.mark.parametrize(("faculty_ids", "sees_note"), [((1,), False), ((1, 2), True)])
def test_conflict_quotes_a_lecturers_note_only_to_their_faculty(tmp_path, monkeypatch, faculty_ids, sees_note):
    # A lecturer may only cancel, which takes no room from another faculty. The page must not rely on that rule.
    monkeypatch.setattr(room_requests, "is_allowed_for_owner", lambda *_: True)
    monkeypatch.setattr(room_requests, "is_cancellation", lambda _: True)
    campus = SpringCampus()
    campus.do(SetTermRules("rules", TERM, OPERATOR, open_to="everyone"))
    campus.book("algebra")
    campus.reserve("latin", 1, 0, faculty_id=2, term=TERM, fit=Requirements(hours=MONDAY), accept=True)
    campus.move("algebra", "A1", "A3", DAY)
    move_seq = campus.batches[-1].last_seq
    lecturer = Attribution("ruiz@example.edu", PROXY, role="requester")
    changes = (PlacementChange(2, "latin", "A2", "A1"),)
    campus.do(CorrectPlacements("later", TERM, OPERATOR, NOTE, changes=changes, attribution=lecturer, **DAY))

    site = Site(campus, tmp_path, faculties=2)
    code = create_sign_in_code(tmp_path, "\n".join(f"faculty:{faculty_id}" for faculty_id in faculty_ids))
    site.headers["cookie"] = f"aulario-http={UserSessions(site.config, tmp_path).sign_in(code)}"
    page = site.get(f"/registro/{move_seq}/deshacer", 409)
    assert f"evento={move_seq + 1}" in page
    assert (NOTE in page) == sees_note
