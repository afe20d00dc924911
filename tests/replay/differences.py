"""Compare large nested values, and report only the first field in which they differ."""

from array import array
from collections.abc import Mapping, Set
from dataclasses import fields, is_dataclass
from itertools import chain


class _Missing:
    def __repr__(self):
        return "(missing)"


_MISSING = _Missing()


def assert_equal(subject, values_by_copy):
    """Assert that all copies have the same value."""
    (first_name, first), *others = values_by_copy.items()
    for name, other in others:
        if first != other:
            path, left, right = _first_difference(first, other)
            heading = f"{first_name} and {name} differ in {subject}"
            location = f"first difference: {path or 'the whole value'}"
            raise AssertionError(f"{heading}\n  {location}\n  {first_name}: {left!r}\n  {name}: {right!r}")


def _first_difference(left, right, path=""):
    """Return the path to the first unequal part of two unequal values, and that part of each."""
    if isinstance(left, Set) and isinstance(right, Set):
        return f"{path} (without common members)", sorted(left - right, key=repr), sorted(right - left, key=repr)
    if isinstance(left, type(right)) or isinstance(right, type(left)):
        left_parts, right_parts = _parts_of(left), _parts_of(right)
        for label in chain(left_parts, right_parts):
            left_part, right_part = left_parts.get(label, _MISSING), right_parts.get(label, _MISSING)
            if left_part != right_part:
                return _first_difference(left_part, right_part, path + label)
    return path, left, right


def _parts_of(value):
    if hasattr(value, "_fields"):
        return {f".{name}": getattr(value, name) for name in value._fields}
    if is_dataclass(value):
        return {f".{field.name}": getattr(value, field.name) for field in fields(value) if field.compare}
    if isinstance(value, Mapping):
        return {f"[{key!r}]": item for key, item in value.items()}
    if isinstance(value, tuple | list | array | bytearray):
        return {f"[{index}]": item for index, item in enumerate(value)}
    return {}
