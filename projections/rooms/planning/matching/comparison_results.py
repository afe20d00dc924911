"""The result of comparing one row with its bookings. `list_comparison` exports these names."""

from collections.abc import Sequence
from datetime import date
from enum import StrEnum
from typing import NamedTuple

from projections.rooms.commands import Amendment
from projections.rooms.domain.effects import BookingState
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.raised_enrollments import ListedEnrollment
from projections.rooms.planning.matching.row_changes import ROOM, SEATS, FieldChange
from projections.rooms.planning.term_bookings import TermBooking


class Conflict(StrEnum):
    """Why a row is not applied, or only in part."""

    CORRECTED = "corrected"
    """A field was changed both in the row and by hand."""
    RELEASED = "released"
    """The row has new times, but its booking was released by hand."""
    HAND_BOOKING = "hand_booking"
    """The row overlaps a booking of the same section that was made by hand."""
    SHARED = "shared"
    """The row has new times for a cross-listed class, whose other sections the list does not mention."""
    MISREAD = "misread"
    """An earlier release imported the row under another name, or without its date."""
    SIMILAR_NAME = "similar_name"
    """The row has the faculty and times of a booking that the list lacks, and nearly its name."""
    AMBIGUOUS = "ambiguous"
    """Several bookings or rows of a section could belong together."""
    FORBIDDEN = "forbidden"
    """The booking belongs to a faculty for which the sender may not act."""
    OTHER_FACULTY = "other_faculty"
    """A faculty that has no rows in this list has imported the same section, and may still list it."""
    ROOM_UNAVAILABLE = "room_unavailable"
    """The row names a new room that is taken or does not suit it."""
    TERM_OVER = "term_over"
    """The row would change meetings of a term that has ended, or give a section's booking only past meetings."""
    ACCOUNTS_UNKNOWN = "accounts_unknown"
    """The row names another instructor but no account, so the former instructor's account would keep the class."""
    FAILED_CHECK = "failed_check"
    """The section's rows would lose a meeting or an edit by hand; see `import_check`."""
    RETURNING = "returning"
    """A section returns to its list as a member of an existing class, and would lose its edits by hand."""
    UNFINISHED = "unfinished"
    """An interrupted import did not finish the row's new booking, which someone has edited since."""

    @property
    def can_be_overruled(self) -> bool:
        """Whether the user can let the list win."""
        return self not in (
            Conflict.AMBIGUOUS,
            Conflict.FORBIDDEN,
            Conflict.ROOM_UNAVAILABLE,
            Conflict.TERM_OVER,
            Conflict.ACCOUNTS_UNKNOWN,
        )


class InheritedEdits(NamedTuple):
    """What a row's new booking takes over once it exists; see `inherited_edits`.

    - `chosen_rooms`: the rooms that its predecessors' meetings keep
    - `enrollment`: the list's new number, if only the meetings that were not raised above it are to get it
    - `conflicts`: the edited values that stay although the list has changed them too
    - `other_fields`: those of their fields that are neither the enrollment nor the room
    - `released`: its predecessors as they were, if an earlier import has released them
    """

    row: ListRow
    chosen_rooms: frozenset[str] = frozenset()
    enrollment: ListedEnrollment | None = None
    conflicts: tuple[FieldChange, ...] = ()
    other_fields: tuple[str, ...] = ()
    released: tuple[BookingState, ...] = ()

    @property
    def conflicting_fields(self) -> list[str]:
        return [*(change.field for change in self.conflicts if change.field in (SEATS, ROOM)), *self.other_fields]


class RowComparison(NamedTuple):
    """What to do for a row. Without a `booking` or a `conflict`, `request` is sent as a new request.

    - `booking`: the existing request that serves the row, after the `amendment` if there is one
    - `former`: the bookings that the row changes, replaces or conflicts with
    - `changes`: how the row differs from them
    - `corrections`: for an unchanged row, the values that were changed by hand and stay
    - `postponed`: for an unchanged row, the fields that an earlier release left out of its booking
    - `retries`: the request without rooms that `request` repeats. It is worth sending only if it now gets a room
    - `same_as`: the index of the row that changes the cross-listed class of both
    - `hand_bookings`: for a new row, its section's bookings by hand that no row stands for
    - `other_lists`: for a new row, its section's bookings at overlapping times that other lists made
    - `room_amendment`: if the booking is to move to the row's room, the amendment that records this
    - `first_day`: for a row whose section was released before, the day from which it is booked again
    - `inherited`: for a new request, the edits by hand that it takes over
    - `former_room`: for a returning row without edits in a list that keeps its rooms, the room that it had
    """

    request: ImportedRequest
    booking: TermBooking | None = None
    amendment: Amendment | None = None
    former: Sequence[TermBooking] = ()
    changes: Sequence[FieldChange] = ()
    conflict: Conflict | None = None
    corrections: Sequence[FieldChange] = ()
    postponed: Sequence[str] = ()
    retries: TermBooking | None = None
    same_as: int | None = None
    hand_bookings: Sequence[TermBooking] = ()
    other_lists: Sequence[TermBooking] = ()
    room_amendment: Amendment | None = None
    first_day: date | None = None
    inherited: InheritedEdits | None = None
    former_room: str = ""
