"""The name under which pages show a term."""

from ops.text.translations import Translations
from projections.rooms.domain.years import first_day_in_name, last_day_of_year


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
