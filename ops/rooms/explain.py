"""`aulario explain`: show the result of a request and the reason for it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import click

from es.names import plain
from ops.log.longest import from_longest_log, log_options
from ops.rooms.hours_words import when_in_words
from ops.rooms.reasons import in_words, rooms_in_words
from ops.rooms.room_ranges import shortened
from ops.rooms.stories import steps
from ops.terminal.exits import USAGE, Stopped
from ops.terminal.options import NAME, ClusterOptions
from ops.terminal.output import JSON, TABLE, count, output_option, print_json, printable, time_text
from ops.web.texts import texts_of
from projections.rooms.campus import CLOSED, FREE, SHARED, Campus
from projections.rooms.chronicle import CONFIRMED, HELD, Chronicle
from projections.rooms.fit import Fit
from projections.rooms.hours import hour_texts, weeks_in
from projections.rooms.reasons import Reason, reason_of
from projections.rooms.requests import Requests, Story
from projections.rooms.taken import Occupant
from projections.rooms.weeks import week_texts

SHOWN_MAX = 10
LANGUAGE = "en"


class Explained(NamedTuple):
    """A request, the reason for its result, and the competing requests."""

    story: Story
    reason: Reason
    others: Sequence[Story]


class Explanations(NamedTuple):
    """The newest matching requests, the number of older ones omitted, and the room's status if a room was named."""

    explained: Sequence[Explained]
    more: int
    about: str | None


@click.command()
@click.argument("what", metavar="TRANSACTION|ROOM|PROGRAM", type=NAME)
@log_options
@output_option(TABLE, JSON)
def explain(what: str, cluster: ClusterOptions, output: str) -> None:
    """Explain the result of a request: what was requested, which rooms were free, and which requests competed for them.

    Identify the request by its transaction id, by a room that it has or had, or by its program. The newest requests
    come first.

    Like `aulario allocations`, this command reads a log.

    \b
    Examples:
      aulario explain B03-C12 --dir cluster
      aulario explain "Ingeniería de Sistemas"
      aulario explain 0b0e6f5c-6f0e-4a86-9d0c-0c8f6a3a1f52 -o json
    """

    def read(history: Chronicle) -> Explanations:
        return _find(history, what)

    found = from_longest_log(cluster, Chronicle(), read)
    if output == JSON:
        for one in found.explained:
            print_json(_fields(one))
        return
    parts = ["\n".join(_lines(one)) for one in found.explained]
    if found.about is not None:
        parts.insert(0, found.about)
    if found.more:
        left_out = count(found.more, "older request")
        parts.append(f"{left_out} left out: `aulario allocations --all` has those that got rooms.")
    click.echo("\n\n".join(parts))


def _find(history: Chronicle, what: str) -> Explanations:
    """Find the transaction, room or program `what`. Raise Stopped if there is none."""
    requests = Requests(history)
    stories = sorted(requests.with_id(what), reverse=True)
    about = None
    if not stories and (room := _room(history, what)) is not None:
        tenures = Campus(history).history(room)
        stories = [story for one in reversed(tenures) if (story := requests.story(one.request)) is not None]
        about = f"{printable(room)} {_state(history, room, stories)}.{_describe_reservation(history, room)}"
    elif not stories:
        stories = [
            one for one in requests.search(program=what, limit=history.seq)
            if plain(what) in (plain(one.program), plain(one.asked_as or ""))
        ]  # fmt: skip
        if not stories:
            raise Stopped(f"no transaction, room or program is called {what!r}", USAGE)
    explained = [_explained(history, requests, one) for one in stories[:SHOWN_MAX]]
    return Explanations(explained, len(stories[SHOWN_MAX:]), about)


def _state(history: Chronicle, room: str, stories: Sequence[Story]) -> str:
    """Return a room's state as a predicate, such as "is free". `stories` are the room's requests, newest first."""
    open_terms = [term.name for term in history.terms.values() if term.closed_seq is None]
    states = {one.state for term in open_terms for one in Campus(history).rooms(term) if one.room.id == room}
    if states == {CLOSED}:
        return "is closed"
    if not stories:
        return "is free and has never been allocated"
    if states == {FREE}:
        return "is free"
    if SHARED in states:
        return f"is used by {_describe_occupants(history, open_terms, room)}"
    verbs = {CONFIRMED: "belongs to", HELD: "is held for"}
    verb = verbs.get(stories[0].result)
    return f"{verb} {printable(stories[0].program)}" if verb else "is free"


def _describe_reservation(history: Chronicle, room: str) -> str:
    """Return a sentence naming the faculties that a room is reserved for in open terms, or an empty string."""
    catalogs = [term.catalog for term in history.terms.values() if term.closed_seq is None]
    kept_for = {str(faculty): None for one in catalogs for also in one.offered if also.id == room
                for faculty in also.kept_for}  # fmt: skip
    return f" It is kept for {printable(', '.join(kept_for))}." if kept_for else ""


def _describe_occupants(history: Chronicle, terms: Sequence[str], room: str) -> str:
    """Describe the programs that share a room, with their meeting times."""
    found = [tenant for term in terms for tenant in Campus(history).tenants(term).get(room, ())]
    stories = [story for tenant in found[:SHOWN_MAX] if (story := Requests(history).story(tenant.request)) is not None]
    say = texts_of(LANGUAGE)
    occupants = [f"{printable(story.called)} {when_in_words(story.hours, say)}" for story in stories]
    return "; ".join([*occupants, *([f"{len(found) - len(occupants)} more"] if len(found) > len(occupants) else [])])


def _room(history: Chronicle, name: str) -> str | None:
    terms = history.terms.values()
    ids = [(room, room) for term in terms for room in term.catalog.ids]
    ids += [(former, term.catalog.ids[position]) for term in terms for former, position in term.former.items()]
    return next((room for called, room in ids if plain(called) == plain(name)), None)


def _explained(history: Chronicle, requests: Requests, story: Story) -> Explained:
    reason = reason_of(history, story.number)
    others = [other for number in reason.others if (other := requests.story(number)) is not None]
    return Explained(story, reason, others)


def _lines(explained: Explained) -> Iterator[str]:
    story, say = explained.story, texts_of(LANGUAGE)
    yield f"{printable(story.called)}, {printable(story.faculty)}, term {printable(story.term)}: {story.result}"
    yield f"transaction  {printable(story.transaction_id)}"
    for title, rooms in (("classrooms", story.classrooms), ("labs", story.labs), ("mobile labs", story.mobile)):
        if rooms:
            yield f"{title:<12} {len(rooms)}: {shortened(rooms)}"
    if story.now is not None:
        yield f"now          {len(story.now)}: {shortened(story.now)}"
    for seq, ts_us, sentence in steps(story, say):
        yield f"  {time_text(ts_us)}  event {seq}: {printable(sentence)}"
    yield printable(in_words(explained.reason, LANGUAGE))
    if explained.others:
        yield "Who else had asked:"
    for other in explained.others:
        asked = rooms_in_words(say, other.asked_classrooms, other.asked_labs)
        when = f" {when_in_words(other.hours, say)}" if other.hours else ""
        yield f"  {time_text(other.decided.ts_us)}  {printable(other.called)}: {asked}{when}, {other.result}"


def _fields(explained: Explained) -> dict[str, Any]:
    reason = {**_plain_fields(explained.reason), "in_words": in_words(explained.reason, LANGUAGE)}
    others = [{name: _plain(getattr(other, name)) for name in _OF_OTHERS} for other in explained.others]
    return {**_plain_fields(explained.story), "reason": reason, "others": others}


_OF_OTHERS = ("number", "transaction_id", "faculty_id", "program", "asked_classrooms", "asked_labs", "result", "fit")


def _plain_fields(record: Any) -> dict[str, Any]:
    """Convert a named tuple to a JSON-serializable dict."""
    return {name: _plain(value) for name, value in record._asdict().items()}


def _plain(value: Any) -> Any:
    if isinstance(value, (Fit, Occupant)):
        weeks = weeks_in(value.times if isinstance(value, Fit) else value.hours)
        return value._asdict() | {"hours": hour_texts(value.hours), "weeks": week_texts(weeks)}
    if hasattr(value, "_asdict"):
        return _plain_fields(value)
    return [_plain(one) for one in value] if isinstance(value, (list, tuple)) else value
