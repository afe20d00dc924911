"""The copies also agree if the servers are real processes that replicate over PUB/SUB and are killed with SIGKILL."""

from random import Random

from es.replication.fold import Fold
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.snapshots.files import SnapshotFiles
from ops.log.reader import open_log_readonly, replay_committed_events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Reserve
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.process.running_cluster import cluster, wait_for
from tests.process.verdict import Journal, data_dirs, wait_at_rest
from tests.process.wire_client import ack, lib, sol, wire_clients
from tests.process.wire_keys import WireKeys
from tests.property.bookings.campus import CATALOG
from tests.replay.copies import Copy, assert_agree
from tests.replay.probes import Probe, probes_for

TERM, MONDAY = "2027-1", ["MO 08:00-10:00"]
LONG_HOLD = {"plazo_ms": 300_000}


def test_a17_copies_agree_after_each_server_is_killed(tmp_path):
    journal, finished, held = Journal(), [], []
    options = "--servers", 2, "--faculties", 0, "--profile", "slow"
    with cluster(tmp_path / "c", *options) as running, wire_clients(WireKeys(running)) as clients:

        def ask(message):
            def definite_answer():
                answer = clients.dealer(running.active()["requests"]).ask(message)
                return answer if answer.get("status") not in ("UNAVAILABLE", "UNKNOWN") else None

            return wait_for(definite_answer, "an answer")

        for _ in running.ready["servers"]:
            for fields in ({}, {"horario": MONDAY}):
                accepted, released, rejected, unanswered = (sol(TERM, 2, 1, **fields, **LONG_HOLD) for _ in range(4))
                for request, answer in ((accepted, "ACCEPT"), (released, "ACCEPT"), (rejected, "REJECT")):
                    assert ask(request)["tipo"] == "PROP"
                    journal.saw(request["faculty_id"], ask(ack(request, answer)))
                    finished.append(request)
                assert ask(lib(released))["code"] == "RELEASED"
                held.append((unanswered, ask(unanswered)["aulas"]))

            running.wait_in_sync()
            primary = running.active()
            running.kill(primary["pid"])
            for request in finished:  # the successor repeats every answer; the journal compares them
                journal.saw(request["faculty_id"], ask(request))
            assert [ask(request)["aulas"] for request, _ in held] == [rooms for _, rooms in held]
            save_snapshots(running, primary["name"])
            running.start_process("server", primary["name"])
            running.wait_in_sync()

        # The primary has restarted from its snapshot and caught up. It must find the same free rooms as the copies.
        wait_at_rest(running)
        copies = {name: copy for data_dir in data_dirs(running) for name, copy in read_copies(data_dir, journal)}
        answer = ask(sol(TERM, 1_000, 1_000, parcial=True, horario=MONDAY))
    requirements = Requirements(hours=parse_meeting_times(MONDAY))
    free_rooms = Probe(
        Reserve("probe", 501, "F", 1, "P", TERM, 1_000, 1_000, partial=True, fit=requirements),
        {"classrooms": tuple(answer["aulas"]), "labs": tuple(answer["laboratorios"])},
    )
    history = next(iter(copies.values())).history
    assert_agree(copies, [free_rooms, *probes_for(history, [], Random(0))])


def empty_copy():
    return Copy(Fold([RoomsMachine(CATALOG)]), RequestHistory())


def save_snapshots(running, name):
    """Write a stopped server's snapshots, which it would otherwise do only after thousands of events."""
    data_dir, keys = running.config.server(name).data, SigningKeys(running.config.keys, name)
    with open_log_readonly(data_dir) as log:
        for projection in empty_copy().caught_up(log, log.commit_seq()):
            SnapshotFiles(data_dir, keys.public_keys_of(name)).write(projection, log, keys.seed)


def read_copies(data_dir, journal):
    yield f"the snapshots of {data_dir.name}", Copy(*(replay_committed_events(data_dir, each) for each in empty_copy()))
    with open_log_readonly(data_dir) as log:
        assert check_rooms(log.batches(), journal.accepted()) == []
        replay = empty_copy().caught_up(log, log.commit_seq())
    yield f"a replay of {data_dir.name}", replay
