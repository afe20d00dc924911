"""/pedir/lista: upload a file of requests or sections, preview the allocations, submit them and see the results.

For sections, meeting times are shown both as written and as parsed.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from es.errors import EsError
from nodes.config.cluster import ClusterConfig
from nodes.imports.columns import DAYS, FROM, HOURS, IGNORED, SEATS, UNTIL, Column
from nodes.imports.files.diagnostics import Diagnostic, Diagnostics, InvalidImportFile
from nodes.imports.request_rows import DATES, GROUP, PREFERENCES, PROGRAM, WEEKDAYS, WEEKS
from nodes.imports.requests import read_requests
from nodes.imports.sections import SkippedRow
from nodes.rooms.wire.schema import Res
from ops.rooms.services.bulk_submit import BulkSubmission, ImportTarget, rooms_now
from ops.rooms.services.preview_mismatches import cause_of, options_for_rest
from ops.rooms.services.term_for_import import term_details
from ops.rooms.services.write_back import ReadOptions
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions
from ops.text.changed_rows import (
    change_in_words,
    changes_in_words,
    cross_listing_in_words,
    difference_in_words,
    notable_changes,
)
from ops.text.dates import requested_in_words
from ops.text.import_plans import (
    cause_in_words,
    could_moves_help,
    full_slots_in_words,
    gain_of_ignoring_order,
    other_times_in_words,
    outcome_in_words,
    quality_in_words,
    section_name,
)
from ops.text.meeting_times import hours_in_words, unbroken
from ops.text.requests import asked_in_words
from ops.text.room_ranges import shortened
from ops.text.translations import Translations
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.forms import form_of
from ops.web.rooms.actions.commands import operator_of
from ops.web.rooms.actions.import_archive import FileStore, ImportFile
from ops.web.rooms.actions.imports import PREVIEW_WAIT_S, ImportJob, may_replace, own_faculties
from ops.web.rooms.actions.new_faculties import UnknownFaculties
from ops.web.rooms.actions.uploads import Uploads
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.pages.import_columns import REQUEST_FILES, ColumnChooser
from ops.web.rooms.views import localization
from ops.web.rooms.views.localization import held, mismatches_in_words, refused, told, why_halted
from ops.web.rooms.views.room_map import RoomMapBuilder
from ops.web.server import page, site_of, texts_in
from ops.web.sessions import person_of
from projections.rooms.commands import ACCEPTED, DENIED, NO_SUCH_ROOM, Result
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.preview import (
    ImportedRequest,
    ImportOptions,
    ListPreview,
    PreviewRow,
)

PATH: Final = "/pedir/lista"

PLANNING_PATIENCE_S: Final = 1.5
"""How long a request waits for a plan before the page shows the planner's progress instead."""


class SectionRow(NamedTuple):
    """A table row for one course section.

    `gets` lists its rooms, and is None if it has none or is still pending; `why` explains a refusal. `instead` lists
    the preferred rooms if it got none of them, and is empty if it got one. `change` warns of a room that has become
    too small. If `is_refused`, the row's change cannot be made.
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
    other_times: Sequence[str] = ()
    also: Sequence[str] = ()
    change: str = ""
    is_refused: bool = False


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
    calendar: TermCalendar | None,
) -> SectionRow:
    """Build the table row for a course section.

    `rooms` holds all room ids, to distinguish preferences for a specific room from those for a feature or building.
    """
    fit = wish.fit or ANY
    gets = why = instead = None
    if result is not None and result.status == ACCEPTED:
        given = rooms_now(result)
        gets, wished = shortened(given) or say("wishes.nothing"), [room for room in fit.wishes if room in rooms]
        if wished:
            instead = "" if set(wished) & set(given) else ", ".join(wished)
    elif result is not None and result.status == DENIED:
        why = say("sections.nothing", count=fit.seats)
    elif result is not None:
        why = localization.in_words(result.reason, say)
    return SectionRow(
        wish.line, wish.program, fit.group, fit.seats or "", typed,
        unbroken(requested_in_words(fit.times, calendar, say)), gets, why, instead, is_known, request, also=fit.also,
    )  # fmt: skip


def in_parts(rows: Sequence[SectionRow]) -> Mapping[str, Sequence[SectionRow]]:
    """Group rows by result, most urgent first: refused, pending, allocated."""
    parts: dict[str, list[SectionRow]] = {"refused": [], "nothing": [], "open": [], "given": []}
    for row in rows:
        parts["refused" if row.is_refused else "nothing" if row.why else "given" if row.gets else "open"].append(row)
    return {part: found for part, found in parts.items() if found}


def titles(columns: Sequence[Column], *holds: str) -> str:
    """Return the titles of the columns that hold any of the given fields, separated by commas."""
    return ", ".join(column.title for column in columns if column.field in holds and column.title)


def section_rows(
    listed: ImportJob, follower: LogFollower, rooms: Collection[str], say: Translations
) -> Iterator[SectionRow]:
    """Yield the table rows, with previewed results before sending and actual results afterwards."""
    found, sending = listed.found, listed.sending
    trials: Sequence[PreviewRow | None] = listed.trials or [None] * len(listed.wishes)
    unassigned = listed.preview.unassigned if listed.preview else {}
    calendar = listed.preview.calendar if listed.preview else None
    numbers = follower.requests.with_ids(wish.transaction_id for wish in listed.wishes)
    for index, (asked, wish, trial) in enumerate(zip(found.requests, listed.wishes, trials, strict=True)):
        result: Result | Res | None = trial.result if trial and not sending else None
        is_known = trial is not None and trial.is_known and not sending
        if sending:
            result = sending.results.get(wish.transaction_id)
        number = numbers.get((wish.faculty_id, wish.transaction_id)) if is_known or sending else None
        typed = found.typed[asked.transaction_id]
        row = section_row(wish, typed, result, rooms, say, is_known=is_known, request=number, calendar=calendar)
        if trial and not trial.has_room and result is not None and result.status == trial.result.status:
            why = unassigned.get(index)
            other_times = [unbroken(text) for text in other_times_in_words(why, say, calendar)]
            row = row._replace(why=cause_in_words(trial, why, say) or row.why, other_times=other_times)
        if trial and trial.is_refused:
            row = row._replace(why=unbroken(change_in_words(trial, calendar, say)), is_refused=True)
        elif trial and trial.too_small:
            row = row._replace(change=say("changes.small"))
        yield row


def plan_summary(preview: ListPreview, say: Translations) -> Mapping[str, object]:
    """Return the template values for the part of a preview that needs a decision."""
    return {
        "outcome": outcome_in_words(preview, say), "quality": " ".join(quality_in_words(preview, say)),
        "gain": gain_of_ignoring_order(preview), "could_move": could_moves_help(preview),
        "changes": changes_in_words(preview, say), "notable": list(map(unbroken, notable_changes(preview, say))),
        "slots": list(full_slots_in_words(preview, say)),
        "moves": [
            (section_name(program, fit), unbroken(hours_in_words(fit.times, say)), change.room, change.to)
            for change, program, fit in preview.moves
        ],
    }  # fmt: skip


def section_page(
    request: Request, listed: ImportJob, config: ClusterConfig, follower: LogFollower, plans: RoomMapBuilder
) -> Response:
    """Render an import with meeting times: its progress, its preview, or its results once sending has ended."""
    say, found, sending = texts_in(request), listed.found, listed.sending
    planning, done = listed.planning, len(sending.results) if sending else 0
    if planning is not None or listed.is_sending:
        return page(request, "rooms/sections.html", listed=listed, is_busy=True, planning=planning, done=done)
    own = own_faculties(config, person_of(request))
    rows = list(section_rows(listed, follower, {cell.room.id for cell in plans.plan(listed.term).cells}, say))
    calendar = listed.preview.calendar if listed.preview else None
    changed = [
        f"{section_name(row.wish.program, row.wish.fit)}: {unbroken(difference_in_words(row, calendar, say))}"
        for row in listed.trials or () if row.former
    ]  # fmt: skip
    notes = Diagnostics(found.notes)
    for trial in listed.trials or ():
        notes.extend(Diagnostic("gone", (label,), (trial.wish.line,)) for label in trial.gone)
        notes.extend([Diagnostic("other_features", (), (trial.wish.line,))] if trial.has_other_features else ())
    columns = {
        name: titles(found.columns, *holds)
        for name, holds in (
            ("program", (PROGRAM, GROUP)), ("seats", (SEATS,)), ("wishes", (PREFERENCES,)),
            ("hours", (DAYS, HOURS, FROM, UNTIL, *WEEKDAYS, WEEKS, DATES)), ("passed", (IGNORED,)),
        )
    }  # fmt: skip
    return page(
        request, "rooms/sections.html", listed=listed, parts=in_parts(rows), columns=columns, changed=changed,
        left_out=[left_out_row(row, say) for row in found.left_out], notes=told(notes.all(), say),
        new=sum(not (row.is_known or row.is_refused) for row in rows), done=done, is_busy=False,
        combined=[cross_listing_in_words(group, say) for group in found.combined],
        combinable=[cross_listing_in_words(group, say) for group in found.combinable],
        halted=why_halted(sending, follower.chronicle, say) if sending and sending.is_halted else (),
        differing=mismatches_in_words(sending, follower.chronicle, say) if sending else (),
        plan=plan_summary(listed.preview, say) if listed.preview and not sending else None,
        is_operator=operator_of(person_of(request)) is not None,
        may_replace=listed.preview is not None and may_replace(person_of(request), listed.preview),
        no_keys=", ".join({config.faculty(wish.faculty_id).name: None for wish in listed.wishes
                           if wish.faculty_id not in own}),
    )  # fmt: skip


class ImportRow(NamedTuple):
    """A table row for one imported request.

    `gets` lists its rooms, or `why` explains its refusal. If `is_known`, it was already sent as number `request`.
    """

    wish: ImportedRequest
    faculty: str
    asked: str
    has: int | None
    gets: str | None
    why: str | None
    is_known: bool
    request: int | None


def routes(
    config: ClusterConfig, directory: Path, follower: LogFollower, plans: RoomMapBuilder, uploads: Uploads[ImportJob]
) -> Sequence[BaseRoute]:
    """Return the routes of the import pages."""
    chooser = ColumnChooser(REQUEST_FILES, lambda request: own_faculties(config, person_of(request)))

    async def form(request: Request, status: int = 200, **more: object) -> Response:
        shown = {
            "error": None, "columns": None, "sheets": (), "first_day": None, "term": plans.usual, "faculty_id": None,
            "apart": False,
        } | more  # fmt: skip
        own = own_faculties(config, person_of(request))
        return page(request, "rooms/wishes.html", status, faculties=own, terms=plans.terms(), **shown)

    async def look(request: Request) -> Response:
        """Parse an uploaded file, dry-run its requests and redirect to the preview."""
        faculties = config.faculty_names()
        fields, say = await form_of(request), texts_in(request)
        file = await chooser.file_in(request, fields)
        term, faculty = str(fields.get("periodo", "")), str(fields.get("facultad", ""))
        term = term if term in plans.terms() else plans.usual
        if file is None:
            return await form(request, 400, error=say("lists.no_file"))
        columns, own = file.columns, int(faculty) if faculty in map(str, faculties) else None
        sheets, first_day = file.sheets, _day(str(fields.get("desde", "")))
        read = partial(
            read_requests, file.data, term, faculty_id=own, columns=columns, sheets=sheets,
            apart="aparte" in fields, first_day=first_day, details=term_details(follower.chronicle, config, term),
        )  # fmt: skip
        try:
            found = await run_in_threadpool(read, faculties)
        except InvalidImportFile as invalid:
            return await chooser.after_error(request, file, invalid) or await form(
                request, 400, error=f"{file.name}: {refused(invalid, say)}", columns=columns,
                sheets=sheets, first_day=first_day, term=term, faculty_id=own, apart="aparte" in fields,
            )  # fmt: skip
        listed = ImportJob(file.name, term, found, review=chooser.review(file, found))
        listed.file = ImportFile(file.data, ReadOptions(own, columns, sheets, first_day, "aparte" in fields))
        if found.unknown_faculties:
            listed.unknown = await run_in_threadpool(UnknownFaculties, config, directory, found, read)
        return await show(request, listed)

    async def show(request: Request, listed: ImportJob) -> Response:
        listed.options = listed.options._replace(by_faculty=operator_of(person_of(request)) is None)
        if listed.found.requests and not listed.found.problems:
            await listed.refresh(config, _patience_s(listed))
        return RedirectResponse(f"{PATH}/{uploads.keep(listed)}", 303)

    async def add_faculties(request: Request) -> Response:
        """Create the file's unknown faculties, and redirect to a new preview that includes their rows."""
        key, person = request.path_params["key"], person_of(request)
        listed, operator = uploads.get(key), operator_of(person)
        if listed is None or listed.unknown is None:
            raise HTTPException(404, texts_in(request)("lists.gone"))
        if person is None or operator is None:
            raise HTTPException(403)
        confirmed = list(map(str, (await form_of(request)).getlist("confirmada")))
        added = await run_in_threadpool(listed.unknown.add, operator, confirmed)
        if added is None:
            return RedirectResponse(f"{PATH}/{key}", 303)
        if added:
            request.state.people.note(person, "added faculties", faculties=added)
        found, unknown = await run_in_threadpool(listed.unknown.read_again)
        review = listed.review and listed.review._replace(notes=found.notes)
        job = ImportJob(listed.name, listed.term, found, review=review, unknown=unknown, file=listed.file)
        return await show(request, job)

    async def preview(request: Request) -> Response:
        listed, say = uploads.get(request.path_params["key"]), texts_in(request)
        if listed is None:
            raise HTTPException(404, say("lists.gone"))
        faculties, is_operator = config.faculty_names(), operator_of(person_of(request)) is not None
        if listed.unknown and not listed.found.requests:
            return page(request, "rooms/unknown_faculties.html", listed=listed, is_operator=is_operator)
        if not listed.found.has_hours:
            await listed.wait_for_preview()
        may_send = {wish.faculty_id for wish in listed.wishes} <= own_faculties(config, person_of(request)).keys()
        if may_send and listed.trials and all(trial.is_known for trial in listed.trials):
            await listed.store_file(FileStore(directory))  # nothing is left to send, but the user may want the rooms
        if listed.found.has_hours:
            render = partial(section_page, request, listed, config, follower, plans)
            if listed.planning is not None or listed.is_sending:
                return render()
            return await site_of(request).page_workers.respond(render)
        rows, sending = _rows(listed, faculties, follower, say), listed.sending
        own, asked = own_faculties(config, person_of(request)), {wish.faculty_id for wish in listed.wishes}
        alike = {trial.wish.program: ", ".join(trial.alike) for trial in listed.trials or () if trial.alike}
        return page(
            request, "rooms/wish_list.html", listed=listed, rows=rows, columns=held(listed.found.columns, say),
            notes=told(listed.found.notes, say), problems=told(listed.found.problems, say), alike=alike,
            without=sum(row.why is not None for row in rows), new=sum(not row.is_known for row in rows),
            no_keys=", ".join(faculties[faculty_id] for faculty_id in asked - own.keys()),
            done=len(listed.sending.results) if listed.sending else 0, is_operator=is_operator,
            halted=why_halted(sending, follower.chronicle, say) if sending and sending.is_halted else (),
        )  # fmt: skip

    async def send(request: Request) -> Response:
        """Preview again with the user's choices, or start sending. Sending continues if the user leaves the page."""
        listed, person = uploads.get(request.path_params["key"]), person_of(request)
        if listed is None or listed.found.problems:
            raise HTTPException(404, texts_in(request)("lists.gone"))
        if person is None or {wish.faculty_id for wish in listed.wishes} - own_faculties(config, person).keys():
            raise HTTPException(403)
        fields = await form_of(request)
        await listed.wait_for_preview()
        if listed.planning is not None or fields.get("vista", str(listed.version)) != str(listed.version):
            return RedirectResponse(request.url.path, 303)  # the user has not seen the current preview
        if listed.sending is None and "planear" in fields:
            listed.options = _plan_options(listed.options, fields, person)
            await listed.refresh(config, _patience_s(listed))
        elif listed.sending is None and (chosen := fields.get("cambios")):
            listed.options = listed.options._replace(replaces=chosen == "reemplazar")
            await listed.refresh(config, _patience_s(listed))
        elif listed.sending is None and (chosen := fields.get("juntos")):
            listed.combine_cross_listed(chosen == "1")
            await listed.refresh(config, _patience_s(listed))
        elif listed.sending is not None and listed.sending.is_halted:
            causes = [cause_of(follower.chronicle, mismatch) for mismatch in listed.sending.others]
            listed.options = options_for_rest(listed.options, causes)
            await listed.refresh(config, _patience_s(listed))
        elif (listed.sending is None or listed.trouble is not None) and listed.exceeded is None:
            if listed.preview is not None and listed.preview.moves and operator_of(person) is None:
                raise HTTPException(403)
            if listed.preview is not None and listed.preview.changed:
                if not listed.options.replaces:
                    return RedirectResponse(request.url.path, 303)  # the user has not chosen between replace and add
                if not may_replace(person, listed.preview):
                    raise HTTPException(403)
            listed.options = listed.options._replace(replaces=bool(listed.options.replaces))
            people: UserSessions = request.state.people
            people.note(person, "sent a list of requests", term=listed.term, requests=len(listed.wishes))
            target = ImportTarget(config, ClusterOptions(directory), listed.term)
            listed.sending = listed.sending or BulkSubmission(
                listed.wishes, target, listed.preview, operator=operator_of(person)
            )
            listed.trouble = None
            threading.Thread(target=_send, args=(listed, listed.sending), daemon=True).start()
            await listed.store_file(FileStore(directory))
            await asyncio.sleep(0)
        return RedirectResponse(request.url.path, 303)

    return [
        Route(PATH, form),
        Route(PATH, look, methods=["POST"]),
        chooser.route(),
        Route(PATH + "/{key}/facultades", add_faculties, methods=["POST"]),
        Route(PATH + "/{key}", preview),
        Route(PATH + "/{key}", send, methods=["POST"]),
    ]


def _day(text: str) -> date | None:
    """Parse an ISO date, returning None if it is empty or invalid."""
    try:
        return date.fromisoformat(text)
    except ValueError:
        return None


def _plan_options(options: ImportOptions, fields: Mapping[str, object], person: SignedInUser | None) -> ImportOptions:
    """Apply a form's checkboxes for planning. Only operators may move allocations."""
    if "mover" in fields and operator_of(person) is None:
        raise HTTPException(403)
    return options._replace(ignore_order="sin_orden" in fields, move="mover" in fields)


def _patience_s(listed: ImportJob) -> float:
    """Return how long to wait for a preview before responding. Only the page for sections can show progress."""
    return PLANNING_PATIENCE_S if listed.found.has_hours else PREVIEW_WAIT_S


def _send(listed: ImportJob, sending: BulkSubmission) -> None:
    """Submit an import's requests in a background thread. Errors are stored in the job."""
    try:
        sending.send(stops_on_signals=False)
    except (EsError, OSError, CommandExit) as error:
        listed.trouble = str(error)


def _rows(
    listed: ImportJob, faculties: dict[int, str], follower: LogFollower, say: Translations
) -> Sequence[ImportRow]:
    """Build the table rows, with dry-run results before sending and actual results afterwards."""
    trials: Sequence[PreviewRow | None] = listed.trials or [None] * len(listed.wishes)
    results = listed.sending.results if listed.sending else {}
    rows, numbers = [], follower.requests.with_ids(wish.transaction_id for wish in listed.wishes)
    for wish, trial in zip(listed.wishes, trials, strict=True):
        result: Result | Res | None = results.get(wish.transaction_id)
        if result is None and trial is not None and listed.sending is None:
            result = trial.result
        is_known = trial is not None and trial.is_known and listed.sending is None
        asked = asked_in_words(say, wish.classrooms, wish.labs, wish.fit)
        number = numbers.get((wish.faculty_id, wish.transaction_id)) if is_known or listed.sending else None
        story = None if number is None else follower.requests.story(number)
        gets = why = None
        if result is not None and result.status == ACCEPTED:
            gets = shortened(story.rooms if story else rooms_now(result))
        elif result is not None:
            why = (
                localization.in_words(result.reason, say) if result.code == NO_SUCH_ROOM else say("wishes.nothing_left")
            )
        rows.append(
            ImportRow(wish, faculties[wish.faculty_id], asked, trial and trial.had, gets, why, is_known, number)
        )
    return rows
