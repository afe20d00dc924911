"""Keep old module paths and old names working for imports, pickles and `python -m`."""

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType, ModuleType
from typing import Any

from es.compat.aliases import bind_old_names

PACKAGES = ("es", "projections", "nodes", "ops")
_renamed: dict[str, dict[str, str]] = {}
"""The `RENAMED` tables of the layers that have been imported. Another distribution's `ops` never adds one."""


def _load_relocation_table(name: str, table: str) -> dict[str, Any]:
    """Return `MOVED` or `SPLIT` for the layer of a module. They are loaded only once a module is not found."""
    layer = name.partition(".")[0]
    if f"{layer}.compat" not in sys.modules:  # not one of our packages
        return {}
    return getattr(import_module(f"{layer}.compat.moved_modules"), table, {})


class OldPaths:
    """Find a module by its former path. Python tries this finder last."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        moved = _load_relocation_table(name, "MOVED") if name.partition(".")[0] in PACKAGES else {}
        listed = name  # the module itself, or else the closest package that moved
        while listed and listed not in moved:
            listed = listed.rpartition(".")[0]
        if not listed:
            return None
        moved_to = moved[listed] + name.removeprefix(listed)
        moved_to = moved.get(moved_to, moved_to)  # it may have left its package's new location since
        new_spec = PathFinder.find_spec(moved_to, import_module(moved_to.rpartition(".")[0]).__path__)
        if new_spec is None:
            return None
        loader: Any = _MovedModuleLoader(new_spec)
        return ModuleSpec(
            name, loader, origin=new_spec.origin, is_package=new_spec.submodule_search_locations is not None
        )


class _MovedModuleLoader:
    """Load a module under its old path without executing it a second time.

    The old path normally becomes an alias of the current module. A module that was split gets a namespace with the
    names of all its parts. A package gets a proxy, so that its submodules are looked up by their old paths too.
    """

    def __init__(self, new_spec: ModuleSpec) -> None:
        self._new_spec = new_spec

    def create_module(self, spec: ModuleSpec) -> None:
        """Let Python create an empty module."""

    def exec_module(self, module: ModuleType) -> None:
        """Populate `module` from the module's new location, or replace it in `sys.modules` with the moved module."""
        if other_parts := _load_relocation_table(module.__name__, "SPLIT").get(module.__name__):
            for part in (*other_parts, self._new_spec.name):
                vars(module).update(vars(_import_with_old_names(part)))
        elif self._new_spec.submodule_search_locations is None:
            sys.modules[module.__name__] = _import_with_old_names(self._new_spec.name)
        else:
            vars(module)["__getattr__"] = lambda name: self._resolve_attribute(module.__name__, name)

    def get_code(self, name: str) -> CodeType | None:
        """Return the current module's code, for `python -m`."""
        loader: Any = self._new_spec.loader
        code: CodeType | None = loader.get_code(self._new_spec.name)
        return code

    def _resolve_attribute(self, package: str, name: str) -> Any:
        old_path = f"{package}.{name}"
        if old_path in _load_relocation_table(package, "MOVED"):
            return import_module(old_path)
        return getattr(_import_with_old_names(self._new_spec.name), name)


def _import_with_old_names(name: str) -> ModuleType:
    """Import a module, and bind in it the old names of the renamed classes and functions that it imports."""
    module = import_module(name)
    for defining_module, names in _renamed.items():
        for old_name, new_name in names.items():
            definition = getattr(sys.modules.get(defining_module), new_name, None)
            if old_name.isidentifier() and definition is not None and vars(module).get(new_name) is definition:
                vars(module).setdefault(old_name, getattr(sys.modules[defining_module], old_name, definition))
    return module


class OldNames:
    """Find the modules that have entries in `RENAMED`, so that loading them binds the old names too.

    Python tries this finder first, because such a module may still be at its original path.
    """

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in _renamed else None
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _OldNamesLoader(name, spec.loader.path)
        return spec


class _OldNamesLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        bind_old_names(module, _renamed[self.name])


def serve_old_paths() -> None:
    """Install the import hooks in this process."""
    sys.meta_path.insert(0, OldNames())
    sys.meta_path.append(OldPaths())


def serve_old_names(layer: str) -> None:
    """Apply the tables of a top-level package to its modules. The package calls this when it is imported."""
    if not _renamed:
        serve_old_paths()
    _renamed.update(import_module(f"{layer}.compat.old_names").RENAMED)
