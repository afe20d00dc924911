"""Internal: describe a list's values and problems in a few lines, for terminals and pages."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

from nodes.imports.files.diagnostics import Diagnostic, Diagnostics
from nodes.imports.values.meanings import NOTHING
from nodes.imports.values.summary import ColumnValues, CountedValue
from ops.terminal.wrapping import truncate_to_width
from ops.text.translations import Translations

_VALUE_WIDTH_MAX: Final = 40
_GROUPS_MAX: Final = 12


def values_in_words(column: ColumnValues, values: Sequence[CountedValue], translate: Translations) -> str:
    """List some values of a column with their counts and meanings: `Lecture 54, Lab 8 (needs a lab)`."""
    parts = []
    for value in values:
        text = truncate_to_width(value.text, _VALUE_WIDTH_MAX) or translate("values.empty")
        if text[-1].isdigit() or "," in text:  # it would run into its count, or look like two values
            text = f'"{text}"'
        text += f" {value.cell_count}"
        kind, colon, argument = value.meaning.partition(":")
        meaning = translate(f"values.kinds.{kind or 'undecided'}")
        if colon:
            meaning += f": {argument or translate('values.empty')}"
        parts.append(text if kind == NOTHING else f"{text} ({meaning})")
    if column.distinct_count > len(values):
        parts.append(translate("values.more", count=column.distinct_count))
    return ", ".join(parts)


def grouped_diagnostics_in_words(
    diagnostics: Iterable[Diagnostic], describe: Callable[[Diagnostic], str], translate: Translations
) -> Iterator[str]:
    """Yield a sentence for each cause and value. If there are many, each cause gets only its most frequent values."""
    groups = Diagnostics(diagnostics).all()
    if len(groups) <= _GROUPS_MAX:
        yield from map(describe, groups)
        return
    groups_by_cause = defaultdict[str, list[Diagnostic]](list)
    for group in sorted(groups, key=lambda group: -len(group.lines)):
        groups_by_cause[group.code].append(group)
    shown_count = max(1, _GROUPS_MAX // 2 // len(groups_by_cause))
    for groups in groups_by_cause.values():
        sentences = list(map(describe, groups[:shown_count]))
        if others := groups[shown_count:]:
            row_count = sum(len(group.lines) for group in others)
            sentences[-1] += f"; {translate('values.similar', values=len(others), rows=row_count)}"
        yield from sentences
