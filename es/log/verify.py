"""Verify the integrity of a stored log, optionally in a child process.

LMDB memory-maps its file, so reading a truncated file raises SIGBUS and reading a zeroed page raises SIGABRT. A node
therefore has a child process read the log first (`verify_in_child`) and treats such a crash as log damage.
"""

import json
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import asdict, dataclass
from pathlib import Path
from signal import SIGABRT, SIGBUS, SIGSEGV, Signals
from typing import Any

from es.codec import Batch, is_canonical
from es.errors import LogDamaged, LogError, LogInUse, LogMissing
from es.log.base import EMPTY, LogHead
from es.log.chain_rules import find_link_error, head_of
from es.log.directory_lock import DirectoryLock
from es.log.lmdb_log import DATA_FILE, LmdbLog, find_structural_damage, has_log, log_damaged_error
from es.process_priority import throttle_while_written, use_idle_priority

PROGRESS_BATCHES = 256
"""The child reports progress after this many batches, so that a crash can be located in the log."""
BESIDE = "beside"
"""Command-line argument that tells the child that a running server is using the log."""
VERIFY_LIMIT_MS = 600_000
"""The child is killed after this long without output. There is no limit while it keeps reporting progress."""
HEARD_EVERY_MS = 5_000
"""Interval at which the parent reads the child's progress."""


@dataclass(slots=True, frozen=True)
class LogDamage:
    """The first problem found in a log.

    `what` describes it. `seq` is the first event that could not be verified, so the damage is at or after it. `seq` is
    None if the damage is in the file structure and cannot be located.
    """

    seq: int | None
    what: str


@dataclass(slots=True, frozen=True)
class VerificationReport:
    """The result of verifying a log: the number and size of the valid batches, and where they end (`head`).

    `structure_checked` says whether LMDB's page structure could be checked too. It is False if a server was using the
    log, because its writes would change the pages during the check. The batches are verified either way.
    """

    batches: int
    events: int
    batch_bytes: int
    head: LogHead
    commit_seq: int
    structure_checked: bool
    damage: LogDamage | None


def _ignore_progress(seq: int) -> None:
    """Discard a progress update. This is the default `on_progress` callback."""


def verify(
    path: Path, from_seq: int = 1, on_progress: Callable[[int], None] = _ignore_progress, *, is_beside: bool = False
) -> VerificationReport:
    """Verify the log in `path` from `from_seq` to the end, including the link to the preceding batch.

    For each batch, check its hash, canonical encoding and position: the key equals `first_seq`, there is no gap,
    `prev_hash` matches, and epochs and timestamps never decrease. Check that the chain reaches the stored head and
    commit point. Also check the LMDB pages if `from_seq` is 1 and no process is writing.

    `on_progress` is called periodically with the last verified sequence number. Set `is_beside` if a server is using
    the log; the directory is then left unlocked so that the server can restart during verification.

    Damage is returned in the report. Raise `LogMissing` if there is no log and `LogError` for an unsupported format. A
    damaged file can crash the process, so nodes use `verify_in_child`.
    """
    path = Path(path)
    with nullcontext(False) if is_beside else _lock_out_writers(path) as is_exclusive:
        if is_exclusive and from_seq == 1 and (problems := find_structural_damage(path)):
            return VerificationReport(
                batches=0,
                events=0,
                batch_bytes=0,
                head=EMPTY,
                commit_seq=0,
                structure_checked=True,
                damage=LogDamage(None, str(log_damaged_error(path, problems[0]))),
            )
        try:
            log = LmdbLog.open(path, readonly=True)
        except LogDamaged as error:
            return VerificationReport(
                batches=0,
                events=0,
                batch_bytes=0,
                head=EMPTY,
                commit_seq=0,
                structure_checked=is_exclusive,
                damage=LogDamage(None, str(error)),
            )
        try:
            return _verify_batches(log, path, from_seq, is_exclusive, on_progress)
        finally:
            log.close()


def verify_in_child(
    path: Path,
    from_seq: int = 1,
    *,
    is_beside: bool = False,
    time_limit_ms: int = VERIFY_LIMIT_MS,
    on_progress: Callable[[int], None] = _ignore_progress,
) -> VerificationReport:
    """Run `verify` in a child process and return the report if the log is intact.

    With `is_beside`, the child runs at idle CPU priority, and slowly while the server is writing.

    Raise `LogDamaged`, stating how far the log is intact, if it is damaged; `LogMissing` if there is no log; and
    `PermissionError` (with the file name) if access is denied. Raise `LogError` if the child fails for any other reason
    or produces no output for `time_limit_ms`.
    """
    command = [sys.executable, "-m", "es.log.verify", str(path), str(from_seq), *([BESIDE] if is_beside else [])]
    child = _run_verifier(command, time_limit_ms, on_progress)
    if child is None:
        raise LogError(
            f"could not verify the log in {path}: the verifier process produced no output within {time_limit_ms} ms"
        )
    messages = [json.loads(line) for line in child.stdout.split("\n")[:-1]]  # ignore an incomplete last line
    last_message = messages[-1] if messages else {}
    if "report" in last_message:
        report = _parse_report(last_message["report"])
        if report.damage is not None:
            raise _damage_error(report.damage)
        return report
    if "missing" in last_message:
        raise LogMissing(last_message["missing"])
    if "forbidden" in last_message:
        raise PermissionError(*last_message["forbidden"])
    if "error" in last_message:
        raise LogError(last_message["error"])
    if -child.returncode in (SIGBUS, SIGSEGV, SIGABRT):  # how LMDB crashes on a damaged file
        description = f"the process that read it died of {Signals(-child.returncode).name}"
        raise _damage_error(
            LogDamage(
                last_message["sound_seq"] + 1 if last_message else None, str(log_damaged_error(path, description))
            )
        )
    reason = (child.stderr.strip().splitlines() or ["no error output"])[-1]
    raise LogError(f"the log in {path} could not be verified: exit status {child.returncode}, {reason}")


def _run_verifier(
    command: Sequence[str], silence_max_ms: int, on_progress: Callable[[int], None]
) -> subprocess.CompletedProcess[str] | None:
    """Run the verifier process to completion. Kill it and return None if it prints nothing for `silence_max_ms`."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as child:
        output_bytes = silent_ms = 0
        try:
            while silent_ms < silence_max_ms:
                wait_ms = min(HEARD_EVERY_MS, silence_max_ms - silent_ms)
                try:
                    stdout, stderr = child.communicate(timeout=wait_ms / 1000)
                except subprocess.TimeoutExpired as timeout:
                    output: bytes = timeout.output or b""
                    silent_ms = silent_ms + wait_ms if len(output) == output_bytes else 0
                    output_bytes = len(output)
                    last_line = output.rpartition(b"\n")[0].rpartition(b"\n")[2]
                    if silent_ms == 0 and b"sound_seq" in last_line:
                        on_progress(json.loads(last_line)["sound_seq"])
                else:
                    errors = stderr.decode(errors="replace")
                    return subprocess.CompletedProcess(command, child.returncode, stdout.decode(), errors)
        finally:
            child.kill()
    return None


def _damage_error(damage: LogDamage) -> LogDamaged:
    if damage.seq is None:
        return LogDamaged(damage.what)
    return LogDamaged(f"{damage.what} (intact up to seq {damage.seq - 1})")


@contextmanager
def _lock_out_writers(path: Path) -> Iterator[bool]:
    """Lock out writers for the duration of the block. Yield False if a writer already holds the lock."""
    if not has_log(path):  # do not create a lock file in a directory without a log
        yield True
        return
    try:
        lock = DirectoryLock(path)
    except LogInUse:
        yield False
    except OSError:  # an unwritable directory cannot be locked
        yield True
    else:
        try:
            yield True
        finally:
            lock.release()


def _verify_batches(
    log: LmdbLog, path: Path, from_seq: int, is_exclusive: bool, on_progress: Callable[[int], None]
) -> VerificationReport:
    commit_seq = log.commit_seq()
    # A log in use may be truncated during verification, but never below the commit point (I4).
    end_seq = log.head().seq if is_exclusive else commit_seq
    start_seq = max(1, min(from_seq - 1, end_seq))  # one event early, to check the link to the preceding batch
    batches, events, batch_bytes, head, verified_seq = 0, 0, 0, EMPTY, start_seq - 1
    damage = None
    on_progress(verified_seq)
    try:
        for batch in log.batches(start_seq):
            if problem := _find_batch_problem(batch, first=batches == 0):
                raise log_damaged_error(path, problem)
            batches += 1
            events += len(batch.entries)
            batch_bytes += len(batch.data)
            head = head_of(batch)
            verified_seq = batch.last_seq
            if batches % PROGRESS_BATCHES == 0:
                on_progress(verified_seq)
        if verified_seq < end_seq:
            raise log_damaged_error(path, f"the chain ends at seq {verified_seq}, before seq {end_seq}")
    except LogDamaged as error:
        damage = LogDamage(verified_seq + 1, str(error))
    return VerificationReport(
        batches=batches,
        events=events,
        batch_bytes=batch_bytes,
        head=head,
        commit_seq=commit_seq,
        structure_checked=is_exclusive,
        damage=damage,
    )


def _find_batch_problem(batch: Batch, *, first: bool) -> str | None:
    """Return a problem that the hash and link checks miss: a bad first batch or a non-canonical encoding."""
    if first and batch.first_seq == 1 and (link_error := find_link_error(EMPTY, batch)):
        return link_error
    if not is_canonical(batch):
        return f"the batch at seq {batch.first_seq} is not encoded canonically"
    return None


def _parse_report(report_fields: dict[str, Any]) -> VerificationReport:
    seq, epoch, digest, ts_us = report_fields.pop("head")
    damage = report_fields.pop("damage")
    return VerificationReport(
        head=LogHead(seq, epoch, bytes.fromhex(digest), ts_us), damage=damage and LogDamage(**damage), **report_fields
    )


def _print_json(**fields: object) -> None:
    sys.stdout.write(json.dumps(fields, default=bytes.hex) + "\n")
    sys.stdout.flush()


def main() -> None:
    """Run as the child of `verify_in_child`: `python -m es.log.verify PATH FROM_SEQ [beside]`.

    Print one JSON object per line: progress updates, then the report or an error.
    """
    path = Path(sys.argv[1])
    from_seq = int(sys.argv[2])
    is_beside = BESIDE in sys.argv[3:]

    def on_progress(verified_seq: int) -> None:
        if is_beside:  # lower the priority only now: opening the log takes a lock that a server may be waiting for
            use_idle_priority()
        _print_json(sound_seq=verified_seq)

    if is_beside:
        throttle_while_written(path / DATA_FILE)
    try:
        _print_json(report=asdict(verify(path, from_seq, on_progress, is_beside=is_beside)))
    except LogMissing as error:
        _print_json(missing=str(error))
    except LogError as error:
        _print_json(error=str(error))
    except PermissionError as error:
        _print_json(forbidden=(error.errno, error.strerror, str(error.filename)))


if __name__ == "__main__":
    main()
