"""Read a request's details, such as its title and instructor, from the columns of its rows."""

from collections.abc import Mapping, Sequence
from typing import Final

from es.name_validation import TEXT_CHARS_MAX, clean_text
from es.text_cache import text_cache
from ops.lists.courses.extra_columns import extra_field_for_title
from ops.lists.files.diagnostics import Diagnostics, RowLocation
from ops.lists.files.tables import Row
from ops.lists.request_rows import DETAIL, DETAIL_FIELDS, DETAIL_PREFIX, PROGRAM, TITLE
from ops.lists.tables.cells import detect_spreadsheet_conversion, is_placeholder
from ops.lists.tables.columns import cell_at
from ops.lists.tables.table_detection import DetectedTable
from projections.rooms.domain.limits import DETAILS_BYTES_MAX, DETAILS_MAX
from projections.rooms.domain.requirements import CLASS_LINK_DETAILS, NamedTexts

_ELLIPSIS: Final = "…"


class DetailsReader:
    """Read the details of a table's requests. `names` are the details for which the table has a column."""

    def __init__(self, table: DetectedTable, notes: Diagnostics) -> None:
        self._notes = notes
        columns: dict[str, list[int]] = {}
        for index in table.extra_column_indexes(*DETAIL_FIELDS):
            columns.setdefault(_detail_name(table, index), []).append(index)
        for index in table.column_indexes(PROGRAM):  # a title may also serve as the course's name
            if extra_field_for_title(table.columns[index].title) == TITLE:
                columns.setdefault(TITLE, [index])
        self._columns = sorted(columns.items())
        self.names = frozenset(columns).difference(CLASS_LINK_DETAILS)

    def read(self, rows: Sequence[Row]) -> NamedTexts:
        """Return the details of a request. Texts that exceed a limit are shortened or dropped, with a note."""
        if not self._columns:
            return ()
        texts = {}
        for name, indexes in self._columns:
            # Sorted, so that reordering a section's rows is not a change.
            cells = sorted({clean_detail_text(cell_at(row, index)) for row in rows for index in indexes})
            if text := "; ".join(filter(None, cells)):
                texts[name] = text
        return fit_details_to_limits(without_class_links(texts, self._notes, rows[0]), self._notes, rows[0])


def without_class_links(texts: Mapping[str, str], notes: Diagnostics, row: RowLocation) -> dict[str, str]:
    """Drop the details that link a booking to its class, with a note. A list's numbers may be from another term."""
    for name in CLASS_LINK_DETAILS:
        if texts.get(name):
            notes.add("reserved_detail", name, rows=[row])
    return {name: text for name, text in texts.items() if name not in CLASS_LINK_DETAILS}


def fit_details_to_limits(texts: Mapping[str, str], notes: Diagnostics, row: RowLocation) -> NamedTexts:
    """Return clean texts as a request's details, shortening or dropping those that exceed a limit, with a note."""
    names = sorted(texts)
    for name in names[DETAILS_MAX:]:
        notes.add("many_details", str(DETAILS_MAX), name, rows=[row])
    kept_texts = {name: texts[name] for name in names[:DETAILS_MAX]}
    fitted_texts = _truncate_to_limits(kept_texts)
    for name, text in kept_texts.items():
        if fitted_texts.get(name) != text:
            notes.add("long_detail", name, rows=[row])
    return tuple(fitted_texts.items())


def _detail_name(table: DetectedTable, index: int) -> str:
    if table.extra_fields[index] != DETAIL:
        return table.extra_fields[index]
    title = table.columns[index].title.removeprefix(DETAIL_PREFIX)
    return clean_detail_text(title)[:TEXT_CHARS_MAX].strip() or str(index + 1)


@text_cache
def clean_detail_text(cell: str) -> str:
    """Return a cell's clean text, or an empty string if it has no value."""
    return "" if is_placeholder(cell) or detect_spreadsheet_conversion(cell) == "error" else clean_text(cell)


def _truncate_to_limits(texts: Mapping[str, str]) -> Mapping[str, str]:
    """Shorten the longest texts until each fits its own limit and all fit into a request."""
    sizes = {name: len(name.encode()) + len(text.encode()) for name, text in texts.items()}
    if sum(sizes.values()) <= TEXT_CHARS_MAX:
        return texts
    fitted_texts, free_bytes = {}, DETAILS_BYTES_MAX
    for position, name in enumerate(sorted(texts, key=sizes.__getitem__)):
        share = free_bytes // (len(texts) - position)
        if text := _truncate_text(texts[name], share - len(name.encode())):
            fitted_texts[name] = text
            free_bytes -= len(name.encode()) + len(text.encode())
    return dict(sorted(fitted_texts.items()))


def _truncate_text(text: str, bytes_max: int) -> str:
    if len(text) <= TEXT_CHARS_MAX and len(text.encode()) <= bytes_max:
        return text
    size = max(bytes_max - len(_ELLIPSIS.encode()), 0)
    start = text[: TEXT_CHARS_MAX - 1].encode()[:size].decode(errors="ignore").rstrip()
    return start and start + _ELLIPSIS
