"""Add fields to a released named tuple without breaking the programs that unpack it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import wraps
from typing import Any, TypeVar

T = TypeVar("T", bound=tuple[Any, ...])


def added_fields(*names: str) -> Callable[[type[T]], type[T]]:
    """Mark the last fields of a named tuple as added after its release.

    While all of them have their defaults, an instance leaves them out and keeps its released length. Attribute access,
    `_replace` and `_asdict` work for every field; to unpack or index all fields, use `all_fields`.
    """

    def decorate(tuple_type: Any) -> Any:
        fields, create, make = tuple_type._fields, tuple_type.__new__, tuple_type._make
        length = len(fields) - len(names)
        assert fields[length:] == names, f"{names} are not the last fields of {tuple_type.__name__}"
        defaults = tuple_type._added_defaults = tuple(tuple_type._field_defaults[name] for name in names)

        @wraps(create)
        def _new(cls: Any, *values: Any, **keywords: Any) -> Any:
            if len(values) == length and not keywords:
                return tuple.__new__(cls, values)
            record = create(cls, *values, **keywords)
            return tuple.__new__(cls, record[:length]) if record[length:] == defaults else record

        def _make(cls: Any, values: Iterable[Any]) -> Any:
            values = tuple(values)
            if len(values) == length or values[length:] == defaults:
                return tuple.__new__(cls, values[:length])
            return tuple.__new__(cls, values) if len(values) == len(fields) else make(values)

        def _asdict(self: Any) -> dict[str, Any]:
            return dict(zip(fields, all_fields(self), strict=True))

        def _replace(self: Any, /, **changes: Any) -> Any:
            return type(self)(**_asdict(self) | changes)

        def _repr(self: Any) -> str:
            return f"{tuple_type.__name__}({', '.join(map('{}={!r}'.format, fields, self))})"

        tuple_type.__new__, tuple_type._make, tuple_type.__repr__ = _new, classmethod(_make), _repr
        tuple_type._asdict, tuple_type._replace, tuple_type.__replace__ = _asdict, _replace, _replace
        for index, (name, default) in enumerate(zip(names, defaults, strict=True), start=length):
            setattr(tuple_type, name, _optional_field(index, default))
        return tuple_type

    return decorate


def all_fields(record: Any) -> tuple[Any, ...]:
    """Return the values of all fields of a named tuple, including added fields that it leaves out."""
    values: tuple[Any, ...] = record if len(record) == len(record._fields) else record + record._added_defaults
    return values


def _optional_field(index: int, default: Any) -> property:
    return property(lambda record: record[index] if index < len(record) else default)
