"""The tables of all `compat` packages, merged."""

from importlib import import_module

from es.compat.import_hooks import PACKAGES


def _merge(module: str, table: str) -> dict:
    tables = [getattr(import_module(f"{layer}.compat.{module}"), table, {}) for layer in PACKAGES]
    return {key: value for entries in tables for key, value in entries.items()}


MOVED = _merge("moved_modules", "MOVED")
SPLIT = _merge("moved_modules", "SPLIT")
RENAMED = _merge("old_names", "RENAMED")
