"""Import a section list. An import outlives a call that times out, and an identical call attaches to it."""

import asyncio
import weakref
from collections import defaultdict
from hashlib import sha256
from typing import Annotated, Final

import msgspec
from msgspec import Meta

from ops.errors import OperationError
from ops.services.imports.section_import import SectionsToImport, check_sections
from ops.services.imports.section_list_parser import SectionList
from ops.services.imports.section_results import ImportResult
from ops.services.json_types import Input
from ops.web.api.endpoints import Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError, unavailable_error
from ops.web.api.validation import parse_content_type
from ops.web.api.writing.section_import_job import SectionImport, import_error

WAIT_S: Final = 19.0
"""Keeps a call under 20 seconds, because clients often give up after 30."""

IMPORTS_MAX: Final = 4
RESULT_KEPT_S: Final = 60.0
"""How long a result waits for its caller to return after a 503. A long import would otherwise start over."""


class ImportParameters(Input):
    term: Name
    keep: Annotated[bool, Meta(description="Keep the requests of changed rows, and add new ones.")] = False
    replace: Annotated[bool, Meta(description="Let changed rows override changes made by hand.")] = False
    whole_term: Annotated[bool, Meta(description="Include the days that are over. An ended term needs this.")] = False
    release_missing: Annotated[bool, Meta(description="Release the imported sections that the list lacks.")] = False
    release_limit: Annotated[
        str | None,
        Meta(
            description="A percentage; by default `5`. Refuse with 409 `LIMIT_REACHED` if at least 5 sections would be "
            "released, and more than this share of the list's. A preview only sets `warning`."
        ),
    ] = None
    force: Annotated[bool, Meta(description="Import a new version that would be refused with 409 `UNLIKE_LIST`.")] = (
        False
    )
    list_name: Annotated[Name | None, Meta(description="Keeps a faculty's lists apart.")] = msgspec.field(
        default=None, name="list"
    )
    plan: Annotated[bool, Meta(description="Only preview the results.")] = False
    faculty: Annotated[int | None, Meta(description="The faculty of a file's rows that name none.")] = None
    sheet: list[str] = []  # noqa: RUF012 - msgspec copies it
    keep_rooms: Annotated[
        bool | None,
        Meta(description="Give sections the rooms that a file names. Default: true for a new list, else as before."),
    ] = None
    cross_listed: Annotated[bool, Meta(description="Give a file's sections that are taught together one room.")] = False
    spread: Annotated[bool, Meta(description="Give new rows for one date as many classrooms as they need.")] = False
    week_numbers: Annotated[
        str | None,
        Meta(description="What plain numbers of weeks count: `term`, `teaching`, `calendar`, or a date in week 1."),
    ] = None
    grid: Annotated[bool, Meta(description="The file is an exam grid or a make-up day. Needs an operator.")] = False
    leave_out: list[str] = []  # noqa: RUF012 - msgspec copies it
    include: list[str] = []  # noqa: RUF012 - msgspec copies it


async def import_sections(call: Call, parameters: ImportParameters, body: SectionList | bytes) -> ImportResult:
    """Import a section list: plan and request rooms for new rows, and amend the requests of changed rows.

    Needs `program:F/*` for each faculty in the list and, to amend requests, an operator or `faculty:F`. After a 503 the
    import continues; send the same list again for its result.
    A CSV file or workbook is treated as by `aulario import --yes`. Repeat `sheet` for several sheets, or give `*`.
    A CSV file that is not Unicode needs a `charset` in its content type.

    With `grid`, each `leave_out` skips the classes that have its words in a name or detail, and each `include` books
    such classes after all. Both are kept for the next import of the grid.
    """
    content_type = parse_content_type(call.request.headers.get("content-type", ""))
    sections = SectionsToImport(
        parameters.term,
        () if isinstance(body, bytes) else body.sections,
        keeps_existing=parameters.keep,
        replace=parameters.replace,
        whole_term=parameters.whole_term,
        releases_missing=parameters.release_missing,
        release_limit=parameters.release_limit,
        force=parameters.force,
        list_name=parameters.list_name or "",
        file=body if isinstance(body, bytes) else None,
        faculty=parameters.faculty,
        sheets=parameters.sheet,
        keep_rooms=parameters.keep_rooms,
        cross_listed=parameters.cross_listed,
        spread=parameters.spread,
        grid=parameters.grid,
        leave_out=parameters.leave_out,
        include=parameters.include,
        week_numbers=parameters.week_numbers,
        encoding=content_type.get_content_charset() if isinstance(body, bytes) else None,
    )
    return await run_import(call, sections, is_preview=parameters.plan)


async def run_import(call: Call, sections: SectionsToImport, *, is_preview: bool) -> ImportResult:
    """Start an import or attach to an identical one, and wait for its result. Raises ApiError."""
    api = call.api
    try:
        faculty_ids = check_sections(api.history, api.config, call.person.actor, sections)
    except OperationError as error:
        raise import_error(error) from None
    api.term(sections.term)
    key = sha256(msgspec.json.encode((call.token.hash, sections, is_preview))).digest()
    job = SectionImport(call, sections, faculty_ids, is_preview)
    return await api.get_service(RunningImports).start_and_wait(key, job)


class RunningImports:
    """The imports in progress, and those whose result has not been fetched yet."""

    def __init__(self, _api: ApiContext) -> None:
        self._imports_by_key: dict[bytes, tuple[SectionImport, asyncio.Task[ImportResult | ApiError]]] = {}
        self._term_locks = defaultdict[str, asyncio.Lock](asyncio.Lock)

    async def start_and_wait(self, key: bytes, job: SectionImport) -> ImportResult:
        """Start an import unless one with this key exists, and wait for it. Raises ApiError."""
        running_job, task = self._imports_by_key.get(key) or (job, self._start_import(key, job))
        running_job.call = job.call
        await asyncio.wait([task], timeout=WAIT_S)
        if not task.done():
            raise unavailable_error("the import is still running", "IN_PROGRESS")
        self._forget_import(key, task)
        if isinstance(result := task.result(), ApiError):
            raise result
        return result

    def _start_import(self, key: bytes, job: SectionImport) -> asyncio.Task[ImportResult | ApiError]:
        if sum(not task.done() for _, task in self._imports_by_key.values()) >= IMPORTS_MAX:
            raise unavailable_error(f"{IMPORTS_MAX} other imports are running")
        task = asyncio.create_task(self._run_import(job))
        task.add_done_callback(lambda _: self._schedule_result_expiry(key, weakref.ref(task)))
        self._imports_by_key[key] = job, task
        return task

    async def _run_import(self, job: SectionImport) -> ImportResult | ApiError:
        try:
            if job.is_preview:
                return await job.run()
            # Taking turns spares an import from being superseded by the next one through this interface.
            async with self._term_locks[job.term]:
                try:
                    return await job.run()
                finally:
                    self._drop_outdated_results(job)
        except ApiError as error:
            return error

    def _drop_outdated_results(self, newer_job: SectionImport) -> None:
        """Drop the unfetched results that an import may have changed, so that sending their lists again applies."""
        for key, (older_job, task) in list(self._imports_by_key.items()):
            if (
                task.done()
                and older_job.term == newer_job.term
                and not set(older_job.faculty_ids).isdisjoint(newer_job.faculty_ids)
            ):
                del self._imports_by_key[key]

    def _schedule_result_expiry(self, key: bytes, task: weakref.ref[asyncio.Task[ImportResult | ApiError]]) -> None:
        """The reference is weak, so that a result that has been fetched does not stay in memory."""
        asyncio.get_running_loop().call_later(RESULT_KEPT_S, lambda: self._forget_import(key, task()))

    def _forget_import(self, key: bytes, task: object) -> None:
        if key in self._imports_by_key and self._imports_by_key[key][1] is task:
            del self._imports_by_key[key]
