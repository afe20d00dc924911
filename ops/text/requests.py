"""Describe a request and the reason for its result, for terminals and pages."""

from collections.abc import Sequence
from typing import Final

from ops.text.dates import requested_times_in_words
from ops.text.meeting_times import hours_as_phrase, hours_with_full_day_names, join_with_and, weeks_in_words
from ops.text.translations import Translations, get_translations
from projections.rooms.domain.displayed_times import displayed_times
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.queries.explanations import FEWER, NOT_ENOUGH, WHOLE, ResultExplanation

HAD_MAX: Final = 3
"""The maximum number of occupying requests named per room."""
NAMED_ROOMS_MAX: Final = 2


def result_reason_in_words(
    reason: ResultExplanation,
    language: str,
    *,
    lists_rooms: bool = True,
    calendar: TermCalendar | None = None,
    was_confirmed: bool = True,
) -> str:
    """Explain why a request got its result, in `language` (one of `ops.text.translations.LANGUAGES`).

    Pass `lists_rooms=False` if a table of the occupied rooms follows (`ops.text.shortfalls`).
    """
    translate = get_translations(language)
    free_counts = reason.free_classrooms, reason.free_labs if reason.asked_labs else 0
    fitting = "" if reason.fit is None else "_fitting"
    rooms_left = room_counts_in_words(
        translate, *free_counts, is_whole=bool(reason.asked_labs) and sum(free_counts) > 1
    )
    rooms_left_text = translate(f"reason.left{fitting}", count=sum(free_counts), rooms=rooms_left)
    requested_text = request_in_words(translate, reason.asked_classrooms, reason.asked_labs, reason.fit, calendar)
    sentences = [translate("reason.asked", rooms=requested_text)]
    if reason.has_taken_dates:
        sentences.append(translate("reason.around_taken_dates"))
    if reason.is_over_capacity:
        sentences.append(translate("reason.over_capacity"))
    if reason.has_taken_dates or reason.is_over_capacity:
        return " ".join(sentences)  # the number of free rooms did not decide it
    people = reason.fit.headcount if reason.fit and not (reason.asked_classrooms or reason.asked_labs) else 0
    if reason.largest_seats and reason.fit:
        sentences.append(translate("details.too_small", seats=reason.fit.seats, most=reason.largest_seats))
    elif reason.code in (NOT_ENOUGH, FEWER):
        key, count = ("not_enough_seats", people - reason.seats) if people else ("not_enough", reason.missing)
        sentences.append(translate(f"reason.{key}", left=rooms_left_text, count=count))
        if reason.shared:
            sentences.append(translate("reason.shared", count=reason.shared))
        if reason.taken and lists_rooms:
            sentences.append(_taken_rooms_in_words(reason, calendar, translate))
    else:
        is_met = was_confirmed and reason.code == WHOLE
        sentences.append(translate("reason.whole" if is_met else "reason.enough", left=rooms_left_text))
    if reason.code == FEWER:
        granted_rooms_text = room_counts_in_words(translate, reason.classrooms + reason.mobile, reason.labs)
        sentences.append(translate("reason.fewer", rooms=granted_rooms_text))
    if reason.kept and reason.code != WHOLE:
        sentences.append(translate("reason.kept", count=reason.kept, faculties=", ".join(reason.kept_for)))
    if reason.mobile:
        sentences.append(translate("reason.mobile", count=reason.mobile))
    if reason.is_planned:
        sentences.append(translate("reason.planned", count=reason.classrooms + reason.labs + reason.mobile))
    elif people and reason.code == WHOLE:
        sentences.append(translate("reason.fewest_rooms", count=reason.classrooms, seats=reason.seats))
    elif reason.building is not None:
        count = reason.classrooms + reason.labs + reason.mobile
        sentences.append(translate(f"reason.together{fitting}", building=reason.building, count=count))
    elif reason.code != NOT_ENOUGH:
        sentences.append(translate("reason.apart"))
    if not was_confirmed and reason.code != NOT_ENOUGH:
        sentences.append(translate("reason.only_held"))
    return " ".join(sentences)


def _taken_rooms_in_words(reason: ResultExplanation, calendar: TermCalendar | None, translate: Translations) -> str:
    """Describe the suitable rooms that were unavailable, and the requests that occupied them."""
    parts = []
    for rooms, occupants in reason.taken:
        occupant_names: list[str] = []
        names = join_with_and(rooms, translate)
        for blocker in occupants[:HAD_MAX]:
            times_text = hours_as_phrase(displayed_times(blocker.hours, calendar), translate)
            occupant_names.append(
                translate(
                    "reason.had_too" if occupant_names else "reason.had", program=blocker.display_label, when=times_text
                )
            )
        if omitted_count := len(occupants[HAD_MAX:]):
            occupant_names.append(translate("reason.more", count=omitted_count))
        if occupant_names:
            parts.append(translate("reason.taken_by", rooms=names, who=", ".join(occupant_names)))
        else:
            parts.append(translate("reason.taken_closed", count=len(rooms), rooms=names))
    if reason.taken_more:
        parts.append(translate("reason.more", count=reason.taken_more))
    count = sum(len(blocker.rooms) for blocker in reason.taken) + reason.taken_more
    return translate("reason.taken", count=count, rooms="; ".join(parts))


def request_in_words(
    translate: Translations,
    classrooms: int,
    labs: int,
    requirements: Requirements | None,
    calendar: TermCalendar | None = None,
) -> str:
    """Describe a request as a phrase: its room counts, requirements, section and meeting times."""
    seats, needs, wishes, hours, group, weeks, *_ = requirements or ANY
    requested_text = room_counts_in_words(translate, classrooms, labs)
    if requirements and requirements.headcount and not (classrooms or labs):
        requested_text = translate("reason.for_people", count=requirements.headcount)
    if needed := [*([translate("reason.seats", count=seats)] if seats else ()), *needs]:
        requested_text = translate(
            "reason.needs", count=classrooms + labs, rooms=requested_text, labels=join_with_and(needed, translate)
        )
    if wishes:
        requested_text = translate("reason.wishes", rooms=requested_text, labels=", ".join(wishes))
    if group:
        requested_text = translate("reason.group", rooms=requested_text, group=group)
    if requirements and (requirements.schedule or (weeks and calendar)):
        return f"{requested_text}, {requested_times_in_words(requirements.times, calendar, translate)}"
    if weeks:
        days = hours_with_full_day_names(hours, translate)
        count = weeks.bit_count()
        return translate(
            "reason.hours_in_weeks", count=count, rooms=requested_text, hours=days, weeks=weeks_in_words(weeks)
        )
    return (
        translate("reason.hours", rooms=requested_text, hours=hours_with_full_day_names(hours, translate))
        if hours
        else requested_text
    )


def room_counts_in_words(translate: Translations, classrooms: int, labs: int, *, is_whole: bool = False) -> str:
    """Describe a number of classrooms and labs in words. A count of zero is omitted or, with `is_whole`, put last."""
    if not (classrooms or labs or is_whole):
        return translate("reason.spread")
    classrooms_text = translate("reason.classrooms", count=classrooms)
    labs_text = translate("reason.labs", count=labs)
    if not classrooms:
        classrooms_text, labs_text = labs_text, classrooms_text
    return (
        translate("reason.both", some=classrooms_text, others=labs_text)
        if is_whole or (classrooms and labs)
        else classrooms_text
    )


def named_rooms(rooms: Sequence[str], translate: Translations) -> str:
    """Name one or two rooms: `A-1 and A-2`. Return "" for more, which are better counted."""
    return join_with_and(rooms, translate) if 0 < len(rooms) <= NAMED_ROOMS_MAX else ""
