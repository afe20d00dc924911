"""Import a list: plan it, send it, and plan the remaining rows again when rooms were taken in the meantime."""

import itertools
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from functools import partial
from itertools import batched
from typing import ClassVar, Final, NamedTuple

from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.sender import Sender
from ops.lists.request_import import RequestImport
from ops.services.bookings.new_requests import default_start_date
from ops.services.imports.booked_dates import read_booked_dates
from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.continuation import export_digest, import_digest
from ops.services.imports.ended_term import refuse_ended_term
from ops.services.imports.errors import UnlikeList
from ops.services.imports.import_preview import (
    PlanningProgress,
    preview_import,
    preview_with_progress,
    unreadable_row_sections,
)
from ops.services.imports.left_out_recording import changed_left_out_records
from ops.services.imports.log_access import ImportLog
from ops.services.imports.permissions import may_change_faculty, operator_of, requestable_faculties
from ops.services.imports.preview_mismatches import (
    MismatchCause,
    PreviewMismatch,
    find_mismatch_cause,
)
from ops.services.imports.release_limit import (
    DEFAULT_RELEASE_LIMIT,
    ReleaseCount,
    count_logged_releases,
    count_releases,
)
from ops.services.imports.term_for_import import read_import_history, sections_corrected_since_preview
from ops.services.imports.unlike_lists import ListDoubt, find_doubt
from ops.services.plans import Actor
from ops.text.formatting import format_count
from ops.text.translations import get_translations
from projections.rooms.commands import LIMIT_REACHED, NO_TIME_ZONE, RULE_VIOLATION, TERM_CLOSED, UNKNOWN_TERM, Result
from projections.rooms.directory.events import RowsLeftOut
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview_results import ListPreview, PreviewRow
from projections.rooms.planning.term_bookings import ImportHistory

_TERM_REFUSALS: Final = (UNKNOWN_TERM, NO_TIME_ZONE, TERM_CLOSED, RULE_VIOLATION)

REPLANS_MAX: Final = 5
"""How often an unattended import plans its remaining rows again. Then it sends them all."""

MISMATCHES_PER_QUERY: Final = 100
"""One booking during an import can change the room of every later row. Pages are served between these groups."""


class ExceededLimit(NamedTuple):
    """The number of requests that a quota would refuse, the line of the first one, and the reason for its refusal."""

    requests: int
    line: int
    reason: str

    def __str__(self) -> str:
        return f"{self.requests} of the requests would exceed a limit, the first on line {self.line}: {self.reason}"


@dataclass
class ListImport:
    """The import of one list. Call `plan`, and then `send`; both block.

    A front end overrides `show_planning`, `show_sending`, `send_round` and `replan` to display progress, or to let the
    user confirm a new plan.

    - `whole_term`: whether it also applies to the days that are over. A term that has ended requires it
    - `bypasses_faculties`: False if the requests go through faculty processes, so that the term's rules apply
    - `has_faculty_key`: whether the sender has a key that may change a faculty's bookings
    - `preview`: the result of `plan`; nothing can be sent without one
    - `mismatches`: the results that differ from the preview, each with its cause
    - `was_outdated`: whether another import changed the term between the preview and the start of this one
    - `release_limit`: the percentage of the list's bookings that it may release, if it is not the default
    - `force`: whether it may be unlike its list otherwise. Neither is among the `options`, which identify a retry
    """

    log: ImportLog
    config: ClusterConfig
    actor: Actor
    term: str
    parsed_file: RequestImport
    options: ImportOptions
    whole_term: bool = False
    bypasses_faculties: bool = True
    has_faculty_key: Callable[[int], bool] = lambda _faculty_id: True
    preview: ListPreview | None = None
    submission: BulkSubmission | None = None
    mismatches: list[tuple[PreviewMismatch, MismatchCause]] = field(default_factory=list)
    was_outdated: bool = False
    release_limit: Decimal | None = None
    force: bool = False
    _releasable_ids: frozenset[str] | None = None

    is_in_foreground: ClassVar[bool] = False
    """Whether signals and unanswered rows stop the import. Otherwise it continues after a failover."""

    def plan(self, earlier: ListPreview | None = None) -> ListPreview:
        """Plan and dry-run the rows. They keep the rooms of an `earlier` preview where possible.

        New and changed rows with two readings leave `parsed_file`. Raises TermEnded, or another OperationError if
        there is no log.
        """
        since = default_start_date(whole_term=self.whole_term)
        self.options = self.options._replace(since=since, by_faculty=operator_of(self.actor) is None)
        self._releasable_ids = None
        if self.parsed_file.doubtful_rows is not None:
            self._leave_out_doubtful_rows()
        self.preview = self._compute_preview(self.options, earlier)
        return self.preview

    def _leave_out_doubtful_rows(self) -> None:
        requests = self.parsed_file.requests
        trial_options = self.options._replace(in_order=True, move=False, again=False, releases_missing=False)
        trial = self._compute_preview(trial_options, None)
        changed = [request for request, row in zip(requests, trial.rows, strict=False) if not row.is_unchanged]
        self.parsed_file = self.parsed_file.without_doubtful_sections(changed)
        new_indexes = {request.transaction_id: index for index, request in enumerate(self.parsed_file.requests)}

        def moved(indexes: frozenset[int]) -> frozenset[int]:
            ids = (request.transaction_id for index, request in enumerate(requests) if index in indexes)
            return frozenset(new_indexes[each] for each in ids if each in new_indexes)

        options = self.options
        self.options = options._replace(overruled=moved(options.overruled), over_capacity=moved(options.over_capacity))

    def replan(self, options: ImportOptions, earlier: ListPreview) -> ListPreview | None:
        """Return a new preview of an import that is being sent, or None to stop sending."""
        return self._compute_preview(options, earlier)

    def show_planning(self, progress: PlanningProgress) -> None:
        """Display the planner's progress."""

    def show_sending(self, sent_count: int) -> None:
        """Display the number of requests that have a result."""

    @property
    def exceeded_limit(self) -> ExceededLimit | None:
        """The limit that the import would exceed. If there is one, nothing may be sent."""
        return None if self.preview is None else find_exceeded_limit(self.preview.rows)

    @property
    def term_refusal(self) -> Result | None:
        """The result that every row would get because of the term, such as that it is not open. Then send nothing."""
        if self.preview is None or self.preview.withdrawn_bookings:
            return None
        results = [row.result for row in self.preview.rows]
        if len({(result.code, result.reason) for result in results}) == 1 and results[0].code in _TERM_REFUSALS:
            return results[0]
        return None

    @property
    def whole_week_error(self) -> str | None:
        """Why an unattended import may send nothing: it would book new rows for the whole week on a guess."""
        warnings = self.parsed_file.unread_times
        has_new_rows = self.preview is not None and bool(self.preview.rows_to_send)
        return f"{warnings[0]}; nothing was sent" if warnings and has_new_rows else None

    def find_doubt(self, preview: ListPreview) -> ListDoubt | None:
        """Return why a preview may not be sent until someone confirms that the file is a new version of its list."""
        count = count_releases(preview)
        # An import that has begun was like its list then, but the part that remains may be within the limit although
        # the whole is not.
        import_id = self._continued_id(preview.continuable, preview.options) if preview.continuable else ""
        if import_id and count.released:
            earlier_count = self.log.query(partial(count_logged_releases, import_id=import_id))
            count = ReleaseCount(count.released + earlier_count, count.total + earlier_count)
        limit = DEFAULT_RELEASE_LIMIT if self.release_limit is None else self.release_limit
        # If no row is this list's or new, the import was of another list, such as the unnamed exams of 0.11.0.
        changes = preview.changes
        is_continued = bool(import_id) and any((changes.kept, changes.rescheduled, changes.added, changes.taken_over))
        return find_doubt(preview, count, limit, is_forced=self.force or is_continued or bool(self.submission))

    def confirm_new_version(self) -> None:
        """Record that a person who saw the preview takes the file for a new version of its list."""
        self.force = True
        if self.release_limit is None:
            self.release_limit = Decimal(100)

    def refuse(self, doubt: ListDoubt) -> UnlikeList:
        """Return the error to raise instead of sending."""
        result = "Nothing was sent" if self.submission is None else "The import was stopped"
        return UnlikeList(f"{doubt.in_words(get_translations('en'))} {result}.{self.advise(doubt)}", doubt)

    def advise(self, doubt: ListDoubt) -> str:
        """Say how to send a refused file on purpose."""
        options = ["force=true"] if doubt.needs_force else []
        options += [f"release_limit={doubt.needed_limit}"] if doubt.needed_limit else []
        naming = "that list, give its name" if doubt.former_name else "another list, give it a name"
        confirming = "To rename that list" if doubt.former_name else "If it is a new version"
        return (
            f" If it is {naming} in `list`, or in Python's `list_name`. {confirming}, which releases "
            f"{format_count(doubt.released, 'section')}, send it once with {' and '.join(options)}."
        )

    def find_overwritten_corrections(self) -> list[str]:
        """Return the sections that the import would change or release, and that were corrected since its preview."""
        if self.preview is None or not (self.preview.changed_rows or self.preview.withdrawn_bookings):
            return []
        return self.log.query(partial(sections_corrected_since_preview, preview=self.preview))

    def require_preview(self) -> ListPreview:
        assert self.preview is not None, "an import is planned before it is sent"
        return self.preview

    def left_out_records(self, history: RequestHistory, preview: ListPreview) -> list[RowsLeftOut]:
        """Return the records that change the list's left-out rows under *Today*."""
        allowed_ids = requestable_faculties(self.config, self.actor)
        return changed_left_out_records(history, self.term, self.parsed_file, preview, allowed_ids)

    def prepare_submission(self, sender: Sender, *, pauses_on_mismatch: bool = True) -> BulkSubmission:
        """Return the submission for `send`. Call `require_permission` first, unless the actor holds the keys."""
        preview = self.require_preview()
        answers = self.parsed_file.answers_to_save
        if answers is None and (preview.rows_to_send or preview.changed_faculties):
            answers = self.parsed_file.answers_to_copy
        self.submission = BulkSubmission(
            # A retry is recognized by the digest of these. The preview's requests change once their rows are booked.
            self.parsed_file.requests,
            self.term,
            sender,
            preview,
            pauses_on_mismatch=pauses_on_mismatch,
            operator=operator_of(self.actor),
            progress=self.show_sending,
            answers=answers,
            file_sha256=self.parsed_file.file_sha256,
            is_own_export=self.parsed_file.exported is not None,
        )
        return self.submission

    @property
    def requests(self) -> Sequence[ImportedRequest]:
        """The requests in file order."""
        return self.parsed_file.requests if self.preview is None else self.preview.imported_requests

    def send(self, submission: BulkSubmission, *, is_unattended: bool) -> None:
        """Send until every row has a result, or the import cannot continue. Raises what `BulkSubmission.send` does.

        It also raises UnlikeList if a new plan releases too much. The caller checks the first, with `find_doubt`.
        """
        # Once this import has started, earlier ones can add nothing. But what they added since its preview would make a
        # changed row look new, and book it twice.
        start_seq = submission.start()
        may_have_missed_events = start_seq > submission.preview.seq + 1 or (start_seq and submission.is_continued)
        if submission.preview.rows and may_have_missed_events:
            overlaps = partial(_overlaps_other_import, submission=submission, start_seq=start_seq)
            self.was_outdated = self.log.query_after(overlaps, submission.last_receipt)
            if self.was_outdated and not self._adopt_new_plan(submission, submission.preview.options):
                submission.is_halted = True
                return
        submission.save_answers()
        # A new plan releases only what this one showed.
        shown = (*submission.preview.missing, *(member.booking for member in submission.preview.missing_members))
        self._releasable_ids = frozenset(booking.transaction_id for booking in shown)
        for attempt in itertools.count(1):
            unresolved_count = len(submission.unresolved_requests)
            self.send_round(submission)
            if submission.is_complete:
                submission.record_list_notes()
                find_records = partial(self.left_out_records, preview=submission.preview)
                submission.record_left_out_rows(self.log.query(find_records))
                return
            is_preview_outdated = submission.mismatches or submission.move_refusal is not None
            if not (submission.is_halted and is_preview_outdated):
                if not self.is_in_foreground and len(submission.unresolved_requests) < unresolved_count:
                    continue  # a failover only interrupted the list
                return
            if is_unattended and attempt > REPLANS_MAX:
                return
            options = submission.preview.options
            if is_unattended and attempt == REPLANS_MAX:
                options = options._replace(move=False)
                submission.pauses_on_mismatch = False
            if not self._adopt_new_plan(submission, options):
                return

    def send_round(self, submission: BulkSubmission) -> Sequence[MismatchCause]:
        """Send the unanswered rows until the submission pauses, and return why results differ from the preview."""
        submission.send(stops_on_signals=self.is_in_foreground)
        causes: list[MismatchCause] = []
        for mismatches in batched(submission.mismatches, MISMATCHES_PER_QUERY):
            find_causes = partial(_find_mismatch_causes, mismatches)
            causes += self.log.query_after(find_causes, submission.last_receipt)
        self.mismatches += zip(submission.mismatches, causes, strict=True)
        if sent_rows := [row for key, row in submission.rows_around_dates.items() if key in submission.results]:
            read_dates = partial(read_booked_dates, rows=sent_rows)
            submission.rows_around_dates |= self.log.query_after(read_dates, submission.last_receipt)
        return causes

    def _adopt_new_plan(self, submission: BulkSubmission, options: ImportOptions) -> bool:
        preview = self.replan(options, submission.preview)
        if preview is None:
            return False
        if doubt := self.find_doubt(preview):
            raise self.refuse(doubt)
        submission.adopt_preview(preview)
        return True

    def _compute_preview(self, options: ImportOptions, earlier: ListPreview | None) -> ListPreview:
        # The plan must know what has been sent so far.
        receipt = None if self.submission is None else self.submission.last_receipt
        history = self.log.query_after(self._read_term, receipt)
        # A sender who has only programs' keys can still send an unchanged list.
        unseated = {key: times for key, times in history.unseated.items() if self.has_faculty_key(key[0])}
        history = history._replace(unseated=unseated)
        unclear_sections = unreadable_row_sections(self.parsed_file)
        context = ListContext(
            history,
            unclear_sections,
            self._changeable_faculties(),
            self.bypasses_faculties,
            keeps_rooms=self.parsed_file.keeps_rooms,
            ignored_rooms=self.parsed_file.ignored_rooms,
            releasable=self._releasable_ids,
            exported=self.parsed_file.exported,
            roomless_sections=self.parsed_file.roomless_sections,
            books_around_dates=True,
            unrelated_classes=self.parsed_file.unrelated_classes,
        )

        def preview_on(state: Fold) -> Iterator[PlanningProgress | ListPreview]:
            preview = partial(preview_import, state, self.parsed_file.requests, self.config, self.term, options)
            return preview_with_progress(partial(preview, earlier_preview=earlier, context=context))

        for item in self.log.query_state(preview_on):
            if isinstance(item, PlanningProgress):
                self.show_planning(item)
        assert isinstance(item, ListPreview), "the last item is the preview"
        return item

    def _read_term(self, history: RequestHistory) -> ImportHistory:
        is_operator = self.bypasses_faculties and operator_of(self.actor) is not None
        refuse_ended_term(history, self.config, self.term, whole_term=self.whole_term, is_operator=is_operator)
        return read_import_history(history, self.term)

    def _continued_id(self, continuable: Mapping[str, str], options: ImportOptions) -> str:
        """Return the id under which a part of this import was sent, if any."""
        if self.submission is not None and self.submission.import_id:
            return self.submission.import_id
        # The digest covers `is_past_locked`, which only the preview will derive from the term's rules.
        for is_past_locked in (False, True):
            sent_options = options._replace(is_past_locked=is_past_locked)
            if self.parsed_file.exported is None:
                digest = import_digest(self.parsed_file.requests, sent_options)
            else:
                digest = export_digest(self.parsed_file.file_sha256, sent_options)
            if digest in continuable:
                return continuable[digest]
        return ""

    def _changeable_faculties(self) -> frozenset[int] | None:
        """Return the faculties whose cross-listed classes another faculty's rows may change, or None for all."""
        if self.actor.is_key and operator_of(self.actor):
            return None
        faculty_ids = requestable_faculties(self.config, self.actor)
        return frozenset(faculty_id for faculty_id in faculty_ids if may_change_faculty(self.actor, faculty_id))


def with_list_choices(parsed_file: RequestImport, *, cross_listed: bool, keep_rooms: bool | None) -> RequestImport:
    """Keep the named rooms and then combine all cross-listed sections, if requested.

    `keep_rooms` is the `by_room` with which the file was read.
    """
    if keep_rooms is None:
        parsed_file = parsed_file.with_default_rooms()
    elif keep_rooms:
        parsed_file = parsed_file.with_named_rooms()
    return parsed_file.with_combined_sections(parsed_file.combinable_listings) if cross_listed else parsed_file


def find_file_error(parsed_file: RequestImport, *, is_unattended: bool) -> str | None:
    """Return an error message if a file has problems or no requests, or needs a person's decision."""
    if is_unattended and parsed_file.unusable_answers:
        remedy = "Correct the file, or run aulario import with another --value or --column, or without --yes"
        return f"{parsed_file.unusable_answers[0]}; nothing was sent. {remedy}"
    if parsed_file.problems:
        return f"{format_count(len(parsed_file.problems), 'problem')}; nothing was sent"
    return None if parsed_file.requests else "no row could be interpreted; nothing was sent"


def _find_mismatch_causes(mismatches: Sequence[PreviewMismatch], history: RequestHistory) -> list[MismatchCause]:
    return [find_mismatch_cause(history, mismatch) for mismatch in mismatches]


def _overlaps_other_import(history: RequestHistory, submission: BulkSubmission, start_seq: int) -> bool:
    """Return whether another import or an undo logged events between a submission's preview and its start."""
    if history.seq < start_seq:
        return True
    # The start of an import that continues logs nothing, so `start_seq` may precede the events that matter.
    end_seq = history.seq + 1 if submission.is_continued else start_seq
    for seq in range(submission.preview.seq + 1, end_seq):
        attribution = history.attribution(seq)
        if attribution is not None and (attribution.import_id or attribution.undone_import_id):
            return True
    return False


def find_exceeded_limit(rows: Sequence[PreviewRow]) -> ExceededLimit | None:
    """Return the limit that an import would exceed, or None."""
    refusals = [(row.wish.line, row.result.reason or "") for row in rows if row.result.code == LIMIT_REACHED]
    return ExceededLimit(len(refusals), *min(refusals)) if refusals else None
