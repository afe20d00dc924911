"""Apply exported limited corrections and amendments to the allocations of `queries.allocations_from_export`."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final

from projections.rooms.correction_results import allocations_after
from projections.rooms.domain.catalog import LAB
from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.meeting_times import (
    Hours,
    Weeks,
    hour_texts,
    parse_meeting_times,
    parse_week_ranges,
    week_texts,
)
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import Placement, Placements
from projections.rooms.domain.requirements import Requirements, parse_dated_span, parse_span
from projections.rooms.domain.term_calendar import Break, TermCalendar
from projections.rooms.events import Amended, Corrected, PlacementMoved
from projections.rooms.history.booking import differ_only_in_question
from projections.rooms.queries.allocations import Allocation

_Body = Mapping[str, Any]
_Active = Mapping[tuple[int, Any], Allocation]


class ExportedPlacements:
    """The rooms and the calendar of one term, as far as placements depend on them."""

    def __init__(self, rooms: Sequence[_Body]) -> None:
        self._room_kinds: dict[str, str] = {}
        self._calendar: TermCalendar | None = None
        self._requirements: dict[tuple[int, Any], Requirements] = {}
        self.replace_catalog(rooms, {})

    def replace_catalog(self, rooms: Sequence[_Body], renamed: Mapping[str, str]) -> None:
        listed_kinds = {room["id"]: room["kind"] for room in rooms}
        self._room_kinds = listed_kinds | {
            room: kind for room, kind in self._room_kinds.items() if room not in {*listed_kinds, *renamed}
        }

    def confirm(self, proposal: _Body) -> Requirements:
        """Record and return the requirements of a confirmed request, given the body of its `Reserved` event."""
        requirements = self._requirements[_transaction_key(proposal)] = Requirements(
            **_parse_requirement_fields(proposal)
        )
        return requirements

    def set_dates(self, body: _Body, allocations: Iterable[Allocation]) -> None:
        breaks = [
            tuple(term_break[name] for name in Break._fields if name in term_break) for term_break in body["pauses"]
        ]
        calendar = self._calendar = TermCalendar.from_plain(body["first"], body["last"], breaks)
        for allocation in allocations:
            allocation.placements = tuple(
                RoomPlacement(room, dated_times._replace(calendar=calendar))
                for room, dated_times in allocation.placements
            )

    def is_cancelled(self, transaction: tuple[int, Any]) -> bool:
        return self._requirements[transaction].is_cancelled

    @staticmethod
    def needs_placements(body: _Body, active: _Active) -> bool:
        """Return whether a correction does more than replace rooms for all meetings."""
        return (
            "at" in body
            or "amendments" in body
            or any(
                change["room"] is None
                or "hours" in change
                or "weeks" in change
                or active[_transaction_key(change)].placements
                for change in body["changes"]
            )
        )

    def correct(self, body: _Body, active: _Active, ts_us: int) -> None:
        ids = list(self._room_kinds)
        index = {room: position for position, room in enumerate(ids)}
        changes = tuple(
            PlacementMoved(
                *_transaction_key(change),
                index.get(change["room"]),
                index.get(change["to"]),
                *_parse_period(change),
                "as_lab" in change,
            )
            for change in body["changes"]
        )
        at = tuple(map(_parse_period, body["at"])) if "at" in body else None
        amendments = tuple(map(_parse_amendment, body.get("amendments", ())))
        event = Corrected(number=0, changes=changes, closed=(), reopened=(), reason="", at=at, amendments=amendments)
        moved_keys = set(map(_transaction_key, body["changes"]))
        for key, (requirements, placements, _) in allocations_after(
            event, lambda key: (self._requirements[key], _placements(active[key], self._requirements[key], index))
        ).items():
            is_corrected = key in moved_keys or not differ_only_in_question(self._requirements[key], requirements)
            allocation, self._requirements[key] = active[key], requirements
            allocation.hours = hour_texts(requirements.hours) or ()
            allocation.weeks = week_texts(requirements.weeks) or ()
            as_labs = [ids[placement.room] for placement in placements if placement.as_lab]
            allocation.classrooms = [ids[placement.room] for placement in placements if not placement.as_lab]
            allocation.labs = [room for room in as_labs if self._room_kinds[room] == LAB]
            allocation.mobile = [room for room in as_labs if self._room_kinds[room] != LAB]
            is_split = any(placement.times != Times.of(requirements.times) for placement in placements)
            room_placements = (
                RoomPlacement(ids[placement.room], DatedTimes(placement.times, requirements.times, self._calendar))
                for placement in placements
            )
            allocation.placements = tuple(room_placements) if is_split else ()
            if is_corrected:
                allocation.corrected = ts_us


def _transaction_key(body: _Body) -> tuple[int, str]:
    return body["faculty_id"], body["transaction_id"]


def _parse_period(body: _Body) -> tuple[Hours, Weeks]:
    return parse_meeting_times(body.get("hours", ())), parse_week_ranges(body.get("weeks", ()))


def _parse_amendment(body: _Body) -> Amended:
    values = _parse_requirement_fields(body)
    seats = values.pop("seats")
    hours = values.pop("hours")
    weeks = values.pop("weeks")
    return Amended(*_transaction_key(body), seats, hours, weeks, tuple(values.items()))


def _parse_requirement_fields(body: _Body) -> dict[str, Any]:
    """Reverse `Requirements.to_message_fields` for the fields that a body has. An empty value means the default."""
    return {
        name: _PARSERS.get(name, _to_tuples)(value) if value else Requirements._field_defaults[name]
        for name, value in body.items()
        if name in Requirements._fields
    }


def _to_tuples(value: Any) -> Any:
    """Convert JSON arrays, and objects as their pairs, to tuples."""
    if isinstance(value, dict):
        return tuple(value.items())
    return tuple(map(_to_tuples, value)) if isinstance(value, list | tuple) else value


_PARSERS: Final[Mapping[str, Callable[[Any], Any]]] = {
    "hours": parse_meeting_times,
    "weeks": parse_week_ranges,
    "schedule": lambda texts: tuple(map(parse_span, texts)),
    "dates": lambda texts: tuple(map(parse_dated_span, texts)),
    "assignments": lambda items: tuple(
        (item["account"], parse_meeting_times(item["hours"]), parse_week_ranges(item["weeks"])) for item in items
    ),
}


def _placements(allocation: Allocation, requirements: Requirements, index: Mapping[str, int]) -> Placements:
    times_by_room = {room: dated_times.stored for room, dated_times in allocation.placements}
    rooms = sorted((*allocation.classrooms, *allocation.labs, *allocation.mobile), key=index.__getitem__)
    all_times = Times.of(requirements.times)
    return tuple(
        Placement(index[room], times_by_room.get(room, all_times), room not in allocation.classrooms) for room in rooms
    )
