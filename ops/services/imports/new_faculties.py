"""Offer the faculties that an import names but the cluster does not have. Used by the command and the page."""

from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple

from es.name_validation import find_name_error
from nodes.config.cluster import ClusterConfig
from ops.lists.faculty_lookup import FacultyResolver
from projections.rooms.directory.events import FacultiesAdded

NEW_FACULTIES_MAX: Final = 60
"""The most faculties that can be added at once. A column with more names probably lists teachers or courses."""


class FacultyOffer(NamedTuple):
    """What can be done about the unknown faculties of an import.

    names: The faculties to add.
    typos: Names that are not offered, each with the faculty that was probably meant.
    names_by_new_id: The names by the ids that they would get; empty if there is an `error`.
    error: Why the faculties cannot be added.
    """

    names: Sequence[str]
    typos: Mapping[str, str]
    names_by_new_id: Mapping[int, str] = frozendict()
    error: str | None = None

    @property
    def can_add(self) -> bool:
        return bool(self.names_by_new_id)

    @property
    def to_directory_change(self) -> FacultiesAdded:
        return FacultiesAdded(tuple(self.names_by_new_id.items()))


def plan_new_faculties(
    config: ClusterConfig,
    used_ids: Collection[int],
    unknown_names: Mapping[str, int],
    confirmed_names: Collection[str] = (),
) -> FacultyOffer:
    """Plan the faculties that an import lacks, without changing anything.

    `used_ids` are the faculties in the log, which keeps the name of one that was removed from the configuration.
    `unknown_names` counts the rows of each unknown name. The names in `confirmed_names` are never treated as typos.
    """
    names, typos = FacultyResolver(config.faculty_names()).find_new_faculties_and_typos(unknown_names, confirmed_names)
    if not names:
        return FacultyOffer(names, typos)
    if error := _why_faculties_cannot_be_added(config, names):
        return FacultyOffer(names, typos, error=error)
    first_id = max([0, *used_ids, *config.faculty_names()]) + 1
    return FacultyOffer(names, typos, dict(enumerate(names, first_id)))


def _why_faculties_cannot_be_added(config: ClusterConfig, names: Sequence[str]) -> str | None:
    if not config.logged.is_known:
        return "the cluster is not running; start it"
    if len(names) > NEW_FACULTIES_MAX:
        return (
            f"cannot add {len(names)} faculties at once (the limit is {NEW_FACULTIES_MAX}); "
            "check that the column lists faculties, not teachers or courses"
        )
    for name in names:
        if fault := find_name_error(name):
            return f"invalid faculty name {name!r}: {fault}"
    return None
