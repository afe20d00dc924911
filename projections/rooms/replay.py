"""Rebuild the state and the request history from the first event, checking every event on the way (requirement A17)."""

from __future__ import annotations

from collections.abc import Sequence

from es.codec import Batch, decode_batch, is_canonical
from es.machine import EventNotApplicable, UnknownEvent
from es.replication.fold import Fold
from es.replication.log_invariants import BrokenRule, LogInvariantChecker
from projections.rooms.audit.checker import RoomsChecker
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine


class VerifiedReplay:
    """The server's state machine and the request history, fed only with events that pass the independent checkers."""

    def __init__(self) -> None:
        # the settings affect decisions only, and a replay makes none
        self.state = Fold([RoomsMachine(default_catalog())])
        self.history = RequestHistory()
        self._log_checker = LogInvariantChecker()
        self._rooms_checker = RoomsChecker()

    def apply(self, batches: Sequence[Batch]) -> BrokenRule | None:
        """Apply the next batches, or return the first rule that they break; the replay cannot continue after that.

        Each stage runs over all the batches before the next one starts, which is about a third faster than taking each
        batch through all stages. Raise UnknownEvent for an event written by a newer version.
        """
        first_violation = None
        stages = (
            _check_encoding,
            self._log_checker.broken_by,
            self._rooms_checker.broken_by,
            self.state.apply,
            self.history.apply,
        )
        for stage in stages:
            for index, batch in enumerate(batches):
                try:
                    violation = next(iter(stage(batch) or ()), None)
                except (AssertionError, AttributeError, LookupError, TypeError, ValueError) as error:
                    # Hashes can be recomputed, so a forged event may have a valid hash and any content.
                    violation = BrokenRule(self._failed_seq(batch), "state", f"the event cannot be applied ({error!r})")
                except EventNotApplicable as error:
                    violation = BrokenRule(self.state.seq, "state", f"the event cannot be applied ({error.args[0]})")
                except UnknownEvent as error:
                    raise UnknownEvent(f"{error.args[0]} (seq {self._failed_seq(batch)})") from None
                if violation is not None:
                    first_violation, batches = violation, batches[:index]
                    break
        return first_violation

    def _failed_seq(self, batch: Batch) -> int:
        """Return the sequence number of the event in `batch` at which the replay failed, or else of its first event."""
        positions = self.history.seq, self.state.seq, self._rooms_checker.seq
        return next((seq for seq in positions if batch.first_seq <= seq <= batch.last_seq), batch.first_seq)


def _check_encoding(batch: Batch) -> list[BrokenRule]:
    if is_canonical(batch) or is_canonical(decode_batch(batch.data)):  # the last batch of a replay may have been cut
        return []
    return [BrokenRule(batch.first_seq, "encoding", "the batch is not encoded canonically")]
