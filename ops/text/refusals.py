"""Translate the reasons for the cluster's refusals.

A reason is translated from the code and values of its `DetailedReason`. Pages show the original only to operators.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from ops.text.dates import date_in_words, date_range_with_year_in_words
from ops.text.meeting_times import hours_in_words, join_with_and
from ops.text.term_labels import replace_year_names, term_in_sentence
from ops.text.translations import Translations
from projections.rooms.commands import DetailedReason, ReasonCode, ReasonValues
from projections.rooms.decisions.blocking_requests import HeldRoom
from projections.rooms.domain import term_rules
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges, restrict_to_weeks
from projections.rooms.domain.term_calendar import parse_date
from projections.rooms.domain.years import first_day_in_name

ENGLISH: Final = "en"
_RENAME_COLLISION: Final = (
    r"cannot rename room (?P<room>.+?) to (?P<new_name>.+): term (?P<term>.+) also uses that on (?P<date>[\d-]+)"
)


def translate_refusal(reason: str | None, translate: Translations) -> str:
    """Translate the reason for a refusal. Return "" if it has no translation; pages then explain only its code."""
    if isinstance(reason, DetailedReason) and reason.code in term_rules.VIOLATION_TEXTS:
        return violation_in_words(reason.code, reason.values, translate)
    shows_original = translate.language == ENGLISH and translate.shows_internals
    # The servers' English text would show the name of a year.
    if reason is None or (shows_original and not _is_about_a_years_room(reason)):
        return replace_year_names(reason or "", translate)
    if isinstance(reason, DetailedReason):
        text = _translate_reason_code(reason.code, reason.values, translate)
        held_room = HeldRoom.from_reason(reason)
        return text if held_room is None else f"{text} {held_room_in_words(held_room, translate)}"
    return rename_collision_in_words(reason, translate)


def _is_about_a_years_room(reason: str) -> bool:
    if not isinstance(reason, DetailedReason) or reason.code != ReasonCode.ROOM_IN_OTHER_TERM:
        return False
    return first_day_in_name(str(reason.values.get("term"))) is not None


def rename_collision_in_words(reason: str | None, translate: Translations, *, for_command: bool = False) -> str:
    """Describe a refused rename with its remedy, or return "" for another reason. The servers send it only as text."""
    match = re.fullmatch(_RENAME_COLLISION, reason or "")
    if match is None:
        return ""
    name = match["term"]
    term = translate("room_names.term", term=name) if for_command else term_in_sentence(name, translate)
    return translate("room_names.collision", **match.groupdict() | {"term": term})


def held_room_in_words(held: HeldRoom, translate: Translations) -> str:
    return translate("details.held_for_request", room=held.room, program=held.name, request=held.request)


def violation_in_words(rule: str, values: Mapping[str, Any], translate: Translations) -> str:
    """Describe a `RuleViolation` for a page. Its English text names the option of a command instead."""
    if "open_dates" in values:
        ranges = [map(parse_date, text.split("..")) for text in values["open_dates"]]
        texts = [date_range_with_year_in_words(first, last, translate) for first, last in ranges]
        return translate("between_terms.outside_gaps", count=len(texts), dates="; ".join(texts))
    if rule == term_rules.TERM_NOT_OPEN:
        return translate(f"details.{rule}_{values['open_to']}")
    if rule == term_rules.OUTSIDE_HOURS:
        values = {"hours": hours_in_words(parse_meeting_times(values["hours"]), translate)}
    elif "date" in values:
        values = {"date": date_in_words(parse_date(values["date"]), translate)}
    return translate(f"details.{rule}", **values)


def _translate_reason_code(code: str, values: ReasonValues, translate: Translations) -> str:
    """Translate a refusal's reason code. Return "" if the code is unknown or its values are unusable."""
    match code, values:
        case ReasonCode.NO_OTHER_ROOM, {"program": program, "people": people}:
            return translate("details.too_few_free_seats", program=program, people=people)
        case ReasonCode.NO_OTHER_ROOM, {"program": program, "room": room, "hours": []}:
            return translate("details.no_other", program=program, room=room)
        case ReasonCode.NO_OTHER_ROOM, {"program": program, "room": room, "hours": [*hours], "weeks": [*weeks]}:
            with suppress(ValueError):
                times_text = hours_in_words(
                    restrict_to_weeks(parse_meeting_times(hours), parse_week_ranges(weeks)), translate
                )
                return translate("details.no_other_then", program=program, room=room, when=times_text)
        case ReasonCode.ROOM_TAKEN | ReasonCode.ROOM_MUST_STAY, {"room": room, "program": program, "request": request}:
            return translate("details.held_for_request", room=room, program=program, request=request)
        case ReasonCode.ROOM_TAKEN, {"room": room, "program": program}:
            return translate("details.not_free", room=room, program=program)
        case ReasonCode.ROOM_CLOSED, {"room": room}:
            return translate("details.room_closed", room=room)
        case ReasonCode.ROOM_CHANGED, {"room": room}:
            return translate("details.room_changed", room=room)
        case ReasonCode.ROOM_IN_OTHER_TERM, {"room": room, "program": program, "term": term, "date": day}:
            key = "details.other_term" if program else "details.other_term_closed"
            return translate(key, room=room, program=program, term=term, date=day)
        case ReasonCode.DATES_DROPPED, {"sections": [_, *_] as names, "dates": [*days]}:
            return translate("details.dates_dropped", bookings=_list_bookings(names, days, values))
        case ReasonCode.EXCHANGE_BLOCKED, {"sections": [_, *_] as names, "dates": [*days], "cause": cause}:
            if cause in translate.table("exchange_blocked"):
                return translate(f"exchange_blocked.{cause}", bookings=_list_bookings(names, days, values))
        case ReasonCode.EXCHANGE_CLOSURE, {"room": room, "date": day}:
            return translate("details.exchange_closure", room=room, date=day)
        case ReasonCode.EXCHANGE_PAST, {"date": day}:
            return translate("details.exchange_past", date=day)
        case ReasonCode.ROOM_MUST_STAY, {"room": room, "program": program}:
            return translate("details.must_stay", room=room, program=program)
        case ReasonCode.UNKNOWN_LABEL, {"label": label, "labels": [*labels]}:
            visible_labels = [*labels, "…"] if values.get("more") else labels
            return translate("details.no_label", label=label, labels=", ".join(visible_labels))
        case ReasonCode.TOO_FEW_SEATS, {"seats": seats, "largest": largest}:
            return translate("details.too_small", seats=seats, most=largest)
        case ReasonCode.WEEK_ONE_FIXED, {"week_one": week_one, "section": section, "date": day}:
            return translate("details.booking_shifts", week_one=week_one, section=section, date=day)
        case ReasonCode.WEEK_ONE_FIXED, {"week_one": week_one}:
            return translate("details.corrections_shift", week_one=week_one)
        case ReasonCode.DATES_CONFLICT, {"room": room, "date": day, "time": time, "sections": [_, *_] as names}:
            sections = join_with_and(list(map(str, names)), translate)
            return translate(
                "details.dates_conflict", count=len(names), room=room, date=day, time=time, sections=sections
            )
    return ""


def _list_bookings(names: Sequence[object], days: Sequence[object], values: ReasonValues) -> str:
    bookings = [f"{name} ({day})" for name, day in zip(names, days, strict=False)]
    return ", ".join([*bookings, "…"] if values.get("more") else bookings)
