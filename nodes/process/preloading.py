"""Import modules without the cost of garbage collection."""

from __future__ import annotations

import gc
from importlib import import_module
from types import ModuleType


def import_and_freeze(name: str) -> ModuleType:
    """Import a module, and exempt all existing objects from garbage collection.

    Imported objects are permanent, and scanning them takes a tenth of the time of an import.
    """
    gc.disable()
    try:
        return import_module(name)
    finally:
        gc.freeze()
        gc.enable()
