"""Names of weekdays and months in many languages, from the Unicode CLDR data that Babel ships.

The most common languages have built-in day names, so that most files and typed times do not load Babel at all.
"""

import pickle
import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from itertools import groupby
from typing import Any, Final, NamedTuple
from unicodedata import category, normalize

lazy from babel.localedata import resolve_locale_filename

from es.name_validation import fold_for_search
from es.text_cache import text_cache

BUILT_IN_DAYS: Final = {
    "en": "monday mon mo,tuesday tues tue tu,wednesday weds wed we,thursday thurs thur thu th,friday fri fr,"
    "saturday sat sa,sunday sun su",
    "de": "montag mo,dienstag di,mittwoch mi,donnerstag do,freitag fr,samstag sa,sonntag so",
    "es": "lunes lun lu,martes mar ma,miércoles mié mi,jueves jue ju,viernes vie vi,sábado sáb sa,domingo dom do",
    "pt": "segunda seg,terça ter,quarta qua,quinta qui,sexta sex,sábado sáb,domingo dom",
    "fr": "lundi lun,mardi mar,mercredi mer,jeudi jeu,vendredi ven,samedi,dimanche dim",
    "it": "lunedì lun,martedì mar,mercoledì mer,giovedì gio,venerdì ven,sabato sab,domenica dom",
}
"""Day names from Monday to Sunday. If typed text fits several of these languages, the first one wins."""

_EXTRA_DAYS: Final = {
    **BUILT_IN_DAYS,
    "pl": "pn,,,,,sb,nd ndz",
    "tr": "pa,,,,,cts,",  # CLDR has `Pa` for Pazar (Sunday), but timetables also use it for Pazartesi (Monday)
}
"""Common abbreviations that CLDR lacks."""

_LOCALES: Final = (
    "en de es pt fr it af ar az be bg bn bs ca cs cy da el et eu fa fi fil ga gl he hi hr hu hy id is ja ka kk ko lt "
    "lv mk mn ms ne nl no pl ro ru sk sl sq sr sr_Latn sv sw ta th tr uk ur uz vi zh zh_Hant"
)
"""The main languages of higher education. Each further one costs load time and makes more abbreviations ambiguous."""

_IGNORED: Final = str.maketrans(
    {"\N{LATIN SMALL LETTER DOTLESS I}": "i", "\N{ZERO WIDTH NON-JOINER}": " "}
    | dict.fromkeys("'\u2019\u02bc\N{WORD JOINER}\N{COMBINING DOT ABOVE}")
)
_PREFIX_MIN: Final = 2


def fold_case(text: str) -> str:
    """Normalize case and spacing. Accents are kept: Slovak `st` is Wednesday and `št` is Thursday."""
    return " ".join(normalize("NFKC", text).casefold().translate(_IGNORED).split())


@text_cache
def split_words(text: str) -> Sequence[str]:
    """Return the words and dashes in `text`. Unlike in a regular expression, words include Indic vowel signs."""
    runs = groupby(text, lambda char: "-" if char == "-" else category(char)[0] in "LM")
    return tuple("-" if kind == "-" else "".join(chars) for kind, chars in runs if kind)


class LocalizedNames:
    """The names of the days or months in one language. Days and months are numbered from 0."""

    def __init__(self, names: Iterable[tuple[str, int]]) -> None:
        self._numbers_by_name: dict[str, set[int]] = {}
        self._numbers_by_unaccented: dict[str, set[int]] = {}
        for name, number in names:
            key = " ".join(word for word in split_words(fold_case(name)) if word not in ("-", "feira"))
            if key and not re.search(r"\d", name):
                self._numbers_by_name.setdefault(key, set()).add(number)
                self._numbers_by_unaccented.setdefault(fold_for_search(key), set()).add(number)
        self.phrases = frozenset(name for name in self._numbers_by_unaccented if " " in name)

    def find(self, word: str) -> set[int]:
        """Return the numbers that a folded word may stand for, ignoring accents unless they tell two names apart."""
        return self._numbers_by_name.get(word) or self._numbers_by_unaccented.get(fold_for_search(word), set())

    def has_exact_name(self, word: str) -> bool:
        return word in self._numbers_by_name

    def find_by_prefix(self, word: str) -> set[int]:
        """Like `find`, but also accept the beginning of a name, such as `mierc`, if it fits only one day or month."""
        if (matches := self.find(word)) or len(word) < _PREFIX_MIN:
            return matches
        prefix = fold_for_search(word)
        matches = {
            number
            for name, numbers in self._numbers_by_unaccented.items()
            if name.startswith(prefix)
            for number in numbers
        }
        return matches if len(matches) == 1 else set()


class Language(NamedTuple):
    code: str
    days: LocalizedNames
    months: LocalizedNames


def _extra_day_names(code: str) -> list[tuple[str, int]]:
    return [(name, day) for day, names in enumerate(_EXTRA_DAYS.get(code, "").split(",")) for name in names.split()]


BUILT_IN: Final = {
    code: Language(code, LocalizedNames(_extra_day_names(code)), LocalizedNames(())) for code in BUILT_IN_DAYS
}


@cache
def load_all_languages() -> Sequence[Language]:
    """Load the day and month names of all supported languages."""
    languages = []
    for code in _LOCALES.split():
        # Babel's own loader would keep each complete locale in memory for the life of the process.
        with open(resolve_locale_filename(code), "rb") as file:
            data = pickle.load(file)
        days = [*_cldr_names(data["days"]), *_extra_day_names(code)]
        months = [(name, number - 1) for name, number in _cldr_names(data["months"])]
        languages.append(Language(code, LocalizedNames(days), LocalizedNames(months)))
    return languages


def _cldr_names(contexts: Mapping[str, Mapping[str, Any]]) -> set[tuple[str, int]]:
    """Return the full and abbreviated names. Initials are omitted because they repeat within a language."""
    return {
        (name, number)
        for widths in contexts.values()
        for width, names in widths.items()
        if width != "narrow" and isinstance(names, dict)
        for number, name in names.items()
    }
