"""The closures in a log of release 0.11.0 keep their digest, and can still be reopened.

In that log, Algebra left Oak in Fall for the year's closure "roof", from December 3. Fall then closed Oak for
"asbestos" on December 10, and the joined room of Oak and Fir for "floor" on the same day.
"""

import gzip
from dataclasses import replace
from datetime import date

import msgpack
import pytest

from ops.services.bookings.correct import TermCorrection
from ops.services.closures.lifting import ClosureChoice, SeveralClosures
from ops.services.closures.reopening import plan_reopening
from ops.services.days import DayRange
from projections.rooms.audit.checker import check_rooms
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import PlacementQuery
from tests.replay.closure_operations import ACTOR, CONFIG
from tests.replay.kept_logs import LOGS_DIR, open_stored_log, rooms
from tests.unit.rooms.driver import Driver, fold

NAME = "rooms-unlinked-closures"
MONDAYS = [date(2040, 12, day) for day in (3, 10, 17)]


@pytest.fixture
def driver():
    driver = Driver(rooms())
    with open_stored_log(NAME) as log:
        driver.batches = list(log.batches())
    for batch in driver.batches:
        fold(driver.machine, batch)
    return driver


def reopen_oak(driver, *seqs):
    """Return Algebra's room on each Monday afterwards."""
    days = DayRange(MONDAYS[0], date(2041, 1, 31))
    correction = TermCorrection(term="Fall", days=days, reopens=("Oak",), lifts=ClosureChoice(seqs), returns=True)
    history = RequestHistory.of(driver.batches)
    for step in plan_reopening(
        history, replace(CONFIG, term="Fall"), ACTOR, correction, "done", MONDAYS[0]
    ).corrections:
        driver.do(step.command)
    query = PlacementQuery(RequestHistory.of(driver.batches), "Fall")
    return [meeting.room for day in MONDAYS for meeting in query.meetings_on(day)]


def test_the_history_equals_the_one_that_the_old_release_saved(driver):
    snapshots = msgpack.unpackb(gzip.decompress((LOGS_DIR / f"{NAME}.snapshots.gz").read_bytes()))
    assert msgpack.packb(RequestHistory.of(driver.batches).to_plain()) == snapshots["history"]


def test_after_the_upgrade_each_closure_is_lifted_and_finds_its_moves_by_their_reason(driver):
    driver.do(ChangeDirectory("finish", FormatLevelRaised(SEVENTH_LEVEL), "operator:ana"), expire_first=False)
    with pytest.raises(SeveralClosures) as refusal:
        reopen_oak(driver)
    seqs = {closure.reason: closure.seq for closure in refusal.value.closures}
    assert reopen_oak(driver, seqs["roof"]) == ["Oak", "Elm", "Oak"]
    assert reopen_oak(driver, seqs["asbestos"]) == ["Oak", "Oak", "Oak"]
    assert check_rooms(driver.batches) == []
