"""Verification detects damage to a stored log. It runs in a child process, because damage can crash LMDB."""

import os
import random
import re
import subprocess
import sys
from collections.abc import Callable
from contextlib import closing
from hashlib import sha256
from pathlib import Path

import lmdb
import msgpack
import pytest

from es.codec import Batch, decode_batch, is_canonical
from es.errors import LogDamaged, LogError, LogMissing
from es.log.base import EMPTY, LogWrite
from es.log.chain_rules import head_of
from es.log.last_write_marker import LAST_WRITE_FILE, read_write_count
from es.log.lmdb_log import DATA_FILE, LmdbLog
from es.log.verify import LogDamage, _run_verifier, verify, verify_in_child
from tests.contract.chains import IDENTITY, chain
from tests.crash.damage import PAGE_BYTES
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
BATCHES = chain(40, events=4, body_bytes=300)
SMALL_BATCHES = chain(400, events=1)


def store_log(path: Path, batches: list[Batch]) -> Path:
    with closing(LmdbLog.create(path, IDENTITY)) as log:
        log.write(LogWrite(batches[:-1], records=[("promised", b"4")]))
        log.write(LogWrite(batches[-1:], commit_seq=batches[-2].last_seq))
    return path


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return store_log(tmp_path / "log", BATCHES)


def change(path: Path, offset: int, transform: Callable[[bytes], bytes], size: int = 1) -> None:
    with (path / DATA_FILE).open("r+b") as file:
        file.seek(offset)
        old = file.read(size)
        file.seek(offset)
        file.write(transform(old))


def flip(byte: bytes) -> bytes:
    return bytes([byte[0] ^ 0x10])


def flip_in(path: Path, content: bytes, distance: int) -> None:
    """Flip a bit `distance` bytes after every occurrence of `content`, since LMDB keeps old copies of pages."""
    offsets = [match.start() for match in re.finditer(re.escape(content), (path / DATA_FILE).read_bytes())]
    assert offsets
    for offset in offsets:
        change(path, offset + distance, flip)


def edit(path: Path, change: Callable[[lmdb.Transaction, lmdb._Database], object], name: bytes = b"batches") -> None:
    """Edit the LMDB database directly, bypassing the log."""
    with lmdb.open(str(path), max_dbs=2) as environment:
        database = environment.open_db(name, create=False)
        with environment.begin(write=True) as txn:
            change(txn, database)


def forge(path: Path, name: bytes, value: bytes) -> None:
    """Store a wrong metadata value with a valid checksum."""
    checksum = sha256(name + b"\0" + value).digest()
    edit(path, lambda txn, meta: txn.put(name, checksum + value, db=meta), b"meta")


def test_intact_log_is_reported_without_damage(path: Path) -> None:
    report = verify_in_child(path)
    assert report == verify(path)
    assert (report.batches, report.events, report.head) == (40, 160, head_of(BATCHES[-1]))
    assert (report.commit_seq, report.structure_checked, report.damage) == (156, True, None)


def test_empty_log_verifies(tmp_path: Path) -> None:
    LmdbLog.create(tmp_path / "log", IDENTITY).close()
    assert verify_in_child(tmp_path / "log").head == EMPTY


def test_partial_verification_starts_one_batch_before_the_given_seq(path: Path) -> None:
    assert verify(path, 9).batches == 39  # from seq 5 on
    assert verify(path, 10).batches == 38
    assert verify(path, 161).batches == 1
    assert verify(path, 10_000).head == head_of(BATCHES[-1])


def test_verification_reports_progress(tmp_path: Path) -> None:
    progress_reports: list[int] = []
    verify(store_log(tmp_path / "log", SMALL_BATCHES), on_progress=progress_reports.append)
    assert progress_reports == [0, 256]


@pytest.mark.parametrize("index", [0, 20, 39])
def test_flipped_bit_in_a_batch_is_reported_with_its_seq(path: Path, index: int) -> None:
    flip_in(path, BATCHES[index].data[:60], 400)
    intact_seq = BATCHES[index].first_seq - 1
    with pytest.raises(
        LogDamaged, match=rf"seq {intact_seq + 1}\b.*\(intact up to seq {intact_seq}\)|does not match its hash"
    ):
        verify_in_child(path)


def test_reading_a_corrupted_batch_raises_log_damaged(path: Path) -> None:
    flip_in(path, BATCHES[20].data[:60], 400)
    with closing(LmdbLog.open(path)) as log:
        assert log.batch_at(80) == BATCHES[19]
        with pytest.raises(LogDamaged, match="seq 81"):
            log.batch_at(82)
        served: list[Batch] = []
        with pytest.raises(LogDamaged, match="seq 81"):
            served.extend(batch for batch in log.batches())
    assert verify(path).damage == LogDamage(
        81, f"the log in {path} is damaged: the batch at seq 81 does not match its hash"
    )


def test_verification_detects_a_flipped_bit_in_a_record(path: Path) -> None:
    flip_in(path, b"record/promised", len("record/promised") + 32)
    with pytest.raises(LogDamaged, match="record/promised does not match its hash"):
        verify_in_child(path)
    with pytest.raises(LogDamaged):
        LmdbLog.open(path)


def test_random_bit_flip_is_detected_or_harmless(tmp_path: Path) -> None:
    rng = random.Random(17)
    path = store_log(tmp_path / "log", chain(12, events=2, body_bytes=150))
    original_bytes = (path / DATA_FILE).read_bytes()
    intact_report = verify(path)
    nonzero_offsets = [offset for offset, byte in enumerate(original_bytes) if byte]
    detected_count = 0
    for offset in rng.sample(nonzero_offsets, 36):
        (path / DATA_FILE).write_bytes(original_bytes)
        change(path, offset, flip)
        try:
            assert verify_in_child(path) == intact_report, f"the flip at byte {offset} is silent"
        except LogDamaged:
            detected_count += 1
    assert detected_count >= 12


@pytest.mark.parametrize("kept_fraction", [0.0, 0.3, 0.9])
def test_verification_detects_a_truncated_file(path: Path, kept_fraction: float) -> None:
    used_bytes = (path / DATA_FILE).read_bytes().rstrip(b"\0")  # the rest is preallocated space
    os.truncate(path / DATA_FILE, int(len(used_bytes) * kept_fraction))
    with pytest.raises(LogDamaged):
        verify_in_child(path)


def test_verification_detects_a_zeroed_page(path: Path) -> None:
    original_bytes = (path / DATA_FILE).read_bytes()
    detected_count = 0
    for offset in range(0, len(original_bytes), PAGE_BYTES):
        (path / DATA_FILE).write_bytes(original_bytes)
        change(path, offset, lambda old: bytes(len(old)), PAGE_BYTES)
        try:
            assert verify_in_child(path).head in (head_of(BATCHES[-1]), head_of(BATCHES[-2]))
        except LogDamaged:
            detected_count += 1
    assert detected_count > len(BATCHES) // 2


@pytest.mark.parametrize(("damage", "message"), [("truncated", "died of SIGBUS"), ("zeroed", "MDB_CORRUPTED")])
def test_crash_of_the_verifying_process_is_reported_as_damage(tmp_path: Path, damage: str, message: str) -> None:
    path = store_log(tmp_path / "log", SMALL_BATCHES)
    size = (path / DATA_FILE).stat().st_size
    locking_script = "import sys; from pathlib import Path; from es.log.directory_lock import DirectoryLock; "
    locking_script += "lock = DirectoryLock(Path(sys.argv[1])); print(flush=True); input()"
    # The page check is skipped while the directory is locked, so only the crash reveals the damage.
    command = [sys.executable, "-c", locking_script, str(path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=ROOT) as holder:
        assert holder.stdout is not None
        assert holder.stdout.readline() == "\n"
        if damage == "truncated":
            os.truncate(path / DATA_FILE, 3 * PAGE_BYTES)
        else:
            change(path, 2 * PAGE_BYTES, lambda old: bytes(len(old)), size - 2 * PAGE_BYTES)
        with pytest.raises(LogDamaged, match=message):
            verify_in_child(path)
        holder.communicate("\n", timeout=WITHIN_S)


META_TXNID = 16 + 8 + 16 + 48 + 48 + 8  # page header, then MDB_meta up to mm_txnid


@pytest.mark.parametrize("readonly", [False, True])
def test_restored_old_meta_page_is_detected(path: Path, readonly: bool) -> None:
    """With an old meta page, LMDB serves the state before the last write, in which every page is valid."""
    old_meta_pages = (path / DATA_FILE).read_bytes()[: 2 * PAGE_BYTES]
    with closing(LmdbLog.open(path)) as log:
        log.write(LogWrite(chain(1, log.head())))
    change(path, 0, lambda _: old_meta_pages, 2 * PAGE_BYTES)
    with pytest.raises(LogDamaged, match="it contains only 2 of 3 durable writes"):
        verify_in_child(path)
    with pytest.raises(LogDamaged):
        LmdbLog.open(path, readonly=readonly)


@pytest.mark.parametrize(("page", "txnid"), [(0, 6), (1, 1)], ids=["the older is newer", "the newer is older"])
def test_bit_flip_that_makes_lmdb_use_the_older_meta_page_is_detected(path: Path, page: int, txnid: int) -> None:
    def renumber(old: bytes) -> bytes:
        assert old == bytes([4 + page]), "LMDB numbers the two roots so after four commits"
        return bytes([txnid])

    change(path, page * PAGE_BYTES + META_TXNID, renumber)
    with pytest.raises(LogDamaged, match="it contains only 1 of 2 durable writes"):
        verify_in_child(path)


@pytest.mark.parametrize("contents", [b"", b"\0" * 40, b"torn"])
def test_empty_or_torn_last_write_file_is_not_reported_as_damage(path: Path, contents: bytes) -> None:
    """After a power cut the file holds an older number or none."""
    (path / LAST_WRITE_FILE).write_bytes(contents)
    assert verify_in_child(path).head == head_of(BATCHES[-1])
    with closing(LmdbLog.open(path)) as log:
        log.write(LogWrite(commit_seq=log.head().seq))
    assert read_write_count(path) == 3


def test_new_log_ignores_the_previous_logs_last_write_file(path: Path) -> None:
    (path / DATA_FILE).unlink()
    LmdbLog.create(path, IDENTITY).close()
    assert verify_in_child(path).head == EMPTY


def test_log_without_a_write_counter_verifies(path: Path) -> None:
    edit(path, lambda txn, meta: txn.delete(b"writes", db=meta), b"meta")
    (path / LAST_WRITE_FILE).unlink()
    with closing(LmdbLog.open(path)) as log:
        log.write(LogWrite(commit_seq=log.head().seq))
    assert verify_in_child(path).head == head_of(BATCHES[-1])


def test_verification_detects_a_missing_batch(path: Path) -> None:
    edit(path, lambda txn, batches: txn.delete((81).to_bytes(8, "big"), db=batches))
    damage = verify(path).damage
    assert damage is not None and damage.seq == 81 and "seq 85 follows seq 80" in damage.what


@pytest.mark.parametrize("index", [0, 20])
def test_missing_batch_raises_instead_of_ending_the_iteration(path: Path, index: int) -> None:
    first_seq = BATCHES[index].first_seq
    edit(path, lambda txn, batches: txn.delete(first_seq.to_bytes(8, "big"), db=batches))
    with closing(LmdbLog.open(path)) as log, pytest.raises(LogDamaged, match=f"no batch holds seq {first_seq}"):
        next(log.batches(first_seq))


@pytest.mark.parametrize("index", [0, 39])
def test_missing_first_or_last_batch_is_detected(path: Path, index: int) -> None:
    key = BATCHES[index].first_seq.to_bytes(8, "big")
    edit(path, lambda txn, batches: txn.delete(key, db=batches))
    assert verify(path).damage is not None


def test_a_log_that_lost_its_last_batch_is_not_opened(path: Path) -> None:
    edit(path, lambda txn, batches: txn.delete((157).to_bytes(8, "big"), db=batches))
    with pytest.raises(LogDamaged, match="its last batch does not match the recorded head at seq 160"):
        LmdbLog.open(path)


def test_verification_detects_a_commit_point_past_the_head(path: Path) -> None:
    forge(path, b"commit_seq", b"161")
    with pytest.raises(LogDamaged, match="commit point 161 is past its head 160"):
        verify_in_child(path)


def test_first_batch_without_the_genesis_hash_is_detected(tmp_path: Path) -> None:
    path = store_log(tmp_path / "log", chain(2))
    first = chain(1, EMPTY._replace(hash=b"x" * 32))[0]
    second = chain(1, head_of(first))[0]

    def replace(txn: lmdb.Transaction, batches: lmdb._Database) -> None:
        for batch in (first, second):
            txn.put(batch.first_seq.to_bytes(8, "big"), batch.hash + batch.data, db=batches)

    edit(path, replace)
    forge(path, b"head", msgpack.packb(head_of(second)))
    with pytest.raises(LogDamaged, match="seq 1 has the wrong previous hash"):
        verify_in_child(path)


def test_wrong_entry_count_in_the_meta_page_is_detected(path: Path) -> None:
    entries_of_main = 16 + 24 + 48 + 32  # page header, MDB_meta.mm_dbs[1].md_entries
    for page in (0, 1):
        change(path, page * PAGE_BYTES + entries_of_main, flip)
    with closing(LmdbLog.open(path)) as log:
        assert list(log.batches()) == BATCHES
    with pytest.raises(LogDamaged, match="entries"):
        verify_in_child(path)


def test_concurrent_truncation_is_not_reported_as_damage(tmp_path: Path) -> None:
    path = store_log(tmp_path / "log", SMALL_BATCHES)
    truncating_script = "\n".join(
        (
            "import sys; from pathlib import Path; from es.log.base import LogWrite; "
            "from es.log.lmdb_log import LmdbLog",
            "log = LmdbLog.open(Path(sys.argv[1])); print('open', flush=True)",
            "input(); log.write(LogWrite(truncate_after=log.commit_seq())); print('truncated', flush=True); input()",
        )
    )
    command = [sys.executable, "-c", truncating_script, str(path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=ROOT) as writer:
        assert writer.stdin is not None and writer.stdout is not None
        assert writer.stdout.readline() == "open\n"
        stdin, stdout = writer.stdin, writer.stdout

        def truncate(seq: int) -> None:
            if seq == 0:
                stdin.write("\n")
                stdin.flush()
                assert stdout.readline() == "truncated\n"

        report = verify(path, on_progress=truncate)
        writer.communicate("\n", timeout=WITHIN_S)
    assert (report.damage, report.structure_checked, report.head.seq) == (None, False, 399)


def test_batch_stored_under_the_wrong_seq_is_detected(path: Path) -> None:
    moved_batch = BATCHES[20]
    edit(path, lambda txn, batches: txn.put((77).to_bytes(8, "big"), moved_batch.hash + moved_batch.data, db=batches))
    with pytest.raises(LogDamaged, match="stored at seq 77"):
        verify_in_child(path)


def test_verification_detects_a_non_canonical_batch(tmp_path: Path) -> None:
    first = chain(1)[0]
    padded_bytes = msgpack.packb([1, 1, 1, bytes(32), 5, list(first.entries)], use_single_float=True).replace(
        b"\x05\x93", b"\xcd\x00\x05\x93", 1
    )
    batch = decode_batch(padded_bytes)
    assert not is_canonical(batch)
    with closing(LmdbLog.create(tmp_path / "log", IDENTITY)) as log:
        log.write(LogWrite([batch]))
    with pytest.raises(LogDamaged, match="seq 1 is not encoded canonically"):
        verify_in_child(tmp_path / "log")


def test_unsupported_format_version_is_rejected(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("es.log.lmdb_log.FORMAT", b"2")
    with pytest.raises(LogError, match="format b'1'; this version supports b'2'"):
        LmdbLog.open(path)
    with pytest.raises(LogError, match="format"):
        verify(path)


def test_verifying_a_directory_without_a_log_raises_log_missing(tmp_path: Path) -> None:
    with pytest.raises(LogMissing, match="there is no log"):
        verify_in_child(tmp_path)
    with lmdb.open(str(tmp_path / "other")):
        pass
    with pytest.raises(LogMissing, match="not an event log"):
        verify_in_child(tmp_path / "other")


def test_verification_timeout_is_not_reported_as_damage(path: Path) -> None:
    with pytest.raises(LogError, match="within 1 ms") as error:
        verify_in_child(path, time_limit_ms=1)
    assert not isinstance(error.value, LogDamaged)


def test_progress_is_forwarded_while_the_child_process_runs(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The child waits after each progress line until the parent has received it."""
    monkeypatch.setattr("es.log.verify.HEARD_EVERY_MS", 10)
    marker_prefix = path / "heard"
    child = (
        "import pathlib, sys, time\n"
        "for seq in (256, 512):\n"
        "    print('{\"sound_seq\": %d}' % seq, flush=True)\n"
        "    while not pathlib.Path(sys.argv[1] + str(seq)).exists(): time.sleep(0.01)\n"
        "print('{}')"
    )
    seqs: list[int] = []

    def on_progress(seq: int) -> None:
        seqs.append(seq)
        Path(f"{marker_prefix}{seq}").touch()

    process = _run_verifier([sys.executable, "-c", child, str(marker_prefix)], 60_000, on_progress)
    assert process is not None and process.returncode == 0
    assert sorted({*seqs}) == [256, 512], "a slow child's last seq may be reported repeatedly"
