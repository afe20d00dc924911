"""The events that last changed the bookings of one term, from format level 3, and its closures, from level 7."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple, TypeAlias

from es.codec import Plain
from projections.rooms.domain.attribution import Attribution
from projections.rooms.events import Corrected

_Key: TypeAlias = tuple[int, str | bytes]


class _LastChange(NamedTuple):
    """A booking's last change. If it was part of a `job`, `earlier_seq` is the last change that was not."""

    seq: int
    job: str
    earlier_seq: int


_UNCHANGED: Final = _LastChange(0, "", 0)


@dataclass(slots=True)
class LastChanges:
    """The last correction or reinstatement of each booking, and `dates_seq`, the event that last set the term's dates.

    A booking that was never changed has no entry, so requests for rooms cost nothing here.
    """

    dates_seq: int = 0
    _by_booking: dict[_Key, _LastChange] = field(default_factory=dict)
    closure_seqs: dict[int, int] = field(default_factory=dict)
    """The event that last changed a closure of each single room, by position."""

    def __bool__(self) -> bool:
        return bool(self.dates_seq or self._by_booking or self.closure_seqs)

    def record(self, key: _Key, seq: int, attribution: Attribution | None) -> None:
        job = _job_of(attribution)
        earlier_seq = self.last_seq(key, attribution) if job else 0
        self._by_booking[key] = _LastChange(seq, job, earlier_seq)

    def record_closures(self, correction: Corrected, changed_rooms: Iterable[int], seq: int) -> None:
        # Only an event with links adds rooms, because older logs must keep their digests.
        has_links = correction.vacates or correction.lifts or correction.restores
        linked_rooms = [room for _, rooms, _, _ in (*correction.lifts, *correction.restores) for room in rooms]
        for room in (*changed_rooms, *linked_rooms):
            if has_links or room in self.closure_seqs:
                self.closure_seqs[room] = seq

    def last_seq(self, key: _Key, attribution: Attribution | None) -> int:
        """Return a booking's last change, or 0, ignoring those by the import or undo that `attribution` names.

        Such a job plans all its steps at one position, and several of them may change the same booking.
        """
        change = self._by_booking.get(key, _UNCHANGED)
        is_own = change.job and change.job == _job_of(attribution)
        return change.earlier_seq if is_own else change.seq

    def to_plain(self) -> Plain:
        changes = tuple((key, *change) for key, change in self._by_booking.items())
        return self.dates_seq, changes, *sorted(self.closure_seqs.items())

    @classmethod
    def from_plain(cls, plain: Any) -> LastChanges:
        dates_seq, changes, *closure_seqs = plain
        return cls(dates_seq, {key: _LastChange(*fields) for key, *fields in changes}, dict(closure_seqs))


def _job_of(attribution: Attribution | None) -> str:
    if attribution is not None and attribution.undone_import_id:
        return f"undo {attribution.undone_import_id}"
    if attribution is not None and attribution.import_id:
        return f"import {attribution.import_id}"
    return ""
