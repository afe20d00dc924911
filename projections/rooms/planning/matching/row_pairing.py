"""Find the booking that each row of a list stands for. What cannot be paired with certainty is left alone."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import replace
from itertools import chain, product
from operator import attrgetter
from typing import Final, TypeAlias

from projections.rooms.domain.meeting_times import hours_overlap, meetings
from projections.rooms.domain.name_matching import course_key, name_key
from projections.rooms.domain.origin import MEANS_WEEKS
from projections.rooms.planning.matching.changed_meanings import (
    find_groups,
    find_reinterpreted_groups,
    have_same_hours,
    may_share_meetings,
    source_key,
)
from projections.rooms.planning.matching.list_row import ListRow as ListRow
from projections.rooms.planning.matching.list_row import is_same_activity
from projections.rooms.planning.matching.list_row import room_kind as room_kind
from projections.rooms.planning.matching.list_row import section_key as section_key
from projections.rooms.planning.matching.regrouping import Regrouping, Section, sections_of
from projections.rooms.planning.matching.row_identity import Listed, RowIds, has_become_exam_or_course, is_renamed
from projections.rooms.planning.matching.unstated_fields import keeps_dates, kept_values, states_field
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.planning.term_bookings import TermBooking

_CANDIDATES_MAX: Final = 50
"""A key that more bookings share, such as an id column with one value, identifies none of them."""


_Test: TypeAlias = Callable[[ListRow, TermBooking], bool]
_Item: TypeAlias = ListRow | TermBooking


class RowPairing:
    """Pair rows with the bookings of their list, starting with the most certain pairs.

    `is_unchanged` tests whether a row equals a booking's last import, `has_values` whether it equals the booking as it
    is now, and `may_change` whether a row with other times may still mean the booking. `is_complete` and
    `absent_members` are as in `Regrouping`.
    """

    def __init__(
        self,
        rows: Sequence[ListRow],
        bookings: Sequence[TermBooking],
        list_name: str,
        is_unchanged: _Test,
        has_values: _Test,
        may_change: _Test,
        is_complete: Callable[[Section], bool] = lambda _section: False,
    ) -> None:
        self._all_rows = rows
        self._is_complete = is_complete
        self.absent_members: dict[TermBooking, list[Section]] = {}
        self._rows = rows
        self._bookings = bookings
        self._list_name = list_name
        self._is_unchanged = is_unchanged
        self._booking_matches_row = has_values
        self._may_change = may_change
        self.faculty_ids = {faculty_id for row in rows for faculty_id, _ in sections_of(row)}
        self.paired: set[TermBooking] = set()
        """The bookings that have been matched to a row."""

    def run(self) -> None:
        own = [booking for booking in self._bookings if self.is_from_this_list(booking)]
        active = [booking for booking in own if booking.is_active]
        # The latest request explains why a row has no room.
        ended = [booking for booking in reversed(own) if not booking.is_active]
        others = [booking for booking in self._bookings if booking.is_active and not self.is_from_this_list(booking)]
        self._pair_unchanged_by_crn(active, ended)
        self._pair_by_equal_key(active, _request_key, self._is_unchanged)
        self._pair_by_equal_key(active, _weekly_key, self._is_unchanged)
        # `Regrouping` tells parallel classes apart by their rooms and instructors.
        unpaired = self._unpaired_bookings(active)
        counts = Counter(map(_weekly_key, self._rows)) | Counter(map(_weekly_key, self._unpaired_bookings(own)))
        single = [booking for booking in unpaired if counts[_weekly_key(booking)] == 1]
        self._pair_by_crn([*single, *others], _section_and_hours_key, self._booking_matches_row)
        self._pair_by_equal_key([*single, *others], _section_and_hours_key, self._booking_matches_row)
        self._pair_by_crn(ended, _weekly_key, self._is_unchanged)
        self._pair_by_equal_key([booking for booking in ended if booking.has_origin], _weekly_key, self._is_unchanged)
        ids = RowIds(self._all_rows, active) if self._unpaired_rows() else RowIds((), ())
        for bookings in (active, ended):
            if bookings is ended:
                self._pair_by_equal_key(ended, _weekly_key, self._is_unchanged)
            self._pair_under_former_names(bookings)
            for test in (have_same_hours, may_share_meetings):
                unpaired = self._unpaired_bookings(bookings)
                for rows, group in find_reinterpreted_groups(self._rows, unpaired, test):
                    self._pair_reinterpreted(rows, group)
            open_rows = self._unpaired_rows()
            # A denied request can pass its meetings to the same row as a booking.
            denied = [booking for booking in ended if booking.has_origin] if bookings is active else []
            unpaired = self._unpaired_bookings([*bookings, *denied])
            self._pair_by_id(bookings, ids, includes_row_numbers=False)
            if unpaired:
                self._regroup(open_rows, unpaired, ids)
            self._pair_unambiguous_matches(bookings, _weekly_key, _has_become_exam_or_course)
        self._pair_reinterpreted_at_other_hours(active)
        self._pair_despite_unstated_fields(active)
        for bookings in (active, ended):
            self._pair_by_id(bookings, ids, includes_row_numbers=True)
            self._pair_by_other_names(bookings, ids)
            self._pair_across_faculties(bookings, ids)
        self._pair_misread_names(own)
        self._mark_reused_ids(active, ids)
        # A request without rooms has nothing to lose. Left over, it would claim the row if its old name returned.
        listed = [booking for booking in ended if booking.request.faculty_id in self.faculty_ids]
        self._pair_unambiguous_matches(listed, ids.stable_id, _may_be_same_activity)

    def _pair_unchanged_by_crn(self, active: Sequence[TermBooking], ended: Sequence[TermBooking]) -> None:
        """Tell equal rows apart by their CRNs. Their transaction ids depend on their order, so this comes first."""
        self._pair_by_crn(active, _request_key, self._is_unchanged)
        self._pair_by_crn(active, _weekly_key, self._is_unchanged)
        unpaired = self._unpaired_bookings(active)
        booked_ids = set(map(_row_id_key, unpaired))
        listed_ids = set(map(_row_id_key, self._rows))
        vacated = {_weekly_key(booking) for booking in unpaired if _row_id_key(booking) not in listed_ids}
        contested = set(map(_weekly_key, unpaired))
        # A row without a room must not take that of an equal section, unless it was denied and that section has left.
        roomless = []
        for booking in ended:
            key = _weekly_key(booking)
            may_take_room = key in vacated and not booking.is_released
            if key in contested and not may_take_room and _row_id_key(booking) not in booked_ids:
                roomless.append(booking)
        self._pair_by_crn(roomless, _weekly_key, self._is_unchanged)

    def _regroup(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking], ids: RowIds) -> None:
        regrouping = Regrouping(self._all_rows, ids, self._may_change, self._is_complete)
        regrouping.run(rows, bookings)
        self.absent_members |= regrouping.absent_members
        for row in rows:
            self.paired.update(filter(None, (row.booking, *row.former, *row.candidates)))

    def _pair_under_former_names(self, bookings: Sequence[TermBooking]) -> None:
        """Pair rows with the bookings that were made from them while their columns had other roles."""
        if not any(row.request.former_keys for row in self._rows):
            return
        for test in (_have_same_demand, have_same_hours, may_share_meetings, _have_same_room_counts):
            unpaired = self._unpaired_bookings(bookings)
            for rows, group in find_groups(self._rows, unpaired, _former_name_keys, test):
                if all(len(item.names) == 1 for item in chain[Listed](rows, group)):
                    if len(rows) == len(group) or test in (_have_same_demand, have_same_hours):
                        for row, booking in zip(rows, group, strict=False):
                            self._pair_reinterpreted([row], [booking])
                    else:
                        self._pair_reinterpreted(rows, group)
                elif test is not _have_same_demand:
                    self._pair_renamed_classes(rows, group)

    def _pair_renamed_classes(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
        """Replace cross-listed classes, because an amendment can rename only their first section."""
        names = {name_key(name) for row in rows for _, name in row.request.former_keys}
        for booking in bookings:
            if not booking.is_active:
                for row in rows:
                    self._pair(row, booking)
            elif names.issuperset(map(name_key, booking.names)):
                self._replace(rows, booking)
            else:  # releasing it would cost a section that the list does not mention its room
                self.paired.add(booking)
                for row in rows:
                    row.candidates = [*row.candidates, booking]

    def _pair_reinterpreted(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
        """Pair rows with the bookings that were made from them under other meanings."""
        booking = bookings[0]
        if len(bookings) == 1 and all(len(row.names) == len(booking.names) for row in rows):
            # If a section is split, one part keeps the room. Hours that were changed by hand cannot be divided.
            heirs = [row for row in rows if len(rows) == 1 or room_kind(row) == room_kind(booking)]
            if heirs and (len(rows) == 1 or booking.outcome.fit.hours == booking.origin.times.hours):
                if self._may_change(heirs[0], booking):
                    self._pair(heirs[0], booking)
                return
        active = [booking for booking in bookings if booking.is_active]
        kept = {item for booking in active for item in kept_values(rows[0], booking).items()}
        if len(kept) > len(dict(kept)):
            # One request cannot keep, say, both a lecture's classroom and a lab.
            self.paired.update(active)
            for row in rows:
                row.candidates = active
            return
        names = {name for row in rows for name in row.names}
        for booking in bookings:
            # A cross-listed class keeps its room while the list omits one of its sections.
            if booking.is_active and (len(booking.names) == 1 or names.issuperset(booking.names)):
                self._replace(rows, booking)

    def _pair_reinterpreted_at_other_hours(self, bookings: Sequence[TermBooking]) -> None:
        """Pair the rows whose hours and meanings have both changed."""
        # A separate file of labs must not take over the lectures, so the list needs other rows like the booking's.
        listed_meanings = {booking.origin.meanings for booking in self.paired}
        unpaired = [each for each in self._unpaired_bookings(bookings) if each.origin.meanings in listed_meanings]
        for rows, group in find_reinterpreted_groups(self._rows, unpaired, lambda _row, _booking: True):
            self._pair_reinterpreted(rows, group)

    def _pair_despite_unstated_fields(self, bookings: Sequence[TermBooking]) -> None:
        """Pair a section's only open row with its only booking, whose lab or few weeks the list does not state."""
        if not self.paired:  # a first file of lectures must not take over the labs
            return
        for rows, group in self._group_by_key(bookings, lambda item: (item.request.faculty_id, item.names)):
            row, booking = rows[0], group[0]
            is_same_kind = room_kind(row) == room_kind(booking) or not states_field(row, booking, "rooms")
            # At other hours, a short booking beside classes may be the exam of a new class.
            is_short_class = keeps_dates(row, booking) and (
                MEANS_WEEKS in booking.origin.meanings or have_same_hours(row, booking)
            )
            is_match = is_same_kind and (is_short_class or is_same_activity(row, booking))
            if len(rows) == len(group) == 1 and is_match and self._may_change(row, booking):
                self._pair(row, booking)

    def pair_misread_exams(self) -> None:
        """Pair the exams whose dates an earlier release dropped with the weekly bookings that it made of them."""

        def key(item: _Item) -> Hashable:
            is_candidate = is_short_event(item.origin.times) == isinstance(item, ListRow)
            return (_weekly_key(item), item.origin.seats) if is_candidate else None

        older_imports = (
            booking for booking in self._bookings if self.is_from_this_list(booking) and not booking.has_origin
        )
        self._pair_by_unique_key([booking for booking in older_imports if booking.is_active], key)

    def find_returning_rows(self, withdrawn: Iterable[TermBooking]) -> dict[int, list[TermBooking]]:
        """Return, by the index of an unpaired row, the request that was withdrawn when the row last left the list."""
        own = sorted(filter(self.is_from_this_list, withdrawn), key=lambda booking: booking.outcome.seq)
        latest = list({(section_key(each), each.origin.times): each for each in own if each.outcome.fit.hours}.values())
        rows = [replace(row) for row in self._unpaired_rows()]
        tests = self._is_unchanged, self._booking_matches_row, self._may_change
        pairing = RowPairing(rows, latest, self._list_name, *tests)
        pairing.paired.update(self.paired)
        pairing.run()
        pairing._pair_despite_unstated_fields(latest)
        return {row.index: [row.booking] if row.booking else [*row.former] for row in rows}

    def is_from_this_list(self, booking: TermBooking) -> bool:
        """Return whether this list made a booking, and may therefore change it."""
        return booking.is_imported and booking.origin.list_name == self._list_name

    def _unpaired_rows(self) -> list[ListRow]:
        self._rows = [row for row in self._rows if row.is_unpaired]
        return self._rows

    def _unpaired_bookings(self, bookings: Iterable[TermBooking]) -> list[TermBooking]:
        return [booking for booking in bookings if booking not in self.paired] if self._unpaired_rows() else []

    def _pair(self, row: ListRow, booking: TermBooking) -> None:
        row.booking = booking
        self.paired.add(booking)

    def _pair_by_equal_key(
        self, bookings: Iterable[TermBooking], key: Callable[[_Item], Hashable], test: _Test
    ) -> None:
        groups = defaultdict[Hashable, list[TermBooking]](list)
        for booking in self._unpaired_bookings(bookings):
            groups[key(booking)].append(booking)
        for row in self._rows if groups else ():
            candidates = groups.get(key(row), [])
            for position, booking in enumerate(candidates):
                if booking.names == row.names and test(row, booking):
                    self._pair(row, candidates.pop(position))
                    break

    def _pair_by_crn(self, bookings: Iterable[TermBooking], key: Callable[[_Item], Hashable], test: _Test) -> None:
        """Like `_pair_by_equal_key`, for the rows that also have a booking's CRN."""
        if any(row.request.has_crn for row in self._rows):
            self._pair_by_equal_key(
                bookings,
                lambda item: (key(item), item.origin.row_id),
                lambda row, booking: row.request.has_crn and test(row, booking),
            )

    def _group_by_key(
        self, bookings: Iterable[TermBooking], key: Callable[[_Item], Hashable]
    ) -> Iterable[tuple[list[ListRow], list[TermBooking]]]:
        """Return the open rows and unpaired bookings that share a key, unless it is None."""
        groups = defaultdict[Hashable, tuple[list[ListRow], list[TermBooking]]](lambda: ([], []))
        for booking in self._unpaired_bookings(bookings):
            groups[key(booking)][1].append(booking)
        groups.pop(None, None)
        for row in self._rows if groups else ():
            if group := groups.get(key(row)):
                group[0].append(row)
        return [group for group in groups.values() if group[0]]

    def _pair_by_unique_key(self, bookings: Iterable[TermBooking], key: Callable[[_Item], Hashable]) -> None:
        for rows, candidates in self._group_by_key(bookings, key):
            (row, *other_rows), (booking, *other_bookings) = rows, candidates
            # A section does not meet in a classroom and in a lab at once, so there the kind of room has changed.
            has_same_times = row.origin.times == booking.origin.times
            is_same_kind = (
                has_same_times or room_kind(row) == room_kind(booking) or not row.request.has_stated_field("rooms")
            )
            if not other_rows and not other_bookings and is_same_kind and self._may_change(row, booking):
                self._pair(row, booking)

    def _pair_unambiguous_matches(
        self, bookings: Iterable[TermBooking], key: Callable[[_Item], Hashable], test: _Test
    ) -> None:
        """Pair a row with a booking that has its key if they pass the test, and neither passes it with another."""
        for rows, candidates in self._group_by_key(bookings, key):
            pairs = [
                (row, booking)
                for row, booking in product(rows, candidates if len(candidates) <= _CANDIDATES_MAX else ())
                if row.names[1:] == booking.names[1:]
                and (room_kind(row) == room_kind(booking) or row.origin.times.hours == booking.origin.times.hours)
                and test(row, booking)
                and self._may_change(row, booking)
            ]
            counts = Counter[_Item](item for pair in pairs for item in pair)
            for row, booking in pairs:
                if counts[row] == counts[booking] == 1:
                    self._pair(row, booking)

    def _pair_by_id(self, bookings: Sequence[TermBooking], ids: RowIds, *, includes_row_numbers: bool) -> None:
        """Pair rows that have a booking's id, but another name or a very different length."""

        def is_match(row: ListRow, booking: TermBooking) -> bool:
            if not _may_be_same_activity(row, booking):
                return False
            if row.names == booking.names:
                return not is_same_activity(row, booking)
            is_stable = ids.is_stable(row.origin.row_id)
            return (is_stable or includes_row_numbers) and is_renamed(row, booking, has_stable_id=is_stable)

        self._pair_unambiguous_matches(bookings, _row_id_key, is_match)
        # The rows of a section that meets in several rooms share its id.
        self._pair_unambiguous_matches(
            bookings, lambda item: _row_id_key(item) and (_row_id_key(item), item.origin.times), is_match
        )

    def _mark_reused_ids(self, bookings: Sequence[TermBooking], ids: RowIds) -> None:
        """Leave it to a person if a row shares nothing with a booking but a stable id."""
        listed = [booking for booking in bookings if booking.request.faculty_id in self.faculty_ids]
        for rows, candidates in self._group_by_key(listed, ids.stable_id):
            if len(rows) == len(candidates) == 1:
                row, booking = rows[0], candidates[0]
                is_comparable = _may_be_same_activity(row, booking) and room_kind(row) == room_kind(booking)
                if is_comparable and self._may_change(row, booking):
                    self.paired.add(booking)
                    row.candidates = candidates

    def _pair_by_other_names(self, bookings: Sequence[TermBooking], ids: RowIds) -> None:
        """Pair rows with a booking's displayed or first name, or with its course code, section and times."""

        def is_match(row: ListRow, booking: TermBooking) -> bool:
            return (
                row.names != booking.names
                and is_same_activity(row, booking)
                and not ids.are_different_sections(row, booking)
            )

        def displayed_name_key(item: _Item) -> Hashable:
            return item.request.faculty_id, item.names[0] if isinstance(item, ListRow) else item.displayed_name

        def code_key(item: _Item) -> Hashable:
            request = item.request
            return request.faculty_id, course_key(request.program), request.requirements.group, item.origin.times

        self._pair_unambiguous_matches(bookings, displayed_name_key, is_match)
        self._pair_unambiguous_matches(
            bookings, lambda item: (item.request.faculty_id, item.request.names[0]), is_match
        )
        self._pair_unambiguous_matches([booking for booking in bookings if booking.has_origin], code_key, is_match)

    def _pair_across_faculties(self, bookings: Sequence[TermBooking], ids: RowIds) -> None:
        """Pair the rows that have passed to another faculty."""

        def is_same_section(row: ListRow, booking: TermBooking) -> bool:
            if row.request.faculty_id == booking.request.faculty_id or not _may_be_same_activity(row, booking):
                return False
            if booking.request.faculty_id not in self.faculty_ids:  # its own list may still have the section
                return booking.is_active and row.names == booking.names
            return row.names == booking.names or is_renamed(row, booking, has_stable_id=True)

        def has_left_faculty(row: ListRow, booking: TermBooking) -> bool:
            is_listed = booking.request.faculty_id in self.faculty_ids
            return is_listed and is_same_section(row, booking) and not ids.are_different_sections(row, booking)

        self._pair_unambiguous_matches(bookings, ids.stable_id, is_same_section)
        self._pair_unambiguous_matches(bookings, lambda item: (item.names, item.origin.times), has_left_faculty)

    def _replace(self, rows: Iterable[ListRow], booking: TermBooking) -> None:
        self.paired.add(booking)
        for row in rows:
            row.former = [*row.former, booking]

    def _pair_misread_names(self, bookings: Sequence[TermBooking]) -> None:
        """Pair the requests that an earlier release made from the same rows, because it read fewer columns.

        Reading more columns turns `BIOL` into `BIOL 1400` and `BIOL 2300`, or joins rows into one section. A request
        counts if open rows cover each of its meetings.
        """
        unpaired = self._unpaired_bookings(booking for booking in bookings if not booking.has_origin)
        if not unpaired:
            return
        successors = _Successors(self._rows, {booking.request.course for booking in self.paired})
        covered = set[tuple[ListRow, Hashable]]()
        misread = []
        for booking in sorted(unpaired, key=lambda booking: -booking.origin.seats):
            by_meeting = successors.candidate_rows(booking)
            if not all(by_meeting.values()):
                continue
            if booking.request.course not in successors.listed_courses:
                misread += [(row, booking) for rows in by_meeting.values() for row in rows]
            if booking.is_active:
                chosen = [
                    (min(rows, key=lambda row: ((row, meeting) in covered, row.origin.seats)), meeting)
                    for meeting, rows in by_meeting.items()
                ]
                covered.update(chosen)
                self._replace(dict.fromkeys(row for row, _ in chosen), booking)
        for row, booking in misread:
            if row.is_unpaired and (row.misread_as is None or row.misread_as.is_active):
                row.misread_as = booking


class _Successors:
    """Find the rows from which an earlier release may have made a request."""

    def __init__(self, rows: Sequence[ListRow], paired_courses: set[tuple[int, str]]) -> None:
        self.listed_courses = paired_courses | {row.request.course for row in rows}
        self._rows = defaultdict[Hashable, list[ListRow]](list)
        for row in rows:
            for meeting in meetings(row.origin.times.hours):
                for word in set(row.request.program.split()):
                    self._rows[row.request.faculty_id, row.request.requirements.group, word, meeting].append(row)

    def candidate_rows(self, booking: TermBooking) -> dict[Hashable, list[ListRow]]:
        """Return the possible rows for each of a request's meetings."""
        key = booking.request.faculty_id, booking.outcome.fit.group, *booking.request.program.split()[:1]
        return {
            meeting: [row for row in self._rows.get((*key, meeting), ()) if self._is_successor(row, booking)]
            for meeting in meetings(booking.outcome.fit.hours)
        }

    def _is_successor(self, row: ListRow, booking: TermBooking) -> bool:
        program = booking.request.program
        has_words = {*program.split()} <= {*row.request.program.split()}
        has_name = row.request.program == program if booking.request.course in self.listed_courses else has_words
        # A row's enrollment may now be the larger of two columns.
        has_size = row.origin.seats >= booking.origin.seats and room_kind(row) == room_kind(booking)
        overlaps = is_same_activity(row, booking) and hours_overlap(booking.outcome.hours, row.origin.times.times)
        return has_name and has_size and overlaps


def _former_name_keys(item: Listed) -> list[str]:
    """Return the keys of a booking's names, or of the names that a row no longer has."""
    keys = [(item.request.faculty_id, name) for name in item.names]
    if isinstance(item, ListRow):
        own_keys = {*keys, *zip((faculty_id for faculty_id, _ in item.origin.members), item.names, strict=False)}
        keys = [key for key in item.request.former_keys if key not in own_keys]
    return [source_key(*key, is_short=is_short_event(item.origin.times)) for key in keys]


def _have_same_room_counts(row: Listed, booking: Listed) -> bool:
    return row.request.room_counts == booking.request.room_counts


def _have_same_demand(row: Listed, booking: Listed) -> bool:
    demand = attrgetter("origin.times", "origin.seats", "origin.row_id", "origin.room", "request.room_counts")
    return demand(row) == demand(booking)


def _has_become_exam_or_course(row: ListRow, booking: TermBooking) -> bool:
    return not is_same_activity(row, booking) and has_become_exam_or_course(row, booking, has_same_id=False)


def _may_be_same_activity(row: ListRow, booking: TermBooking) -> bool:
    """For a row with a booking's id, also accept a course that has become as short as an exam, or the reverse."""
    return is_same_activity(row, booking) or has_become_exam_or_course(row, booking, has_same_id=True)


def _section_and_hours_key(item: _Item) -> Hashable:
    """Return a row's section and hours, or a booking's as they are now."""
    hours = item.origin.times.hours if isinstance(item, ListRow) else item.outcome.fit.hours
    return item.request.faculty_id, item.names, hours


def _request_key(item: _Item) -> Hashable:
    return item.request.key


def _weekly_key(item: _Item) -> Hashable:
    return item.request.faculty_id, item.names, item.origin.times.hours


def _row_id_key(item: _Item) -> Hashable:
    return (item.request.faculty_id, item.origin.row_id) if item.origin.row_id else None
