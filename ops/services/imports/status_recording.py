"""Record how an unattended import ends, for *Today*, `aulario status` and the alerts."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from hashlib import sha256

from msgspec.structs import replace

from nodes.config import today
from nodes.config.cluster import ClusterConfig
from nodes.rooms.import_status.file import RunningImport, read_import_statuses
from nodes.rooms.import_status.model import UNLIKE_OUTCOMES, ImportOutcome, ImportStatus
from ops.config import time_zone
from ops.errors import REFUSED, USAGE, classify_error
from ops.lists.request_import import RequestImport
from ops.services.errors import Forbidden
from ops.services.imports.errors import UnlikeList
from ops.services.imports.left_out_recording import is_problem_without_question
from ops.services.imports.list_import import ListImport, find_file_error
from ops.services.imports.permissions import requestable_faculties
from ops.services.plans import Actor
from projections.rooms.planning.preview_results import ListPreview


class ImportRecorder:
    """Records an unattended import in the directories of this machine's servers. A failure to write never fails it.

    Run the import within `recording`, and call `follow` once its list has been read. An import that is not of a
    complete list may be a one-off, so it counts only if its list or its term refuses it, or if it ends such a failure.
    """

    def __init__(
        self,
        config: ClusterConfig,
        actor: Actor,
        term: str,
        list_name: str,
        faculty_id: int | None,
        *,
        is_unattended: bool,
        is_complete: bool,
    ) -> None:
        directories = [server.data for server in config.servers] if is_unattended else []
        self._entries = [RunningImport(data) for data in directories]
        self._is_complete = is_complete
        self._job: ListImport | None = None
        # The servers publish the status without authentication, and a token may be named after a person.
        status = ImportStatus(term, list_name, _digest(actor.name))
        if last_day := config.logged.last_days.get(term):
            status = replace(status, is_term_over=last_day < str(time_zone.today()))
        self._stored = read_import_statuses(*directories)
        # The list may turn out to be unreadable. Its faculties are then the given one, if the sender acts for it, or
        # those of the sender's only list with this name.
        earlier = [each for each in self._stored if each.key == status.key]
        if faculty_id is not None and faculty_id in requestable_faculties(config, actor):
            status = replace(status, faculty_ids=(faculty_id,))
        elif len(earlier) == 1:
            status = replace(status, faculty_ids=earlier[0].faculty_ids)
        self._status = status

    @contextmanager
    def recording(self) -> Iterator[None]:
        self._store_running()
        final_status = self._status
        try:
            yield
            final_status = self._status_after_return()
        except BaseException as error:
            final_status = self._status_after_error(error)
            raise
        finally:
            final_status = _stamped(final_status)
            for entry in self._entries if self._is_worth_storing(final_status) else ():
                with suppress(OSError):
                    entry.finish(final_status)

    def _is_worth_storing(self, status: ImportStatus) -> bool:
        if self._is_complete or status.outcome in UNLIKE_OUTCOMES or (status.is_term_over and status.has_failed):
            return True
        return not status.has_failed and any(map(status.replaces, self._stored))

    def follow(self, job: ListImport) -> None:
        self._job = job
        content = job.parsed_file.file_sha256 or repr([request.key for request in job.parsed_file.requests])
        self._status = replace(self._status, file=_digest(content))
        faculty_ids = tuple(sorted(set(_listed_faculties(job.parsed_file))))
        if faculty_ids and faculty_ids != self._status.faculty_ids:
            self._status = replace(self._status, faculty_ids=faculty_ids)
            self._store_running()

    def _store_running(self) -> None:
        for entry in self._entries if self._is_complete else ():
            with suppress(OSError):
                entry.update(_stamped(self._status))

    def _status_after_return(self) -> ImportStatus:
        job = self._job
        if job is None or job.submission is None:
            return replace(self._status, outcome=ImportOutcome.REFUSED)
        if not job.submission.is_complete:
            return self._status
        problems = count_problems_without_question(job.parsed_file, job.submission.preview)
        former_name = job.require_preview().changes.former_name
        return replace(self._status, outcome=ImportOutcome.IMPORTED, problems=problems, former_list_name=former_name)

    def _status_after_error(self, error: BaseException) -> ImportStatus:
        if isinstance(error, UnlikeList):
            doubt = error.doubt
            return replace(
                self._status,
                outcome=doubt.cause,
                released=doubt.concerned,
                total=doubt.total,
                former_list_name=doubt.former_name or None,
            )
        known_error = classify_error(error) if isinstance(error, Exception) else None
        if known_error is None or known_error[1] not in (REFUSED, USAGE):
            return self._status
        job = self._job
        if job is None:
            is_unreadable = not isinstance(error, Forbidden)
        else:
            is_unreadable = bool(find_file_error(job.parsed_file, is_unattended=True) or job.whole_week_error)
        return replace(self._status, outcome=ImportOutcome.UNREADABLE if is_unreadable else ImportOutcome.REFUSED)


def count_problems_without_question(parsed_file: RequestImport, preview: ListPreview) -> int:
    return len(parsed_file.skipped_rows) + sum(map(is_problem_without_question, preview.rows))


def _listed_faculties(parsed_file: RequestImport) -> Iterable[int]:
    for request in parsed_file.requests:
        yield request.faculty_id
        yield from dict(request.members)
    yield from (row.faculty_id for row in parsed_file.skipped_rows if row.faculty_id is not None)


def _digest(text: str) -> str:
    return sha256(text.encode()).hexdigest()[:16]


def _stamped(status: ImportStatus) -> ImportStatus:
    return replace(status, time_s=today.wall_clock_us() / 1_000_000)
