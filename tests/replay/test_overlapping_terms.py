"""All copies agree, with each other and with a naive model, in histories of a year and overlapping terms."""

import pytest

from tests.replay.history_checks import check_every_operation, check_long_history
from tests.replay.overlap_exchanges import ExchangeHistory, ExchangeSituation
from tests.replay.overlap_history import WEIGHTS, OverlapHistory
from tests.replay.overlap_situations import Situation

SEEDS = (3,)
STEPS = 30
LONG_SEEDS = (0, 4, 5, 8)
LONG_STEPS = 60
STEPS_BETWEEN_SAMPLES = 3
EXCHANGE_SEEDS = (0,)
EXCHANGE_STEPS = 12
LONG_EXCHANGE_SEEDS = (1, 3)
LONG_EXCHANGE_STEPS = 39


@pytest.mark.seeds(*SEEDS)
def test_a17_all_copies_of_overlapping_terms_agree_after_every_step(seed):
    check_every_operation(OverlapHistory, seed, STEPS)


@pytest.mark.seeds(*LONG_SEEDS)
def test_a17_snapshots_of_overlapping_terms_agree_with_their_replay(seed, check_once):
    check_once(check_long_history, OverlapHistory, seed, LONG_STEPS, STEPS_BETWEEN_SAMPLES)


@pytest.mark.summary
def test_those_histories_include_every_operation_and_every_situation_between_terms(check_once):
    seen = set()
    for seed in LONG_SEEDS:
        seen.update(check_once(check_long_history, OverlapHistory, seed, LONG_STEPS, STEPS_BETWEEN_SAMPLES).occurrences)
    # The operations that aim at another term's rooms are usually refused, which is one of the situations.
    required = {*Situation, *WEIGHTS} - {"close_used_room", "move_into_used_room"}
    assert required - seen == set(), "these never happen; generate them, or choose other seeds"


@pytest.mark.seeds(*EXCHANGE_SEEDS)
def test_a17_all_copies_with_exchanged_days_agree_after_every_step(seed):
    check_every_operation(ExchangeHistory, seed, EXCHANGE_STEPS)


def check_exchanges(check_once, seed):
    return check_once(check_long_history, ExchangeHistory, seed, LONG_EXCHANGE_STEPS, STEPS_BETWEEN_SAMPLES)


@pytest.mark.seeds(*LONG_EXCHANGE_SEEDS)
def test_a17_snapshots_with_exchanged_days_agree_with_their_replay(seed, check_once):
    check_exchanges(check_once, seed)


@pytest.mark.summary
def test_those_histories_include_every_kind_of_exchange(check_once):
    seen = {name for seed in LONG_EXCHANGE_SEEDS for name in check_exchanges(check_once, seed).occurrences}
    assert set(ExchangeSituation) - seen == set(), "these never happen; generate them, or choose other seeds"
