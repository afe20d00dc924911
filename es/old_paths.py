"""Keep the old paths of modules and the old names of classes working for imports, pickles and `python -m`.

The tables are in `es.renamed_classes` and `es.moved_modules`. The latter is loaded only once a module is not found.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType, ModuleType
from typing import Any

from es.renamed_classes import RENAMED

PACKAGES = ("es", "projections", "nodes", "ops")


class OldPaths:
    """Find a module by its former path. Python tries this finder last."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if name.partition(".")[0] not in PACKAGES:
            return None
        from es.moved_modules import MOVED

        package, _, short_name = name.rpartition(".")
        moved_to = MOVED.get(name) or (f"{MOVED[package]}.{short_name}" if package in MOVED else None)
        if moved_to is None:
            return None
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
        from es.moved_modules import SPLIT

        if module.__name__ in SPLIT:
            for part in (*SPLIT[module.__name__], self._new_spec.name):
                vars(module).update(vars(_import_with_old_names(part)))
        elif self._new_spec.submodule_search_locations is None:
            sys.modules[module.__name__] = _import_with_old_names(self._new_spec.name)
        else:
            vars(module)["__getattr__"] = lambda name: self._attribute(module.__name__, name)

    def get_code(self, name: str) -> CodeType | None:
        """Return the current module's code, for `python -m`."""
        loader: Any = self._new_spec.loader
        code: CodeType | None = loader.get_code(self._new_spec.name)
        return code

    def _attribute(self, package: str, name: str) -> Any:
        from es.moved_modules import MOVED

        old_path = f"{package}.{name}"
        return (
            import_module(old_path) if old_path in MOVED else getattr(_import_with_old_names(self._new_spec.name), name)
        )


def _import_with_old_names(name: str) -> ModuleType:
    """Import a module, and bind in it the old names of the renamed classes that it imports."""
    module = import_module(name)
    for defining_module, names in RENAMED.items():
        for old_name, new_name in names.items():
            if new_name in vars(module) and vars(module)[new_name] is getattr(
                sys.modules.get(defining_module), new_name, None
            ):
                vars(module).setdefault(old_name, vars(module)[new_name])
    return module


class OldNames:
    """Find the modules that define renamed classes, so that loading them binds the old names too.

    Python tries this finder first, because such a module may still be at its original path.
    """

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in RENAMED else None
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _OldNamesLoader(name, spec.loader.path)
        return spec


class _OldNamesLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        for old_name, new_name in RENAMED[self.name].items():
            if new_name in vars(module):  # another distribution may have a module with this path
                vars(module).setdefault(old_name, vars(module)[new_name])


def serve_old_paths() -> None:
    """Install the import hooks that keep old module paths and old class names working in this process."""
    sys.meta_path.insert(0, OldNames())
    sys.meta_path.append(OldPaths())
