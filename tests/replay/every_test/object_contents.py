"""Compare objects by their contents, even if their classes compare by identity."""

from collections.abc import Mapping


def contents_of(value, parents=()):
    """Return a value as nested dictionaries and lists, in which `assert_equal` can name a difference."""
    if callable(value) or id(value) in parents:  # overlapping terms refer to each other
        return type(value).__name__
    parents = (*parents, id(value))
    if isinstance(value, Mapping):
        return {key: contents_of(item, parents) for key, item in value.items()} | {"(order)": list(value)}
    if isinstance(value, list | tuple):
        return [contents_of(item, parents) for item in value]
    names = [*getattr(value, "__dict__", ()), *getattr(value, "__slots__", ())]
    return {name: contents_of(getattr(value, name), parents) for name in names} or value
