"""Plan and send one section list, like `import --again --yes`."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from starlette.concurrency import run_in_threadpool

from nodes.rooms import principals
from nodes.rooms.wire.messages import FAILED, Res
from ops.services.imports.bulk_submit import BulkSubmission, ImportRefused, ImportTarget
from ops.services.imports.import_results import ImportReport
from ops.services.imports.term_for_import import stored_receipts, term_details
from ops.services.submit import FOR_WHOLE_WEEK
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions
from ops.text.import_plans import unrelated_list_warning
from ops.text.translations import get_translations
from ops.web.actions.commands import operator_principal, sender_for_user
from ops.web.actions.import_sender import ImportSender
from ops.web.actions.imports import ImportJob, changeable_faculties, may_change_existing_requests
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, forbidden_error, unauthorized_error, unavailable_error
from ops.web.api.writing.replies import refusal_error, wait_until_readable
from ops.web.api.writing.section_list_parser import Section, parse_section_list
from ops.web.api.writing.section_results import ImportResult, build_import_result
from projections.rooms.commands import ACK_TIMEOUT, LIMIT_REACHED, UNAVAILABLE
from projections.rooms.directory.commands import INVALID_GRANT
from projections.rooms.planning.import_options import ListContext
from projections.rooms.planning.preview import ImportOptions, ListPreview


class SectionImport(NamedTuple):
    """A list that its caller may send for the faculties that it names."""

    call: Call
    term: str
    rows: Sequence[Section]
    faculty_ids: Collection[int]
    keeps_existing: bool
    is_preview: bool
    whole_term: bool = False
    releases_missing: bool = False
    list_name: str = ""

    async def run(self) -> ImportResult:
        """Return every row's final result. Raises ApiError; after a 503, running it again continues the import."""
        api, person = self.call.api, self.call.person
        faculties, details = api.config.faculty_names(), term_details(api.history, api.config, self.term)
        parsed_list = await run_in_threadpool(parse_section_list, self.rows, self.term, faculties, details)
        options = ImportOptions(
            again=True,
            replaces=not self.keeps_existing,
            by_faculty=operator_principal(person) is None,
            list_name=self.list_name,
            releases_missing=self.releases_missing,
        )
        job = ImportJob("", self.term, parsed_list.parsed_file, options, whole_term=self.whole_term)
        job.context = ListContext(faculty_ids=changeable_faculties(api.config, person))
        preview, receipts = await self._plan_import(job), {}
        if (limit := job.exceeded_limit) is not None:
            detail = f"{limit.requests} of the requests would exceed a limit: {limit.reason}"
            raise ApiError(409, detail, code=LIMIT_REACHED, field=f"sections[{limit.line - 1}]")
        if not self.is_preview:
            receipts = stored_receipts(api.history, (await self._send_planned_requests(job)).preview)
        import_id = job.submission.import_id or None if job.submission else None
        return await run_in_threadpool(
            lambda: build_import_result(
                self.rows,
                parsed_list,
                ImportReport(job.parsed_file, preview, get_translations("en"), job.submission),
                preview,
                receipts,
                import_id,
                unrelated_list_warning(preview, self.term, get_translations("en")) or None,
            )
        )

    async def _plan_import(self, job: ImportJob) -> ListPreview:
        await job.refresh_preview(self.call.api.config, self.call.api.history)
        if job.preview is None or job.planning_progress is not None:
            raise unavailable_error("the web server could not plan the list")
        self._require_permission(job.preview)
        return job.preview

    def _require_permission(self, preview: ListPreview) -> bool:
        """Return True if the caller may send what a preview shows. Otherwise raise ApiError."""
        call = self.call.without_revoked_principals()  # the import may have waited for its turn
        if self.is_preview:
            return True
        for faculty_id in {row.wish.faculty_id for row in preview.rows_to_send}:
            call.require_principal(principals.program(faculty_id))
        if not may_change_existing_requests(call.person, preview):
            action = "releasing missing sections"
            if preview.changed_rows:
                action = f"sections[{preview.changed_rows[0].wish.line - 1}] has changed, and amending its request"
            raise forbidden_error(f"{action} needs a token that also acts for an operator or the faculty")
        return True

    async def _send_planned_requests(self, job: ImportJob) -> BulkSubmission:
        """Send the planned requests until all have a final result."""
        api, operator = self.call.api, operator_principal(self.call.person)
        self.call.record_in_audit_trail("sent a list of requests", term=self.term, requests=len(job.requests))
        own_sender = sender_for_user(api.config, api.follower, self.call.person)
        target = ImportTarget(api.config, ClusterOptions(api.directory), self.term, sender=own_sender)
        submission = job.submission = BulkSubmission(job.requests, target, job.preview, operator=operator)
        sender = ImportSender(job, api.config, api.follower, self._require_permission)
        try:
            await run_in_threadpool(sender.run, is_unattended=True)
        except ImportRefused as error:
            if error.response.code == INVALID_GRANT:
                raise unauthorized_error() from None
            raise ApiError(409, str(error), code=error.response.code) from None
        except CommandExit as error:
            raise unavailable_error(str(error).removesuffix(": run the same command again")) from None
        # The results of unchanged rows come from the preview, which can be ahead of the read model.
        await wait_until_readable(api, max(submission.last_seq, submission.preview.seq))
        if submission.takes_whole_week:
            raise ApiError(500, FOR_WHOLE_WEEK.removeprefix("note: "), code=FAILED)
        if not submission.is_complete:
            raise unavailable_error(f"{len(submission.unresolved_requests)} of the requests have no result yet")
        _require_final_results(submission.results)
        return submission


def _require_final_results(results: Mapping[str, Res]) -> None:
    """Raise ApiError if a result reflects the state of the cluster rather than its row."""
    for response in results.values():
        if response.status == UNAVAILABLE:
            raise refusal_error(response)
        if response.code == ACK_TIMEOUT:
            raise unavailable_error("a faculty could not confirm its rooms in time")
