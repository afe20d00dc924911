"""Rule R10: the witness's lost membership record ("register") is rebuilt from the most recent possible primaries."""

import shutil
from dataclasses import dataclass
from pathlib import Path

import pytest

from es.errors import LogDamaged, LogInUse, WrongCluster
from es.log.base import LogWrite
from es.log.directory_lock import DirectoryLock
from es.log.lmdb_log import LmdbLog
from es.replication.messages import Member, Register, unpack_register
from es.replication.metadata_keys import PROPOSED, REGISTER
from nodes.config.cluster import ClusterConfig, single_host_config
from nodes.replication import witness_state_file
from nodes.replication.datadir import (
    RegisterMissing,
    RegistersDiffer,
    create_data_directories,
    export_registers,
    rebuild_witness,
    register_path,
    with_rebuild_advice,
)
from nodes.replication.signed_checkpoints.issuer import rollback_recovery_advice


@dataclass(frozen=True)
class StoppedCluster:
    """A stopped cluster in which b died and a continued alone, so that b has an outdated register."""

    config: ClusterConfig
    a: Member
    b: Member

    @property
    def old_register(self) -> Register:
        """Return server b's outdated copy of the witness's register."""
        return Register("c", 6, self.a, (self.a, self.b), 1, "a-life")

    @property
    def new_register(self) -> Register:
        """Return the current register, which server a and the witness have."""
        return Register("c", 7, self.a, (self.a,), 1, "a-life")

    @property
    def path(self) -> Path:
        return register_path(self.config.witness.data)

    def store_register(self, server: str, register: Register) -> None:
        self._record(server, REGISTER, register)

    def propose(self, server: str, register: Register) -> None:
        self._record(server, PROPOSED, register)

    def _record(self, server: str, name: str, register: Register) -> None:
        log = LmdbLog.open(self.config.server(server).data)
        log.write(LogWrite(records=((name, register.pack()),)))
        log.close()

    def lose_data(self, server: str) -> Path:
        data = self.config.server(server).data
        return data.rename(data.with_name(f"lost-{server}"))

    def stored_register(self) -> Register | None:
        record = witness_state_file.load(self.path)
        return None if record is None else unpack_register(record)


@pytest.fixture
def cluster(tmp_path: Path) -> StoppedCluster:
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=20_000)
    create_data_directories(config)
    stopped_cluster = StoppedCluster(config, *(member_of(config, name) for name in "ab"))
    stopped_cluster.store_register("a", stopped_cluster.new_register)
    stopped_cluster.store_register("b", stopped_cluster.old_register)
    witness_state_file.save(stopped_cluster.path, stopped_cluster.new_register.pack())
    return stopped_cluster


def member_of(config: ClusterConfig, server: str) -> Member:
    log = LmdbLog.open(config.server(server).data, readonly=True)
    log.close()
    return Member(log.identity.node, log.identity.incarnation)


def test_witness_rebuild_keeps_an_up_to_date_register(cluster: StoppedCluster) -> None:
    assert rebuild_witness(cluster.config) == (False, ())
    newer_register = cluster.new_register._replace(epoch=9)
    witness_state_file.save(cluster.path, newer_register.pack())
    assert rebuild_witness(cluster.config) == (False, ())
    assert cluster.stored_register() == newer_register, "the witness may know more than any server"


@pytest.mark.parametrize("is_exported", [False, True])
def test_r19_witness_rebuild_exceeds_the_generation_that_a_server_answered(cluster, is_exported):
    log = LmdbLog.open(cluster.config.server("b").data)
    log.write(LogWrite(records=[("challenge", b"\x94\xb1rebuild-challenge\xa1c\x05\xa2w1")]))  # as first stored
    log.close()
    if is_exported:
        export_registers(cluster.config.server("b"), cluster.config.witness.data)
        cluster.lose_data("b")
    assert rebuild_witness(cluster.config).is_new_register, "b would ignore the witness's intact register"
    assert cluster.stored_register() == Register("c", 8, cluster.a, (cluster.a,), 6)
    assert not rebuild_witness(cluster.config).is_new_register


def test_witness_rebuild_uses_a_saved_server_register_only_once(cluster: StoppedCluster) -> None:
    export_registers(cluster.config.server("a"), cluster.config.witness.data)
    assert rebuild_witness(cluster.config) == (False, ())
    newer_register = cluster.new_register._replace(epoch=9)
    cluster.store_register("a", newer_register)
    assert rebuild_witness(cluster.config) == (True, ())
    register = cluster.stored_register()
    assert register is not None and register.epoch > newer_register.epoch, "the saved copy is outdated"


@pytest.mark.parametrize("damage", ["nothing", "no directory", "an old copy", "a damaged one"])
def test_missing_old_or_damaged_register_is_rebuilt_and_the_old_file_is_kept(
    cluster: StoppedCluster, damage: str
) -> None:
    path = cluster.path
    if damage == "an old copy":
        witness_state_file.save(path, cluster.old_register.pack())
    elif damage == "a damaged one":
        path.write_bytes(path.read_bytes()[:-1] + b"\0")
    else:
        path.unlink()
        if damage == "no directory":
            shutil.rmtree(path.parent)
    old_contents = [path.read_bytes()] if path.exists() else []
    assert rebuild_witness(cluster.config) == (True, ())
    assert cluster.stored_register() == Register("c", 8, cluster.a, (cluster.a,), 2, "")
    assert [backup_file.read_bytes() for backup_file in path.parent.glob("register.aside-*")] == old_contents
    assert not rebuild_witness(cluster.config).is_new_register, "a second rebuild changes nothing"


@pytest.mark.parametrize("running", ["server-a", "server-b", "witness"])
def test_rebuild_is_refused_while_a_server_or_the_witness_runs(cluster: StoppedCluster, running: str) -> None:
    cluster.path.unlink()
    lock = DirectoryLock(cluster.path.parent.with_name(running))
    with pytest.raises(LogInUse, match=running):
        rebuild_witness(cluster.config)
    lock.release()
    assert cluster.stored_register() is None


def test_witness_rebuild_succeeds_without_an_out_of_sync_server(cluster: StoppedCluster) -> None:
    """A server that is out of sync cannot have changed the register."""
    cluster.path.unlink()
    cluster.lose_data("b")
    assert rebuild_witness(cluster.config) == (True, ("b",))
    assert cluster.stored_register() == Register("c", 8, cluster.a, (cluster.a,), 2, "")
    assert rebuild_witness(cluster.config) == (False, ("b",)), "b is still reported as missing"


def test_witness_rebuild_requires_a_server_that_was_proposed_as_in_sync(cluster: StoppedCluster) -> None:
    """Rebuilding the witness needs both servers (rule R10).

    The witness may have accepted the proposal to mark the backup as in sync, and the backup may have taken over before
    the primary learned of the acceptance.
    """
    cluster.path.unlink()
    cluster.propose("a", cluster.new_register._replace(epoch=8, in_sync=(cluster.a, cluster.b)))
    data_path, moved_path = cluster.config.server("b").data, cluster.lose_data("b")
    with pytest.raises(RegisterMissing, match=rf"only by server b .* epoch 7.*incarnation {cluster.b.incarnation}"):
        rebuild_witness(cluster.config)
    moved_path.rename(data_path)
    cluster.store_register("b", Register("c", 9, cluster.b, (cluster.b,), 1, "b-life"))
    assert rebuild_witness(cluster.config) == (True, ())
    assert cluster.stored_register() == Register("c", 10, cluster.b, (cluster.b,), 2, "")


def test_witness_rebuild_ignores_a_lost_server_named_only_in_an_outdated_proposal(cluster: StoppedCluster) -> None:
    cluster.path.unlink()
    cluster.propose("a", cluster.old_register)
    cluster.lose_data("b")
    assert rebuild_witness(cluster.config) == (True, ("b",))


def test_rebuild_succeeds_if_one_server_has_never_stored_a_register(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=20_000)
    create_data_directories(config)
    stopped_cluster = StoppedCluster(config, *(member_of(config, name) for name in "ab"))
    stopped_cluster.store_register("a", stopped_cluster.old_register)
    stopped_cluster.path.unlink()
    assert rebuild_witness(config) == (True, ())
    assert stopped_cluster.stored_register() == Register(
        "c", 7, stopped_cluster.a, (stopped_cluster.a, stopped_cluster.b), 2, ""
    )


@pytest.mark.parametrize("is_reinitialized", [False, True])
def test_witness_rebuild_fails_without_the_data_of_the_last_possible_primary(
    cluster: StoppedCluster, is_reinitialized: bool
) -> None:
    cluster.path.unlink()
    cluster.lose_data("a")
    if is_reinitialized:
        with pytest.raises(RegisterMissing):
            create_data_directories(cluster.config)
        cluster.store_register("a", cluster.old_register)  # as it would from a beacon while no witness answers (R15)
    with pytest.raises(RegisterMissing, match=rf"only by server a .* epoch 6.*incarnation {cluster.a.incarnation}"):
        rebuild_witness(cluster.config)
    assert cluster.stored_register() is None


def test_rebuild_fails_if_no_server_data_is_available(cluster: StoppedCluster) -> None:
    cluster.path.unlink()
    for name in "ab":
        cluster.lose_data(name)
    with pytest.raises(RegisterMissing):
        rebuild_witness(cluster.config)


@pytest.mark.parametrize("location", ["witness", "server"])
def test_rebuild_fails_if_two_registers_of_one_epoch_differ(cluster: StoppedCluster, location: str) -> None:
    conflicting_register = Register("c", 7, cluster.b, (cluster.b,), 1, "b-life")
    if location == "server":
        cluster.store_register("b", conflicting_register)
        cluster.path.unlink()
    else:
        witness_state_file.save(cluster.path, conflicting_register.pack())
    with pytest.raises(RegistersDiffer, match="epoch 7"):
        rebuild_witness(cluster.config)
    assert cluster.stored_register() == (conflicting_register if location == "witness" else None)


def test_rebuild_refuses_to_replace_another_clusters_register(cluster: StoppedCluster) -> None:
    witness_state_file.save(cluster.path, cluster.old_register._replace(cluster_id="another").pack())
    with pytest.raises(WrongCluster):
        rebuild_witness(cluster.config)


def test_log_replacement_advice_says_to_check_for_an_in_sync_server_first(tmp_path: Path) -> None:
    server = single_host_config(tmp_path / "a b", cluster_id="c", faculties=0).server("a")
    for advice in (
        str(with_rebuild_advice(LogDamaged("damaged"), server)),
        rollback_recovery_advice(server.name, server.data),
    ):
        condition, _, commands = advice.partition("another server up and in sync")
        assert "may be the only copy" in condition
        assert f"--dir '{tmp_path}/a b'`" in commands
