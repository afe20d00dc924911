"""The pure core of a server's frontend, which turns payloads into commands and results into payloads."""

import pytest
from prometheus_client import CollectorRegistry

from es.codec import Batch, BatchStamp
from nodes.rooms import wire
from nodes.rooms.principals import principal
from nodes.rooms.server.frontend_core import ProgramNameMismatch
from nodes.rooms.server.metrics import LEGS, PATTERNS, TERMS_SHOWN_MAX, ServerMetrics
from nodes.rooms.wire.messages import SERVER_STATUSES, Res
from nodes.transport.encoding import Encoding, parse
from ops.lab.sim.small_rooms_config import HOLD_MS
from projections.rooms.commands import Answer, Proposal, Reserve
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution
from tests.unit.nodes.rooms.server.simulated_frontend import ACK, ENDPOINTS, SOL, SimulatedFrontend, msgpack

RAISE_LEVEL = ChangeDirectory("level", FormatLevelRaised(NEWEST_LEVEL), "operator")


@pytest.fixture
def frontend() -> SimulatedFrontend:
    return SimulatedFrontend()


def test_server_replies_to_a_request_with_a_proposal_and_to_an_ack_with_the_result(frontend: SimulatedFrontend) -> None:
    frontend.send(msgpack(SOL))
    [(route, [proposal])] = frontend.replies()
    assert isinstance(proposal, Proposal)
    assert (route, len(proposal.classrooms), len(proposal.labs)) == (b"r", 2, 1)
    frontend.send(msgpack(ACK._replace(faculty_id=3)))
    [(_, [res])] = frontend.replies()
    assert (res.status, res.classrooms, res.receipt.copies) == ("ACCEPTED", proposal.classrooms, 2)


@pytest.mark.parametrize("pattern", PATTERNS)
def test_one_round_trip_request_gets_one_result_and_one_latency_sample(
    frontend: SimulatedFrontend, pattern: str
) -> None:
    registry = CollectorRegistry()
    registry.register(frontend.metrics)
    frontend.send(msgpack(SOL._replace(accept=True)), pattern=pattern)
    while frontend.jobs:
        frontend.run_workers()
    [(_, [res])] = frontend.replies()
    assert (res.status, len(res.classrooms), len(res.labs), res.receipt.copies) == ("ACCEPTED", 2, 1, 2)
    value = registry.get_sample_value
    legs = {leg: value("aulario_request_seconds_count", {"leg": leg, "pattern": pattern}) for leg in LEGS}
    assert legs == {"sol_prop": 0, "ack_res": 0, "sol_res": 1}
    assert value("aulario_results_total", {"status": "ACCEPTED", "pattern": pattern, "faculty": "other"}) == 1
    assert value("aulario_duplicates_total") == 0


def test_request_does_not_wait_for_workers_that_are_still_starting(frontend):
    frontend.has_workers = False
    frontend.send(msgpack(SOL, SOL._replace(transaction_id="second")), pattern="lbb")
    [(_, proposals)] = frontend.replies()
    assert [proposal.transaction_id for proposal in proposals] == [SOL.transaction_id, "second"]
    assert frontend.jobs == []


@pytest.mark.parametrize("has_keys", [True, False])
def test_direct_results_count_each_request_of_a_command_once(frontend, has_keys):
    def send(sender, transaction_id, attribution, **fields):
        request = SOL._replace(transaction_id=transaction_id, accept=True, attribution=attribution, **fields)
        frontend.send(msgpack(request), peer=principal(sender) if has_keys else None)

    frontend.servers.run(lambda: frontend.core._replica.submit(None, "rooms", RAISE_LEVEL, frontend.servers.now))
    ana = Attribution("ana", COMMAND)
    send("faculty:3", "through the faculty", None)
    send("web:a", "from a page", None, by_name=True)
    for transaction_id in "first", "second", "first", "second":
        send("operator:local", transaction_id, ana, by_name=True)
    send("operator:local", "too many", ana, by_name=True, classrooms=900)
    send("operator:local", "first", ana, by_name=True, classrooms=1)
    statuses = [result.status for _, results in frontend.replies() for result in results]
    assert statuses == ["ACCEPTED"] * 6 + ["DENIED", "INVALID"]
    [metric] = [metric for metric in frontend.metrics.collect() if metric.name == "aulario_direct_results"]
    counts = {sample.labels["status"]: sample.value for sample in metric.samples if sample.value}
    assert counts == {"ACCEPTED": 2, "DENIED": 1, "INVALID": 1}


def test_ack_without_a_faculty_id_uses_the_faculty_of_its_connection(frontend: SimulatedFrontend) -> None:
    frontend.send(msgpack(SOL), route=b"three")
    frontend.send(msgpack(SOL._replace(faculty_id=4)), route=b"four")
    frontend.replies()
    frontend.send(msgpack(ACK), route=b"four")
    frontend.send(msgpack(ACK), route=b"three")
    assert [(route, res.status) for route, [res] in frontend.replies()] == [
        (b"four", "ACCEPTED"),
        (b"three", "ACCEPTED"),
    ]


def test_backup_replies_not_active_with_the_primarys_endpoint() -> None:
    frontend = SimulatedFrontend("b")
    frontend.submit(msgpack(SOL))
    [(_, [res])] = frontend.replies()
    assert (res.status, res.code, res.active) == ("UNAVAILABLE", "NOT_ACTIVE", ENDPOINTS["a"])


def test_replies_match_the_array_form_and_encoding_of_the_request(frontend: SimulatedFrontend) -> None:
    frontend.send(msgpack(SOL, SOL._replace(transaction_id="t2")))
    [(_, answers)] = frontend.replies()
    assert [answer.transaction_id for answer in answers] == ["t1", "t2"]
    frontend.send(wire.encode(SOL, Encoding.JSON), wire.encode(SOL, Encoding.JSON))
    payloads = [payload for _, payload in frontend.core.outbox.flush()]
    assert len(payloads) == 2
    assert all(payload.startswith(b"{") for payload in payloads)


@pytest.mark.parametrize("workers_for_all", [False, True])
def test_a_req_peer_is_served_by_workers_and_gets_all_its_answers_in_one_payload(workers_for_all: bool) -> None:
    frontend = SimulatedFrontend(workers_for_all=workers_for_all)
    pattern = "async" if workers_for_all else "lbb"
    frontend.send(msgpack(SOL, SOL._replace(transaction_id="t2")), pattern=pattern)
    assert (len(frontend.jobs), frontend.replies()) == (1, [])
    frontend.run_workers()
    assert (len(frontend.jobs), frontend.replies()) == (1, [])
    frontend.run_workers()
    [(_, answers)] = frontend.replies()
    assert [answer.transaction_id for answer in answers] == ["t1", "t2"]


def test_req_payload_waits_while_the_worker_pool_is_full(frontend: SimulatedFrontend) -> None:
    frontend.full = True
    frontend.send(msgpack(SOL), pattern="lbb")
    frontend.send(msgpack(SOL._replace(transaction_id="t2")), route=b"other")
    assert [(route, answer.transaction_id) for route, [answer] in frontend.replies()] == [(b"other", "t2")]
    frontend.full = False
    frontend.servers.run(frontend.admit)
    assert len(frontend.jobs) == 1


def test_malformed_request_is_answered_and_counted(frontend: SimulatedFrontend) -> None:
    frontend.send(b'{"tipo":"SOL","transaction_id":"t1"}', b"\xc1")
    answers = [parse(payload).items[0] for _, payload in frontend.core.outbox.flush()]
    assert {res["transaction_id"]: (res["status"], res["code"]) for res in answers} == {
        "t1": ("INVALID", "BAD_FIELD"),
        "": ("INVALID", "BAD_FIELD"),
    }
    assert (frontend.core.ignored_messages["bad field"], frontend.core.ignored_messages["not_encoded"]) == (1, 1)


def test_results_are_counted_by_leg_status_and_faculty() -> None:
    frontend = SimulatedFrontend(faculties={3: "async"})
    registry = CollectorRegistry()
    registry.register(frontend.metrics)

    def results(status: str, faculty: str, pattern: str = "async") -> float | None:
        labels = {"status": status, "pattern": pattern, "faculty": faculty}
        return registry.get_sample_value("aulario_results_total", labels)

    def legs(leg: str) -> float | None:
        return registry.get_sample_value("aulario_request_seconds_count", {"leg": leg, "pattern": "async"})

    frontend.submit(msgpack(SOL._replace(transaction_id="t0")))
    assert registry.get_sample_value("aulario_inflight") == 1
    frontend.servers.run(lambda: None)
    frontend.deliver_effects()
    assert {results(status, "3") for status in SERVER_STATUSES} == {0}
    assert {results(status, "other", pattern) for status in SERVER_STATUSES for pattern in PATTERNS} == {0}
    frontend.send(msgpack(SOL))
    assert (legs("sol_prop"), legs("sol_res"), legs("ack_res")) == (2, 0, 0)
    assert registry.get_sample_value("aulario_inflight") == 0
    frontend.send(msgpack(ACK))
    frontend.send(msgpack(SOL))  # a retry gets the stored result
    assert (legs("sol_prop"), legs("sol_res"), legs("ack_res")) == (2, 1, 1)
    assert results("ACCEPTED", "3") == 2
    assert registry.get_sample_value("aulario_duplicates_total") == 1
    frontend.send(msgpack(SOL._replace(transaction_id="t2", faculty_id=77, classrooms=900)))
    frontend.send(b'{"tipo":"SOL","transaction_id":"t3"}')
    assert (results("DENIED", "other"), results("INVALID", "other"), results("DENIED", "77")) == (1, 1, None)


def test_program_name_mismatch_is_reported_once_and_counted_each_time(frontend: SimulatedFrontend) -> None:
    """A mismatch occurs when a faculty renumbers its programs."""
    registry = CollectorRegistry()
    registry.register(frontend.metrics)
    names = ["Sistemas", "Sistemas", "Física", "Física", "Química"]
    for number, name in enumerate(names):
        frontend.send(msgpack(SOL._replace(transaction_id=f"t{number}", program=name, classrooms=1, labs=0)))
    frontend.send(msgpack(SOL._replace(transaction_id="u", program_id=2, program="Física", classrooms=1, labs=0)))
    assert frontend.other_names == [ProgramNameMismatch(3, 1, "Sistemas", "Física")]
    assert registry.get_sample_value("aulario_other_names_total") == 3


def test_backup_reports_no_program_name_mismatch() -> None:
    backup = SimulatedFrontend("b")
    backup.servers.run(lambda: None)
    backup.submit(msgpack(SOL, SOL._replace(program="Física")))
    assert (backup.other_names, backup.metrics.name_mismatches) == ([], 0)


def test_refusals_are_counted_by_code() -> None:
    backup = SimulatedFrontend("b")
    backup.submit(msgpack(SOL))
    assert backup.metrics.refusals == {"BUSY": 0, "FAILED": 0, "LIMIT_REACHED": 0, "NOT_ACTIVE": 1}
    primary = SimulatedFrontend()
    primary.send(msgpack(*(SOL._replace(transaction_id=f"t{i}", labs=0, classrooms=1) for i in range(6))))
    expected = {"BUSY": 1, "FAILED": 0, "LIMIT_REACHED": 0, "NOT_ACTIVE": 0}
    assert primary.metrics.refusals == expected, "a faculty holds five of nine"


def test_room_metrics_show_the_busiest_terms_by_state(frontend: SimulatedFrontend) -> None:
    registry = CollectorRegistry()
    registry.register(frontend.metrics)

    def rooms(term: str, kind: str) -> dict[str, float | None]:
        states = ("free", "held", "confirmed", "mobile")
        return {
            state: registry.get_sample_value("aulario_rooms", {"term": term, "kind": kind, "state": state})
            for state in states
        }

    frontend.send(msgpack(SOL._replace(labs=5)))
    assert rooms("2026-1", "classroom") == {"free": 11, "held": 3, "confirmed": 0, "mobile": 1}
    assert rooms("2026-1", "lab") == {"free": 0, "held": 4, "confirmed": 0, "mobile": 0}
    frontend.send(msgpack(ACK))
    assert rooms("2026-1", "classroom") == {"free": 11, "held": 0, "confirmed": 3, "mobile": 1}
    for i in range(TERMS_SHOWN_MAX):
        request = SOL._replace(transaction_id=f"n{i}", term=f"new-{i}", classrooms=1, labs=0)
        frontend.send(msgpack(request))
        frontend.send(msgpack(ACK._replace(transaction_id=f"n{i}")))
    assert rooms("2026-1", "lab")["free"] == 0, "nearly empty terms must not hide a busy one"
    assert rooms("new-0", "classroom")["free"] is None, "the oldest of the emptiest is not shown"
    assert rooms("new-7", "classroom")["free"] == 13


def test_metrics_always_include_configured_terms_and_every_quota(frontend: SimulatedFrontend) -> None:
    registry = CollectorRegistry()
    registry.register(ServerMetrics(frontend.servers.replica("a"), terms=["2026-1", "2026-2"]))
    requests = [SOL] + [
        SOL._replace(transaction_id=f"n{i}", term=f"n{i}", classrooms=4) for i in range(TERMS_SHOWN_MAX)
    ]
    for request in requests:
        frontend.send(msgpack(request))
        frontend.send(msgpack(ACK._replace(transaction_id=request.transaction_id, accept=request is not SOL)))
    labels = {"term": "2026-1", "kind": "classroom", "state": "free"}
    assert registry.get_sample_value("aulario_rooms", labels) == 14, "shown although no room is taken"
    exported_terms = {
        sample.labels["term"]
        for family in registry.collect()
        for sample in family.samples
        if family.name == "aulario_rooms"
    }
    assert len(exported_terms) == TERMS_SHOWN_MAX
    used_ratios = {
        bound: registry.get_sample_value("aulario_bound_used_ratio", {"bound": bound})
        for bound in (
            "open_terms",
            "terms_ever",
            "transactions",
            "transactions_per_term",
            "holds",
            "faculties",
            "programs",
        )
    }
    assert used_ratios["open_terms"] == 9 / 3_072
    assert used_ratios["transactions_per_term"] == 1 / 1_000_000
    assert all(ratio is not None for ratio in used_ratios.values())


def backup_and_expiry_batches(frontend: SimulatedFrontend) -> tuple[SimulatedFrontend, list[Batch]]:
    """Return a new backup, and the batches that a primary committed up to and including a hold's expiry."""
    frontend.send(msgpack(SOL))
    frontend.servers.cluster.run_for(2 * HOLD_MS * 1_000)
    return SimulatedFrontend("b"), [batch for effect in frontend.servers.committed for batch in effect.batches]


def test_backup_does_not_count_events_from_before_it_started(frontend: SimulatedFrontend) -> None:
    """A backup that catches up must not raise alerts for old events again."""
    backup, batches = backup_and_expiry_batches(frontend)
    backup.core._replica.started_wall_us = batches[-1].ts_us + 1
    backup.core.on_committed(batches)
    assert backup.metrics.holds_expired == 0


def test_receipts_for_repeated_requests_need_one_log_lookup(
    frontend: SimulatedFrontend, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A batch can have a thousand events, and a peer can repeat a request any number of times."""
    frontend.send(msgpack(SOL))
    frontend.send(msgpack(ACK))
    [_, (_, [first_reply])] = frontend.replies()
    assert isinstance(first_reply, Res) and first_reply.receipt is not None
    log = frontend.servers.replica("a").node.chain.log
    lookups: list[int] = []
    stamp_at = log.stamp_at

    def recording_stamp_at(seq: int) -> BatchStamp | None:
        lookups.append(seq)
        return stamp_at(seq)

    monkeypatch.setattr(log, "stamp_at", recording_stamp_at)
    frontend.send(msgpack(*[ACK] * 50))
    [(_, repeated_replies)] = frontend.replies()
    assert [reply.receipt for reply in repeated_replies if isinstance(reply, Res)] == [first_reply.receipt] * 50
    assert len(lookups) == 1, "one lookup for all results in the same batch"


def test_expiry_is_pushed_only_to_persistent_connections(frontend: SimulatedFrontend) -> None:
    frontend.send(msgpack(SOL))
    frontend.send(msgpack(SOL._replace(transaction_id="t2")), pattern="lbb")
    frontend.run_workers()
    frontend.run_workers()
    frontend.replies()
    frontend.servers.cluster.run_for(2 * HOLD_MS * 1_000)
    frontend.deliver_effects()
    [(route, [res])] = frontend.replies()
    assert isinstance(res, Res)
    assert (route, res.transaction_id, res.status, res.code) == (b"r", "t1", "CANCELED", "ACK_TIMEOUT")
    assert res.receipt is not None
    assert frontend.metrics.holds_expired == 2


@pytest.mark.parametrize("pattern", ["async", "lbb"])
def test_expiry_result_is_counted_once_despite_late_acks(pattern: str) -> None:
    frontend = SimulatedFrontend(faculties={3: pattern})
    for transaction_id in ("t1", "t2"):
        frontend.send(msgpack(SOL._replace(transaction_id=transaction_id)), pattern=pattern)
        frontend.run_workers()
    frontend.servers.cluster.run_for(2 * HOLD_MS * 1_000)
    frontend.deliver_effects()
    assert frontend.metrics._result_counts["CANCELED", pattern, 3] == frontend.metrics.holds_expired == 2
    for route in (b"r", b"r", b"new"):  # the new route has no known faculty yet
        frontend.send(msgpack(ACK), pattern=pattern, route=route)
        frontend.run_workers()
    assert sum(frontend.metrics._result_counts.values()) == 2, "late ACKs must not be counted again"
    assert frontend.metrics.duplicates == 3


def test_backup_counts_no_results(frontend: SimulatedFrontend) -> None:
    backup, batches = backup_and_expiry_batches(frontend)
    backup.core.on_committed(batches)
    assert backup.metrics.holds_expired == 1
    assert sum(backup.metrics._result_counts.values()) == 0


def test_alerts_are_reported_after_they_commit(frontend: SimulatedFrontend) -> None:
    frontend.servers.run(frontend.submit, msgpack(SOL._replace(labs=9)))
    frontend.deliver_effects()
    assert [(alert.code, alert.term) for alert in frontend.alerts] == [("LABS_EXHAUSTED", "2026-1")]
    assert frontend.metrics.alerts["LABS_EXHAUSTED"] == 1


@pytest.mark.parametrize("pattern", ["async", "lbb"])
@pytest.mark.parametrize("message", [SOL, ACK._replace(faculty_id=3)], ids=["sol", "ack"])
def test_cp11_faculty_cannot_act_for_another_faculty(
    frontend: SimulatedFrontend, pattern: str, message: Reserve | Answer
) -> None:
    head_before = frontend.servers.replica("a").node.chain.head
    frontend.send(msgpack(message), pattern=pattern, faculty_id=4)
    frontend.run_workers()
    frontend.run_workers()
    [(_, [res])] = frontend.replies()
    assert (res.status, res.code) == ("INVALID", "FORBIDDEN")
    assert frontend.forbidden == [(b"r", "the key of faculty 4 may not act for faculty 3")]
    assert frontend.servers.replica("a").node.chain.head == head_before


def test_cp11_ack_without_a_faculty_id_applies_to_the_authenticated_faculty(frontend: SimulatedFrontend) -> None:
    """An acceptance must not confirm another faculty's hold that has the same transaction id."""
    frontend.send(msgpack(SOL), faculty_id=3)
    frontend.send(msgpack(ACK), route=b"other", faculty_id=4)
    frontend.send(msgpack(ACK), faculty_id=3)
    results = {(route, res.status, res.code) for route, [res] in frontend.replies() if not isinstance(res, Proposal)}
    assert results == {(b"other", "INVALID", "UNKNOWN_TRANSACTION"), (b"r", "ACCEPTED", None)}
    assert not frontend.forbidden
