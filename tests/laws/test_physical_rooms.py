"""No physical room is booked twice or while a closure needs it, and no move by hand is reversed."""

from collections import Counter
from functools import cache
from unittest.mock import patch

import pytest

from ops.services.closures.displacements import Displacements
from ops.services.closures.lifting import ClosureChoice
from ops.services.terms.renames import RoomListChange
from projections.rooms.domain.periods import NEVER
from tests.laws.campus import opened_campus
from tests.laws.physical_rooms import WEIGHTS, BrokenLaw, RoomHistory

SEEDS = range(20)
STEPS = 40

PLANTED_FAULTS = {
    "booked twice": patch.object(RoomListChange, "plan", lambda self, all_terms: (self.own_rooms(all_terms=False), [])),
    "while a closure needs it": patch.object(ClosureChoice, "divide", lambda _, closures: (list(closures), [])),
    "a move by hand is reversed": patch.object(Displacements, "times_moved_by_hand", lambda *_: NEVER),
}
"""By the law that it breaks: a rename stays in its term, a reopening lifts all closures, or ignores moves by hand."""


def play(seed):
    with opened_campus(setup=()) as campus:
        return RoomHistory(campus, seed).play(STEPS).accepted


play_once = cache(play)


@pytest.mark.seeds(*SEEDS)
def test_random_history_obeys_the_model(seed):
    assert play_once(seed).total() > STEPS // 3


@pytest.mark.summary
def test_every_kind_of_step_is_accepted_often():
    accepted = sum(map(play_once, SEEDS), Counter())
    assert min(accepted[kind] for kind in (*WEIGHTS, "exchange_days")) >= len(SEEDS)


@pytest.mark.prove
@pytest.mark.parametrize("law", PLANTED_FAULTS)
def test_fixed_seeds_find_a_planted_fault(law):
    broken_laws = []
    for seed in SEEDS:
        try:
            with PLANTED_FAULTS[law]:
                play(seed)
        except BrokenLaw as error:
            broken_laws.append(str(error).splitlines()[0])
    assert any(law in text for text in broken_laws), broken_laws
