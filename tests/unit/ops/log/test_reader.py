"""A command reads logs in a child process, and any signal ends both processes."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from es.codec import Batch
from es.log.base import LogWrite
from es.log.chain_rules import head_of
from es.log.lmdb_log import LmdbLog
from nodes.process.parent_death import die_with_parent
from ops.log.reader import open_log_readonly, read_commit_points
from tests.contract.chains import IDENTITY, chain
from tests.process.running_cluster import environ
from tests.unit.ops.command import REPOSITORY, aulario
from tests.waiting import WITHIN_S

TAIL = ("log", "tail", "-n", 1, "--follow", "-o", "json")
INTERRUPTED, READER_LEFT = 130, 141
ENDINGS = [
    pytest.param(signal.SIGINT, INTERRUPTED, id="SIGINT"),
    pytest.param(signal.SIGTERM, INTERRUPTED, id="SIGTERM"),
    pytest.param(signal.SIGHUP, -signal.SIGHUP, id="SIGHUP"),
    pytest.param(signal.SIGKILL, -signal.SIGKILL, id="SIGKILL"),
]


@contextmanager
def started(*arguments: object) -> Iterator[subprocess.Popen[str]]:
    """Start a command in its own process group, and kill the group if the test fails."""
    with subprocess.Popen(
        [sys.executable, *map(str, arguments)],
        cwd=REPOSITORY,
        env=environ(),
        text=True,
        process_group=0,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        preexec_fn=partial(die_with_parent, os.getpid()),
    ) as process:
        try:
            yield process
        except BaseException:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            raise


@contextmanager
def following(directory: Path) -> Iterator[subprocess.Popen[str]]:
    """Start `aulario log tail --follow`, and wait until it has printed the existing events."""
    with started("-m", "ops.cli", *TAIL, directory) as process:
        assert process.stdout is not None and '"t1"' in process.stdout.readline()
        yield process


@pytest.mark.slow
def test_tail_follows_a_replaced_log(history: Path) -> None:
    """This imitates a rebuild: the directory is moved away, recreated by `init` and filled by a peer."""
    data_dir = history / "server-a"
    with started("-m", "ops.cli", "log", "tail", data_dir, "-n", 1, "--follow", "-o", "csv") as process:
        assert process.stdout is not None and process.stderr is not None
        header, last = process.stdout.readline(), process.stdout.readline()
        data_dir.rename(history / "old-a")
        assert aulario("init", "--dir", history).returncode == 0
        with open_log_readonly(history / "old-a") as old, closing(LmdbLog.open(data_dir)) as new:
            new.write(LogWrite(list(old.batches()), commit_seq=old.head().seq))
        next_line = process.stdout.readline()
        process.send_signal(signal.SIGINT)
        code, out, stderr = wait_for_exit(process)
    assert [line.split(",")[0] for line in (header, last, next_line)] == ["seq", "8", "9"]
    assert (code, out) == (INTERRUPTED, "")
    assert stderr.splitlines()[-1].startswith(
        f"the log in {data_dir} was replaced: continuing in the new one after seq 8"
    )


@pytest.mark.slow
def test_following_ends_when_the_reader_of_stdout_has_gone(history: Path) -> None:
    with following(history / "server-a") as process:
        assert process.stdout is not None
        process.stdout.close()
        assert process.wait(WITHIN_S) == READER_LEFT


def readers_of(pid: int) -> list[int]:
    """Return the ids of a running process's children."""
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def wait_for_exit(process: subprocess.Popen[str]) -> tuple[int, str, str]:
    """Return the exit status, stdout and stderr once the command and its child have closed their output."""
    out, err = process.communicate(timeout=WITHIN_S)
    return process.returncode, out, err.strip()


@pytest.mark.slow
@pytest.mark.parametrize(("number", "code"), ENDINGS)
def test_reader_child_exits_when_the_command_is_signaled(history: Path, number: signal.Signals, code: int) -> None:
    with following(history / "server-a") as process:
        process.send_signal(number)
        assert wait_for_exit(process) == (code, "", "")


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=["Ctrl-C", "SIGTERM"])
def test_signal_to_the_process_group_ends_both_processes(history: Path, number: signal.Signals) -> None:
    with following(history / "server-a") as process:
        os.killpg(process.pid, number)
        assert wait_for_exit(process) == (INTERRUPTED, "", "")


@pytest.mark.slow
def test_stopped_reader_child_is_killed_on_sigterm(history: Path) -> None:
    with following(history / "server-a") as process:
        [reader] = readers_of(process.pid)
        os.kill(reader, signal.SIGSTOP)
        process.send_signal(signal.SIGTERM)
        assert wait_for_exit(process) == (INTERRUPTED, "", "")


@pytest.mark.slow
def test_sigint_ends_a_command_that_inherited_sig_ign(history: Path) -> None:
    """Shells start background commands with SIGINT ignored."""
    script = "import signal; signal.signal(signal.SIGINT, signal.SIG_IGN); from ops.cli import main; main()"
    with started("-c", script, *TAIL, history / "server-a") as process:
        assert process.stdout is not None and '"t1"' in process.stdout.readline()
        process.send_signal(signal.SIGINT)
        assert wait_for_exit(process) == (INTERRUPTED, "", "")


FORKED = """
import os
from ops.cli import main

fork = os.fork

def forked():
    pid = fork()
    if {where}:
        os.kill({whom}, {number})
    return pid

os.fork = forked
main()
"""


@pytest.mark.slow
@pytest.mark.parametrize(("number", "code"), [ENDINGS[1], ENDINGS[3]])
@pytest.mark.parametrize(
    ("condition", "target_pid"),
    [("pid", "os.getpid()"), ("pid == 0", "os.getppid()")],
    ids=["before the child", "by the child"],
)
def test_signal_during_the_fork_ends_both_parent_and_reader_process(
    history: Path, number: signal.Signals, code: int, condition: str, target_pid: str
) -> None:
    script = FORKED.format(where=condition, whom=target_pid, number=int(number))
    with started("-c", script, *TAIL, history / "server-a") as process:
        exit_status, _, _ = wait_for_exit(process)
    assert exit_status == code


@pytest.mark.slow
def test_killed_reader_child_is_not_reported_as_log_damage(history: Path) -> None:
    with following(history / "server-a") as process:
        [reader] = readers_of(process.pid)
        os.kill(reader, signal.SIGKILL)
        assert wait_for_exit(process) == (128 + signal.SIGKILL, "", "")


@pytest.mark.parametrize(
    ("other_batches", "common_seq"),
    [
        (chain(4), 12),
        (chain(2), 6),
        ([], 0),
        ([*(first := chain(2)), *chain(3, head_of(first[-1]), epoch=2)], 6),
    ],
    ids=["the same", "shorter", "empty", "another end"],
)
def test_common_prefix_ends_where_a_log_ends_or_differs(
    tmp_path: Path, other_batches: Sequence[Batch], common_seq: int
) -> None:
    for name, batches in (("a", chain(4)), ("b", other_batches)):
        with closing(LmdbLog.create(tmp_path / name, replace(IDENTITY, node=name))) as log:
            log.write(LogWrite(batches, commit_seq=min(3, 3 * len(batches))))
    for names in ("ab", "ba"):
        points = read_commit_points([tmp_path / name for name in names], has_every_log=True)
        assert points == {tmp_path / "a": max(common_seq, 3), tmp_path / "b": common_seq}
