"""Find the booking that each row of a list stands for. What cannot be paired with certainty is left alone."""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain, product

from projections.rooms.domain.meeting_times import hours_overlap, is_weekly
from projections.rooms.domain.origin import MEANS_WEEKS
from projections.rooms.domain.periods import Times
from projections.rooms.planning.matching.changed_meanings import (
    have_same_hours,
)
from projections.rooms.planning.matching.contested_crns import find_contested_crns, find_renumbered_members
from projections.rooms.planning.matching.list_row import ListRow, is_same_activity, room_kind, section_key
from projections.rooms.planning.matching.misread_rows import (
    pair_exams_without_dates,
    pair_misread_names,
    pair_misread_weeks,
)
from projections.rooms.planning.matching.pairing_pool import Item, PairingPool, PairTest, weekly_key
from projections.rooms.planning.matching.regrouping import Regrouping, Section, sections_of
from projections.rooms.planning.matching.reinterpreted_rows import pair_reinterpreted, pair_reinterpreted_at_other_hours
from projections.rooms.planning.matching.row_identity import RowIds, course_code, has_become_exam_or_course, is_renamed
from projections.rooms.planning.matching.similar_names import SimilarNames
from projections.rooms.planning.matching.unstated_fields import keeps_dates, states_field
from projections.rooms.planning.term_bookings import TermBooking


class RowPairing:
    """Pair rows with the bookings of their list, and record the result in each `ListRow`.

    A phase sees only the rows and bookings that earlier phases have left, so weaker evidence never overrides stronger:

    1. Unchanged rows. They go first, so that an edited row of the same section cannot take their booking. Only a CRN
       is stronger: a renumbered section can equal the one whose number it has taken.
    2. Changed rows, which still have their section's name or a stable id. Most are paired by `Regrouping`. They
       precede renamed rows, so that a new `Art 02` cannot take the booking of `Art 01`, which has moved to Tuesday.
    3. Renamed rows and rows of another faculty, which need two weaker clues, such as a row number and the same hours.
    4. Rows that share only an id with a booking. This is late because registrars reuse ids, and changes no room.
    5. Rows that have a booking's times and nearly its name. They usually become questions.

    In each phase, the active bookings precede the ended ones, which were denied or released by hand. A row needs its
    ended booking too, or it would count as new, and revive a class that was cancelled.

    `is_own` tests whether the list may change a booking.
    `is_unchanged` tests whether a row equals a booking's last import, `has_values` whether it equals the booking as it
    is now, and `may_change` whether a row with other times may still mean the booking. `is_complete`,
    `exact_times` and `absent_members` are as in `Regrouping`.
    """

    def __init__(
        self,
        rows: Sequence[ListRow],
        bookings: Sequence[TermBooking],
        is_own: Callable[[TermBooking], bool],
        is_unchanged: PairTest,
        has_values: PairTest,
        may_change: PairTest,
        exact_times: Callable[[Item], Times],
        is_complete: Callable[[Section], bool] = lambda _section: False,
        coming_meetings: Callable[[Item], Hashable] = lambda _item: None,
    ) -> None:
        self._rows = rows
        self.is_from_this_list = is_own
        self._is_unchanged = is_unchanged
        self._booking_matches_row = has_values
        self._exact_times = exact_times
        self._is_complete = is_complete
        self._coming_meetings = coming_meetings
        self._own = [booking for booking in bookings if self.is_from_this_list(booking)]
        self._active = [booking for booking in self._own if booking.is_active]
        # The latest request explains why a row has no room.
        self._ended = [booking for booking in reversed(self._own) if not booking.is_active]
        self._outside_list = [each for each in bookings if each.is_active and not self.is_from_this_list(each)]
        self._pool = PairingPool(rows, may_change)
        self.absent_members: dict[TermBooking, list[Section]] = {}
        self._listed_sections = {section for row in rows for section in sections_of(row)}
        self.faculty_ids = {faculty_id for faculty_id, _ in self._listed_sections}
        self.paired = self._pool.paired
        """The bookings that have been matched to a row."""

    def run(self, misread: Mapping[ListRow, Sequence[TermBooking]] | None = None) -> None:
        """`misread` has, by row, the bookings that an earlier release made from it with other weeks."""
        self._pair_unchanged_rows()
        pair_misread_weeks(self._pool, misread or {})
        if not self._pool.open_rows():
            return
        ids = RowIds(self._rows, self._active)
        self._mark_reused_crns()
        self._pair_changed_rows(ids)
        self._pair_renamed_rows(ids)
        self._pair_by_id_alone(ids)
        SimilarNames(self._pool, ids, self._coming_meetings).pair(_with_origins(self._active))

    def pair_misread_exams(self) -> None:
        """Pair the exams whose dates an earlier release dropped with the weekly bookings that it made of them."""
        pair_exams_without_dates(self._pool, self._own)

    def mark_rows_beside_missing_bookings(self, overlaps: PairTest) -> None:
        """Leave it to a person if a new row would meet at the same time as a booking that its section keeps.

        A class that is cut to one week cannot be told from an exam in one of its meetings. Each member of a
        cross-listed class counts on its own.
        """
        rows = [row for row in self._rows if row.booking is None and not row.candidates]
        staying = defaultdict[Hashable, list[tuple[Section, TermBooking]]](list)
        for booking in _with_origins(self._active) if rows else ():
            if booking not in self.paired and not all(map(self._is_complete, sections_of(booking))):
                for faculty_id, name in sections_of(booking):
                    staying[name, room_kind(booking)].append(((faculty_id, name), booking))
        if not staying:
            return
        ids = RowIds(self._rows, self._active)
        for row in rows:
            # A row that replaces bookings is new only for the sections that join its class.
            booked_names = {name for booking in row.former for name in booking.names}
            new_names = [name for name in row.names if name not in booked_names]
            overlapped = []
            for section, booking in chain.from_iterable(staying[name, room_kind(row)] for name in new_names):
                if self._has_section(row, section, booking, ids) and overlaps(row, booking):
                    overlapped.append(booking)
            if overlapped:
                self._pool.mark_unclear([row], list(dict.fromkeys(overlapped)))

    def _has_section(self, row: ListRow, section: Section, booking: TermBooking, ids: RowIds) -> bool:
        """Return whether a row with the name of a booking's section is that section, possibly in another faculty."""
        if section in sections_of(row):
            return True
        has_left_faculty = section[0] in self.faculty_ids and section not in self._listed_sections
        has_other_id = row.names[0] == booking.names[0] and ids.are_different_sections(row, booking)
        return has_left_faculty and not has_other_id

    def find_returning_rows(self, withdrawn: Iterable[TermBooking]) -> dict[int, list[TermBooking]]:
        """Return, by the index of an unpaired row, the request that was withdrawn when the row last left the list."""
        own = sorted(filter(self.is_from_this_list, withdrawn), key=lambda booking: booking.outcome.seq)
        latest = _latest_of_each_row([booking for booking in own if booking.outcome.fit.hours])
        rows = [replace(row) for row in self._pool.open_rows()]
        tests = self._is_unchanged, self._booking_matches_row, self._pool.may_change
        # A withdrawn request has no room that an absent part or member could lose.
        pairing = RowPairing(
            rows, latest, self.is_from_this_list, *tests, self._exact_times, is_complete=lambda _section: True
        )
        pairing.paired.update(self.paired)
        pairing.run()
        pairing._pair_despite_unstated_fields(latest)
        return {row.index: [row.booking] if row.booking else [*row.former] for row in rows}

    def _pair_unchanged_rows(self) -> None:
        pool = self._pool
        self._pair_unchanged_by_crn()
        self._pair_contested_crns()
        # A renumbered cross-listed class can equal the one whose numbers it has taken. `Regrouping` follows its CRNs.
        members = find_renumbered_members(pool.open_rows(), pool.open_bookings(self._active))
        with pool.without_rows({member.row for member in members}):
            self._pair_unchanged_by_name()

    def _pair_unchanged_by_name(self) -> None:
        pool = self._pool
        pool.pair_first_matches(self._active, _request_key, self._is_unchanged)
        # An amended booking still has the transaction id that was derived from its first row.
        pool.pair_first_matches(self._active, weekly_key, self._is_unchanged)
        self._pair_by_current_values()
        pool.pair_by_crn(self._ended, weekly_key, self._is_unchanged)
        pool.pair_first_matches(_with_origins(self._ended), weekly_key, self._is_unchanged)

    def _pair_unchanged_by_crn(self) -> None:
        """Tell equal rows apart by their CRNs. Their transaction ids depend on their order, so this comes first."""
        self._pool.pair_by_crn(self._active, _request_key, self._is_unchanged)
        self._pool.pair_by_crn(self._active, weekly_key, self._is_unchanged)
        unpaired = self._pool.open_bookings(self._active)
        booked_ids = set(map(_row_id_key, unpaired))
        listed_ids = set(map(_row_id_key, self._pool.open_rows()))
        vacated = {weekly_key(booking) for booking in unpaired if _row_id_key(booking) not in listed_ids}
        contested = set(map(weekly_key, unpaired))
        # A row without a room must not take that of an equal section, unless it was denied and that section has left.
        roomless = []
        for booking in self._ended:
            key = weekly_key(booking)
            may_take_room = key in vacated and not booking.is_released
            if key in contested and not may_take_room and _row_id_key(booking) not in booked_ids:
                roomless.append(booking)
        self._pool.pair_by_crn(roomless, weekly_key, self._is_unchanged)

    def _pair_contested_crns(self) -> None:
        """Pair each CRN's rows with its bookings as if they were a list of their own, so that names cannot mislead."""
        for rows, bookings in find_contested_crns(self._pool, self._own):
            pairs = list(product(rows, bookings))
            if any(self._is_unchanged(*pair) and not (pair[1].is_active or pair[1].is_released) for pair in pairs):
                continue  # a denied row may take the room of an equal section that has left
            if any(is_renamed(row, booking, has_stable_id=True) for row, booking in pairs):
                tests = self._is_unchanged, self._booking_matches_row, self._pool.may_change
                RowPairing(rows, bookings, self.is_from_this_list, *tests, self._exact_times, self._is_complete).run()
                self._pool.remove_paired(rows)

    def _mark_reused_crns(self) -> None:
        """Leave it to a person if a changed row has one booking's name, and the CRN of an unrelated one."""
        pool = self._pool
        for rows, bookings in find_contested_crns(pool, self._active):
            if not any(is_renamed(row, booking, has_stable_id=True) for row, booking in product(rows, bookings)):
                sections = set(map(section_key, rows))
                namesakes = [each for each in pool.open_bookings(self._active) if section_key(each) in sections]
                if namesakes:
                    pool.mark_unclear(rows, [*namesakes, *bookings])

    def _pair_by_current_values(self) -> None:
        """Pair the rows that state a booking as it is now, such as a class that was first moved or booked by hand."""
        pool = self._pool
        # `Regrouping` tells parallel classes apart by their rooms and instructors.
        counts = Counter(map(weekly_key, pool.open_rows())) | Counter(map(weekly_key, pool.open_bookings(self._own)))
        bookings = [booking for booking in pool.open_bookings(self._active) if counts[weekly_key(booking)] == 1]
        bookings += self._outside_list
        pool.pair_by_crn(bookings, _section_and_hours_key, self._booking_matches_row)
        pool.pair_first_matches(bookings, _section_and_hours_key, self._booking_matches_row)

    def _pair_changed_rows(self, ids: RowIds) -> None:
        # If a booked Monday and a denied Wednesday become one row, both pass their meetings to that row.
        self._pair_within_sections(self._active, ids, also_regrouped=_with_origins(self._ended))
        # A request without an origin may have been replaced by an active booking, so it had to wait until now.
        self._pool.pair_first_matches(self._ended, weekly_key, self._is_unchanged)
        self._pair_within_sections(self._ended, ids)
        pair_reinterpreted_at_other_hours(self._pool, self._active)
        self._pair_despite_unstated_fields(self._active)

    def _pair_within_sections(
        self, bookings: Sequence[TermBooking], ids: RowIds, also_regrouped: Sequence[TermBooking] = ()
    ) -> None:
        pool = self._pool
        pair_reinterpreted(pool, bookings)
        # A renamed section may be divided as well, so `Regrouping` also gets the pairs that ids are about to make.
        rows = pool.open_rows()
        unpaired = pool.open_bookings([*bookings, *also_regrouped])
        self._pair_by_id(bookings, ids, includes_row_numbers=False)
        if unpaired:
            regrouping = Regrouping(self._rows, ids, pool.may_change, self._is_complete, self._exact_times)
            regrouping.run(rows, unpaired)
            self.absent_members |= regrouping.absent_members
            pool.remove_paired(rows)
        pool.pair_unambiguous_matches(bookings, weekly_key, _has_become_exam_or_course)
        pool.pair_unambiguous_matches(bookings, lambda item: (item.request.faculty_id, item.names), _extends_series)

    def _pair_despite_unstated_fields(self, bookings: Sequence[TermBooking]) -> None:
        """Pair a section's only open row with its only booking, whose lab or few weeks the list does not state."""
        if not self.paired:  # a first file of lectures must not take over the labs
            return
        for row, booking in self._pool.only_pairs(bookings, lambda item: (item.request.faculty_id, item.names)):
            is_same_kind = room_kind(row) == room_kind(booking) or not states_field(row, booking, "rooms")
            # At other hours, a short booking beside classes may be the exam of a new class.
            is_short_class = keeps_dates(row, booking) and (
                MEANS_WEEKS in booking.origin.meanings or have_same_hours(row, booking)
            )
            is_match = is_same_kind and (is_short_class or is_same_activity(row, booking))
            if is_match and self._pool.may_change(row, booking):
                self._pool.pair(row, booking)

    def _pair_renamed_rows(self, ids: RowIds) -> None:
        for bookings in (self._active, self._ended):
            self._pair_by_id(bookings, ids, includes_row_numbers=True)
            self._pair_by_other_names(bookings, ids)
            self._pair_across_faculties(bookings, ids)
        pair_misread_names(self._pool, self._own)

    def _pair_by_id(self, bookings: Sequence[TermBooking], ids: RowIds, *, includes_row_numbers: bool) -> None:
        """Pair rows that have a booking's id, but another name or a very different length."""

        def is_match(row: ListRow, booking: TermBooking) -> bool:
            if not _may_be_same_activity(row, booking):
                return False
            if row.names == booking.names:  # `Regrouping` pairs these, unless, say, ten weeks have become two
                return not is_same_activity(row, booking)
            is_stable = ids.is_stable(row.origin.row_id)
            return (is_stable or includes_row_numbers) and is_renamed(row, booking, has_stable_id=is_stable)

        self._pool.pair_unambiguous_matches(bookings, _row_id_key, is_match)
        # The rows of a section that meets in several rooms share its id.
        self._pool.pair_unambiguous_matches(
            bookings, lambda item: _row_id_key(item) and (_row_id_key(item), item.origin.times), is_match
        )

    def _pair_by_other_names(self, bookings: Sequence[TermBooking], ids: RowIds) -> None:
        """Pair rows that have the name which a booking got by hand, its first name, or its code, section and times.

        The last rule is for a new title: `BIOL 1400 Biology` becomes `BIOL 1400 Life Science`.
        """

        def is_match(row: ListRow, booking: TermBooking) -> bool:
            return (
                row.names != booking.names
                and is_same_activity(row, booking)
                and not ids.are_different_sections(row, booking)
            )

        def displayed_name_key(item: Item) -> Hashable:
            return item.request.faculty_id, item.names[0] if isinstance(item, ListRow) else item.displayed_name

        def code_key(item: Item) -> Hashable:
            request = item.request
            times = self._coming_meetings(item) or item.origin.times  # a list may omit the meetings that are over
            return request.faculty_id, course_code(request.program), request.requirements.group, times

        self._pool.pair_unambiguous_matches(bookings, displayed_name_key, is_match)
        self._pool.pair_unambiguous_matches(
            bookings, lambda item: (item.request.faculty_id, item.request.names[0]), is_match
        )
        self._pool.pair_unambiguous_matches(_with_origins(bookings), code_key, is_match)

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

        self._pool.pair_unambiguous_matches(bookings, ids.stable_id, is_same_section)
        self._pool.pair_unambiguous_matches(bookings, lambda item: (item.names, item.origin.times), has_left_faculty)

    def _pair_by_id_alone(self, ids: RowIds) -> None:
        """Leave it to a person if a row shares nothing with an active booking but a stable id."""
        pool = self._pool
        active = [booking for booking in self._active if booking.request.faculty_id in self.faculty_ids]
        for row, booking in pool.only_pairs(active, ids.stable_id):
            is_comparable = _may_be_same_activity(row, booking) and room_kind(row) == room_kind(booking)
            if is_comparable and pool.may_change(row, booking):
                pool.mark_unclear([row], [booking])
        # A request without rooms has nothing to lose. Left over, it would claim the row if its old name returned.
        ended = [booking for booking in self._ended if booking.request.faculty_id in self.faculty_ids]
        pool.pair_unambiguous_matches(ended, ids.stable_id, _may_be_same_activity)


def _latest_of_each_row(withdrawn: Sequence[TermBooking]) -> list[TermBooking]:
    """Leave out each request that had ended before a later one for its section and times. Parallel groups all stay."""
    last_seqs = {(section_key(booking), booking.origin.times): booking.outcome.seq for booking in withdrawn}
    latest = []
    for booking in withdrawn:
        ended_seq = booking.outcome.released_seq or booking.outcome.seq
        if ended_seq >= last_seqs[section_key(booking), booking.origin.times]:
            latest.append(booking)
    return latest


def _with_origins(bookings: Iterable[TermBooking]) -> list[TermBooking]:
    return [booking for booking in bookings if booking.has_origin]


def _has_become_exam_or_course(row: ListRow, booking: TermBooking) -> bool:
    return not is_same_activity(row, booking) and has_become_exam_or_course(row, booking, has_same_id=False)


def _extends_series(row: ListRow, booking: TermBooking) -> bool:
    """Return whether a weekly row overlaps a short course of its section, which would otherwise meet twice at once."""
    old, new = booking.origin.times.times, row.origin.times.times
    are_series = is_weekly(old) and is_weekly(new)
    return are_series and booking.is_short and not row.is_short and hours_overlap(old, new)


def _may_be_same_activity(row: ListRow, booking: TermBooking) -> bool:
    """For a row with a booking's id, also accept a course that has become as short as an exam, or the reverse."""
    return is_same_activity(row, booking) or has_become_exam_or_course(row, booking, has_same_id=True)


def _section_and_hours_key(item: Item) -> Hashable:
    """Return a row's section and hours, or a booking's as they are now."""
    hours = item.origin.times.hours if isinstance(item, ListRow) else item.outcome.fit.hours
    return item.request.faculty_id, item.names, hours


def _request_key(item: Item) -> Hashable:
    return item.request.key


def _row_id_key(item: Item) -> Hashable:
    return (item.request.faculty_id, item.origin.row_id) if item.origin.row_id else None
