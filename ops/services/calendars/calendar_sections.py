"""Select the sections that a calendar shows."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import ANY, display_name
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory, TermRoomHistory
from projections.rooms.queries.effects import booking_at

ROOM: Final = "room"
BUILDING: Final = "building"
PROGRAM: Final = "program"


class ChangeStamp(NamedTuple):
    """An event's position among those that affected a section, 0 for its confirmation, and its log time."""

    sequence: int
    changed_us: int


class SectionVersion(NamedTuple):
    """A section after one event.

    hours        its meeting times (`Requirements.times`)
    meetings     those that take place; fewer than `hours` after a release from some day on
    placements   when it has each single room
    summary      its names and title
    """

    hours: Hours
    meetings: Times
    is_all_week: bool
    placements: tuple[tuple[str, Times], ...]
    summary: str
    stamp: ChangeStamp


class CalendarSection(NamedTuple):
    """A confirmed request and its earlier versions.

    id           the transaction id and the request number, since a later term may reuse a transaction id
    versions     the request as confirmed, after each correction, and after its release
    term_stamp   the last change of the term's dates or catalog, which can affect every meeting
    """

    id: str
    versions: tuple[SectionVersion, ...]
    term_stamp: ChangeStamp


class TermSections(NamedTuple):
    """The sections of one term that a calendar shows. `rooms` limits it to the meetings in these rooms."""

    calendar: TermCalendar | None
    sections: tuple[CalendarSection, ...]
    rooms: tuple[str, ...] | None = None


def select_sections(
    history: RequestHistory,
    term: str,
    *,
    room: str | None = None,
    building: str | None = None,
    program: str | None = None,
) -> TermSections:
    """Return a term's confirmed sections, and the released ones that have met, optionally filtered.

    A joined room stands for its parts. A closed term is shown in its final state.
    """
    term_history = history.terms[term]
    seq, catalog = term_history.last_seq or history.seq, term_history.catalog
    rooms = None
    positions: Iterable[int] = term_history.given
    if room is not None or building is not None:
        rooms = _selected_single_room_ids(term_history, room, building)
        positions = [
            index
            for index, candidate in enumerate(catalog.rooms)
            if set(candidate.parts or (candidate.id,)) & set(rooms)
        ]
    sections = tuple(
        _build_calendar_section(history, term_history, row)
        for row in _confirmed_rows(history, term_history, positions)
        if program is None or program in _program_names(history, row)
    )
    return TermSections(term_history.calendar_at(seq), sections, rooms)


def _selected_single_room_ids(term: TermRoomHistory, room: str | None, building: str | None) -> tuple[str, ...]:
    candidates = [single.id for single in term.catalog.single_rooms if building in (None, single.building)]
    if room is None:
        return tuple(candidates)
    position = term.position_of(room)  # a feed may use a room's former name
    parts = () if position is None else term.catalog.rooms[position].parts or (term.catalog.ids[position],)
    return tuple(candidate for candidate in candidates if candidate in parts)


def select_feed_sections(history: RequestHistory, kind: str, name: str) -> tuple[TermSections, ...]:
    """Return the sections of a room, building or program in all open terms that have dates."""
    return tuple(select_sections(history, term, **{kind: name}) for term in terms_shown_in_feeds(history))


def terms_shown_in_feeds(history: RequestHistory) -> list[str]:
    """Return the terms that feeds show: the open ones that have dates."""
    return [
        term_name
        for term_name, term in history.terms.items()
        if term.closed_seq is None and term.calendar_at(history.seq)
    ]


def find_feed_subject(history: RequestHistory, kind: str, text: str, term_names: Iterable[str]) -> str | None:
    """Return the name of a room or building of these terms, or of a program, ignoring spelling variants."""
    terms = [history.terms[term_name] for term_name in term_names]
    if kind == PROGRAM:
        rows = (row for term in terms for row in _confirmed_rows(history, term, term.given))
        names = {*history.programs.values(), *(term_name for row in rows for term_name in _program_names(history, row))}
    else:
        names = {room.id if kind == ROOM else room.building for term in terms for room in term.catalog.current_rooms}
    if text in names:
        return text
    return min((term_name for term_name in names if normalize_name(term_name) == normalize_name(text)), default=None)


def _confirmed_rows(history: RequestHistory, term: TermRoomHistory, positions: Iterable[int]) -> list[int]:
    """Return the confirmed requests with meetings that have or once had a room at one of these catalog positions."""
    seq = term.last_seq or history.seq
    marks: set[int] = set()
    for position in positions:
        marks.update(term.given.get(position, ()), (move.mark for move in term.moved.get(position, ())))
    rows = sorted(row for row in {mark // 2 for mark in marks} if 0 < history.answered[row] <= seq)
    return [row for row in rows if not history.ending_seq_at(row, seq) or history.past_placements(row, seq)]


def _program_names(history: RequestHistory, row: int) -> tuple[str, ...]:
    """Return a request's program, and its further names with and without their last word."""
    names = (history.parameters_of(row).fit or ANY).further_names
    return history.program_of(row), *names, *(name.rpartition(" ")[0] or name for name in names)


def _build_calendar_section(history: RequestHistory, term: TermRoomHistory, row: int) -> CalendarSection:
    confirmed = history.answered[row]
    own_seqs = [confirmed, *(version.seq for version in history.versions.get(row, ())[1:])]
    for reinstatement in history.reinstatements.get(row, ()):
        own_seqs += reinstatement.released_seq, reinstatement.seq
    if history.dated_release_at(row, history.seq):
        own_seqs.append(history.ended[row])
    own_seqs.sort()
    term_seqs = [seq for seq in (*term.date_change_seqs, *term.catalog_change_seqs) if seq > confirmed]
    stamps = {
        seq: ChangeStamp(sequence, history.ts_us(seq)) for sequence, seq in enumerate(sorted((*own_seqs, *term_seqs)))
    }
    return CalendarSection(
        id=f"{history.transaction_id(row)}-{history.decided[row]}",
        versions=tuple(
            _build_section_version(booking_at(history, row, seq), term.catalog, stamps[seq]) for seq in own_seqs
        ),
        term_stamp=stamps[max(term_seqs, default=confirmed)],
    )


def _build_section_version(booking: BookingState, catalog: Catalog, change_stamp: ChangeStamp) -> SectionVersion:
    """Describe a booking with the room names of `catalog`, which is the current one."""
    requirements = booking.requirements
    placements = []
    for placement in booking.placements:
        room = catalog.rooms[placement.room]
        placements += [(part, placement.times) for part in room.parts or (room.id,)]
    names = " / ".join((display_name(booking.program, requirements), *requirements.also))
    return SectionVersion(
        hours=requirements.times,
        meetings=Times.of(requirements.times) - booking.released,
        is_all_week=not requirements.hours,
        placements=tuple(placements),
        summary=names if requirements.title in names else f"{names}: {requirements.title}",
        stamp=change_stamp,
    )
