"""A minimal YAML writer: block style, with strings quoted as in JSON."""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import TypeAlias

Value: TypeAlias = "str | int | float | bool | Sequence[Value] | Mapping[str, Value]"


def render_yaml(value: Mapping[str, Value]) -> str:
    """Return `value` as a YAML document that ends with a newline."""
    return "".join(f"{line}\n" for line in _yaml_block_lines(value))


def _yaml_block_lines(value: Value) -> Iterator[str]:
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from _yaml_entry_lines(f"{key}:", item)
    elif isinstance(value, Sequence) and not isinstance(value, str):
        for item in value:
            first, *remainder = _yaml_block_lines(item)
            yield f"- {first}"
            yield from (f"  {line}" for line in remainder)
    else:
        yield json.dumps(value, ensure_ascii=False)


def _yaml_entry_lines(key: str, item: Value) -> Iterator[str]:
    if isinstance(item, str | int | float) or not item:
        yield f"{key} {json.dumps(item, ensure_ascii=False)}"
    else:
        yield key
        yield from (f"  {line}" for line in _yaml_block_lines(item))
