"""Preview an import against the state that was rebuilt from a log."""

import gc
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Final, NamedTuple

from es.replication.fold import Fold
from nodes.config import today
from nodes.config.cluster import ClusterConfig
from ops.config.time_zone import current_moment
from ops.lists.courses.sections import SkippedRow
from ops.lists.request_import import RequestImport
from projections.rooms.domain.ended_meetings import with_altered_past
from projections.rooms.domain.name_matching import name_key
from projections.rooms.events import NAME
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview import ImportPreview
from projections.rooms.planning.preview_results import ListPreview
from projections.rooms.planning.solver.plan_types import Phase, Progress

YOUNG_OBJECTS_MAX: Final = 100_000
"""The garbage collector's threshold during a preview. At its default, large files would be rescanned many times."""

PLANNING_LIMIT_S: Final = 10
"""The processor time after which the planner returns its best plan so far."""

PROGRESS_INTERVAL_S: Final = 0.25


class PlanningProgress(NamedTuple):
    """The planner's phase, or None before it starts, and the number of sections that have a room so far."""

    phase: Phase | None = None
    assigned_count: int = 0


class _PlanningTimer:
    """Starts when the search first checks it, so that comparing a long list does not use up the planner's time."""

    def __init__(self) -> None:
        self._deadline_s: float | None = None

    def has_expired(self) -> bool:
        now_s = time.process_time()
        if self._deadline_s is None:
            self._deadline_s = now_s + PLANNING_LIMIT_S
        return now_s > self._deadline_s


def preview_with_progress(preview: Callable[[Progress], ListPreview]) -> Iterator[PlanningProgress | ListPreview]:
    """Yield the planner's progress at intervals, and finally the preview. Call this in a child process."""
    gc.set_threshold(YOUNG_OBJECTS_MAX)
    progress = PlanningProgress()

    def record_progress(phase: Phase, assigned_count: int) -> None:
        nonlocal progress
        progress = PlanningProgress(phase, assigned_count)

    with ThreadPoolExecutor(1) as executor:
        result = executor.submit(preview, record_progress)
        while not wait([result], PROGRESS_INTERVAL_S).done:
            yield progress
    yield result.result()


def preview_import(
    state: Fold,
    requests: Sequence[ImportedRequest],
    config: ClusterConfig,
    term: str,
    options: ImportOptions,
    progress: Progress = lambda _phase, _assigned: None,
    earlier_preview: ListPreview | None = None,
    context: ListContext | None = None,
) -> ListPreview:
    """Plan and dry-run the requests against `state`, the state rebuilt from the log. See `ImportPreview.run`."""
    machine = state.machines[NAME]
    assert isinstance(machine, RoomsMachine)
    preview = ImportPreview(machine, state.seq, today.wall_clock_us(), config.faculty_names())
    result = preview.run(requests, term, options, _PlanningTimer().has_expired, progress, earlier_preview, context)
    now = current_moment()
    rows = list(result.rows)
    for index, row in enumerate(rows):
        if row.effects:
            rows[index] = row._replace(effects=tuple(with_altered_past(effect, now) for effect in row.effects))
    return result._replace(rows=rows)


def unreadable_row_sections(parsed_file: RequestImport) -> frozenset[tuple[int | None, str]]:
    """Return the sections that the rows which could not be read stand for, as in `ListContext.unclear`."""
    renamed = {(faculty_id, name_key(name)) for row in parsed_file.skipped_rows for faculty_id, name in row.former_keys}
    return frozenset(map(unreadable_row_section, parsed_file.skipped_rows)) | renamed


def unreadable_row_section(row: SkippedRow) -> tuple[int | None, str]:
    return row.faculty_id, name_key(f"{row.program} {row.group}")
