"""Describe a list's values and problems in a few lines, for terminals and pages."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.answers.meanings import NOTHING
from ops.lists.answers.summary import ColumnSummary, ColumnValues, CountedValue
from ops.lists.files.diagnostics import Diagnostics
from ops.text.translations import Translations

_VALUE_CHARS_MAX: Final = 40
_SAMPLE_CHARS_MAX: Final = 20
_GROUPS_MAX: Final = 12


def samples_in_words(column: ColumnSummary) -> str:
    return " | ".join(_shorten(sample, _SAMPLE_CHARS_MAX) for sample in column.samples)


def _shorten(text: str, chars_max: int) -> str:
    return text if len(text) <= chars_max else text[: chars_max - 1].rstrip() + "\N{HORIZONTAL ELLIPSIS}"


def values_in_words(column: ColumnValues, values: Sequence[CountedValue], translate: Translations) -> str:
    """List some values of a column with their counts and meanings: `Lecture 54, Lab 8 (needs a lab)`."""
    parts = []
    for value in values:
        text = _shorten(value.text or translate("values.empty"), _VALUE_CHARS_MAX)
        if text[-1].isdigit() or "," in text:  # it would run into its count, or look like two values
            text = f'"{text}"'
        text += f" {value.cell_count}"
        parts.append(text if value.meaning == NOTHING else f"{text} ({meaning_in_words(value.meaning, translate)})")
    if column.distinct_count > len(values):
        parts.append(
            ("\N{HORIZONTAL ELLIPSIS} " if parts else "") + translate("values.more", count=column.distinct_count)
        )
    return ", ".join(parts)


def meaning_in_words(meaning: str, translate: Translations) -> str:
    kind, colon, argument = meaning.partition(":")
    words = translate.table("values.kinds").get(kind or "undecided")
    if words is None:  # the servers store any text that a client sends
        return meaning
    return f"{words}: {argument or translate('values.empty')}" if colon else words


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
