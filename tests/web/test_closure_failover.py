"""A closure across terms whose primary is killed between two steps."""

from datetime import date

import pytest

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import TermChangeReply
from ops.log.local_log import LocalLog
from ops.services.bookings.correct import TermCorrection
from ops.services.closures.closing import plan_closure
from ops.services.days import DayRange
from ops.services.plans import Actor
from projections.rooms.domain.moment import Moment
from tests.process.running_cluster import cluster
from tests.web.site import Site
from tests.web.two_terms import SETTINGS, book, days_in, open_two_terms

FIRST, LAST = date(2026, 12, 1), date(2027, 2, 12)


@pytest.mark.parametrize(("sent_count", "remaining_steps"), [(1, 4), (4, 3)], ids=["opening", "between moves"])
def test_repeating_a_closure_after_a_failover_finishes_it(tmp_path, sent_count, remaining_steps):
    with cluster(tmp_path / "c", "--faculties", 1, "--profile", "slow", settings=SETTINGS) as running:
        site = Site(running)
        open_two_terms(site)
        history = LocalLog(lambda: running.config).current()
        closure = TermCorrection(term="Fall", days=DayRange(FIRST, LAST), closes=("Ash",), move=True)
        now = Moment(date(2026, 11, 4), 0)
        plan = plan_closure(history, running.config, Actor.with_key(OPERATOR), closure, "new roof", now)
        requests = [request for step in plan.steps for request in step.requests]
        for request in requests[:sent_count]:
            assert isinstance(Sender(running.config).send(request, OPERATOR), TermChangeReply)
        running.kill(running.active()["pid"])
        running.active()
        book(site, "Talk", "Fall", "2026-12-02 14-15", seats=30)
        assert days_in(site, "Ash", "Talk") == ["2026-12-02"]  # the room is still open

        days = "--from", FIRST, "--until", LAST
        [result] = site.rows("room", "close", "Ash", *days, "--move", "--across-terms", "--yes", "--reason", "new roof")
        assert [step["status"] for step in result["steps"]] == ["done"] * remaining_steps
        for name in ("Algebra", "Chemistry", "Talk"):
            assert [day for day in days_in(site, "Ash", name) if str(FIRST) <= day <= str(LAST)] == []
        assert book(site, "Talk", "Spring", "2027-01-20 14-15", "Ash") == "DENIED"
