"""Cached results for unchanged rooms equal those computed from scratch."""

import pytest

from projections.rooms.commands import Release
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_changes import RoomChanges
from projections.rooms.queries.room_status import RoomStatusQuery
from tests.unit.rooms.dated_histories import HOURS, OPERATOR, TERM, DatedHistory
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.histories import machine


def test_only_the_rooms_of_new_events_count_as_changed():
    driver = Driver(machine())
    driver.allocate("first", 1, 0)
    history = RequestHistory.of(driver.batches)
    changes, seq, batch_count = RoomChanges(history), history.seq, len(driver.batches)
    [term] = history.terms
    proposal = driver.reserve("second", 1, 1, program_id=7, program="New")
    for batch in driver.batches[batch_count:]:
        history.apply(batch)
    assert changes.changed_since(seq, term) == {*proposal.classrooms, *proposal.labs}
    assert changes.changed_since(seq, term, among=["other", *proposal.labs]) == {*proposal.labs}
    assert changes.changed_since(history.seq, term) == changes.changed_since(seq, "another term") == set()
    assert changes.changed_since(seq - 1, term) is None


@pytest.mark.parametrize("seed", range(12))
def test_incrementally_updated_room_states_equal_fresh_ones(seed):
    generator = DatedHistory(seed)
    history, random = generator.history, generator.random
    queries = {hours: RoomStatusQuery(history) for hours in ((), HOURS[1])}
    for _ in range(60):
        sections = generator.sections()
        if sections and random.random() < 0.3:
            section = random.choice(sections)
            generator.do(Release(section.transaction_id, section.faculty_id, OPERATOR, "canceled"))
        else:
            generator.do(generator.next_command())
        for hours, query in queries.items() if TERM in history.terms else ():
            for seq in (history.seq, history.seq - random.randrange(4)):
                assert query.rooms(TERM, seq, hours) == RoomStatusQuery(history).rooms(TERM, seq, hours)
