"""`aulario replay`: rebuild the state from the first event, and show it or the difference between two points."""

import gc
import sys
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

import click

from es.codec import Batch
from es.errors import LogDamaged
from es.log.snapshot import state_digest
from es.replication.events import APPLICATION as KERNEL
from es.replication.log_invariants import BrokenRule
from ops.commands.log.options import LOG_POINT, at_option, log_options
from ops.commands.log.queries import (
    format_log_position,
    open_log_source,
    print_log_source,
    print_note_if_renamed,
    warn_if_beyond_end,
)
from ops.commands.rooms.listings.allocation_output import print_allocations, print_changes, print_notes_on_closed_terms
from ops.commands.rooms.listings.omitted_events import print_note_on_omitted_events
from ops.commands.rooms.options.allocation_filter import add_filter_options
from ops.commands.rooms.options.known_faculty import require_known_faculty
from ops.commands.terminal.abbreviations import short_hash
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.progress import progress_reporter
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import initial_zone
from ops.errors import INTEGRITY, USAGE, OperationError
from ops.log.backup_directory import check_backup_is_complete
from ops.log.log_point import LogPoint
from ops.log.log_source import LogSource
from ops.log.reader import group_into_chunks, last_seq_to_read, open_log_readonly, read_batches_until
from ops.log.subprocess_reader import SubprocessIterator, iterate_in_child_process
from ops.services.listings import AllocationFilter
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import CSV, JSON, TABLE, XLSX
from projections.rooms.audit.term_filter import TERM_EVENT_PREFIX, TermFilter, TermOutline, outline_terms
from projections.rooms.events import NAME as ROOMS
from projections.rooms.history.store import RequestHistory
from projections.rooms.replay import BatchVerifier, EventDigest, PartialReplay, Verdict, VerifiedReplay

SLOW_S: Final = 3.0
"""A full replay that takes longer than this mentions --quick."""


class RebuiltState(NamedTuple):
    """The outcome of a replay. `uncommitted_count` counts the events after the commit point, if it ran to the end."""

    history: RequestHistory
    verification_summary: str
    """A sentence that says what was verified."""
    since_seq: int | None
    uncommitted_count: int
    skipped: TermFilter


@click.command()
@log_options
@at_option
@click.option(
    "--since",
    type=LOG_POINT,
    help="Show what changed after this event, or from the start of this day, minute or second.",
)
@click.option("--quick", is_flag=True, help="Check the rules only in the terms shown and those that overlap them.")
@click.option("--digest", "prints_digest", is_flag=True, help="Print the event digest instead of the allocations.")
@add_filter_options
@output_option(TABLE, JSON, CSV, XLSX)
def replay(
    cluster: ClusterOptions,
    at: LogPoint | None,
    since: LogPoint | None,
    quick: bool,
    prints_digest: bool,
    selected: AllocationFilter,
    output: str,
) -> None:
    """Rebuild the state from the first event, verifying the hash chain and the allocation rules, and show the
    allocations as `aulario allocations` does.

    DATA_DIR is a server's data directory, a read-only copy of one, or a backup; no keys or configuration are needed.
    The last event read and the state digest go to stderr. Snapshots are ignored.

    With --since, show the allocations that were added, moved, amended, renamed, unplaced (left without a room for a
    while), released or closed between the two points, with their rooms and dates before and after. With --all, show
    every step instead of the net change.

    With --quick, verify the whole hash chain, but skip the requests of other terms. That gives no state digest.

    With --digest, print a hash of all events up to --at, without their personal data. Keep it to confirm later that an
    erasure, restore or upgrade changed no allocation.

    Times are in the configured time zone, or this machine's, unless they end in Z or a UTC offset. A time after the end
    of a backup or a copy gets a warning.

    Exit status 4 if the log is damaged or an event breaks a rule; the message names the event.

    \b
    Examples:
      aulario replay --dir cluster
      aulario replay /backups/aulario --at "2026-08-03 14:30"
      aulario replay cluster/server-b --since 120 --at 180 -o json
      aulario replay /backups/aulario --digest --at 180
    """
    if prints_digest and (since is not None or selected != AllocationFilter(None, None, None, None, False)):
        raise click.UsageError("--digest covers every event up to --at; omit --since and the filters")
    event_digest = EventDigest() if prints_digest else None

    def replay_and_print() -> Iterator[int]:
        """Replay and print in the child process, which saves sending the whole history to its parent."""
        started_s = time.monotonic()
        history, verified, since_seq, uncommitted, skipped = yield from _replay_and_verify(
            source, at, since, selected, event_digest, quick=quick
        )
        history.zone = initial_zone()
        require_known_faculty(selected.faculty_id, cluster, history)
        selected.check(history, "in the terms that --quick checks" if quick else "up to this point")
        print_note_if_renamed(history, selected.room, selected.term)
        print_log_source(source, history.seq, history.ts_us(history.seq) if history.seq else None)
        if at is not None:
            warn_if_beyond_end(source, at)
            if not history.seq:
                echo("note: --at precedes the log; it means the time of recording, not of a meeting", err=True)
        else:
            warn_if_beyond_end(source, since, start=True)
        if uncommitted:
            click.echo(
                f"{format_count(uncommitted, 'later event')} left out: stored, but not known to be committed", err=True
            )
        click.echo(verified, err=True)
        has_closed_terms = any(term.closed_seq is not None for term in history.terms.values())
        if not quick and has_closed_terms and time.monotonic() - started_s > SLOW_S:
            echo("note: --quick is faster, because it checks only the terms that it shows", err=True)
        first_day = selected.first_day_to_show(history, at)
        if event_digest is not None:
            row = {"seq": history.seq, "event_digest": event_digest.hexdigest()}
            print_rows([row], list(row), output)
        elif since_seq is None:
            print_allocations(history, selected, output, first_day, skipped)
        else:
            start = (
                f"after {format_log_position(since_seq, history.ts_us(since_seq))}" if since_seq else "from the start"
            )
            click.echo(f"changes {start}", err=True)
            changes = list(selected.select_changes(history, since_seq, first_day))
            if selected.lists_every_step:
                print_changes(history, changes, output, skipped)
            else:
                steps = list(selected._replace(include_ended=True).select_changes(history, since_seq, first_day))
                print_changes(history, changes, output, skipped, steps)
                if not changes:  # an allocation that began and was closed in the period is no net change
                    print_notes_on_closed_terms(history, (step.allocation for step in steps))
                if len(steps) > len(changes):
                    echo(f"note: this is the net change of {len(steps)} steps; add --all to see each", err=True)
        sys.stdout.flush()
        # These options ask what happened. Without them, the question is only who has which room.
        if since_seq is not None or selected.include_ended or selected.person is not None:
            print_note_on_omitted_events(cluster, history, selected, since_seq or 0)

    with open_log_source(cluster) as source:
        verified_seq = 0
        try:
            for seq in iterate_in_child_process(source.data_dir, replay_and_print):
                verified_seq = seq
        except LogDamaged as error:
            if not verified_seq:
                raise
            raise LogDamaged(f"{error}; events up to seq {verified_seq} are intact (--at {verified_seq})") from None


def _replay_and_verify(
    source: LogSource,
    log_point: LogPoint | None,
    since_point: LogPoint | None,
    selected: AllocationFilter,
    event_digest: EventDigest | None,
    *,
    quick: bool,
) -> Generator[int, None, RebuiltState]:
    """Replay and verify the log, regularly yielding the sequence number of the last verified event.

    With `quick`, check only the terms that are shown. A damaged file can kill this process, and the parent then
    reports how far the log is intact.
    """
    gc.disable()  # the state only grows, so collections would rescan it for nothing
    with open_log_readonly(source.data_dir) as log:
        check_backup_is_complete(source.data_dir, log)
        commit_seq = last_seq_to_read(log, source.replicated_seq)
        end_seq = last_seq_to_read(log, source.replicated_seq, log_point)
        since_seq = None if since_point is None else since_point.resolve_seq(log, commit_seq, start=True)
        if since_seq is not None and since_seq > end_seq:
            raise OperationError(f"--since (seq {since_seq}) is later than --at (seq {end_seq})", USAGE)
        uncommitted = log.head().seq - commit_seq if end_seq == commit_seq else 0
        terms = outline_terms(log.find_batches_containing(TERM_EVENT_PREFIX, end_seq), end_seq)
    shown = _shown_terms(terms, selected, end_seq, since_seq)
    skipped = {term.number for term in terms if term not in shown}
    if quick:
        checked = PartialReplay(skipped)
        yield from _apply_chunks(source, end_seq, checked.history, checked.apply, event_digest)
        names = ", ".join(printable_text(term.name) for term in shown) or "none"
        scope = f"{len(shown)} of {format_count(len(terms), 'term')} ({names})"
        verified = f"hash chain verified; rules verified in {scope}; no state digest"
        return RebuiltState(checked.history, verified, since_seq, uncommitted, checked.filter)
    if selected.person is not None:  # a note covers a person's events in all terms
        skipped = set()
    replayed = VerifiedReplay(skipped)
    # An open LMDB environment must not cross a fork. Committed events never change, so both processes read the same.
    with closing(SubprocessIterator(source.data_dir, partial(_verify_chunks, source.data_dir, end_seq))) as verdicts:
        yield from _apply_chunks(
            source,
            end_seq,
            replayed.history,
            lambda batches: replayed.apply_verified(batches, next(verdicts)),
            event_digest,
        )
    digest = short_hash(state_digest(replayed.state).hex(), err=True)
    history = replayed.history
    if skipped and not any(selected.select_allocations(history)):  # other terms may explain an empty result
        with open_log_readonly(source.data_dir) as log:
            history = RequestHistory.of(read_batches_until(log, 1, end_seq))
    verified = f"hash chain and rules verified; state digest {digest}"
    return RebuiltState(history, verified, since_seq, uncommitted, replayed.filter)


def _shown_terms(
    terms: list[TermOutline], selected: AllocationFilter, end_seq: int, since_seq: int | None
) -> list[TermOutline]:
    """Return the terms whose requests a listing can mention."""
    if selected.term is not None:
        listed = [term for term in terms if term.name == selected.term]
    elif selected.include_ended and since_seq is None:
        listed = terms
    else:
        start_seq = end_seq if since_seq is None else since_seq
        listed = [term for term in terms if term.closed_seq is None or term.closed_seq > start_seq]
    # Terms with overlapping dates share their rooms.
    return [term for term in terms if term in listed or any(map(term.overlaps, listed))]


def _apply_chunks(
    source: LogSource,
    end_seq: int,
    history: RequestHistory,
    apply: Callable[[Sequence[Batch]], BrokenRule | None],
    event_digest: EventDigest | None,
) -> Iterator[int]:
    """Pass the log to `apply`, which updates `history`, and to `event_digest`. Yield the last event of each chunk."""
    with open_log_readonly(source.data_dir) as log, progress_reporter("replaying events") as report:
        for batches in group_into_chunks(read_batches_until(log, 1, end_seq)):
            if not history.terms:
                _require_rooms_log(source, batches)
            violation = apply(batches)
            if violation is None and event_digest is not None:
                violation = event_digest.apply(batches)
            if violation:
                location = f"the log in {source.data_dir} breaks a rule at seq {violation.seq}"
                raise OperationError(f"{location}: {violation.rule}: {violation.sentence}", INTEGRITY)
            report(history.seq, end_seq)
            yield history.seq


def _verify_chunks(data_dir: Path, end_seq: int) -> Iterator[Verdict]:
    """Yield the verdict on each chunk of the log, up to the first violation."""
    verifier = BatchVerifier()
    with open_log_readonly(data_dir) as log:
        for batches in group_into_chunks(read_batches_until(log, 1, end_seq)):
            verdict = verifier.verify(batches)
            yield verdict
            if verdict.violation is not None:
                return


def _require_rooms_log(source: LogSource, batches: Iterable[Batch]) -> None:
    if applications := {batch.entries[0].application for batch in batches} - {ROOMS, KERNEL}:
        problem = f"{source.data_dir} holds a log of the application {min(applications)!r}, not of rooms"
        raise OperationError(f"{problem}; verify it with aulario audit check", USAGE)
