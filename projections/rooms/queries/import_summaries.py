"""List the imports in the log, and count what each one did."""

from collections import Counter
from dataclasses import dataclass, field
from typing import NamedTuple

from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.denial_trace import DenialTrace


class ImportSummary(NamedTuple):
    """`counts` has the number of bookings by kind of step, such as `Denied`."""

    term: str
    faculty_ids: set[int]
    counts: Counter[str]


@dataclass
class LoggedImport:
    """The events of one import and those of its undo, oldest first."""

    id: str
    seqs: list[int] = field(default_factory=list)
    undo_seqs: list[int] = field(default_factory=list)


def list_imports(history: RequestHistory) -> list[LoggedImport]:
    """Return the imports that requested or changed anything, newest first."""
    imports: dict[str, LoggedImport] = {}
    for seq, attribution in history.attributed_events():
        if attribution.import_id in imports:
            imports[attribution.import_id].seqs.append(seq)
        elif attribution.import_id and history.steps_at(seq):
            imports[attribution.import_id] = LoggedImport(attribution.import_id, [seq])
        elif attribution.undone_import_id in imports:
            imports[attribution.undone_import_id].undo_seqs.append(seq)
    return list(reversed(imports.values()))


def was_undone(history: RequestHistory, import_id: str | None) -> bool:
    """Return whether an undo of an import has begun."""
    return import_id in history.undone_import_ids()


def find_import_start(history: RequestHistory, logged: LoggedImport) -> int | None:
    """Return the `ImportStarted` event that precedes an import's first change."""
    for seq in history.event_seqs(logged.seqs[0], types=["ImportStarted"]):
        if (summary := history.event_summary(seq)) and ("import_id", logged.id) in summary.body:
            return seq
    return None


def summarize_import(history: RequestHistory, logged: LoggedImport) -> ImportSummary:
    steps = [step for seq in logged.seqs if not history.is_completion(seq) for step in history.steps_at(seq)]
    changes = set()
    for step in steps:
        kind, booking = step.kind, step.after
        if kind == "Corrected" and step.changes_only_list_notes:
            continue
        # The acceptance of a proposal is usually not among the import's events.
        if kind == "Reserved" and (answer_seq := booking.at(history.seq).answered_seq):
            kind = history.event_type(answer_seq)
        changes.add((kind, booking.number))
    if any(kind == "Denied" for kind, _ in changes):  # an import that plans again repeats its denied requests
        requests = [history.booking_by_number(number) for number in sorted({number for _, number in changes})]
        successors = DenialTrace(requests).successors
        changes -= {("Denied", number) for number in successors}
    faculty_ids = {step.after.faculty_id for step in steps}
    return ImportSummary(steps[0].after.term.name, faculty_ids, Counter(kind for kind, _ in changes))
