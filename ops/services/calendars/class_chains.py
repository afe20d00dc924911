"""Follow a class through the bookings that it has had.

A class is a chain of members. A member is a booking's own section, whatever its present name, or one of its
cross-listed names. The log fixes a member's predecessor when it is booked, so no later event moves it to another class.
A new member continues the first of these:

1. a member with its CRN (course registration number), which it replaces or whose name it has;
2. a member of a booking that it replaces, which has its name or is the only one;
3. an equally named member of its faculty, even a released one, unless their CRNs differ or only one is short.
"""

import threading
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final, NamedTuple

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.requirements import section_name
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CLOSED, CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory

_ROW_NUMBER_DIGITS_MAX: Final = 4

type _MemberId = tuple[int, int]


class ClassMember(NamedTuple):
    """One section of a booking. `position` is its index in `Booking.names`."""

    booking: Booking
    position: int

    def at(self, seq: int) -> ClassMember:
        return ClassMember(self.booking.at(seq), self.position)

    @property
    def id(self) -> _MemberId:
        return self.booking.number, self.position

    @property
    def name(self) -> str:
        return self.booking.names[self.position]

    @property
    def listed_name(self) -> str:
        """The name under which a list has it. A list goes on using that name after a rename by hand."""
        if self.position:
            return self.name
        requirements = self.booking.requirements
        return dict(requirements.origin).get("name") or section_name(self.booking.program, requirements.group)

    @property
    def names(self) -> set[str]:
        return {self.name, self.listed_name}

    @property
    def faculty_id(self) -> int:
        origin = self.booking.origin if self.position else None
        if origin is None or self.position >= len(origin.members):
            return self.booking.faculty_id
        return origin.members[self.position][0]

    @property
    def crn(self) -> str:
        """Its row's id, or "" if it has none that identifies a section."""
        requirements = self.booking.requirements
        if self.position:
            row_id = origin.id_of_member(self.position) if (origin := self.booking.origin) else ""
        else:
            row_id = dict(requirements.origin).get("id", "")  # parsing a whole origin is slow
        # The log does not record the column's role, and a numbered list gives a section's lecture and lab two ids.
        may_be_row_number = row_id.isdecimal() and len(row_id) <= _ROW_NUMBER_DIGITS_MAX
        return "" if may_be_row_number and requirements.group else row_id


@dataclass(eq=False)
class ClassChain:
    """The members of one class, oldest first. It includes those that visitors have never seen."""

    members: Sequence[ClassMember]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ClassChain) and self.members[0].id == other.members[0].id

    def __hash__(self) -> int:
        return hash(self.members[0].id)

    @property
    def bookings(self) -> list[Booking]:
        return list({member.booking.number: member.booking for member in self.members}.values())

    @property
    def current_members(self) -> Sequence[ClassMember]:
        """The members that have rooms, or else the latest one."""
        return [each for each in self.members if each.booking.state in (CONFIRMED, CLOSED)] or self.members[-1:]

    @property
    def has_ended(self) -> bool:
        booking = self.current_members[0].booking
        return booking.state not in (CONFIRMED, CLOSED, DENIED) or bool(booking.dismissed_seq)

    @property
    def is_short(self) -> bool:
        return all(is_short_booking(member.booking) for member in self.current_members)


def is_short_booking(booking: Booking) -> bool:
    """Return whether a booking lasts only a few weeks, as an exam does. A cancelled one counts as first booked."""
    version = booking.at(booking.number) if booking.requirements.is_cancelled else booking
    return is_short_event(version.requirements)


def members_of(booking: Booking) -> list[ClassMember]:
    """Return a booking's sections. A requester's booking has none, nor has one that was made for a class."""
    first_requirements = booking.at(booking.number).requirements
    if booking.owner or first_requirements.class_booking:
        return []
    return [ClassMember(booking, position) for position in range(1 + len(first_requirements.also))]


class TermChains:
    """The classes of a term after one event. Each name is examined once, when a class first needs it."""

    def __init__(self, history: RequestHistory, term: str) -> None:
        self.history = history
        self.term = term
        self._members_by_name: dict[str, list[ClassMember]] = {}
        self._predecessors: dict[_MemberId, ClassMember | None] = {}
        self._first_members: dict[_MemberId, _MemberId] = {}
        self._namesakes_by_first_member: dict[str, dict[_MemberId, list[ClassMember]]] = {}
        self._chains: dict[_MemberId, ClassChain] = {}
        self._indexes: dict[Hashable, Any] = {}

    def index[Index](self, index_class: Callable[..., Index], *arguments: Hashable) -> Index:
        """Return `index_class(self, *arguments)`, which is built once and discarded with these classes."""
        key = index_class, *arguments
        if key not in self._indexes:
            self._indexes[key] = index_class(self, *arguments)
        index: Index = self._indexes[key]
        return index

    def discard_indexes(self) -> None:
        """The indexes refer to these classes, so both would otherwise last until a full garbage collection."""
        self._indexes = {}

    def chain_of(self, member: ClassMember) -> ClassChain:
        first = self._first_member(member)
        if first not in self._chains:
            self._chains[first] = self._collect_chain(first)
        return self._chains[first]

    def chains_of(self, members: Iterable[ClassMember]) -> list[ClassChain]:
        """Return the distinct classes of these members."""
        return list(dict.fromkeys(map(self.chain_of, members)))

    def members_named(self, name: str) -> list[ClassMember]:
        """Return the members that have ever had a name."""
        if name in self._members_by_name:
            return self._members_by_name[name]
        members = []
        for booking in self.history.candidates_by_name(self.term, [name]):
            members += [member for member in members_of(booking) if name in _all_names(member)]
        if members:  # any visitor can ask for names that do not exist
            self._members_by_name[name] = members
        return members

    def _collect_chain(self, first: _MemberId) -> ClassChain:
        """Search from the first member on. A successor has a member's name, or replaces a member's booking."""
        number, position = first
        members = {first: ClassMember(self.history.booking_by_number(number), position)}
        searched_names = set[str]()
        new_members = list(members.values())
        while new_members:
            successors = self.history.successors_of([member.booking for member in new_members])
            candidates = [member for booking in successors for member in members_of(booking)]
            for name in set().union(*map(_all_names, new_members)) - searched_names:
                searched_names.add(name)
                candidates += self._namesakes_in_chain(name, first)
            new_members = []
            for candidate in candidates:
                if candidate.id not in members and self._first_member(candidate) == first:
                    members[candidate.id] = candidate
                    new_members.append(candidate)
        return ClassChain([members[member_id] for member_id in sorted(members)])

    def _namesakes_in_chain(self, name: str, first: _MemberId) -> list[ClassMember]:
        if name not in self._namesakes_by_first_member:
            groups: dict[_MemberId, list[ClassMember]] = {}
            for member in self.members_named(name):
                groups.setdefault(self._first_member(member), []).append(member)
            self._namesakes_by_first_member[name] = groups
        return self._namesakes_by_first_member[name].get(first, [])

    def _first_member(self, member: ClassMember) -> _MemberId:
        visited = []
        while member.id not in self._first_members:
            visited.append(member.id)
            if (predecessor := self._predecessor(member)) is None:
                self._first_members[member.id] = member.id
            else:
                member = predecessor
        first = self._first_members[member.id]
        self._first_members |= dict.fromkeys(visited, first)
        return first

    def _predecessor(self, member: ClassMember) -> ClassMember | None:
        if member.id not in self._predecessors:
            self._link_namesakes(member.at(member.booking.number).listed_name)
        return self._predecessors.get(member.id)

    def _link_namesakes(self, name: str) -> None:
        """Find the predecessors of all members that were booked under a name, in one pass through their versions."""
        versions = [version for member in self.members_named(name) for version in _versions(member)]
        namesakes = _Namesakes()
        for version in sorted(versions, key=lambda version: (version.booking.seq, version.id)):
            if version.booking.seq == version.booking.number and version.listed_name == name:
                predecessor = _find_predecessor(version, namesakes)
                self._predecessors[version.id] = predecessor
                namesakes.inherit_crn(version, predecessor)
            namesakes.update(version, has_name=name in version.names)


def term_chains(history: RequestHistory, term: str) -> TermChains:
    # Another thread may see an event that is half applied, so threads share no results.
    latest = _latest_term_chains(history, term, threading.get_ident())
    seq = history.seq
    if seq not in latest:
        for outdated in latest.values():
            outdated.discard_indexes()
        latest.clear()
        latest[seq] = TermChains(history, term)
    return latest[seq]


@lru_cache(maxsize=8)
def _latest_term_chains(_history: RequestHistory, _term: str, _thread: int) -> dict[int, TermChains]:
    """Return the place for a term's classes. Its only key is the event after which they are valid."""
    return {}


class _Namesakes:
    """The members that have one name at some point of the log, grouped so that finding a predecessor needs no scan."""

    def __init__(self) -> None:
        self._groups: dict[Hashable, dict[_MemberId, ClassMember]] = {}
        self._group_keys: dict[_MemberId, Sequence[Hashable]] = {}
        self._crns: dict[_MemberId, str] = {}

    def inherit_crn(self, member: ClassMember, predecessor: ClassMember | None) -> None:
        """Keep a member without a CRN, such as a room booked by hand, from linking two classes with different ones."""
        if predecessor is not None:
            self._crns[member.id] = self._crns.get(predecessor.id) or predecessor.crn

    def update(self, member: ClassMember, *, has_name: bool) -> None:
        crn = self._crns[member.id] = member.crn or self._crns.get(member.id, "")
        is_short = is_short_booking(member.booking)
        keys = [(None, is_short, crn), (member.faculty_id, is_short, crn), (member.faculty_id, is_short, None)]
        old_keys = self._group_keys.get(member.id, [])
        new_keys = self._group_keys[member.id] = keys if has_name else []
        if new_keys != old_keys:
            for key in old_keys:
                del self._groups[key][member.id]
            for key in new_keys:
                self._groups.setdefault(key, {})[member.id] = member

    def find_latest(self, faculty_id: int | None, is_short: bool, crn: str | None) -> ClassMember | None:
        """Return the member that was the last to get the name. None matches any faculty or any CRN."""
        return next(reversed(self._groups.get((faculty_id, is_short, crn), {}).values()), None)


def _find_predecessor(member: ClassMember, namesakes: _Namesakes) -> ClassMember | None:
    """Apply the module's rules to a member as it was booked."""
    booking = member.booking
    is_short = is_short_booking(booking)
    replaced = [old for each in booking.replaced_bookings if each.term is booking.term for old in members_of(each)]
    if crn := member.crn:
        same_crn = next((old for old in replaced if old.crn == crn), None)
        if same_crn := same_crn or namesakes.find_latest(None, is_short, crn):
            return same_crn
    # A member that keeps its CRN under another number leaves its name to a new class.
    kept_crns = {each.crn for each in members_of(booking)} - {""} if replaced else set()
    unclaimed = [old for old in replaced if old.crn not in kept_crns]
    if same_name := [old for old in unclaimed if old.names & member.names]:
        return next((old for old in same_name if old.faculty_id == member.faculty_id), same_name[0])
    # A section that joins another one does not continue it.
    if len(replaced) == 1 and not member.position and unclaimed and unclaimed[0].names.isdisjoint(booking.names):
        return unclaimed[0]
    return namesakes.find_latest(member.faculty_id, is_short, "" if crn else None)


def _versions(member: ClassMember) -> list[ClassMember]:
    return [member.at(seq) for seq in (member.booking.number, *member.booking.correction_seqs)]


def _all_names(member: ClassMember) -> set[str]:
    return {name for version in _versions(member) for name in version.names}
