"""Decide which bookings belong to a list: those that have its name, and those that it takes over with a new name."""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence
from typing import Final

from projections.rooms.domain.booking_kinds import UNNAMED_EXAMS, is_short_event, list_name_of, may_be_tests
from projections.rooms.domain.origin import Origin
from projections.rooms.planning.matching.continued_bookings import ListedMeetings
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.pairing_pool import Item
from projections.rooms.planning.matching.regrouping import sections_of
from projections.rooms.planning.term_bookings import TermBooking

_UNNAMED: Final = frozenset({"", UNNAMED_EXAMS})


class ListOwnership:
    """The bookings that the `rows` of a list may change. Either all the rows have meeting times, or none has.

    - `name`: the `list_name` of its bookings
    - `offered`: the bookings of other lists that its rows may take over
    - `is_renamed`: whether it has no bookings yet, and most of its rows have the sections and times of another list
    - `former_name`: that list's name, if it has one
    """

    def __init__(
        self, name: str, rows: Sequence[ListRow], bookings: Sequence[TermBooking], meetings: ListedMeetings
    ) -> None:
        self._meetings = meetings
        self._given_name = self.name = name
        self.offered: set[TermBooking] = set()
        self.is_renamed = False
        self._inherited: set[TermBooking] = set()
        self._has_mostly_exams = 2 * sum(is_short_event(row.origin.times) for row in rows) > len(rows)
        self.former_name = ""
        faculty_ids = {faculty_id for row in rows for faculty_id, _ in sections_of(row)}
        has_times = any(row.origin.times.hours for row in rows)
        lists = defaultdict[str, list[TermBooking]](list)
        for booking in bookings:
            is_comparable = bool(booking.outcome.fit.hours) == has_times and booking.request.faculty_id in faculty_ids
            if booking.is_imported and is_comparable:
                lists[booking.list_name].append(booking)
        if not name and _continues_unnamed_exams(rows, lists):
            self.name = UNNAMED_EXAMS
        own = lists.pop(self.name, [])
        if lists:
            self._find_offered_bookings(rows, own, lists, has_times=has_times)

    def owns(self, booking: TermBooking) -> bool:
        return booking.is_imported and booking.list_name == self.name and booking not in self.offered

    def may_change(self, booking: TermBooking) -> bool:
        return booking in self.offered or self.owns(booking)

    def covers(self, booking: TermBooking, *, is_mentioned: bool) -> bool:
        """Return whether a booking is this list's, although no row is paired with it.

        A renamed list keeps all its bookings. Those without a name may have come from several files, so they follow
        only if an unclear or cancelled row mentions their section. An exam's row does not mention its class.
        """
        if self.owns(booking) or booking in self._inherited:
            return True
        return is_mentioned and self._is_same_kind(booking) and self.is_from_former_list(booking)

    def is_from_former_list(self, booking: TermBooking) -> bool:
        """Return whether this import gives a new name to a booking's list, or to a part of it."""
        return self.is_renamed and booking in self.offered

    def counts(self, booking: TermBooking) -> bool:
        """Return whether a booking's row shows that a file is this list. That of a faculty's other list does not."""
        return self.may_change(booking) if self.is_renamed else self.owns(booking)

    def must_record(self, booking: TermBooking) -> bool:
        """Return whether a booking needs the list's name in its origin, even if its row is unchanged."""
        return booking in self.offered and (self.is_renamed or booking.origin.list_name != self._given_name)

    def _is_same_kind(self, booking: TermBooking) -> bool:
        return is_short_event(booking.origin.times) == self._has_mostly_exams

    def _find_offered_bookings(
        self,
        rows: Sequence[ListRow],
        own: Sequence[TermBooking],
        lists: dict[str, list[TermBooking]],
        *,
        has_times: bool,
    ) -> None:
        # An exam in its class's last meeting equals that class's row, so a faculty with bookings takes over no list.
        booked_faculty_ids = {booking.request.faculty_id for booking in own if booking.is_active and has_times}
        own_keys = {key for booking in own for key in self._keys_of(booking, with_last_meeting=True)}
        unbooked = {row: keys for row in rows if own_keys.isdisjoint(keys := set(self._keys_of(row)))}
        # What an interruption or a conflict has left in the former list still follows, but only at the same times.
        former_names = {_first_list_name(booking) for booking in own} | (set() if self.name else {UNNAMED_EXAMS})
        unbooked_keys = set().union(*unbooked.values())
        unbooked_sections = {section for row in unbooked for section in sections_of(row)}
        matches = {}
        followers: dict[str, list[TermBooking]] = {}
        for name, bookings in lists.items():
            found = {each: keys for each in bookings if (keys := unbooked_keys.intersection(self._keys_of(each)))}
            # A denied or released request cannot record a new name, so it follows at any times.
            ended = (each for each in bookings if has_times and not each.is_active and self._is_same_kind(each))
            followers[name] = [*found, *(each for each in ended if not unbooked_sections.isdisjoint(sections_of(each)))]
            keys = set().union(*found.values())
            matches[name] = {row for row in unbooked if not keys.isdisjoint(unbooked[row])}

        rows_by_faculty = defaultdict[int, list[ListRow]](list)
        for row in rows:
            if row.request.faculty_id not in booked_faculty_ids:
                rows_by_faculty[row.request.faculty_id].append(row)
        # A small faculty may have changed all its rows, while the whole file still shows which list it is.
        for group in (*rows_by_faculty.values(), [row for each in rows_by_faculty.values() for row in each]):
            faculty_ids = {row.request.faculty_id for row in group}
            for name in _lists_with_most_rows(group, matches):
                taken = [each for each in lists[name] if each.request.faculty_id in faculty_ids]
                self.offered.update(taken)
                former_names.update(map(_first_list_name, taken))
                self.is_renamed = True
                if name not in _UNNAMED:
                    self.former_name = name
                    self._inherited.update(taken)
        for name, bookings in followers.items():
            if name in former_names:
                self.offered.update(bookings)

    def _keys_of(self, item: Item, *, with_last_meeting: bool = False) -> Iterator[Hashable]:
        """Yield an item's sections with its times. Without times, only its id identifies a row."""
        if not item.origin.times.hours:
            yield item.request.key
            return
        coming = self._meetings.coming(item)
        for section in sections_of(item):
            yield section, self._meetings.whole(item)
            if len(coming) > 1 or with_last_meeting:  # a list may omit the meetings that are over
                yield section, coming


def _continues_unnamed_exams(rows: Sequence[ListRow], lists: dict[str, list[TermBooking]]) -> bool:
    """Return whether a list without a name has only exams, and its faculties have no other list without a name."""
    has_only_exams = all(is_short_event(row.origin.times) or may_be_tests(row.origin.times) for row in rows)
    return UNNAMED_EXAMS in lists and has_only_exams and not any(each.is_active for each in lists.get("", ()))


def _lists_with_most_rows(rows: Collection[ListRow], matches: dict[str, set[ListRow]]) -> list[str]:
    """Return the list whose bookings most rows match, or both unnamed lists if the rows have united them."""
    counts = Counter({name: len(matched.intersection(rows)) for name, matched in matches.items()})
    [(name, count)] = counts.most_common(1)
    if 2 * count > len(rows):
        return [name]
    unnamed = [name for name in counts if name in _UNNAMED]
    return unnamed if 2 * sum(counts[name] for name in unnamed) > len(rows) else []


def _first_list_name(booking: TermBooking) -> str:
    """Return the name of the list that requested a booking."""
    requirements = booking.request.requirements
    if requirements.origin == booking.outcome.fit.origin:
        return booking.list_name
    first = Origin.from_stored(requirements.origin)
    return "" if first is None else list_name_of(first, requirements)
