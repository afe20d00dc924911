"""`aulario erase` on a stopped machine: its refusals, the other files, and being killed."""

import fcntl
import json
import mmap
import os
import shutil
import signal
import subprocess
import sys
from contextlib import closing, nullcontext
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest

from es.codec import encode_batch
from es.log.base import LogWrite
from es.log.chain_rules import head_of
from es.log.directory_lock import DirectoryLock
from es.log.lmdb_log import LmdbLog
from es.log.signed_checkpoint import checkpoint_at, sign
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.rooms.import_status.file import RunningImport
from nodes.rooms.import_status.model import ImportStatus
from nodes.rooms.principals import REQUESTER
from ops.cluster.grants.files import GrantFiles
from ops.cluster.grants.model import AccessGrant
from ops.config.directory import config_in_force
from ops.errors import OperationError
from ops.services.erasure import event_parts
from ops.services.erasure.files import list_set_aside_logs
from ops.services.erasure.machine import erase_on_machine
from ops.web.mail.relay import Draft
from ops.web.mail.retry_queue import OutgoingMessage, RetryQueue
from projections.rooms.directory.erasure import pseudonym_of
from projections.rooms.directory.events import RolesAssigned
from projections.rooms.directory.grants import FEED, LINK
from projections.rooms.domain.attribution import OIDC, Attribution
from tests.process.running_cluster import REPOSITORY
from tests.unit.ops.command import aulario
from tests.unit.ops.services.erasure.campus import ANA, JUANA, NOTE, campus_with_ana, files_with_traces
from tests.unit.ops.small_disk import disk as disk
from tests.unit.ops.small_disk import mount
from tests.unit.rooms.ruled_campus import weekly

pytestmark = pytest.mark.slow

TRANSIENT_FILES = ("holder.lock", "lock.mdb")
ACTIONS = [
    {"who": "Ana@example.edu", "act": "released rooms", "reason": NOTE},
    {"who": JUANA, "act": "removed a person", "account": ANA, "reason": "left"},
]


def write_log(directory, name, batches):
    """Replace a server's events, and leave the last batch uncommitted."""
    with closing(LmdbLog.open(directory / f"server-{name}")) as log:
        identity = log.identity
    (directory / f"server-{name}/data.mdb").unlink()
    with closing(LmdbLog.create(directory / f"server-{name}", identity)) as log:
        for batch in batches:
            log.write(LogWrite([batch], commit_seq=batch.first_seq - 1, records=[("promised", name.encode())]))


def sign_log(directory, name, batch, holders=("server-a", "server-b", "witness")):
    with closing(LmdbLog.open(directory / f"server-{name}")) as log:
        signed = sign(SigningKeys(directory / "keys", name).seed, checkpoint_at(log.identity, head_of(batch)))
    checkpoint_files.replace(directory / f"server-{name}/checkpoints", [signed], durable=False)
    for holder in holders:
        checkpoint_files.replace(directory / holder / "heads" / name, [signed], durable=False)


def write_other_files(directory):
    for name in ("logs/web.log", "web/lists/0", "server-a/quarantine/0", "server-b/snapshots/state"):
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(ANA)
    RunningImport(directory / "server-b").finish(ImportStatus("T", list_name=ANA, sender=""))
    (directory / "web/acts.jsonl").write_text("".join(f"{json.dumps(action)}\n" for action in ACTIONS))
    queue, grants = RetryQueue(directory / "web/mail-a"), GrantFiles(directory)
    queue.add(OutgoingMessage(1, ("c", 1, 2, f"owner:{ANA}"), Draft(ANA, "Approved", "")))
    queue.add(OutgoingMessage(2, ("c", 1, 2, "faculty:1"), Draft(JUANA, "Request", f"From {ANA}: {NOTE}. Room A1")))
    grants.write(AccessGrant(LINK, "a" * 64, ANA, 1, {REQUESTER: ""}))
    grants.write(AccessGrant(FEED, "b" * 64, "A1", 1, subject="room", creator=ANA))
    grants.add_revocation("c" * 10, "revoked", Attribution(ANA, OIDC))
    for number, account in enumerate((ANA, JUANA)):
        grants.add_sign_out(str(number), {"account": account})


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    directory = tmp_path_factory.mktemp("erasure") / "c"
    assert aulario("init", "--dir", directory, "--faculties", 1).returncode == 0
    return directory


@pytest.fixture
def machine(template, tmp_path):
    """One machine with two servers, of which b lacks the last event."""
    directory, campus = shutil.copytree(template, tmp_path / "c"), campus_with_ana()
    order_seq = campus.order()
    campus.book("late", weekly("FR 08:00-10:00", accounts=(ANA,)))
    for name, batches in (("a", campus.batches), ("b", campus.batches[:-1])):
        write_log(directory, name, batches)
        sign_log(directory, name, batches[-2])
    write_other_files(directory)
    return SimpleNamespace(directory=directory, campus=campus, order_seq=order_seq)


def erase(machine, *options, order_seq=None):
    return aulario("erase", order_seq or machine.order_seq, "--dir", machine.directory, *options)


def erase_in_this_process(directory, order_seq):
    def confirm(reason, paths):
        raise AssertionError(reason)

    erase_on_machine(config_in_force(directory), directory, order_seq, confirm, lambda _: nullcontext(lambda *_: None))


def read_log(data):
    with closing(LmdbLog.open(data, readonly=True)) as log:
        return log.identity, log.commit_seq(), log.record("promised"), list(log.batches())


def contents(directory):
    files = (path for path in directory.rglob("*") if path.is_file() and path.name not in TRANSIENT_FILES)
    return {str(path.relative_to(directory)): path.read_bytes() for path in files}


def assert_refused(machine, exit_status, message, **options):
    before = contents(machine.directory)
    result = erase(machine, **options)
    assert (result.returncode, message in " ".join(result.stderr.split())) == (exit_status, True), result.stderr
    assert contents(machine.directory) == before


def test_logs_keep_their_metadata_and_other_files_are_scrubbed(machine):
    directory, pseudonym = machine.directory, pseudonym_of(machine.order_seq)
    damaged = shutil.copytree(directory / "server-a", directory / "server-a.damaged-1")
    before = [read_log(directory / name) for name in ("server-a", "server-b")]

    result = erase(machine)
    assert result.returncode == 0, result.stderr
    assert f"  {damaged}\n" in result.stdout
    assert files_with_traces(directory) == [damaged / "data.mdb", damaged / "quarantine/0"]
    after = [read_log(directory / name) for name in ("server-a", "server-b")]
    assert [log[:3] for log in after] == [log[:3] for log in before]
    assert after[0][3][:-1] == after[1][3] and len(after[0][3]) == len(before[0][3])
    assert list(map(json.loads, (directory / "web/acts.jsonl").read_text().splitlines())) == [
        ACTIONS[0] | {"who": pseudonym, "reason": "*"},
        ACTIONS[1] | {"account": pseudonym},
    ]
    queue, grants = RetryQueue(directory / "web/mail-a"), GrantFiles(directory)
    queue.load()
    assert [message.draft for message in queue.messages] == [Draft(JUANA, "Request", "From *: *. Room A1")]
    assert grants.list_kinds_and_hashes() == [(FEED, "b" * 64)] and grants.is_revoked("c" * 10)


def test_repeated_command_changes_nothing_and_keeps_new_checkpoints(machine):
    erase(machine)
    for name in "ab":
        sign_log(machine.directory, name, read_log(machine.directory / "server-b")[3][-1])
    (machine.directory / "logs/web.log").write_text("new")
    before = contents(machine.directory)
    assert "already erased" in erase(machine, "--yes").stdout
    assert contents(machine.directory) == before


def test_refilled_machine_offers_to_delete_the_files_that_it_cannot_search(machine):
    erase(machine)
    batches = read_log(machine.directory / "server-a")[3]
    write_log(machine.directory, "a", batches)
    write_log(machine.directory, "b", [])
    write_other_files(machine.directory)
    assert_refused(machine, 2, "web/acts.jsonl")
    assert erase(machine, "--yes").returncode == 0
    assert not any((machine.directory / name).exists() for name in ("web/acts.jsonl", "web/lists", "logs/web.log"))


def test_only_the_persons_unconfirmed_sign_out_is_deleted(machine):
    erase_in_this_process(machine.directory, machine.order_seq)
    assert list(GrantFiles(machine.directory).sign_outs().values()) == [{"account": JUANA}]


def test_running_server_is_refused(machine):
    lock = DirectoryLock(machine.directory / "server-b")
    assert_refused(machine, 1, "stop the cluster")
    lock.release()


def test_wrong_number_does_not_advise_emptying_the_server(machine):
    assert_refused(machine, 1, "is not an erasure order", order_seq=3)


def test_server_that_lacks_the_order_is_refused(machine):
    write_log(machine.directory, "b", machine.campus.batches[:-2])
    assert_refused(machine, 1, "run `aulario init --only b`")


def test_cancelled_order_is_refused(machine):
    machine.campus.change(RolesAssigned(ANA, ()))
    write_log(machine.directory, "a", machine.campus.batches)
    assert_refused(machine, 1, "was cancelled")


def order_more(machine, *accounts):
    """Order further erasures in both logs, and return their numbers."""
    seqs = [machine.campus.order(account, ()) for account in accounts]
    for name in "ab":
        write_log(machine.directory, name, machine.campus.batches)
    return seqs


def test_orders_up_to_the_given_one_give_the_same_result_together_as_one_by_one(machine, tmp_path):
    later_seq, _ = order_more(machine, JUANA, "bea@example.edu")
    reference = shutil.copytree(machine.directory, tmp_path / "reference")
    for order_seq in (machine.order_seq, later_seq):
        erase_in_this_process(reference, order_seq)

    assert "erased 2 accounts" in erase(machine, order_seq=later_seq).stdout
    together, one_by_one = (
        contents(each) | {f"server-{name}/data.mdb": read_log(each / f"server-{name}") for name in "ab"}
        for each in (machine.directory, reference)
    )
    assert together == one_by_one
    log = contents(machine.directory)["server-a/data.mdb"]
    assert JUANA.encode() not in log and b"bea@example.edu" in log


def test_earlier_order_that_only_one_log_cancels_is_refused(machine):
    [later_seq] = order_more(machine, JUANA)
    machine.campus.change(RolesAssigned(ANA, ()))
    write_log(machine.directory, "a", machine.campus.batches)
    assert_refused(machine, 1, "cancelled in only one", order_seq=later_seq)

    write_log(machine.directory, "b", machine.campus.batches)
    assert "erased 1 account" in erase(machine, order_seq=later_seq).stdout
    assert NOTE.encode() in contents(machine.directory)["server-a/data.mdb"]


def test_forgotten_server_is_erased_although_it_has_the_other_ones_new_checkpoint(machine, tmp_path):
    [later_seq], directory = order_more(machine, JUANA), machine.directory
    machine.campus.book("only on b", weekly("TH 08:00-10:00"))
    write_log(directory, "b", machine.campus.batches)
    away = (directory / "server-b").rename(tmp_path / "away")
    erase_in_this_process(directory, later_seq)
    away.rename(directory / "server-b")
    erased = read_log(directory / "server-a")[3]
    sign_log(directory, "a", erased[-1])

    assert_refused(machine, 4, "the highest order that a server carried out")
    assert erase(machine, order_seq=later_seq).returncode == 0
    assert read_log(directory / "server-b")[3][:-1] == erased


def test_server_whose_uncommitted_event_a_later_primary_replaced_is_erased(machine):
    machine.campus.begin_epoch()
    *common, lost, takeover = machine.campus.batches
    takeover = encode_batch(lost.epoch + 1, lost.first_seq, common[-1].hash, takeover.ts_us, takeover.entries)
    write_log(machine.directory, "b", [*common, takeover])
    sign_log(machine.directory, "b", takeover)
    erase_in_this_process(machine.directory, machine.order_seq)
    assert files_with_traces(machine.directory) == []


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to another user")
def test_reading_as_root_creates_no_file_in_another_users_log(machine):
    erase(machine)
    data = machine.directory / "server-a"
    (data / "lock.mdb").unlink()
    for path in (data, *data.rglob("*")):
        os.chown(path, 65534, 65534)
    for command in (["log", "export"], ["log", "verify"], ["allocations"], ["audit", "check"], ["replay"]):
        assert aulario(*command, data).stdout
    assert {path.stat().st_uid for path in data.rglob("*")} == {65534}


def test_log_that_is_forged_between_two_erasures_is_refused(machine):
    [later_seq] = order_more(machine, JUANA)
    erase_in_this_process(machine.directory, machine.order_seq)
    with closing(LmdbLog.open(machine.directory / "server-b")) as log:
        batches, records = list(log.batches()), list(log.records().items())
    write_log(machine.directory, "b", forge(batches))
    with closing(LmdbLog.open(machine.directory / "server-b")) as log:
        log.write(LogWrite(records=records))
    assert_refused(machine, 4, "is not what was signed", order_seq=later_seq)


def test_live_log_is_not_listed_for_deletion_under_another_path(machine):
    moved = (machine.directory / "server-a").rename(machine.directory / "server-a.new-disk")
    (machine.directory / "server-a").symlink_to(moved)
    damaged = shutil.copytree(moved, machine.directory / "server-a.damaged-1")
    assert list_set_aside_logs(config_in_force(machine.directory), machine.directory) == [damaged]


def test_configuration_that_names_the_account_is_refused(machine):
    with (machine.directory / "aulario.toml").open("a") as file:
        file.write('\n[web.people]\n"Ana@example.edu" = ["requester"]\n')
    assert_refused(machine, 1, f"names {ANA}")


def test_damaged_log_is_refused(machine):
    path = machine.directory / "server-b/data.mdb"
    path.write_bytes(path.read_bytes().replace(b"Anatomy", b"Anatomi"))
    assert_refused(machine, 4, "is damaged")


def forge(batches):
    forged, prev_hash = [], bytes(32)
    for batch in batches:
        entries = [entry._replace(actor=entry.actor.replace(":ana", ":eve")) for entry in batch.entries]
        forged.append(encode_batch(batch.epoch, batch.first_seq, prev_hash, batch.ts_us, entries))
        prev_hash = forged[-1].hash
    return forged


def test_forged_log_is_refused_even_without_its_checkpoints(machine):
    write_log(machine.directory, "b", forge(machine.campus.batches))
    assert_refused(machine, 4, "is not what was signed")

    (machine.directory / "server-b/checkpoints").unlink()
    for heads in machine.directory.glob("*/heads"):
        shutil.rmtree(heads)
    assert_refused(machine, 1, "may be forged")


def test_disk_without_room_is_refused(machine, disk):
    mount("-o", "remount,size=2m", disk)
    machine.directory = shutil.copytree(machine.directory, disk / "c")
    assert_refused(machine, 3, "too full")
    mount("-o", "remount,size=8m", disk)
    assert erase(machine).returncode == 0


def test_rewrite_that_changes_an_allocation_is_refused(machine, monkeypatch):
    rewrite_event, before = event_parts.rewrite_event, contents(machine.directory)

    def move_to_other_room(entry, replace):
        if (entry.type, entry.request_id) == ("Reserved", "class"):
            entry = entry._replace(body=(*entry.body[:8], (1,), *entry.body[9:]))
        return rewrite_event(entry, replace)

    monkeypatch.setattr(event_parts, "rewrite_event", move_to_other_room)
    with pytest.raises(OperationError, match="different allocations"):
        erase_in_this_process(machine.directory, machine.order_seq)
    assert contents(machine.directory) == before


def erase_until_killed(directory, order_seq, operation_number):
    """Kill the command and its children before their Nth change of a file. Return whether it got that far."""
    counter = memoryview(mmap.mmap(-1, 4)).cast("I")

    def count_operation(event, arguments):
        is_write = event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR)
        if is_write or event in ("os.remove", "os.rename", "os.mkdir", "os.rmdir", "os.truncate"):
            counter[0] += 1
            if counter[0] == operation_number:
                os.killpg(0, signal.SIGKILL)

    if not (pid := os.fork()):
        try:
            os.setsid()
            sys.addaudithook(count_operation)
            erase_in_this_process(directory, order_seq)
            os._exit(0)
        finally:
            os._exit(1)
    exit_code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    assert exit_code in (0, -signal.SIGKILL)
    for data in directory.glob("server-*"):  # a child may outlive its parent for a moment
        wait_for_lock(data)
    return exit_code != 0


def wait_for_lock(data):
    with (data / "holder.lock").open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)


def kill_at_each_operation(original, order_seq, scratch, step):
    original, scratch = Path(original), Path(scratch)
    servers, reference = ("server-a", "server-b"), shutil.copytree(original, scratch / "reference")
    erase_in_this_process(reference, order_seq)
    states = set()
    for number in count(1, step):
        directory = shutil.copytree(original, scratch / "killed")
        if not erase_until_killed(directory, order_seq, number):
            break
        logs = [[read_log(each / name) for each in (original, reference, directory)] for name in servers]
        states.add(tuple(versions[:2].index(versions[2]) for versions in logs))
        erase_in_this_process(directory, order_seq)
        assert contents(directory) == contents(reference), number
        shutil.rmtree(directory)
    assert number > 100
    if step == 1:
        assert states == {(0, 0), (1, 0), (1, 1)}


@pytest.mark.timeout(600)
@pytest.mark.parametrize("step", [11, pytest.param(1, marks=pytest.mark.prove)])
def test_killing_the_command_at_each_file_operation_loses_nothing(machine, tmp_path, step):
    [order_seq] = order_more(machine, "bea@example.edu")
    arguments = str(machine.directory), order_seq, str(tmp_path), step
    # This forks hundreds of times, which is slow in a process that earlier tests have made large.
    script = f"from tests.unit.ops.services.erasure import test_machine; test_machine.kill_at_each_operation{arguments}"
    result = subprocess.run([sys.executable, "-c", script], cwd=REPOSITORY, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
