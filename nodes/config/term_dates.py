"""The dates that a term gets when it is opened: a `[dates."TERM"]` table of `aulario.toml`."""

from typing import NamedTuple


class TermDatesConfig(NamedTuple):
    """The first and last day of a term, and the first day, last day and name of each break. Dates are YYYY-MM-DD."""

    first: str
    last: str
    pauses: tuple[tuple[str, str, str], ...] = ()
