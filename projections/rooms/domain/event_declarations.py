"""The decorator with which an event class declares how it is stored, and the versions that follow from it."""

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple


class EventDeclaration(NamedTuple):
    older_lengths: tuple[int, ...]
    added_defaults: tuple[tuple[Any, ...], ...]
    """For each older version, the defaults of the fields that it lacks."""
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
    version_levels = tuple(levels) or (0,) * version_count
    assert len(version_levels) == version_count, "each version needs a format level"

    def declare(record_type: type[T]) -> type[T]:
        added_defaults = tuple(_defaults_after(record_type, length) for length in older_lengths)
        DECLARATIONS[record_type] = EventDeclaration(
            tuple(older_lengths), added_defaults, version_levels, is_attributed
        )
        return record_type

    return declare


def _defaults_after(record_type: Any, length: int) -> tuple[Any, ...]:
    return tuple(record_type._field_defaults[name] for name in record_type._fields[length:])


def lowest_version(record: tuple[Any, ...]) -> tuple[int, tuple[Any, ...]]:
    """Return the lowest version of an event that can represent it, and its fields in that version."""
    lengths, added_defaults, _, _ = DECLARATIONS[type(record)]
    for index, length in enumerate(lengths):
        if record[length:] == added_defaults[index]:
            return index + 1, record[:length]
    return len(lengths) + 1, record


def stored_fields(record: tuple[Any, ...]) -> tuple[Any, ...]:
    """Return an event's fields in its lowest version, so that a later version changes no snapshot or digest."""
    return lowest_version(record)[1]


def required_level(record_type: type, version: int = 1) -> int:
    """Return the lowest format level at which the primary may write this version of an event."""
    return DECLARATIONS[record_type].levels[version - 1]
