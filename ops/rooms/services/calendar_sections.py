"""Select the sections that a calendar shows."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.name_matching import spelling
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory, TermRoomHistory

ROOM: Final = "room"
BUILDING: Final = "building"
PROGRAM: Final = "program"


class SectionVersion(NamedTuple):
    """A section's meeting times (`Requirements.times`), and when it has each single room."""

    hours: Hours
    placements: tuple[tuple[str, Times], ...]


class CalendarSection(NamedTuple):
    """A confirmed request and its earlier versions.

    id           the transaction id and the request number, since a later term may reuse a transaction id
    versions     the request as confirmed and after each correction
    sequence     the number of later events that can affect it: its corrections, new term dates and new catalogs
    changed_us   the log time of the last such event, or of the confirmation
    """

    id: str
    names: tuple[str, ...]
    versions: tuple[SectionVersion, ...]
    sequence: int
    changed_us: int


class TermSections(NamedTuple):
    """The sections of one term that a calendar shows. `rooms` limits it to the meetings in these rooms."""

    calendar: TermCalendar | None
    sections: tuple[CalendarSection, ...]
    rooms: tuple[str, ...] | None = None


def select_sections(
    history: RequestHistory, term: str, *, room: str | None = None, building: str | None = None,
    program: str | None = None,
) -> TermSections:  # fmt: skip
    """Return a term's confirmed sections, optionally filtered. A closed term is shown in its final state."""
    term_history = history.terms[term]
    seq, catalog = term_history.last_seq or history.seq, term_history.catalog
    if room is not None and (position := term_history.position_of(room)) is not None:
        room = catalog.ids[position]  # a feed may use a room's former name
    rooms = None
    positions: Iterable[int] = term_history.given
    if room is not None or building is not None:
        rooms = tuple(
            single.id for single in catalog.single if room in (None, single.id) and building in (None, single.building)
        )
        positions = [
            index
            for index, candidate in enumerate(catalog.rooms)
            if set(candidate.parts or (candidate.id,)) & set(rooms)
        ]
    sections = tuple(
        _section(history, term_history, row) for row in _confirmed_rows(history, term_history, positions)
        if program is None or program in _programs(history, row)
    )  # fmt: skip
    return TermSections(term_history.calendar_at(seq), sections, rooms)


def select_for_feed(history: RequestHistory, kind: str, name: str) -> tuple[TermSections, ...]:
    """Return the sections of a room, building or program in all open terms that have dates."""
    return tuple(select_sections(history, term, **{kind: name}) for term in feed_terms(history))


def feed_terms(history: RequestHistory) -> list[str]:
    """Return the terms that feeds show: the open ones that have dates."""
    return [
        name for name, term in history.terms.items() if term.closed_seq is None and term.calendar_at(history.seq)
    ]  # fmt: skip


def find_subject(history: RequestHistory, kind: str, text: str, term_names: Iterable[str]) -> str | None:
    """Return the name of a room or building of these terms, or of a program, ignoring spelling variants."""
    terms = [history.terms[name] for name in term_names]
    if kind == PROGRAM:
        rows = (row for term in terms for row in _confirmed_rows(history, term, term.given))
        names = {*history.programs.values(), *(name for row in rows for name in _programs(history, row))}
    else:
        names = {room.id if kind == ROOM else room.building for term in terms for room in term.catalog.single}
    if text in names:
        return text
    return min((name for name in names if spelling(name) == spelling(text)), default=None)


def _confirmed_rows(history: RequestHistory, term: TermRoomHistory, positions: Iterable[int]) -> list[int]:
    """Return the confirmed, unreleased requests that have or once had one of the rooms at these catalog positions."""
    seq = term.last_seq or history.seq
    marks: set[int] = set()
    for position in positions:
        marks.update(term.given.get(position, ()), (move.mark for move in term.moved.get(position, ())))
    rows = {mark // 2 for mark in marks}
    return sorted(row for row in rows if 0 < history.answered[row] <= seq and not 0 < history.ended[row] <= seq)


def _programs(history: RequestHistory, row: int) -> tuple[str, ...]:
    """Return a request's program, and the names of its cross-listed sections with and without their last word."""
    also = (history.wish_of(row).fit or ANY).also
    return history.program_of(row), *also, *(name.rpartition(" ")[0] or name for name in also)


def _section(history: RequestHistory, term: TermRoomHistory, row: int) -> CalendarSection:
    confirmed, rooms = history.answered[row], term.catalog.rooms
    corrections = [version.seq for version in history.versions.get(row, ())[1:]]
    versions = tuple(
        SectionVersion(
            (history.wish_at(row, seq).fit or ANY).times,
            tuple(
                (part, placement.times) for placement in history.placements(row, seq)
                for part in rooms[placement.room].parts or (rooms[placement.room].id,)
            ),
        )
        for seq in (confirmed, *corrections)
    )  # fmt: skip
    changes = [seq for seq in (*corrections, *term.dated_seqs, *term.relisted_seqs) if seq > confirmed]
    requirements = history.wish_of(row).fit or ANY
    return CalendarSection(
        id=f"{history.transaction_id(row)}-{history.decided[row]}",
        names=(f"{history.program_of(row)} {requirements.group}".strip(), *requirements.also),
        versions=versions,
        sequence=len(changes),
        changed_us=history.ts_us(max(changes, default=confirmed)),
    )
