"""Rebuild the state from a local log in a child process, and dry-run commands on it.

The child is forked, because a new interpreter would take most of a second to start. It can open the logs because the
web process never does. It must not use the read model, which another thread may have been changing during the fork.
"""

from collections.abc import Callable, Iterator
from contextlib import closing

from es.errors import EsError
from es.log.base import LogHead
from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from ops.config.catalog_file import create_configured_machine
from ops.config.time_zone import current_moment
from ops.errors import OperationError
from ops.log.commit_points import CommittedEvent
from ops.log.log_source import (
    choose_longest_log,
)
from ops.log.reader import (
    local_log_directories,
    path_for_crash_message,
    replay_committed_events,
)
from ops.log.subprocess_reader import SubprocessIterator, SubprocessKilled
from ops.services.bookings.correction_effects import BookingCommand, DryRunResult, dry_run


def dry_run_in_child(config: ClusterConfig, command: BookingCommand, history_head: LogHead) -> DryRunResult | None:
    """Dry-run a correction. Return None if no local log is readable."""
    return run_on_state_in_child(config, history_head, lambda state: dry_run(state, command, current_moment()))


def run_on_state_in_child[Outcome](
    config: ClusterConfig, history_head: LogHead, function: Callable[[Fold], Outcome]
) -> Outcome | None:
    """Call a function with the state from `read_committed_state`. Return None if no local log is readable."""

    def run_on_state() -> Iterator[Outcome]:
        yield function(read_committed_state(config, history_head))

    try:
        path = path_for_crash_message(local_log_directories(config))
        with closing(SubprocessIterator(path, run_on_state, detached=True)) as child:
            return next(child)
    except SubprocessKilled, EsError, OSError, OperationError:
        return None


def read_committed_state(config: ClusterConfig, history_head: LogHead) -> Fold:
    """Return the newest committed state in the local logs. Call this in a child process.

    `history_head` is the end of the read model, which can be ahead of the commit points that the logs have stored.
    """
    known = CommittedEvent(history_head.seq, history_head.hash.hex())
    source = choose_longest_log(config, local_log_directories(config), [known])
    return replay_committed_events(source.data_dir, Fold([create_configured_machine(config)]), source.replicated_seq)
