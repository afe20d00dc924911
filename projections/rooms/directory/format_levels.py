"""The log's format level, which limits what the primary may write.

The previous release halts at what it cannot read, so the primary keeps to the log's level until `aulario upgrade
finish` raises it. That release also halts at the event that raises it, and therefore never misreads a later event.
"""

from typing import Final

from es.machine import UnknownEvent

DIRECTORY_LEVEL: Final = 1
"""Allows the directory, attributions, `Reinstated` and `Corrected` version 4."""

MOMENTS_LEVEL: Final = 2
"""Allows moments, rules, requesters, releases and reinstatements for any periods, undo marks, digests, and requests
over capacity.
"""

POSITIONS_LEVEL: Final = 3
"""Allows readers to ask for the primary's position, and changes to name the position at which they were planned.

Also allows people's roles, instructors' accounts, personal feeds, `TermRulesSet` version 2 and the answers to imports.
"""

SETTINGS_LEVEL: Final = 4
"""Makes the primary refuse keys that the log revokes.

Also allows the time zone, import answers by column title, instructors of single meetings, visitors' tokens and erasure.
"""

TABLES_LEVEL: Final = 5
"""Allows a list's whole table of columns, the answers for room lists, and one program for each faculty's events."""

SIXTH_LEVEL: Final = 6
"""Allows the SHA-256 of an imported file, and origins that record whether rooms were kept.

Also allows spread requests, and more rooms than were granted for a booking with a headcount.
"""

SEVENTH_LEVEL: Final = 7
"""Allows import answers under a list's name, with its choice of week numbers, and `Corrected` version 5.

Also allows corrections that cancel meetings of a denied request, and requests that inherit those cancellations,
and breaks whose classes meet on another date.
"""

LOWEST_WRITTEN_LEVEL: Final = SIXTH_LEVEL
"""Decisions assume this level, so the primary raises a lower one before its first request."""

NEWEST_LEVEL: Final = SEVENTH_LEVEL


def require_known_level(level: int) -> None:
    """Raise UnknownEvent for the level of a newer release."""
    if level > NEWEST_LEVEL:
        raise UnknownEvent(f"format level {level} is unknown; this release supports levels up to {NEWEST_LEVEL}")
