"""A transaction id may be used again once its term has closed. No copy may confuse the two requests."""

from contextlib import closing

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from projections.rooms.commands import Answer, CloseTerm, Release
from tests.replay.copies import Copy, QuickReplays, assert_agree
from tests.replay.kept_logs import IDENTITY, projections, rooms
from tests.unit.rooms.driver import Driver, request

STEPS = {
    "held": [],
    "rejected": [Answer("again", 1, False)],
    "confirmed": [Answer("again", 1, True)],
    "released": [Answer("again", 1, True), Release("again", 1, "operator:ana", "over")],
}


@pytest.mark.parametrize("first_ending", STEPS)
def test_copies_agree_on_an_id_that_a_closed_term_had_used(tmp_path, first_ending):
    driver = Driver(rooms())
    driver.begin_epoch()
    for number, ending in enumerate((first_ending, *STEPS)):
        term = f"term {number}"
        for command in (
            request("again", 1, 0, term=term),
            *STEPS[ending],
            CloseTerm(term, "operator:ana", drops_meetings=True),
        ):
            driver.do(command)

    replay, restored, quick_replays = Copy(*projections()), Copy(*projections()), QuickReplays()
    with closing(LmdbLog.create(tmp_path, IDENTITY)) as log:
        for batch in driver.batches:
            log.write(LogWrite([batch], commit_seq=batch.last_seq))
            restored = restored.restored().caught_up(log, batch.last_seq)
            assert_agree({"a replay": replay.caught_up(log, batch.last_seq), "a snapshot": restored}, [])
            quick_replays.assert_agree_with(replay.history, log)
    assert len(replay.history.bookings_with_id("again")) == 1 + len(STEPS)
