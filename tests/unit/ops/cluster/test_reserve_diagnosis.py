"""The diagnosis of a cluster with a reserve, and of clusters that should have one."""

from copy import deepcopy

import pytest

from ops.cluster.diagnosis.verdict import diagnose, why_not_ready
from ops.commands.cluster.status import _table_rows
from tests.unit.ops.cluster.recordings import codes, recorded


def with_reserve(recording="healthy", state="resting", in_sync="ab", min_copies=2):
    status, processes = recorded(recording)
    reserve = deepcopy(recorded("healthy")[1]["server-b"])
    reserve |= {"name": "c", "key": None, "is_reserve": True, "reserve_state": state}
    status["servers"].append(reserve)
    status["machines"][2]["processes"].insert(0, "server-c")
    for process in (*status["servers"], status["witness"]):
        process.update(in_sync=list(in_sync), min_copies=min_copies)
    return status, processes | {"server-c": reserve}


def test_resting_reserve_is_healthy():
    status, _ = with_reserve()
    assert (diagnose(status).verdict, codes(status), why_not_ready(status)) == ("healthy", [], None)
    assert [row["role"] for row in _table_rows(status["servers"])][2] == "resting"


def test_lagging_reserve_is_a_warning_but_prolongs_the_wait():
    status, _ = with_reserve(state="lagging")
    assert (diagnose(status).verdict, codes(status)) == ("healthy", ["reserve_lagging"])
    assert why_not_ready(status) == "the reserve c lags"


def test_wait_lasts_until_the_reserve_rests_again():
    assert why_not_ready(with_reserve(state="in_sync", in_sync="ac")[0]) == "not in sync: b"
    assert why_not_ready(with_reserve(state="in_sync", in_sync="abc")[0]) == "the reserve c does not rest yet"
    status, _ = with_reserve(state="in_sync", in_sync="abc", min_copies=3)
    assert (codes(status), why_not_ready(status)) == ([], None)


@pytest.mark.parametrize(
    ("state", "in_sync", "needs_every_copy"),
    [("resting", "ab", False), ("lagging", "ab", True), ("in_sync", "ac", True)],
)
def test_only_a_resting_reserve_is_a_spare_copy(state, in_sync, needs_every_copy):
    status, _ = with_reserve("web-interface-dead", state, in_sync)
    assert ("stopping one stops the service" in diagnose(status).summary) == needs_every_copy


@pytest.mark.parametrize(("in_sync", "remedy"), [("ab", "replace-machine witness"), ("ac", "Replace a machine")])
def test_lost_witness_machine_can_be_replaced_only_if_the_reserve_rested(in_sync, remedy):
    status, processes = with_reserve("machine-witness-off", state=None, in_sync=in_sync)
    processes["server-c"].update(alive=False, pid=None, connected=None, epoch=None, ready=None)
    assert remedy in diagnose(status).causes[0].next_step


def test_remedy_names_a_machine_that_can_write_the_bundle():
    status, processes = with_reserve("machine-a-off", state="in_sync", in_sync="bc")
    processes["server-c"]["connected"] = ["witness", "server-b"]
    assert diagnose(status).causes[0].next_step.endswith("`aulario replace-machine a --dir cluster` on machine b")


def test_reserve_alone_cannot_replace_a_machine():
    status, processes = with_reserve("machine-a-off", state="in_sync", in_sync="bc")
    processes["server-c"].update(connected=["witness"], active=True, waits_for="min_copies is 2")
    for label in ("server-b", "web-b"):
        processes[label].update(alive=False, pid=None, connected=None, active=None, follows=None)
    status["observer"]["machine"] = None
    steps = [cause.next_step for cause in diagnose(status).causes if cause.code == "machine_down"]
    assert len(steps) == 2 and all("aulario restore" in step for step in steps)


def test_cluster_that_could_use_a_reserve_is_told_how():
    status, processes = recorded("healthy")
    processes["server-a"]["min_copies"] = 1
    [cause] = diagnose(status).causes
    assert cause.warning and "`aulario add-reserve --dir cluster`" in cause.next_step

    assert codes(with_reserve(min_copies=1)[0]) == ["reserve_unused"]

    status, processes = with_reserve(state=None, in_sync="abc")
    processes["server-c"]["is_reserve"] = False
    assert codes(status) == ["reserve_unmarked"]


def test_half_added_reserve_is_completed_and_not_undone():
    status, processes = recorded("healthy")
    processes["server-a"]["min_copies"] = 1
    processes["witness"]["allowed_keys"]["server-reserve"] = {"4f1c09a2b7d85e63": "2027-01-10T06:00:00Z"}
    for label in ("witness", "faculty-1"):
        processes[label]["key_digests"]["server"] = processes[label]["configuration_digests"]["servers"] = "new"
    causes = diagnose(status).causes
    assert [(cause.code, cause.machine) for cause in causes] == [("reserve_unknown", "a"), ("reserve_unknown", "b")]
    assert "`aulario add-reserve reserve.keys --dir cluster`" in causes[0].next_step

    processes["server-b"]["settings"] = {"error": None, "pending_restart": ["servers"], "under_up": True}
    assert codes(status) == ["reserve_unknown", "restart_pending"]


def test_reserve_that_a_server_refuses_is_not_merely_awaited():
    status, processes = with_reserve(state="lagging", min_copies=1)
    processes["witness"]["allowed_keys"]["server-reserve"] = {"4f1c09a2b7d85e63": "2027-01-10T06:00:00Z"}
    status["machines"][2]["processes"][0] = "server-reserve"
    processes["server-c"].update(name="reserve", unreachable={"server-a": ["tcp://10.0.0.11:5556"]})
    for label in ("witness", "server-b", "server-c"):
        processes[label]["reserve"] = "reserve"
        processes[label]["configuration_digests"]["servers"] = "new"
    assert codes(status) == ["reserve_unknown"]


@pytest.mark.parametrize("finished", [["server-c"], ["server-a"], ["server-a", "server-b"]])
def test_half_raised_min_copies_is_completed_and_not_undone(finished):
    status, processes = with_reserve(min_copies=1)
    for label in ("server-a", "server-b", "server-c"):
        min_copies = processes[label]["min_copies"] = 2 if label in finished else 1
        processes[label]["configuration_digests"]["min_copies"] = str(min_copies)
    assert codes(status) == ["reserve_unused"]
