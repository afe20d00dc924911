"""Dry-run a correction on the state in the local log. The child process imports this module, so it imports little."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from datetime import date
from functools import partial

from es.errors import EsError
from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from nodes.rooms.catalog_file import rooms_of
from ops.log.reader import furthest, logs_here, place_of, read_committed
from ops.log.subprocess_reader import SubprocessIterator, SubprocessKilled
from ops.rooms.services.correction_effects import BookingCommand, DryRun, dry_run
from ops.terminal.exit_codes import CommandExit


def dry_run_in_child(config: ClusterConfig, command: BookingCommand, seq: int, today: date) -> DryRun | None:
    """Dry-run a correction on a state that includes event `seq`. Return None if no local log is readable."""
    try:
        read = partial(_read, config, command, seq, today)
        with closing(SubprocessIterator(place_of(logs_here(config)), read, afresh=True)) as child:
            return next(child)
    except (SubprocessKilled, EsError, OSError, CommandExit):
        return None


def _read(config: ClusterConfig, command: BookingCommand, seq: int, today: date) -> Iterator[DryRun]:
    yield dry_run(read_committed(furthest(logs_here(config)), Fold([rooms_of(config)]), seq), command, today)
