"""A request is stored without its trailing defaults, so that a new field changes no stored bytes or digest."""

import pytest

from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.directory.office import TERM, Office

HOURS = parse_meeting_times(["MO 08:00-10:00"])


@pytest.mark.parametrize(
    ("requirements", "event_length", "history_length"),
    [
        (Requirements(30), 14, 6),
        (Requirements(30, hours=HOURS), 16, 6),
        (Requirements(30, hours=HOURS, also=("Logic A",)), 18, 7),
    ],
)
def test_event_and_snapshots_omit_trailing_defaults(requirements, event_length, history_length):
    office = Office()
    office.reserve("held", 1, 0, term=TERM, fit=requirements)
    [reserved] = office.events("Reserved")
    assert len(reserved.body) == event_length
    assert contains(office.machine.to_plain(), tuple(reserved.body))
    assert contains(RequestHistory.of(office.batches).to_plain(), requirements[:history_length])


def contains(plain, fields):
    """Return whether a snapshot has a sequence of exactly these fields."""
    if not isinstance(plain, tuple | list):
        return False
    return tuple(plain) == fields or any(contains(item, fields) for item in plain)
