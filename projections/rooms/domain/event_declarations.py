"""The decorator with which an event class declares how it is stored."""

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple


class EventDeclaration(NamedTuple):
    older_lengths: tuple[int, ...]
    levels: tuple[int, ...]
    is_attributed: bool


DECLARATIONS: Final[dict[type, EventDeclaration]] = {}


def event_type[T](
    *, older_lengths: Sequence[int] = (), levels: Sequence[int] = (), is_attributed: bool = True
) -> Callable[[type[T]], type[T]]:
    """Declare an event.

    older_lengths  the number of fields in each version but the latest, starting with version 1. A new version appends
                   fields to the event or to its items.
    levels         the format level that each version needs. By default, any log may have any version.
    is_attributed  false for an event that only defines names for later events. It records no person and no moment.
    """
    version_count = len(older_lengths) + 1
    declaration = EventDeclaration(tuple(older_lengths), tuple(levels) or (0,) * version_count, is_attributed)
    assert len(declaration.levels) == version_count, "each version needs a format level"

    def declare(record_type: type[T]) -> type[T]:
        DECLARATIONS[record_type] = declaration
        return record_type

    return declare


def required_level(record_type: type, version: int = 1) -> int:
    """Return the lowest format level at which the primary may write this version of an event."""
    return DECLARATIONS[record_type].levels[version - 1]
