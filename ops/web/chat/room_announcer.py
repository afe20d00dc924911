"""Announce room changes in the chat: allocations to each program's group, and closed terms to the notices group.

The announcer uses the web server's read model and never queries a rooms server. It saves the last announced event in a
file, so that a web server restart or a chat outage does not repeat announcements.

Anyone can join a group, so an announcement has only what `visibility.VISITOR` may read. That excludes every reason.
"""

import asyncio
import re
import time
from collections import OrderedDict, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from es.atomic_files import write_file
from nodes.chat.clients import DeliveryUnknown, NumberedMessage, User
from nodes.chat.principals import MANAGER
from nodes.chat.rpc_client import RequestFailed, RpcClient, Sockets
from nodes.keys.key_file import KeysError
from nodes.process.logs import logger
from ops.chat.bootstrap import ANNOUNCER, NOTICES, OPERATOR, ChatLocation
from ops.cluster.sign_in_codes import web_directory
from ops.text.amendments import summarize_meetings
from ops.text.dates import booked_times_in_words, dates_in_words
from ops.text.events import request_event_key
from ops.text.page_translations import get_page_translations
from ops.text.timeline import describe_rooms_around_taken_dates
from ops.text.translations import LANGUAGES, Translations
from ops.web.chat.program_schedule import format_rooms_with_building
from ops.web.live.log_follower import LogFollower
from ops.web.views.room_map import RoomMapBuilder
from projections.chat.group_membership import CreateGroup
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_log import LogEvent
from projections.rooms.queries.request_schedules import Revision, revisions_at, schedule_of_booking

ANNOUNCED_TYPES: Final = ("Confirmed", "Denied", "Released", "Reinstated", "Corrected", "TermClosed")
LATE_MAX: Final = 100
"""Maximum number of backlogged events announced after a chat outage."""

CHANGES_MAX: Final = 10
"""Maximum number of room changes listed in one message. The group's page shows all rooms."""

TRANSLATED_MAX: Final = 5_000
"""Maximum number of message lines in the translation cache."""

REBUILT_MAX: Final = 1_000
"""Number of past events whose messages are rebuilt at startup to fill the translation cache."""

_WORD: Final = re.compile(r"[^\W\d_]{3}")

LOOK_S: Final = 0.5
AGAIN_S: Final = 2.0


class RoomAnnouncer:
    """Background task that posts chat announcements for the log events that `follower` reads."""

    def __init__(self, follower: LogFollower, map_builder: RoomMapBuilder, location: ChatLocation) -> None:
        self._follower = follower
        self._map_builder = map_builder
        self._chat_location = location
        self._last_announced_seq_file: Path = web_directory(location.rooms_directory) / "announced"
        self._task: asyncio.Task[None]
        self._started_us = 0
        self._translation_cache: OrderedDict[str, Mapping[str, str]] = OrderedDict()

    def translate_announcement(self, text: str, language: str) -> str:
        """Translate an announcement to `language`. Lines missing from the translation cache are left unchanged."""
        return "\n".join(self._translation_cache.get(line, {}).get(language, line) for line in text.split("\n"))

    def start(self, sockets: Sockets) -> None:
        """Start the background task."""
        self._started_us = time.time_ns() // 1_000
        self._task = asyncio.create_task(self._announce_until_cancelled(sockets))

    async def stop(self) -> None:
        """Cancel the background task and wait for it to end."""
        self._task.cancel()
        with suppress(asyncio.CancelledError):
            await self._task

    async def _announce_until_cancelled(self, sockets: Sockets) -> None:
        while not self._follower.freshness().is_live:
            await asyncio.sleep(LOOK_S)
        announced_seq = self._load_last_announced_seq()
        await self._fill_translation_cache()
        sender, operator = await self._connect(sockets)
        try:
            while True:
                last_seq = self._follower.history.seq
                if last_seq > announced_seq:
                    events = self._follower.log.events(types=ANNOUNCED_TYPES, limit=LATE_MAX)
                    for event in reversed([event for event in events if event.seq > announced_seq]):
                        await self._announce(event, sender, operator)
                        await asyncio.to_thread(write_file, self._last_announced_seq_file, str(event.seq))
                    announced_seq = last_seq
                    await asyncio.to_thread(write_file, self._last_announced_seq_file, str(announced_seq))
                await asyncio.sleep(LOOK_S)
        finally:
            await sender.close()
            await operator.close()

    async def _connect(self, sockets: Sockets) -> tuple[User, RpcClient]:
        """Return two chat clients: one that posts announcements, and an operator that creates groups for new programs.

        Waits until their keys exist, because the chat may still be being set up.
        """
        config = self._chat_location.config
        while True:
            with suppress(KeysError):
                return User(config, ANNOUNCER, sockets, lambda _: None), RpcClient(config, OPERATOR, sockets)
            await asyncio.sleep(AGAIN_S)

    def _load_last_announced_seq(self) -> int:
        """Return the sequence number of the last announced event.

        If it was never saved, events from before this process started count as announced.
        """
        try:
            return int(self._last_announced_seq_file.read_text())
        except FileNotFoundError, ValueError:
            events = self._follower.log.events(types=ANNOUNCED_TYPES, limit=LATE_MAX)
            return max((event.seq for event in events if event.ts_us < self._started_us), default=0)

    async def _announce(self, event: LogEvent, sender: User, operator: RpcClient) -> None:
        """Post the chat announcements for a log event, retrying each after transient failures."""
        for group, text in self._build_and_cache_announcements(event).items():
            await self._post_with_retries(group, text, sender, operator)

    async def _fill_translation_cache(self) -> None:
        """Fill the translation cache by rebuilding the messages of past events."""
        for term in self._map_builder.terms():
            self._cache_translated_line(
                {language: get_page_translations(language)("chat.told.term", term=term) for language in LANGUAGES}
            )
        for event in reversed(self._follower.log.events(types=ANNOUNCED_TYPES, limit=REBUILT_MAX)):
            self._build_and_cache_announcements(event)
            await asyncio.sleep(0)

    def _build_and_cache_announcements(self, event: LogEvent) -> Mapping[str, str]:
        """Return an event's announcements by chat group in the default language, and cache their translations."""
        by_language = {
            language: self._announcements_by_group(event, get_page_translations(language)) for language in LANGUAGES
        }
        for group in by_language[LANGUAGES[0]]:
            for lines in zip(*(messages[group].split("\n") for messages in by_language.values()), strict=True):
                self._cache_translated_line(dict(zip(LANGUAGES, lines, strict=True)))
        return by_language[LANGUAGES[0]]

    def _cache_translated_line(self, line: Mapping[str, str]) -> None:
        self._translation_cache[line[LANGUAGES[0]]] = line
        if len(self._translation_cache) > TRANSLATED_MAX:
            self._translation_cache.popitem(last=False)

    async def _post_with_retries(self, group: str, text: str, sender: User, operator: RpcClient) -> None:
        unconfirmed: NumberedMessage | None = None
        while True:
            try:
                # A message is stored before the manager checks its group, so the group must exist first.
                await operator.ask(MANAGER, CreateGroup(group))
                await (sender.send(group, text) if unconfirmed is None else sender.send_again(unconfirmed))
                return
            except DeliveryUnknown as error:
                unconfirmed = error.message
            except RequestFailed as error:
                if not error.is_transient:
                    logger().warning("room change not announced", group=group, code=error.code, reason=error.reason)
                    return
            await asyncio.sleep(AGAIN_S)

    def _announcements_by_group(self, event: LogEvent, translate: Translations) -> Mapping[str, str]:
        """Return the announcement of an event for each affected group."""
        if event.type == "TermClosed":
            return {NOTICES: translate("chat.told.TermClosed", term=event.body["term"])}
        if self._follower.history.is_completion(event.seq):
            return {}  # the booking's confirmation has named its rooms on all dates
        if event.type == "Corrected":
            return self._correction_announcements(event, translate)
        [step] = self._follower.history.steps_at(event.seq)
        if not _is_announced(self._follower.history, step.after):
            return {}
        booking = step.after
        schedule = schedule_of_booking(step.after)
        term = step.after.term.name
        rooms = self._format_room_names(term, [placement.room for placement in schedule.placements])
        key, day = request_event_key(booking, translate)
        name = _section_name_with_title(booking)
        times = booked_times_in_words(schedule.when, translate)
        lines = [translate(f"chat.told.{key}", program=name, rooms=rooms, when=times, day=day)]
        if event.type == "Confirmed" and booking.completion_seq:
            lines.append(describe_rooms_around_taken_dates(booking, translate))
        return {booking.program: self._compose_announcement(term, lines, translate)}

    def _correction_announcements(self, event: LogEvent, translate: Translations) -> Mapping[str, str]:
        """Return a message for each program whose rooms or meeting times a correction changed."""
        term = event.body["term"]
        groups: defaultdict[str, defaultdict[tuple[str, str | None, str], list[str]]]
        groups = defaultdict(lambda: defaultdict(list))  # sections by program and by (old room, new room, dates)
        rescheduled = defaultdict[str, list[str]](list)
        for revision in revisions_at(self._follower.history, event.seq):
            booking = self._follower.history.booking_by_number(revision.request, event.seq)
            if not _is_announced(self._follower.history, booking):
                continue
            section = revision.after.name or revision.after.group
            for room, destination, dated_times in revision.moves:
                groups[booking.program][room, destination, dates_in_words(dated_times, translate)].append(section)
            if revision.before.times != revision.after.times:
                rescheduled[booking.program] += self._describe_new_times(booking, revision, translate)
        messages = {}
        for program in dict.fromkeys((*groups, *rescheduled)):
            changes = rescheduled[program] + [
                self._describe_move(term, _section_names(program, sections), *move, translate)
                for move, sections in groups[program].items()
            ]
            lines = changes[:CHANGES_MAX]
            if omitted_count := len(changes) - len(lines):
                lines.append(translate("reason.more", count=omitted_count))
            messages[program] = self._compose_announcement(term, lines, translate)
        return messages

    def _describe_move(
        self, term: str, sections: str, room: str, destination: str | None, dates: str, translate: Translations
    ) -> str:
        if destination is None:
            key = "given_back"
        elif room:
            key = "moved"
        else:
            key = "placed"
        old = self._format_room_names(term, [room])
        new = self._format_room_names(term, [destination] if destination else [])
        line = translate(f"chat.told.{key}", program=sections, room=old, to=new)
        return f"{line}, {dates}" if dates else line

    def _describe_new_times(self, booking: Booking, revision: Revision, translate: Translations) -> Iterator[str]:
        """Yield a section's new weekly times or, if only some dates changed, its cancelled and added meetings."""
        section = _section_name_with_title(booking)
        schedule = revision.result
        term = booking.term.name
        before, after = revision.before, revision.after
        if schedule.when.calendar is None or not (before.hours and after.hours and (before.schedule or after.schedule)):
            rooms = self._format_room_names(term, [room for room, _ in schedule.placements]) or translate(
                "placements.no_room"
            )
            yield translate(
                "chat.told.rescheduled",
                program=section,
                rooms=rooms,
                when=booked_times_in_words(schedule.when, translate),
            )
            return
        effect = booking.step_at(revision.seq).effect()
        for key, meetings in (("cancelled", effect.removed), ("rescheduled", effect.added)):
            rooms_by_times = defaultdict[str, list[str]](list)
            for room, dated_times in meetings:
                rooms_by_times[summarize_meetings(dated_times, translate)] += [room] if room else []
            for times, room_ids in rooms_by_times.items():
                rooms = self._format_room_names(term, room_ids) or translate("placements.no_room")
                yield translate(f"chat.told.{key}", program=section, rooms=rooms, when=times)

    def _compose_announcement(self, term: str, lines: Sequence[str], translate: Translations) -> str:
        """Join `lines` into an announcement, adding the term unless it is the current one."""
        header = [] if term == self._map_builder.default_term else [translate("chat.told.term", term=term)]
        return "\n".join([*header, *lines])

    def _format_room_names(self, term: str, ids: Collection[str]) -> str:
        """Format rooms for students, including their buildings."""
        return format_rooms_with_building(
            [room for room in self._follower.history.terms[term].catalog.rooms if room.id in ids]
        )


def _is_announced(history: RequestHistory, booking: Booking) -> bool:
    """Return whether a booking is for the chat, which anyone can read. A requester's belongs to no program's group."""
    rules = history.rules(booking.term.name, booking.seq)
    return not booking.owner and not (rules and rules.is_being_prepared)


def _section_name_with_title(booking: Booking) -> str:
    """Return a section's name with its title. Anyone can join a group, so no other detail is announced."""
    name = booking.requirements.name or _section_names(booking.program, [booking.requirements.group])
    title = booking.requirements.title
    return f"{name} ({title})" if title else name


def _section_names(program: str, groups: Sequence[str]) -> str:
    """Format course section names for students. A bare number such as `01` is prefixed with the program's name."""
    names = ", ".join(filter(None, groups))
    return names if _WORD.search(names) else f"{program} {names}".rstrip()
