"""Describe log events in the user's language."""

from __future__ import annotations

from typing import Final

from ops.text.requests import rooms_in_words
from ops.text.times import hours_in_words
from ops.text.translations import Translations
from ops.web.rooms.live.follower import LogFollower
from projections.rooms.queries.event_log import LogEvent

KINDS: Final = {
    "proposed": ("Reserved",),
    "denied": ("Denied",),
    "answered": ("Confirmed", "Rejected", "Expired"),
    "released": ("Released",),
    "terms": ("CatalogAdopted", "TermOpened", "TermRelisted", "Corrected", "TermClosed"),
    "names": ("FacultyRegistered", "ProgramRegistered"),
    "cluster": ("EpochStarted", "InSyncChanged", "OutageExtended", "ClockAnomaly", "ReadConfirmed", "AlertRaised"),
}
"""The event types that each filter of the log page selects."""


def what(event: LogEvent, follower: LogFollower, say: Translations) -> str:
    """Describe an event in one sentence. Events of other applications are described only by their type."""
    story = None if event.request is None else follower.requests.story(event.request)
    if story is not None:
        given = rooms_in_words(say, len(story.classrooms) + len(story.mobile), len(story.labs))
        asked = rooms_in_words(say, story.asked_classrooms, story.asked_labs)
        when = f" ({hours_in_words(story.hours, say)})" if story.hours else ""
        program = f"{story.called}{when}"
        return say(f"log.what.{event.type}", program=program, faculty=story.faculty, given=given, asked=asked)
    fields = {name: value for name, value in event.body.items() if value is not None}
    if event.type == "EpochStarted":
        return say(f"log.epochs.{fields['cause']}", server=fields["primary"])
    if event.type == "InSyncChanged":
        return say("log.what.InSyncChanged", count=len(fields["in_sync"]), servers=", ".join(fields["in_sync"]))
    if event.type == "AlertRaised" and fields["code"] in say.table("log.alerts"):
        return say(f"log.alerts.{fields['code']}", term=fields.get("term", ""))
    if event.type in say.table("log.what"):
        return say(f"log.what.{event.type}", **fields)
    return say("log.other", type=event.type)


def who(actor: str, follower: LogFollower, say: Translations) -> str:
    """Return the display name of an event's actor: a faculty, an operator or the cluster."""
    kind, _, name = actor.partition(":")
    if kind == "faculty":
        return follower.chronicle.faculties[int(name)]
    if kind != "operator":
        return say("log.cluster")
    return f"{say('people.operator')} ({name})" if name else say("people.operator")
