"""Acceptance case CP6: after a restart, the log has a complete, traceable history of requests and allocations."""

from collections import Counter
from pathlib import Path

import pytest

from tests.process.fixtures import SLOW
from tests.process.running_cluster import aulario, cluster
from tests.process.verdict import Journal, check, export, wait_at_rest
from tests.process.wire_client import ack, new_id, sol, wire_clients
from tests.process.wire_keys import WireKeys


@pytest.mark.parametrize("pattern", ["async", "lbb"])
def test_cp06_log_keeps_every_request_and_allocation_across_a_restart(tmp_path: Path, term: str, pattern: str) -> None:
    journal, directory = Journal(), tmp_path / "c"
    granted_request, denied_request = (
        {"transaction_id": new_id(), "programa": "Historia", "semestre": term, "salones": salones, "laboratorios": 2}
        for salones in (7, 900)
    )
    direct_request = sol(term, 8, 2)
    with cluster(directory, *SLOW) as first_run, wire_clients(WireKeys(first_run)) as clients:
        faculty = first_run.faculty(pattern)
        results = [
            journal.saw(faculty["id"], clients.request(faculty["endpoint"], request))
            for request in (granted_request, denied_request)
        ]
        assert [result["status"] for result in results] == ["ACCEPTED", "DENIED"]
        client = clients.peer(pattern, first_run.active()["requests"])
        client.ask(direct_request)
        canceled = journal.saw(direct_request["faculty_id"], client.ask(ack(direct_request, "REJECT")))
        assert (canceled["status"], canceled["code"]) == ("CANCELED", "REJECTED")
        wait_at_rest(first_run)
        exports_before = [export(Path(server["data"])) for server in first_run.ready["servers"]]
        assert first_run.stop() == 0
    assert exports_before[0] == exports_before[1]
    assert export(Path(first_run.ready["servers"][0]["data"])) == exports_before[0], (
        "a stopped node's log is read as well"
    )

    with cluster(directory, *SLOW) as second_run, wire_clients(WireKeys(second_run)) as clients:
        assert second_run.ready["cluster_id"] == first_run.ready["cluster_id"]
        faculty = second_run.faculty(pattern)
        for request, result in zip((granted_request, denied_request), results, strict=True):
            assert (
                journal.saw(faculty["id"], clients.request(faculty["endpoint"], request))["status"] == result["status"]
            )
        check(second_run, journal)
        events_after = export(Path(second_run.ready["servers"][0]["data"]))
    assert events_after[: len(exports_before[0])] == exports_before[0], "earlier events are unchanged"
    assert [event["seq"] for event in events_after] == list(range(1, len(events_after) + 1)), "no gap"

    traces = {
        request["transaction_id"]: [
            e for e in events_after if e["body"].get("transaction_id") == request["transaction_id"]
        ]
        for request in (granted_request, denied_request, direct_request)
    }
    assert [[event["type"] for event in trace] for trace in traces.values()] == [
        ["Reserved", "Confirmed"],
        ["Denied"],
        ["Reserved", "Rejected"],
    ]
    reserved, confirmed = traces[granted_request["transaction_id"]]
    assert (reserved["body"]["classrooms"], confirmed["hash"]) == (results[0]["aulas"], results[0]["recibo"]["hash"])
    assert reserved["actor"] == f"faculty:{faculty['id']}"
    assert all(trace[0]["ts"] > 0 and trace[0]["epoch"] > 0 for trace in traces.values())
    type_counts = Counter(event["type"] for event in events_after)
    assert (type_counts["FacultyRegistered"], type_counts["ProgramRegistered"]) == (2, 2)
    assert type_counts["TermOpened"] == 1
    show_result = aulario("log", "show", second_run.ready["servers"][1]["data"], confirmed["seq"])
    assert show_result.returncode == 0 and confirmed["hash"] in show_result.stdout
