"""Describe the lifecycle of a request, for web pages and the terminal."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from ops.text.requests import asked_in_words
from ops.text.translations import Translations
from projections.rooms.decisions.open_term import SAMPLES_REPLACED
from projections.rooms.history.store import CONFIRMED, DENIED, EXPIRED, REJECTED
from projections.rooms.queries.requests import EndEvent, RequestLifecycle

ROW_CHANGED: Final = "its row in the list was changed"
HOURS_CHANGED: Final = "its hours were changed"
_OWN_REASONS: Final = {
    SAMPLES_REPLACED: "story.samples_replaced", ROW_CHANGED: "story.row_changed", HOURS_CHANGED: "story.hours_changed",
}  # fmt: skip
"""Translation keys for the release reasons that Aulario itself writes to the log."""


class LifecycleStep(NamedTuple):
    """One event in a request's lifecycle: its sequence number, log time and description."""

    seq: int
    ts_us: int
    sentence: str


def steps(story: RequestLifecycle, say: Translations) -> Iterator[LifecycleStep]:
    """Yield the steps of a request's lifecycle in order."""
    asked = asked_in_words(say, story.asked_classrooms, story.asked_labs, story.fit)
    yield LifecycleStep(*story.decided, say("story.fewer" if story.partial else "story.asked", rooms=asked))
    if story.result == DENIED:
        yield LifecycleStep(*story.decided, say("story.denied"))
        return
    yield LifecycleStep(
        *story.decided, say("story.proposed", count=len(story.classrooms) + len(story.labs) + len(story.mobile))
    )
    if story.answered is not None:
        answer = story.result if story.result in (REJECTED, EXPIRED) else CONFIRMED
        yield LifecycleStep(*story.answered, say(f"story.{answer}"))
    for seq, ts_us, _, reason, room, to in story.corrections:
        yield LifecycleStep(
            seq, ts_us, say("story.moved" if to else "story.given_back", room=room, to=to, reason=reason)
        )
    if story.ended is not None:
        is_own = story.ended.actor == f"faculty:{story.faculty_id}"
        who = story.faculty if is_own else actor_in_words(story.ended.actor, say)
        reason = reason_in_words(story.ended, say)
        why = f": {reason}" if reason else "."
        yield LifecycleStep(*story.ended[:2], say(f"story.{story.result}", who=who, why=why))


def reason_in_words(ending: EndEvent, say: Translations) -> str:
    """Return the reason for a release, or an empty string. Only Aulario's own reasons are translated."""
    reason = ending.reason or ""
    return say(_OWN_REASONS[reason]) if reason in _OWN_REASONS else reason


def actor_in_words(actor: str, say: Translations) -> str:
    """Return the display name of an event's actor, such as `Operación (ana)`."""
    kind, _, name = actor.partition(":")
    called = say(f"people.{kind}")
    return f"{called} ({name})" if name else called
