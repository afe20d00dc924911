"""The latency read model merges the log and the timings of servers, faculties and programs into one row per request."""

import json
from collections.abc import Iterable
from uuid import uuid4

from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.transaction_ids import request_id_key, request_id_of
from projections.rooms.history.latency import (
    FACULTY,
    SERVER,
    FinalReply,
    LatencyReadModel,
    LatencySample,
    LatencySource,
)
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import START, Driver

T1, T2 = str(uuid4()), "a program's own id"
A, B = LatencySource(SERVER, "a", 1), LatencySource(SERVER, "b", 1)
F = LatencySource(FACULTY, "faculty-1", 1)


def history() -> Driver:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.reserve(T1, 7, 2)
    driver.accept(T1)
    driver.reserve(T2, 1_000, 0)
    return driver


def timing(number: int, leg: str, ended_us: int, us: int, status: str = "", transaction_id: str = T1) -> LatencySample:
    return LatencySample(number, leg, "lbb", status, 1, 1, transaction_id, ended_us, us)


SERVER_TIMINGS = [timing(1, "sol_prop", 1_300, 300), timing(2, "ack_res", 1_900, 200, "ACCEPTED")]
FACULTY_TIMINGS = [
    timing(1, "sol_prop", 1_400, 500),
    timing(2, "ack_res", 2_000, 500),
    timing(3, "sol_res", 2_000, 1_100),
    timing(4, "program", 2_000, 1_200, "ACCEPTED"),
]
FINAL_REPLY = FinalReply(1, "Sistemas", T1, "2025-2", 7, 2, "lbb", "ACCEPTED", None, 1, 1, 700, 1_400)


def model_with(*sources: tuple[LatencySource, Iterable[LatencySample]]) -> LatencyReadModel:
    model = LatencyReadModel()
    for batch in history().batches:
        model.apply_batch(batch)
    for source, timings in sources:
        for sample in timings:
            model.add_sample(source, sample)
    return model


def test_a_program_keeps_its_registered_name() -> None:
    driver, model = history(), LatencyReadModel()
    driver.reserve("t3", 1, 0, program="Física")
    for batch in driver.batches:
        model.apply_batch(batch)
    assert [row.program for row in model.requests.values()] == ["Sistemas"] * 3


def test_timings_from_all_sources_are_merged_into_one_row_per_request() -> None:
    model = model_with((A, SERVER_TIMINGS), (F, FACULTY_TIMINGS))
    model.add_final_reply(FINAL_REPLY)
    first, second = model.requests.values()
    assert (first.transaction_id, first.term, first.classrooms, first.labs) == (T1, "2025-2", 7, 2)
    assert (first.server_sol_prop_us, first.server_ack_res_us, first.server_sol_res_us) == (300, 200, 900)
    assert (first.faculty_sol_prop_us, first.faculty_sol_res_us, first.faculty_us) == (500, 1_100, 1_200)
    assert (first.program_us, first.began_us, first.is_satisfied) == (1_400, 700, True)
    assert (second.transaction_id, second.status, second.code) == (T2, "DENIED", "NOT_ENOUGH_ROOMS")
    assert not second.is_satisfied
    assert second.server_sol_res_us is None


def test_rows_do_not_depend_on_the_order_of_sources() -> None:
    model = LatencyReadModel()
    model.add_final_reply(FINAL_REPLY)
    for source, timings in ((F, FACULTY_TIMINGS), (A, SERVER_TIMINGS)):
        for sample in timings:
            model.add_sample(source, sample)
    for batch in history().batches:
        model.apply_batch(batch)
    expected_model = model_with((A, SERVER_TIMINGS), (F, FACULTY_TIMINGS))
    expected_model.add_final_reply(FINAL_REPLY)
    assert model.requests == expected_model.requests


def test_status_that_the_program_received_overrides_the_logged_result() -> None:
    timeout_sample = timing(1, "program", 10_000_900, 10_000_000, "UNKNOWN")
    model = model_with((F, [timeout_sample]))
    row = model.requests[1, request_id_key(request_id_of(T1))]
    assert (row.ended, row.told, row.is_satisfied) == ("ACCEPTED", "UNKNOWN", False)
    model.add_sample(F, timing(2, "program", 11_000_000, 20_000, "ACCEPTED"))
    assert row.is_satisfied, "the program retried"
    assert row.faculty_us == 10_000_000, "the first attempt is timed"
    model.add_final_reply(FINAL_REPLY._replace(status="UNAVAILABLE", code="BUSY"))
    assert (row.status, row.code, row.is_satisfied) == ("UNAVAILABLE", "BUSY", False), "the last reply counts"


def test_refused_request_is_recorded_with_its_id_and_code() -> None:
    refusal_sample = timing(1, "program", 900, 400, "UNAVAILABLE", T2)._replace(code="LIMIT_REACHED")
    model = LatencyReadModel()
    model.add_sample(F, timing(1, "sol_res", 800, 300, transaction_id=T1))
    model.add_sample(F, refusal_sample._replace(number=2))
    first, second = model.requests.values()
    assert (first.transaction_id, first.status) == (T1, None)
    assert (second.transaction_id, second.status, second.code) == (T2, "UNAVAILABLE", "LIMIT_REACHED")
    for batch in history().batches:
        model.apply_batch(batch)
    assert (second.ended, second.status, second.code) == ("DENIED", "UNAVAILABLE", "LIMIT_REACHED"), "the reply counts"
    model.add_sample(F, refusal_sample._replace(number=3, status="DENIED", code="NOT_ENOUGH_ROOMS"))
    assert (second.status, second.code) == ("DENIED", "NOT_ENOUGH_ROOMS"), "the program retried"
    assert (
        second == LatencyReadModel.from_plain(json.loads(json.dumps(model.to_plain()))).requests[1, request_id_key(T2)]
    )


def test_server_total_time_is_reported_only_if_one_server_saw_both_legs() -> None:
    model = model_with((A, SERVER_TIMINGS[:1]), (B, [timing(1, "ack_res", 900_000, 200, "ACCEPTED")]))
    row = model.requests[1, request_id_key(request_id_of(T1))]
    assert (row.server_ack_res_us, row.server_sol_res_us) == (200, None)
    denial = timing(3, "sol_res", 3_000, 400, "DENIED", T2)
    model.add_sample(A, denial)
    assert model.requests[1, request_id_key(T2)].server_sol_res_us == 400


def test_failover_is_recorded_with_its_phase_durations() -> None:
    driver = history()
    driver.begin_epoch(START._replace(primary="b", cause="failover", silence_ms=410, promote_ms=25))
    driver.now_us += 3_000
    driver.reserve(str(uuid4()), 1, 0)
    driver.reserve(str(uuid4()), 1, 0)
    model = LatencyReadModel()
    for batch in driver.batches:
        model.apply_batch(batch)
    [recovery] = model.recoveries
    assert (recovery.detect_ms, recovery.promote_ms, recovery.primary) == (410, 25, "b")
    assert recovery.first_event_ms == 3.0


def test_model_resumes_from_its_saved_state() -> None:
    driver = history()
    model = LatencyReadModel()
    for batch in driver.batches[:-1]:
        model.apply_batch(batch)
    for sample in SERVER_TIMINGS[:1]:
        model.add_sample(A, sample)
    restored_model = LatencyReadModel.from_plain(json.loads(json.dumps(model.to_plain())))
    restored_model.apply_batch(driver.batches[-1])
    for sample in SERVER_TIMINGS:
        restored_model.add_sample(A, sample)
    uninterrupted_model = model_with((A, SERVER_TIMINGS))
    assert restored_model.requests == uninterrupted_model.requests
    assert restored_model.to_plain() == uninterrupted_model.to_plain()


def test_samples_that_were_already_read_are_skipped() -> None:
    model = model_with((A, SERVER_TIMINGS))
    state_before = model.to_plain()
    model.add_sample(A, timing(1, "sol_prop", 9_000, 900, transaction_id=str(uuid4())))
    assert model.to_plain() == state_before
    model.add_sample(A._replace(since_us=2), timing(1, "sol_prop", 9_000, 900, transaction_id=str(uuid4())))
    assert len(model.requests) == 3, "a new file restarts the numbering"


def test_oldest_request_is_evicted_and_counted_when_the_limit_is_reached() -> None:
    model = LatencyReadModel(requests_max=1)
    for batch in history().batches:
        model.apply_batch(batch)
    assert [row.transaction_id for row in model.requests.values()] == [T2]
    assert model.forgotten == 1
