"""Size limits and quotas of the rooms application."""

from dataclasses import dataclass
from typing import Final

ROOMS_PER_REQUEST_MAX: Final = 1_000
"""Maximum number of rooms of one kind in a request."""

BUILDINGS_MAX: Final = 256
"""Maximum number of buildings in a catalog. A policy may scan all of them for one request."""

ROOMS_MAX: Final = 2_048
"""Maximum number of rooms in a catalog."""

LABELS_MAX: Final = 16
"""Maximum number of labels per room."""

DEPARTMENTS_MAX: Final = 16
"""Maximum number of departments per room."""

LABELS_ASKED_MAX: Final = 8
"""Maximum number of required labels in a request, and separately of preferred labels."""

MEETINGS_MAX: Final = 21
"""Maximum number of weekly meetings in a request: three per day."""

DATES_MAX: Final = 100
"""Maximum number of meetings that a request lists by date, including meetings that were moved to another time."""

SCHEDULE_MAX: Final = 128
"""Maximum number of different weekdays and times among a request's meetings, including those that it used to have."""

DETAILS_MAX: Final = 8
DETAILS_BYTES_MAX: Final = 1_024
"""Maximum number of a request's details, and their total size in UTF-8, including their names."""

ACCOUNTS_MAX: Final = 50
"""Maximum number of instructors' accounts of a booking."""

ASSIGNMENTS_MAX: Final = 1_000
ASSIGNMENTS_BYTES_MAX: Final = 24_576
"""Maximum number of periods of a booking's instructors, and their total stored size."""

ORIGIN_VALUES_MAX: Final = 32
ORIGIN_BYTES_MAX: Final = 4_096
"""The same limits for the imported values that a request records."""

SERIES_PARTS_MAX: Final = 9
SERIES_BYTES_MAX: Final = 32_768
"""The same limits for the stored form of a series, enough to cancel every meeting of the longest term."""

WEEKS_MAX: Final = 53
"""Maximum number of weeks in a term."""

EXAM_WEEKS_MAX: Final = 3
"""A request for at most this many weeks is taken for an exam or another event, not for a section's classes."""

TEST_WEEKS_MAX: Final = 6
"""An imported exam that gains dates remains one up to this many weeks, as a course's series of tests does."""

WEEK_TEXTS_MAX: Final = 10
"""Maximum number of week ranges in a request, enough for every second week of a 20-week term."""

HOLD_MS_MIN: Final = 1_000
HOLD_MS_MAX: Final = 300_000
"""The shortest and longest hold time that a request may ask for."""

CHANGES_MAX: Final = 500
"""Maximum number of changes in a correction."""

PLACEMENT_CHANGES_MAX: Final = 1_500
"""Maximum number of changes, and of amendments, in a `CorrectPlacements`. Undo needs one for each placement."""

OTHER_TERMS_MAX: Final = 100
"""Maximum number of other terms whose room lists change together with that of one term."""

CATALOGS_MAX: Final = 8_192
"""Maximum number of catalogs over the lifetime of a cluster."""


@dataclass(slots=True, frozen=True)
class Quotas:
    """Quotas that a server enforces across all faculties.

    Except for `faculties_max` and `programs_per_faculty_max`, each faculty and program may use only a share of a quota
    (`projections.rooms.state.quota_usage`); for example, a single program can open a third of `open_terms_max`. Replay
    ignores quotas, so a log written under larger ones remains readable.
    """

    open_terms_max: int = 3_072
    transactions_per_term_max: int = 1_000_000
    transactions_max: int = 4_000_000
    holds_max: int = 65_536
    terms_ever_max: int = 100_000
    """Includes closed terms, because their names are stored permanently."""

    faculties_max: int = 1_000
    programs_max: int = 110_000
    """Programs with a transaction in an open term. A faculty's programs count twice (its share), so 100,000 fit."""

    programs_per_faculty_max: int = 10_000
    """Programs of one faculty with a transaction in an open term."""

    programs_ever_max: int = 1_000_000
    """Includes the programs of closed terms, because an id keeps its name permanently."""

    def __post_init__(self) -> None:
        for name in self.__slots__:
            assert getattr(self, name) > 0, f"{name} must be positive"
