"""Refuse a correction that finds no room for some meetings."""

from collections.abc import Sequence
from typing import Any

from projections.rooms.commands import NOT_FREE, DetailedReason, ReasonCode
from projections.rooms.decisions.blocking_requests import PendingRequests, suitable_rooms
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.replacement_rooms import replacement_requirements
from projections.rooms.decisions.requested_changes import CorrectionRefused, Step
from projections.rooms.decisions.scratch_occupancy import FreeRooms, program_or_title, section_name
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.periods import NEVER
from projections.rooms.state.write_model import WriteModel


class NoRoom(CorrectionRefused):
    """Raised if these `steps` find no room for some meetings."""

    def __init__(self, reason: str, steps: Sequence[Step]) -> None:
        super().__init__(NOT_FREE, reason)
        self.steps = steps


def no_room_reason(
    state: WriteModel, catalog: Catalog, failed_steps: Sequence[Step], free_rooms: FreeRooms, requests: PendingRequests
) -> DetailedReason:
    """Describe the first section without a room. If there are several, the value `sections` names them all."""
    step = failed_steps[0]
    requirements = replacement_requirements(catalog, step)
    old_room = step.preferred if step.move.room is None else step.move.room
    program = program_or_title(state, step.section.key)
    room = "" if old_room is None else catalog.ids[old_room]
    needs = f" with {requirements}" if str(requirements) else ""
    instead_text = f" instead of {room}" if room else ""
    text = f"no other room{needs} is free{requirements.times_suffix} for {program}{instead_text}"
    values: dict[str, Any] = {
        "program": program,
        "room": room,
        "hours": hour_texts(requirements.hours),
        "weeks": week_texts(requirements.weeks),
    }
    if step.is_for_seats:
        values["people"] = people = step.section.headcount
        text = f"too few seats are free{requirements.times_suffix} for the {people} people of {program}"
        requirements = step.section.fit
        text += f", in rooms with {requirements}" if str(requirements) else ""
    rooms = suitable_rooms(catalog, step.section.key[0], requirements, is_lab=step.move.as_lab)
    unplaced_times = step.move.times if step.is_for_seats else NEVER
    for move in step.result:  # the search has already taken rooms for the other meetings
        if move.to is None:
            unplaced_times |= move.times
    if held := requests.find_held_room(rooms, free_rooms, unplaced_times, step.section.fit.times):
        text += f"; room {held.room} is held for pending request {held.request}, {held.name}"
        values |= held.to_reason_values()
    failed_keys = dict.fromkeys(failed_step.section.key for failed_step in failed_steps)
    names = [truncate_reason(section_name(state, key)) for key in failed_keys]
    if len(names) > 1:
        text += f"; {len(names)} sections have none: {', '.join(names)}"
        values["sections"] = names
    return DetailedReason.of(truncate_reason(text), ReasonCode.NO_OTHER_ROOM, values)
