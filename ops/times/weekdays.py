"""Parse weekdays, such as `Mon,Wed`, `LMi`, `M-F` or `wt.`, in the language that fits their whole column."""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from es.name_validation import fold_for_search
from ops.diagnostic import Diagnostic
from ops.times.calendar_names import BUILT_IN, Language, load_all_languages, split_words
from ops.words import word_set, words_in
from projections.rooms.domain.meeting_times import DAYS

MONDAY, FRIDAY, SUNDAY = 0, 4, 6

_UNCLEAR_M: Final = -1
_LETTER_CODES: Final[Mapping[str, Mapping[str, int]]] = {
    "en": {
        "mo": 0,
        "tu": 1,
        "we": 2,
        "th": 3,
        "fr": 4,
        "sa": 5,
        "su": 6,
        "m": 0,
        "t": 1,
        "w": 2,
        "r": 3,
        "f": 4,
        "s": 5,
        "u": 6,
    },
    "es": {
        "lu": 0,
        "ma": 1,
        "mi": 2,
        "ju": 3,
        "vi": 4,
        "sa": 5,
        "sá": 5,
        "do": 6,
        "l": 0,
        "m": _UNCLEAR_M,
        "x": 2,
        "j": 3,
        "v": 4,
        "s": 5,
        "d": 6,
    },
    "ja": {letter: day for day, letter in enumerate("月火水木金土日")},
    "ko": {letter: day for day, letter in enumerate("월화수목금토일")},
}
"""The abbreviations used in codes such as `TTh` or `LMiV`. Longer ones come first so that they match first."""

_TITLE_WORDS: Final = {
    "en": word_set("day days weekday hours time times schedule when start end"),
    "de": word_set("tag tage wochentag zeit zeiten uhrzeit beginn von bis"),
    "es": word_set("dia dias horario horarios hora horas cuando desde hasta asignatura grupo"),
    "fr": word_set("jour jours heure heures horaire horaires"),
    "it": word_set("giorno giorni orario orari"),
}
"""Column titles that reveal a file's language."""

_SECOND_T: Final = re.compile(r"(?<![a-ln-z])(t\W*w\W*)t(?![uh])")
_THREE_JOINED: Final = re.compile(r"[^\W\d]{2}-[^\W\d]{2,}-[^\W\d]{2}")
_AND: Final = word_set("y e and und et i en och ja dan и de das los feira von from")
_UNTIL: Final = word_set("- a to bis ate until through")
_CONJUNCTIONS: Final = _AND | _UNTIL
_SHORT_WORD: Final = 4
"""A word of up to this many letters may be a day in an unrelated language by coincidence."""

_DAYS_MIN: Final = 3
"""The number of different days needed to recognize a language from initials or column titles."""

_STRAY_SHARE: Final = 0.1
"""The share of unknown words, such as typos or `TBA`, that a column of letter codes may contain."""


class TimeParseError(ValueError):
    """A day, time, week or date is invalid or ambiguous. `diagnostic` is the diagnostic to show."""

    def __init__(self, code: str, *values: str) -> None:
        self.diagnostic = Diagnostic(code, values)
        super().__init__(str(self.diagnostic))


def languages_of_titles(titles: Iterable[str]) -> Sequence[str]:
    """Return the codes of the languages in which column titles appear to be written."""
    words = {word for title in titles for word in words_in(title)}
    return [code for code, title_words in _TITLE_WORDS.items() if words & title_words]


class _LanguageMatch(NamedTuple):
    """The words that one language knows, each with its possible meanings.

    `codes` are the words that were split into letters, and `abbreviations` those that are only the beginning of a name.
    """

    language: str
    meanings: Mapping[str, set[tuple[int, ...]]]
    codes: Collection[str]
    abbreviations: Collection[str]


class WeekdayParser:
    """Parse the weekdays in one column, using all of its cells to choose the language.

    `has_built_in_days` is true if the column has days, and a built-in language was enough to read them.
    """

    def __init__(
        self,
        cells: Iterable[Sequence[str]],
        preferred: Sequence[str] = (),
        doubtful: Collection[str] = (),
        *,
        built_in_only: bool = False,
    ) -> None:
        """Choose the language of a column.

        cells: For each cell, the folded texts that precede its times.
        preferred: The languages that win, in this order, if several know all words.
        doubtful: Words that look more like abbreviations than like letter codes, such as `Tr` as opposed to `TR`.
        built_in_only: Do not try the other languages, which are slow to load.
        """
        self._cells = list(cells)
        self._preferred_languages = preferred
        self._doubtful_codes = doubtful
        self._dash_is_separator = any(_THREE_JOINED.search(text) for texts in self._cells for text in texts)
        self._two_word_names: Collection[str] = ()
        self._days_by_word: dict[str, set[tuple[int, ...]]] = {}
        self._refused_codes: dict[str, Sequence[str]] = {}
        self._word_counts = self._count_words()
        language_match = self._preferred_match(
            [self._match_language(language, self._word_counts) for language in BUILT_IN.values()]
        )
        self.has_built_in_days = False
        if (
            language_match is not None
            and len(language_match.meanings) == len(self._word_counts)
            and (built_in_only or not language_match.abbreviations)
        ):
            self._days_by_word.update(language_match.meanings)
            self.has_built_in_days = True
        elif self._word_counts and not built_in_only:
            self._two_word_names = {phrase for language in load_all_languages() for phrase in language.days.phrases}
            self._word_counts = self._count_words()
            self._choose_languages()

    def read(self, text: str, *, dash_is_range: bool = False) -> Sequence[int]:
        """Return the days in a folded text, with 0 for Monday, or raise `TimeParseError`."""
        days: list[int] = []
        until = ""
        for word in self._split_words(text):
            if word == "-" and self._dash_is_separator:
                until = ""
            elif (
                fold_for_search(word) in _CONJUNCTIONS
                and word not in self._word_counts
                and word not in self._days_by_word
            ):
                until = word if fold_for_search(word) in _UNTIL else ""
            else:
                named_days = self._days_of_word(word)
                if until and days and dash_is_range:
                    distance = (named_days[0] - days[-1]) % len(DAYS)  # a range may cross Sunday, as in Su-Th
                    days += [(days[-1] + step) % len(DAYS) for step in range(1, distance)]
                elif until and days:
                    # `Mo-Fr` is a range, but `Tu-Th` often means two days.
                    may_be_two_days = until == "-" and (days[-1] > MONDAY or named_days[0] < FRIDAY)
                    if named_days[0] <= days[-1] or may_be_two_days:
                        raise TimeParseError("unclear_dash", text.strip(" ,;"))
                    days += range(days[-1] + 1, named_days[0])
                days += named_days
                until = ""
        if len(set(days)) < len(days):
            raise TimeParseError("day_twice", text.strip(" ,;"))
        return days

    def has_unclear_su(self, text: str) -> bool:
        """Return whether a folded text has `SU`, which is read as Sunday, although the column has `S` and `U`."""
        return self._has_weekend_initials and any("su" in self._english_codes(word) for word in self._split_words(text))

    @cached_property
    def _has_weekend_initials(self) -> bool:
        codes = {code for word in self._word_counts for code in self._english_codes(word)}
        # `S` alone also occurs beside `Th` and `Su`, but `R` for Thursday belongs to the system that has `U`.
        return "u" in codes or {"r", "s"} <= codes

    def _english_codes(self, word: str) -> Sequence[str]:
        is_code = _parse_letter_code(word, "en") in self._days_by_word.get(word, ())
        return re.findall("|".join(_LETTER_CODES["en"]), word) if is_code else ()

    def _days_of_word(self, word: str) -> Sequence[int]:
        meanings = sorted(self._days_by_word.get(word, ()))
        if not meanings:
            if word in self._refused_codes:
                raise TimeParseError("mixed_codes", word, self._refused_codes[word][0])
            raise TimeParseError("no_day", word)
        if any(_UNCLEAR_M in days for days in meanings):
            raise TimeParseError("unclear_m", word)
        if len(meanings) > 1:
            raise TimeParseError("unclear_day", word, " / ".join(map(_format_days, meanings)))
        return meanings[0]

    def _split_words(self, text: str) -> Sequence[str]:
        """Split a text into words, keeping names of two words such as `thứ hai` together."""
        words: list[str] = []
        for word in split_words(_SECOND_T.sub(r"\1th", text)):
            if words and self._two_word_names and fold_for_search(f"{words[-1]} {word}") in self._two_word_names:
                words[-1] += f" {word}"
            else:
                words.append(word)
        return words

    def _count_words(self) -> Counter[str]:
        """Count the words that should be days."""
        counts = Counter[str]()
        for texts in self._cells:
            for index, text in enumerate(texts):
                words = self._split_words(text)
                counts.update(word for word in words if fold_for_search(word) not in _CONJUNCTIONS)
                # Where they cannot join anything, these are the Nordic Thursday and the Estonian Monday.
                if words and words[-1] == "to":
                    counts["to"] += 1
                if words and index == 0 and words[0] in ("to", "e"):
                    counts[words[0]] += 1
        return counts

    def _choose_languages(self) -> None:
        """Give each word its meanings in the languages that know the most words, then repeat for the remaining ones.

        A short word is accepted only in a language that knows most of the column, or in a built-in language unless the
        column is mostly in another one. This keeps a typo from becoming a day of an unrelated language.
        """
        remaining = set(self._word_counts)
        may_mix = True
        while remaining:
            language_matches = [self._match_language(language, remaining) for language in load_all_languages()]
            best = _best_matches(language_matches)
            if not best:
                return
            preferred_reading = self._preferred_match(best) or _only_exact_match(best)
            best = best if preferred_reading is None else [preferred_reading]
            is_majority = 2 * len(best[0].meanings) > len(self._word_counts)
            remaining -= self._record_likely_meanings(best, is_majority=is_majority, may_mix=may_mix)
            codes = {language_match.language for language_match in best}
            may_mix = may_mix and not (is_majority and codes.isdisjoint(BUILT_IN))
            if is_majority:
                self._treat_conjunctions_as_days(
                    [language for language in load_all_languages() if language.code in codes]
                )

    def _record_likely_meanings(
        self, language_matches: Sequence[_LanguageMatch], *, is_majority: bool, may_mix: bool
    ) -> set[str]:
        """Record the meanings that are unlikely to be coincidences, and return all words that the readings know."""
        knows_column = len(language_matches[0].meanings) == len(self._word_counts) >= _DAYS_MIN
        words = {word for language_match in language_matches for word in language_match.meanings}
        for word in words:
            matching_readings = [reading for reading in language_matches if word in reading.meanings]
            is_common = may_mix and any(reading.language in BUILT_IN for reading in matching_readings)
            is_initial = len(word) == 1 and word.isascii()
            if is_common or len(word) > _SHORT_WORD or (knows_column if is_initial else is_majority):
                self._days_by_word[word] = {days for reading in matching_readings for days in reading.meanings[word]}
        return words

    def _treat_conjunctions_as_days(self, languages: Sequence[Language]) -> None:
        """Read `to` and `e` as days wherever they appear, if they are days in the column's language."""
        for word in ("to", "e"):
            if all(language.days.find(word) for language in languages):
                self._days_by_word[word] = {(day,) for language in languages for day in language.days.find(word)}

    def _match_language(self, language: Language, words: Collection[str]) -> _LanguageMatch:
        meanings: dict[str, set[tuple[int, ...]]] = {}
        for word in words:
            if named_days := language.days.find(word):
                meanings[word] = {(day,) for day in named_days}
        # A word with two meanings, such as Turkish `pa`, is not the day that the column spells differently elsewhere.
        unambiguous_days = {days for candidates in meanings.values() if len(candidates) == 1 for days in candidates}
        meanings = {word: candidates - unambiguous_days or candidates for word, candidates in meanings.items()}
        codes = self._parse_letter_codes(language, [word for word in words if word not in meanings])
        meanings.update({word: {days} for word, days in codes.items()})
        completed = [word for word in words if meanings and word not in meanings and language.days.find_by_prefix(word)]
        for word in completed:
            meanings[word] = {(day,) for day in language.days.find_by_prefix(word)}
        return _LanguageMatch(language.code, meanings, codes, completed)

    def _parse_letter_codes(self, language: Language, words: Sequence[str]) -> Mapping[str, tuple[int, ...]]:
        """Return the days of each word that is a letter code, unless the column does not appear to use codes."""
        codes = {}
        for word in words:
            if days := _parse_letter_code(word, language.code):
                codes[word] = days
        if len(codes) < len(self._word_counts) and not any(map(_is_ascending, codes.values())):
            return {}  # among day names, `sal` is a typo rather than Saturday and Monday
        if codes and (strays := self._find_non_code_words(language)):
            for word in codes:  # the error names a word of the language that fits best
                self._refused_codes[word] = min(self._refused_codes.get(word, strays), strays, key=len)
            return {}
        return codes

    def _find_non_code_words(self, language: Language) -> Sequence[str]:
        """Return the words, if any, which show that the column does not consist of the language's letter codes."""
        strays = []
        for word in self._word_counts:
            fits_language = _parse_letter_code(word, language.code) or language.days.find_by_prefix(word)
            if not fits_language and not any(other.days.find(word) for other in BUILT_IN.values()):
                strays.append(word)
        is_rare = sum(self._word_counts[word] for word in strays) <= _STRAY_SHARE * self._word_counts.total()
        return () if is_rare else strays

    def _preferred_match(self, language_matches: Sequence[_LanguageMatch]) -> _LanguageMatch | None:
        """Return the reading of the first preferred language that knows the most words and has no doubtful codes."""
        by_language = {language_match.language: language_match for language_match in _best_matches(language_matches)}
        if "m" in self._word_counts and {"en", "es"} <= by_language.keys():
            return by_language["es"]  # asks which day is meant
        for language in self._preferred_languages:
            reading = by_language.get(language)
            if reading is not None and not any(self._is_doubtful(word, reading) for word in reading.codes):
                return reading
        return None

    def _is_doubtful(self, code: str, language_match: _LanguageMatch) -> bool:
        return code in self._doubtful_codes or not all(map(_is_ascending, language_match.meanings[code]))


def _is_ascending(days: Sequence[int]) -> bool:
    """Return whether days are in order. An unclear `M` fits anywhere."""
    unambiguous_days = [day for day in days if day != _UNCLEAR_M]
    return unambiguous_days == sorted(unambiguous_days)


def _best_matches(language_matches: Sequence[_LanguageMatch]) -> Sequence[_LanguageMatch]:
    """Return the readings that know the most words, preferring complete names to beginnings of names."""

    def score(reading: _LanguageMatch) -> tuple[int, int]:
        return len(reading.meanings), -len(reading.abbreviations)

    best = max(map(score, language_matches))
    return [
        language_match
        for language_match in language_matches
        if language_match.meanings and score(language_match) == best
    ]


def _only_exact_match(language_matches: Sequence[_LanguageMatch]) -> _LanguageMatch | None:
    """Return a built-in language's reading of several words if all that disagree with it assume missing accents.

    For example, `Ma` and `Mi` are Spanish rather than the Icelandic `má` and `mi`.
    """
    names = {language.code: language.days for language in load_all_languages()}
    exact = [
        language_match
        for language_match in language_matches
        if language_match.codes or all(map(names[language_match.language].has_exact_name, language_match.meanings))
    ]
    common = next(
        (
            reading
            for reading in exact
            if reading.language in BUILT_IN and len(reading.meanings) > 1 and not reading.codes
        ),
        None,
    )
    return common if common and all(reading.meanings == common.meanings for reading in exact) else None


def _parse_letter_code(word: str, language: str) -> tuple[int, ...]:
    """Return the days of a letter code such as `mwf`, or () if the word is not a code in this language."""
    letters = _LETTER_CODES.get(language)
    if letters is None:
        return ()
    abbreviations = re.findall("|".join(letters), word)
    # `TT` and `LMM` are attempts to write codes, and get a more helpful error than an unknown word.
    distinct = [letter for letter in abbreviations if letter not in ("t", "m")]
    is_code = "".join(abbreviations) == word and len(set(distinct)) == len(distinct)
    return tuple(letters[letter] for letter in abbreviations) if is_code else ()


def weekdays_of_titles(titles: Sequence[str]) -> Mapping[str, int]:
    """Return the weekday of each folded column title that names one, in the language that knows the most titles.

    Return nothing if no language knows three of them, or if the languages that know the most disagree.
    """
    language_matches = [_weekdays_in_language(titles, language) for language in load_all_languages()]
    best = max(language_matches, key=len)
    is_clear = all(other == best for other in language_matches if len(other) == len(best))
    return best if is_clear and len(best) >= _DAYS_MIN else {}


def _weekdays_in_language(titles: Sequence[str], language: Language) -> dict[str, int]:
    """Return the weekday of each title that names exactly one."""
    weekdays = {}
    for title in titles:
        days = language.days.find(" ".join(split_words(title)))
        if len(days) == 1:
            weekdays[title] = min(days)
    return weekdays


def _format_days(days: Sequence[int]) -> str:
    return "+".join(DAYS[day] for day in days)
