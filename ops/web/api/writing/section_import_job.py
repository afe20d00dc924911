"""Run the import of one section list for a call, and turn its errors into problems."""

import asyncio
from collections.abc import Collection
from dataclasses import dataclass

from starlette.concurrency import run_in_threadpool

from nodes.rooms.wire.messages import FAILED
from ops.errors import OperationError
from ops.services.errors import Forbidden, InvalidInput
from ops.services.imports.errors import ImportNotFound, ImportRefused
from ops.services.imports.section_import import SectionsToImport, import_sections
from ops.services.imports.section_results import ImportResult
from ops.services.plans import Actor
from ops.web.actions.commands import sender_for_user
from ops.web.actions.followed_log import FollowedLog
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, forbidden_error, input_error, unauthorized_error, unavailable_error
from ops.web.forked_workers import TIME_LIMIT_S
from projections.rooms.directory.commands import INVALID_GRANT


@dataclass
class SectionImport:
    """A list that its caller may send for the faculties that it may name. `call` is its latest repetition."""

    call: Call
    sections: SectionsToImport
    faculty_ids: Collection[int]
    is_preview: bool

    @property
    def term(self) -> str:
        return self.sections.term

    async def run(self) -> ImportResult:
        """Return every row's final result. Raises ApiError; after a 503, running it again continues the import."""
        api = self.call.api
        person = self.call.without_revoked_principals().person  # the import may have waited for its turn
        sender = None if self.is_preview else sender_for_user(api.config, api.follower, person)
        log = FollowedLog(api.config, api.follower, api.workers)
        sent_counts: list[int] = []
        loop = asyncio.get_running_loop()
        earlier_imports = self._latest_imports()

        def on_send(request_count: int) -> None:
            asyncio.run_coroutine_threadsafe(self._refuse_if_abandoned(earlier_imports), loop).result(TIME_LIMIT_S)
            self.call.record_in_audit_trail("sent a list of requests", term=self.term, requests=request_count)
            sent_counts.append(request_count)

        try:
            return await run_in_threadpool(
                import_sections, log, api.config, self._get_actor, self.sections, sender, on_send
            )
        except (OperationError, ApiError) as error:
            problem = error if isinstance(error, ApiError) else import_error(error)
            problem.follows_changes = bool(sent_counts)
            raise problem from None

    async def _refuse_if_abandoned(self, earlier_imports: list[str | None]) -> None:
        """Stop an import whose caller left while this process hung, because it could overwrite a newer list."""
        positions = self.call.api.follower.positions
        is_current = not positions.is_started or await positions.confirm()
        if (not is_current or self._latest_imports() != earlier_imports) and await self.call.request.is_disconnected():
            raise unavailable_error("another import may have started while this one was planned")

    def _latest_imports(self) -> list[str | None]:
        return [self.call.api.history.directory.latest_imports.get((self.term, each)) for each in self.faculty_ids]

    def _get_actor(self) -> Actor:
        return self.call.without_revoked_principals().person.actor


def import_error(error: OperationError) -> ApiError:
    """Return the problem for an error of an import or its undo."""
    if isinstance(error, Forbidden):
        return forbidden_error(str(error))
    if isinstance(error, InvalidInput):
        return input_error(error)
    if isinstance(error, ImportNotFound):
        return ApiError(404, str(error), field="id")
    if not isinstance(error, ImportRefused):
        return unavailable_error(str(error))
    if error.code == INVALID_GRANT:
        return unauthorized_error()
    return ApiError(500 if error.code == FAILED else 409, str(error), code=error.code, field=error.field)
