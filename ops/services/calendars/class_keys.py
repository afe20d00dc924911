"""Name a class in a student's address.

The key `Physics 02~2035-2~1` names the first class that visitors saw as Physics 02 in the term 2035-2. Only published
versions count, in the order of their appearance, so a key never changes its meaning and reveals nothing about a draft.
An address may also have a bare name, which selects every class that has it.
"""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from ops.services.calendars.class_chains import ClassChain, ClassMember, TermChains, members_of, term_chains
from ops.services.calendars.published_bookings import shown_versions, was_shown
from projections.rooms.domain.section_titles import section_title
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.timetable import section_names

_KEY: Final = re.compile(r"(?P<name_and_term>.[^~]*~.+)~(?P<ordinal>[1-9][0-9]{0,8})")
"""With `.+` for the name, an address with many separators would take seconds to match."""


class PublishedClass(NamedTuple):
    """A class that visitors have seen.

    key     for new links. It has the present name
    keys    all keys that select it, one for each name that it has had
    title   its own, also if it is cross-listed; "" if it has none
    chain   its members and their bookings
    """

    key: str
    keys: tuple[str, ...]
    name: str
    title: str
    term: str
    chain: ClassChain

    def is_selected_by(self, address: str) -> bool:
        named_bookings = (booking for booking in self.chain.bookings if address in section_names(booking))
        return address in self.keys or any(map(was_shown, named_bookings))


def classes_of_booking(history: RequestHistory, booking: Booking) -> list[PublishedClass]:
    """Return the classes that meet in a booking: its own, followed by the cross-listed ones.

    A requester's booking has none, nor has a booking of a draft, or one that was made for a class.
    """
    classes = (class_of_member(history, member) for member in members_of(booking))
    return [each for each in classes if each is not None]


def class_of_member(history: RequestHistory, member: ClassMember) -> PublishedClass | None:
    term = member.booking.term.name
    if not history.is_published(term):
        return None
    chains = term_chains(history, term)
    return chains.index(_TermKeys).describe(chains.chain_of(member))


def find_class_by_key(history: RequestHistory, address: str) -> PublishedClass | None:
    """Return None for a bare name, an unknown key, and the key of a draft."""
    if (match := _KEY.fullmatch(address)) is None:
        return None
    ordinal = int(match["ordinal"])
    for term in history.terms:  # both names may contain the separator
        name = match["name_and_term"].removesuffix(f"~{term}")
        if name != match["name_and_term"] and history.is_published(term):
            keys = term_chains(history, term).index(_TermKeys)
            if ordinal <= len(chains := list(keys.ordinals(name))):
                return keys.describe(chains[ordinal - 1])
    return None


def name_in_address(history: RequestHistory, address: str) -> str:
    """Return the name under which pages show a key or a bare name."""
    if (found := find_class_by_key(history, address)) is not None:
        return found.name
    match = _KEY.fullmatch(address)
    return address if match is None else match["name_and_term"].rpartition("~")[0] or address


class _TermKeys:
    """The keys of one term after one event."""

    def __init__(self, chains: TermChains) -> None:
        self._chains = chains
        self._ordinals: dict[str, dict[ClassChain, int]] = {}
        self._classes: dict[ClassChain, PublishedClass | None] = {}

    def ordinals(self, name: str) -> dict[ClassChain, int]:
        """Number the classes that visitors have seen under a name, in the order of their appearance."""
        if name in self._ordinals:
            return self._ordinals[name]
        appearances = []
        for member in self._chains.members_named(name):
            if first := next((version for version in self._shown(member) if version.name == name), None):
                appearances.append(first)
        chains = self._chains.chains_of(sorted(appearances, key=lambda version: (version.booking.seq, version.id)))
        ordinals = {chain: ordinal for ordinal, chain in enumerate(chains, 1)}
        if ordinals:  # any visitor can ask for names that do not exist
            self._ordinals[name] = ordinals
        return ordinals

    def describe(self, chain: ClassChain) -> PublishedClass | None:
        if chain not in self._classes:
            self._classes[chain] = self._build_class(chain)
        return self._classes[chain]

    def _build_class(self, chain: ClassChain) -> PublishedClass | None:
        versions = [version for member in chain.members for version in self._shown(member)]
        if not versions:
            return None
        term = self._chains.term
        names = dict.fromkeys(version.name for version in versions)
        keys = {name: f"{name}~{term}~{self.ordinals(name)[chain]}" for name in names}
        present = max(versions, key=_recency)
        title = section_title(present.booking.requirements, present.name)
        return PublishedClass(keys[present.name], tuple(keys.values()), present.name, title, term, chain)

    def _shown(self, member: ClassMember) -> Iterator[ClassMember]:
        for version in shown_versions(self._chains.history, member.booking):
            yield ClassMember(version, member.position)


def _recency(version: ClassMember) -> tuple[bool, int, int]:
    """Rank a class's versions: the last one of the latest booking that has rooms comes last."""
    booking = version.booking
    final = booking.at(booking.term.last_seq or booking.history.seq)
    return final.state == CONFIRMED, booking.number, booking.seq
