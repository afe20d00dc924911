"""Decode a file into rows: a spreadsheet, or delimited text."""

import csv
import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from hashlib import sha256
from typing import IO, Final, NamedTuple

from es.name_validation import without_invisible
from nodes.config.text_encoding import decode_text
from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.encodings import WINDOWS_1252, decode_table_text, find_codec
from ops.lists.files.workbook import NUMBER, ROWS_MAX, TABLE_ROWS_MAX, SheetRow, read_sheets

FILE_MB_MAX: Final = 100
"""The maximum size of a file that a command reads. This allows 3 KB for each row of the longest list."""

COLUMNS_MAX: Final = 512
"""Later columns are not read. A stray cell at the edge of a sheet makes every row 16,384 cells wide."""

_CELLS_PER_ROW_MAX: Final = 100
CELLS_MAX: Final = ROWS_MAX * _CELLS_PER_ROW_MAX
"""The maximum size of a text file's table, up to its last filled column."""

_LINES_MAX: Final = 2_000_000
"""The maximum number of lines in a text file, including empty ones. A sheet has half as many rows."""

_ROW_CHARS_MAX: Final = 1_000_000

_ESCAPED: Final = re.compile(r"""'(?P<formula>'*\s*[-=+@\uff1d\uff0b\uff0d\uff20].*)|="(?P<text>[^"]*)\"""", re.DOTALL)
"""Text that was protected from spreadsheets: `'-1.05`, as Aulario writes it, or `="01"`, as other programs do."""

_LINE: Final = re.compile(r"[^\r\n]*(?:\r\n?|\n)|[^\r\n]+")

SEPARATORS: Final = (",", ";", "\t")
_SPREADSHEET_MAGIC: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""The magic bytes of XLSX, XLSB and ODS files (ZIP) and of XLS files (OLE)."""


class RowMeaning(NamedTuple):
    """The effects of value meanings on a row.

    skipped_by, new_value: The column and the value that skip the row, or that have no meaning yet.
    week_limits: Bit sets of weeks. The row meets only in the weeks that all of them have.
    replaced_cells: The index and the original text of each cell that is read as other text.
    """

    skipped_by: tuple[str, ...] = ()
    new_value: tuple[str, ...] = ()
    needs_lab: bool = False
    week_limits: tuple[int, ...] = ()
    replaced_cells: tuple[tuple[int, str], ...] = ()
    is_classroom: bool = False


class Row(NamedTuple):
    """A non-empty row and the line on which it starts.

    `cell_types` tags, by column index, the spreadsheet cells that hold a `date`, a `time`, an `error` or a `formula`
    without a result. `sheet` is set only if several sheets are read.

    displayed_texts: The text that a spreadsheet displays for each decimal or formatted number, by column index.
    merged_columns: The columns whose cells are merged with the row above.
    continuation_lines: The following lines that were joined to this row.
    file_columns: The index in the file of each column, if columns were reordered to match another sheet or list.
    """

    line: int
    cells: Sequence[str]
    cell_types: Mapping[int, str] = frozendict()
    sheet: str | None = None
    displayed_texts: Mapping[int, str] = frozendict()
    is_hidden: bool = False
    merged_columns: Sequence[int] = ()
    continuation_lines: tuple[int, ...] = ()
    file_columns: Mapping[int, int] = frozendict()
    meaning: RowMeaning = RowMeaning()

    def with_moved_cells(self, old_indexes: Mapping[int, int], width: int) -> Row:
        """Return the row with its columns rearranged. `old_indexes` has the present index for each new one."""
        cells = [""] * width
        count = len(self.cells)
        for new, old in old_indexes.items():
            if old < count:
                cells[new] = self.cells[old]
        if not (self.cell_types or self.displayed_texts or self.merged_columns or self.file_columns):
            return self._replace(cells=cells, file_columns=old_indexes)  # much faster, and true of every CSV row
        return self._replace(
            cells=cells,
            cell_types={new: self.cell_types[old] for new, old in old_indexes.items() if old in self.cell_types},
            displayed_texts={
                new: self.displayed_texts[old] for new, old in old_indexes.items() if old in self.displayed_texts
            },
            merged_columns=[new for new, old in old_indexes.items() if old in self.merged_columns],
            file_columns={new: self.file_columns.get(old, old) for new, old in old_indexes.items()},
        )

    def address(self, column: int) -> str:
        """Return a cell's address as a spreadsheet shows it, such as `B3`."""
        letters = ""
        number = self.file_columns.get(column, column) + 1
        while number:
            number, letter = divmod(number - 1, 26)
            letters = chr(ord("A") + letter) + letters
        return f"{letters}{self.line}"


class SourceRow(NamedTuple):
    """The position of a row: its sheet (None in a text file) and its row or line number, counted from 1."""

    sheet: str | None
    line: int


class Table(NamedTuple):
    """The rows of a sheet, or of a text file (`sheet` is None).

    `regular_row_count` is the number of rows that have the most common width. It is used to choose among candidate
    tables. `is_truncated` means that reading stopped at a limit. Such a table is refused only if it is chosen.
    `overlong_lines` are the rows that have text beyond `COLUMNS_MAX`.
    """

    rows: Sequence[Row]
    regular_row_count: int
    sheet: str | None = None
    is_truncated: bool = False
    overlong_lines: tuple[int, ...] = ()


class DecodedFile(NamedTuple):
    """The candidate tables of a file: one per sheet for a spreadsheet, or one per separator for a text file.

    `sha256` is the hash of the file's bytes; it is empty if the tables did not come from a file. `codec` is that of a
    text file. `notes` say whether a stated encoding was used.
    """

    tables: Sequence[Table]
    sha256: str = ""
    codec: str = "utf-8"
    notes: Sequence[Diagnostic] = ()


def read_content(file: IO[bytes]) -> bytes:
    """Return the content of an open file, or raise `InvalidImportFile` if it is too large to be a list."""
    bytes_max = FILE_MB_MAX * 1_000_000
    data = file.read(bytes_max + 1)
    if len(data) > bytes_max:
        raise InvalidImportFile(Diagnostic("too_many_bytes", (str(FILE_MB_MAX),)))
    return data


def read_candidate_tables(
    data: bytes,
    *,
    verbatim: bool = False,
    text_rows_max: int = TABLE_ROWS_MAX,
    allows_one_column: bool = False,
    encoding: str | None = None,
) -> DecodedFile:
    """Return the candidate tables of a file, or raise `InvalidImportFile`.

    With `verbatim`, cells are read as stored: escapes are kept, number formats are ignored and error cells are empty.
    The table of a text file is truncated if it has more than `text_rows_max` rows. `encoding` is the one that the user
    states for text that is not Unicode.
    """
    file_sha256 = sha256(data).hexdigest()
    if not data.strip(b"\0\t\r\n ,;\xef\xbb\xbf"):
        raise InvalidImportFile(Diagnostic("empty"))
    if data.startswith(_SPREADSHEET_MAGIC):
        convert = _table_of_stored_values if verbatim else _table_as_displayed
        sheets = [convert(rows, name) for name, rows in read_sheets(data) if rows]
        if not sheets:
            raise InvalidImportFile(Diagnostic("empty"))
        return DecodedFile(sheets, file_sha256, notes=_encoding_notes(encoding, "utf-8"))
    text, codec = decode_table_text(data, encoding)
    if text.lstrip().startswith("<"):
        raise InvalidImportFile(Diagnostic("markup"))
    if text.lstrip()[:15].upper() == "BEGIN:VCALENDAR":
        raise InvalidImportFile(Diagnostic("calendar"))
    if max(text.count("\n"), text.count("\r")) > _LINES_MAX:
        raise InvalidImportFile(Diagnostic("too_long", (str(_LINES_MAX),)))
    clean = without_invisible if verbatim else _unescape
    if allows_one_column and not any(separator in text for separator in SEPARATORS):
        text = text.rstrip() + ","
    tables = [_parse_delimited(text, separator, clean, text_rows_max) for separator in SEPARATORS]
    if not any(table.regular_row_count for table in tables):
        raise InvalidImportFile(Diagnostic("no_table"))
    return DecodedFile(tables, file_sha256, codec, _encoding_notes(encoding, codec))


def _encoding_notes(encoding: str | None, used_codec: str) -> Sequence[Diagnostic]:
    stated_codec = find_codec(encoding) if encoding else None
    if encoding is None or stated_codec is None or stated_codec.startswith("utf"):
        return ()
    return (Diagnostic("encoding" if stated_codec == used_codec else "unused_encoding", (encoding,)),)


def stored_file_encoding(data: bytes) -> str | None:
    """Return the encoding of a stored file that records none: None for Unicode or a workbook, or else Windows-1252.

    Releases up to 0.11.0 accepted that code page without recording it, in a configured catalog and in kept uploads.
    """
    if data.startswith(_SPREADSHEET_MAGIC):
        return None
    try:
        decode_text(data)
    except UnicodeDecodeError:
        return WINDOWS_1252
    return None


def iter_lines(text: str) -> Iterator[str]:
    """Yield the lines of a text with their line endings. Unlike `StringIO`, this does not copy the whole text."""
    for match in _LINE.finditer(text):
        yield match[0]


def _parse_delimited(text: str, separator: str, clean: Callable[[str], str], rows_max: int) -> Table:
    if separator not in text:
        return Table((), 0)
    rows = []
    overlong_lines = []
    widths = Counter[int]()
    line, filled_cells, is_truncated = 1, 0, False
    try:
        for last_line, all_cells in _split_rows(text, separator):
            raw_cells = all_cells[:COLUMNS_MAX]
            if "".join(all_cells[COLUMNS_MAX:]).strip():
                overlong_lines.append(line)
            joined = "".join(raw_cells)
            is_clean = joined.isprintable() and "'" not in joined and "=" not in joined
            cells = raw_cells if is_clean else list(map(clean, raw_cells))
            if (joined if is_clean else "".join(cells)).strip():
                rows.append(Row(line, cells))
                widths[len(cells)] += len(cells) > 1
                filled_cells += len(cells) - cells.count("")
            if is_truncated := len(rows) > rows_max or filled_cells > rows_max * _CELLS_PER_ROW_MAX:
                break
            line = last_line + 1
    except csv.Error:  # an unterminated quoted field means that this is the wrong separator
        return Table((), 0)
    return Table(_trim_empty_columns(rows), max(widths.values(), default=0), None, is_truncated, tuple(overlong_lines))


def _split_rows(text: str, separator: str) -> Iterator[tuple[int, list[str]]]:
    """Yield the last line number and the cells of each row. Raise `csv.Error` before a row takes much memory."""
    row_chars = 0

    def bounded_lines() -> Iterator[str]:
        nonlocal row_chars
        for line in iter_lines(text):
            row_chars += len(line)
            if row_chars > _ROW_CHARS_MAX:
                raise csv.Error
            yield line

    reader = csv.reader(bounded_lines(), delimiter=separator)
    for cells in reader:
        row_chars = 0
        yield reader.line_num, cells


def _trim_empty_columns(rows: Sequence[Row]) -> Sequence[Row]:
    """Return the rows without the columns after the last one that has any content."""
    width = 0
    for row in rows:
        if "".join(row.cells[width:]).strip():
            width = 1 + max(index for index, cell in enumerate(row.cells) if cell.strip())
        if row.cell_types:  # a formula without a result has no text
            width = max(width, 1 + max(row.cell_types))
    return [row._replace(cells=row.cells[:width]) if len(row.cells) > width else row for row in rows]


def _unescape(cell: str) -> str:
    """Remove a cell's protection from spreadsheets, and invisible characters that were pasted into it."""
    if cell.startswith(("'", "=")) and (escaped := _ESCAPED.fullmatch(cell)):
        cell = escaped["formula"] or escaped["text"]
    return without_invisible(cell)


def _stored_text(cell: str | Sequence[str]) -> str:
    if isinstance(cell, str):
        return cell
    text, tag, *_ = cell
    return "" if tag == "error" else text


def _table_of_stored_values(rows: Sequence[SheetRow], sheet: str) -> Table:
    table_rows = []
    for line, cells, *_ in rows:
        texts = map(_stored_text, cells)
        tags = {column: cell[1] for column, cell in enumerate(cells) if not isinstance(cell, str)}
        marks = {column: tag for column, tag in tags.items() if tag not in (NUMBER, "error")}
        table_rows.append(Row(line, list(map(without_invisible, texts)), marks))
    return Table(table_rows, len(rows), sheet, is_truncated=len(rows) > TABLE_ROWS_MAX)


def _table_as_displayed(rows: Sequence[SheetRow], sheet: str) -> Table:
    table_rows, overlong_lines = [], []
    for line, all_cells, is_hidden, merged_columns in rows:
        cells = all_cells[:COLUMNS_MAX]
        if any(all_cells[COLUMNS_MAX:]):
            overlong_lines.append(line)
        tagged = [(column, cell) for column, cell in enumerate(cells) if not isinstance(cell, str)]
        table_rows.append(
            Row(
                line,
                [_unescape(cell) if isinstance(cell, str) else cell[0] for cell in cells],
                {column: cell[1] for column, cell in tagged if cell[1] != NUMBER},
                displayed_texts={column: cell[2] for column, cell in tagged if cell[1] == NUMBER},
                is_hidden=is_hidden,
                merged_columns=merged_columns,
            )
        )
    return Table(_trim_empty_columns(table_rows), len(rows), sheet, len(rows) > TABLE_ROWS_MAX, tuple(overlong_lines))


def check_cell_limit(table: Table) -> None:
    """Raise `InvalidImportFile` if a text file's table is too large. Workbooks are limited while they are loaded."""
    width = max((len(row.cells) for row in table.rows), default=0)
    if table.sheet is None and width * min(len(table.rows), ROWS_MAX) > CELLS_MAX:
        raise InvalidImportFile(Diagnostic("too_many_cells", (str(CELLS_MAX),)))


def check_row_limit(rows: Sequence[Row], *, is_truncated: bool = False) -> None:
    """Raise `InvalidImportFile` if there are more than `ROWS_MAX` rows, or if they come from a truncated table."""
    if is_truncated or len(rows) > ROWS_MAX:
        raise InvalidImportFile(Diagnostic("too_long", (str(ROWS_MAX),)))
