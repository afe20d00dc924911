"""Describe the rows of a list whose dates lie outside the term."""

from ops.lists.courses.rows_outside_term import RowsOutsideTerm
from ops.text.dates import date_with_year_in_words
from ops.text.translations import Translations


def outside_dates_in_words(rows: RowsOutsideTerm, translate: Translations) -> str:
    """Name the dates, with their years in case one is mistyped. If the list has other rows too, ask for two files."""
    dates = date_with_year_in_words(rows.first, translate)
    if rows.last != rows.first:
        dates = translate("dates.range", first=dates, last=date_with_year_in_words(rows.last, translate))
    if rows.is_whole_list:
        return translate("imports.outside.all", dates=dates)
    return translate("imports.outside.some", count=len(rows.meetings), dates=dates)
