"""The state of a request import, from upload through preview to results."""

from __future__ import annotations

import gc
import os
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool

from es.errors import EsError
from es.log.base import EMPTY, LogHead
from nodes.config.cluster import ClusterConfig
from nodes.imports.requests import RequestImport
from nodes.rooms import principals
from ops.log.reader import local_log_directories, path_for_crash_message
from ops.log.subprocess_reader import SubprocessIterator, SubprocessKilled
from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.import_limits import ExceededLimit, find_exceeded_limit
from ops.services.imports.import_preview import YOUNG_OBJECTS_MAX, preview_import, unreadable_row_sections
from ops.services.imports.preview_mismatches import MismatchCause, PreviewMismatch
from ops.services.imports.term_for_import import read_import_history
from ops.services.new_requests import default_start_date
from ops.terminal.exit_codes import CommandExit
from ops.web.actions.commands import operator_principal
from ops.web.actions.dry_runs import read_committed_state
from ops.web.actions.import_archive import FileStore, ImportFile
from ops.web.actions.new_faculties import UnknownFaculties
from ops.web.actions.uploads import FileReview
from ops.web.authentication import SignedInUser
from ops.web.background_priority import lower_priority
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ListContext
from projections.rooms.planning.planner import Phase
from projections.rooms.planning.preview import ImportedRequest, ImportOptions, ListPreview, PreviewRow

PREVIEWS_MAX: Final = 8
"""The number of previews that are computed at the same time, each in its own process."""

PREVIEW_WAIT_S: Final = 300.0
PROGRESS_INTERVAL_S: Final = 0.25
_preview_slots = threading.BoundedSemaphore(PREVIEWS_MAX)


class PlanningProgress(NamedTuple):
    """The planner's phase, or None before it starts, and the number of sections that have a room so far."""

    phase: Phase | None = None
    assigned_count: int = 0


@dataclass(slots=True)
class ImportJob:
    """An uploaded file of requests and the progress of its import.

    - `whole_term`: whether it also applies to the days of a running term that are over
    - `preview`: the latest finished preview; None if no local log is readable
    - `version`: the number of previews started, with which a form names the preview that the user saw
    - `planning_progress`: set while a preview is being computed
    - `file_as_read`: the file before the user chose to combine its cross-listed sections (`combines_sections`), also
      those
      that seem to be double-booked (`combines_clashes`), or to keep its rooms (`keeps_rooms`)
    - `awaits_choices`: whether the user has yet to make these choices, which precede the first preview
    - `mismatches`: the results that differ from the preview, each with its cause
    - `submission`: set once sending has started
    - `refusal`: why the servers refused the changes of an earlier preview
    - `was_outdated`: whether the preview replaces one that the user confirmed, and that could no longer be sent
    - `error`: the error that stopped the sending
    - `error_code`: its code, if the primary accepts nothing more of this submission
    - `answer_error`: why the meanings that the user has just chosen were not applied
    - `file`: the uploaded file, until it is stored for download as `stored_key` or storing fails with `store_error`
    """

    name: str
    term: str
    parsed_file: RequestImport
    options: ImportOptions = field(default_factory=lambda: ImportOptions(again=True, replaces=None))
    whole_term: bool = False
    preview: ListPreview | None = None
    version: int = 0
    planning_progress: PlanningProgress | None = None
    file_as_read: RequestImport | None = None
    combines_sections: bool = False
    combines_clashes: bool = False
    keeps_rooms: bool = False
    awaits_choices: bool = False
    context: ListContext = field(default_factory=ListContext)
    is_sending: bool = False
    mismatches: list[tuple[PreviewMismatch, MismatchCause]] = field(default_factory=list)
    submission: BulkSubmission | None = None
    refusal: str | None = None
    was_outdated: bool = False
    error: str | None = None
    error_code: str | None = None
    answer_error: str | None = None
    review: FileReview | None = None
    unknown_faculties: UnknownFaculties | None = None
    file: ImportFile | None = None
    stored_key: str | None = None
    store_error: str | None = None
    _history_head: LogHead = EMPTY
    _preview_ready: threading.Event = field(default_factory=threading.Event)

    @property
    def preview_rows(self) -> Sequence[PreviewRow] | None:
        """The previewed result of each request."""
        return None if self.preview is None else self.preview.rows

    @property
    def requests(self) -> Sequence[ImportedRequest]:
        """The requests in file order."""
        return self.parsed_file.requests if self.preview is None else self.preview.imported_requests

    @property
    def has_file_choices(self) -> bool:
        """Whether the file names rooms that could be kept, or has sections that could be combined."""
        parsed_file = self.file_as_read or self.parsed_file
        return bool(parsed_file.named_room_count or parsed_file.combinable_listings)

    def apply_file_choices(self) -> None:
        """Apply the user's choices to the file as it was read. Refresh the preview afterwards."""
        parsed_file = self.file_as_read = self.file_as_read or self.parsed_file
        if self.keeps_rooms:
            parsed_file = parsed_file.with_named_rooms()
        groups = parsed_file.combinable_groups(clashing=False) if self.combines_sections else []
        if self.combines_clashes:
            groups += parsed_file.combinable_groups(clashing=True)
        self.parsed_file = parsed_file.with_combined_sections(groups)
        # The rows have other indexes now.
        self.options = self.options._replace(overruled=frozenset(), over_capacity=frozenset())

    async def refresh_preview(
        self, config: ClusterConfig, history: RequestHistory, wait_s: float = PREVIEW_WAIT_S
    ) -> None:
        """Plan and preview the requests in the background, and wait up to `wait_s` for the result.

        If sending has begun, the remaining requests keep their planned rooms where possible.
        """
        earlier_preview = None if self.submission is None else self.submission.preview
        self.version, self.awaits_choices = self.version + 1, False
        self.options = self.options._replace(since=default_start_date(whole_term=self.whole_term))
        self.context = self.context._replace(unclear=unreadable_row_sections(self.parsed_file))
        self.record_history_head(history)
        self.planning_progress, self.submission, self.error = PlanningProgress(), None, None
        self.mismatches, self.refusal, self.error_code, self.was_outdated = [], None, None, False
        self._preview_ready.clear()
        await run_in_threadpool(_preview_slots.acquire)
        threading.Thread(target=self._compute_and_store_preview, args=(config, earlier_preview), daemon=True).start()
        await self.wait_for_preview(wait_s)

    def record_history_head(self, history: RequestHistory) -> None:
        """Base the next preview on a state that includes all of `history`. Call this on the event loop."""
        self.context = self.context._replace(history=read_import_history(history, self.term))
        self._history_head = history.head

    async def store_file(self, store: FileStore) -> None:
        """Store the uploaded file for download. A failure does not stop the import."""
        file, self.file = self.file, None
        if file is not None:
            faculty_ids = {request.faculty_id for request in self.requests}
            try:
                self.stored_key = await run_in_threadpool(store.save, self.term, self.name, faculty_ids, file)
            except OSError as error:
                self.store_error = error.strerror or str(error)

    async def wait_for_preview(self, wait_s: float = PREVIEW_WAIT_S) -> None:
        """Wait up to `wait_s` for the preview that is being computed, if any."""
        if self.planning_progress is not None:
            await run_in_threadpool(self._preview_ready.wait, wait_s)

    def _compute_and_store_preview(self, config: ClusterConfig, earlier_preview: ListPreview | None) -> None:
        preview = None
        try:
            preview = self._preview_in_child(config, self.options, earlier_preview)
        finally:
            self.preview, self.planning_progress = preview, None
            self._preview_ready.set()
            _preview_slots.release()

    def preview_remaining_rows(
        self, config: ClusterConfig, options: ImportOptions, earlier: ListPreview
    ) -> ListPreview | None:
        """Preview the rest of an import that is being sent. Blocks, so call it in a thread."""
        with _preview_slots:
            try:
                return self._preview_in_child(config, options, earlier)
            finally:
                self.planning_progress = None

    def _preview_in_child(
        self, config: ClusterConfig, options: ImportOptions, earlier_preview: ListPreview | None
    ) -> ListPreview | None:
        """Return a preview, or None if no local log is readable."""
        dry_run = partial(
            _dry_run,
            config,
            self._history_head,
            self.parsed_file.requests,
            self.term,
            options,
            earlier_preview,
            self.context,
        )
        try:
            with closing(
                SubprocessIterator(path_for_crash_message(local_log_directories(config)), dry_run, detached=True)
            ) as child:
                while isinstance(item := next(child), PlanningProgress):
                    self.planning_progress = item
                return item
        except (SubprocessKilled, EsError, OSError, CommandExit):
            return None

    @property
    def exceeded_limit(self) -> ExceededLimit | None:
        """The limit that the import would exceed. If there is one, nothing may be sent."""
        return find_exceeded_limit(self.parsed_file.requests, self.preview_rows)


def requestable_faculties(config: ClusterConfig, person: SignedInUser | None) -> dict[int, str]:
    """Return the names, by id, of the faculties for which the user may request rooms."""
    return {
        faculty_id: name
        for faculty_id, name in config.faculty_names().items()
        if person and person.may_act_as(principals.program(faculty_id))
    }


def may_change_faculty(person: SignedInUser | None, faculty_id: int) -> bool:
    """Return whether the user may change and release a faculty's existing requests."""
    return person is not None and (
        operator_principal(person) is not None or person.may_act_as(principals.faculty(faculty_id))
    )


def may_change_existing_requests(person: SignedInUser | None, preview: ListPreview) -> bool:
    """Return whether the user may change the existing requests that an import changes or releases."""
    return all(may_change_faculty(person, faculty_id) for faculty_id in preview.changed_faculties)


def changeable_faculties(config: ClusterConfig, person: SignedInUser | None) -> frozenset[int]:
    """Return the faculties whose cross-listed classes another faculty's rows may change, if this user sends them."""
    return frozenset(
        faculty_id for faculty_id in requestable_faculties(config, person) if may_change_faculty(person, faculty_id)
    )


def _dry_run(
    config: ClusterConfig,
    history_head: LogHead,
    requests: Sequence[ImportedRequest],
    term: str,
    options: ImportOptions,
    earlier_preview: ListPreview | None,
    context: ListContext,
) -> Iterator[PlanningProgress | ListPreview]:
    """Yield the planner's progress at intervals, and finally the preview. Runs in a child process."""
    lower_priority(os.getpid())
    gc.set_threshold(YOUNG_OBJECTS_MAX)
    state = read_committed_state(config, history_head)
    progress = PlanningProgress()

    def record_progress(phase: Phase, assigned_count: int) -> None:
        nonlocal progress
        progress = PlanningProgress(phase, assigned_count)

    with ThreadPoolExecutor(1) as executor:
        preview = executor.submit(
            preview_import, state, requests, config, term, options, record_progress, earlier_preview, context
        )
        while not wait([preview], PROGRESS_INTERVAL_S).done:
            yield progress
    yield preview.result()
