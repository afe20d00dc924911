"""Submit the requests of an import in the steps of its preview, so that each gets the rooms shown there.

Changed rows amend their requests. Otherwise new requests replace the bookings, all together or not at all.
"""

from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from contextlib import suppress
from typing import Final
from uuid import uuid4

from nodes.config.cluster import CURVE
from nodes.keys.secret_keys import has_secret
from nodes.rooms import principals
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.clients.program_client import NOT_LET_IN
from nodes.rooms.clients.request_lists import request_list
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import (
    NOT_RETRIED,
    UNKNOWN,
    DirectoryRequest,
    ProgramRequest,
    Receipt,
    RegistrarAnswer,
    RegistrarRequest,
    ReinstateRequest,
    ReleaseRequest,
    Res,
    TermChangeReply,
)
from ops.errors import REFUSED, UNREACHABLE, OperationError
from ops.services.imports.continuation import export_digest, import_digest
from ops.services.imports.errors import FacultyUnreachable, ImportInterrupted, ImportRefused
from ops.services.imports.preview_mismatches import PreviewMismatch
from ops.services.server_requests import is_unanswered, refusal_error
from ops.text.reasons import ENROLLED_UPDATED, IMPORT_UNDONE, MOVED_FOR_LIST, ROW_CHANGED, ROW_MISSING, ROW_NOT_APPLIED
from ops.text.room_ranges import abbreviate_room_ids
from projections.rooms.commands import ACCEPTED, OVERTAKEN, RELEASED, UNAVAILABLE, CorrectPlacements, Result
from projections.rooms.directory.commands import INVALID_GRANT, SUPERSEDED
from projections.rooms.directory.events import ImportAnswersSaved, ImportStarted, RowsLeftOut
from projections.rooms.domain.attribution import Attribution
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview_results import ListPreview, PreviewMove, PreviewRow, ReplacementStep
from projections.rooms.planning.term_bookings import SupersededAllocation
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, requirements_to_send

SILENT_MAX: Final = 8
"""Stop sending after this many consecutive requests without a definite result."""


def describe_result(result: Result | Res) -> str:
    """Describe a result: its rooms if it was accepted, otherwise its status and reason."""
    if result.status == ACCEPTED:
        return abbreviate_room_ids(current_rooms(result)) or "no room any more"
    return f"{result.status}: {result.reason}" if result.reason else result.status


def current_rooms(result: Result | Res) -> Sequence[str]:
    """Return a request's current rooms, including corrections."""
    return (*result.classrooms, *result.mobile, *result.labs) if result.now is None else result.now


class BulkSubmission:
    """Submit the requests of an import in the steps of its preview, and collect their results.

    A result that differs from the preview is added to `mismatches`; with `pauses_on_mismatch`, submission then pauses
    until `send` is called again.
    `operator` moves, amends and releases; without one, each faculty amends and releases its own requests.
    """

    def __init__(
        self,
        requests: Sequence[ImportedRequest],
        term: str,
        sender: Sender,
        preview: ListPreview,
        *,
        pauses_on_mismatch: bool = True,
        operator: Principal | None = None,
        progress: Callable[[int], None] = lambda _done: None,
        answers: ImportAnswersSaved | None = None,
        file_sha256: str = "",
        is_own_export: bool = False,
    ) -> None:
        self.unsaved_answers = answers
        self._file_sha256 = file_sha256
        self._is_own_export = is_own_export
        self.pauses_on_mismatch = pauses_on_mismatch
        self._operator_principal = operator
        self._on_progress = progress
        self._term = term
        self._sender = sender
        self._listed_requests = requests
        self.import_id = ""
        """The id that the import's events share. It is empty until `start` has logged it."""
        self.repeated_import_id = ""
        """If `start` found nothing to send, the id of the recent import of the same list, if there is one."""
        self._attribution: Attribution | None = None
        self._start_seq = 0
        self._has_changes = False
        self._unanswered_count = 0
        self._change_receipts: list[Receipt | None] = []
        self.mismatches: list[PreviewMismatch] = []
        """The results of the latest call of `send` that differ from the preview."""
        self.results: dict[str, Res] = {}
        self.rows_around_dates: dict[str, PreviewRow] = {}
        """The rows that were or will be sent with taken dates, by transaction id. A later preview has them as known."""
        self.applied_moves: list[PreviewMove] = []
        self.amended_ids: set[str] = set()
        """The transaction ids of the requests that have been amended."""
        self.amendment_seqs: list[int] = []
        """The events that amended them."""
        self.withdrawn_ids: set[str] = set()
        """The transaction ids of the missing rows that have been released or dismissed."""
        self.lost_bookings: dict[SupersededAllocation, str] = {}
        """The bookings that were released for a failed replacement and could not return, with their names."""
        self.move_refusal: str | None = None
        """Why the servers refused moves, amendments or a release. Nothing more is sent; preview the import again."""
        self.is_halted = False
        """True if submission stopped early for a reason other than a signal."""
        self.adopt_preview(preview)

    def adopt_preview(self, preview: ListPreview) -> None:
        """Send the remaining requests as in this preview, which must cover the whole import."""
        self.preview = preview
        rows = preview.rows
        self._request_batches = [
            _requests_to_send(rows, step) for step in (preview.first, preview.planned, preview.last)
        ]
        self._requests = {row.wish.transaction_id: row.wish for row in rows if not (row.seq or row.is_refused)}
        self.total = len(self._requests.keys() | self.results.keys())
        """The number of requests that have been sent or are to be sent."""
        self._bookings_to_withdraw = deque(preview.withdrawn_bookings)
        self._unfinished_bookings = deque(preview.unfinished)
        self._effective_date = preview.since
        self._first_day = str(preview.first_day or "")
        # What remains of a cross-listed class is a part of a replacement, but no row.
        replacements = [step for step in preview.steps if isinstance(step, ReplacementStep)]
        parts = [part for step in replacements for part in (*step.parts, *step.retries)]
        around_dates = {row.wish.transaction_id: row for row in (*parts, *rows) if row.elsewhere and not row.seq}
        self._elsewhere = {key: row.elsewhere for key, row in around_dates.items()}
        self._planned_rooms = {key: row.planned for key, row in around_dates.items()} | dict(preview.planned_rooms)
        for row in preview.rows_to_send:
            self.rows_around_dates.pop(row.wish.transaction_id, None)
        self.rows_around_dates |= {row.wish.transaction_id: row for row in rows if row.taken_dates}
        self._over_capacity_keys = {row.wish.key for row in rows if row.is_over_capacity}
        self.previewed_results = {row.wish.transaction_id: row.result for row in preview.rows}
        self._moves = preview.moves
        self._moves_transaction_id = str(uuid4())
        self._original_requests = {row.wish.transaction_id: row.original for row in preview.rows if row.original}
        self._steps = deque(map(_with_transaction_ids, preview.steps))

    @property
    def requests(self) -> Sequence[ImportedRequest]:
        """The requests to send, in file order. Rows whose results are already known are not sent."""
        return list(self._requests.values())

    @property
    def unresolved_requests(self) -> Sequence[ImportedRequest]:
        """The requests that have no definite result yet."""
        return self._select_unresolved_requests(self._requests.values())

    @property
    def last_receipt(self) -> Receipt | None:
        """The receipt of the newest event that a reply has named."""
        receipts = [*self._change_receipts, *(response.receipt for response in self.results.values())]
        return max(filter(None, receipts), key=lambda receipt: receipt.seq, default=None)

    @property
    def last_seq(self) -> int:
        """The newest event that a reply has named, or 0."""
        receipt = self.last_receipt
        return 0 if receipt is None else receipt.seq

    @property
    def is_continued(self) -> bool:
        """Whether it has the id of an earlier attempt."""
        return self.import_id in self.preview.continuable.values()

    @property
    def undoable_id(self) -> str:
        """`import_id` once this or an earlier attempt has logged a request or a change, and otherwise empty."""
        return self.import_id if self._has_changes or self.is_continued else ""

    def _note_change(self, receipt: Receipt | None) -> None:
        # The reply to a repeated request names its original event.
        self._has_changes |= receipt is not None and receipt.seq > self._start_seq

    @property
    def is_complete(self) -> bool:
        return not (self.is_halted or self.unresolved_requests)

    def _select_unresolved_requests(self, requests: Iterable[ImportedRequest]) -> Sequence[ImportedRequest]:
        return [request for request in requests if _is_unresolved(self.results.get(request.transaction_id))]

    @property
    def _should_halt(self) -> bool:
        """Whether to stop submitting, because a result differs from the preview or too many requests are unanswered."""
        is_stuck = self.move_refusal is not None or self._unanswered_count >= SILENT_MAX
        return is_stuck or (self.pauses_on_mismatch and bool(self.mismatches))

    def start(self) -> int:
        """Log the start of the import, which stops earlier imports for its term and faculties. Return the event.

        A list that was sent recently with the same options continues that import. Return 0 if it has already started or
        changes nothing, or if this machine lacks a key or cannot reach the servers. Raise like `send`.
        """
        faculty_ids = {request.faculty_id for request in self.unresolved_requests} | set(self.preview.changed_faculties)
        faculty_ids = faculty_ids or {move.change.faculty_id for move in self._moves}
        if self.import_id or not self._sender.config.logged.is_known:
            return 0
        if not faculty_ids and not self.preview.continuable:  # an unchanged nightly list needs no digest
            return 0
        if self._is_own_export:
            digest = export_digest(self._file_sha256, self.preview.options)
        else:
            digest = import_digest(self._listed_requests, self.preview.options)
        earlier_id = self.preview.continuable.get(digest, "")
        if not faculty_ids:
            self.repeated_import_id = "" if self.preview.enrolled_updates else earlier_id
            if earlier_id:  # it may have stopped just before its questions, which its undo must cover
                self._attribution = Attribution(import_id=earlier_id)
            return 0
        self._require_keys()
        role = self._role_for_import_start(faculty_ids)
        if role is None:
            return 0
        start = ImportStarted(str(uuid4()), self._term, tuple(sorted(faculty_ids)), digest, self._file_sha256)
        if earlier_id:
            with suppress(ImportRefused):  # another import may have superseded it since the preview
                return self._log_start(start._replace(import_id=earlier_id), role)
        return self._log_start(start, role)

    def _log_start(self, start: ImportStarted, role: Principal) -> int:
        answer = self._ask_primary(DirectoryRequest(str(uuid4()), start), role)
        if isinstance(answer, Res) and answer.status != ACCEPTED:
            raise refusal_error("start the import", answer)
        self.import_id = start.import_id
        self._attribution = Attribution(import_id=start.import_id)
        self._start_seq = self.last_seq
        return self._start_seq

    def save_answers(self) -> None:
        """Log the answers for later lists, unless only programs' keys are on this machine. Raise like `send`."""
        if (answers := self.unsaved_answers) is None:
            return
        role = self._role_for_import_start(set(answers.faculty_ids))
        if role is None or role.kind != "operator":
            # A coordinator may skip all rows of other faculties, but may not answer for them.
            faculty_ids = {request.faculty_id for request in self._listed_requests}
            answers = answers._replace(faculty_ids=tuple(sorted(faculty_ids)))
            role = self._role_for_import_start(faculty_ids)
        if role is None:
            return
        reply = self._ask_primary(DirectoryRequest(str(uuid4()), answers), role)
        if isinstance(reply, Res) and reply.status != ACCEPTED:
            raise refusal_error("keep the answers", reply)
        self.unsaved_answers = None

    def _role_for_import_start(self, faculty_ids: Set[int]) -> Principal | None:
        """Return the role in which to start the import, or None if only programs' keys are on this machine."""
        config = self._sender.config
        if self._sender.caller.key is not None or config.security != CURVE:
            return self._operator_principal or self._sender.caller.key
        faculty = principals.faculty(min(faculty_ids)) if len(faculty_ids) == 1 else None
        return next(
            (role for role in (self._operator_principal, faculty) if role and has_secret(config.keys, role)), None
        )

    def send(self, *, stops_on_signals: bool = True) -> None:
        """Change and move allocations as previewed, and submit the remaining requests.

        Raise OperationError if a faculty or the servers are unreachable or a release fails, or KeysError.
        """
        self._unanswered_count = 0
        self.is_halted = False
        self.move_refusal = None
        self.mismatches.clear()
        self._require_keys()
        if not (self._withdraw_unfinished() and self._withdraw_missing_rows() and self._send_steps(stops_on_signals)):
            self.is_halted = True
            return
        is_stalled = False
        for number, step in enumerate(self._request_batches):
            self._send_requests(self._select_unresolved_requests(step), stops_on_signals)
            # A failover can reorder the requests in flight. If a later step overtook one, it could take a planned room.
            if unresolved := self._select_unresolved_requests(step):
                # If some have no result at all, a signal or a pause stopped the batch instead.
                were_all_sent = all(row.transaction_id in self.results for row in unresolved)
                is_stalled = were_all_sent and any(self._request_batches[number + 1 :])
                break
            if self._moves and not self._should_halt:
                self._apply_moves(stops_on_signals)
        self.is_halted = (self._should_halt or is_stalled) and bool(self.unresolved_requests or self._moves)

    def record_list_notes(self) -> None:
        """Log the preview's questions and numbers of enrolled students, once all else is sent. Raise like `send`."""
        self._record_notes(self.preview.questions, ROW_NOT_APPLIED)
        self._record_notes(self.preview.enrolled_updates, ENROLLED_UPDATED)

    def _record_notes(self, corrections: Sequence[CorrectPlacements], reason: str) -> None:
        own_seq = max(self.last_seq, self.preview.seq)
        for correction in corrections:
            correction = correction._replace(read_seq=correction.read_seq or own_seq, reason=reason)
            if not self._record_note(correction) and len(correction.amendments) > 1:
                # Someone has changed one of the bookings. The next import updates that one.
                for amendment in correction.amendments:
                    self._record_note(correction._replace(amendments=(amendment,)))

    def _record_note(self, correction: CorrectPlacements) -> bool:
        principal = self._principal_for_faculty(correction.amendments[0].faculty_id)
        command = correction._replace(
            transaction_id=str(uuid4()), term=self._term, actor=str(principal), since=self._first_day
        )
        return not isinstance(self._ask_primary(correction_request(command), principal, is_change=False), Res)

    def record_left_out_rows(self, records: Iterable[RowsLeftOut]) -> None:
        """Log the rows for *Today*, unless only programs' keys are on this machine. Raise like `send`."""
        for record in records:
            if role := self._role_for_import_start(set(record.faculty_ids)):
                reply = self._ask_primary(DirectoryRequest(str(uuid4()), record), role)
                if isinstance(reply, Res) and reply.status != ACCEPTED:
                    raise refusal_error("record the rows that were left out", reply)

    def _require_keys(self) -> None:
        """Raise KeysError before anything changes if a key is missing."""
        if self._sender.caller.key is not None:
            return
        for faculty_id in {request.faculty_id for request in self.unresolved_requests}:
            self._sender.security(principals.program(faculty_id))
        if self._moves:
            self._sender.security(self._require_operator)
        for faculty_id in self.preview.changed_faculties:
            self._sender.security(self._principal_for_faculty(faculty_id))

    def _principal_for_faculty(self, faculty_id: int) -> Principal:
        return self._operator_principal or principals.faculty(faculty_id)

    def _ask_primary(
        self, request: RegistrarRequest, principal: Principal, *, is_change: bool = True
    ) -> RegistrarAnswer:
        """Send a command to the servers and return the reply. Raise OperationError if there is none, or KeysError."""
        answer = self._sender.send(request._replace(attribution=self._attribution), principal)
        _require_accepted_import(answer)
        if isinstance(answer, Res) and is_unanswered(answer):
            raise ImportInterrupted(str(answer.reason), UNREACHABLE)
        self._change_receipts.append(answer.receipt)
        if is_change and not isinstance(request, DirectoryRequest):
            self._note_change(answer.receipt)
        return answer

    def _withdraw_unfinished(self) -> bool:
        """Withdraw the new bookings of an interrupted import. Return whether all of that was accepted."""
        while self._unfinished_bookings and self._withdraw_part(self._unfinished_bookings[0]):
            self._unfinished_bookings.popleft()
        return not self._unfinished_bookings

    def _withdraw_missing_rows(self) -> bool:
        """Release the missing rows' bookings and dismiss their denials. Return whether all of that was accepted."""
        while self._bookings_to_withdraw:
            transaction_id, faculty_id, *_, is_denied = self._bookings_to_withdraw[0]
            if is_denied:
                dismissal = NO_CORRECTION._replace(
                    transaction_id=str(uuid4()), dismisses=((faculty_id, transaction_id),)
                )
                if not self._correct(dismissal, ROW_MISSING):
                    return False
            elif not self._release_allocation(transaction_id, faculty_id, ROW_MISSING):
                return False
            self.withdrawn_ids.add(self._bookings_to_withdraw.popleft().transaction_id)
        return True

    def _send_steps(self, stops_on_signals: bool) -> bool:
        """Send the steps, removing each once it is applied. Return whether all were applied."""
        while self._steps and not self._should_halt:
            step = self._steps[0]
            if isinstance(step, ReplacementStep):
                is_applied = self._replace(step, stops_on_signals)
            else:
                is_applied = self._correct(step)
            if not is_applied:
                break
            self._steps.popleft()
        return not self._steps

    def _correct(self, correction: CorrectPlacements, reason: str = ROW_CHANGED) -> bool:
        faculty_id = (correction.amendments or correction.changes or correction.dismisses)[0][0]
        principal = self._principal_for_faculty(faculty_id)
        command = correction._replace(term=self._term, actor=str(principal), reason=reason)
        if not correction.dismisses:
            command = command._replace(since=self._first_day, read_seq=self._read_seq)
        answer = self._ask_primary(correction_request(command), principal)
        if isinstance(answer, Res):
            self.move_refusal = answer.reason or answer.status
            return False
        if isinstance(answer, TermChangeReply) and answer.receipt is not None and not correction.dismisses:
            self.amendment_seqs.append(answer.receipt.seq)
        self.amended_ids.update(self._requests.keys() & {each.transaction_id for each in correction.amendments})
        # A later step repeats these requests, to fetch their new rooms.
        for _, transaction_id, *_ in (*correction.changes, *correction.amendments):
            self.results.pop(str(transaction_id), None)
        return True

    def _replace(self, step: ReplacementStep, stops_on_signals: bool) -> bool:
        """Send a replacement, or reverse it if any of it is refused. After an interruption it can be sent again."""
        accepted = list[PreviewRow]()
        releases = dict[SupersededAllocation, int]()

        def request(part: PreviewRow) -> bool:
            response = self._request_part(part.wish, stops_on_signals)
            if response is None or _is_unresolved(response):
                return False
            if response.status == ACCEPTED:
                accepted.append(part)
            if response.status != part.result.status:
                self.move_refusal = f"{part.wish.names[0]}: {describe_result(response)}"
            return self.move_refusal is None

        def release(allocation: SupersededAllocation) -> bool:
            if seq := self._release_allocation(allocation.transaction_id, allocation.faculty_id, ROW_CHANGED):
                releases[allocation] = seq
            return bool(seq)

        # The four phases of a `ReplacementStep` stop at the first command that fails.
        if (
            all(request(part) for part in step.parts if part.original is None)
            and all(self._correct(correction) for part in step.parts for correction in part.exceptions)
            and all(map(release, step.replaced))
            and all(map(request, step.retries))
        ):
            return True
        if self.move_refusal is not None:
            self._reverse_replacement(step, accepted, releases)
        return False

    def _request_part(self, request: ImportedRequest, stops_on_signals: bool) -> Res | None:
        """Send a request even if submission is about to pause, which must not leave a replacement half done."""
        responses = []

        def record(faculty_id: int, response: Res) -> bool:
            responses.append(response)
            return self._record_result(faculty_id, response)

        request_list(
            self._sender, [(request.faculty_id, self._build_program_request(request))], record, stops_on_signals
        )
        return responses[0] if responses else None

    def _reverse_replacement(
        self, step: ReplacementStep, accepted: Sequence[PreviewRow], releases: Mapping[SupersededAllocation, int]
    ) -> None:
        """Withdraw the accepted parts and reinstate the released bookings, given the events of their releases."""
        for part in accepted:
            if part in step.retries:  # only these can occupy the released bookings' rooms
                self._withdraw_part(part.wish)
        for allocation, seq in releases.items():
            request = ReinstateRequest(allocation.transaction_id, allocation.faculty_id, IMPORT_UNDONE, seq)
            if isinstance(self._ask_primary(request, self._principal_for_faculty(allocation.faculty_id)), Res):
                names = {name: None for part in step.parts if allocation in part.former for name in part.wish.names}
                self.lost_bookings[allocation] = " / ".join(names)
        for part in accepted:
            # A part keeps its room if its class would otherwise have none.
            if part not in step.retries and any(each not in self.lost_bookings for each in part.former):
                self._withdraw_part(part.wish)

    def _withdraw_part(self, request: ImportedRequest | SupersededAllocation) -> bool:
        seq = self._release_allocation(request.transaction_id, request.faculty_id, IMPORT_UNDONE, is_undo=True)
        self.results.pop(request.transaction_id, None)
        return bool(seq)

    def _release_allocation(self, transaction_id: str, faculty_id: int, reason: str, *, is_undo: bool = False) -> int:
        """Release a booking and return the event, or 0 if the booking has changed since the preview."""
        request = ReleaseRequest(
            transaction_id,
            faculty_id,
            reason,
            since=self._first_day,
            by_import=True,
            is_undo=is_undo,
            read_seq=self._read_seq,
        )
        answer = self._ask_primary(request, self._principal_for_faculty(faculty_id))
        if isinstance(answer, Res) and answer.code == OVERTAKEN:
            self.move_refusal = answer.reason or answer.status
            return 0
        if not isinstance(answer, Res) or answer.code != RELEASED or answer.receipt is None:
            raise OperationError(f"could not release {transaction_id}: {answer}", REFUSED)
        return answer.receipt.seq

    @property
    def _read_seq(self) -> int:
        # Without an id, the primary could not tell the import's own changes from those of others.
        return self.preview.seq if self.import_id else 0

    @property
    def _require_operator(self) -> Principal:
        assert self._operator_principal is not None, "moving allocations requires an operator"
        return self._operator_principal

    def _apply_moves(self, stops_on_signals: bool) -> None:
        """Apply all moves in one correction, and refresh the results that they outdate."""
        changes = tuple(move.change for move in self._moves)
        correction = CorrectPlacements(
            self._moves_transaction_id,
            self._term,
            str(self._require_operator),
            MOVED_FOR_LIST,
            changes=changes,
            read_seq=self._read_seq,
            since=self._first_day,
        )
        answer = self._ask_primary(correction_request(correction), self._require_operator)
        if isinstance(answer, Res):
            self.move_refusal = answer.reason or answer.status
            return
        self.applied_moves += self._moves
        self._moves = ()
        outdated_ids = [
            change.transaction_id
            for change in changes
            if change.transaction_id in self.results and change.transaction_id in self._requests
        ]
        self._send_requests([self._requests[transaction_id] for transaction_id in outdated_ids], stops_on_signals)

    def _send_requests(self, unresolved: Sequence[ImportedRequest], stops_on_signals: bool) -> None:
        """Submit requests in order."""
        if not self._should_halt:
            requests = [(request.faculty_id, self._build_program_request(request)) for request in unresolved]
            request_list(self._sender, requests, self._record_result, stops_on_signals)

    def _build_program_request(self, request: ImportedRequest) -> ProgramRequest:
        request = self._original_requests.get(request.transaction_id, request).as_sent()
        return ProgramRequest(
            request.program,
            request.classrooms,
            request.labs,
            self._term,
            request.transaction_id,
            fit=requirements_to_send(request.fit, self._effective_date),
            planned=self._planned_rooms.get(request.transaction_id),
            planned_only=request.key in self._over_capacity_keys,
            over_capacity=request.key in self._over_capacity_keys,
            attribution=self._attribution,
            elsewhere=self._elsewhere.get(request.transaction_id, ()),
        )

    def _record_result(self, faculty_id: int, response: Res) -> bool:
        """Record a result and return whether to continue submitting. Raise OperationError."""
        if response.code == NOT_REACHED:
            raise FacultyUnreachable(f"{response.reason}", faculty_id)
        if response.code == NOT_LET_IN:
            raise OperationError(f"{response.reason}", UNREACHABLE)
        _require_accepted_import(response)
        self._unanswered_count = self._unanswered_count + 1 if _is_unresolved(response) else 0
        self._note_change(response.receipt)
        if response.transaction_id not in self._requests:  # a part of a replacement that stands for no row
            self._change_receipts.append(response.receipt)
            return True
        self.results[response.transaction_id] = response
        self._on_progress(len(self.results))
        request = self._requests[response.transaction_id]
        previewed_result = self.previewed_results.get(response.transaction_id)
        is_amended = response.transaction_id in self.amended_ids
        if (
            previewed_result
            and not _is_unresolved(response)
            and _comparable_rooms(response, is_amended) != _comparable_rooms(previewed_result, is_amended)
        ):
            elsewhere = self._elsewhere.get(response.transaction_id, ())
            self.mismatches.append(PreviewMismatch(request, previewed_result, response, elsewhere))
        return not self._should_halt


def _requests_to_send(rows: Sequence[PreviewRow], indexes: Iterable[int]) -> list[ImportedRequest]:
    # The rows of a cross-listed class share one request.
    by_key = {rows[index].wish.key: rows[index].wish for index in indexes if not rows[index].seq}
    return list(by_key.values())


def _with_transaction_ids(step: CorrectPlacements | ReplacementStep) -> CorrectPlacements | ReplacementStep:
    def with_id(correction: CorrectPlacements) -> CorrectPlacements:
        return correction._replace(transaction_id=str(uuid4()))

    if isinstance(step, ReplacementStep):
        return step._replace(parts=[part._replace(exceptions=[*map(with_id, part.exceptions)]) for part in step.parts])
    return with_id(step)


def _require_accepted_import(answer: RegistrarAnswer) -> None:
    """Raise ImportRefused if the primary accepts nothing more: the import is superseded, or its sender lost access."""
    if isinstance(answer, Res) and answer.code == SUPERSEDED:
        reason = "a later import or an undo has stopped this import; check the term before sending this list again"
        raise ImportRefused(reason, SUPERSEDED)
    if isinstance(answer, Res) and answer.code == INVALID_GRANT:
        raise ImportRefused(answer.reason or answer.status, INVALID_GRANT)


def _comparable_rooms(result: Result | Res, is_amended: bool) -> tuple[object, ...]:
    return result.status, result.classrooms, result.labs, result.mobile, is_amended and set(current_rooms(result))


def _is_unresolved(response: Res | None) -> bool:
    """Return whether a request has no final result yet, so that a retry could change its outcome."""
    if response is None or response.status == UNKNOWN:
        return True
    return response.status == UNAVAILABLE and response.code not in NOT_RETRIED
