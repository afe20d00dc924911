"""`aulario log verify` with contradicting, missing and untrusted checkpoints."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from es.log.base import LogWrite, NodeIdentity
from es.log.chain_rules import head_of
from es.log.lmdb_log import LmdbLog
from es.log.signed_checkpoint import Checkpoint, SignedCheckpoint, sign
from nodes.keys import principals
from nodes.keys.key_management import rotate_keys
from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import load_secret, save_secret
from nodes.replication.signed_checkpoints.files import history_path
from nodes.replication.snapshots.files import SnapshotFiles
from ops.config.application_lookup import create_empty_projections
from ops.config.directory import config_in_force
from ops.log.checkpoint_text import checkpoint_to_json
from ops.log.reader import open_log_readonly
from tests.contract.chains import chain
from tests.unit.ops.command import aulario
from tests.unit.ops.log.node_logs import batches_of, keep, own_history, signed, store

pytestmark = pytest.mark.slow


def verify(directory: Path, *options: object) -> tuple[int, dict[str, Any]]:
    process = aulario("log", "verify", directory / "server-a", "-o", "json", *map(str, options))
    return process.returncode, json.loads(process.stdout)


def test_log_without_signatures_is_reported_as_unproven(history: Path) -> None:
    code, report = verify(history)
    assert (code, report["findings"], report["signed_seq"], report["checkpoints"]) == (1, [], 0, 0)
    assert report["unsigned_events"] == report["head_seq"]
    assert "only its hash chain was checked" in report["unproven"][0]


def test_cluster_without_keys_verifies_only_the_hash_chain(history: Path) -> None:
    config = history / "aulario.toml"
    config.write_text(config.read_text().replace('security = "curve"', 'security = "none"'))
    assert verify(history)[0] == 1, "it has keys, so the configuration may have been forged"
    shutil.rmtree(history / "keys")
    code, report = verify(history)
    assert (code, report["findings"], report["unproven"]) == (0, [], [])
    assert "only its hash chain was checked" in report["notes"][-1]


def test_emptied_log_is_unproven_if_a_checkpoint_exists(history: Path) -> None:
    batches = batches_of(history / "server-a")
    keep(history / "server-b", signed(history, batches[0], "b"))
    store(history / "server-a", [])
    code, report = verify(history)
    assert (code, report["events"], report["findings"]) == (1, 0, [])
    (history / "server-b" / "heads" / "b").unlink()
    assert verify(history)[0] == 0, "without checkpoints, an empty log is valid"


@pytest.mark.parametrize("removed", ["the key", "every key", "the configuration"])
def test_forged_log_is_unproven_if_keys_or_configuration_are_removed(history: Path, removed: str) -> None:
    batches = batches_of(history / "server-a")
    own_history(history, *(signed(history, batch) for batch in batches))
    keep(history / "server-b", signed(history, batches[0], "b"))
    store(history / "server-a", [*batches[:1], *chain(6, head_of(batches[0]))])
    assert verify(history)[0] == 4
    allowed = history / "keys" / "allowed"
    if removed == "the key":
        next(allowed.glob("server-a.*")).unlink()
    elif removed == "every key":
        shutil.rmtree(allowed)
    else:
        (history / "aulario.toml").unlink()
    code, report = verify(history)
    assert (code, report["findings"]) == (1, [])
    assert "are signed with an unknown key, the newest at seq" in report["unproven"][0]
    assert any(str(allowed) in note for note in report["notes"]) == (removed == "every key"), "a note gives the reason"


def test_log_is_unproven_if_the_key_of_its_newest_checkpoint_was_removed(history: Path) -> None:
    batches = batches_of(history / "server-a")
    lines = save(history, signed(history, batches[0], "b"), signed(history, batches[-1]))
    store(history / "server-a", [*batches[:1], *chain(6, head_of(batches[0]))])
    assert against(history, lines)[0] == 4
    next((history / "keys" / "allowed").glob("server-a.*")).unlink()
    code, report, _ = against(history, lines)
    assert (code, report["findings"], report["signed_seq"]) == (1, [], batches[0].last_seq)
    assert f"the newest at seq {batches[-1].last_seq} ({lines})" in report["unproven"][0]
    own_history(history, signed(history, batches[-1]))
    assert against(history, lines)[0] == 1, "also if the server has the same checkpoint"


def test_an_unreadable_file_of_checkpoints_is_no_proof_of_tampering(history: Path) -> None:
    keep(history / "witness", signed(history, batches_of(history / "server-a")[-1]))
    history_path(history / "server-a").mkdir()
    code, report = verify(history)
    assert (code, report["findings"]) == (1, [])
    assert report["damaged"] == [f"{history_path(history / 'server-a')} cannot be read: Is a directory"]


def test_valid_log_reports_the_signed_seq_and_the_signers(history: Path) -> None:
    first, *_, last = batches_of(history / "server-a")
    own_history(history, signed(history, first))
    keep(history / "witness", signed(history, last))
    keep(history / "server-b", signed(history, first, "b"))
    code, report = verify(history)
    assert (code, report["findings"], report["notes"]) == (0, [], [])
    assert (report["signed_seq"], report["unsigned_events"], report["checkpoints"]) == (last.last_seq, 0, 3)
    assert report["signed_by"] == ["a", "b"]
    output = aulario("log", "verify", history / "server-a").stdout
    assert f"signed up to seq {last.last_seq}, 0 events after it; 3 checkpoints" in output


def test_verify_locates_rewritten_events_between_two_checkpoints(history: Path) -> None:
    batches = batches_of(history / "server-a")
    own_history(history, signed(history, batches[0]))
    keep(history / "witness", signed(history, batches[2]))
    store(history / "server-a", [batches[0], *chain(4, after=head_of(batches[0]))])
    code, (finding,) = verify(history)[0], verify(history)[1]["findings"]
    assert code == 4
    between = f"altered between seq {batches[0].last_seq + 1} and seq {batches[2].last_seq}"
    assert "kept by the witness" in finding and finding.endswith(between)
    assert verify(history)[1]["altered"] == [batches[0].last_seq + 1, batches[2].last_seq]


@pytest.mark.parametrize("agreeing", [1, 2], ids=["at that seq", "beyond it"])
def test_two_signed_histories_are_reported_as_a_fork_instead_of_a_range(history: Path, agreeing: int) -> None:
    """A later batch's hash covers the earlier batches, so the log must be an unaltered copy of one signed history."""
    batches = batches_of(history / "server-a")
    checkpoint = signed(history, batches[1])
    other_checkpoint = signed_as(history, checkpoint.checkpoint._replace(hash=bytes(32)))
    own_history(history, signed(history, batches[0]), signed(history, batches[agreeing]))
    keep(history / "witness", other_checkpoint)
    code, report = verify(history)
    [finding] = report["findings"]
    assert (code, "kept by the witness" in finding, "altered" in finding) == (4, True, False)
    up_to = batches[agreeing].last_seq
    assert finding.endswith(
        f"up to seq {up_to} the log is what was signed, so two histories were signed that differ at "
        f"seq {batches[1].last_seq} or before"
    )


def test_configuration_of_another_cluster_leaves_the_log_unproven(history: Path) -> None:
    own_history(history, signed(history, batches_of(history / "server-a")[-1]))
    with open_log_readonly(history / "server-a") as log:
        cluster_id = log.identity.cluster_id
    (history / "aulario.toml").write_text("")
    code, report = verify(history)
    assert (code, report["findings"]) == (1, [])
    assert report["unproven"] == [
        f"the configuration does not match the log: it is for cluster 'aulario', but the log is from {cluster_id!r}"
    ]


def test_checkpoint_of_the_configured_cluster_detects_a_log_of_another_cluster(history: Path) -> None:
    keep(history / "witness", signed(history, batches_of(history / "server-a")[-1]))
    for file in ("data.mdb", "last_write", "lock.mdb"):
        (history / "server-a" / file).unlink()
    log = LmdbLog.create(history / "server-a", NodeIdentity("another", "a", "7f3e"))
    log.write(LogWrite(chain(9), commit_seq=1))
    log.close()
    code, report = verify(history)
    assert (code, "but the log belongs to cluster 'another'" in report["findings"][0]) == (4, True)


def test_checkpoint_of_the_other_server_detects_an_altered_log(history: Path) -> None:
    batches = batches_of(history / "server-a")
    keep(history / "server-b", signed(history, batches[1], "b"))
    store(history / "server-a", chain(6))
    code, report = verify(history)
    assert (code, len(report["findings"])) == (4, 1)
    assert "server b had signed" in report["findings"][0]


def test_verify_reports_a_truncated_log_but_not_a_lagging_log(history: Path) -> None:
    batches = batches_of(history / "server-a")
    store(history / "server-a", batches[:2])
    keep(history / "server-b", signed(history, batches[-1], "b"))
    code, report = verify(history)
    assert (code, report["findings"], report["checkpoints"]) == (1, [], 1), "no checkpoint covers its events"
    own_history(history)
    keep(history / "server-b", signed(history, batches[-1]))
    code, report = verify(history)
    assert (code, len(report["findings"])) == (4, 1)
    assert f"the log ends at seq {batches[1].last_seq}" in report["findings"][0]


def test_verify_reports_a_recreated_data_directory_until_it_has_caught_up(history: Path) -> None:
    batches = batches_of(history / "server-a")
    keep(history / "witness", signed(history, batches[-1], incarnation="before"))
    assert verify(history)[0] == 0
    store(history / "server-a", batches[:2])
    code, report = verify(history)
    assert (code, "recreated and has not caught up" in report["findings"][0]) == (4, True)


def test_verify_reports_missing_local_checkpoints_if_a_peer_has_one(history: Path) -> None:
    keep(history / "witness", signed(history, batches_of(history / "server-a")[0]))
    code, report = verify(history)
    assert code == 4
    assert "the server's own checkpoints are missing" in report["findings"][0]
    own_history(history)
    code, report = verify(history)
    assert (code, report["findings"], len(report["damaged"])) == (1, [], 1), "empty, as after a power cut"
    assert "the server's own checkpoint file is empty, though it had signed up to seq" in report["damaged"][0]


def test_verify_reports_a_swapped_server_directory(history: Path) -> None:
    (history / "server-a").rename(history / "aside")
    (history / "server-b").rename(history / "server-a")
    code, report = verify(history)
    assert (code, report["findings"]) == (4, ["this is the directory of server a, but the log is of server b"])


def test_checkpoint_signed_by_an_unknown_key_is_reported_and_not_trusted(history: Path) -> None:
    forged = chain(1)[0]
    checkpoint = signed(history, forged)
    keys = new_keys(principals.server("a"), "2026-01-31T12:00:00Z")
    assert keys.signing_seed is not None
    own_history(history)
    keep(history / "witness", sign(keys.signing_seed, checkpoint.checkpoint))
    code, report = verify(history)
    assert (code, report["findings"], report["checkpoints"]) == (1, [], 0)
    assert "1 checkpoint is signed with an unknown key" in report["unproven"][0]

    add_to_allow_list(history / "elsewhere", keys.public)
    [public] = (history / "elsewhere" / "allowed").iterdir()
    assert verify(history, "--key", public)[0] == 4, "unless its key is named"


def test_truncated_last_checkpoint_record_is_noted_without_failing_verification(history: Path) -> None:
    own_history(history, signed(history, batches_of(history / "server-a")[0]))
    with history_path(history / "server-a").open("ab") as file:
        file.write(b"\0\x10torn")
    code, report = verify(history)
    assert (code, report["damaged"], report["checkpoints"]) == (0, [], 1)
    assert "is torn at byte" in report["notes"][0]


@pytest.mark.parametrize("content", [b"", b"foreign", b"\0" * 1_000], ids=["emptied", "short", "long"])
@pytest.mark.parametrize("path", ["server-a/checkpoints", "server-a/heads/a", "server-b/heads/a", "witness/heads/a"])
def test_damaged_checkpoint_file_is_reported_and_leaves_the_log_unproven(
    history: Path, path: str, content: bytes
) -> None:
    last = signed(history, batches_of(history / "server-a")[-1])
    own_history(history, last)
    for keeper in ("server-a", "server-b", "witness"):
        keep(history / keeper, last)
    assert verify(history)[0] == 0
    (history / path).write_bytes(content)
    process = aulario("log", "verify", history / "server-a")
    assert process.returncode == 1
    assert process.stdout.startswith("NOT SHOWN: ")
    assert process.stderr.startswith(f"Error: a checkpoint file for the log in {history}/server-a is damaged: ")
    assert process.stderr.count("\n") == 1
    assert verify(history)[1]["findings"] == []


def test_invalid_key_or_checkpoint_file_is_a_usage_error(history: Path) -> None:
    invalid_file = history / "aulario.toml"
    for option in ("--key", "--against"):
        process = aulario("log", "verify", history / "server-a", option, invalid_file)
        assert (process.returncode, process.stdout, str(invalid_file) in process.stderr) == (2, "", True), option


def test_checkpoints_on_other_hosts_are_noted_as_not_local(history: Path) -> None:
    shutil.rmtree(history / "server-b")
    assert "the checkpoints kept by server b are not on this host" in verify(history)[1]["notes"]


def test_output_of_log_checkpoint_works_with_verify_against(history: Path) -> None:
    batches = batches_of(history / "server-a")
    unsigned = aulario("log", "checkpoint", history / "server-a")
    assert (unsigned.returncode, "has no checkpoint signed by server" in unsigned.stderr) == (1, True)
    own_history(history, signed(history, batches[0]), signed(history, batches[-1]))
    process = aulario("log", "checkpoint", history / "server-a")
    saved = history / "saved.json"
    saved.write_text(process.stdout)
    assert json.loads(process.stdout)["seq"] == batches[-1].last_seq
    code, report = verify(history, "--against", saved)
    assert (code, str(saved) in report["places"]) == (0, True)
    store(history / "server-a", batches[:1])
    history_path(history / "server-a").write_bytes(b"")
    assert verify(history)[0] == 1
    code, report = verify(history, "--against", saved)
    assert (code, str(saved) in report["findings"][0]) == (4, True)


@pytest.mark.parametrize(
    "text", ["", "\n", "no json", "[]", "{}", '{"cluster_id": "c"}', '{"cluster_id": 1, "hash": []}']
)
def test_malformed_saved_checkpoint_is_a_usage_error(history: Path, text: str) -> None:
    saved = history / "saved.json"
    saved.write_text(text)
    process = aulario("log", "verify", history / "server-a", "--against", saved)
    assert (process.returncode, process.stdout, process.stderr.count("\n")) == (2, "", 1)
    assert str(saved) in process.stderr


def test_log_verifies_after_key_rotation_if_the_new_key_signed_a_later_checkpoint(history: Path) -> None:
    batches = batches_of(history / "server-a")
    old_checkpoint = signed(history, batches[0])
    shutil.rmtree(history / "keys" / "allowed")
    keys = new_keys(principals.server("a"), "2026-01-31T12:00:00Z")
    save_secret(history / "keys", keys)
    add_to_allow_list(history / "keys", keys.public)
    own_history(history, old_checkpoint, signed(history, batches[-1]))
    code, report = verify(history)
    assert (code, report["signed_seq"], report["checkpoints"]) == (0, batches[-1].last_seq, 1)


def save(directory: Path, *checkpoints: SignedCheckpoint, key: bytes | None = None) -> Path:
    """Write checkpoints to a file in the format of `aulario log checkpoint`."""
    saved = directory / "saved.json"
    saved.write_text("".join(json.dumps(checkpoint_to_json(checkpoint, key)) + "\n" for checkpoint in checkpoints))
    return saved


def key_of(directory: Path, node: str = "a") -> bytes:
    public = load_secret(directory / "keys", principals.server(node)).public.signing
    assert public is not None
    return public


def against(directory: Path, saved: Path) -> tuple[int, dict[str, Any], str]:
    """Run `log verify --against`, and return the exit status, the JSON report and stderr."""
    process = aulario("log", "verify", directory / "server-a", "-o", "json", "--against", saved)
    return process.returncode, json.loads(process.stdout), process.stderr


def test_altered_saved_checkpoint_is_reported_as_forged(history: Path) -> None:
    checkpoint = signed(history, batches_of(history / "server-a")[-1])
    own_history(history, checkpoint)
    saved = save(
        history, checkpoint._replace(checkpoint=checkpoint.checkpoint._replace(hash=bytes(32))), key=key_of(history)
    )
    code, report, stderr = against(history, saved)
    assert (code, report["findings"], len(report["forged"])) == (4, [], 1)
    assert report["unproven"] == report["notes"] == [], "it is not also reported as an unknown key"
    assert f"in {saved} is forged: its signature does not match its key" in report["forged"][0]
    assert stderr == f"Error: {report['forged'][0]}\n"


def test_saved_checkpoint_with_an_unknown_key_proves_nothing(history: Path) -> None:
    checkpoint = signed(history, batches_of(history / "server-a")[-1])
    saved = save(history, checkpoint, key=key_of(history))
    rotate_keys(history / "keys", principals.server("a"), keep_old=False)
    code, report, stderr = against(history, saved)
    assert (code, report["findings"], report["signed_seq"]) == (1, [], 0)
    assert stderr == (
        f"Error: {saved} proves nothing about the log: it is not signed with a known key of server a; if the key "
        "was rotated, pass the old one with --key\n"
    )
    assert aulario("log", "verify", history / "server-a", "--against", saved).stdout.startswith("NOT SHOWN: ")


def test_a_saved_checkpoint_of_another_cluster_proves_nothing(history: Path) -> None:
    checkpoint = signed(history, batches_of(history / "server-a")[-1])
    keys = new_keys(principals.server("a"), "2026-01-31T12:00:00Z")
    assert keys.signing_seed is not None
    other_checkpoint = sign(keys.signing_seed, checkpoint.checkpoint._replace(cluster_id="another"))
    code, report, stderr = against(history, save(history, other_checkpoint, key=keys.public.signing))
    assert (code, report["findings"], "it is for cluster 'another'" in stderr) == (1, [], True)
    of_known_key = save(history, signed_as(history, checkpoint.checkpoint._replace(cluster_id="another")))
    assert against(history, of_known_key)[0] == 4, "a known key signed for another cluster"


def signed_as(directory: Path, checkpoint: Checkpoint) -> SignedCheckpoint:
    seed = load_secret(directory / "keys", principals.server("a")).signing_seed
    assert seed is not None
    return sign(seed, checkpoint)


def test_a_saved_checkpoint_beyond_the_log_of_another_server_proves_nothing(history: Path) -> None:
    batches = batches_of(history / "server-a")
    saved = save(history, signed(history, batches[-1], "b"))
    store(history / "server-a", batches[:2])
    code, report, stderr = against(history, saved)
    assert (code, report["findings"]) == (1, [])
    assert stderr.endswith(f"it is for seq {batches[-1].last_seq}, but the log ends at seq {batches[1].last_seq}\n")


def test_one_valid_saved_checkpoint_among_several_is_enough(history: Path) -> None:
    batches = batches_of(history / "server-a")
    old_checkpoint = signed(history, batches[0])
    rotate_keys(history / "keys", principals.server("a"), keep_old=False)
    own_history(history, signed(history, batches[1]))
    code, report, _ = against(history, save(history, old_checkpoint, signed(history, batches[1])))
    assert (code, report["unproven"], report["signed_seq"]) == (0, [], batches[1].last_seq)


def test_missing_key_of_another_server_is_not_called_a_rotation(history):
    last_batch = batches_of(history / "server-a")[-1]
    own_history(history, signed(history, last_batch))
    keep(history / "server-a", signed(history, last_batch, "b"))
    (history / "aulario.toml").unlink()
    code, report = verify(history, "--key", next(history.glob("keys/allowed/server-a.*")))
    [note] = report["notes"]
    assert (code, note.startswith("the checkpoints of server b were not checked")) == (0, True)


@pytest.mark.parametrize("lagging", ["state", "history"])
def test_each_snapshot_is_compared_with_the_log_at_its_own_event(history: Path, lagging: str) -> None:
    files = SnapshotFiles(history / "server-a", ())
    with open_log_readonly(files.data) as log:
        for projection in create_empty_projections(config_in_force(history)):
            batches = list(log.batches())
            for batch in batches[:-1] if projection.name == lagging else batches:
                projection.apply(batch)
            files.write(projection, log, None)
        assert verify(history)[1]["snapshots"] == []
        projection.faculties[1] = "another name"
        files.write(projection, log, None)
    [message] = verify(history)[1]["snapshots"]
    assert f"history does not match the log at seq {projection.seq}" in message
