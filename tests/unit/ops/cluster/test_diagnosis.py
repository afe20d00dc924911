"""The diagnosis of observations that tests/links/test_diagnosis.py recorded from real faults, and of variations."""

import ast
import re
import time
from copy import deepcopy
from pathlib import Path

import pytest

from nodes.process.jobs import JobStatus
from nodes.rooms.outage_reasons import NO_PRIMARY
from ops.cluster import diagnosis as package
from ops.cluster.diagnosis.verdict import _load_texts, diagnose, why_not_ready
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from tests.unit.ops.cluster.recordings import codes, recorded
from tests.unit.ops.text.placeholders import fields

EXPECTED = {
    "full-disk-a": ("at risk", "the disk of machine a is full"),
    "full-disk-b": ("at risk", "the disk of machine b is full"),
    "full-disk-witness": ("at risk", "the disk of machine witness is full"),
    "full-disk-stopped-a": ("at risk", "the disk of machine a is full"),
    "full-disk-stopped-b": ("at risk", "the disk of machine b is full"),
    "nearly-full-disk": ("healthy", "warning: the disk of machine b has only 2 of 67 MB free"),
    "one-way-firewall": ("at risk", "server-b cannot connect to server-a at tcp://10.0.0.11:5556, "),
    "witness-port-closed": ("at risk", "server-b cannot connect to witness at tcp://10.0.0.13:5560"),
    "request-port-closed": ("at risk", "faculty-1 cannot connect to server-b at tcp://10.0.0.12:5565"),
    "status-ports-closed": ("at risk", "machine a is working, but does not answer this machine"),
    "paused-backup": ("at risk", "running, but not responding: server-b"),
    "machine-a-off": ("at risk", "no answer from machine a (server-a, web-a)"),
    "machine-witness-off": ("at risk", "no answer from machine witness (witness, faculty-1)"),
    "observer-unplugged": ("down", "no answer from any other machine (a, witness)"),
    "wrong-address": ("at risk", "the configuration differs on machine b (server-b, web-b): servers"),
    "replaced-machine-returns": ("at risk", "machine b was replaced, but the old one is running"),
    "new-keys-not-accepted": ("at risk", "the new key of server-b is not allowed on every machine yet"),
    "new-witness-not-accepted": ("at risk", "the new key of witness is not allowed on every machine yet"),
    "witness-bundle-reused": ("at risk", "the witness has no register, because it joined with a bundle that"),
    "web-interface-dead": ("at risk", "no answer from web-a"),
}


def test_healthy_cluster_has_no_cause_and_is_ready():
    status, _ = recorded("healthy")
    diagnosis = diagnose(status)
    assert (diagnosis.verdict, diagnosis.causes, diagnosis.symptoms, why_not_ready(status)) == ("healthy", [], [], None)


@pytest.mark.parametrize("name", EXPECTED)
def test_fault_has_one_cause_and_fails_the_wait_unless_it_is_a_warning(name):
    status, _ = recorded(name)
    diagnosis, (verdict, message) = diagnose(status), EXPECTED[name]
    [cause] = diagnosis.causes
    assert (diagnosis.verdict, cause.message[: len(message)]) == (verdict, message)
    assert (why_not_ready(status) is None) == (verdict == "healthy")
    assert "restore" not in cause.next_step, "a primary could commit in each of these faults"
    [translated] = diagnose(status, "es").causes
    assert translated.code == cause.code and translated.message != cause.message


def test_no_line_suggests_restarting_the_only_copy():
    status, processes = recorded("one-way-firewall")
    assert processes["server-b"]["waits_for"].endswith("restart a")
    diagnosis = diagnose(status)
    assert diagnosis.summary == "at risk: only one copy of new events, on server-a; do not stop, restart or rebuild it"
    assert "server-b waits: only a server that is in sync can become primary" in diagnosis.symptoms
    assert "restart" not in repr([diagnosis.causes, diagnosis.symptoms])


def test_name_with_a_last_known_address_is_a_warning():
    status, processes = recorded("healthy")
    processes["server-a"]["unresolved_names"] = {"b.uni.test": "10.0.0.12"}
    diagnosis = diagnose(status)
    [cause] = diagnosis.causes
    assert (diagnosis.verdict, cause.machine) == ("healthy", "a")
    assert cause.message == "warning: could not resolve b.uni.test"


def test_name_without_an_address_is_reported_instead_of_a_firewall():
    status, processes = recorded("witness-port-closed")
    status["machines"][2]["host"] = "witness.uni.test"
    for label in ("server-a", "server-b"):
        processes[label]["unresolved_names"] = {"witness.uni.test": None}
    assert set(codes(status)) == {"name_unresolved"}
    assert diagnose(status).verdict == "at risk"


def test_name_that_the_observer_cannot_resolve_is_reported_instead_of_a_stopped_machine():
    status, _ = recorded("machine-a-off")
    status["machines"][0]["host"] = "a.uni.test"
    status["observer"]["unresolved_names"] = {"a.uni.test": None}
    assert codes(status) == ["name_unresolved"]


def test_different_settings_on_the_only_copy_wait_for_a_second_one():
    status, processes = recorded("one-way-firewall")
    processes["server-a"]["configuration_digests"]["timing"] = "other"
    firewall, settings = diagnose(status).causes
    assert (firewall.code, settings.code, settings.warning) == ("blocked_link", "settings_differ", True)
    assert "keep server-a running" in settings.next_step


def test_processes_that_have_not_read_an_edit_are_named_instead_of_the_one_that_has():
    status, processes = recorded("healthy")
    for process in processes.values():
        process["settings"] = {"pending_restart": ["timing"], "error": None, "under_up": False}
    processes["server-b"]["settings"]["pending_restart"] = []
    processes["server-b"]["configuration_digests"]["timing"] = "new"
    outdated = [cause.message.rpartition(" to ")[2] for cause in diagnose(status).causes]
    assert outdated == ["server-a, web-a", "web-b", "witness, faculty-1"]


@pytest.mark.parametrize("settings", [None, {"pending_restart": [], "error": None, "under_up": False}])
def test_different_people_need_a_restart_only_in_an_earlier_release(settings):
    status, processes = recorded("healthy")
    processes["web-b"]["configuration_digests"]["web"] = "other"
    processes["web-b"]["settings"] = settings
    [cause] = diagnose(status).causes
    assert ("restart web-b" in cause.next_step) == (settings is None)


@pytest.mark.parametrize(("days_on_b", "expected"), [(1, []), (3.5, ["3 days old"]), (None, ["9 days old"])])
def test_newest_backup_of_any_machine_decides_whether_it_is_outdated(days_on_b, expected):
    status, processes = recorded("healthy")
    for label, days in (("server-a", 9.5), ("server-b", days_on_b)):
        job = JobStatus(last_success_s=days and time.time() - days * 86_400)
        processes[label]["jobs"] = {"backup": job.describe()}
    assert [cause.message.rpartition(" is ")[2] for cause in diagnose(status).causes] == expected


@pytest.mark.parametrize(
    ("recording", "log_days", "restore_days", "expected"),
    [
        ("healthy", 1.9, None, False),
        ("healthy", 2.1, None, True),
        ("healthy", 400, 0, False),
        ("healthy", 400, 2.1, True),
        ("machine-a-off", 400, None, False),
    ],
)
def test_cluster_without_any_backup_is_reported_after_two_days(recording, log_days, restore_days, expected):
    status, processes = recorded(recording)
    processes["server-b"]["log_age_s"] = log_days * 86_400
    status["observer"]["restore_age_s"] = restore_days and restore_days * 86_400
    assert ("backup_missing" in codes(status)) == expected


def test_pending_erasure_names_a_command_that_can_be_pasted():
    status, processes = recorded("healthy")
    processes["server-a"]["pending_erasures"] = [3701]
    [cause] = diagnose(status).causes
    assert "order 3701 " in cause.message
    assert "`aulario erase 3701 --dir cluster`" in cause.next_step


def test_cluster_on_one_machine_needs_no_backup():
    status, processes = recorded("healthy")
    processes["server-b"]["log_age_s"] = 400 * 86_400
    status["machines"] = [{"name": "a", "host": "127.0.0.1", "processes": list(processes)}]
    assert codes(status) == []


def test_differences_between_two_servers_get_the_same_advice_on_both_machines():
    diagnoses = []
    for observer in ("a", "b"):
        status, processes = recorded("healthy")
        processes["server-a"]["room_list"] = {"id": "first", "rooms": 2}
        processes["server-b"]["room_list"] = {"id": "second", "rooms": 1}
        processes["server-b"]["configuration_digests"]["limits"] = "other"
        status["observer"]["machine"] = observer
        status["observer"]["configuration_digests"] = processes[f"server-{observer}"]["configuration_digests"]
        diagnoses.append(diagnose(status))
    assert diagnoses[0] == diagnoses[1]
    settings, rooms = diagnoses[0].causes
    assert (settings.code, settings.machine) == ("settings_differ", "b")
    assert rooms.code == "room_lists_differ" and "server-a: 2, server-b: 1" in rooms.message


def test_faculty_whose_key_only_the_log_revokes_is_reported():
    status, processes = recorded("healthy")
    processes["server-a"]["revoked_allowed_keys"] = {processes["faculty-1"]["key"]: "faculty:1"}
    assert codes(status) == ["revoked_key"]


def test_dead_web_interface_is_started_without_restarting_its_server():
    [cause] = diagnose(recorded("web-interface-dead")[0]).causes
    assert cause.next_step == "on a (10.0.0.11): start its systemd unit, or run `aulario web --dir cluster`"


@pytest.mark.parametrize("is_key_missing", [False, True])
def test_ignored_key_file_is_to_be_repaired_and_not_allowed_again(is_key_missing):
    status, processes = recorded("healthy")
    processes["witness"]["key_problems"] = ["the file is writable by other users"]
    if is_key_missing:
        del processes["witness"]["allowed_keys"]["server-b"]
    [cause] = diagnose(status).causes
    assert (cause.code, cause.machine, cause.warning) == ("keys_ignored", "witness", not is_key_missing)
    assert cause.next_step.endswith("the file is writable by other users")


def test_revoked_key_is_never_to_be_allowed():
    status, processes = recorded("replaced-machine-returns")
    assert "keys allow" not in repr(diagnose(status))
    # Here the key was revoked without a replacement, and the witness's machine has never known the server.
    processes["server-a"]["allowed_keys"]["server-b"] = {}
    processes["server-a"]["allowed_keys"]["web-b"] = processes["server-b"]["allowed_keys"]["web-b"]
    del processes["witness"]["allowed_keys"]["server-b"]
    [cause] = diagnose(status).causes
    assert "`aulario keys rotate server:b --dir cluster`" in cause.next_step


def test_replaced_machine_is_not_switched_off_while_it_has_the_only_copy():
    status, processes = recorded("replaced-machine-returns")
    processes["server-a"].update(active=False)
    processes["server-b"].update(active=True, epoch=99, in_sync=["b"], waits_for=None)
    assert codes(status)[0] == "revoked_key"


def test_independent_causes_are_each_named_and_warnings_come_last():
    status, processes = recorded("witness-port-closed")
    processes["server-a"]["clock_skew_s"] = 3599.8
    processes["server-a"]["disk"]["free_bytes"] = 2_000_000
    processes["witness"]["disk"]["read_only"] = True
    diagnosis = diagnose(status)
    assert codes(status) == ["disk_read_only", "blocked_link", "disk_filling", "clock_behind"]
    assert diagnosis.summary.startswith("at risk: no server can take over from server-a")
    assert diagnosis.causes[-1].message == "warning: clock skew: log time is 3,600 s ahead of the clock of server-a"


@pytest.mark.parametrize(
    ("level", "expected"), [(0, True), (NEWEST_LEVEL - 1, True), (NEWEST_LEVEL, False), (None, False)]
)
def test_unfinished_upgrade_is_a_warning_that_names_the_command(level, expected):
    status, processes = recorded("healthy")
    processes["server-a"]["format_level"] = level  # a chat has none
    processes["server-b"]["format_level"] = 0  # a backup may still be replaying
    diagnosis = diagnose(status)
    assert (diagnosis.verdict, why_not_ready(status)) == ("healthy", None)
    assert codes(status) == (["upgrade_unfinished"] if expected else [])
    assert all("`aulario upgrade finish --dir cluster`" in cause.next_step for cause in diagnosis.causes)


def test_connections_that_fail_in_both_directions_are_one_cause():
    status, processes = recorded("one-way-firewall")
    processes["server-a"]["unreachable"] = {"server-b": ["tcp://10.0.0.12:5566"]}
    assert codes(status) == ["partition"]


def test_deposed_primary_does_not_hide_the_single_copy():
    status, processes = recorded("healthy")
    processes["server-b"].update(active=True, epoch=99, in_sync=["b"])
    assert "only one copy of new events, on server-b" in diagnose(status).summary


@pytest.mark.parametrize(("in_sync", "step"), [(["b"], "aulario replace-machine a"), (["a"], "aulario backup --final")])
def test_restore_is_offered_only_if_the_lost_machine_had_the_only_copy(in_sync, step):
    status, processes = recorded("machine-a-off")
    for process in processes.values():
        process.update(follows=None)
    processes["server-b"].update(active=in_sync == ["b"], in_sync=in_sync)
    processes["witness"].update(in_sync=in_sync)
    assert step in diagnose(status).causes[0].next_step


def test_new_witness_that_waits_for_a_stopped_server_is_a_symptom():
    diagnosis = diagnose(recorded("new-witness-waits")[0])
    assert diagnosis.summary == "down: cannot commit, because server-a needs either server-b or the witness"
    assert [cause.code for cause in diagnosis.causes] == ["machine_down"]
    assert "the witness is waiting for server-b" in diagnosis.symptoms


@pytest.mark.parametrize(("state", "verdict"), [("following", "at risk"), ("claiming", "down")])
def test_witness_that_cannot_write_is_the_only_cause_even_after_a_promise(state, verdict):
    status, processes = recorded("healthy")
    processes["witness"]["jobs"] = {"register": JobStatus(failing=True, last_error="Input/output error").describe()}
    processes["server-b"]["state"] = state
    if state == "claiming":
        processes["server-b"]["waits_for"] = "the witness has not agreed to a new primary yet"
    diagnosis = diagnose(status)
    assert (diagnosis.verdict, codes(status)) == (verdict, ["witness_cannot_write"])
    assert "restart" not in repr([diagnosis.causes, diagnosis.symptoms])
    assert why_not_ready(status) is not None


def test_witness_that_can_never_be_rebuilt_needs_a_final_backup_and_a_restore():
    [cause] = diagnose(recorded("witness-unrecoverable")[0]).causes
    assert cause.message.endswith("the lost data directory of server-b")
    assert re.fullmatch(r"on a .*`aulario backup --final TARGET --dir cluster`.*`aulario restore`", cause.next_step)


def test_every_text_is_used_and_exists_in_both_languages():
    english, spanish = (dict(fields(_load_texts(language)._tables)) for language in ("en", "es"))
    assert english == spanish
    source = "".join(path.read_text() for path in Path(package.__file__).parent.glob("*.py"))
    literals = {node.value for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Constant)}
    keys = {key.rpartition(".")[2] for key in english}
    assert keys <= literals
    assert set(re.findall(r'Text\(\s*"(\w+)"', source)) <= keys


def test_min_copies_is_reported_instead_of_a_firewall_and_fails_the_wait():
    status, processes = recorded("healthy")
    processes["server-a"].update(min_copies=2, lacks_copies=True, waits_for="min_copies is 2")
    processes["server-b"].update(ready=False)  # the in-sync set still names its lost disk
    for label in ("web-a", "web-b"):
        processes[label].update(follows=None, waits_for="no primary")
    assert (diagnose(status).verdict, codes(status)) == ("down", ["too_few_copies"])
    assert why_not_ready(status) == "server-a: min_copies is 2"


def test_verdict_warns_if_min_copies_needs_every_server_that_is_in_sync():
    status, processes = recorded("web-interface-dead")
    processes["server-a"].update(min_copies=2)
    assert diagnose(status).summary.endswith("(server-a, server-b); stopping one stops the service")


def three_servers(min_copies, *cuts):
    """Return a cluster with the primary a, in which each (first, second) of `cuts` cannot connect to each other."""
    status, processes = recorded("healthy")
    status["servers"].append(deepcopy(processes["server-b"]) | {"name": "c", "key": None})
    status["machines"].append({"name": "c", "host": "10.0.0.14", "processes": ["server-c"]})
    processes["server-c"] = status["servers"][-1]
    for process in (*status["servers"], status["witness"]):
        process.update(in_sync=["a", "b", "c"], min_copies=min_copies)
    for first, second in cuts:
        for source, target in ((first, second), (second, first)):
            if source != "witness":
                processes[source]["unreachable"][target] = ["tcp://10.0.0.1:5556"]
                processes[source]["connected"] = sorted({*processes[source]["connected"]} - {target})
    for label in ("web-a", "web-b"):  # each refusal makes an interface drop the primary
        processes[label].update(follows=None, waits_for="not confirmed")
    return status, processes


def isolated_primary(*further_cuts):
    status, processes = three_servers(2, ("server-a", "server-b"), ("server-a", "server-c"), *further_cuts)
    processes["server-a"].update(lacks_copies=True, waits_for="min_copies is 2")
    return status, processes


def hide_from_observer(server):
    configured = ("name", "requests", "heartbeats", "data", "http")
    server.update(dict.fromkeys(server.keys() - {*configured}), alive=False)


@pytest.mark.parametrize("further_cuts", [(), [("server-c", "witness")]])
def test_stopping_a_stuck_primary_is_advised_before_lowering_min_copies(further_cuts):
    *links, stuck, shortage = diagnose(isolated_primary(*further_cuts)[0]).causes
    assert {f"machines a and {name} cannot connect to each other" for name in "bc"} <= {link.message for link in links}
    assert (stuck.code, stuck.machine, shortage.code) == ("stuck_primary", "a", "too_few_copies")
    assert "stop server-a" in stuck.next_step


@pytest.mark.parametrize(
    "further_cuts", [[("server-b", "server-c")], [("server-b", "witness"), ("server-c", "witness")]]
)
def test_primary_is_not_called_stuck_if_no_other_server_could_serve(further_cuts):
    assert set(codes(isolated_primary(*further_cuts)[0])) <= {"partition", "blocked_link", "too_few_copies"}


def test_stuck_primary_is_found_from_a_machine_that_cannot_reach_it():
    status, processes = isolated_primary()
    status["observer"]["machine"] = "b"
    hide_from_observer(processes["server-a"])
    assert (diagnose(status).verdict, codes(status)) == ("down", ["status_blocked", "stuck_primary"])


@pytest.mark.parametrize(
    ("waits_for", "verdict"), [(NO_PRIMARY, "down"), ("min_copies is 2", "down"), ("its log is behind", "at risk")]
)
def test_web_interface_shows_whether_a_hidden_primary_serves(waits_for, verdict):
    status, processes = recorded("healthy")
    hide_from_observer(processes["server-a"])
    processes["web-b"].update(waits_for=waits_for)
    assert diagnose(status).verdict == verdict


def test_stuck_primarys_own_machine_also_advises_stopping_it_first():
    status, processes = isolated_primary()
    hide_from_observer(processes["server-b"])
    hide_from_observer(processes["server-c"])
    assert re.search("stop server-a.*lower min_copies", diagnose(status).causes[-1].next_step)


def test_primary_of_a_pair_that_needs_two_copies_must_not_be_stopped():
    status, processes = recorded("one-way-firewall")
    processes["server-a"].update(min_copies=2, lacks_copies=True, waits_for="min_copies is 2")
    processes["server-b"].update(min_copies=2, ready=True)
    assert codes(status) == ["blocked_link", "too_few_copies"]
    assert "stop server-a" not in repr(diagnose(status))


def test_idle_primary_without_the_witness_and_one_backup_is_stuck():
    status, _ = three_servers(1, ("server-a", "witness"), ("server-a", "server-b"))
    assert (diagnose(status).verdict, codes(status)) == ("down", ["blocked_link", "partition", "stuck_primary"])


def test_machine_of_a_replaced_primary_does_not_report_an_outage():
    status, processes = three_servers(2, ("server-a", "witness"), ("server-a", "server-b"))
    for label in ("witness", "server-c"):
        processes[label].update(epoch=processes["server-a"]["epoch"] + 1, primary="b", in_sync=["b", "c"])
    processes["server-c"]["connected"] = ["server-b", "witness"]
    processes["web-a"].update(follows="a", waits_for=NO_PRIMARY)
    hide_from_observer(processes["server-b"])
    assert (diagnose(status).verdict, "stuck_primary" in codes(status)) == ("at risk", False)
