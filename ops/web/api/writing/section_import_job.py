"""Plan and send one section list, like `request --file --again --yes`."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from starlette.concurrency import run_in_threadpool

from nodes.imports.faculty_lookup import FacultyResolver
from nodes.rooms import principals
from nodes.rooms.wire.messages import FAILED, Res
from ops.rooms.services.bulk_submit import BulkSubmission, ImportTarget
from ops.rooms.services.preview_mismatches import cause_of
from ops.rooms.services.replanning import prepare_replan
from ops.rooms.services.submit import FOR_WHOLE_WEEK
from ops.rooms.services.term_for_import import term_details
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, forbidden, unavailable
from ops.web.api.writing.replies import refusal, wait_until_readable
from ops.web.api.writing.section_list_parser import Section, parse_list
from ops.web.api.writing.section_results import ImportResult, add_dates, import_result, missing_sections
from ops.web.rooms.actions.commands import operator_of
from ops.web.rooms.actions.imports import ImportJob, may_replace
from projections.rooms.commands import ACK_TIMEOUT, LIMIT_REACHED, UNAVAILABLE
from projections.rooms.planning.preview import ImportOptions, ListPreview
from projections.rooms.queries.placements import PlacementQuery


class SectionImport(NamedTuple):
    """A list that its caller may send for the faculties that it names."""

    call: Call
    term: str
    rows: Sequence[Section]
    faculty_ids: Collection[int]
    keeps: bool
    is_preview: bool
    whole_term: bool = False

    async def run(self) -> ImportResult:
        """Return every row's final result. Raises ApiError; after a 503, running it again continues the import."""
        api = self.call.api
        faculties, details = api.config.faculty_names(), term_details(api.history, api.config, self.term)
        parsed_list = await run_in_threadpool(parse_list, self.rows, self.term, faculties, details)
        previews: list[ListPreview] = []
        results: Mapping[str, Res] = {}
        ignored_notes: Mapping[str, str] = {}
        if parsed_list.parsed_file.requests:
            by_faculty = operator_of(self.call.person) is None
            options = ImportOptions(again=True, replaces=not self.keeps, by_faculty=by_faculty)
            job = ImportJob("", self.term, parsed_list.parsed_file, options, whole_term=self.whole_term)
            previews.append(await self._plan(job))
            if (limit := job.exceeded) is not None:
                detail = f"{limit.requests} of the requests would exceed a limit: {limit.reason}"
                raise ApiError(409, detail, code=LIMIT_REACHED, field=f"sections[{limit.line - 1}]")
            if not self.is_preview:
                submission = await self._send(job, previews)
                results, ignored_notes = _final(submission.results), submission.ignored_notes
        allocated_sections = PlacementQuery(api.history, self.term).sections if self.term in api.history.terms else ()
        unclear_rows, preview_rows = (
            [self.rows[index] for index in parsed_list.unclear],
            previews[-1].rows if previews else (),
        )
        missing = missing_sections(
            allocated_sections, self.faculty_ids, unclear_rows, preview_rows, FacultyResolver(faculties)
        )
        response = import_result(self.rows, parsed_list, previews, results, missing)
        if previews:
            add_dates(response, previews[-1], () if self.is_preview else allocated_sections, ignored_notes)
        return response

    async def _plan(self, job: ImportJob) -> ListPreview:
        await job.refresh(self.call.api.config)
        if job.preview is None or job.planning is not None:
            raise unavailable("the web server could not plan the list")
        call = self.call.revalidated()  # the import may have waited for its turn
        if not self.is_preview:
            # A cross-listed request may belong to another faculty.
            for faculty_id in {request.faculty_id for request in job.requests}:
                call.require(principals.program(faculty_id))
            if job.preview.changed and not may_replace(call.person, job.preview):
                raise forbidden(
                    f"sections[{job.preview.changed[0].wish.line - 1}] has changed, and amending its request needs a "
                    "token that also acts for an operator or the faculty"
                )
        return job.preview

    async def _send(self, job: ImportJob, previews: list[ListPreview]) -> BulkSubmission:
        """Send the planned requests until all have a final result, and add any further plan to `previews`."""
        api, operator = self.call.api, operator_of(self.call.person)
        self.call.record("sent a list of requests", term=self.term, requests=len(job.requests))
        target = ImportTarget(api.config, ClusterOptions(api.directory), self.term)
        submission = BulkSubmission(job.requests, target, job.preview, operator=operator)
        while True:
            unresolved_count = len(submission.unresolved)
            try:
                await run_in_threadpool(submission.send, stops_on_signals=False)
            except CommandExit as error:
                raise unavailable(str(error).removesuffix(": run the same command again")) from None
            await wait_until_readable(api, submission.last_seq)
            if submission.takes_whole_week:
                raise ApiError(500, FOR_WHOLE_WEEK.removeprefix("note: "), code=FAILED)
            if not submission.is_halted and not submission.unresolved:
                return submission
            causes = [cause_of(api.history, mismatch) for mismatch in submission.mismatches]
            options = prepare_replan(submission, causes, len(previews), replaces=not self.keeps, is_unattended=True)
            if options is not None:
                job.options, job.submission = options, submission
                previews.append(await self._plan(job))
                submission.follow(previews[-1])
            elif len(submission.unresolved) >= unresolved_count:  # otherwise a failover only interrupted the list
                raise unavailable(f"{len(submission.unresolved)} of the requests have no result yet")


def _final(results: Mapping[str, Res]) -> Mapping[str, Res]:
    """Return the results, unless one of them reflects the state of the cluster rather than its row."""
    for response in results.values():
        if response.status == UNAVAILABLE:
            raise refusal(response)
        if response.code == ACK_TIMEOUT:
            raise unavailable("a faculty could not confirm its rooms in time")
    return results
