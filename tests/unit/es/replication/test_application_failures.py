"""A bug in an application fails one request and leaves the log, the state and the other requests intact."""

import json
import math
from enum import IntEnum, StrEnum
from typing import NamedTuple

import pytest

from es.codec import LogEntry, decode_batch, encode_batch, is_canonical
from es.limits import BATCH_BYTES_MAX
from es.log.base import LogWrite
from es.machine import Event, ReadResult
from es.replication.effects import BUSY, ApplicationFailed, Halt, Refusal
from es.replication.fold import Fold
from es.replication.role_transitions import Role
from tests.unit.es.replication.driver import Driver, answers_by_waiter
from tests.unit.es.replication.faulty_application import BUGS, Notes, accept, nested, note, notes_of, primary, submit

FAILED = Refusal("FAILED")


def commit(driver):
    driver.collect(driver.replica.flush(driver.now))
    driver.fsync()


def failures(driver):
    return [effect for effect in driver.effects if isinstance(effect, ApplicationFailed)]


def stored_bodies(driver):
    """Return the logged bodies, after checking that the log is readable and replays to the primary's state."""
    replayed = Fold([Notes()])
    for stored in driver.log.batches():
        batch = decode_batch(stored.data)
        assert is_canonical(batch) and len(batch.data) <= BATCH_BYTES_MAX
        replayed.apply(batch)
    live = driver.replica.node.fold
    assert (live.seq, repr(live.to_plain())) == (replayed.seq, repr(replayed.to_plain()))
    return [body for _, body in replayed.machines[Notes.name].bodies]


@pytest.mark.parametrize("bug", BUGS)
def test_application_exception_fails_only_the_request_that_caused_it(bug):
    driver = primary()
    submit(driver, "committed", accept(note("committed")))
    commit(driver)
    submit(driver, "in flight", accept(note("in flight")))
    driver.collect(driver.replica.flush(driver.now))
    submit(driver, "before", accept(note("before")))
    size = driver.replica.leading.open_batch.bytes

    assert submit(driver, "bad", BUGS[bug]) == FAILED
    assert driver.replica.leading.open_batch.bytes == size
    submit(driver, "after", accept(note("after")))
    commit(driver)

    assert stored_bodies(driver) == list(answers_by_waiter(driver)) == ["committed", "in flight", "before", "after"]
    assert [answer.seq for answer in driver.answers()] == [seq for seq, _ in notes_of(driver).bodies]
    assert driver.replica.leading.unanswered_count == 0
    [failure] = failures(driver)
    assert "\n" not in failure.message and len(failure.message) < 500


def test_failure_report_names_the_last_line_of_application_code():
    def parse():
        json.loads("{\n")

    driver = primary()
    submit(driver, "w", parse)
    commit(driver)
    [failure] = failures(driver)
    assert (failure.application, failure.step) == ("notes", "decide")
    assert "JSONDecodeError: Expecting" in failure.message
    assert failure.message.endswith(f" (test_application_failures.py:{parse.__code__.co_firstlineno + 1})")


class Color(StrEnum):
    RED = "red"


class Floor(IntEnum):
    SECOND = 2


class Pair(NamedTuple):
    left: object
    right: object


@pytest.mark.parametrize(
    ("body", "stored"),
    [
        ([1, [2, []]], (1, (2, ()))),
        ((Color.RED, Floor.SECOND, bytearray(b"a"), True, None), ("red", 2, b"a", True, None)),
        (Pair(1, Pair(2, 3)), (1, (2, 3))),
        ((2**64 - 1, -(2**63)), (2**64 - 1, -(2**63))),
        pytest.param("x" * 1_000_000, "x" * 1_000_000, id="long"),
        pytest.param(nested(200), nested(200), id="deep"),
    ],
)
def test_primary_applies_unusual_events_in_the_form_that_a_backup_decodes(body, stored):
    driver = primary()
    assert submit(driver, "w", accept(Event(Color.RED, Floor.SECOND, Color.RED, bytearray(b"id"), body))) is None
    commit(driver)
    assert stored_bodies(driver) == [stored]


@pytest.mark.parametrize("events", [[note("x" * 600_000)], [note()] * 3_000], ids=["bytes", "entries"])
def test_decision_too_large_for_the_open_batch_is_busy_and_succeeds_on_retry(events):
    driver = primary()
    assert submit(driver, "first", accept(*events)) is None
    assert submit(driver, "second", accept(*events)) == BUSY
    commit(driver)
    assert submit(driver, "second", accept(*events)) is None
    commit(driver)
    assert len(stored_bodies(driver)) == 2 * len(events)
    assert not failures(driver)


def test_failing_retries_rebuild_the_state_at_most_once_in_ten_seconds():
    driver, rebuilt = primary(), []
    for _ in range(3):
        for _ in range(2):
            old_machine = notes_of(driver)
            assert submit(driver, "w", BUGS["evolve raises"]) == FAILED
            rebuilt.append(notes_of(driver) is not old_machine)
            commit(driver)
        driver.run_for(6_000)
    assert rebuilt == [True, False, False, False, True, False]
    assert len(failures(driver)) == 6
    assert stored_bodies(driver) == []


@pytest.mark.parametrize(
    "timer",
    [lambda: 1 / 0, lambda: [note(), note(1.5)], lambda: [note("x" * 1_100_000)], lambda: 7],
    ids=["raises", "float", "too large", "no list"],
)
def test_failing_timers_are_retried_after_ten_seconds_without_spinning(timer):
    driver = primary()
    notes_of(driver).timer = timer
    driver.tick(1)
    assert driver.replica.deadline(driver.now) > driver.now_us
    assert submit(driver, "w", accept(note("served"))) is None
    commit(driver)
    driver.run_for(9_900)
    assert [failure.step for failure in failures(driver)] == ["due"]
    notes_of(driver).timer = lambda: [note("expired", "Timer")]
    driver.run_for(50)
    assert stored_bodies(driver) == ["served"]
    driver.run_for(100)
    assert stored_bodies(driver) == ["served", "expired"]


def test_a_timer_event_that_evolve_rejects_is_undone():
    driver = primary()
    notes_of(driver).timer = lambda: [note("half applied", "Poison")]
    assert submit(driver, "w", accept(note("served"))) is None
    commit(driver)
    assert stored_bodies(driver) == ["served"]
    assert [failure.step for failure in failures(driver)] == ["evolve"]


def test_timer_events_that_do_not_fit_one_batch_are_spread_over_several():
    driver = primary()
    notes = notes_of(driver)
    notes.timer = lambda: [note("x" * 400_000)] * (5 - len(notes.bodies))
    driver.run_for(300)
    assert len(stored_bodies(driver)) == 5
    assert not failures(driver)


@pytest.mark.parametrize(("deadline", "count"), [(lambda: min([]), 1), (lambda: "soon", 1), (lambda: math.inf, 0)])
def test_invalid_next_deadline_does_not_stop_the_primary(deadline, count):
    driver = primary()
    notes_of(driver).next_deadline = deadline
    assert driver.replica.deadline(driver.now) > driver.now_us
    driver.run_for(1_000)
    assert submit(driver, "w", lambda: ReadResult("read")) is None
    commit(driver)
    assert answers_by_waiter(driver) == {"w": "read"}
    assert len(failures(driver)) == count


def test_state_is_rebuilt_when_extend_raises():
    class BrokenExtend(Notes):
        def extend(self, by_us):
            self.bodies.append((0, "half extended"))
            raise TypeError

    driver = primary(BrokenExtend())
    driver.tick(2_000)
    assert submit(driver, "w", accept(note("served"))) is None
    commit(driver)
    assert stored_bodies(driver) == ["served"]
    assert [failure.step for failure in failures(driver)] == ["extend"]


@pytest.mark.parametrize(
    ("type_", "code", "cause"),
    [
        ("Poison", "EVENT_NOT_APPLICABLE", "KeyError: 3 (faulty_application.py:"),
        ("Unknown", "UNKNOWN_EVENT", "does not know"),
    ],
)
def test_a_logged_event_that_cannot_be_applied_halts_with_one_line(type_, code, cause):
    old_primary = primary()
    head = old_primary.log.head()
    entries = [LogEntry(0, "notes", *note()), LogEntry(1, "notes", *note((), type_)._replace(version=4))]
    batch = encode_batch(head.epoch, head.seq + 1, head.hash, head.ts_us + 1, entries)
    old_primary.log.write(LogWrite([batch], commit_seq=batch.last_seq))

    driver = Driver(log=old_primary.log, machines=[Notes()])
    driver.tick()
    [halt] = [effect for effect in driver.effects if isinstance(effect, Halt)]
    assert halt.code == code and "\n" not in halt.sentence
    assert f"event {batch.last_seq} (application 'notes', type '{type_}', version 4)" in halt.sentence
    assert cause in halt.sentence and "the version that wrote it" in halt.sentence


def test_the_primary_halts_if_the_state_cannot_be_rebuilt(monkeypatch):
    driver = primary()
    submit(driver, "committed", accept(note()))
    commit(driver)
    driver.clear()
    submit(driver, "open", accept(note()))
    monkeypatch.setattr(Notes, "evolve", lambda *_: 1 / 0)
    assert submit(driver, "w", accept(note())) == Refusal("NOT_ACTIVE")
    commit(driver)
    assert driver.replica.role is Role.HALTED
    assert [type(effect) for effect in driver.effects] == [ApplicationFailed, Halt]
