"""Localize the cluster's refusals, import diagnostics and log events.

A refusal is translated from the code and values of its `DetailedReason`. Older servers do not send them and older
faculties do not forward them; in that case they are recovered from the English text.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Any, Final
from urllib.parse import urlencode

from starlette.datastructures import FormData
from starlette.responses import RedirectResponse, Response

from nodes.imports.columns import IGNORED, Column
from nodes.imports.files.diagnostics import Diagnostic, InvalidImportFile
from nodes.rooms.wire.schema import Res
from ops.rooms.services.bulk_submit import BulkSubmission, rooms_now
from ops.rooms.services.preview_mismatches import cause_of
from ops.text.dates import date_in_words, meetings_in_words
from ops.text.import_plans import section_name
from ops.text.meeting_times import hours_in_words, listed
from ops.text.requests import named_rooms, rooms_in_words
from ops.text.room_ranges import shortened
from ops.text.translations import Translations
from ops.web.rooms.live.log_follower import LogFollower
from projections.rooms.commands import DetailedReason, ReasonCode, ReasonValues, Result
from projections.rooms.domain.meeting_times import hours_of, in_weeks, weeks_of
from projections.rooms.domain.term_calendar import parse_date
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_log import LogEvent
from projections.rooms.queries.request_schedules import schedule_of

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

SHOWN_LINES: Final = 5

KINDS: Final = {
    "proposed": ("Reserved",),
    "denied": ("Denied",),
    "answered": ("Confirmed", "Rejected", "Expired"),
    "released": ("Released",),
    "corrected": ("Corrected",),
    "terms": ("CatalogAdopted", "TermOpened", "TermRelisted", "TermDated", "Corrected", "TermClosed"),
    "names": ("FacultyRegistered", "ProgramRegistered"),
    "cluster": ("EpochStarted", "InSyncChanged", "OutageExtended", "ClockAnomaly", "ReadConfirmed", "AlertRaised"),
}
"""The event types that each filter of the log page selects."""


def in_words(reason: str | None, translate: Translations) -> str:
    """Translate the reason for a refusal. Return "" if it has no translation; pages then explain only its code."""
    if reason is None or translate.language == ENGLISH:
        return reason or ""
    if isinstance(reason, DetailedReason):
        return _translate(reason.code, reason.values, translate)
    for code, pattern in _LEGACY_PATTERNS.items():
        if match := re.fullmatch(pattern, reason):
            return _translate(code, _legacy_values(match), translate)
    return ""


def _legacy_values(match: re.Match[str]) -> ReasonValues:
    """Extract a refusal's values from an older server's English text, in the form that a current server sends."""
    values: dict[str, Any] = match.groupdict()
    for name in values.keys() & {"hours", "weeks", "labels"}:
        values[name] = values[name].split(", ") if values[name] else []
    for name in values.keys() & {"seats", "largest"}:
        values[name] = int(values[name])
    return values


def _translate(code: str, values: ReasonValues, translate: Translations) -> str:
    """Translate a refusal's reason code. Return "" if the code is unknown or its values are unusable."""
    match code, values:
        case ReasonCode.NO_OTHER_ROOM, {"program": program, "room": room, "hours": []}:
            return translate("details.no_other", program=program, room=room)
        case ReasonCode.NO_OTHER_ROOM, {"program": program, "room": room, "hours": [*hours], "weeks": [*weeks]}:
            with suppress(ValueError):
                times_text = hours_in_words(in_weeks(hours_of(hours), weeks_of(weeks)), translate)
                return translate("details.no_other_then", program=program, room=room, when=times_text)
        case ReasonCode.ROOM_TAKEN, {"room": room, "program": program}:
            return translate("details.not_free", room=room, program=program)
        case ReasonCode.ROOM_IN_OTHER_TERM, {"room": room, "program": program, "term": term, "date": day}:
            key = "details.other_term" if program else "details.other_term_closed"
            return translate(key, room=room, program=program, term=term, date=day)
        case ReasonCode.DATES_DROPPED, {"sections": [_, *_] as names, "dates": [*days]}:
            bookings = [f"{name} ({day})" for name, day in zip(names, days, strict=False)]
            return translate(
                "details.dates_dropped", bookings=", ".join([*bookings, "…"] if values.get("more") else bookings)
            )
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
            sections = listed(list(map(str, names)), translate)
            return translate(
                "details.dates_conflict", count=len(names), room=room, date=day, time=time, sections=sections
            )
    return ""


def refused_at(form_url: str, answer: Res | None, translate: Translations) -> Response:
    """Redirect to a form with the refusal in the query string. `answer` is None if no reply has arrived."""
    query = {"rechazo": ""}
    if answer is not None:
        query = {"rechazo": answer.code or answer.status, "detalle": in_words(answer.reason, translate)}
    return RedirectResponse(f"{form_url}{'&' if '?' in form_url else '?'}{urlencode(query)}", 303)


def diagnostics_in_words(diagnostics: Iterable[Diagnostic], translate: Translations) -> Sequence[str]:
    """Return a translated message for each note or error found in an imported file."""
    return [_translate_diagnostic(diagnostic, translate) for diagnostic in diagnostics]


def refused(error: InvalidImportFile, translate: Translations) -> str:
    """Return the translated reason why a file could not be imported."""
    return _translate_diagnostic(error.diagnostic, translate)


def held(columns: Iterable[Column], translate: Translations) -> Sequence[tuple[str, str]]:
    """Return the title of each imported column and the translated name of the field that it holds."""
    field_names = translate.table("lists.holds")
    return [
        (column.title or str(number), column.label or field_names.get(column.field, translate("lists.passed")))
        for number, column in enumerate(columns, 1)
        if column.field != IGNORED
    ]


def sheets_in(form: FormData) -> Sequence[str]:
    """Return the worksheet names entered in the form, one per line."""
    return [name.strip() for name in str(form.get("hojas", "")).splitlines() if name.strip()]


def why_halted(sending: BulkSubmission, history: RequestHistory, translate: Translations) -> Sequence[str]:
    """Return the translated reasons why an import paused before sending its remaining requests."""
    if sending.takes_whole_week:
        return [translate("wishes.whole_week")]
    if sending.moves_refused is not None:
        return [translate("plan.not_moved", reason=in_words(sending.moves_refused, translate))]
    return mismatches_in_words(sending, history, translate) or [translate("wishes.silent")]


def mismatches_in_words(sending: BulkSubmission, history: RequestHistory, translate: Translations) -> Sequence[str]:
    """Describe each result of an import that differs from the preview, and why."""
    return [
        translate(
            "wishes.other",
            line=mismatch.request.line,
            program=section_name(mismatch.request.program, mismatch.request.fit),
            got=_rooms(mismatch.actual, translate),
            shown=_rooms(mismatch.previewed, translate),
            why=cause_of(history, mismatch).in_words(translate),
        )
        for mismatch in sending.mismatches
    ]


def _rooms(result: Result | Res, translate: Translations) -> str:
    return shortened(rooms_now(result)) or translate("wishes.nothing")


def _translate_diagnostic(diagnostic: Diagnostic, translate: Translations) -> str:
    field_names = translate.table("lists.holds")
    a, b, c = [*(field_names.get(value, value) for value in diagnostic.about), "", "", ""][:3]
    sentence = translate(f"lists.remarks.{diagnostic.code}", a=a, b=b, c=c)
    if diagnostic.lines:
        lines = ", ".join(map(str, diagnostic.lines[:SHOWN_LINES])) + (
            "…" if len(diagnostic.lines) > SHOWN_LINES else ""
        )
        sentence = translate("lists.lines", count=len(diagnostic.lines), lines=lines, sentence=sentence)
    return sentence if diagnostic.sheet is None else translate("lists.sheet", sheet=diagnostic.sheet, sentence=sentence)


def event_in_words(event: LogEvent, follower: LogFollower, translate: Translations) -> str:
    """Describe an event in one sentence. Events of other applications are described only by their type."""
    lifecycle = None if event.request is None else follower.requests.story(event.request)
    if lifecycle is not None:
        schedule = schedule_of(follower.history, lifecycle.number, event.seq)
        rooms = [placement.room for placement in schedule.placements]
        granted_rooms_text = named_rooms(rooms, translate) or rooms_in_words(
            translate, len(lifecycle.classrooms) + len(lifecycle.mobile), len(lifecycle.labs)
        )
        requested_text = rooms_in_words(translate, lifecycle.asked_classrooms, lifecycle.asked_labs)
        times_text = meetings_in_words(schedule.when, translate)
        program = f"{lifecycle.called} ({times_text})" if times_text else lifecycle.called
        key, day = event.type, release_day(event, follower.history, translate)
        if day:
            key = "released_from"
        elif is_unsatisfiable(event, follower.history):
            key = "unsatisfiable"
        values = {
            "program": program,
            "faculty": lifecycle.faculty,
            "given": granted_rooms_text,
            "asked": requested_text,
            "day": day,
        }
        return translate(f"log.what.{key}", **values)
    fields = {name: value for name, value in event.body.items() if value is not None}
    if event.type == "Corrected" and not (fields["moved"] or fields["closed"] or fields["reopened"]):
        for key in ("amended", "dismissed"):
            if key in fields:
                return translate(f"log.what.{key}", count=fields[key], term=fields["term"], reason=fields["reason"])
    if event.type == "EpochStarted":
        return translate(f"log.epochs.{fields['cause']}", server=fields["primary"])
    if event.type == "InSyncChanged":
        return translate("log.what.InSyncChanged", count=len(fields["in_sync"]), servers=", ".join(fields["in_sync"]))
    if event.type == "AlertRaised" and fields["code"] in translate.table("log.alerts"):
        return translate(f"log.alerts.{fields['code']}", term=fields.get("term", ""))
    if event.type in translate.table("log.what"):
        return translate(f"log.what.{event.type}", **fields)
    return translate("log.other", type=event.type)


def release_day(event: LogEvent, history: RequestHistory, translate: Translations) -> str:
    """Return the day from which a release applies, or "" for one of the whole term and for any other event."""
    row = history.row_of(event.request) if event.type == "Released" and event.request is not None else None
    release = None if row is None else history.dated_releases.get(row)
    return date_in_words(parse_date(release.since), translate) if release and release.at is not None else ""


def is_unsatisfiable(event: LogEvent, history: RequestHistory) -> bool:
    """Return whether an event denied a request that no room of its term could serve."""
    return event.type == "Denied" and history.row_of(event.seq) in history.unsatisfiable


def actor_name(actor: str, follower: LogFollower, translate: Translations) -> str:
    """Return the display name of an event's actor: a faculty, an operator or the cluster itself."""
    kind, _, name = actor.partition(":")
    if kind == "faculty":
        return follower.history.faculties[int(name)]
    if kind != "operator":
        return translate("log.cluster")
    return f"{translate('people.operator')} ({name})" if name else translate("people.operator")
