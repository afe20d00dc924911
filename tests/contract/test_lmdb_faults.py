"""The LMDB log with concurrent processes, a full map, a full disk, SIGKILL and failing fsyncs."""

import errno
import os
import resource
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from es.codec import Batch, decode_batch
from es.errors import LogDamaged, LogError, LogInUse, LogMissing, LogWriteFailed
from es.log.base import LogWrite
from es.log.chain_rules import head_of
from es.log.directory_lock import LOCK_FILE
from es.log.last_write_marker import LAST_WRITE_FILE
from es.log.lmdb_log import DATA_FILE, LmdbLog
from es.log.verify import verify
from tests.contract.chains import IDENTITY, chain
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "log"
    LmdbLog.create(path, IDENTITY).close()
    return path


@pytest.fixture
def writer(path: Path) -> Iterator[Callable[..., subprocess.Popen[str]]]:
    """Yield a function that starts tests.contract.log_writer and waits until it has opened the log."""
    with ExitStack() as stack:

        def start(
            log_path: Path = path,
            *,
            writes: int = 0,
            batches: int = 1,
            prefix: tuple[str, ...] = (),
            file_bytes_max: int | None = None,
        ) -> subprocess.Popen[str]:
            def limit() -> None:
                if file_bytes_max is not None:
                    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
                    resource.setrlimit(resource.RLIMIT_FSIZE, (file_bytes_max, file_bytes_max))

            command = [
                *prefix,
                sys.executable,
                "-m",
                "tests.contract.log_writer",
                str(log_path),
                str(writes),
                str(batches),
            ]
            process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=ROOT, preexec_fn=limit)
            stack.enter_context(process)
            stack.callback(process.kill)
            assert process.stdout is not None
            assert process.stdout.readline() == "open\n"
            return process

        yield start


def output_lines(process: subprocess.Popen[str]) -> list[str]:
    assert process.stdout is not None
    return process.stdout.read().split("\n")[:-1]


def test_second_process_cannot_open_the_log_for_writing(
    path: Path, writer: Callable[..., subprocess.Popen[str]]
) -> None:
    process = writer()
    with pytest.raises(LogInUse, match=f"process {process.pid}$"):
        LmdbLog.open(path)
    with pytest.raises(LogInUse):
        LmdbLog.create(path, IDENTITY)
    process.kill()
    process.wait()
    LmdbLog.open(path).close()


def test_same_process_cannot_open_the_log_twice_for_writing(path: Path) -> None:
    with closing(LmdbLog.open(path)), pytest.raises(LogInUse, match=f"process {os.getpid()}$"):
        LmdbLog.open(path)
    LmdbLog.open(path).close()


def test_log_is_readable_while_another_process_writes(path: Path, writer: Callable[..., subprocess.Popen[str]]) -> None:
    process = writer()
    assert process.stdout is not None
    with closing(LmdbLog.open(path, readonly=True)) as log:
        for _ in range(50):
            durable_seq = int(process.stdout.readline())
            head = log.head()
            assert head.seq >= durable_seq
            batch = log.batch_at(durable_seq)
            assert batch is not None and batch.last_seq == durable_seq
        assert sum(len(batch.entries) for batch in log.batches()) >= head.seq
        with pytest.raises(AssertionError):
            log.write(LogWrite(commit_seq=1))
    report = verify(path)
    assert (report.damage, report.structure_checked) == (None, False)


def reader_output_around_growth(log: LmdbLog, path: Path, *script: str) -> tuple[str, str]:
    """Return what a reader process prints before and after 600 new events enlarge LMDB's memory map."""
    command = [sys.executable, "-c", "\n".join(script), str(path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=ROOT) as reader:
        assert reader.stdout is not None
        before = reader.stdout.readline()
        log.write(LogWrite(chain(200, body_bytes=4_000)))
        after, _ = reader.communicate("\n", timeout=WITHIN_S)
        return before, after


def test_reader_sees_new_batches_after_the_writer_grows_the_lmdb_map(path: Path) -> None:
    shutil.rmtree(path)
    with closing(LmdbLog.create(path, IDENTITY)) as log:
        assert reader_output_around_growth(
            log,
            path,
            "import sys; from pathlib import Path; from es.log.lmdb_log import LmdbLog",
            "log = LmdbLog.open(Path(sys.argv[1]), readonly=True)",
            "print(log.head().seq, flush=True); input()",
            "print(log.head().seq, sum(len(batch.entries) for batch in log.batches()), flush=True)",
        ) == ("0\n", "600 600\n")


def test_reader_opens_the_log_while_the_writer_grows_the_lmdb_map(path: Path) -> None:
    with closing(LmdbLog.open(path)) as log:
        assert reader_output_around_growth(
            log,
            path,
            "import sys; from pathlib import Path; from es.log import lmdb_log",
            "def opened(*arguments, open_environment=lmdb_log._open_environment):",
            "    environment = open_environment(*arguments)",
            "    print('open', flush=True); input()",
            "    return environment",
            "lmdb_log._open_environment = opened",
            "print(lmdb_log.LmdbLog.open(Path(sys.argv[1]), readonly=True).head().seq, flush=True)",
        ) == ("open\n", "600\n")


def test_full_lmdb_map_grows_while_an_iteration_is_open(tmp_path: Path) -> None:
    batches = chain(200, body_bytes=4_000)
    with closing(LmdbLog.create(tmp_path / "log", IDENTITY)) as log:
        iteration = log.batches()
        for start in range(0, 200, 20):
            log.write(LogWrite(batches[start : start + 20]))
            assert next(iteration) == batches[start // 20]
        assert [*batches[:10], *iteration] == batches
    with closing(LmdbLog.open(tmp_path / "log")) as log:
        assert log.head() == head_of(batches[-1])
        log.write(LogWrite(truncate_after=0))
        log.write(LogWrite(batches))
        assert list(log.batches()) == batches


def test_lmdb_map_is_not_resized_during_a_read_transaction(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    reading, grown = threading.Event(), threading.Event()

    def decode_slowly(data: bytes) -> Batch:
        reading.set()
        grown.wait(timeout=0.2)  # would return at once if the writer did not wait for this transaction
        return decode_batch(data)

    batches = chain(300, body_bytes=4_000)
    with closing(LmdbLog.create(tmp_path / "log", IDENTITY)) as log:
        log.write(LogWrite(batches[:1]))
        monkeypatch.setattr("es.log.lmdb_log.decode_batch", decode_slowly)
        with ThreadPoolExecutor(max_workers=1) as threads:
            first = threads.submit(lambda: next(log.batches()))
            assert reading.wait(timeout=WITHIN_S)
            log.write(LogWrite(batches[1:]))
            grown.set()
            assert first.result(timeout=WITHIN_S) == batches[0]


def test_a_killed_reader_does_not_pin_pages_for_ever(tmp_path: Path) -> None:
    reader_script = "import sys, lmdb; txn = lmdb.open(sys.argv[1], readonly=True).begin(); print(flush=True); input()"
    batches = chain(10, body_bytes=4_000)
    with closing(LmdbLog.create(tmp_path / "log", IDENTITY)) as log:
        log.write(LogWrite(batches))
        command = [sys.executable, "-c", reader_script, str(tmp_path / "log")]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as reader:
            assert reader.stdout is not None
            assert reader.stdout.readline() == b"\n"
            reader.kill()
        for _ in range(60):
            log.write(LogWrite(batches, truncate_after=0))
    assert (tmp_path / "log" / DATA_FILE).stat().st_size <= 2 << 20


def test_unexpected_batch_past_the_head_is_reported_as_damage(path: Path) -> None:
    intruder_script = "\n".join(
        (
            "import sys, lmdb",
            "environment = lmdb.open(sys.argv[1], max_dbs=2)",
            "with environment.begin(write=True, db=environment.open_db(b'batches')) as txn:",
            "    txn.put((99).to_bytes(8, 'big'), b'strange')",
        )
    )
    with closing(LmdbLog.open(path)) as log:
        subprocess.run([sys.executable, "-c", intruder_script, str(path)], check=True)
        with pytest.raises(LogDamaged, match="past its head, seq 0"):
            log.write(LogWrite(chain(1)))


def test_write_beyond_the_maximum_map_size_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("es.log.lmdb_log.MAP_BYTES_MAX", 1 << 18)
    first = chain(2)
    with closing(LmdbLog.create(tmp_path / "log", IDENTITY)) as log:
        log.write(LogWrite(first))
        with pytest.raises(LogWriteFailed, match="MAP_FULL"):
            log.write(LogWrite(chain(200, log.head(), body_bytes=4_000)))
        with pytest.raises(LogWriteFailed):
            log.write(LogWrite(records=[("promised", b"1")]))
        assert list(log.batches()) == first


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    disk = tmp_path / "disk"
    disk.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", str(disk)], capture_output=True).returncode:
        pytest.skip("mounting a small disk is not permitted here")
    yield disk
    subprocess.run(["umount", str(disk)], check=True)


def test_write_to_a_full_disk_fails_and_keeps_earlier_batches(small_disk: Path) -> None:
    batches = chain(2_000, body_bytes=1_000)
    with closing(LmdbLog.create(small_disk / "log", IDENTITY)) as log:
        writes = (log.write(LogWrite([batch])) for batch in batches)
        with pytest.raises(LogWriteFailed, match=os.strerror(errno.ENOSPC)):
            list(writes)
        durable_head = log.head()
        with pytest.raises(LogWriteFailed, match=os.strerror(errno.ENOSPC)):
            log.write(LogWrite(records=[("promised", b"1")]))
    assert 0 < durable_head.seq < batches[-1].last_seq
    assert verify(small_disk / "log").damage is None
    with closing(LmdbLog.open(small_disk / "log")) as log:
        assert log.head() == durable_head
        assert list(log.batches()) == batches[: durable_head.seq // 3]


def test_write_beyond_the_file_size_limit_fails_and_keeps_earlier_batches(
    path: Path, writer: Callable[..., subprocess.Popen[str]]
) -> None:
    *durable_seqs, failed, next_line = output_lines(writer(file_bytes_max=200_000))
    assert (failed, next_line) == ("failed LOG_WRITE_FAILED", "next refused")
    assert verify(path).damage is None
    with closing(LmdbLog.open(path)) as log:
        assert log.head().seq == int(durable_seqs[-1])
        assert list(log.batches()) == chain(len(durable_seqs), body_bytes=200)


def test_a_failing_flush_refuses_this_write_and_all_later_ones(
    path: Path, writer: Callable[..., subprocess.Popen[str]]
) -> None:
    probe = ["strace", "-f", "-qq", "-e", "trace=none", "true"]
    if shutil.which("strace") is None or subprocess.run(probe, capture_output=True).returncode:
        pytest.skip("injecting a failing flush needs strace: apt-get install strace")
    prefix = ("strace", "-f", "-qq", "-o", "/dev/null", "-e", "inject=fdatasync:error=EIO:when=5+")
    assert output_lines(writer(writes=9, prefix=prefix)) == [
        "3",
        "6",
        "9",
        "12",
        "failed LOG_WRITE_FAILED",
        "next refused",
    ]
    assert verify(path).damage is None
    with closing(LmdbLog.open(path)) as log:
        assert log.head().seq == 12


@pytest.mark.parametrize("writes_before_the_kill", [1, 7, 40])
def test_killed_writer_loses_no_completed_write(
    path: Path, writer: Callable[..., subprocess.Popen[str]], writes_before_the_kill: int
) -> None:
    process = writer(batches=5)
    assert process.stdout is not None
    reported_lines = [process.stdout.readline() for _ in range(writes_before_the_kill)]
    process.send_signal(signal.SIGKILL)
    reported_lines += [line + "\n" for line in output_lines(process)]
    durable_seq = int(reported_lines[-1])
    report = verify(path)
    assert (report.damage, report.structure_checked) == (None, True)
    with closing(LmdbLog.open(path)) as log:
        assert log.head().seq in (durable_seq, durable_seq + 15)  # the write that was under way is whole or absent
        assert list(log.batches()) == chain(log.head().seq // 3, body_bytes=200)


def test_opening_a_missing_log_raises_and_creates_nothing(tmp_path: Path) -> None:
    for readonly in (False, True):
        with pytest.raises(LogMissing):
            LmdbLog.open(tmp_path / "nowhere", readonly=readonly)
        with pytest.raises(LogMissing):
            LmdbLog.open(tmp_path, readonly=readonly)
    assert list(tmp_path.iterdir()) == []


def test_an_inaccessible_log_is_not_reported_as_missing(tmp_path: Path) -> None:
    with pytest.raises(OSError, match="File name too long"):  # unlike a permission, this also stops root
        LmdbLog.open(tmp_path / ("x" * 300))


def test_creating_an_existing_log_fails(path: Path) -> None:
    with pytest.raises(LogError, match="already"):
        LmdbLog.create(path, IDENTITY)


def test_interrupted_creation_leaves_no_log_and_can_be_retried(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupted(*_names: object) -> None:
        raise OSError(errno.EIO, "interrupted")

    path = tmp_path / "log"
    with monkeypatch.context() as patch:
        patch.setattr(os, "rename", interrupted)
        with pytest.raises(LogError, match="interrupted"):
            LmdbLog.create(path, IDENTITY)
    with pytest.raises(LogMissing):
        LmdbLog.open(path)
    with closing(LmdbLog.create(path, IDENTITY)) as log:
        assert log.identity == IDENTITY
    assert sorted(file.name for file in path.iterdir()) == [DATA_FILE, LOCK_FILE, LAST_WRITE_FILE, "lock.mdb"]


def test_log_files_are_accessible_only_to_their_owner(path: Path) -> None:
    assert path.stat().st_mode & 0o777 == 0o700
    assert {file.stat().st_mode & 0o777 for file in path.iterdir()} == {0o600}


def test_foreign_or_empty_data_file_is_reported_as_damaged(path: Path) -> None:
    (path / DATA_FILE).write_bytes(b"not a database\n" * 1_000)
    for readonly in (False, True):
        with pytest.raises(LogDamaged):
            LmdbLog.open(path, readonly=readonly)
    (path / DATA_FILE).write_bytes(b"")
    with pytest.raises(LogDamaged, match="empty"):
        LmdbLog.open(path)
    assert (path / DATA_FILE).stat().st_size == 0  # nor is a new log made in its place


def test_a_directory_on_a_read_only_disk_can_be_read(small_disk: Path) -> None:
    batches = chain(10)
    with closing(LmdbLog.create(small_disk / "log", IDENTITY)) as log:
        log.write(LogWrite(batches))
    subprocess.run(["mount", "-o", "remount,ro", str(small_disk)], check=True)
    with closing(LmdbLog.open(small_disk / "log", readonly=True)) as log:
        assert list(log.batches()) == batches
    assert verify(small_disk / "log").structure_checked
    with pytest.raises(LogError, match="Read-only"):
        LmdbLog.open(small_disk / "log")
