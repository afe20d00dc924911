"""Translate the notes and errors of a file import into the user's language."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from starlette.datastructures import FormData

from nodes.imports.columns import PASSED, Column
from nodes.imports.files.diagnostics import Diagnostic, InvalidImportFile
from nodes.rooms.wire.schema import Res
from ops.rooms.services.bulk_submit import BulkSubmission, rooms_now
from ops.text.room_ranges import TO, shortened
from ops.text.translations import Translations
from projections.rooms.commands import Result

SHOWN_LINES: Final = 5


def told(remarks: Iterable[Diagnostic], say: Translations) -> Sequence[str]:
    """Return a translated message for each note or error."""
    return [_translate(remark, say) for remark in remarks]


def refused(invalid: InvalidImportFile, say: Translations) -> str:
    """Return the translated reason why a file could not be imported."""
    return _translate(invalid.remark, say)


def held(columns: Iterable[Column], say: Translations) -> Sequence[tuple[str, str]]:
    """Return the title of each imported column and the translated name of the field that it holds."""
    known = say.table("lists.holds")
    return [
        (column.title or str(number), column.label or known.get(column.holds, say("lists.passed")))
        for number, column in enumerate(columns, 1)
        if column.holds != PASSED
    ]


def sheets_in(form: FormData) -> Sequence[str]:
    """Return the worksheet names entered in the form, one per line."""
    return [name.strip() for name in str(form.get("hojas", "")).splitlines() if name.strip()]


def why_halted(sending: BulkSubmission, say: Translations) -> Sequence[str]:
    """Return the translated reasons why an import paused before sending its remaining requests."""
    if sending.takes_whole_week:
        return [say("wishes.whole_week")]
    return [
        say("wishes.other", line=wish.line, program=wish.program, got=_rooms(got, say), shown=_rooms(shown, say))
        for wish, shown, got in sending.others
    ] or [say("wishes.silent")]


def _rooms(result: Result | Res, say: Translations) -> str:
    return shortened(rooms_now(result), TO) or say("wishes.nothing")


def _translate(remark: Diagnostic, say: Translations) -> str:
    known = say.table("lists.holds")
    a, b, c = [*(known.get(value, value) for value in remark.about), "", "", ""][:3]
    sentence = say(f"lists.remarks.{remark.code}", a=a, b=b, c=c)
    if remark.lines:
        lines = ", ".join(map(str, remark.lines[:SHOWN_LINES])) + ("…" if len(remark.lines) > SHOWN_LINES else "")
        sentence = say("lists.lines", count=len(remark.lines), lines=lines, sentence=sentence)
    return sentence if remark.sheet is None else say("lists.sheet", sheet=remark.sheet, sentence=sentence)
