"""Recognize the rows that need no room: cancelled sections, online sections and sections without a time."""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from es.text_cache import text_cache
from ops.diagnostic import Diagnostic
from ops.lists.ambiguous_columns import is_building_title, is_place_title, is_room_title
from ops.lists.courses.named_rooms import RoomFinder
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.lists.request_rows import NOTE, SKIP_FLAG, STATUS
from ops.lists.tables.cells import is_placeholder, means_no
from ops.lists.tables.columns import (
    BUILDING,
    IGNORED,
    ROOM,
    UNUSED_OR_STATUS,
    cache_by_cells,
    cell_at,
    truncate_for_message,
)
from ops.lists.tables.table_detection import DetectedTable
from ops.words import word_set, words_in
from projections.rooms.domain.name_matching import normalize_name

# The patterns match words as `_normalized_words` returns them.
_CANCELLED: Final = r"cancell?ed|cancelad[oa]|anulad[oa]|abgesagt|entfallt|annulee?|annullat[oa]|(?:cancel|anul) ?lada"
_ONLINE: Final = (
    r"on ?line|onl|virtual|virtuell|remote|remot[oa]|distance|a distanc(?:e|ia)|en (?:linea|ligne)|ead|web|internet|"
    r"zoom|async(?:hronous)?|asincron[oa]|no room (?:needed|required)"
)
_QUALIFIERS: Final = (
    r"fully|100|only|live|sync(?:hronous)?|sincron[oa]|based|via|learning|education|instruction|"
    r"course|class|section|campus|room|curso|clase|grupo|aula|sala|salon"
)
_UNDECIDED: Final = (
    r"t ?b ?[acd]|arr|arranged|arrangement|appointment|to be \w+|unscheduled|none|no (?:\w+ )?(?:time|meeting|exam)s?|"
    r"take home|independent study|self paced|(?:por|a|sin) (?:asignar|definir|confirmar|convenir|combinar|determinar)|"
    r"pendiente|(?:sin|sem) horario|vereinbarung|n v|da definire"
)
_IS_CANCELLED: Final = re.compile(rf"(?:(?:{_QUALIFIERS}) )?(?:{_CANCELLED})(?: (?:{_QUALIFIERS}))?")
_IS_ONLINE: Final = re.compile(rf"(?:(?:{_QUALIFIERS}) )*(?:{_ONLINE})(?: (?:{_QUALIFIERS}|{_ONLINE}))*")
_ACTIVITIES: Final = r"lecture|lec|discussion|lab|laboratory|seminar|tutorial|recitation|workshop|teoria|taller"
_IS_ONLINE_ACTIVITY: Final = re.compile(rf"on ?line(?: (?:{_ACTIVITIES}))+|(?:(?:{_ACTIVITIES}) )+on ?line")
_IS_EQUIPMENT: Final = re.compile(r"internet|web|zoom|(?!no ).*\b(?:room|aula|sala|salon)\b.*")
"""In a note, `Internet` or `Zoom room` may describe the room that the section needs."""

_HAS_NO_TIME: Final = re.compile(rf"\b(?:{_UNDECIDED}|{_ONLINE}|{_CANCELLED})\b")
_IS_UNDECIDED: Final = re.compile(_UNDECIDED)

_STATUS_WORDS: Final = word_set("status state estado estatus situacion situacao statut stato estat")
_MODE_WORDS: Final = word_set("modality mode method delivery format modalidad modalidade modalite modalita modalitat")
_TYPE_WORDS: Final = word_set("type kind component schedule tipo typ")
DESCRIPTIVE_WORDS: Final = _STATUS_WORDS | _MODE_WORDS | _TYPE_WORDS
_TITLE_QUALIFIERS: Final = word_set(
    "course class section meeting event instruction instructional teaching of de del la da do curso grupo seccion "
    "turma description desc"
)
_YES: Final = word_set("yes y x true 1 si sim ja oui")


def means_no_time(cell: str) -> bool:
    """Return whether a cell without a time says that there is none, as `TBA`, `by arrangement` and `Online` do."""
    words = _normalized_words(cell)
    return not words or means_no(cell) or _HAS_NO_TIME.search(words) is not None


def means_no_room(cell: str) -> bool:
    """Return whether a cell has a text such as `Online` or `Cancelled` instead of a room."""
    words = _normalized_words(_without_remark(cell))
    return bool(_IS_ONLINE.fullmatch(words) or _IS_CANCELLED.fullmatch(words))


def is_undecided(cell: str) -> bool:
    """Return whether a cell is empty, or only says that its value is not known yet, as `TBA` does."""
    return is_placeholder(cell) or _IS_UNDECIDED.fullmatch(_normalized_words(cell)) is not None


def rows_that_need_rooms(table: DetectedTable, rooms: RoomFinder, notes: Diagnostics) -> Sequence[Row]:
    """Return a table's rows without the cancelled and online ones, for which notes are added."""
    clues = _RoomlessClues(table, rooms)
    if not clues.indexes:
        return table.rows
    reason_of = cache_by_cells(clues.indexes, clues.reason_no_room_is_needed)
    rows = []
    for row in table.rows:
        if reason := reason_of(row):
            notes.add(reason.code, *reason.values, rows=[row])
        else:
            rows.append(row)
    return rows


def suggest_status_columns(table: DetectedTable) -> DetectedTable:
    """Give a role to the unused columns whose titles suggest that they mark cancelled or online rows."""
    extras = dict(table.extra_fields)
    for index, (title, field, _) in enumerate(table.all_columns):
        if field != IGNORED or table.fixed_roles.get(index) not in (None, UNUSED_OR_STATUS):
            continue
        words = _title_words(table, index)
        places = table.distinct_cells(index) if is_room_title(title) or is_building_title(title) else ()
        has_roomless_place = any(map(means_no_room, places))
        has_status_title = words and (words <= _STATUS_WORDS | _MODE_WORDS or words <= _TYPE_WORDS)
        if has_roomless_place or has_status_title:
            extras[index] = STATUS
        elif _IS_CANCELLED.fullmatch(_normalized_words(title)) or words == {"online"}:
            extras[index] = SKIP_FLAG
    return replace(table, extra_fields=extras)


def _title_words(table: DetectedTable, index: int) -> set[str]:
    return set(words_in(table.columns[index].title)) - _TITLE_QUALIFIERS


class _RoomlessClues:
    """The columns (`indexes`) in which a table may say that a row needs no room."""

    def __init__(self, table: DetectedTable, rooms: RoomFinder) -> None:
        self._table = table
        self._room_finder = rooms
        self._room_columns = table.extra_column_indexes(ROOM)
        self._descriptive_columns = table.extra_column_indexes(ROOM, BUILDING, NOTE, STATUS)
        self._flag_columns = table.extra_column_indexes(SKIP_FLAG)
        types = [index for index in table.extra_column_indexes(STATUS) if _title_words(table, index) & _TYPE_WORDS]
        self._equipment_columns = [*table.extra_column_indexes(NOTE), *types]
        self.indexes = [*self._descriptive_columns, *self._flag_columns]

    def reason_no_room_is_needed(self, row: Row) -> Diagnostic | None:
        """Return why a row needs no room, or None if it needs one."""
        texts = {index: _normalized_words(_without_remark(cell_at(row, index))) for index in self._descriptive_columns}
        for index in self._flag_columns:
            if _normalized_words(cell_at(row, index)) in _YES:
                texts[index] = "online" if _title_words(self._table, index) == {"online"} else "cancelled"
        for index, text in texts.items():
            if _IS_CANCELLED.fullmatch(text):
                return Diagnostic("cancelled", (self._table.title(index),))
        # An online class may still be taught from a room, and a real room may be called `Aula Virtual`.
        if any(self._names_real_room(row, index) for index in self._room_columns):
            return None
        for index, text in texts.items():
            if index in self._equipment_columns and _IS_EQUIPMENT.fullmatch(text):
                continue
            if _IS_ONLINE.fullmatch(text) or _IS_ONLINE_ACTIVITY.fullmatch(text):
                return Diagnostic("online", (self._table.title(index), truncate_for_message(cell_at(row, index))))
        return None

    def _names_real_room(self, row: Row, index: int) -> bool:
        cell = cell_at(row, index)
        if self._room_finder.rooms_in(cell):
            return True
        words = _normalized_words(_without_remark(cell))
        if means_no(cell) or _IS_ONLINE.fullmatch(words) or _IS_UNDECIDED.fullmatch(words):
            return False
        # A location such as `Main Campus` holds many rooms.
        return any(map(str.isdigit, cell)) or not is_place_title(self._table.columns[index].title)


def _without_remark(cell: str) -> str:
    """Return `Remote` for `Remote - available all day`. A shorter remark may be the name of a room."""
    text, _, remark = cell.partition(" - ")
    return text if len(remark.split()) > 2 else cell


@text_cache
def _normalized_words(cell: str) -> str:
    """Return a cell's words without case, accents and punctuation."""
    return " ".join(words_in(normalize_name(cell)))
