"""The sections that a previewed correction affects, and the rooms that a user may choose for them."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from markupsafe import Markup
from starlette.datastructures import FormData
from starlette.exceptions import HTTPException

from ops.services.bookings.correction_effects import with_alternative_room
from ops.text.corrections import (
    section_rooms_in_words,
    section_state_in_words,
)
from ops.text.dates import dates_in_words, requested_times_in_words
from ops.text.effects import crowding_in_words, schedule_changes_in_words
from ops.text.placements import append_date_limits
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from ops.web.actions.commands import REOPEN
from ops.web.actions.unconfirmed_corrections import (
    UNDO,
    PendingCorrection,
)
from ops.web.rooms.pages.room_changes.section_details import section_details_in_words
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.effects import BookingEffect


class AffectedSectionRow(NamedTuple):
    """A section in a preview. `field` names the form field in which the user may choose one of `alternatives`."""

    request: int
    name: str
    needs: str
    former_rooms: str
    new_rooms: Sequence[str]
    unplaced_dates: str
    warning: str
    field: str
    alternatives: Sequence[Room]
    changes: Sequence[str]
    lost_rooms: str | None
    only_adds_rooms: bool


def _new_rooms(section: BookingEffect, translate: Translations) -> list[str]:
    """Return each room that a section gets, with its dates."""
    rooms: dict[str, DatedTimes] = {}
    for _, destination, dated_times in section.room_changes:
        if destination is not None:
            rooms[destination] = dated_times._replace(
                stored=dated_times.stored | rooms.get(destination, dated_times).stored
            )
    return [append_date_limits(room, dated_times, translate) for room, dated_times in rooms.items()]


def affected_section_rows(
    pending_correction: PendingCorrection, translate: Translations, field_prefix: str = ""
) -> Iterator[AffectedSectionRow]:
    kind = pending_correction.origin.kind
    for index, section in enumerate(pending_correction.sections):
        key, old_section = section.key, pending_correction.before[section.key]
        nowhere = translate("effects.no_room") if old_section.unplaced else ""
        old_rooms = dict.fromkeys(filter(None, (move.room or nowhere for move in section.room_changes)))
        old_text = ", ".join(old_rooms) or section_rooms_in_words(old_section, translate)
        unplaced_dates = "" if section.unplaced is None else dates_in_words(section.unplaced, translate)
        if section.unplaced is not None and not unplaced_dates:
            times_text = requested_times_in_words(section.requirements.times, pending_correction.calendar, translate)
            unplaced_dates = times_text or translate("reason.all_week")
        lost_rooms = abbreviate_room_ids([move.room for move in section.moved if move.room and not move.to])
        yield AffectedSectionRow(
            old_section.request,
            section.name,
            section_details_in_words(section.name, section.requirements, pending_correction.calendar, translate),
            old_text if section.requirements == old_section.fit else section_state_in_words(old_section, translate),
            _new_rooms(section, translate),
            unplaced_dates,
            crowding_in_words(section, translate) if section.over_capacity else "",
            _room_field_name(field_prefix, index),
            ()
            if kind in (REOPEN, UNDO) or pending_correction.result_seq is not None
            else pending_correction.alternatives.get(key, ()),
            list(schedule_changes_in_words(section, translate)),
            lost_rooms,
            only_adds_rooms=bool(section.room_changes and not old_rooms),
        )


def _room_field_name(prefix: str, index: int) -> str:
    return f"{prefix}aula-{index}"


def with_chosen_rooms(
    pending_correction: PendingCorrection, form: FormData, field_prefix: str = ""
) -> CorrectPlacements:
    """Return the previewed correction with the alternative rooms that the user chose."""
    command = pending_correction.command
    for index, section in enumerate(pending_correction.sections):
        if room := str(form.get(_room_field_name(field_prefix, index), "")):
            offered = pending_correction.alternatives.get(section.key, ())
            if section.unplaced is None or all(alternative.id != room for alternative in offered):
                raise HTTPException(400)
            command = with_alternative_room(command, section, room)
    return command


def outcome_sentences(
    kind: str,
    rows: Sequence[AffectedSectionRow],
    sections: Sequence[BookingEffect],
    translate: Translations,
    *,
    is_done: bool,
) -> Iterator[Markup]:
    """Yield how many sections move or find no room. One that lacks a room for any meeting counts as unplaced only."""
    tense = "done" if is_done else "planned"
    unplaced_count = sum(bool(row.unplaced_dates) for row in rows)
    moving = sum(bool(row.new_rooms) and not row.unplaced_dates for row in rows)
    unseated = sum(section.unseated for section in sections)
    if kind == REOPEN and rows:  # all of them move back, even those that lack a room on other dates
        yield translate.translate_html("preview.done.returning" if is_done else "preview.may_return", count=len(rows))
    elif kind == UNDO and moving:
        yield translate.translate_html(f"preview.{tense}.returning", count=moving)
    elif moving or not (unplaced_count or unseated):
        yield translate.translate_html(f"preview.{tense}.moving", count=moving)
    if unplaced_count:
        key = "preview.still_unplaced" if kind == REOPEN else f"preview.{tense}.unplaced"
        yield translate.translate_html(key, count=unplaced_count)
    if unseated:
        yield translate.translate_html("preview.unseated", count=unseated)
