"""The import page for course sections: each section's meeting times, as written and as parsed, and its rooms."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from starlette.requests import Request
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from nodes.imports.columns import DAYS, FROM, HOURS, PASSED, SEATS, UNTIL, Column
from nodes.imports.files.diagnostics import Diagnostic, Diagnostics
from nodes.imports.request_rows import DATES, GROUP, PREFERENCES, PROGRAM, WEEKDAYS, WEEKS
from nodes.imports.sections import SkippedRow
from nodes.rooms.wire.schema import Res
from ops.rooms.services.bulk_submit import rooms_now
from ops.text.room_ranges import TO, shortened
from ops.text.times import hours_in_words, unbroken
from ops.text.translations import Translations
from ops.web.rooms.actions.imports import ImportJob, own_faculties
from ops.web.rooms.list_words import told, why_halted
from ops.web.rooms.live.follower import LogFollower
from ops.web.rooms.views import messages
from ops.web.rooms.views.room_map import RoomMaps
from ops.web.server import page, texts_in
from ops.web.sessions import person_of
from projections.rooms.commands import ACCEPTED, DENIED, Result
from projections.rooms.domain.requirements import ANY
from projections.rooms.planning.preview import ImportedRequest, PreviewRow, SupersededAllocation


class SectionRow(NamedTuple):
    """A table row for one section.

    `gets` lists its rooms, and is None if it has none or is still pending; `why` explains a refusal. `instead` lists
    the preferred rooms if it got none of them, and is empty if it got one.
    """

    line: int
    program: str
    group: str
    seats: int | str
    typed: str
    understood: str | None
    gets: str | None = None
    why: str | None = None
    instead: str | None = None
    is_known: bool = False
    request: int | None = None


def left_out_row(row: SkippedRow, say: Translations) -> SectionRow:
    """Build the table row for an input row that could not be parsed, with the reason."""
    sentences = told([remark._replace(lines=(), sheet=None) for remark in row.why], say)
    why = " ".join(f"{sentence[:1].upper()}{sentence[1:]}." for sentence in sentences)
    return SectionRow(row.row.line, row.program, row.group, row.seats, row.typed, None, why=why)


def section_row(
    wish: ImportedRequest,
    typed: str,
    result: Result | Res | None,
    rooms: Collection[str],
    say: Translations,
    *,
    is_known: bool,
    request: int | None,
) -> SectionRow:
    """Build the table row for a section. `rooms` holds all room ids, to tell preferred rooms from other labels."""
    fit = wish.fit or ANY
    gets = why = instead = None
    if result is not None and result.status == ACCEPTED:
        given = rooms_now(result)
        gets, wished = shortened(given, TO) or say("wishes.nothing"), [room for room in fit.wishes if room in rooms]
        if wished:
            instead = "" if set(wished) & set(given) else ", ".join(wished)
    elif result is not None and result.status == DENIED:
        why = say("sections.nothing", count=fit.seats)
    elif result is not None:
        why = messages.in_words(result.reason, say)
    return SectionRow(
        wish.line, wish.program, fit.group, fit.seats or "", typed, unbroken(hours_in_words(fit.times, say)), gets, why,
        instead, is_known, request,
    )  # fmt: skip


def in_parts(rows: Sequence[SectionRow]) -> Mapping[str, Sequence[SectionRow]]:
    """Group rows by result, most urgent first: refused, pending, allocated."""
    parts: dict[str, list[SectionRow]] = {"nothing": [], "open": [], "given": []}
    for row in rows:
        parts["nothing" if row.why else "given" if row.gets else "open"].append(row)
    return {part: found for part, found in parts.items() if found}


def former_in_words(former: Sequence[SupersededAllocation], say: Translations) -> str:
    """Describe the rooms and times that a section has now, which its changed row may replace."""
    return "; ".join(
        f"{shortened(tuple(allocation.rooms), TO)} {unbroken(hours_in_words(allocation.hours, say))}"
        for allocation in former
    )


def titles(columns: Sequence[Column], *holds: str) -> str:
    """Return the titles of the columns that hold any of the given fields, separated by commas."""
    return ", ".join(column.title for column in columns if column.holds in holds and column.title)


def section_page(
    request: Request, listed: ImportJob, config: ClusterConfig, follower: LogFollower, plans: RoomMaps
) -> Response:
    """Render the preview of an import with meeting times, or its results once sending has started."""
    say, found, sending = texts_in(request), listed.found, listed.sending
    rooms = {cell.room.id for cell in plans.plan(listed.term).cells}
    own = own_faculties(config, person_of(request))
    trials: Sequence[PreviewRow | None] = listed.trials or [None] * len(listed.wishes)
    rows = []
    for asked, wish, trial in zip(found.wishes, listed.wishes, trials, strict=True):
        result: Result | Res | None = trial.result if trial and not sending else None
        is_known = trial is not None and trial.is_known and not sending
        if sending:
            result = sending.results.get(wish.transaction_id)
        stories = follower.requests.with_id(wish.transaction_id) if is_known or sending else ()
        number = next((story.number for story in stories if story.faculty_id == wish.faculty_id), None)
        typed = found.typed[asked.transaction_id]
        row = section_row(wish, typed, result, rooms, say, is_known=is_known, request=number)
        if row.why and trial and trial.former and listed.replaces:
            lost = shortened([room for allocation in trial.former for room in allocation.rooms], TO)
            row = row._replace(why=f"{row.why} {say('sections.loses', rooms=lost)}")
        rows.append(row)
    changed = {
        f"{trial.wish.program} {(trial.wish.fit or ANY).group}".rstrip(): former_in_words(trial.former, say)
        for trial in listed.trials or () if trial.former
    }  # fmt: skip
    notes = Diagnostics(found.notes)
    for trial in listed.trials or ():
        notes.extend(Diagnostic("gone", (label,), (trial.wish.line,)) for label in trial.gone)
    columns = {
        name: titles(found.columns, *holds)
        for name, holds in (
            ("program", (PROGRAM, GROUP)), ("seats", (SEATS,)), ("wishes", (PREFERENCES,)),
            ("hours", (DAYS, HOURS, FROM, UNTIL, *WEEKDAYS, WEEKS, DATES)), ("passed", (PASSED,)),
        )
    }  # fmt: skip
    return page(
        request, "rooms/sections.html", listed=listed, parts=in_parts(rows), columns=columns, changed=changed,
        left_out=[left_out_row(row, say) for row in found.left_out], notes=told(notes.all(), say),
        new=sum(not row.is_known for row in rows), done=len(sending.results) if sending else 0,
        halted=why_halted(sending, say) if sending and sending.is_halted else (),
        no_keys=", ".join({config.faculty(wish.faculty_id).name: None for wish in listed.wishes
                           if wish.faculty_id not in own}),
    )  # fmt: skip
