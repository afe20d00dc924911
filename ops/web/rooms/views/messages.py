"""Translate the cluster's refusals into the user's language.

A refusal is translated from the code and values of its `DetailedReason`. Older servers do not send them and older
faculties do not forward them; in that case they are recovered from the English text.
"""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any, Final
from urllib.parse import urlencode

from starlette.responses import RedirectResponse, Response

from nodes.rooms.wire.schema import Res
from ops.text.times import hours_in_words
from ops.text.translations import Translations
from projections.rooms.commands import DetailedReason, ReasonCode, ReasonValues
from projections.rooms.domain.meeting_times import hours_of, in_weeks, weeks_of

ENGLISH: Final = "en"
_OWNER: Final = "it (?:belongs to|is held for) (?P<program>.+?)"
_LEGACY_PATTERNS: Final = {
    ReasonCode.NO_OTHER_ROOM: (
        r"no other room(?: with .+)? is free(?: at (?P<hours>.+?)(?: in weeks (?P<weeks>.+?))?)?"
        r" for (?P<program>.+) instead of (?P<room>.+)"
    ),
    ReasonCode.ROOM_TAKEN: f"room (?P<room>.+) is not free: {_OWNER}",
    ReasonCode.ROOM_MUST_STAY: (
        rf"room (?P<room>.+) must stay as it is in the list: {_OWNER}(?:\. Is .+ the room .+\?)?"
    ),
    ReasonCode.UNKNOWN_LABEL: r"no room has the label (?P<label>.+) in this term; there are: (?P<labels>.+)",
    ReasonCode.TOO_FEW_SEATS: (
        r"no (?:classroom|lab)(?: with .+)? has (?P<seats>\d+) seats; the largest has (?P<largest>\d+)"
    ),
}


def in_words(reason: str | None, say: Translations) -> str:
    """Translate the reason for a refusal. Return "" if it has no translation; pages then explain only its code."""
    if reason is None or say.language == ENGLISH:
        return reason or ""
    if isinstance(reason, DetailedReason):
        return _translate(reason.code, reason.values, say)
    for code, pattern in _LEGACY_PATTERNS.items():
        if match := re.fullmatch(pattern, reason):
            return _translate(code, _legacy_values(match), say)
    return ""


def _legacy_values(match: re.Match[str]) -> ReasonValues:
    """Return the values that a current server would have sent with the matched text."""
    values: dict[str, Any] = match.groupdict()
    for name in values.keys() & {"hours", "weeks", "labels"}:
        values[name] = values[name].split(", ") if values[name] else []
    for name in values.keys() & {"seats", "largest"}:
        values[name] = int(values[name])
    return values


def _translate(code: str, values: ReasonValues, say: Translations) -> str:
    """Return the message for a reason code, or "" if the code is unknown or its values are unusable."""
    match code, values:
        case ReasonCode.NO_OTHER_ROOM, {"program": program, "room": room, "hours": []}:
            return say("details.no_other", program=program, room=room)
        case ReasonCode.NO_OTHER_ROOM, {"program": program, "room": room, "hours": [*hours], "weeks": [*weeks]}:
            with suppress(ValueError):
                when = hours_in_words(in_weeks(hours_of(hours), weeks_of(weeks)), say)
                return say("details.no_other_then", program=program, room=room, when=when)
        case ReasonCode.ROOM_TAKEN, {"room": room, "program": program}:
            return say("details.not_free", room=room, program=program)
        case ReasonCode.ROOM_MUST_STAY, {"room": room, "program": program}:
            return say("details.must_stay", room=room, program=program)
        case ReasonCode.UNKNOWN_LABEL, {"label": label, "labels": [*labels]}:
            shown = [*labels, "…"] if values.get("more") else labels
            return say("details.no_label", label=label, labels=", ".join(shown))
        case ReasonCode.TOO_FEW_SEATS, {"seats": seats, "largest": largest}:
            return say("details.too_small", seats=seats, most=largest)
    return ""


def refused_at(here: str, answer: Res | None, say: Translations) -> Response:
    """Redirect to the form at `here` with the refusal in the query string. `answer` is None if no reply has arrived."""
    query = {"rechazo": ""}
    if answer is not None:
        query = {"rechazo": answer.code or answer.status, "detalle": in_words(answer.reason, say)}
    return RedirectResponse(f"{here}{'&' if '?' in here else '?'}{urlencode(query)}", 303)
