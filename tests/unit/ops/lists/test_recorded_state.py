"""The state that is derived from the history equals the servers' own, in everything that an import compares."""

import pytest

from ops.services.imports.recorded_state import RecordedState
from tests.laws.campus import TERM
from tests.laws.saved_histories import SAVED, replay_saved


def describe(state, term):
    return {
        key: (
            outcome._replace(term=0),
            state.original_requirements(key, outcome),
            term.split.get(key),
            term.past.get(key),
        )
        for key, outcome in state.outcomes_in(term)
        if not term.requests.owner_of(key)
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        "cancelled-approved-request-is-mailed",
        "late-undo-keeps-past-without-room",
        "restored-meeting-keeps-its-room",
        "row-returns-after-late-undo",
    ],
)
def test_recorded_state_equals_the_servers_state(name):
    campus = replay_saved(SAVED / f"{name}.jsonl").story.campus
    state = campus.driver.machine.inventory
    recorded = RecordedState(campus.history, TERM)
    assert describe(recorded, recorded.term) == describe(state, state.terms[TERM])
