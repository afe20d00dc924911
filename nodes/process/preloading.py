"""Load modules and other permanent objects without the cost of garbage collection."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from types import ModuleType


@contextmanager
def freezing_new_objects() -> Iterator[None]:
    """Suspend garbage collection in the block, and then exempt all existing objects from it."""
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()


def import_and_freeze(name: str) -> ModuleType:
    """Import a module, and exempt all existing objects from garbage collection.

    Imported objects are permanent, and scanning them takes a tenth of the time of an import.
    """
    with freezing_new_objects():
        return import_module(name)
