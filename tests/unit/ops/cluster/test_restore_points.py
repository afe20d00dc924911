"""`aulario restore` to a past moment and to other machines, and the backups that follow it. No cluster runs."""

import json
import shutil
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.commands.cluster.grants import open_grant_log
from ops.config.directory import config_path, load_next_start_config
from ops.log.backup_directory import read_completion_marker
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import KeyRevoked
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.cluster.machine_homes import WITNESS, A, B, allowed_in, assert_refused, run, secrets_in
from tests.unit.ops.command import aulario
from tests.unit.rooms.driver import Driver


class BackedUp(NamedTuple):
    home: Path
    batches: list
    first_booking_seq: int


@pytest.fixture
def backed_up(tmp_path):
    """A stopped cluster with two bookings, and its backup."""
    run(tmp_path, "init", "--faculties", 1)
    config, driver = load_next_start_config(tmp_path / "cluster"), Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate("t1", 1, 0, term=config.term)
    first_booking_seq = driver.batches[-1].last_seq
    driver.now_us += 2 * 24 * 3600 * 1_000_000  # 3 January 1970
    driver.allocate("t2", 1, 0, term=config.term)
    for server in config.servers:
        with closing(LmdbLog.open(server.data)) as log:
            log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    run(tmp_path, "backup", "backup")
    return BackedUp(tmp_path, driver.batches, first_booking_seq)


def allocations(home, directory):
    return [json.loads(line) for line in run(home, "allocations", "--dir", directory, "-o", "json").stdout.splitlines()]


@pytest.mark.slow
def test_restore_at_an_event_omits_later_ones_and_the_next_backup_keeps_them(backed_up):
    home = backed_up.home
    old_cluster_id = read_completion_marker(home / "backup").cluster_id
    run(home, "restore", "backup", "--dir", "new", "--at", backed_up.first_booking_seq)
    assert [row["transaction_id"] for row in allocations(home, "new")] == ["t1"]

    for _ in range(2):
        run(home, "backup", "backup", "--dir", "new")
    assert len(allocations(home, "backup")) == 1
    run(home, "restore", f"backup/before-restore-{old_cluster_id}", "--dir", "whole")
    assert len(allocations(home, "whole")) == 2


@pytest.mark.slow
def test_the_nightly_backup_continues_after_each_further_restore(backed_up):
    home = backed_up.home
    replaced_ids = []

    def restore_and_back_up(source, directory):
        replaced_ids.append(read_completion_marker(home / "backup").cluster_id)
        run(home, "restore", source, "--dir", directory)
        run(home, "backup", "backup", "--dir", directory)
        assert read_completion_marker(home / "backup").cluster_id == load_next_start_config(home / directory).cluster_id

    restore_and_back_up("backup", "child")
    restore_and_back_up(f"backup/before-restore-{replaced_ids[0]}", "sibling")
    run(home, "restore", "backup", "--dir", "unused")
    run(home, "backup", "elsewhere", "--dir", "unused")
    restore_and_back_up("elsewhere", "grandchild")

    for cluster_id in replaced_ids:
        assert len(allocations(home, f"backup/before-restore-{cluster_id}")) == 2
    for replaced in ("cluster", "child"):
        assert_refused(home, ["backup", "backup", "--dir", replaced], "holds a different history")


@pytest.mark.slow
def test_a_restored_cluster_keeps_the_backup_of_an_unrelated_one(backed_up):
    home = backed_up.home
    run(home, "init", "--dir", "other", "--faculties", 1)
    driver = Driver(RoomsMachine(default_catalog()))
    driver.now_us += 1
    driver.begin_epoch()
    with closing(LmdbLog.open(home / "other/server-a")) as log:
        log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    run(home, "backup", "other-backup", "--dir", "other")
    run(home, "restore", "backup", "--dir", "new")
    assert_refused(home, ["backup", "other-backup", "--dir", "new"], "holds a different history")


@pytest.mark.slow
def test_after_a_restore_to_several_machines_the_printed_commands_name_the_joined_directory(backed_up):
    home = backed_up.home
    run(home, "web", "token", "new", "sis", "--as", "auditor:local")
    run(home, "web", "calendar", "new", allocations(home, "cluster")[0]["classrooms"][0])
    run(home, "backup", "backup")
    output = run(home, "restore", "backup", "--dir", "restored", A, B, WITNESS).stdout
    assert "aulario web token new sis --as auditor:local --dir cluster\n" in output
    assert "aulario web calendar revoke ID --dir cluster\n" in output


@pytest.mark.slow
def test_restore_at_a_time(backed_up):
    run(backed_up.home, "restore", "backup", "--dir", "early", "--at", "1970-01-02 00:00Z")
    assert [row["transaction_id"] for row in allocations(backed_up.home, "early")] == ["t1"]


@pytest.mark.slow
def test_impossible_restores_create_nothing(backed_up):
    batch = next(batch for batch in backed_up.batches if len(batch.entries) > 1)
    restore = ["restore", "backup", "--dir", "new"]
    assert_refused(backed_up.home, [*restore, "--at", batch.first_seq], f"or --at {batch.last_seq}")
    assert_refused(backed_up.home, [*restore, "--at", 999], "there is no event 999")
    assert_refused(backed_up.home, [*restore, A], "one address for each of the servers")


@pytest.mark.slow
def test_a_cluster_on_one_machine_is_restored_to_three(backed_up):
    home = backed_up.home
    run(home, "restore", "backup", "--dir", "new", A, B, WITNESS)
    for name in ("a", "b", "witness"):
        run(home, "join", f"new/{name}.bundle", "--dir", name)

    rows = allocations(home, "cluster")
    assert allocations(home, "a") == rows
    assert allocations(home, "b") == []
    assert not (home / "witness/witness/register").exists()
    registry = json.loads((home / "witness/faculty-1/programs.json").read_bytes())
    assert registry["programs"] == {row["program"]: row["program_id"] for row in rows}
    assert allowed_in(home / "a").isdisjoint(secrets_in(home / "new").values())


@pytest.mark.slow
def test_program_ids_are_rebuilt_from_the_log_if_the_backup_lacks_them(backed_up):
    home = backed_up.home
    shutil.rmtree(home / "backup/programs")
    run(home, "restore", "backup", "--dir", "new")
    registry = json.loads((home / "new/faculty-1/programs.json").read_bytes())
    assert registry["programs"] == {row["program"]: row["program_id"] for row in allocations(home, "new")}


@pytest.mark.slow
def test_backup_made_with_a_umask_of_002_is_restored(backed_up):
    home, with_umask = backed_up.home, ("sh", "-c", 'umask 002; exec "$@"', "sh")
    run(home, "keys", "new", "operator:kept")
    assert aulario("backup", "other", cwd=home, started_with=with_umask).returncode == 0
    assert [key.principal.name for key in allowed_in(home / "other")] == ["kept"]

    (home / "other/keys").chmod(0o775)  # as 0.6.0 created it
    result = aulario("restore", "other", "--dir", "new", cwd=home, started_with=with_umask)
    assert result.returncode == 0, result.stderr
    assert len(allocations(home, "new")) == 2


@pytest.mark.slow
def test_a_key_revoked_between_two_backups_is_not_restored(backed_up):
    home = backed_up.home
    for name in ("kept", "revoked"):
        run(home, "keys", "new", f"operator:{name}")
    run(home, "backup", "backup")
    run(home, "keys", "revoke", "operator:revoked")
    run(home, "backup", "backup")
    run(home, "restore", "backup", "--dir", "new")
    assert {key.principal.name for key in allowed_in(home / "new") if key.principal.kind == "operator"} == {
        "kept",
        "local",
    }


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--at", 2)])
def test_restore_allows_no_key_that_the_whole_log_revokes(tmp_path, options):
    run(tmp_path, "init", "--faculties", 1)
    for name in ("ana", "olga"):
        run(tmp_path, "keys", "new", f"operator:{name}")
    leaked = "operator:ana", secrets_in(tmp_path / "cluster")["operator:ana"].fingerprint
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.do(ChangeDirectory("d", KeyRevoked(*leaked), "operator"))
    with closing(LmdbLog.open(tmp_path / "cluster/server-a")) as log:
        log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    run(tmp_path, "backup", "backup")

    run(tmp_path, "restore", "backup", "--dir", "new", *options)
    operators = {key.principal.name for key in allowed_in(tmp_path / "new") if key.principal.kind == "operator"}
    assert operators == {"local", "olga"}
    assert open_grant_log(load_next_start_config(tmp_path / "new")).directory.revoked_keys == {leaked}


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), (A, B, WITNESS)])
def test_restore_names_the_missing_files_and_how_to_install_the_units(backed_up, options):
    with config_path(backed_up.home / "backup").open("a", encoding="utf-8") as settings:
        settings.write('[mail]\nrelay = "localhost:587"\nsender = "rooms@example.edu"\nurl = "https://example.edu"\n')
        settings.write('user = "rooms"\npassword_file = "mail/password"\nca = "mail/ca.pem"\n')
    result = run(backed_up.home, "restore", "backup", "--dir", "new", *options)
    assert "  mail/password  the password of [mail]\n  mail/ca.pem  " in result.stdout
    assert "--systemd" in result.stderr
