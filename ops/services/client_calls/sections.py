"""The arguments and the result of an import. They are apart from the others because they are slow to import."""

from typing import Annotated, Any

import msgspec

from nodes.config.cluster import ClusterConfig
from ops.lists.files.tables import FILE_MB_MAX
from ops.lists.files.workbook import ROWS_MAX
from ops.services.errors import NotFound
from ops.services.imports.section_import import SectionsToImport
from ops.services.imports.section_list_parser import Section
from ops.services.imports.section_results import ImportResult
from projections.rooms.history.store import RequestHistory


class ImportCall(msgspec.Struct):
    term: str
    rows: Annotated[list[Section], msgspec.Meta(min_length=1, max_length=ROWS_MAX)] = []
    plan: bool = False
    release_missing: bool = False
    release_limit: str | None = None
    force: bool = False
    keep: bool = False
    replace: bool = False
    whole_term: bool = False
    list_name: str | None = None
    file: Annotated[bytes, msgspec.Meta(max_length=FILE_MB_MAX * 1_000_000)] = b""
    faculty: int | None = None
    sheets: tuple[str, ...] = ()
    keep_rooms: bool | None = None
    cross_listed: bool = False
    spread: bool = False
    week_numbers: str | None = None
    encoding: str | None = None
    grid: bool = False
    leave_out: tuple[str, ...] = ()
    include: tuple[str, ...] = ()

    def to_sections(self) -> SectionsToImport:
        fields = {name: getattr(self, name) for name in self.__struct_fields__ if name in SectionsToImport._fields}
        fields.update(list_name=self.list_name or "", file=None if self.rows else self.file)
        return SectionsToImport(**fields, keeps_existing=self.keep, releases_missing=self.release_missing)


def check_term(config: ClusterConfig, term: str, history: RequestHistory) -> None:
    """Raise NotFound unless the term is opened or configured. Otherwise a typo would book a whole list."""
    if term not in (*history.terms, *config.configured_terms):
        raise NotFound("term", "invalid_input.no_term", {"term": term})


def import_fields(result: ImportResult) -> dict[str, Any]:
    fields: dict[str, Any] = msgspec.to_builtins(result)
    for section in fields["sections"]:
        section["receipt"] = section["receipt"] or {}  # as in a `Result`, a missing receipt is a false one
    return fields
