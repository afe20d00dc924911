"""Apply exported limited corrections and amendments to the allocations of `queries.allocations_from_export`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from projections.rooms.correction_results import allocations_after
from projections.rooms.domain.catalog import LAB
from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.meeting_times import Hours, Weeks, hour_texts, hours_of, week_texts, weeks_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import Placement, Placements
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.events import Amended, Corrected, PlacementMoved
from projections.rooms.queries.allocations import Allocation

_Body = Mapping[str, Any]
_Active = Mapping[tuple[int, Any], Allocation]


class ExportedPlacements:
    """The rooms and the calendar of one term, as far as placements depend on them."""

    def __init__(self, rooms: Sequence[_Body]) -> None:
        self._kinds: dict[str, str] = {}
        self._calendar: TermCalendar | None = None
        self.relist(rooms, {})

    def relist(self, rooms: Sequence[_Body], renamed: Mapping[str, str]) -> None:
        listed_kinds = {room["id"]: room["kind"] for room in rooms}
        self._kinds = listed_kinds | {
            room: kind for room, kind in self._kinds.items() if room not in {*listed_kinds, *renamed}
        }

    def set_dates(self, body: _Body, allocations: Iterable[Allocation]) -> None:
        breaks = [(term_break["first"], term_break["last"], term_break["name"]) for term_break in body["pauses"]]
        calendar = self._calendar = TermCalendar.from_plain(body["first"], body["last"], breaks)
        for allocation in allocations:
            allocation.placements = tuple(
                RoomPlacement(room, dated_times._replace(calendar=calendar))
                for room, dated_times in allocation.placements
            )

    @staticmethod
    def is_needed(body: _Body, active: _Active) -> bool:
        """Return whether a correction does more than replace rooms for all meetings."""
        return "at" in body or "amendments" in body or any(
            change["room"] is None or "hours" in change or "weeks" in change or active[_key(change)].placements
            for change in body["changes"]
        )  # fmt: skip

    def correct(self, body: _Body, active: _Active, ts_us: int) -> None:
        ids = list(self._kinds)
        index = {room: position for position, room in enumerate(ids)}
        changes = tuple(
            PlacementMoved(
                *_key(change), index.get(change["room"]), index.get(change["to"]), *_period(change), "as_lab" in change
            )
            for change in body["changes"]
        )
        at = tuple(map(_period, body["at"])) if "at" in body else None
        amendments = tuple(
            Amended(*_key(amendment), amendment["seats"], *_period(amendment))
            for amendment in body.get("amendments", ())
        )
        event = Corrected(number=0, changes=changes, closed=(), reopened=(), reason="", at=at, amendments=amendments)
        for key, (requirements, placements, _) in allocations_after(
            event, lambda key: _requirements_and_placements(active[key], index)
        ).items():
            allocation = active[key]
            allocation.hours, allocation.weeks = (
                hour_texts(requirements.hours) or (),
                week_texts(requirements.weeks) or (),
            )
            as_labs = [ids[placement.room] for placement in placements if placement.as_lab]
            allocation.classrooms = [ids[placement.room] for placement in placements if not placement.as_lab]
            allocation.labs = [room for room in as_labs if self._kinds[room] == LAB]
            allocation.mobile = [room for room in as_labs if self._kinds[room] != LAB]
            is_split = any(placement.times != Times.of(requirements.times) for placement in placements)
            room_placements = (
                RoomPlacement(ids[placement.room], DatedTimes(placement.times, requirements.times, self._calendar))
                for placement in placements
            )
            allocation.placements, allocation.corrected = tuple(room_placements) if is_split else (), ts_us


def _key(body: _Body) -> tuple[int, str]:
    return body["faculty_id"], body["transaction_id"]


def _period(body: _Body) -> tuple[Hours, Weeks]:
    return hours_of(body.get("hours", ())), weeks_of(body.get("weeks", ()))


def _requirements_and_placements(allocation: Allocation, index: Mapping[str, int]) -> tuple[Requirements, Placements]:
    requirements = Requirements(hours=hours_of(allocation.hours), weeks=weeks_of(allocation.weeks))
    times_by_room = {room: dated_times.stored for room, dated_times in allocation.placements}
    rooms = sorted((*allocation.classrooms, *allocation.labs, *allocation.mobile), key=index.__getitem__)
    all_times = Times.of(requirements.times)
    return requirements, tuple(
        Placement(index[room], times_by_room.get(room, all_times), room not in allocation.classrooms) for room in rooms
    )
