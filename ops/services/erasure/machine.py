"""Carry out erasure orders on one machine.

Nothing changes until the rewritten copy of every local log has passed its checks. The other files are scrubbed next,
while the old log still tells the address, and the logs are swapped last. A crash therefore leaves each server with its
old log or its new one, and repeating the command finishes the job.

    SERVER/erasing/log                 the rewritten log
    SERVER/erasing/checkpoints, heads  the old checkpoints, against which a repeated command verifies the old log
"""

import os
import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from es.durable_files import flush_directory
from es.errors import LogInUse
from es.log.directory_lock import DirectoryLock
from es.log.lmdb_log import DATA_FILE, has_log, move_log
from nodes.config.cluster import CURVE, ClusterConfig
from nodes.config.web_interfaces import web_interfaces
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.replication.signed_checkpoints.files import HEADS_BYTES_MAX, HEADS_DIRECTORY, HISTORY_FILE
from nodes.replication.snapshots import files as snapshot_files
from nodes.replication.status_client import fetch_status
from ops.config.directory import config_path, run_directory
from ops.errors import REFUSED, UNREACHABLE, OperationError
from ops.log.checkpoint_evidence import collect_checkpoint_evidence
from ops.log.subprocess_reader import SubprocessIterator, call_in_child_process
from ops.services.erasure import files, logs
from ops.services.erasure.mentions import MentionIndex
from ops.services.erasure.order import require_erasable_configuration
from projections.rooms.directory.events import ErasureOrdered

_STAGING: Final = "erasing"
_NEW_LOG: Final = "erasing/log"
_SPARE_BYTES: Final = 4 << 20


class ErasureResult(NamedTuple):
    """The data directories whose logs were rewritten now, with their orders, and those that were erased before."""

    rewritten: dict[Path, dict[int, ErasureOrdered]]
    already_erased: list[Path]


def erase_on_machine(
    config: ClusterConfig,
    directory: Path,
    order_seq: int,
    confirm_deletion: Callable[[str, Sequence[Path]], None],
    progress: logs.Progress,
) -> ErasureResult:
    """Erase this machine's logs and files. `confirm_deletion` gets a reason and paths, and raises to keep them.

    Raises OperationError, LogError or OSError.
    """
    with _lock_stopped_machine(config, directory):
        statuses = {}
        for data in filter(has_log, (server.data for server in config.servers)):
            statuses[data] = call_in_child_process(data, partial(logs.inspect_log, data, order_seq))
        if not statuses and not config.witness.data.is_dir():
            raise OperationError(f"{directory} has no server or witness; run this on their machines", REFUSED)
        orders = {data: status.orders for data, status in statuses.items() if status.orders}
        if len(set(map(frozenset, orders.values()))) > 1:
            remedy = "start the cluster, wait until the servers are in sync, stop it, and repeat this command"
            raise OperationError(f"an order was cancelled in only one of this machine's logs; {remedy}", REFUSED)
        erased = [data for data in orders if orders[data][order_seq].is_done]
        pending = {}
        for data in orders:
            if data not in erased:
                pending[data] = {seq: order for seq, order in orders[data].items() if not order.is_done}

        if pending:
            _rewrite_logs(config, directory, pending, progress)
        elif statuses and not any(status.was_erased_here for status in statuses.values()):
            paths = files.list_scrubbable_files(directory) + files.list_unsearchable_files(config, directory)
            if paths:
                confirm_deletion("No log here has the address, so these files cannot be searched for it", paths)
                files.delete_paths(paths)
        files.delete_paths(data / _STAGING for data in statuses)
        if stale := _find_stale_heads(config, erased):
            reason = "These checkpoints may be from before the erasure, and would stop the servers. Keep them unless"
            confirm_deletion(f"{reason} `aulario erase {order_seq}` succeeds on every server", stale)
            files.delete_paths(stale)
    return ErasureResult(pending, erased)


@contextmanager
def _lock_stopped_machine(config: ClusterConfig, directory: Path) -> Iterator[None]:
    remedy = "stop the cluster, and repeat this command"
    with ExitStack() as stack:
        for path in (run_directory(directory), *(server.data for server in config.servers), config.witness.data):
            if not path.is_dir():
                continue
            if path.stat().st_uid != os.geteuid():  # the cluster could not open the new files
                raise OperationError(f"{path} belongs to another user; run this command as {path.owner()}", REFUSED)
            try:
                stack.callback(DirectoryLock(path).release)
            except LogInUse as error:
                raise LogInUse(f"{error}; {remedy}") from None
        for interface in web_interfaces(config):  # it takes no lock
            status = fetch_status(interface.http) if config.server(interface.name).data.exists() else None
            if status is not None and status.get("cluster_id") == config.cluster_id:
                raise OperationError(f"the web interface is running as process {status.get('pid')}; {remedy}", REFUSED)
        yield


def _rewrite_logs(
    config: ClusterConfig, directory: Path, pending: dict[Path, dict[int, ErasureOrdered]], progress: logs.Progress
) -> None:
    orders = max(pending.values(), key=len)
    for order in orders.values():
        require_erasable_configuration(config, config_path(directory), order.account)
    _require_free_space(directory, list(pending))
    own_texts: set[str] = set()
    try:
        for data in pending:
            own_texts |= _prepare_new_log(config, data, pending[data], progress)
    except BaseException:
        for data in pending:
            shutil.rmtree(data / _NEW_LOG, ignore_errors=True)
            if (data / _STAGING).exists() and not any((data / _STAGING).iterdir()):
                (data / _STAGING).rmdir()
        raise

    files.delete_paths(files.list_unsearchable_files(config, directory))
    files.scrub_web_files(directory, MentionIndex(orders), own_texts)
    for data in pending:
        files.delete_paths([data / snapshot_files.DIRECTORY])
        for name in (HISTORY_FILE, HEADS_DIRECTORY):
            if (data / name).exists():
                files.delete_paths([data / _STAGING / name])
                (data / name).rename(data / _STAGING / name)
        flush_directory(data / _STAGING)
    files.delete_paths([config.witness.data / HEADS_DIRECTORY])
    for data in pending:
        move_log(data / _NEW_LOG, data)


def _require_free_space(directory: Path, data_dirs: Sequence[Path]) -> None:
    copied = [*(data / DATA_FILE for data in data_dirs), *files.list_scrubbable_files(directory)]
    files.delete_paths(data / _NEW_LOG for data in data_dirs)  # an interrupted command left them
    for path in (directory, *data_dirs):
        sizes = [status.st_size for status in map(os.stat, copied) if status.st_dev == path.stat().st_dev]
        if sizes and (needed := sum(sizes) + _SPARE_BYTES) > shutil.disk_usage(path).free:
            megabytes = -(-needed // 1_000_000)
            raise OperationError(
                f"the disk of {path} is too full for a copy of the log; free {megabytes} MB", UNREACHABLE
            )


def _prepare_new_log(
    config: ClusterConfig, data: Path, orders: dict[int, ErasureOrdered], progress: logs.Progress
) -> set[str]:
    """Write and check a server's rewritten log, and return the blanked texts. Each step frees its memory."""
    target = data / _NEW_LOG
    call = partial(call_in_child_process, data)
    name = next(server.name for server in config.servers if server.data == data)
    seed = SigningKeys(config.keys, name).seed if config.security == CURVE else None
    result = call(partial(logs.write_rewritten_log, data, target, orders, seed, progress))
    evidence = collect_checkpoint_evidence(data, config)
    for local in filter(has_log, (server.data for server in config.servers)):  # another release may have erased one
        evidence.add(call_in_child_process(local, partial(logs.read_erasure_checkpoints, local)), "in the log")
    checkpoints = [
        *evidence.verified_checkpoints(),
        *collect_checkpoint_evidence(data / _STAGING, config).verified_checkpoints(),
    ]
    if not call(partial(logs.check_signatures, data, target, checkpoints)) and config.security == CURVE:
        raise OperationError(
            f"no checkpoint with a known key covers the log in {data}, so it may be forged; start the cluster, run "
            "`aulario log verify`, and then repeat this command",
            REFUSED,
        )

    def audit() -> Iterator[None]:
        logs.audit_rewritten_log(data, target)
        yield

    with closing(SubprocessIterator(data, audit)) as running_audit:  # it takes as long as the other two checks
        try:
            call(partial(logs.replay_rewritten_log, data, target, progress))
            call(partial(logs.compare_allocations, data, target, result, progress))
        except Exception:
            next(running_audit)  # a broken rule is the better explanation
            raise
        next(running_audit)
    return result.own_texts


def _find_stale_heads(config: ClusterConfig, erased: Sequence[Path]) -> list[Path]:
    """Return the files with other nodes' checkpoints that no erased log confirms.

    A server that was started without the erasure leaves such checkpoints on its peers. A server's own are never
    included, so that repeating the command cannot hide a later forgery.
    """
    paths = [*(config.witness.data / HEADS_DIRECTORY).glob("*")]
    for server in config.servers:
        if server.data in erased:
            paths += [path for path in (server.data / HEADS_DIRECTORY).glob("*") if path.name != server.name]
    stale = []
    for path in paths:
        contents = checkpoint_files.read(path, HEADS_BYTES_MAX)
        signed = contents.signed if contents else ()
        checks = (partial(logs.confirms_checkpoints, data, signed) for data in erased)
        if not any(call_in_child_process(path.parent, check) for check in checks):
            stale.append(path)
    return stale
