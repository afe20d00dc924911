"""Record an import's notes in the origins of bookings: its questions, and the numbers of enrolled students.

A note changes no room, time or size. It therefore starts no import, and does not prevent the undo of an earlier change.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import NamedTuple, TypeAlias

from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.questions import Question, with_question
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.matching.enrolled_updates import find_enrolled_updates
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.preview_results import ListPreview
from projections.rooms.planning.trial.amendment_batches import RowAmendment, amend_in_batches
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun

_Key: TypeAlias = tuple[int, str]


class ListNotes(NamedTuple):
    """The corrections of a `ListPreview`, and the bookings for which the servers would refuse them."""

    questions: list[CorrectPlacements]
    enrolled_updates: list[CorrectPlacements]
    refused_keys: set[_Key]


class _NoteAmendment(NamedTuple):
    """`is_untouched` means that the import leaves the booking alone otherwise."""

    amendment: Amendment
    is_untouched: bool
    changes_only_counts: bool


def record_list_notes(
    dry_run: DryRun,
    term: str,
    preview: ListPreview,
    comparison: ListComparison,
    questions: Mapping[_Key, Question | None],
) -> ListNotes:
    """Give these bookings their questions, and all of the list's bookings their new counts."""
    groups = defaultdict[tuple[int | None, bool, bool], list[RowAmendment]](list)
    for amendment, is_untouched, changes_only_counts in _amendments_for(dry_run, comparison, questions):
        sender = amendment.faculty_id if preview.options.by_faculty else None
        groups[sender, is_untouched, changes_only_counts].append(RowAmendment(amendment, "", ANY))
    notes = ListNotes([], [], set())
    for (_, is_untouched, changes_only_counts), rows in groups.items():
        result = amend_in_batches(rows, lambda batch: dry_run.correct(term, amendments=tuple(batch)))
        notes.refused_keys.update((each.faculty_id, each.transaction_id) for each in result.refused)
        read_seq = preview.seq if is_untouched else 0
        corrections = notes.enrolled_updates if changes_only_counts else notes.questions
        corrections += [NO_CORRECTION._replace(amendments=tuple(each), read_seq=read_seq) for each in result.batches]
    return notes


def stored_origin(dry_run: DryRun, key: _Key) -> Origin | None:
    """Return None if the dry run has released the booking."""
    outcome = dry_run.state.find_outcome(key[0], request_id_of(key[1]))
    return None if outcome is None or outcome.released_seq else Origin.from_stored(outcome.fit.origin)


def _amendments_for(
    dry_run: DryRun, comparison: ListComparison, questions: Mapping[_Key, Question | None]
) -> Iterator[_NoteAmendment]:
    """Yield one amendment for each origin that changes. A second one would be refused as outdated."""
    counts = find_enrolled_updates(comparison)
    for key in dict.fromkeys((*questions, *counts)):
        stored = origin = stored_origin(dry_run, key)
        if stored is None or origin is None:
            continue
        booking = comparison.askable.get(key)
        is_untouched = False
        if booking is not None and stored == Origin.from_stored(booking.outcome.fit.origin):
            is_untouched = key not in dry_run.corrected
            if key in questions:
                origin = booking.origin  # it includes the values that an answer has made the base
        if key in questions:
            origin = with_question(origin, questions[key])
        origin = origin._replace(enrolled=counts.get(key, origin.enrolled))
        if origin != stored:
            changes_only_counts = origin._replace(enrolled=stored.enrolled) == stored
            yield _NoteAmendment(Amendment(*key, origin=origin.to_stored()), is_untouched, changes_only_counts)
