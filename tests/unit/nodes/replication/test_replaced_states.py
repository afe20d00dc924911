"""A server frees a state object that it has replaced, even after `gc.freeze()`."""

import gc
import weakref

import pytest

from nodes.replication.replaced_states import ReplacedStateCollector
from tests.unit.es.replication.faulty_application import BUGS, accept, note, notes_of, primary, submit

pytestmark = pytest.mark.slow


def depose(driver):
    submit(driver, "w", accept(note()))
    driver.replica.node.discard_uncommitted_state()


def fail_in_evolve(driver):
    submit(driver, "w", BUGS["evolve raises"])


@pytest.mark.parametrize("replace_state", [depose, fail_in_evolve])
def test_a_replaced_state_with_a_reference_cycle_is_freed(replace_state):
    driver = primary()
    collector = ReplacedStateCollector(driver.replica.node)
    notes_of(driver).cycle = notes_of(driver)
    reference = weakref.ref(notes_of(driver))
    gc.freeze()
    try:
        collector.on_turn()
        assert gc.get_freeze_count(), "nothing was replaced, so nothing may be scanned"
        replace_state(driver)
        collector.on_turn()
        assert reference() is None
    finally:
        gc.unfreeze()
