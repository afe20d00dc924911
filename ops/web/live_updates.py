"""Broadcast live updates to open pages. Updates are kept in a ring buffer, and each page has a cursor into it.

A frame is a JSON object with `place` (the cursor after this frame), `state` (how current the data is) and `changes`. At
least one frame is sent per second, so that a page can detect a lost connection.

When many pages are open, they take turns to refetch: a frame's `turns` is the number of groups into which pages divide
themselves by language and URL, and `turn` is the group that may refetch now. This spreads the load over time, while
viewers of one page still arrive together and share a rendering.
"""

import asyncio
import json
import secrets
import time
from collections import deque
from collections.abc import AsyncGenerator, Callable, Mapping
from math import ceil
from typing import Final, Literal, NamedTuple

from ops.text.translations import format_time_of_day

GATHERED_S: Final = 0.25
"""How long changes are collected before they are sent as one frame."""

REST_S: Final = 0.25
"""Pause after a frame with changes, because each frame costs time for every open page."""

SILENT_S: Final = 1.0
FRAMES_MAX: Final = 120
"""Size of the ring buffer: one minute with changes, or two without. A page that was offline longer must reload."""

CHANGES_MAX: Final = 50
"""Maximum number of changes of one kind per frame. Any more are replaced by a single `many` marker."""

PAGES_PER_TURN: Final = 40
TURNS_MAX: Final = 8


class Freshness(NamedTuple):
    """How up to date an application's data is.

    `as_of_us` is the time as of which the data is known, in µs since the epoch, or None if it is current.
    `read_progress` is the progress from 0 to 1 while a long log is being read. `warnings` lists the translation keys of
    warnings to show on every page.
    """

    state: Literal["live", "reading", "silent"]
    as_of_us: int | None = None
    read_progress: float | None = None
    warnings: tuple[str, ...] = ()


class UpdatesMissed(Exception):
    """A page's cursor is not in the ring buffer, so the page must reload."""


class LiveUpdateHub:
    """Collect changes and stream them to open pages as frames. Use it only from the event loop thread."""

    def __init__(self, freshness: Callable[[], Freshness]) -> None:
        self._get_freshness = freshness
        self._run_id = secrets.token_hex(4)
        self._recent_frames: deque[str] = deque(maxlen=FRAMES_MAX)
        self._next_frame_number = 0
        """Sequence number of the next frame."""
        self.version = 0
        """The number of frames with changes. A page rendered since it last grew reflects every announced change."""
        self._open_page_count = 0
        self._frames_until_all_refreshed = 0
        """The number of further frames until every page has had its turn since the last change."""
        self._pending_updates: dict[str, Callable[[], Mapping[str, object]]] = {}
        self._changes_pending_event = asyncio.Event()
        self._frame_emitted = asyncio.Event()
        self._is_closed = False

    @property
    def current_cursor(self) -> str:
        """The position in the update stream from which a page rendered now should receive updates."""
        return f"{self._run_id}-{self._next_frame_number}"

    @property
    def is_closed(self) -> bool:
        """Whether the server is shutting down."""
        return self._is_closed

    def publish(self, change: Mapping[str, object]) -> None:
        """Send a change to every open page.

        `change["about"]` identifies its subject as `KIND/NAME`. The other fields must give the new state rather than a
        delta, because a page may receive a change twice, or only the last of several changes to one subject.
        """
        self.publish_lazily(str(change["about"]), lambda: change)

    def publish_lazily(self, subject: str, describe: Callable[[], Mapping[str, object]]) -> None:
        """Like `publish`, for a change that is costly to describe. `describe` is called at most once per frame."""
        self._pending_updates[subject] = describe
        self._changes_pending_event.set()

    async def run(self) -> None:
        """Emit frames with the collected changes until cancelled."""
        while True:
            try:
                async with asyncio.timeout(SILENT_S):
                    await self._changes_pending_event.wait()
            except TimeoutError:
                self._emit_frame()
                continue
            await asyncio.sleep(GATHERED_S)
            self._emit_frame()
            await asyncio.sleep(REST_S)

    def close(self) -> None:
        """End the frame streams of all pages."""
        self._is_closed = True
        self._frame_emitted.set()

    async def frames_after(self, cursor: str) -> AsyncGenerator[str]:
        """Yield the frames after cursor `cursor` as they are emitted, until the hub is closed. Raises UpdatesMissed."""
        run_id, _, number = cursor.partition("-")
        is_number = number.isdecimal() and len(number) <= len(str(self._next_frame_number))
        if run_id != self._run_id or not is_number or int(number) > self._next_frame_number:
            raise UpdatesMissed
        next_frame = int(number)
        self._open_page_count += 1
        try:
            while not self._is_closed:
                if next_frame == self._next_frame_number:
                    await self._frame_emitted.wait()
                    continue
                oldest = self._next_frame_number - len(self._recent_frames)
                if next_frame < oldest:
                    raise UpdatesMissed
                frame = self._recent_frames[next_frame - oldest]
                next_frame += 1
                yield frame
        finally:
            self._open_page_count -= 1

    def _emit_frame(self) -> None:
        self._changes_pending_event.clear()
        pending_updates, self._pending_updates = self._pending_updates, {}
        self._next_frame_number += 1
        self.version += bool(pending_updates)
        turns = min(max(ceil(self._open_page_count / PAGES_PER_TURN), 1), TURNS_MAX)
        self._frames_until_all_refreshed = (
            turns - 1 if pending_updates else max(self._frames_until_all_refreshed - 1, 0)
        )
        if self._frames_until_all_refreshed:
            self._changes_pending_event.set()  # keep the fast pace for the pages that wait for their turn
        frame = {
            "place": self.current_cursor,
            "state": freshness_to_dict(self._get_freshness()),
            "changes": _collapse_updates(pending_updates),
            "turn": self._next_frame_number % turns,
            "turns": turns,
        }
        self._recent_frames.append(json.dumps(frame, ensure_ascii=False, separators=(",", ":")))
        emitted = self._frame_emitted
        self._frame_emitted = asyncio.Event()
        emitted.set()


def freshness_to_dict(freshness: Freshness) -> Mapping[str, object]:
    """Convert a `Freshness` (how current the data is) to the `state` object used in templates and live updates."""
    known_us = time.time_ns() // 1_000 if freshness.as_of_us is None else freshness.as_of_us
    read = None if freshness.read_progress is None else int(100 * freshness.read_progress)
    return {"is": freshness.state, "clock": format_time_of_day(known_us), "read": read, "warnings": freshness.warnings}


def _collapse_updates(pending_updates: Mapping[str, Callable[[], Mapping[str, object]]]) -> list[Mapping[str, object]]:
    """Return the changes, replacing those of one subject type with a single `summary` entry if they exceed CHANGES_MAX.

    If the subjects are numbered, the entry's `range` holds the lowest and highest number.
    """
    kinds: dict[str, list[str]] = {}
    for subject in pending_updates:
        kinds.setdefault(subject.partition("/")[0], []).append(subject)
    changes: list[Mapping[str, object]] = []
    for kind, subjects in kinds.items():
        if len(subjects) <= CHANGES_MAX:
            changes += [pending_updates[subject]() for subject in subjects]
            continue
        summary: dict[str, object] = {"about": f"{kind}/", "many": True}
        names = [subject.partition("/")[2] for subject in subjects]
        if all(map(str.isdecimal, names)):
            summary["range"] = [min(map(int, names)), max(map(int, names))]
        changes.append(summary)
    return changes
