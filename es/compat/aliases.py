"""Bind the old names of a module's classes, functions, methods and arguments."""

from collections.abc import Callable, Mapping
from functools import partial, wraps
from importlib import import_module
from types import ModuleType
from typing import Any


def bind_old_names(module: ModuleType, entries: Mapping[str, str]) -> None:
    """Apply a module's entries of `RENAMED`."""
    namespace = vars(module)
    for old_name, new_name in sorted(entries.items()):  # a function sorts before its arguments
        if "(" in old_name:
            function, old_argument = old_name.removesuffix(")").split("(")
            namespace[function] = _accept_old_argument(namespace[function], old_argument, new_name)
        elif "." in old_name:
            class_name, old_method = old_name.split(".")
            _alias_method(namespace[class_name], old_method, new_name)
        elif ":" in new_name:
            # Resolved on first use, because the other module may be slow to import or may import this one.
            namespace["__getattr__"] = partial(_import_moved_name, module.__name__, entries)
        else:
            namespace.setdefault(old_name, namespace[new_name])


def _import_moved_name(module: str, entries: Mapping[str, str], old_name: str) -> Any:
    other_module, _, name = entries.get(old_name, "").rpartition(":")
    if not other_module:
        raise AttributeError(f"module {module!r} has no attribute {old_name!r}")
    return getattr(import_module(other_module), name)


def _accept_old_argument(function: Callable[..., Any], old_name: str, new_name: str) -> Callable[..., Any]:
    @wraps(function)
    def wrapper(*args: Any, **kwargs: Any) -> Any:
        if old_name in kwargs:
            kwargs[new_name] = kwargs.pop(old_name)
        return function(*args, **kwargs)

    return wrapper


def _alias_method(base: type[Any], old_name: str, new_name: str) -> None:
    """Make both names refer to the same method in `base`, and in its present and future subclasses."""

    def synchronize(cls: type[Any]) -> None:
        # The nearest definition under either name wins. It may come from a mixin that does not inherit from `base`.
        definitions = next(vars(owner) for owner in cls.__mro__ if old_name in vars(owner) or new_name in vars(owner))
        if old_name not in definitions:
            setattr(cls, old_name, definitions[new_name])
        elif new_name not in definitions:
            setattr(cls, new_name, definitions[old_name])
        for subclass in cls.__subclasses__():
            synchronize(subclass)

    previous_hook = vars(base).get("__init_subclass__")

    def init_subclass(cls: type[Any], /, **kwargs: Any) -> None:
        if previous_hook is None:
            super(base, cls).__init_subclass__(**kwargs)
        else:
            previous_hook.__func__(cls, **kwargs)
        synchronize(cls)

    synchronize(base)
    base.__init_subclass__ = classmethod(init_subclass)  # type: ignore[assignment]
