"""The interface through which a client's calls travel, and the encoding of their arguments."""

import json
import operator
from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from typing import Any, Final, Protocol

from aulario._library.errors import InvalidArgument
from aulario._library.results import Event

OUTAGE_S: Final = 60.0
"""How long a remote call or a follower waits out an outage if its client has no timeout."""


class Channel(Protocol):
    """A worker process or an HTTP connection. One thread uses it at a time, but any thread may interrupt it."""

    @property
    def is_usable(self) -> bool:
        """Whether it can take another call."""

    def call(self, function: str, arguments: Mapping[str, object], timeout_s: float | None, is_write: bool) -> Any:
        """Return a function's result. A write whose outcome is unknown raises a plain Error."""

    def read_events(self, arguments: Mapping[str, Any]) -> Iterator[Event]:
        """Yield the events of every type. `arguments` are those of `EventsCall`."""

    def interrupt(self) -> None:
        """Make the current call and all later ones fail."""

    def close(self) -> None: ...


def encode_arguments(arguments: Mapping[str, object]) -> dict[str, str]:
    """Return each argument as JSON. Raises InvalidArgument."""
    encoded = {}
    for name, value in arguments.items():
        try:
            encoded[name] = json.dumps(value, default=_to_builtin, allow_nan=False, ensure_ascii=False)
            encoded[name].encode()  # fails for a lone surrogate
        except (TypeError, ValueError) as error:
            raise InvalidArgument(f"{name}: {error}") from None
    return encoded


def _to_builtin(value: Any) -> object:
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, Iterable):
        return dict(value) if isinstance(value, Mapping) else list(value)
    if hasattr(value, "__index__"):  # such as NumPy's integers
        return operator.index(value)
    raise TypeError(f"cannot use a value of type {type(value).__name__}")
