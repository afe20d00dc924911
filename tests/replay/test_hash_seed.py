"""Servers differ in their hash seeds, time zones and caches. None of these may reach the log or a snapshot."""

import os
import pickle
import subprocess
import sys
import traceback

import pytest

from es.log.snapshot import encode_state
from projections.rooms.events import NAME
from tests.property.bookings.histories import reporting_operations
from tests.replay.bulk_history import BulkHistory
from tests.replay.coverage import named_record
from tests.replay.differences import assert_equal
from tests.replay.generated_history import GeneratedHistory
from tests.replay.overlap_history import OverlapHistory
from tests.replay.snapshot_fields import HISTORY, STATE, assert_same_snapshots
from tests.waiting import WITHIN_S

STEPS_BETWEEN_SNAPSHOTS = 10
BULK_ARGUMENTS = {"the bulk history": {}, "the bulk history with other rooms": {"seats": 60, "weeks": 14}}
RANDOM_HISTORIES = {"mixed": (GeneratedHistory, 120), "overlapping": (OverlapHistory, 40)}
"""The generators, each with its number of steps."""


def record_history(name):
    """Yield the operations of each step, and what they stored. `name` is in BULK_ARGUMENTS, or is like `mixed 1`."""
    is_bulk = name in BULK_ARGUMENTS
    if is_bulk:
        history = BulkHistory(**BULK_ARGUMENTS[name])
        steps = history.steps()
    else:
        kind, seed = name.split()
        new_history, length = RANDOM_HISTORIES[kind]
        history = new_history(int(seed))
        steps = (history.step() for _ in range(length))
    campus, seq, operation_count = history.campus, 0, 0
    with reporting_operations(name, history.log):
        for number, _ in enumerate(steps, 1):
            stored = {}
            for batch in campus.batches_after(seq):
                for seq, entry in enumerate(batch.entries, batch.first_seq):
                    body = named_record(entry) if entry.application == NAME else entry.body
                    stored[f"event {seq} ({entry.type})"] = entry._replace(body=body)
                    if campus.history.directory.time_zone_at(seq):  # otherwise the machine's zone applies
                        stored[f"the local time of event {seq}"] = campus.history.moment(seq)
                stored[f"the stored form of the batch up to event {seq}"] = batch.entries, batch.hash
            if is_bulk or number % STEPS_BETWEEN_SNAPSHOTS == 0:
                stored[STATE] = encode_state(campus.replay.state)
                stored[HISTORY] = encode_state(campus.history)
                if isinstance(history, OverlapHistory):  # a refusal is not logged, but names one of several terms
                    stored["the decisions"] = [probe.decide(campus.machine) for probe in history.probes()]
            yield history.log[operation_count:], stored
            operation_count = len(history.log)


def record_in_new_process(histories, **environ):
    command = [sys.executable, "-m", __name__, *histories]
    result = pickle.loads(subprocess.check_output(command, env=os.environ | environ, timeout=WITHIN_S))
    if isinstance(result, Exception):
        raise result
    return result


def record_or_return_error(histories):
    try:
        return {name: list(record_history(name)) for name in histories}
    except Exception as error:  # noqa: BLE001 - the parent process raises it
        # Pickling keeps an exception's notes, but not its traceback.
        calls = "".join(traceback.format_tb(error.__traceback__, limit=-3))
        failure = AssertionError(f"{error!r} with hash seed {os.environ['PYTHONHASHSEED']}\n{calls}")
        failure.__notes__ = getattr(error, "__notes__", [])
        return failure


@pytest.mark.seeds(1)
def test_log_and_snapshots_do_not_depend_on_the_python_hash_seed(seed):
    # A set of two or three terms often has the same order under both hash seeds, so more of these histories run.
    random_histories = f"mixed {seed}", *(f"overlapping {seed + offset}" for offset in range(3))
    histories = (*BULK_ARGUMENTS, *random_histories)
    # The processes run the histories in opposite orders, so that each history finds other values in the caches.
    recordings = {
        "hash seed 1 in UTC-11": record_in_new_process(histories, PYTHONHASHSEED="1", TZ="WEST+11"),
        "hash seed 2 in UTC+13": record_in_new_process(histories[::-1], PYTHONHASHSEED="2", TZ="EAST-13"),
    }
    for history in random_histories:
        _, length = RANDOM_HISTORIES[history.split()[0]]
        assert [len(recording[history]) for recording in recordings.values()] == [length, length]
    for history in histories:
        assert_same_recordings(recordings, history)


def assert_same_recordings(recordings, history):
    (first_name, first), (second_name, second) = recordings.items()
    log = []
    with reporting_operations(history, log):
        for (operations, stored), (_, other) in zip(first[history], second[history], strict=True):
            log += operations
            for part in stored | other:
                assert_same = assert_same_snapshots if part in (STATE, HISTORY) else assert_equal
                assert_same(part, {first_name: stored.get(part), second_name: other.get(part)})


if __name__ == "__main__":
    pickle.dump(record_or_return_error(sys.argv[1:]), sys.stdout.buffer)
