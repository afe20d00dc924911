"""The bulk history fills every collection, and its snapshots agree with its replay."""

from tests.property.bookings.histories import reporting_operations
from tests.replay.bulk_history import BulkHistory
from tests.replay.copies import Copy, assert_agree
from tests.replay.coverage import CONSTANTS, Coverage, largest_collections
from tests.replay.expected_records import ExpectedRecords

MEMBERS_MIN = 4
"""Two hash seeds give a smaller set the same order too often."""


def test_bulk_history_has_several_members_in_every_collection_of_every_command_and_event():
    history, coverage = BulkHistory(), Coverage()
    with reporting_operations("the bulk history", history.log):
        list(history.steps())
    coverage.add_log(history.campus)
    sizes = largest_collections(coverage)
    too_small = {field: size for field, size in sizes.items() if size < MEMBERS_MIN and field not in CONSTANTS}
    assert too_small == {}, "give these more members in bulk_history.py"


def test_a17_snapshots_of_the_bulk_history_agree_with_its_replay():
    """It has larger collections than a random history, and exceeds limits that those never reach."""
    history, expected = BulkHistory(), ExpectedRecords()
    replay = Copy(history.campus.replay.state, history.campus.history)
    with reporting_operations("the bulk history", history.log):
        for _ in history.steps():
            expected.assert_matches(replay, history.campus.batches_after(expected.seq))
            assert_agree({"a replay": replay, "a new snapshot": replay.restored()}, [])
