"""Check that each `lru_cache` of the rooms application returns what a new call would."""

from collections import Counter
from dataclasses import fields, is_dataclass
from datetime import date
from functools import cache, wraps
from importlib import import_module
from pkgutil import walk_packages

import projections.rooms
from projections.rooms.domain.catalog import Catalog
from tests.replay.differences import assert_equal
from tests.replay.every_test.object_contents import contents_of

PACKAGE = projections.rooms.__name__
CALLS_MAX = 300
"""For each cache and test."""

IMMUTABLE_TYPES = int, str, bytes, float, type(None), date, type, Catalog


class CacheCheck:
    def __init__(self, patch):
        self.reset()
        wrappers = {}  # other modules import a cached function by its name
        for namespace in _namespaces():
            for name, value in list(vars(namespace).items()):
                if hasattr(value, "cache_parameters"):
                    patch.setattr(namespace, name, wrappers.setdefault(value, self._checked(value)))

    def reset(self):
        self._call_counts = Counter()
        self._differences = {}

    def verify(self):
        for cached, results in self._differences.items():
            remedy = "cache only by immutable arguments, and never change a cached result"
            assert_equal(f"{cached.__module__}.{cached.__qualname__}; {remedy}", results)

    def _checked(self, cached):
        @wraps(cached)
        def checked_call(*arguments, **options):
            result = cached(*arguments, **options)
            if self._call_counts[cached] < CALLS_MAX:
                self._call_counts[cached] += 1
                if _is_mutable((result, *arguments, *options.values())):
                    self._compare(cached, result, cached.__wrapped__(*arguments, **options))
            return result

        checked_call.cache_clear = cached.cache_clear
        return checked_call

    def _compare(self, cached, result, new_result):
        if result != new_result and contents_of(result) != contents_of(new_result):
            results = {"the cache": contents_of(result), "a new call": contents_of(new_result)}
            self._differences.setdefault(cached, results)


def _namespaces():
    """Return the application's modules, and the classes that they define."""
    modules = [import_module(module.name) for module in walk_packages(projections.rooms.__path__, f"{PACKAGE}.")]
    classes = []
    for module in modules:
        classes += [each for each in vars(module).values() if type(each) is type and each.__module__ == module.__name__]
    return dict.fromkeys([*modules, *classes])


def _is_mutable(values):
    """Return whether any of these values can change, or has a part that can."""
    for value in values:
        parts_of = _parts_getter(type(value))
        if parts_of is not _no_parts and (parts_of is None or _is_mutable(parts_of(value))):
            return True
    return False


@cache
def _parts_getter(cls):
    """Return a function that lists the parts of an instance, or None if the class is mutable."""
    if issubclass(cls, IMMUTABLE_TYPES):
        return _no_parts
    if issubclass(cls, tuple | frozenset):
        return iter
    if is_dataclass(cls) and cls.__dataclass_params__.frozen:
        names = [field.name for field in fields(cls)]
        return lambda value: [getattr(value, name) for name in names]
    return None


def _no_parts(_value):
    return ()
