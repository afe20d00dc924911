"""The events that last changed the bookings of one term, from format level 3."""

from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple, TypeAlias

from es.codec import Plain
from projections.rooms.domain.attribution import Attribution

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

    def __bool__(self) -> bool:
        return bool(self.dates_seq or self._by_booking)

    def record(self, key: _Key, seq: int, attribution: Attribution | None) -> None:
        job = _job_of(attribution)
        earlier_seq = self.last_seq(key, attribution) if job else 0
        self._by_booking[key] = _LastChange(seq, job, earlier_seq)

    def last_seq(self, key: _Key, attribution: Attribution | None) -> int:
        """Return a booking's last change, or 0, ignoring those by the import or undo that `attribution` names.

        Such a job plans all its steps at one position, and several of them may change the same booking.
        """
        change = self._by_booking.get(key, _UNCHANGED)
        is_own = change.job and change.job == _job_of(attribution)
        return change.earlier_seq if is_own else change.seq

    def to_plain(self) -> Plain:
        return self.dates_seq, tuple((key, *change) for key, change in self._by_booking.items())

    @classmethod
    def from_plain(cls, plain: Any) -> LastChanges:
        dates_seq, changes = plain
        return cls(dates_seq, {key: _LastChange(*fields) for key, *fields in changes})


def _job_of(attribution: Attribution | None) -> str:
    if attribution is not None and attribution.undone_import_id:
        return f"undo {attribution.undone_import_id}"
    if attribution is not None and attribution.import_id:
        return f"import {attribution.import_id}"
    return ""
