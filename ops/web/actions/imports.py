"""The state of a request import, from upload through preview to results."""

import threading
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool

from ops.errors import OperationError
from ops.lists.request_import import RequestImport
from ops.services.grids.grid_list import GridList
from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.ended_term import TermEnded
from ops.services.imports.import_preview import PlanningProgress
from ops.services.imports.list_import import ListImport
from ops.services.imports.preview_mismatches import MismatchCause
from ops.services.imports.unlike_lists import ListDoubt, suggest_list_name
from ops.services.plans import Actor
from ops.web.actions.import_archive import FileStore, ImportFile
from ops.web.actions.new_faculties import UnknownFaculties
from ops.web.actions.uploads import FileReview
from ops.web.authentication import SignedInUser
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.preview_results import ListPreview, PreviewRow, RowQuestion

PREVIEWS_MAX: Final = 8
"""The number of previews that are computed at the same time, each in its own process."""

PLANNING_PATIENCE_S: Final = 1.5
"""How long a request waits for a plan before the page shows the planner's progress instead."""

PREVIEW_WAIT_S: Final = 300.0
_preview_slots = threading.BoundedSemaphore(PREVIEWS_MAX)


class FileChoices(NamedTuple):
    """Whether to keep a file's rooms, combine its cross-listed sections, and combine those that seem double-booked.

    `keeps_rooms` is None until the user changes its box, so that each section does what its bookings record.
    `books_all_rooms` gives a section its other named rooms, if it was booked in only one.
    """

    keeps_rooms: bool | None = None
    combines_sections: bool = False
    combines_clashes: bool = False
    books_all_rooms: bool = False


PRESELECTED_CHOICES: Final = FileChoices(combines_sections=True)


@dataclass(kw_only=True)
class ImportJob(ListImport):
    """An uploaded file of requests and the progress of its import. Its `preview` is None if no local log is readable.

    - `version`: the number of previews started, with which a form names the preview that the user saw
    - `planning_progress`: set while a preview is being computed
    - `file_as_read`: the file before `file_choices` were applied
    - `uncombined_file`: the file after only the choice about its rooms was applied
    - `answered_rows`: for each row whose question the user has answered, the key in `ImportOptions.answers`
    - `ended_term`: set instead of a preview if the term has ended
    - `doubt`: why the user must say which list the file is, before it can be sent
    - `refusal`: why the servers refused the changes of an earlier preview
    - `lost_names`: the classes that lost their rooms through that refusal
    - `error`: the error that stopped the sending
    - `error_code`: its code, if the primary accepts nothing more of this submission
    - `answer_error`: why the meanings or classes that the user has just chosen were not applied
    - `grid_list`: the source of the requests, if the file is a grid
    - `file`: the uploaded file, until it is stored for download as `stored_key` or storing fails with `store_error`
    """

    name: str
    version: int = 0
    planning_progress: PlanningProgress | None = None
    file_as_read: RequestImport
    uncombined_file: RequestImport | None = None
    file_choices: FileChoices = PRESELECTED_CHOICES
    answered_rows: Mapping[tuple[object, ...], tuple[int, str]] = field(default_factory=dict)
    ended_term: TermEnded | None = None
    is_sending: bool = False
    doubt: ListDoubt | None = None
    refusal: str | None = None
    lost_names: Sequence[str] = ()
    error: str | None = None
    error_code: str | None = None
    answer_error: str | None = None
    review: FileReview | None = None
    unknown_faculties: UnknownFaculties | None = None
    file: ImportFile | None = None
    grid_list: GridList | None = None
    stored_key: str | None = None
    store_error: str | None = None
    _preview_ready: threading.Event = field(default_factory=threading.Event)

    @property
    def preview_rows(self) -> Sequence[PreviewRow] | None:
        """The previewed result of each request."""
        return None if self.preview is None else self.preview.rows

    @property
    def suggested_list_name(self) -> str:
        return suggest_list_name(self.doubt, self.name, self.options.list_name) if self.doubt else ""

    @property
    def has_file_choices(self) -> bool:
        """Whether the file names rooms that could be kept, or has sections that could be combined."""
        return bool(self.file_as_read.named_room_count or self.file_as_read.combinable_listings)

    @property
    def keeps_rooms(self) -> bool:
        """Whether the box for keeping the file's rooms is ticked."""
        if self.file_choices.keeps_rooms is None:
            return any(map(self.parsed_file.keeps_rooms_of, self.parsed_file.requests))
        return self.file_choices.keeps_rooms

    @property
    def offers_all_rooms(self) -> bool:
        """Whether to show the choice `books_all_rooms`. Once it is made, no section lacks a room any more."""
        choices = self.file_choices
        return self.keeps_rooms and (choices.books_all_rooms or self.parsed_file.read_with_all_rooms is not None)

    def file_with_room_choice(self, choices: FileChoices) -> RequestImport:
        """Return the file with or without its named rooms. The first change of that choice reads the file again."""
        file = self.file_as_read
        if choices.keeps_rooms is False:
            return file.without_named_rooms()
        if choices.keeps_rooms:
            file = replace(file, ignored_rooms=frozenset())
        file = file.with_default_rooms()
        return file.with_all_rooms() if choices.books_all_rooms else file

    def apply_file_choices(self) -> None:
        """Apply the user's choices to the file as it was read. Refresh the preview afterwards."""
        choices = self.file_choices
        old_rows = _row_keys(self.parsed_file)
        file = self.file_with_room_choice(choices)
        groups = file.combinable_groups(clashing=False) if choices.combines_sections else []
        if choices.combines_clashes:
            groups += file.combinable_groups(clashing=True)
        self.parsed_file = file.with_combined_sections(groups)
        self.uncombined_file = file
        if self.review is not None:  # the warnings about rooms depend on the choices
            self.review = self.review._replace(notes=file.notes)

        def new_indexes(old_indexes: frozenset[int]) -> frozenset[int]:
            ticked_rows = {row for index, row in enumerate(old_rows) if index in old_indexes}
            return frozenset(index for index, row in enumerate(_row_keys(self.parsed_file)) if row in ticked_rows)

        self.options = self.options._replace(
            overruled=new_indexes(self.options.overruled), over_capacity=new_indexes(self.options.over_capacity)
        )

    def answers_by_row(self) -> dict[int, RowQuestion]:
        """Return the answered question of each row, by index. An answered row has no question in later previews."""
        answers = dict(self.options.answers)
        keys = map(self.answered_rows.get, _row_keys(self.parsed_file))
        return {index: RowQuestion(key, answers[key]) for index, key in enumerate(keys) if key in answers}

    def record_answer(self, asked: RowQuestion, answer: str) -> None:
        """Answer a question of the preview, for all the rows that share it. Refresh the preview afterwards."""
        answered_rows = dict(self.answered_rows)
        for row_key, row in zip(_row_keys(self.parsed_file), self.preview_rows or (), strict=True):
            if row.question == asked:
                answered_rows[row_key] = asked.key
        self.answered_rows = answered_rows
        answers = dict(self.options.answers) | {asked.key: asked.question._replace(answer=answer)}
        self.options = self.options._replace(answers=tuple(answers.items()))

    def take_back_answer(self, index: int) -> None:
        key = self.answered_rows.get(_row_keys(self.parsed_file)[index])
        answers = tuple(answer for answer in self.options.answers if answer[0] != key)
        self.options = self.options._replace(answers=answers, overruled=self.options.overruled - {index})

    async def refresh_preview(self, actor: Actor) -> None:
        """Plan and preview the requests in the background, and wait for the result unless a page can show progress.

        If sending has begun, the remaining requests keep their planned rooms where possible.
        """
        earlier_preview = None if self.submission is None else self.submission.preview
        self.actor, self.version = actor, self.version + 1
        self.planning_progress = PlanningProgress()
        self.submission = None
        self.error = None
        self.mismatches, self.refusal, self.error_code, self.was_outdated = [], None, None, False
        self._preview_ready.clear()
        await run_in_threadpool(_preview_slots.acquire)
        threading.Thread(target=self._plan_in_background, args=(earlier_preview,), daemon=True).start()
        await self.wait_for_preview(PLANNING_PATIENCE_S if self.parsed_file.has_hours else PREVIEW_WAIT_S)

    @property
    def faculty_ids(self) -> set[int]:
        return {request.faculty_id for request in self.requests}

    async def store_file(self, store: FileStore) -> None:
        """Store the file of a confirmed import for download. A failure does not stop the import."""
        file, self.file = self.file, None
        if file is not None:
            try:
                self.stored_key = await run_in_threadpool(store.save, self.term, self.name, self.faculty_ids, file)
            except OSError as error:
                self.store_error = error.strerror or str(error)

    async def wait_for_preview(self, wait_s: float = PREVIEW_WAIT_S) -> None:
        """Wait up to `wait_s` for the preview that is being computed, if any."""
        if self.planning_progress is not None:
            await run_in_threadpool(self._preview_ready.wait, wait_s)

    def _plan_in_background(self, earlier_preview: ListPreview | None) -> None:
        preview = None
        self.ended_term = self.doubt = None
        try:
            planned = self.plan(earlier_preview)
            self.doubt = self.find_doubt(planned)
            preview = planned
        except TermEnded as error:
            self.ended_term = error
        except OperationError:  # no local log is readable, which the page reports
            pass
        finally:
            self.preview, self.planning_progress = preview, None
            self._preview_ready.set()
            _preview_slots.release()

    def show_planning(self, progress: PlanningProgress) -> None:
        self.planning_progress = progress

    def send_round(self, submission: BulkSubmission) -> Sequence[MismatchCause]:
        causes = super().send_round(submission)
        self.log.query_after(lambda _history: None, submission.last_receipt)  # the page of results needs the events
        return causes

    def replan(self, options: ImportOptions, earlier: ListPreview) -> None:
        """Stop sending, and show a new plan as the preview for the user to confirm."""
        try:
            with _preview_slots:
                preview = super().replan(options, earlier)
        except OperationError:  # no local log is readable
            return
        finally:
            self.planning_progress = None
        self.refusal = None if self.submission is None else self.submission.move_refusal
        self.lost_names = () if self.submission is None else sorted({*self.submission.lost_bookings.values()})
        self.options, self.preview, self.submission, self.version = options, preview, None, self.version + 1


def _row_keys(file: RequestImport) -> list[tuple[object, ...]]:
    """Identify each request by its place in the file, because choosing a column can change its index and its id."""
    return [
        (request.line, request.room, *file.source_rows.get(request.transaction_id, ())) for request in file.requests
    ]


def actor_of(person: SignedInUser | None) -> Actor:
    return Actor((), "a visitor") if person is None else person.actor
