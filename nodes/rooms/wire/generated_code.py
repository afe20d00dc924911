"""Generate the functions that read and write a message from its declaration, as `dataclasses` generates `__init__`.

A loop over a table of fields would take twice as long as this straight-line code. The source contains only names from
the declarations, never data from a message.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

from msgspec import convert, defstruct

REQUIRED: Final[Any] = sentinel("REQUIRED")
"""The default that marks a field as required."""


class ReadStep(NamedTuple):
    """How to read the attribute at `position` of a message. With a tuple of names, `read` receives the whole map."""

    name: str | tuple[str, ...]
    position: int
    default: Any
    read: Callable[[Any], Any]
    annotation: Any


class WriteStep(NamedTuple):
    """How to write the adjacent attributes at `positions`. With a tuple of names, `write` returns a map of fields."""

    name: str | tuple[str, ...]
    positions: range
    default: Any
    write: Callable[[Any], Any] | None


def generate_reader(kind: type[Any], steps: Sequence[ReadStep]) -> Callable[[Mapping[str, Any]], Any]:
    """Return a function that converts a map to `kind`, and raises an exception if any field is missing or invalid.

    For two fields, of which msgspec can validate the first, it is:

        def read(fields):
            simple = convert(fields, Simple)
            value_1 = read_1(fields['recibo']) if 'recibo' in fields else default_1
            return build((simple.status, value_1))
    """
    namespace: dict[str, Any] = {"convert": convert, "build": partial(tuple.__new__, kind)}
    values = [f"default_{position}" for position in range(len(kind._fields))]
    namespace.update(zip(values, map(kind._field_defaults.get, kind._fields), strict=True))
    simple_fields: list[Any] = []
    lines = ["simple = convert(fields, Simple)"]
    for name, position, default, read, annotation in steps:
        if annotation is not None:
            simple_fields.append((name, annotation) if default is REQUIRED else (name, annotation, default))
            values[position] = f"simple.{name}"
            continue
        namespace[f"read_{position}"], namespace[f"default_{position}"] = read, default
        values[position] = f"value_{position}"
        if isinstance(name, tuple):
            lines.append(f"value_{position} = read_{position}(fields)")
        else:
            otherwise = "" if default is REQUIRED else f" if {name!r} in fields else default_{position}"
            lines.append(f"value_{position} = read_{position}(fields[{name!r}]){otherwise}")
    namespace["Simple"] = defstruct(kind.__name__, simple_fields, kw_only=True)
    lines.append(f"return build(({''.join(f'{value}, ' for value in values)}))")
    return _compile_function("read", "fields", lines if simple_fields else lines[1:], namespace)


def generate_writer(type_tag: str | None, steps: Sequence[WriteStep], length: int) -> Callable[[Any], dict[str, Any]]:
    """Return a function that converts a message of `length` attributes to a map. For example:

    def write(message):
        value_0, value_1, = message
        fields = {'tipo': 'RES', 'status': value_0}
        if value_1 is not default_1: fields['recibo'] = write_1(value_1)
        return fields
    """
    namespace: dict[str, Any] = {}
    first_items = [] if type_tag is None else [f"'tipo': {type_tag!r}"]
    lines: list[str] = []
    for number, (name, positions, default, write) in enumerate(steps):
        namespace[f"write_{number}"], namespace[f"default_{number}"] = write, default
        attribute = f"({', '.join(f'value_{position}' for position in positions)})"
        value = attribute if write is None else f"write_{number}({attribute})"
        if default is REQUIRED and isinstance(name, str) and not lines:
            first_items.append(f"{name!r}: {value}")
            continue
        condition = "" if default is REQUIRED else f"if {attribute} is not default_{number}: "
        lines.append(condition + (f"fields |= {value}" if isinstance(name, tuple) else f"fields[{name!r}] = {value}"))
    unpacking = f"[{', '.join(f'value_{position}' for position in range(length))}] = message"
    return _compile_function(
        "write", "message", [unpacking, f"fields = {{{', '.join(first_items)}}}", *lines, "return fields"], namespace
    )


def _compile_function(
    name: str, parameter: str, lines: Sequence[str], namespace: dict[str, Any]
) -> Callable[[Any], Any]:
    source = "\n    ".join([f"def {name}({parameter}):", *lines])
    exec(compile(source, f"<generated {name}>", "exec"), namespace)
    function: Callable[[Any], Any] = namespace[name]
    return function
