"""Rebuild the state and the request history from the first event, checking every event on the way (requirement A17)."""

from collections.abc import Callable, Collection, Iterable, Sequence
from hashlib import sha256
from typing import NamedTuple

import msgpack

from es.codec import Batch, decode_batch, is_canonical
from es.machine import EventNotApplicable, UnknownEvent
from es.replication.fold import Fold
from es.replication.log_invariants import BrokenRule, LogInvariantChecker
from projections.rooms.audit.checker import RoomsChecker
from projections.rooms.audit.term_filter import TermFilter
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.personal_data import body_without_personal_fields


class Verdict(NamedTuple):
    """How many batches of a sequence are valid, and the rule that the next one breaks, if any."""

    valid_batches: int
    violation: BrokenRule | None = None


class BatchVerifier:
    """The checks of a replay. They share no state with the state machine, and so can run in another process."""

    def __init__(self) -> None:
        self._log_checker = LogInvariantChecker()
        self._rooms_checker = RoomsChecker()

    def verify(self, batches: Sequence[Batch]) -> Verdict:
        """Check the next batches. Raise UnknownEvent for an event written by a newer version."""
        stages = _check_encoding, self._log_checker.check_batch, self._rooms_checker.check_batch
        return _run_stages(stages, batches, Verdict(len(batches)), lambda: [self._rooms_checker.seq])


class VerifiedReplay:
    """The server's state machine and the request history, fed only with events that pass the independent checkers.

    The history lacks the requests of the terms with the `skipped` numbers, which are checked and applied all the same.
    """

    def __init__(self, skipped: Collection[int] = ()) -> None:
        # the settings affect decisions only, and a replay makes none
        self.state = Fold([RoomsMachine(default_catalog())])
        self.history = RequestHistory()
        self.filter = TermFilter(skipped)
        self._verifier = BatchVerifier()

    def apply(self, batches: Sequence[Batch]) -> BrokenRule | None:
        """Apply the next batches, or return the first rule that they break; the replay cannot continue after that.

        Raise UnknownEvent for an event written by a newer version.
        """
        return self.apply_verified(batches, self._verifier.verify(batches))

    def apply_verified(self, batches: Sequence[Batch], verdict: Verdict) -> BrokenRule | None:
        """Like `apply`, for a caller that passes all batches through its own `BatchVerifier`."""
        stages = self.state.apply, lambda batch: self.history.apply(self.filter.apply(batch))
        return _run_stages(stages, batches, verdict, lambda: [self.history.seq, self.state.seq]).violation


class PartialReplay:
    """The request history without the requests of the terms with the `skipped` numbers, which are not checked either.

    It has no state machine, because the state and its digest depend on every term.
    """

    def __init__(self, skipped: Collection[int]) -> None:
        self.history = RequestHistory()
        self.filter = TermFilter(skipped)
        self._log_checker = LogInvariantChecker()
        self._rooms_checker = RoomsChecker()

    @property
    def has_skipped_changes(self) -> bool:
        """Whether a request of a skipped term was moved or amended."""
        return self.filter.has_skipped_changes

    def apply(self, batches: Sequence[Batch]) -> BrokenRule | None:
        """Apply the next batches, or return the first rule that they break. Raise UnknownEvent."""
        filtered = [self.filter.apply(batch) for batch in batches]
        stages = self._log_checker.check_batch, self._rooms_checker.check_batch, self.history.apply
        verdict = _run_stages(
            stages, filtered, Verdict(len(filtered)), lambda: [self.history.seq, self._rooms_checker.seq]
        )
        return verdict.violation


class EventDigest:
    """A hash of all events, which no erasure changes. docs/reference/storage.md specifies its input.

    It reads the stored fields without upcasting them, so that later releases compute the same value.
    """

    def __init__(self) -> None:
        self._hash = sha256()
        self._seq = 0

    def apply(self, batches: Sequence[Batch]) -> BrokenRule | None:
        """Add the next batches, or return the first malformed event, which a partial replay may have skipped."""
        return _run_stages([self._add_batch], batches, Verdict(len(batches)), lambda: [self._seq]).violation

    def hexdigest(self) -> str:
        return self._hash.hexdigest()

    def _add_batch(self, batch: Batch) -> None:
        pack = msgpack.Packer().pack
        for entry in batch.entries:
            self._seq = batch.first_seq + entry.offset
            header = self._seq, batch.ts_us, entry.application, entry.type, entry.version, entry.actor, entry.request_id
            self._hash.update(pack((*header, body_without_personal_fields(entry))))


def _run_stages(
    stages: Iterable[Callable[[Batch], Iterable[BrokenRule] | None]],
    batches: Sequence[Batch],
    verdict: Verdict,
    positions: Callable[[], Iterable[int]],
) -> Verdict:
    """Pass the batches that are valid according to `verdict` through the stages, and return the new verdict.

    Each stage runs over all the batches before the next one starts, which is about a third faster than taking each
    batch through all stages. `positions` returns the events that the stages have reached, to locate an exception.
    """

    def failed_seq(batch: Batch) -> int:
        return next((seq for seq in positions() if batch.first_seq <= seq <= batch.last_seq), batch.first_seq)

    for stage in stages:
        for index, batch in enumerate(batches[: verdict.valid_batches]):
            try:
                violation = next(iter(stage(batch) or ()), None)
            except (AssertionError, AttributeError, LookupError, TypeError, ValueError) as error:
                # Hashes can be recomputed, so a forged event may have a valid hash and any content.
                violation = BrokenRule(failed_seq(batch), "state", f"the event cannot be applied ({error!r})")
            except EventNotApplicable as error:
                violation = BrokenRule(failed_seq(batch), "state", f"the event cannot be applied ({error.args[0]})")
            except UnknownEvent as error:
                raise UnknownEvent(f"{error.args[0]} (seq {failed_seq(batch)})") from None
            if violation is not None:
                verdict = Verdict(index, violation)
                break
    return verdict


def _check_encoding(batch: Batch) -> list[BrokenRule]:
    if is_canonical(batch) or is_canonical(decode_batch(batch.data)):  # the last batch of a replay may have been cut
        return []
    return [BrokenRule(batch.first_seq, "encoding", "the batch is not encoded canonically")]
