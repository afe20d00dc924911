"""The Prometheus metrics of a faculty."""

from prometheus_client import CollectorRegistry, generate_latest

from es.replication.clock_reading import ClockReading
from nodes.process.loop import read_clock
from nodes.replication.recent_failovers import EXPORTED_FOR_US, FAILOVERS_MAX
from nodes.rooms.faculty.core import FacultyCore, FacultySettings
from nodes.rooms.faculty.effects import RecordLatency
from nodes.rooms.faculty.metrics import FacultyMetrics
from nodes.rooms.faculty.program_registry import ProgramRegistry
from nodes.rooms.wire.messages import ProgramRequest
from projections.rooms.domain.attribution import Attribution


def test_every_label_value_is_exported_from_the_start_and_histograms_accumulate() -> None:
    settings = FacultySettings(3, "Ingeniería", "2025-2", {}, 1, 1, 1)
    core = FacultyCore(settings, ProgramRegistry(), lambda: "t")
    metrics = FacultyMetrics(core, 3, "lbb", ("not_a_map",))
    registry = CollectorRegistry()
    registry.register(metrics)

    def value(name: str, **labels: str) -> float | None:
        return registry.get_sample_value(name, labels)

    for leg in ("sol_prop", "ack_res", "sol_res", "program"):
        assert value("aulario_request_seconds_count", leg=leg, pattern="lbb") == 0
    for status in ("ACCEPTED", "DENIED", "CANCELED", "INVALID", "UNAVAILABLE", "UNKNOWN"):
        assert value("aulario_results_total", status=status, pattern="lbb", faculty="3") == 0
    assert value("rsm_ignored_total", why="not_a_map") == 0
    assert value("rsm_ignored_total", why="unknown_server") == 0
    for code in ("BUSY", "LIMIT_REACHED"):
        assert value("aulario_refusals_total", code=code) == 0
    for bound in ("programs", "in_flight"):
        assert value("aulario_bound_used_ratio", bound=bound) == 0
    assert value("aulario_inflight") == value("aulario_server_changes_total") == 0

    core.refusals["LIMIT_REACHED"] += 3
    core.on_request("r1", ProgramRequest("Sistemas", 7, 2, None, None), ClockReading(0, 0))
    assert value("aulario_refusals_total", code="LIMIT_REACHED") == 3
    assert value("aulario_bound_used_ratio", bound="programs") == 1 / 500_000

    for us in (400, 500, 501, 20_000_000):
        metrics.observe("sol_prop", us)
    labels = {"leg": "sol_prop", "pattern": "lbb"}
    assert value("aulario_request_seconds_bucket", le="0.0005", **labels) == 2
    assert value("aulario_request_seconds_bucket", le="0.001", **labels) == 3
    assert value("aulario_request_seconds_bucket", le="10.0", **labels) == 3
    assert value("aulario_request_seconds_bucket", le="+Inf", **labels) == 4
    assert value("aulario_request_seconds_sum", **labels) == 20.001401

    assert value("aulario_server_followed") == 0
    metrics.observe_outage("without_server", 550_000)
    assert value("aulario_outage_seconds_sum", phase="without_server") == 0.55
    assert value("aulario_outage_seconds_bucket", phase="without_server", le="0.5") == 0
    assert value("aulario_outage_seconds_bucket", phase="without_server", le="0.6") == 1
    assert value("aulario_outage_seconds_count", phase="first_result") == 0
    assert b"aulario_request_seconds" in generate_latest(registry)


def build_faculty() -> tuple[FacultyCore, FacultyMetrics]:
    core = FacultyCore(FacultySettings(3, "Ingeniería", "2025-2", {}, 1, 1, 1), ProgramRegistry(), lambda: "t")
    return core, FacultyMetrics(core, 3, "async", ())


def samples(metrics: FacultyMetrics, name: str) -> dict[str | None, float]:
    found = (sample for family in metrics.collect() for sample in family.samples if sample.name == name)
    return {sample.labels.get("epoch"): sample.value for sample in found}


def test_rows_of_an_import_are_not_interactive_writes() -> None:
    core, metrics = build_faculty()
    for attribution in (None, Attribution(import_id="list"), Attribution(import_id="list")):
        core.on_request("route", ProgramRequest("Algebra", 1, 0, attribution=attribution), ClockReading(0, 0))
        [latency] = [effect for effect in core.fail_in_flight(ClockReading(5, 5)) if isinstance(effect, RecordLatency)]
        metrics.observe_answer(latency)
    assert samples(metrics, "aulario_interactive_write_seconds_count") == {None: 1}


def test_failover_wait_is_the_longest_of_the_requests_that_were_pending() -> None:
    _, metrics = build_faculty()
    changed_us = read_clock().boot_us
    metrics.on_primary_changed(4, changed_us)
    for began_us, wait_us in ((-80_000, 90_000), (-5_000, 20_000), (1_000, 700_000)):
        metrics.observe_answer(RecordLatency("program", wait_us, "t", 1, changed_us + began_us + wait_us))
    assert samples(metrics, "aulario_failover_wait_seconds") == {"4": 0.09}


def test_failover_waits_are_bounded_in_number_and_age() -> None:
    _, metrics = build_faculty()
    now_us = read_clock().boot_us
    for epoch, ended_us in enumerate([*[now_us] * FAILOVERS_MAX, now_us - EXPORTED_FOR_US]):
        metrics.on_primary_changed(epoch, ended_us)
        metrics.observe_answer(RecordLatency("program", 1_000, "t", 1, ended_us))
    assert list(samples(metrics, "aulario_failover_wait_seconds")) == [str(epoch) for epoch in range(1, FAILOVERS_MAX)]
