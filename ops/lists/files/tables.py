"""Decode a file into rows: a spreadsheet, or delimited text in any common encoding.

Spreadsheet programs save CSV files in the local code page without recording which one, so the encoding of text that is
not UTF-8 is detected.
"""

import codecs
import csv
import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from hashlib import sha256
from typing import IO, Final, NamedTuple

lazy from chardet import detect_all

from es.name_validation import without_invisible
from nodes.config.text_encoding import decode_text, error_line_number
from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import InvalidImportFile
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

WESTERN: Final = "cp1252"
"""Windows-1252, the code page of Western Europe and the Americas."""

_CONFIDENCE_RATIO_MIN: Final = 0.85
"""The minimum ratio of chardet's confidence in Windows-1252 to its confidence in the best candidate.

A higher value rejects three-row Spanish files; a lower one misreads Croatian and Lithuanian files.
"""

_OTHER_CODE_PAGES: Final = (
    "cp1250", "cp1251", "cp1253", "cp1254", "cp1255", "cp1256", "cp1257", "cp874", "gb18030", "big5", "cp932", "cp949",
    "mac-roman", "cp850",
)  # fmt: skip
_SAFE_CHARACTERS: Final = re.compile(
    r"(?<![^\x00-\x7f])"
    r"(?:[áéíóúüöäßçÁÉÍÓÚÜÖÄÇ‘’“”–—·«»°´]|(?<=m)²|[ñÑ](?=[aeiouAEIOUáéíóúÁÉÍÓÚ])|[ºª](?![a-z]))"
    r"(?![^\x00-\x7fáéíóúÁÉÍÓÚ])"
)
"""Non-ASCII characters that are safe to read as Windows-1252.

The Central European code page either encodes them identically or uses the same bytes for letters that do not occur in
these positions. Runs of such characters do not match, because they may be Greek or Chinese.
"""

_UNSAFE_CHARACTER: Final = re.compile(rf"(?=[^\x00-\x7f])(?!{_SAFE_CHARACTERS.pattern})")

_FOREIGN: Final = re.compile(
    r"[£¥¯¢¤¦¬][^\W\d_]|[^\W\d_]{2}[£¥¿¹²³ºª][^\W\d_]|[a-zà-ÿ][ŒŸ]|[a-z][aeiou]º|\bª[a-z]|"
    r"[ãÃ](?![eiosEIOS\W\d_]|$)|þ(?![aeiouyáéíóúýöærvj])|[aeiou]þ[aeiou]"
)
"""Character sequences that occur in no Western language but that chardet misses in short files.

Examples: `£ódŸ`, `Braºov`, `Bacãu`, `Güneþ`.
"""

_ESCAPED: Final = re.compile(r"""'(?P<formula>'*\s*[-=+@\uff1d\uff0b\uff0d\uff20].*)|="(?P<text>[^"]*)\"""", re.DOTALL)
"""Text that was protected from spreadsheets: `'-1.05`, as Aulario writes it, or `="01"`, as other programs do."""

_LINE: Final = re.compile(r"[^\r\n]*(?:\r\n?|\n)|[^\r\n]+")

SEPARATORS: Final = (",", ";", "\t")
_SPREADSHEET_MAGIC: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""The magic bytes of XLSX, XLSB and ODS files (ZIP) and of XLS files (OLE)."""


def decode_windows_1252(data: bytes) -> str | None:
    """Decode `data` as Windows-1252, or return None if another code page is more likely.

    For example, bytes that decode to `£ódŸ` were written as `Łódź`.
    """
    try:
        text = data.decode(WESTERN)
    except UnicodeDecodeError:
        return None
    if _FOREIGN.search(text):
        return None
    if not _UNSAFE_CHARACTER.search(text):
        return text
    guesses = detect_all(
        data, ignore_threshold=True, include_encodings=(WESTERN, *_OTHER_CODE_PAGES), compat_names=False
    )
    confidence = {guess["encoding"]: guess["confidence"] for guess in guesses}
    return text if confidence.get(WESTERN, 0) >= _CONFIDENCE_RATIO_MIN * max(confidence.values()) else None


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

    `first_non_utf8_line` is the first line that is not UTF-8, if the encoding had to be guessed. `sha256` is the hash
    of the file's bytes before any conversion; it is empty if the tables did not come from a file.
    """

    tables: Sequence[Table]
    first_non_utf8_line: int | None = None
    sha256: str = ""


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
    charset: str = "",
) -> DecodedFile:
    """Return the candidate tables of a file, or raise `InvalidImportFile`.

    With `verbatim`, cells are read as stored: escapes are kept, number formats are ignored and error cells are empty.
    The table of a text file is truncated if it has more than `text_rows_max` rows. `charset` is the encoding that the
    file's sender declared.
    """
    file_sha256 = sha256(data).hexdigest()
    data = _convert_to_utf8(data, charset)
    if not data.strip(b"\0\t\r\n ,;\xef\xbb\xbf"):
        raise InvalidImportFile(Diagnostic("empty"))
    if data.startswith(_SPREADSHEET_MAGIC):
        convert = _table_of_stored_values if verbatim else _table_as_displayed
        sheets = [convert(rows, name) for name, rows in read_sheets(data) if rows]
        if not sheets:
            raise InvalidImportFile(Diagnostic("empty"))
        return DecodedFile(sheets, sha256=file_sha256)
    text, first_non_utf8_line = _decode(data)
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
    return DecodedFile(tables, first_non_utf8_line, file_sha256)


def _convert_to_utf8(data: bytes, charset: str) -> bytes:
    """Convert text from the charset that its sender declared, unless its bytes show another encoding.

    Many clients declare a charset regardless of the file, so one that is unknown or does not fit is ignored.
    """
    if not charset or data.startswith((*_SPREADSHEET_MAGIC, codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data
    with suppress(UnicodeDecodeError):
        data.decode()
        return data
    try:
        # As in browsers, Latin-1 means Windows-1252, which adds characters such as the euro sign.
        return data.decode(WESTERN if codecs.lookup(charset).name == "iso8859-1" else charset).encode()
    except LookupError, ValueError:
        return data


def _decode(data: bytes) -> tuple[str, int | None]:
    """Return a file's text and its first line that is not UTF-8, if any.

    Raise `InvalidImportFile` if the file appears to use a code page other than Windows-1252, since names would be
    garbled.
    """
    try:
        return decode_text(data), None
    except UnicodeDecodeError as error:
        line = error_line_number(error)
    text = decode_windows_1252(data)
    if text is None:
        raise InvalidImportFile(Diagnostic("code_page", (), (line,)))
    return text, line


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
