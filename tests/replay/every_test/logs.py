"""Check that the logs which a test wrote replay and restore to the same state."""

from es.machine import EventNotApplicable
from es.replication.fold import Fold
from projections.rooms.audit.checker import check_rooms
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.replay.copies import Copy, assert_agree
from tests.unit.rooms.driver import Driver

LOGS_MAX = 2
BATCHES_MAX = 200
"""Of a longer log, only the beginning is checked."""


class LogCheck:
    def __init__(self, patch):
        self.reset()
        self._forged_hashes = set()  # not by driver or test, because fixtures and copies share batches
        commit_batch = Driver._commit
        commit_forged_event = Driver.commit

        def commit_and_record(driver, events):
            commit_batch(driver, events)
            self._record(driver)

        def forge_and_record(driver, application, event):
            try:
                commit_forged_event(driver, application, event)
            finally:
                self._forged_hashes.add(driver.batches[-1].hash)

        patch.setattr(Driver, "_commit", commit_and_record)
        patch.setattr(Driver, "commit", forge_and_record)

    def reset(self):
        self._longest_logs = {}

    def verify(self):
        for driver, batches in self._longest_logs.items():
            if any(batch.hash in self._forged_hashes for batch in batches):
                continue
            try:
                assert_replays(driver.machine, batches)
            except EventNotApplicable:
                # A test of the audit may also forge events by patching the state, which is undone by now.
                if not check_rooms(batches):
                    raise

    def _record(self, driver):
        if isinstance(driver.machine, RoomsMachine) and len(driver.batches) <= BATCHES_MAX:
            logs = self._longest_logs | {driver: list(driver.batches)}
            self._longest_logs = dict(sorted(logs.items(), key=lambda item: -len(item[1]))[:LOGS_MAX])


def assert_replays(machine, batches):
    middle = len(batches) // 2
    replay = Copy(Fold([machine]), RequestHistory())
    _apply(replay, batches[:middle])
    resumed = replay.restored()
    _apply(replay, batches[middle:])
    _apply(resumed, batches[middle:])
    copies = {
        "a replay of the test's log": replay,
        "its snapshot": replay.restored(),
        f"a snapshot after {middle} batches with the later events": resumed,
    }
    assert_agree(copies, probes=())


def _apply(copy, batches):
    for batch in batches:
        for projection in copy:
            projection.apply(batch)
