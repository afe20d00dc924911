"""The name under which pages show a term."""

import re
from typing import Final

from ops.text.translations import Translations
from projections.rooms.domain.years import first_day_in_name, last_day_of_year

_YEAR_IN_SENTENCE: Final = re.compile(
    r"(?P<noun>(?:[Tt]he )?[Tt]erm(?: \(semester\))?|[Pp]eriodo) (?P<quote>'?)Year \d{4}-\d\d-\d\d(?P=quote)"
)


def term_label(name: str, translate: Translations, *, with_dates: bool = False) -> str:
    """Return a term's name, or "Between terms" for a year. `with_dates` distinguishes several years in one list."""
    first = first_day_in_name(name)
    if first is None:
        return name
    if not with_dates:
        return translate("between_terms.label")
    # A range of days would claim the terms within the year too.
    return translate("between_terms.label_with_dates", first=str(first.year), last=str(last_day_of_year(first).year))


def term_in_sentence(name: str, translate: Translations) -> str:
    """Return a text such as "term Fall", or a year's label with its dates."""
    if first_day_in_name(name) is None:
        return translate("room_names.term", term=name)
    return term_label(name, translate, with_dates=True)


def replace_year_names(text: str, translate: Translations) -> str:
    """Replace phrases such as "term Year 2026-12-07" in a text, because pages do not introduce that name."""

    def replace(match: re.Match[str]) -> str:
        phrase = translate("between_terms.in_sentence")
        return phrase[0].upper() + phrase[1:] if match["noun"][0].isupper() else phrase

    return _YEAR_IN_SENTENCE.sub(replace, text)
