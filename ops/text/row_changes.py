"""Describe how a row of an import differs from its booking, and why it does not get what it asks for."""

from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from nodes.rooms.wire.messages import Res
from ops.lists.request_import import CrossListing
from ops.text.dates import meeting_in_words, requested_times_in_words
from ops.text.effects import altered_past_in_words, meeting_changes_in_words, move_in_words
from ops.text.import_plans import section_name
from ops.text.instructors import instructors_in_words
from ops.text.refusals import ENGLISH, translate_refusal
from ops.text.requests import room_counts_in_words
from ops.text.translations import Translations
from projections.rooms.commands import ACCEPTED, DENIED, UNAVAILABLE, Result
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.import_check import CheckRule, Violation
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.row_changes import DETAILS, NEEDS, ROOMS, SECTIONS, TIMES, FieldChange
from projections.rooms.planning.preview_results import PreviewRow
from projections.rooms.planning.solver.plan_types import Unassigned
from projections.rooms.planning.term_bookings import SupersededAllocation
from projections.rooms.planning.trial.replacements import OTHER_PART_REFUSED


class ValueChange(NamedTuple):
    """A `FieldChange` in words. `label` is the translated name of its field."""

    field: str
    label: str
    before: str
    after: str
    is_conflict: bool

    def to_json_fields(self) -> dict[str, Any]:
        """Return it as it appears in JSON."""
        return {"field": self.field, "before": self.before, "after": self.after, "conflict": self.is_conflict}


def change_in_words(change: FieldChange, calendar: TermCalendar | None, translate: Translations) -> ValueChange:
    field = change.field

    def describe_value(value: Any) -> str:
        if field == TIMES:
            return requested_times_in_words(value, calendar, translate)
        if isinstance(value, Requirements):  # instructors who teach only some meetings
            value = tuple(instructors_in_words(value, calendar, translate))
        if field == ROOMS:
            return room_counts_in_words(translate, *value)
        return (" / ".join(value) if isinstance(value, tuple) else str(value)) or translate("imports.no_value")

    before = describe_value(change.before)
    after = describe_value(change.after)
    if field == SECTIONS and sorted(change.before) == sorted(change.after) and change.before[1:]:
        before = ", ".join(change.before)  # they were separate, and a slash would say that they share a class
    return ValueChange(field, field_label(field, translate), before, after, change.is_conflict)


def field_label(field: str, translate: Translations) -> str:
    return translate.table("imports.fields").get(field.replace(".", "_"), field.removeprefix(DETAILS))


def allocations_in_words(
    allocations: Iterable[SupersededAllocation], calendar: TermCalendar | None, translate: Translations
) -> str:
    return "; ".join(
        f"{', '.join(allocation.rooms) or translate('plan.no_room')} "
        f"{requested_times_in_words(allocation.hours, calendar, translate)}"
        for allocation in allocations
    )


def meetings_in_words(row: PreviewRow, translate: Translations) -> Iterator[str]:
    """Yield a phrase for each group of meetings that a changed row removes, adds or moves to another room."""
    for effect in row.effects:
        if effect.calendar is not None:
            yield from altered_past_in_words(effect.past, translate)
            yield from meeting_changes_in_words(effect, translate)
            yield from (move_in_words(move, translate) for move in effect.moved if move.to)


def reason_in_words(
    row: PreviewRow,
    result: Result | Res | None,
    shortage: Unassigned | None,
    calendar: TermCalendar | None,
    translate: Translations,
) -> str:
    """Say why a row has no room, or is not applied."""
    bookings = allocations_in_words(row.former, calendar, translate)
    if row.violation is not None:
        return _violation_in_words(row.violation, translate)
    if row.conflict == Conflict.CORRECTED and (conflicts := [each for each in row.changes if each.is_conflict]):
        return "; ".join(_conflict_in_words(each, calendar, translate) for each in conflicts)
    if row.conflict is not None:
        return translate(f"imports.conflicts.{row.conflict}", bookings=bookings, room=row.wish.room)
    if row.is_released or result is None or result.status == ACCEPTED:
        return translate("imports.reasons.released")
    cause = _cause_in_words(row, result, shortage, translate)
    return translate("imports.reasons.kept", cause=cause, bookings=bookings) if row.is_refused and bookings else cause


def _conflict_in_words(change: FieldChange, calendar: TermCalendar | None, translate: Translations) -> str:
    words = change_in_words(change, calendar, translate)
    return translate("imports.conflicts.field", label=words.label, kept=words.before, listed=words.after)


def _violation_in_words(violation: Violation, translate: Translations) -> str:
    meeting = meeting_in_words(violation.meeting, translate)
    harm = translate(f"imports.violations.{violation.rule}", section=violation.section, meeting=meeting)
    button = translate("questions.use_list")
    if violation.is_waived_by_replace:
        remedy = translate("imports.remedies.replace", button=button)
    elif violation.rule in (CheckRule.LOST_MEETING, CheckRule.INVENTED_MEETING):
        remedy = translate("imports.remedies.overrule", button=button)
    else:
        remedy = translate("imports.remedies.reverse_edit", button=button)
    return translate("imports.conflicts.failed_check", harm=harm, remedy=remedy)


def _cause_in_words(row: PreviewRow, result: Result | Res, shortage: Unassigned | None, translate: Translations) -> str:
    if result.status != DENIED:
        code = result.code if result.code in translate.table("imports.codes") else "other"
        if code == "other" and result.status == UNAVAILABLE and not translate.shows_internals:
            code = "UNAVAILABLE"
        fallback = translate(f"imports.codes.{code}", reason=result.reason or result.status)
        return str(translate_refusal(result.reason, translate)) or fallback
    if row.is_refused and row.original and any(change.field == NEEDS and change.after for change in row.changes):
        return translate("imports.reasons.no_features")
    if row.is_refused and result.reason == OTHER_PART_REFUSED:
        return translate("imports.reasons.other_part")
    if row.is_refused:
        return translate("imports.reasons.no_room" if row.original else "imports.reasons.no_second_room")
    if shortage is not None:
        return translate(f"plan.causes.{shortage.cause}")
    if translate.language == ENGLISH and result.reason:
        return str(result.reason)
    requirements = row.wish.requirements
    if not requirements.hours:
        return translate("imports.reasons.none_left")
    return translate("imports.reasons.none_free", count=requirements.seats)


def cross_listing_in_words(group: CrossListing, translate: Translations) -> str:
    """Name cross-listed sections, with their enrollments and that of their combined request."""
    names = " + ".join(
        f"{section_name(member.program, member.fit)} ({member.requirements.seats})" for member in group.members
    )
    seats = group.request.requirements.seats
    is_capped = seats < sum(member.requirements.seats for member in group.members)
    return translate("cross_listed.capped" if is_capped else "cross_listed.one", names=names, count=seats)
