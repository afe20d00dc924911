"""The room allocation rules hold for any sequence of commands."""

from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from es.machine import ReadResult
from projections.rooms import commands
from projections.rooms.audit.checker import check_rooms
from projections.rooms.audit.client_observations import ObservedAllocation
from projections.rooms.commands import Answer, Proposal, RaiseAlert, Release, Reserve, Result
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.histories import COMMANDS, STEPS, machine, play

ANY_TEXT = st.text(max_size=3) | st.just("\ud800") | st.just("x" * 300)
ANY_INT = st.integers() | st.integers(-1, 5)


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(STEPS, COMMANDS)
@example([], Reserve("a", 1, "F", 1, "P", "2025-2", 0, 1, fit=Requirements()))
def test_rules_hold_in_a_random_history(steps: list[Any], command: Any) -> None:
    """The checks share each history, because generating it takes longer than all of them."""
    driver = play(steps)
    assert check_rooms(driver.batches) == []
    check_decide_and_due_do_not_change_the_state(driver, command)
    if not isinstance(command, RaiseAlert):
        check_repeated_command_writes_nothing_and_gets_the_same_answer(driver, command)
    check_accepted_results_are_in_the_log_with_their_rooms(steps)
    check_proposal_is_held_until_its_deadline_and_no_longer(steps)


def check_accepted_results_are_in_the_log_with_their_rooms(steps: list[Any]) -> None:
    driver = Driver(machine())
    receipts = []
    for step in steps:
        if isinstance(step, Answer) and step.faculty_id is not None:
            decision = driver.decide(step)
            if decision.answer.status == commands.ACCEPTED:
                seq = decision.seq if isinstance(decision, ReadResult) else driver.batches[-1].first_seq
                assert seq is not None
                batch = next(batch for batch in driver.batches if batch.first_seq <= seq <= batch.last_seq)
                result = decision.answer
                rooms = result.classrooms, result.labs, result.mobile
                receipts.append(ObservedAllocation(step.transaction_id, step.faculty_id, seq, batch.hash.hex(), *rooms))
        elif isinstance(step, Reserve | Release):
            driver.do(step)
    assert check_rooms(driver.batches, receipts) == []


ENDINGS = ("Confirmed", "Rejected", "Expired", "Denied")


def check_repeated_command_writes_nothing_and_gets_the_same_answer(driver: Driver, command: Any) -> None:
    driver.expire()
    first = driver.decide(command)
    batch_count = len(driver.batches)
    retry = driver.decide(command)
    if isinstance(command, Answer) and command.faculty_id is None and retry.answer != first.answer:
        assert retry.answer.code == commands.AMBIGUOUS, "the answer changes only if another faculty used the id"
        faculty_ids = {entry.body[0] for batch in driver.batches for entry in batch.entries if entry.type in ENDINGS}
        assert len(faculty_ids) > 1
    else:
        assert retry.answer == first.answer
    assert len(driver.batches) == batch_count


def check_decide_and_due_do_not_change_the_state(driver: Driver, command: Any) -> None:
    state_before = driver.machine.to_plain()
    driver.machine.decide(command, driver.now_us)
    driver.machine.due(driver.now_us, 2)
    driver.machine.next_deadline()
    assert driver.machine.to_plain() == state_before


def check_proposal_is_held_until_its_deadline_and_no_longer(steps: list[Any]) -> None:
    driver = Driver(machine())
    for step in steps:
        if not isinstance(step, Reserve):
            continue
        driver.now_us += 100
        answer = driver.do(step)
        if isinstance(answer, Proposal):
            late = driver.machine.decide(Answer(step.transaction_id, step.faculty_id, True), answer.deadline_us)
            in_time = driver.machine.decide(Answer(step.transaction_id, step.faculty_id, True), answer.deadline_us - 1)
            assert isinstance(late.answer, Result)
            assert late.answer.code == commands.ACK_TIMEOUT
            assert in_time.answer.classrooms == answer.classrooms


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(
    STEPS,
    st.builds(Reserve, ANY_TEXT, ANY_INT, ANY_TEXT, ANY_INT, ANY_TEXT, ANY_TEXT, ANY_INT, ANY_INT, st.booleans())
    | st.builds(Answer, ANY_TEXT, ANY_INT | st.none(), st.booleans(), st.none())
    | st.builds(Release, ANY_TEXT, ANY_INT, ANY_TEXT, ANY_TEXT, attribution=st.none())
    | st.builds(commands.CloseTerm, ANY_TEXT, ANY_TEXT),
)
def test_arbitrary_field_values_never_raise_or_break_encoding(steps: list[Any], command: Any) -> None:
    driver = play(steps[:8])
    driver.do(command)
