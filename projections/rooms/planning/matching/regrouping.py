"""Match a list with bookings whose sections are divided or combined differently.

A section can have several bookings, and a booking several sections. These rules make the timetable follow the list:

1. The reader divides a section by room if its rooms are kept, and then combines cross-listed sections.
2. Rows and bookings are compared section by section, including denied requests. Labs and exams stay apart.
3. A row amends a booking with the same sections if no meeting passes to or from another request.
4. Otherwise all bookings that exchange meetings are replaced, or none.
5. The new rooms are requested before the old ones are released, unless nothing else fits.
6. Only a list that releases missing sections is complete. Otherwise absent members stay, and an unclear move conflicts.
7. The new bookings take over the edits that `inherited_edits` names. Any other edit by hand stops a replacement.

This module decides what replaces what. `planning.trial.replacements` finds the rooms (rules 4 and 5).
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import product
from typing import NamedTuple, TypeAlias

from projections.rooms.domain.origin import stated_times
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import is_single_date, week_numbering_calendar
from projections.rooms.domain.series import Series
from projections.rooms.planning.connected_groups import connected_groups
from projections.rooms.planning.matching.contested_crns import find_renumbered_members
from projections.rooms.planning.matching.list_row import ListRow, is_same_activity, room_kind
from projections.rooms.planning.matching.meeting_edits import MeetingEdits, is_booked_by_date
from projections.rooms.planning.matching.row_identity import RowIds, is_renamed
from projections.rooms.planning.matching.unstated_fields import states_field
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.state.term import Term

Section: TypeAlias = tuple[int, str]
"""A faculty id and a name."""

_Item: TypeAlias = ListRow | TermBooking
_Pair: TypeAlias = tuple[ListRow, TermBooking]


class Exchange(NamedTuple):
    """The indexes of the rows that replace some bookings together, and whether one of those was edited by hand."""

    indexes: Sequence[int]
    is_edited: bool


class Regrouping:
    """Set `booking`, `classmates`, `former` or `candidates` in the rows that no certain rule has paired.

    `is_complete` tests whether the list has all rows of a section. `absent_members` gets the sections that the rows of
    each cross-listed class lack. `exact_times` returns an item's meetings, which may begin or end within a week.
    """

    def __init__(
        self,
        all_rows: Sequence[ListRow],
        ids: RowIds,
        may_change: Callable[[ListRow, TermBooking], bool],
        is_complete: Callable[[Section], bool],
        exact_times: Callable[[_Item], Times],
    ) -> None:
        self._ids = ids
        self._may_change = may_change
        self._is_complete = is_complete
        self._exact_times = exact_times
        self._listed = {section for row in all_rows for section in sections_of(row)}
        self._faculty_ids = {faculty_id for faculty_id, _ in self._listed}
        # An interrupted import has requested some parts of a replacement already.
        self._continued = defaultdict[int, set[Section]](set)
        for row in all_rows:
            for seq in row.booking.origin.replaces if row.booking else ():
                self._continued[seq].update(sections_of(row))
        self._sections: dict[_Item, list[Section]] = {}
        self._renumbered = set[TermBooking]()
        self._partners: dict[_Item, _Item] = {}
        self._links = defaultdict[ListRow, dict[TermBooking, None]](dict)
        self._linked = defaultdict[_Item, set[Section]](set)
        self.absent_members: dict[TermBooking, list[Section]] = {}

    def run(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
        """Match the rows. One that has a `booking` keeps it, unless they exchange meetings with others.

        A row is linked with each booking from which it gets meetings. Its partner is the one that it could amend.
        Shared meetings are the best evidence, so rows at entirely new times get only the bookings that remain.
        """
        self._identify_sections(rows, bookings)
        bookings = self._follow_renumbered_members(rows, bookings)
        groups = defaultdict[Section, tuple[list[ListRow], list[TermBooking]]](lambda: ([], []))
        for row in rows:
            for section in self._sections[row]:
                groups[section][0].append(row)
            if row.booking is not None:
                self._make_partners(row, row.booking)
                row.booking = None
        for booking in bookings:
            for section in self._sections[booking]:
                groups[section][1].append(booking)
        pairs = {section: sorted(product(*group), key=_similarity, reverse=True) for section, group in groups.items()}
        for own_pairs in pairs.values():
            self._pair_by_shared_meetings(own_pairs)
        for own_pairs in pairs.values():
            self._link_passing_meetings(own_pairs)
        for section, own_pairs in pairs.items():
            for is_active in (True, False):
                self._link_moved_rows(section, [pair for pair in own_pairs if pair[1].is_active == is_active])
        for group in connected_groups({row: self._links[row] for row in rows if row in self._links}):
            self._decide(group)

    def _identify_sections(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
        """Record each item's sections. A booking's are named as in the list, which may rename or transfer them."""
        by_id = defaultdict[str, list[tuple[ListRow, Section]]](list)
        by_name = defaultdict[str, list[ListRow]](list)
        for row in rows:
            self._sections[row] = sections_of(row)
            for section, row_id in self._stable_ids(row):
                by_id[row_id].append((row, section))
            for name in row.names:
                by_name[name].append(row)
        successors = defaultdict[Section, set[Section]](set)
        for booking in bookings:
            for position, section in enumerate(sections_of(booking)):
                # Older releases did not record the faculties of further members.
                is_unrecorded = position > 0 and not booking.origin.members
                # A section of a faculty that has no rows here may still be in that faculty's own list.
                if section in self._listed or not (is_unrecorded or section[0] in self._faculty_ids):
                    continue
                successors[section].update(self._transferred_sections(booking, position, by_name[section[1]]))
                if position == 0:
                    successors[section].update(_renamed_sections(booking, by_id.get(booking.origin.row_id, [])))
        new_names = {section: min(found) for section, found in successors.items() if len(found) == 1}
        for booking in bookings:
            self._sections[booking] = [new_names.get(section, section) for section in sections_of(booking)]
        self._sections |= {row.booking: self._sections[row] for row in rows if row.booking}

    def _follow_renumbered_members(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> list[TermBooking]:
        """Name members after the rows with their CRNs. Return the bookings without those that lost all their names."""
        paired = {row.booking for row in rows}
        taken = set[Section]()
        for member in find_renumbered_members(rows, [booking for booking in bookings if booking not in paired]):
            section = self._sections[member.row][member.row_position]
            self._sections[member.booking][member.position] = section
            self._renumbered.add(member.booking)
            taken.add(section)
        listed_ids = {row.origin.row_id for row in rows}

        def has_left(booking: TermBooking) -> bool:
            has_unlisted_id = bool(booking.origin.row_id) and booking.origin.row_id not in listed_ids
            return has_unlisted_id and booking not in self._renumbered and taken.issuperset(self._sections[booking])

        return [booking for booking in bookings if booking in paired or not has_left(booking)]

    def _transferred_sections(self, booking: TermBooking, position: int, rows: Iterable[ListRow]) -> Iterator[Section]:
        """Yield the sections of these rows that have one of a booking's names, in another faculty."""
        name = booking.names[position]
        meetings = _meetings(booking) | Times.of(booking.outcome.fit.times)  # the row may follow a change by hand
        for row in rows:
            # Two faculties can each have a `Statistics 01`, so the name of a class is not enough.
            is_other = row.names[0] == booking.names[0] and self._ids.are_different_sections(row, booking)
            if position > 0 or (_meetings(row).overlaps(meetings) and not is_other):
                yield self._sections[row][row.names.index(name)]

    def _stable_ids(self, row: ListRow) -> list[tuple[Section, str]]:
        """Return a row's sections with their stable ids. An id that its members share counts for the first."""
        row_ids = row.origin.row_id, *row.request.member_ids[1:]
        sections: dict[str, Section] = {}
        for row_id, section in zip(row_ids, self._sections[row], strict=False):
            sections.setdefault(row_id, section)
        return [(section, row_id) for row_id, section in sections.items() if self._ids.is_stable(row_id)]

    def _link(self, row: ListRow, booking: TermBooking) -> None:
        self._links[row][booking] = None
        for item in (row, booking):
            self._linked[item].update({*self._sections[row]} & {*self._sections[booking]})

    def _make_partners(self, row: ListRow, booking: TermBooking) -> None:
        self._partners |= {row: booking, booking: row}
        self._link(row, booking)

    def _pair_by_shared_meetings(self, pairs: Iterable[_Pair]) -> None:
        for row, booking in pairs:
            if row in self._partners or booking in self._partners or self._sections[row] != self._sections[booking]:
                continue
            shares_meetings = _meetings(row).overlaps(_meetings(booking)) and self._may_change(row, booking)
            if shares_meetings and is_same_activity(row, booking) and is_same_room_kind(row, booking):
                self._make_partners(row, booking)

    def _link_passing_meetings(self, pairs: Iterable[_Pair]) -> None:
        """Link each row with the bookings that lose a meeting to it."""
        for row, booking in pairs:
            if not is_same_activity(row, booking):
                # A few weeks can be divided from a class or joined to it, but an exam cannot.
                short = row.origin if row.is_short else booking.origin
                is_part = row in self._partners or booking in self._partners or row.names != booking.names
                if not (is_part and short.is_beside_classes):
                    continue
                if is_single_date(short.times) and not self._returns_to_class(row, booking):
                    continue
            elif not (booking.is_active or booking.has_origin):
                continue  # an older release did not record whether it had replaced this request
            gained = self._meetings_without_partner(row)
            lost = self._meetings_without_partner(booking)
            if gained.overlaps(lost) and is_same_room_kind(row, booking) and self._may_change(row, booking):
                self._link(row, booking)

    def _returns_to_class(self, row: ListRow, booking: TermBooking) -> bool:
        """Return whether a class's row gains the dates of a booking without a row, at the hours that the class had."""
        partner = self._partners.get(row)
        if partner is None or booking in self._partners or not booking.is_short:
            return False
        is_at_usual_hours = not Times.of(booking.origin.times.hours) - Times.of(partner.origin.times.hours)
        return is_at_usual_hours and not _meetings(booking) - _meetings(row)

    def _meetings_without_partner(self, item: _Item) -> Times:
        meetings = self._exact_times(item)
        return meetings - self._exact_times(self._partners[item]) if item in self._partners else meetings

    def _link_moved_rows(self, section: Section, pairs: Sequence[_Pair]) -> None:
        """Link a section's rows at new times with its bookings that have no row yet."""

        def is_open(pair: _Pair) -> bool:
            return not pair[0].candidates and all(section not in self._linked[item] for item in pair)

        pairs = [pair for pair in filter(is_open, pairs) if _may_have_moved(*pair) and self._may_change(*pair)]
        # If Monday's and Tuesday's rows both move, an id or a room may show which is which. A last pair needs no clue.
        for clue in (_have_same_id, _have_same_room, is_open):
            matches = [pair for pair in pairs if is_open(pair) and clue(pair)]
            counts = Counter[_Item](item for pair in matches for item in pair)
            for row, booking in matches:
                if counts[row] == counts[booking] == 1:
                    self._link(row, booking)
        for row, booking in list(filter(is_open, pairs)):
            if not self._is_complete(section):
                row.candidates = [*row.candidates, booking] if booking.is_active else ()
            elif is_open((row, booking)):  # any choice gives the same timetable
                self._link(row, booking)

    def _decide(self, rows: Sequence[ListRow]) -> None:
        """Decide whether linked rows amend or replace their bookings, or must leave them alone."""
        bookings = list({booking: None for row in rows for booking in self._links[row]})
        is_unclear = any(row.candidates for row in rows)
        absent_sections = []
        for booking in bookings:
            present = self._linked[booking] | self._continued[booking.outcome.seq]
            if not booking.is_released:
                self.absent_members[booking] = [each for each in self._sections[booking] if each not in present]
                absent_sections += self.absent_members[booking]
        first = rows[0]
        booking = bookings[0]
        may_amend = len(bookings) == 1 and not is_unclear and not self._continued[booking.outcome.seq]
        # A cross-listed class changes its faculty with its first member, even if the list lacks the former faculty.
        is_transferred = first.names == booking.names and first.request.faculty_id != booking.request.faculty_id
        is_same_class = is_transferred or self._sections[first] == self._sections[booking]
        if booking in self._renumbered:  # an amendment can rename only the first member
            has_same_further_names = first.names[1:] == booking.names[1:]
            may_amend = may_amend and len(rows) == 1 and is_same_class and has_same_further_names
        if may_amend and len(rows) == 1 and is_same_class:
            # The usual case: one row has changed, say its hours.
            first.booking = booking
        elif may_amend and _are_one_class(rows, booking):
            # The class `Art 01` + `Law 01` is listed member by member, or only `Art 01` is.
            for row in rows:
                row.booking = booking
                row.classmates = rows
        elif is_unclear or not all(map(self._is_complete, absent_sections)):
            # Replacing that class would leave `Law 01` without a room, although another list may have it.
            for row in rows:
                row.candidates = [*row.candidates, *self._links[row]]
        else:
            # Bookings are divided or combined: `Mo We 8-10` now has another room on Wednesdays.
            for row in rows:
                row.former = sorted(self._links[row], key=lambda each: each.outcome.seq)


def sections_of(item: _Item) -> list[Section]:
    """Return the sections of a row or a booking, in the order of its names."""
    faculty_ids = [faculty_id for faculty_id, _ in item.origin.members] or [item.request.faculty_id] * len(item.names)
    return list(zip(faculty_ids, item.names, strict=False))


def has_edited_meetings(booking: TermBooking, term: Term, since: str) -> bool:
    """Return whether single coming meetings of a booking were cancelled or moved."""
    current = booking.outcome.fit
    if is_booked_by_date(current):
        edits = MeetingEdits.between(booking.origin.times, current, term.calendar, since)
        return bool(edits and (edits.removed or edits.added))
    calendar = week_numbering_calendar(current, term.calendar)
    if booking.outcome.now is None or not current.hours or calendar is None:
        return False
    series = Series.of(current, calendar)
    # A coming meeting may have been moved to a day that is over.
    has_cancelled = any(
        str(each.day) >= since for each in (*series.cancelled_meetings, *series.moved_meetings.values())
    )
    return has_cancelled or any(day >= since for day, _, _ in {*current.dates} - {*stated_times(current).dates})


def is_part_of(row: ListRow, bookings: Sequence[TermBooking]) -> bool:
    """Return whether the bookings' last import had all the sections and meetings of a row."""
    names = {name for booking in bookings for name in booking.names}
    return names.issuperset(row.names) and not _meetings(row) - union(map(_meetings, bookings))


def _renamed_sections(booking: TermBooking, same_id: Sequence[tuple[ListRow, Section]]) -> Iterator[Section]:
    """Yield the new name of a booking's first section, from the rows that have its id."""
    if len({name for _, (_, name) in same_id}) != 1:  # an id that several sections share identifies none
        return
    for row, section in same_id:
        if _meetings(row).overlaps(_meetings(booking)) or is_renamed(row, booking, has_stable_id=True):
            yield section


def _are_one_class(rows: Sequence[ListRow], booking: TermBooking) -> bool:
    """Return whether the rows are members of a cross-listed class that are still taught together."""
    first = rows[0]
    names = [name for row in rows for name in row.names]
    if len(names) > len({*names} & {*booking.names}):  # a section is new to the class, or has two rows
        return False
    if rows[1:] and first.request.has_stated_field("cross_listing"):  # the list could have combined them, and did not
        return False
    is_alike = all(row.origin.times == first.origin.times and room_kind(row) == room_kind(first) for row in rows)
    return is_alike and len({row.request.room for row in rows} - {""}) <= 1


def _meetings(item: _Item) -> Times:
    return Times.of(item.origin.times.times)


def _similarity(pair: _Pair) -> tuple[int, ...]:
    """Return a sort key with the strongest evidence first."""
    row, booking = pair
    new, old = row.origin, booking.origin
    return (
        new.times == old.times,
        room_kind(row) == room_kind(booking),
        (_meetings(row) & _meetings(booking)).slot_count,
        # A parallel class's cancellations are its instructor's, whatever its room.
        new.accounts == old.accounts != ""
        or dict(new.details).get("instructor", "") == dict(old.details).get("instructor"),
        not booking.is_released,
        _have_same_room(pair),
        row.names == booking.names,
        _have_same_id(pair) + (new.accounts == old.accounts) + (new.details == old.details),
        booking.is_active,
    )


def _have_same_id(pair: _Pair) -> bool:
    return pair[0].origin.row_id == pair[1].origin.row_id != ""


def _have_same_room(pair: _Pair) -> bool:
    return pair[0].request.room == pair[1].origin.room != ""


def is_same_room_kind(row: ListRow, booking: TermBooking) -> bool:
    """A section does not meet in a classroom and a lab at once, so at the same hours its kind of room has changed."""
    has_same_hours = row.origin.times.hours == booking.origin.times.hours
    return has_same_hours or room_kind(row) == room_kind(booking) or not states_field(row, booking, "rooms")


def _may_have_moved(row: ListRow, booking: TermBooking) -> bool:
    # Without further evidence, a file of lectures must not take over the labs.
    is_known = _have_same_id((row, booking)) or row.names != booking.names
    is_same_kind = room_kind(row) == room_kind(booking) or (is_known and not row.request.has_stated_field("rooms"))
    is_comparable = booking.is_active or booking.has_origin or row.names == booking.names
    return is_same_kind and is_comparable and is_same_activity(row, booking)
