"""What an import depends on besides its rows: the user's choices, and facts that the servers' state lacks."""

from collections.abc import Collection
from typing import NamedTuple

from projections.rooms.domain.questions import Question
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.term_bookings import ImportHistory


class ImportOptions(NamedTuple):
    """The user's choices for an import.

    again: Retry requests that got no rooms, under new transaction ids.
    replaces: None applies changed rows, except where they conflict with a change made by hand. True lets the list win
        those conflicts. False leaves all bookings alone, and adds changed rows as further requests.
    in_order: Decide the rows one by one in file order, without a plan.
    ignore_order: Let the plan leave out a section that file order would serve, if more sections then fit.
    move: Let the plan move existing allocations to other rooms.
    by_faculty: Amend each faculty's requests in separate corrections, for a user without an operator's key.
    since: The day from which the import applies in a running term, as in `Requirements`. It must not follow the
        term's last day.
    list_name: Keeps this list apart from others that have the same section names.
    adopts: Let a row take over an overlapping booking of its section that was made by hand.
    overruled: The indexes of the rows that win their conflicts, and may take over such a booking.
    releases_missing: Release the bookings whose rows have left the list.
    is_past_locked: Set by the preview if the term's rules make every row begin today.
    over_capacity: The indexes of the rows that keep the rooms that they name although those have too few seats.
    spread: Give each new row for one date as many classrooms as its size needs.
    answers: The answers that were given in a preview, each with its booking's faculty id and transaction id.
    """

    again: bool = False
    replaces: bool | None = False
    in_order: bool = False
    ignore_order: bool = False
    move: bool = False
    by_faculty: bool = False
    since: str = ""
    list_name: str = ""
    adopts: bool = False
    overruled: frozenset[int] = frozenset()
    releases_missing: bool = False
    is_past_locked: bool = False
    over_capacity: frozenset[int] = frozenset()
    spread: bool = False
    answers: tuple[tuple[tuple[int, str], Question], ...] = ()

    @property
    def changes_bookings(self) -> bool:
        """Whether changed rows amend or replace their bookings, instead of becoming further requests."""
        return self.replaces is not False


class RoomlessSection(NamedTuple):
    """The section of a row that needs no room, such as a cancelled or online one."""

    faculty_id: int | None
    name: str
    crn: str = ""


class ListContext(NamedTuple):
    """What the sender knows about a list and its term.

    unclear: The faculty id, or None, and the `name_key` of each row that could not be read. Their sections are not
        missing.
    faculty_ids: The faculties whose bookings the sender may change; None for all.
    is_operator: False if the requests go through faculty processes, so that a term's rules apply to them.
    keeps_rooms: Whether the list's rooms are kept, even if no row names one.
    ignored_rooms: The faculty id and name of the sections to which `keeps_rooms` does not apply.
    releasable: When an import is planned again, the transaction ids of the bookings that its first preview showed as
        missing, or as having a missing member. No other is released.
    exported: If the list is an export of this term, the keys of the bookings that stay as they are. A request with
        such a key is unchanged.
    roomless_sections: The list covers these sections, but not the rest of their faculties, even if they are `unclear`.
    books_around_dates: Whether the sender sends `PreviewRow.elsewhere` and `Amendment.unplaced`, so that rows may get
        nearly free rooms.
    unrelated_classes: The names of the requests whose sections have different instructors, and are combined only
        because they already share a booking. Each gets a question.
    """

    history: ImportHistory = ImportHistory()
    unclear: Collection[tuple[int | None, str]] = frozenset()
    faculty_ids: Collection[int] | None = None
    is_operator: bool = True
    keeps_rooms: bool = False
    releasable: Collection[str] | None = None
    exported: Collection[tuple[int, str]] | None = None
    roomless_sections: Collection[RoomlessSection] = frozenset()
    books_around_dates: bool = False
    unrelated_classes: Collection[tuple[str, ...]] = frozenset()
    ignored_rooms: Collection[tuple[int, str]] = frozenset()

    def keeps_rooms_of(self, request: ImportedRequest) -> bool:
        return request.keeps_room or (self.keeps_rooms and request.section not in self.ignored_rooms)
