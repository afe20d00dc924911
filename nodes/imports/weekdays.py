"""Parse free-text days of the week: `LMi`, `Mon,Wed`, `M-F`, `Segunda e quarta`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from es.name_validation import plain
from nodes.imports.files.diagnostics import Diagnostic

MONDAY, FRIDAY, SUNDAY = 0, 4, 6

NAMES: Final = (
    "monday mon mo lunes lun lu segunda seg montag lundi lunedi",
    "tuesday tues tue tu martes mar ma terca ter dienstag di mardi martedi",
    "wednesday weds wed we miercoles mie mi quarta qua mittwoch mercredi mer mercoledi",
    "thursday thurs thur thu th jueves jue ju quinta qui donnerstag do jeudi jeu giovedi gio",
    "friday fri fr viernes vie vi sexta sex freitag vendredi ven venerdi",
    "saturday sat sa sabado sab samstag samedi sabato",
    "sunday sun su domingo dom sonntag so dimanche dim domenica",
)
_DAYS: Final = {name: day for day, names in enumerate(NAMES) for name in names.split()}

_ENGLISH: Final = {
    "mo": 0, "tu": 1, "we": 2, "th": 3, "fr": 4, "sa": 5, "su": 6,
    "m": 0, "t": 1, "w": 2, "r": 3, "f": 4, "s": 5, "u": 6,
}  # fmt: skip
_SPANISH: Final = {
    "lu": 0, "ma": 1, "mi": 2, "ju": 3, "vi": 4, "sa": 5, "do": 6, "l": 0, "x": 2, "j": 3, "v": 4, "s": 5, "d": 6,
}  # fmt: skip
"""The day abbreviations used in compounds such as `TTh` or `LMiV`. Longer ones come first so that they match first."""

_ENGLISH_WORD: Final = re.compile(f"(?=.*[twrf])(?:{'|'.join(_ENGLISH)})+")
_SPANISH_WORD: Final = re.compile(f"(?=.*[ljvx])(?:{'|'.join(_SPANISH)}|m)+")
_SPANISH_NAMES: Final = frozenset(["lunes", "lun", "jueves", "jue", "viernes", "vie"])
_SECOND_T: Final = re.compile(r"(?<![a-ln-z])(t\W*w\W*)t(?![uh])")
_THREE_JOINED: Final = re.compile("[a-z]{2,}-[a-z]{2,}-[a-z]{2,}")
_WEEKS: Final = ("lmxjvsd", "lmmjvsd", "mtwtfss", "mtwrfsu", "mdmdfss", "stqqssd")
_WORDS: Final = re.compile("[a-z]+|-")
_AND: Final = frozenset(["y", "e", "and", "und", "et", "de", "das", "los", "feira", "von", "from"])
_UNTIL: Final = frozenset(["-", "a", "to", "bis", "ate", "until", "through"])


class AmbiguousText(ValueError):
    """A day, time, week or date is invalid or ambiguous. `remark` is the diagnostic to show."""

    def __init__(self, code: str, *about: str) -> None:
        self.remark = Diagnostic(code, about)
        super().__init__(str(self.remark))


class WeekdayParser:
    """Parse the weekdays in one column, using all of its cells to resolve ambiguities."""

    def __init__(self, cells: Iterable[str]) -> None:
        """Infer the column's language and use of dashes from `cells`, which must be lowercase and without accents."""
        words = set[str]()
        self._dash_is_separator = False
        for cell in cells:
            words.update(_WORDS.findall(cell))
            self._dash_is_separator = self._dash_is_separator or _THREE_JOINED.search(cell) is not None
        is_spanish = any(map(_SPANISH_WORD.fullmatch, words))
        self._is_english = not is_spanish and any(map(_ENGLISH_WORD.fullmatch, words))
        self._is_do_sunday = is_spanish or not words.isdisjoint(_SPANISH_NAMES)

    def read(self, text: str) -> Sequence[int]:
        """Return the days named in `text`, with 0 for Monday. Raise `AmbiguousText` if they are invalid or ambiguous.
        """
        days: list[int] = []
        until = ""
        for word in _WORDS.findall(_SECOND_T.sub(r"\1th", text)):
            if word in _AND or (word == "-" and self._dash_is_separator):
                until = ""
            elif word in _UNTIL:
                until = word
            else:
                named = self._parse_word(word)
                if until and days:
                    if named[0] <= days[-1] or (until == "-" and (days[-1] > MONDAY or named[0] < FRIDAY)):
                        raise AmbiguousText("unclear_dash", text.strip(" ,;"))
                    days += range(days[-1] + 1, named[0])
                days += named
                until = ""
        if len(set(days)) < len(days):
            raise AmbiguousText("day_twice", text.strip(" ,;"))
        return days

    def _parse_word(self, word: str) -> Sequence[int]:
        if word == "do" and self._is_do_sunday:
            return [SUNDAY]
        if word in _DAYS:
            return [_DAYS[word]]
        letters = _ENGLISH if self._is_english else _SPANISH
        found = re.findall("|".join(letters), word)
        if "".join(found) == word:
            return [letters[abbreviation] for abbreviation in found]
        if _SPANISH_WORD.fullmatch(word) or word == "m":
            raise AmbiguousText("unclear_m")
        raise AmbiguousText("no_day", word)


def are_week(letters: str) -> bool:
    """Return whether single-letter column titles are the initials of the weekdays, starting with Monday."""
    return len(letters) > FRIDAY and any(week.startswith(plain(letters)) for week in _WEEKS)


def are_days(cells: Sequence[str]) -> bool:
    """Return whether every cell contains weekdays and no times."""
    texts = list(map(plain, cells))
    reader = WeekdayParser(texts)
    try:
        return all(reader.read(text) and not re.search(r"\d", text) for text in texts)
    except AmbiguousText:
        return False
