"""Localize refused forms, the columns of imported files, and log events."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final
from urllib.parse import urlencode

from starlette.datastructures import FormData
from starlette.responses import RedirectResponse, Response

from nodes.imports.files.diagnostics import InvalidImportFile
from nodes.imports.tables.columns import IGNORED, Column
from nodes.rooms.wire.schema import Res
from ops.cluster.grants.store import SIGNED_OUT
from ops.text.dates import date_in_words, meetings_in_words
from ops.text.diagnostics import diagnostic_in_words
from ops.text.refusals import translate_refusal
from ops.text.requests import named_rooms, room_counts_in_words
from ops.text.translations import Translations
from ops.web.live.log_follower import LogFollower
from projections.rooms.commands import DetailedReason
from projections.rooms.domain.term_calendar import parse_date
from projections.rooms.history.booking import Booking
from projections.rooms.queries.event_log import LogEvent
from projections.rooms.queries.request_schedules import schedule_of_booking

KINDS: Final = {
    "proposed": ("Reserved",),
    "denied": ("Denied",),
    "answered": ("Confirmed", "Rejected", "Expired"),
    "released": ("Released", "Reinstated"),
    "corrected": ("Corrected",),
    "imports": ("ImportStarted",),
    "terms": (
        "CatalogAdopted", "TermOpened", "TermRelisted", "TermDated", "TermRulesSet", "Corrected", "TermClosed",
        "CurrentTermChosen",
    ),
    "names": ("FacultyRegistered", "ProgramRegistered", "ProgramAliased"),
    "access": ("GrantCreated", "LinkRedeemed", "GrantsRevoked", "KeyRevoked"),
    "cluster": (
        "EpochStarted", "InSyncChanged", "OutageExtended", "ClockAnomaly", "ReadConfirmed", "AlertRaised",
        "MailPositionSaved", "DirectoryActivated", "FormatLevelRaised",
    ),
}  # fmt: skip
"""The event types that each filter of the log page selects."""

_NAMES_MAX: Final = 10
"""The number of names in an event's description. A restore revokes every link and token in one event."""


def redirect_with_refusal(form_url: str, answer: Res | None, translate: Translations) -> Response:
    """Redirect to a form with the refusal in the query string. `answer` is None if no reply has arrived."""
    query = {"rechazo": ""}
    if answer is not None:
        query = {"rechazo": answer.code or answer.status, "detalle": translate_refusal(answer.reason, translate)}
        if number := blocking_request(answer):
            query["solicitada"] = str(number)
    return RedirectResponse(f"{form_url}{'&' if '?' in form_url else '?'}{urlencode(query)}", 303)


def blocking_request(refusal: Res) -> int | None:
    """Return the number of the pending request that caused a refusal, if one did."""
    number = refusal.reason.values.get("request") if isinstance(refusal.reason, DetailedReason) else None
    return number if isinstance(number, int) else None


def refusal_in_words(answer: Res, translate: Translations) -> str:
    code = answer.code or answer.status
    problem = translate.table("refused").get(code) or translate("refused.other", code=code)
    return f"{problem} {translate_refusal(answer.reason, translate)}"


def import_error_in_words(error: InvalidImportFile, translate: Translations) -> str:
    """Return the translated reason why a file could not be imported."""
    return diagnostic_in_words(error.diagnostic, translate)


def translate_column_mapping(columns: Iterable[Column], translate: Translations) -> Sequence[tuple[str, str]]:
    """Return the title of each imported column and the translated name of the field that it holds."""
    field_names = translate.table("lists.holds")
    return [
        (column.title or str(number), column.label or field_names.get(column.field, translate("lists.passed")))
        for number, column in enumerate(columns, 1)
        if column.field != IGNORED
    ]


def sheet_names_from_form(form: FormData) -> Sequence[str]:
    """Return the worksheet names entered in the form, one per line."""
    return [name.strip() for name in str(form.get("hojas", "")).splitlines() if name.strip()]


def event_in_words(event: LogEvent, follower: LogFollower, translate: Translations) -> str:
    """Describe an event in one sentence. Events of other applications are described only by their type."""
    if booking := follower.history.booking_of_event(event.seq):
        return _request_event_in_words(booking, translate)
    fields = {name: value for name, value in event.body.items() if value is not None}
    if event.type == "Corrected" and not (fields["moved"] or fields["closed"] or fields["reopened"]):
        for key in ("amended", "dismissed"):
            if key in fields:
                return translate(f"log.what.{key}", count=fields[key], term=fields["term"], reason=fields["reason"])
    if event.type == "GrantCreated":
        return translate(f"log.what.{fields['kind']}_created", name=fields["name"])
    if event.type in ("LinkRedeemed", "GrantsRevoked", "FacultiesAdded"):
        names = list(dict.fromkeys(fields.get("names") or [name for _, name in fields["faculties"]]))
        key = "signed_out" if fields.get("reason") == SIGNED_OUT else event.type
        shown_names = names if len(names) <= _NAMES_MAX else [*names[:_NAMES_MAX], "…"]
        return translate(f"log.what.{key}", count=len(names), names=", ".join(shown_names))
    if event.type == "EpochStarted":
        return translate(f"log.epochs.{fields['cause']}", server=fields["primary"])
    if event.type == "InSyncChanged":
        return translate("log.what.InSyncChanged", count=len(fields["in_sync"]), servers=", ".join(fields["in_sync"]))
    if event.type == "AlertRaised" and fields["code"] in translate.table("log.alerts"):
        return translate(f"log.alerts.{fields['code']}", term=fields.get("term", ""))
    if event.type in translate.table("log.what"):
        return translate(f"log.what.{event.type}", **fields)
    return translate("log.other", type=event.type)


def _request_event_in_words(booking: Booking, translate: Translations) -> str:
    schedule, parameters, (classrooms, labs, mobile) = schedule_of_booking(booking), booking.parameters, booking.rooms
    rooms = named_rooms([placement.room for placement in schedule.placements], translate)
    name, times = booking.at(booking.history.seq).name, meetings_in_words(schedule.when, translate)
    key, day = request_event_key(booking, translate)
    return translate(
        f"log.what.{key}",
        program=f"{name} ({times})" if times else name,
        faculty=booking.faculty,
        given=rooms or room_counts_in_words(translate, len(classrooms) + len(mobile), len(labs)),
        asked=room_counts_in_words(translate, parameters.classrooms, parameters.labs),
        day=day,
    )


def request_event_key(booking: Booking, translate: Translations) -> tuple[str, str]:
    """Return the key of the text for event `booking.seq` and, for a release from a day on, that day."""
    if booking.ended_seq == booking.seq and booking.release and booking.release.since:
        return "released_from", date_in_words(parse_date(booking.release.since), translate)
    return "unsatisfiable" if booking.is_unsatisfiable else booking.history.event_type(booking.seq), ""
