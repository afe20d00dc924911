"""The Python interface of Aulario: `connect` to a cluster, or `open_log` of a backup (docs/reference/python.md).

This package also provides the `aulario` command. In a wheel it contains `es`, `projections`, `nodes`, `ops`,
`grafana` and `docs`. `aulario.pth` makes them importable under those names unless another installed package has one.
"""

from typing import TYPE_CHECKING

__all__ = [
    "Booking", "ChangedValue", "Client", "Error", "Event", "ImportResult", "InvalidArgument", "Log", "LogUnavailable",
    "Meeting", "MissingMember", "MissingSection", "PositionNotInLog", "Question", "QuestionValue", "Receipt", "Refused",
    "Result", "SectionResult", "Settlement", "Status", "Unavailable", "UnknownOutcome", "connect", "open_log",
]  # fmt: skip

if TYPE_CHECKING:
    from aulario._library.client import Client, Log, connect, open_log
    from aulario._library.errors import (
        Error,
        InvalidArgument,
        LogUnavailable,
        PositionNotInLog,
        Refused,
        Unavailable,
        UnknownOutcome,
    )
    from aulario._library.results import (
        Booking,
        ChangedValue,
        Event,
        ImportResult,
        Meeting,
        MissingMember,
        MissingSection,
        Question,
        QuestionValue,
        Receipt,
        Result,
        SectionResult,
        Settlement,
        Status,
    )
else:

    def __getattr__(name: str) -> object:
        """Load the interface on first use, so that commands do not pay for it."""
        if name not in __all__:
            raise AttributeError(f"module 'aulario' has no attribute {name!r}")
        from aulario._library import client, errors, results

        return next(getattr(module, name) for module in (client, errors, results) if hasattr(module, name))

    def __dir__() -> list[str]:
        return __all__
