"""Translate the notes and errors that were found in an imported file."""

from collections.abc import Iterable, Sequence
from typing import Final

from ops.diagnostic import Diagnostic
from ops.text.translations import Translations

SHOWN_LINES: Final = 5


def diagnostics_in_words(diagnostics: Iterable[Diagnostic], translate: Translations) -> Sequence[str]:
    """Return a translated message for each note or error found in an imported file."""
    return [diagnostic_in_words(diagnostic, translate) for diagnostic in diagnostics]


def diagnostic_in_words(diagnostic: Diagnostic, translate: Translations) -> str:
    field_names = translate.table("lists.holds")
    a, b, c = [*(field_names.get(value, value) for value in diagnostic.values), "", "", ""][:3]
    sentence = translate(f"lists.remarks.{diagnostic.code}", a=a, b=b, c=c)
    if diagnostic.lines:
        lines = ", ".join(map(str, diagnostic.lines[:SHOWN_LINES]))
        if len(diagnostic.lines) > SHOWN_LINES:
            lines = translate("lists.more_lines", lines=lines, count=len(diagnostic.lines) - SHOWN_LINES)
        sentence = translate("lists.lines", count=len(diagnostic.lines), lines=lines, sentence=sentence)
    return sentence if diagnostic.sheet is None else translate("lists.sheet", sheet=diagnostic.sheet, sentence=sentence)
