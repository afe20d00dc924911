"""Describe the changed rows and the cross-listed sections of an import, for terminals and pages."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Final

from nodes.imports.requests import CrossListing
from ops.text.dates import requested_in_words
from ops.text.import_plans import section_name
from ops.text.meeting_times import listed
from ops.text.translations import Translations
from projections.rooms.commands import DENIED
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.preview import ListPreview, PreviewRow

_EFFECTS: Final = "refused", "too_small", "moves", "stays"
"""The possible effects of a change on a section, most urgent first."""


def former_in_words(row: PreviewRow, calendar: TermCalendar | None, translate: Translations) -> str:
    """Describe a section's rooms and times before the imported row changes them."""
    return "; ".join(
        f"{', '.join(allocation.rooms) or translate('plan.no_room')} "
        f"{requested_in_words(allocation.hours, calendar, translate)}"
        for allocation in row.former
    )


def difference_in_words(row: PreviewRow, calendar: TermCalendar | None, translate: Translations) -> str:
    """Like `former_in_words`, followed by the enrollment and times to which the row changes them."""
    requirements, changes = row.wish.fit or ANY, []
    if row.has_other_times:
        changes.append(translate("changes.times", times=requested_in_words(requirements.times, calendar, translate)))
    if len(row.former) == 1 and row.former[0].seats != requirements.seats:
        changes.append(translate("changes.enrollment", before=row.former[0].seats, after=requirements.seats))
    return former_in_words(row, calendar, translate) + (f" ({', '.join(changes)})" if changes else "")


def _rooms(row: PreviewRow) -> Sequence[str]:
    result = row.result
    return (*result.classrooms, *result.mobile, *result.labs) if result.now is None else result.now


def _effect(row: PreviewRow) -> str:
    if row.is_refused or row.too_small:
        return "refused" if row.is_refused else "too_small"
    return "stays" if set(_rooms(row)) == {room for allocation in row.former for room in allocation.rooms} else "moves"


def changes_in_words(preview: ListPreview, translate: Translations) -> str:
    """Count the changed rows by their effect, or return "" if there are none."""
    counts = Counter(map(_effect, preview.changed))
    effects = [translate(f"changes.{effect}", count=counts[effect]) for effect in reversed(_EFFECTS) if counts[effect]]
    return translate("changes.summary", count=counts.total(), effects=listed(effects, translate)) if effects else ""


def change_in_words(row: PreviewRow, calendar: TermCalendar | None, translate: Translations) -> str:
    """Say what a changed row does to its section, or return "" if it simply keeps its rooms."""
    effect, rooms = _effect(row), ", ".join(_rooms(row)) or translate("plan.no_room")
    if effect == "refused":
        cause = translate("changes.no_room" if row.original else "changes.no_second_room")
        cause = cause if row.result.status == DENIED else row.result.reason or cause
        return translate("changes.kept", cause=cause, former=former_in_words(row, calendar, translate))
    if effect == "too_small":
        students = (row.wish.fit or ANY).seats
        return translate(
            "changes.over", rooms=listed(row.too_small, translate), count=len(row.too_small), students=students
        )
    former_rooms = ", ".join(
        dict.fromkeys(room for allocation in row.former for room in allocation.rooms)
    ) or translate("plan.no_room")
    return translate("changes.move", before=former_rooms, rooms=rooms) if effect == "moves" else ""


def notable_changes(preview: ListPreview, translate: Translations) -> Sequence[str]:
    """Describe each changed row that does not simply keep its rooms, most urgent first."""
    rows = sorted(preview.changed, key=lambda row: _EFFECTS.index(_effect(row)))
    return [
        f"{section_name(row.wish.program, row.wish.fit)} ({translate('plan.row', line=str(row.wish.line))}): {text}"
        for row in rows if (text := change_in_words(row, preview.calendar, translate))
    ]  # fmt: skip


def cross_listing_in_words(group: CrossListing, translate: Translations) -> str:
    """Name cross-listed sections, with their enrollments and that of their combined request."""
    names = " + ".join(
        f"{section_name(member.program, member.fit)} ({(member.fit or ANY).seats})" for member in group.members
    )
    seats = (group.request.fit or ANY).seats
    is_capped = seats < sum((member.fit or ANY).seats for member in group.members)
    return translate("cross_listed.capped" if is_capped else "cross_listed.one", names=names, count=seats)
