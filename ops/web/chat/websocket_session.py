"""WebSocket handler for one open chat page: forward its requests to the chat and push events back to it.

The WebSocket stays open while the page is hidden. Message history is read from the stores. A user goes offline if their
browser stops answering pings, but not when they reload the page.
"""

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
from ops.chat.censor_notes import read_censor_notes, save_censor_note
from ops.text.translations import Translations, format_date_and_time, format_time_of_day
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

    location: ChatLocation
    schedules: ProgramScheduleCache
    announcer: RoomAnnouncer
    deduplicator: SendDeduplicator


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
        self._websocket = websocket
        self._principal = principal
        self._chat_state = shared
        self._translate = translate
        self._outgoing_frames: asyncio.Queue[Frame | None] = asyncio.Queue(WAITING_MAX)
        self._request_tasks: set[asyncio.Task[None]] = set()
        self._displayed_group = ""
        """The group currently shown on the page."""

        self._readable_groups: Collection[str] = ()
        """The groups whose messages this user may read."""

        self._displayed_schedule: ProgramSchedule | None = None
        self._chat_client: User | Censor | Advertiser
        config = shared.location.config
        if principal.kind == USER:
            self._chat_client = User(config, principal.name, sockets, self._on_event)
        elif principal.kind == CENSOR:
            self._chat_client = Censor(config, principal.name, sockets, self._on_event)
        else:
            self._chat_client = Advertiser(config, principal.name, sockets)

    async def run(self, is_session_valid: Callable[[], bool]) -> None:
        """Serve the page until it closes, or until `is_session_valid` returns False because the session has ended."""
        await self._websocket.accept()
        sender = asyncio.create_task(self._send_frames(is_session_valid))
        try:
            while (message := await self._websocket.receive())["type"] == "websocket.receive":
                self._on_text(message.get("text") or "")
            if message.get("code") in LOST and isinstance(self._chat_client, User):
                with suppress(RequestFailed):
                    await self._chat_client.logout()
        finally:
            sender.cancel()
            sending = [task for task in self._request_tasks if task.get_name() == SEND]
            for task in self._request_tasks.difference(sending):
                task.cancel()
            await asyncio.gather(*sending)
            await self._chat_client.close()

    # -- to the page

    async def _send_frames(self, is_session_valid: Callable[[], bool]) -> None:
        with suppress(WebSocketDisconnect):
            while is_session_valid():
                self._send_schedule_if_changed()
                with suppress(TimeoutError):
                    async with asyncio.timeout(LOOK_S):
                        frame = await self._outgoing_frames.get()
                    if frame is None:
                        await self._websocket.close()
                        return
                    for outgoing in await self._missed_message_frames(frame) if frame["tipo"] == "MISSED" else [frame]:
                        await self._websocket.send_json(outgoing)
            await self._websocket.close(OVER)

    def _queue_frame(self, frame: Frame | None) -> None:
        if self._outgoing_frames.full():
            self._outgoing_frames.get_nowait()
            frame = None
        self._outgoing_frames.put_nowait(frame)

    def _on_event(self, event: ChatEvent) -> None:
        kind, fields = event
        if "text" in fields:
            fields = self._localize_message(fields)
        elif kind == "GROUPS":
            self._readable_groups = self._sort_groups(fields["shown"])
            fields = {**fields, "own": self._readable_groups}
        elif kind == "MISSED" and "numbers" not in fields:
            self._queue_frame(None)  # this process dropped events; make the page reconnect to catch up
            return
        self._queue_frame({**fields, "tipo": kind})

    def _localize_message(self, fields: Frame) -> Frame:
        """Add a message's display time, and translate it if it is an announcement."""
        text = fields["text"]
        if fields["author"] == ANNOUNCER:
            text = self._chat_state.announcer.translate_announcement(text, self._translate.language)
        return {**fields, "text": text, "clock": format_date_and_time(fields["at_us"])[:-3]}

    async def _missed_message_frames(self, frame: Frame) -> Sequence[Frame]:
        """Return one WebSocket frame per group with the messages that the user missed, and how many others wrote.

        Later frames wait for these, so that if the page closes first, the same messages are reported again.
        """
        numbers: Mapping[str, Sequence[int]] = frame["numbers"]
        records_by_group = await asyncio.gather(
            *(self._message_reader.read(group, missed) for group, missed in numbers.items())
        )
        frames = []
        for (group, missed), records in zip(numbers.items(), records_by_group, strict=True):
            own_count = sum(record.author == str(self._principal) for record in records)
            messages = [self._message_frame(record) for record in records]
            frames.append({"tipo": "MISSED", "group": group, "count": len(missed) - own_count, "messages": messages})
        return frames

    async def _read_recent_messages(self, group: str) -> Sequence[Frame]:
        """Return a group's recent messages, or only the person's own if they may not read the group.

        Raises RequestFailed.
        """
        is_reader = isinstance(self._chat_client, Censor) or group in self._readable_groups
        records = await self._message_reader.read_latest(group)
        return [self._message_frame(record) for record in records if is_reader or record.author == str(self._principal)]

    def _message_frame(self, record: MessageRecord) -> Frame:
        kind, _, author = record.author.partition(":")
        fields = {"group": record.group, "number": record.number, "author": author, "text": record.text}
        tipo = "ADVERT" if kind == ADVERTISER else "MESSAGE"
        return {**self._localize_message({**fields, "at_us": record.sent_us}), "tipo": tipo}

    def _sort_groups(self, groups: Iterable[str]) -> Sequence[str]:
        """Sort groups by name, with programs first, because most people come to look up their program's rooms."""
        return sorted(
            groups, key=lambda group: (not self._chat_state.schedules.is_program(group), fold_for_search(group))
        )

    def _send_schedule_if_changed(self) -> None:
        """Send the page the room schedule of the program whose group it displays, if the schedule has changed."""
        rooms = self._chat_state.schedules.get_schedule(self._displayed_group, self._translate)
        if rooms is not None and rooms != self._displayed_schedule:
            self._queue_frame({"tipo": "ROOMS", "group": self._displayed_group, **rooms._asdict()})
        self._displayed_schedule = rooms

    async def _log_in(self, displayed: Any) -> Mapping[str, Any]:
        """Log in, retrying until the chat responds. Return the person's own groups and all groups.

        `displayed` identifies the messages that the page already has, as in `User.login`. Raises RequestFailed.
        """
        while True:
            try:
                all_groups = await self._chat_client.groups()
                own_groups = await self._chat_client.login(displayed) if isinstance(self._chat_client, User) else []
            except RequestFailed as error:
                if not error.is_transient:
                    raise
                self._queue_frame({"tipo": "AWAY"})
                await asyncio.sleep(LOOK_S)
            else:
                self._readable_groups = self._sort_groups(own_groups)
                return {"own": self._readable_groups, "every": all_groups}

    # -- from the page

    def _on_text(self, text: str) -> None:
        try:
            fields = json.loads(text)
        except ValueError:
            return
        if isinstance(fields, dict) and len(self._request_tasks) < UNDER_WAY_MAX:
            task = asyncio.create_task(self._handle_request(fields), name=str(fields.get("do")))
            self._request_tasks.add(task)
            task.add_done_callback(self._request_tasks.discard)

    async def _handle_request(self, fields: Mapping[str, Any]) -> None:
        """Handle a request from the page and push the result with the request's id."""
        try:
            frame = {
                "tipo": "DONE",
                "clock": format_time_of_day(time.time_ns() // 1_000)[:5],
                **await self._execute_request(fields),
            }
        except RequestFailed as error:
            frame = {"tipo": "NOT_KNOWN" if error.code == NOT_KNOWN else "FAILED", "why": self._error_text(error)}
        self._queue_frame({**frame, "id": fields.get("id")})

    async def _execute_request(self, fields: Mapping[str, Any]) -> Mapping[str, Any]:
        """Execute a request from the page and return the fields of its reply. Raises RequestFailed."""
        group = str(fields.get("group", ""))
        text = str(fields.get("text", ""))
        displayed = fields.get("shown")
        match self._chat_client, fields.get("do"):
            case _, "enter":
                return await self._log_in(displayed)
            case _, "show":
                self._displayed_group, self._displayed_schedule = group, None
                self._send_schedule_if_changed()
                return {"messages": await self._read_recent_messages(group)} if fields.get("earlier") else {}
            case (User() | Advertiser()) as writer, "send":
                name = str(self._principal), str(fields.get("name"))
                screens = await self._chat_state.deduplicator.send(writer, name, group, text)
                return {"screens": screens}
            case User() as user, "members":
                membership = await user.members(group)
                people = [member for member in membership["members"] if member != ANNOUNCER]
                return {**membership, "members": people, "count": membership["count"] - (group == NOTICES)}
            case User() as user, "leave":
                await user.logout()
            case Censor() as censor, "follow":
                await censor.follow(group, displayed)
                notes = read_censor_notes(self._chat_state.location.directory, self._principal.name, group)
                return {
                    "notes": [{**note, "clock": format_date_and_time(_timestamp_us(note["time"]))} for note in notes]
                }
            case Censor() as censor, "leave":
                await censor.stop()
            case Censor(), "note":
                message_fields = {
                    "group": group,
                    "number": fields.get("number"),
                    "author": fields.get("author"),
                    "text": text,
                }
                save_censor_note(
                    self._chat_state.location.directory,
                    self._principal.name,
                    message_fields,
                    str(fields.get("note", "")),
                )
        return {}

    def _error_text(self, error: RequestFailed) -> str:
        messages = self._translate.table("chat.failed")
        code = UNREACHABLE if error.code in (NOT_ACTIVE, NO_QUORUM) else error.code
        return self._translate(f"chat.failed.{code if code in messages else 'other'}", code=error.code)


def _timestamp_us(time: str) -> int:
    return round(datetime.fromisoformat(time).timestamp()) * 1_000_000
