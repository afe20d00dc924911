"""After every operation, the primary, the backup, restored snapshots, and full and quick replays agree."""

from random import Random

import pytest

from projections.chat.events import EpochBegun
from projections.chat.group_membership import GroupRegistry
from projections.rooms.directory.erasure import ERASED_NAMES_MAX
from projections.rooms.directory.events import ErasureOrdered, FormatLevelRaised, GrantCreated, KeyRevoked
from projections.rooms.directory.format_levels import SETTINGS_LEVEL
from projections.rooms.directory.grants import LINK, Grant
from projections.rooms.directory.state import Directory
from projections.rooms.state.write_model import WriteModel
from tests.replay.closure_history import ClosureHistory
from tests.replay.coverage import CONSTANTS, REQUIRED, constant_fields, dicts_in
from tests.replay.dict_orders import ORDERED, UNORDERED, key_orders
from tests.replay.exchanged_day_history import ExchangedDayHistory
from tests.replay.generated_history import GeneratedHistory
from tests.replay.history_checks import check_every_operation, check_long_history
from tests.replay.people_history import PeopleHistory
from tests.replay.release_history import ReleaseHistory

SEEDS = (0, 1, 2, 3, 4)
OPERATIONS = 60
LONG_SEEDS = (6, 22, 28, 29, 38)
LONG_OPERATIONS = 250
CLOSURE_SEEDS = (0, 1)
CLOSURE_STEPS = 24
EXCHANGE_SEEDS = (0, 1)
EXCHANGE_STEPS = 24
RELEASE_SEEDS = (0, 1, 2)
RELEASE_STEPS = 34
PEOPLE_SEEDS = (0, 1)
PEOPLE_STEPS = 20


@pytest.fixture(scope="module")
def coverages(check_once):
    short = [check_once(check_every_operation, GeneratedHistory, seed, OPERATIONS) for seed in SEEDS]
    short += [check_once(check_every_operation, ClosureHistory, seed, CLOSURE_STEPS) for seed in CLOSURE_SEEDS]
    short += [check_once(check_every_operation, ExchangedDayHistory, seed, EXCHANGE_STEPS) for seed in EXCHANGE_SEEDS]
    short += [check_once(check_long_history, ReleaseHistory, seed, RELEASE_STEPS, 1) for seed in RELEASE_SEEDS]
    short += [check_once(check_long_history, PeopleHistory, seed, PEOPLE_STEPS, 1) for seed in PEOPLE_SEEDS]
    return short + [check_once(check_long_history, GeneratedHistory, seed, LONG_OPERATIONS) for seed in LONG_SEEDS]


@pytest.mark.seeds(*SEEDS)
def test_a17_all_copies_agree_after_every_operation(seed, check_once):
    check_once(check_every_operation, GeneratedHistory, seed, OPERATIONS)


@pytest.mark.seeds(*LONG_SEEDS)
def test_a17_snapshots_of_a_long_history_agree_with_its_replay(seed, check_once):
    check_once(check_long_history, GeneratedHistory, seed, LONG_OPERATIONS)


@pytest.mark.seeds(*CLOSURE_SEEDS)
def test_a17_all_copies_agree_after_every_change_of_overlapping_closures(seed, check_once):
    check_once(check_every_operation, ClosureHistory, seed, CLOSURE_STEPS)


@pytest.mark.seeds(*EXCHANGE_SEEDS)
def test_a17_all_copies_agree_after_every_exchange_of_days(seed, check_once):
    check_once(check_every_operation, ExchangedDayHistory, seed, EXCHANGE_STEPS)


@pytest.mark.seeds(*RELEASE_SEEDS)
def test_a17_snapshots_agree_after_every_release_and_its_undo(seed, check_once):
    check_once(check_long_history, ReleaseHistory, seed, RELEASE_STEPS, 1)


@pytest.mark.seeds(*PEOPLE_SEEDS)
def test_a17_snapshots_agree_after_every_sign_out(seed, check_once):
    check_once(check_long_history, PeopleHistory, seed, PEOPLE_STEPS, 1)


@pytest.mark.summary
def test_those_operations_include_every_kind_of_command_event_amendment_and_failure(coverages):
    seen = {name for coverage in coverages for name in coverage.occurrences}
    assert REQUIRED - seen == set(), "these never happen; generate them, or choose other seeds"


@pytest.mark.summary
def test_every_field_of_every_command_event_and_saved_state_takes_two_values(coverages):
    constant = constant_fields(coverages)
    unlisted = "\n".join(sorted(constant - CONSTANTS.keys()))
    assert not unlisted, f"these never vary; generate values, or list them in CONSTANTS:\n{unlisted}"
    assert sorted(CONSTANTS.keys() - constant) == [], "these vary; remove them from CONSTANTS"


@pytest.fixture
def registry():
    """The messenger's state, with epochs whose ids are not sorted."""
    registry = GroupRegistry()
    for epoch, run_id in enumerate("bca", 1):
        registry.record(EpochBegun(epoch, run_id))
    return registry


@pytest.fixture
def saved_states(coverages, registry):
    states = [state for coverage in coverages for state in coverage.samples["state"] if isinstance(state, WriteModel)]
    histories = [history for coverage in coverages for history in coverage.samples["history"]]
    return [*states, *histories, registry]


@pytest.mark.summary
def test_every_dict_is_either_ordered_or_treated_as_a_set(saved_states):
    names = dicts_in(saved_states)
    assert sorted(names - (ORDERED ^ UNORDERED)) == [], "add each to either ORDERED or UNORDERED in dict_orders.py"
    assert sorted((ORDERED | UNORDERED) - names) == [], "these do not exist; remove them from dict_orders.py"


@pytest.mark.summary
def test_every_ordered_dict_is_compared_with_several_keys(saved_states):
    compared = {"Directory.pending_erasures"}  # by its own test below
    for state in saved_states:
        for name, keys_by_path in key_orders(state).items():
            if any(len(keys) > 1 for keys in keys_by_path.values()):
                compared.add(name)
    assert sorted(ORDERED - compared) == [], "generate more entries for these, or move them to UNORDERED"


def test_snapshot_keeps_the_order_of_the_messengers_dicts(registry):
    restored = registry.fresh()
    restored.restore(registry.to_plain())
    assert key_orders(restored) == key_orders(registry)


def test_a17_revoking_a_key_ends_its_links_in_their_order():
    """Random histories seldom have several links of one key, and the order of revocations is part of the digest."""
    directory, key = Directory(), ("operator:ana", "key 1")
    link_ids = [f"{number:010x}" for number in Random(0).sample(range(1_000), 12)]
    for seq, link_id in enumerate(link_ids, 1):
        directory.apply(GrantCreated(Grant(link_id, LINK, "Eva", link_id, scope=(key,))), seq, 0)
    directory.apply(KeyRevoked(*key), len(link_ids) + 1, 0)
    assert list(directory.revoked) == link_ids


def test_a17_pending_erasures_keep_the_order_of_their_accounts_and_names():
    """Random histories have so few names in an erasure that a set may keep their order by chance."""
    directory, random, expected = Directory(), Random(0), []
    directory.apply(FormatLevelRaised(SETTINGS_LEVEL), 1, 0)
    for seq, person_number in enumerate(random.sample(range(1_000), 12), 2):
        account = f"person{person_number}@example.edu"
        names = tuple(f"Name {number}" for number in random.sample(range(1_000), ERASED_NAMES_MAX))
        directory.apply(ErasureOrdered(account, names), seq, 0)
        expected.append((account, (seq, names)))
    restored = Directory.from_plain(directory.to_plain())
    assert list(directory.pending_erasures.items()) == expected
    assert list(restored.pending_erasures.items()) == expected
