"""Describe the plan of an import, for terminals and pages."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from ops.text.dates import date_in_words, requested_times_in_words
from ops.text.meeting_times import hours_with_full_day_names, join_with_and
from ops.text.translations import Translations
from projections.rooms.commands import ACCEPTED
from projections.rooms.domain.meeting_times import weeks_in
from projections.rooms.domain.requirements import ANY, Requirements, display_name
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.preview_results import ListPreview, PreviewRow
from projections.rooms.planning.solver.plan_types import Cause, Plan, Unassigned

_NAMED_BOOKINGS_MAX: Final = 20


class FullSlotText(NamedTuple):
    """A sentence about a full time slot, and the rows that compete for its rooms."""

    sentence: str
    rows: Sequence[PreviewRow]


def section_name(program: str, requirements: Requirements | None) -> str:
    """Return a course's name, followed by the section if there is one, and by any cross-listed sections."""
    return " / ".join((display_name(program, requirements), *(requirements or ANY).also))


def outcome_in_words(preview: ListPreview, translate: Translations) -> str:
    """Say how many sections get a room, stay cancelled, cannot be changed, lack seats, or are in their own room."""
    total = len(preview.rows)
    refused_count = sum(row.is_refused and row.has_room for row in preview.rows)
    sentences = []
    around_dates_count = sum(bool(row.taken_dates) for row in preview.rows)
    assigned_count = preview.assigned_count - around_dates_count
    # "No section gets a room" would be false if some get one for most of their dates.
    if assigned_count < total and (assigned_count or not around_dates_count):
        key = "plan.assigned_on_every_date" if around_dates_count else "plan.assigned"
        sentences.append(translate(key, count=assigned_count, total=total))
    if around_dates_count:
        sentences.append(translate("imports.headings.taken_dates", count=around_dates_count) + ".")
    if cancelled_count := sum(row.is_released for row in preview.rows):
        sentences.append(translate("plan.stay_cancelled", count=cancelled_count))
    if refused_count:
        sentences.append(translate("plan.refused_changes", count=refused_count))
    if total and not sentences:
        sentences.append(translate("plan.all_assigned", count=total))
    if preview.crowded_count:  # moves concern the whole term, so this count includes other lists
        sentences.append(translate("plan.crowded", count=preview.crowded_count))
    elif preview.listed_crowded_count:
        sentences.append(translate("plan.crowded_in_list", count=preview.listed_crowded_count))
    own, elsewhere = preview.department_counts
    if own or elsewhere:
        sentences.append(translate("plan.in_own_room", count=own))
    if elsewhere:
        sentences.append(translate("plan.not_in_own_room", count=elsewhere))
    if updated_count := sum(len(correction.amendments) for correction in preview.enrolled_updates):
        sentences.append(translate("plan.new_counts", count=updated_count))
    return " ".join(sentences)


def first_day_in_words(preview: ListPreview, translate: Translations) -> str:
    """Say from which day an import applies, or return "" if it applies to the whole term."""
    if preview.first_day is None:
        return ""
    key = "plan.past_locked" if preview.options.is_past_locked else "plan.from_today"
    return translate(key, day=date_in_words(preview.first_day, translate))


def left_behind_in_words(preview: ListPreview, translate: Translations) -> str:
    """Name the bookings that a list does not take along when it gets its name, or return "" if there are none."""
    names = [section_name(booking.program, booking.fit) for booking in preview.left_behind]
    if not names:
        return ""
    shown = ", ".join(names[:_NAMED_BOOKINGS_MAX]) + (", …" if len(names) > _NAMED_BOOKINGS_MAX else "")
    return translate("unlike_list.left_behind", count=len(names), names=shown)


def plan_obstacles_in_words(preview: ListPreview, translate: Translations) -> Iterator[str]:
    """Yield sentences on what kept the plan from fitting more sections."""
    plan = preview.plan
    if plan is None:
        return
    if plan.timed_out and (preview.crowded_count or not plan.is_optimal):
        yield translate("plan.timed_out")
    if preview.moves_refused is not None:
        yield translate("plan.moves_refused", reason=preview.moves_refused)


def plan_quality_in_words(preview: ListPreview, translate: Translations) -> Iterator[str]:
    """Yield sentences on how good the plan is: whether it is optimal, and how it compares with file order."""
    plan = preview.plan
    if plan is None:
        if preview.is_plan_dropped:
            yield translate("plan.dropped")
        return
    yield from plan_obstacles_in_words(preview, translate)
    if all(preview.rows[index].is_known for index in preview.sections) and not preview.moves_refused:
        return  # it only tried earlier denials again
    if sum(preview.rows[index].has_room for index in preview.sections) != plan.assigned_count:
        return  # the servers would refuse planned requests, for example in a closed term, so the figures do not apply
    if plan.unassigned and plan.has_bound:
        yield from _optimality_in_words(preview, plan, translate)
    # The count for file order omits nearly free rooms, so it cannot be compared with a plan that uses them.
    is_comparable = not preview.first and not any(preview.rows[index].taken_dates for index in preview.sections)
    if is_comparable and plan.assigned_count > plan.assigned_in_order:
        yield translate("plan.gain", count=plan.assigned_count - plan.assigned_in_order)


def _optimality_in_words(preview: ListPreview, plan: Plan, translate: Translations) -> Iterator[str]:
    """Say whether another plan could give a room to more sections."""
    if preview.first or any((row.is_known or row.wish.is_spread) and not row.has_room for row in preview.rows):
        yield translate("plan.partial", count=len(preview.sections))
    if not plan.is_optimal:
        # The bound holds only under the same rules as the plan.
        key = "plan.bound" if preview.options.ignore_order else "plan.bound_in_order"
        yield translate(key, count=preview.assigned_count + plan.upper_bound - plan.assigned_count)
        if preview.may_move and not preview.options.move:
            yield translate("plan.unmoved")
    elif plan.assigned_ignoring_order > plan.assigned_count:
        yield translate("plan.optimal_in_order")
    elif preview.may_move and not preview.options.move:
        yield translate("plan.optimal_unmoved")
    else:
        yield translate("plan.optimal")


def sections_gained_by_ignoring_order(preview: ListPreview) -> int:
    """Return how many more sections would get a room if row order were ignored."""
    return preview.plan.assigned_ignoring_order - preview.plan.assigned_count if preview.plan else 0


def could_spreading_help(preview: ListPreview) -> bool:
    """Return whether a row for one date has no room, and would be spread with that option."""
    denied = (row for row in preview.rows if row.result.status != ACCEPTED and not row.is_refused)
    return not preview.options.spread and any(row.wish.can_be_spread and not row.request.is_spread for row in denied)


def could_moves_help(preview: ListPreview) -> bool:
    """Return whether a section lacks seats, or a room although it fits one, and existing allocations could be moved."""
    causes = {shortage.cause for shortage in preview.unassigned_reasons.values()} - {Cause.NO_SUITABLE_ROOM}
    is_crowded = any(row.too_small and row.times and not row.unseated for row in preview.rows)
    return not preview.options.move and (is_crowded or (preview.may_move and bool(causes)))


def full_slots_in_words(preview: ListPreview, translate: Translations) -> Iterator[FullSlotText]:
    """Describe each time at which more sections compete for some rooms than there are rooms."""
    for slot in preview.plan.full_slots if preview.plan else ():
        rooms = translate("plan.rooms", count=len(slot.rooms))
        if needs := [*([translate("plan.seats", count=slot.seats)] if slot.seats else ()), *slot.needs]:
            rooms = translate("plan.rooms_with", rooms=rooms, needs=join_with_and(needs, translate))
        times_text = hours_with_full_day_names(slot.hours, translate)
        count = len(slot.sections) + slot.allocated
        if preview.calendar is not None and weeks_in(slot.hours).bit_count() == 1:
            times_text = requested_times_in_words(slot.hours, preview.calendar, translate)
        sentence = translate("plan.full_slot", when=times_text[:1].upper() + times_text[1:], count=count, rooms=rooms)
        if slot.allocated:
            sentence += " " + translate("plan.allocated", count=slot.allocated)
        yield FullSlotText(sentence, [preview.rows[preview.sections[index]] for index in slot.sections])


def other_times_in_words(
    shortage: Unassigned | None, translate: Translations, calendar: TermCalendar | None
) -> Sequence[str]:
    """Describe the other times at which a room is free for an unassigned section."""
    return [
        f"{requested_times_in_words(hours, calendar, translate)} ({room})"
        for hours, room in (shortage.other_times if shortage else ())
    ]
