"""The faculties that pages list, and their order."""

from collections.abc import Mapping

from es.name_validation import fold_for_search
from ops.config.sample_faculties import is_sample_faculty
from projections.rooms.history.store import RequestHistory


def ordered_faculties(names: Mapping[int, str], history: RequestHistory) -> dict[int, str]:
    """Sort faculty names, given by id: alphabetically, with the sample faculties that were never used last.

    Those are left out once an added faculty has a request. A cluster that has only samples keeps their numbered order.
    """
    added = history.directory.faculties.keys()
    samples = {faculty_id for faculty_id, name in names.items() if is_sample_faculty(faculty_id, name)} - added
    if len(samples) == len(names):
        return dict(sorted(names.items()))
    unused_samples = samples - history.faculties.keys()
    hidden = unused_samples if added & history.faculties.keys() else set()
    faculty_ids = sorted(
        names.keys() - hidden, key=lambda faculty_id: (faculty_id in unused_samples, fold_for_search(names[faculty_id]))
    )
    return {faculty_id: names[faculty_id] for faculty_id in faculty_ids}
