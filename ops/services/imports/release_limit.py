"""The limit on the share of a list's bookings that an import may release, in case its export was cut off."""

import re
from decimal import Decimal
from math import ceil
from typing import Final, NamedTuple

from ops.text.reasons import ROW_MISSING
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import Released
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.preview_results import ListPreview, PreviewRow
from projections.rooms.planning.row_dates import is_over

DEFAULT_RELEASE_LIMIT: Final = Decimal(5)
"""In real nightly exports, no complete one lacked more than 4%, and most incomplete ones lacked more than 5%."""

ALWAYS_ALLOWED_MAX: Final = 4
"""A small list can lose a large share of its sections on an ordinary night."""

_PERCENTAGE: Final = re.compile(r"(?P<number>[0-9]{1,9}(?:[.,][0-9]{1,9})?)\s*(?P<sign>%?)")


class ReleaseCount(NamedTuple):
    """The number of bookings that an import releases, and the `total` of those and the bookings that its rows keep."""

    released: int
    total: int

    @property
    def percent(self) -> int:
        """The lowest whole limit that allows the releases."""
        return ceil(100 * self.released / self.total)

    def exceeds(self, limit_percent: Decimal) -> bool:
        return self.released > ALWAYS_ALLOWED_MAX and 100 * self.released > limit_percent * self.total


def parse_release_limit(text: str) -> Decimal:
    """Return the percentage in a text such as `25%` or `12,5 %`. Raises ValueError.

    The sign is optional, because it needs escaping in a URL, a crontab and a systemd unit.
    """
    match = _PERCENTAGE.fullmatch(text.strip())
    if match is None:
        raise ValueError(f"{text[:40]!r} is not a percentage; give one from 0% to 100%, such as 25%")
    percent = Decimal(match["number"].replace(",", "."))
    if percent > 100:
        raise ValueError(f"{percent}% is more than the whole list; give a percentage up to 100%, such as 25%")
    if 0 < percent < 1 and not match["sign"]:
        raise ValueError(f"{percent:f} is ambiguous; write {(100 * percent).normalize():f}% or {percent:f}%")
    return percent


def count_releases(preview: ListPreview) -> ReleaseCount:
    """Count the missing bookings and cross-listed sections that an import releases, and the bookings that stay.

    Classes that are over, denials and new rows count on neither side. New rows would hide a list whose sections all
    got other names.
    """
    removed_classes = [member.booking for member in preview.missing_members if member.is_removed]
    released = sum(not each.is_denied for each in (*preview.withdrawn_bookings, *removed_classes))
    kept = [row.wish.requirements for row in preview.rows if _keeps_booking(row)]
    unclear = {(booking.faculty_id, booking.transaction_id): booking for _, booking in preview.unclear}
    kept += [booking.fit for booking in unclear.values() if booking.rooms]
    return ReleaseCount(released, released + sum(not _is_over(requirements, preview) for requirements in kept))


def count_logged_releases(history: RequestHistory, import_id: str) -> int:
    """Return the number of bookings that an import has already released as missing."""
    count = 0
    for seq, attribution in history.attributed_events():
        if attribution.import_id == import_id and history.event_type(seq) == Released.__name__:
            count += sum(step.reason == ROW_MISSING for step in history.steps_at(seq))
    return count


def _keeps_booking(row: PreviewRow) -> bool:
    return any(allocation.rooms for allocation in row.former) or (row.is_known and row.has_room)


def _is_over(requirements: Requirements, preview: ListPreview) -> bool:
    if preview.calendar is None or preview.first_day is None:
        return False
    return is_over(requirements, preview.calendar, preview.first_day)
