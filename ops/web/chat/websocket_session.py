"""WebSocket handler for one open chat page: forward its requests to the chat and push events back to it.

The WebSocket stays open while the page is hidden. Message history is read from the stores. A user goes offline if their
browser stops answering pings, but not when they reload the page.
"""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Any, Final, NamedTuple, TypeAlias

from starlette.websockets import WebSocket, WebSocketDisconnect

from es.name_validation import fold_for_search
from nodes.chat.clients import Advertiser, Censor, ChatEvent, User
from nodes.chat.message_database import MessageRecord
from nodes.chat.principals import ADVERTISER, CENSOR, USER
from nodes.chat.rpc_client import RequestFailed, Sockets
from nodes.chat.wire import NO_QUORUM, NOT_ACTIVE, NOT_KNOWN, UNREACHABLE
from nodes.keys.principals import Principal
from ops.chat.bootstrap import ANNOUNCER, NOTICES, ChatLocation
from ops.chat.censor_notes import notes_of, take_note
from ops.text.translations import Translations, clock, moment
from ops.web.chat.message_history import MessageHistoryReader
from ops.web.chat.program_schedule import ProgramSchedule, ProgramScheduleCache
from ops.web.chat.room_announcer import RoomAnnouncer
from ops.web.chat.send_deduplication import SendDeduplicator

WAITING_MAX: Final = 1_000
"""Maximum number of frames queued for a slow browser. Beyond it, the page must reconnect."""

UNDER_WAY_MAX: Final = 20
"""Maximum number of concurrent requests per page."""

LOOK_S: Final = 1.0
"""Interval between checks of a page's session and its program's rooms, and between retries if the chat is down."""

OVER: Final = 4001
"""WebSocket close code: the session has ended, so the page must not reconnect."""

LOST: Final = (1005, 1006)
"""WebSocket close codes for a browser that crashed or stopped responding."""

SEND: Final = "send"
"""The only request type that runs to completion if the page is closed."""

Frame: TypeAlias = Mapping[str, Any]


class SharedChatState(NamedTuple):
    """Objects shared by all open chat pages."""

    place: ChatLocation
    rooms: ProgramScheduleCache
    announcer: RoomAnnouncer
    sendings: SendDeduplicator


class WebSocketSession:
    """Serve one chat page over its WebSocket."""

    def __init__(
        self,
        websocket: WebSocket,
        principal: Principal,
        shared: SharedChatState,
        sockets: Sockets,
        message_reader: MessageHistoryReader,
        translate: Translations,
    ) -> None:
        """Create the chat client that suits the person's role: user, censor or advertiser. Raises KeysError."""
        self._message_reader = message_reader
        self._websocket, self._principal, self._chat_state, self._translate = websocket, principal, shared, translate
        self._frames: asyncio.Queue[Frame | None] = asyncio.Queue(WAITING_MAX)
        self._in_flight: set[asyncio.Task[None]] = set()
        self._group = ""
        """The group currently shown on the page."""

        self._own_groups: Collection[str] = ()
        """The groups whose messages this user may read."""

        self._rooms: ProgramSchedule | None = None
        self._person: User | Censor | Advertiser
        config = shared.place.config
        if principal.kind == USER:
            self._person = User(config, principal.name, sockets, self._on_event)
        elif principal.kind == CENSOR:
            self._person = Censor(config, principal.name, sockets, self._on_event)
        else:
            self._person = Advertiser(config, principal.name, sockets)

    async def run(self, is_session_valid: Callable[[], bool]) -> None:
        """Serve the page until it closes, or until `is_session_valid` returns False because the session has ended."""
        await self._websocket.accept()
        sender = asyncio.create_task(self._send_frames(is_session_valid))
        try:
            while (message := await self._websocket.receive())["type"] == "websocket.receive":
                self._on_text(message.get("text") or "")
            if message.get("code") in LOST and isinstance(self._person, User):
                with suppress(RequestFailed):
                    await self._person.logout()
        finally:
            sender.cancel()
            sending = [task for task in self._in_flight if task.get_name() == SEND]
            for task in self._in_flight.difference(sending):
                task.cancel()
            await asyncio.gather(*sending)
            await self._person.close()

    # -- to the page

    async def _send_frames(self, is_session_valid: Callable[[], bool]) -> None:
        with suppress(WebSocketDisconnect):
            while is_session_valid():
                self._show_rooms()
                with suppress(TimeoutError):
                    async with asyncio.timeout(LOOK_S):
                        frame = await self._frames.get()
                    if frame is None:
                        await self._websocket.close()
                        return
                    for outgoing in await self._missed_by_group(frame) if frame["tipo"] == "MISSED" else [frame]:
                        await self._websocket.send_json(outgoing)
            await self._websocket.close(OVER)

    def _push(self, frame: Frame | None) -> None:
        if self._frames.full():
            self._frames.get_nowait()
            frame = None
        self._frames.put_nowait(frame)

    def _on_event(self, event: ChatEvent) -> None:
        kind, fields = event
        if "text" in fields:
            fields = self._for_display(fields)
        elif kind == "GROUPS":
            self._own_groups = self._sort_groups(fields["shown"])
            fields = {**fields, "own": self._own_groups}
        elif kind == "MISSED" and "numbers" not in fields:
            self._push(None)  # this process dropped events; make the page reconnect to catch up
            return
        self._push({**fields, "tipo": kind})

    def _for_display(self, fields: Frame) -> Frame:
        """Add a message's display time, and translate it if it is an announcement."""
        text = fields["text"]
        if fields["author"] == ANNOUNCER:
            text = self._chat_state.announcer.in_language(text, self._translate.language)
        return {**fields, "text": text, "clock": moment(fields["at_us"])[:-3]}

    async def _missed_by_group(self, frame: Frame) -> Sequence[Frame]:
        """Return one WebSocket frame per group with the messages that the user missed, and how many others wrote.

        Later frames wait for these, so that if the page closes first, the same messages are reported again.
        """
        numbers: Mapping[str, Sequence[int]] = frame["numbers"]
        records_by_group = await asyncio.gather(
            *(self._message_reader.read(group, missed) for group, missed in numbers.items())
        )
        return [
            {
                "tipo": "MISSED",
                "group": group,
                "count": len(missed) - sum(record.author == str(self._principal) for record in records),
                "messages": [self._message_of(record) for record in records],
            }
            for (group, missed), records in zip(numbers.items(), records_by_group, strict=True)
        ]

    async def _history(self, group: str) -> Sequence[Frame]:
        """Return a group's recent messages, or only the person's own if they may not read the group.

        Raises RequestFailed.
        """
        is_reader = isinstance(self._person, Censor) or group in self._own_groups
        records = await self._message_reader.latest(group)
        return [self._message_of(record) for record in records if is_reader or record.author == str(self._principal)]

    def _message_of(self, record: MessageRecord) -> Frame:
        kind, _, author = record.author.partition(":")
        fields = {"group": record.group, "number": record.number, "author": author, "text": record.text}
        tipo = "ADVERT" if kind == ADVERTISER else "MESSAGE"
        return {**self._for_display({**fields, "at_us": record.sent_us}), "tipo": tipo}

    def _sort_groups(self, groups: Iterable[str]) -> Sequence[str]:
        """Sort groups by name, with programs first, because most people come to look up their program's rooms."""
        return sorted(groups, key=lambda group: (not self._chat_state.rooms.is_program(group), fold_for_search(group)))

    def _show_rooms(self) -> None:
        """Send the page the room schedule of the program whose group it displays, if the schedule has changed."""
        rooms = self._chat_state.rooms.of(self._group, self._translate)
        if rooms is not None and rooms != self._rooms:
            self._push({"tipo": "ROOMS", "group": self._group, **rooms._asdict()})
        self._rooms = rooms

    async def _enter(self, displayed: Any) -> Mapping[str, Any]:
        """Log in, retrying until the chat responds. Return the person's own groups and all groups.

        `displayed` identifies the messages that the page already has, as in `User.login`. Raises RequestFailed.
        """
        while True:
            try:
                all_groups = await self._person.groups()
                own_groups = await self._person.login(displayed) if isinstance(self._person, User) else []
            except RequestFailed as error:
                if not error.may_pass:
                    raise
                self._push({"tipo": "AWAY"})
                await asyncio.sleep(LOOK_S)
            else:
                self._own_groups = self._sort_groups(own_groups)
                return {"own": self._own_groups, "every": all_groups}

    # -- from the page

    def _on_text(self, text: str) -> None:
        try:
            fields = json.loads(text)
        except ValueError:
            return
        if isinstance(fields, dict) and len(self._in_flight) < UNDER_WAY_MAX:
            task = asyncio.create_task(self._handle(fields), name=str(fields.get("do")))
            self._in_flight.add(task)
            task.add_done_callback(self._in_flight.discard)

    async def _handle(self, fields: Mapping[str, Any]) -> None:
        """Handle a request from the page and push the result with the request's id."""
        try:
            frame = {"tipo": "DONE", "clock": clock(time.time_ns() // 1_000)[:5], **await self._execute(fields)}
        except RequestFailed as error:
            frame = {"tipo": "NOT_KNOWN" if error.code == NOT_KNOWN else "FAILED", "why": self._error_text(error)}
        self._push({**frame, "id": fields.get("id")})

    async def _execute(self, fields: Mapping[str, Any]) -> Mapping[str, Any]:
        """Execute a request from the page and return the fields of its reply. Raises RequestFailed."""
        group, text, displayed = str(fields.get("group", "")), str(fields.get("text", "")), fields.get("shown")
        match self._person, fields.get("do"):
            case _, "enter":
                return await self._enter(displayed)
            case _, "show":
                self._group, self._rooms = group, None
                self._show_rooms()
                return {"messages": await self._history(group)} if fields.get("earlier") else {}
            case (User() | Advertiser()) as writer, "send":
                name = str(self._principal), str(fields.get("name"))
                screens = await self._chat_state.sendings.send(writer, name, group, text)
                return {"screens": screens}
            case User() as user, "members":
                membership = await user.members(group)
                people = [member for member in membership["members"] if member != ANNOUNCER]
                return {**membership, "members": people, "count": membership["count"] - (group == NOTICES)}
            case User() as user, "leave":
                await user.logout()
            case Censor() as censor, "follow":
                await censor.follow(group, displayed)
                notes = notes_of(self._chat_state.place.directory, self._principal.name, group)
                return {"notes": [{**note, "clock": moment(_timestamp_us(note["time"]))} for note in notes]}
            case Censor() as censor, "leave":
                await censor.stop()
            case Censor(), "note":
                message_fields = {
                    "group": group,
                    "number": fields.get("number"),
                    "author": fields.get("author"),
                    "text": text,
                }
                take_note(
                    self._chat_state.place.directory, self._principal.name, message_fields, str(fields.get("note", ""))
                )
        return {}

    def _error_text(self, error: RequestFailed) -> str:
        messages = self._translate.table("chat.failed")
        code = UNREACHABLE if error.code in (NOT_ACTIVE, NO_QUORUM) else error.code
        return self._translate(f"chat.failed.{code if code in messages else 'other'}", code=error.code)


def _timestamp_us(time: str) -> int:
    return round(datetime.fromisoformat(time).timestamp()) * 1_000_000
