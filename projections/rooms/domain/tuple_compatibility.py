"""Add fields to a released named tuple without breaking the programs that unpack it."""

from collections.abc import Callable, Iterable, Sequence
from functools import partial, wraps
from itertools import accumulate, chain
from typing import Any

_new_tuple = tuple.__new__


def added_fields[T: tuple[Any, ...]](*names: str, later: Sequence[Sequence[str]] = ()) -> Callable[[type[T]], type[T]]:
    """Mark the last fields of a named tuple as added after its release.

    `names` were added first, and each group in `later` by a further release. An instance leaves out the last groups
    while their fields have their defaults, and so keeps the length that it had in each release. Attribute access,
    `_replace` and `_asdict` work for every field; to unpack or index all fields, use `all_fields`.
    """

    def decorate(tuple_type: Any) -> Any:
        fields, create, make = tuple_type._fields, tuple_type.__new__, tuple_type._make
        added_fields = tuple(chain(names, *later))
        length = len(fields) - len(added_fields)
        assert fields[length:] == added_fields, f"{added_fields} are not the last fields of {tuple_type.__name__}"
        defaults = tuple_type._added_defaults = tuple(tuple_type._field_defaults[name] for name in added_fields)
        released_lengths = list(accumulate(map(len, (names, *later)), initial=length))[:-1]
        # For each length that an instance may have: the shorter ones, and the defaults that they leave out.
        omissible = {}
        for size in (*released_lengths, len(fields)):
            shorter_lengths = [end for end in released_lengths if end < size]
            omissible[size] = [(end, defaults[end - length : size - length]) for end in shorter_lengths]
        # For each number of values that ends with an added field: the defaults that complete that field's group.
        paddings = {}
        for count in range(length + 1, len(fields) + 1):
            group_end = min(size for size in omissible if size >= count)
            paddings[count] = defaults[count - length : group_end - length]

        positions = {name: position for position, name in enumerate(fields)}
        required_count = len(fields) - len(tuple_type._field_defaults)
        optional_defaults = tuple(tuple_type._field_defaults.values())

        def without_trailing_defaults(cls: Any, values: tuple[Any, ...]) -> Any:
            size = len(values)
            if values[-1] == defaults[size - length - 1]:  # otherwise no group can be left out
                for end, omitted in omissible[size]:
                    if values[end:] == omitted:
                        return _new_tuple(cls, values[:end])
            return _new_tuple(cls, values)

        @wraps(create)
        def _new(cls: Any, *values: Any, **keywords: Any) -> Any:
            count = len(values)
            if not keywords and count in paddings and values[-1] != defaults[count - length - 1]:
                return _new_tuple(cls, values + paddings[count])
            if keywords or not required_count <= count <= len(fields):
                return without_trailing_defaults(cls, create(cls, *values, **keywords))
            if count <= length:
                return _new_tuple(cls, values + optional_defaults[count - required_count : length - required_count])
            return without_trailing_defaults(cls, values if count in omissible else values + defaults[count - length :])

        def _make(cls: Any, values: Iterable[Any]) -> Any:
            values = tuple(values)
            if len(values) == length:
                return _new_tuple(cls, values)
            return without_trailing_defaults(cls, values) if len(values) in omissible else make(values)

        def _asdict(self: Any) -> dict[str, Any]:
            return dict(zip(fields, all_fields(self), strict=True))

        def _replace(self: Any, /, **changes: Any) -> Any:
            values = [*self, *defaults[len(self) - length :]]
            for name, value in changes.items():
                if name not in positions:
                    raise TypeError(f"{tuple_type.__name__} has no field {name!r}")
                values[positions[name]] = value
            return without_trailing_defaults(type(self), tuple(values))

        def _repr(self: Any) -> str:
            return f"{tuple_type.__name__}({', '.join(map('{}={!r}'.format, fields, self))})"

        tuple_type.__new__ = _new
        tuple_type._make = classmethod(_make)
        tuple_type.__repr__ = _repr
        tuple_type._asdict, tuple_type._replace, tuple_type.__replace__ = _asdict, _replace, _replace
        tuple_type._build = partial(without_trailing_defaults, tuple_type)
        for index, (name, default) in enumerate(zip(added_fields, defaults, strict=True), start=length):
            setattr(tuple_type, name, _optional_field(index, default))
        return tuple_type

    return decorate


def tuple_builder[T: tuple[Any, ...]](tuple_type: type[T]) -> Callable[[tuple[Any, ...]], T]:
    """Return a function that builds a named tuple from a plain tuple of all its fields, faster than calling the class.

    It does not check their number.
    """
    return getattr(tuple_type, "_build", None) or partial(_new_tuple, tuple_type)


def all_fields(record: Any) -> tuple[Any, ...]:
    """Return the values of all fields of a named tuple, including added fields that it leaves out."""
    omitted_count = len(record._fields) - len(record)
    values: tuple[Any, ...] = record + record._added_defaults[-omitted_count:] if omitted_count else record
    return values


def _optional_field(index: int, default: Any) -> property:
    return property(lambda record: record[index] if index < len(record) else default)
