"""The Python interface of Aulario: `connect` to a cluster, or `open_log` of a backup (docs/reference/python.md).

This package also provides the `aulario` command. In a wheel it contains `es`, `projections`, `nodes`, `ops`,
`grafana` and `docs`. `aulario.pth` makes them importable under those names unless another installed package has one.
"""

from aulario.platform_check import require_python

require_python()

__all__ = [
    "Booking", "ChangedValue", "Client", "Error", "Event", "ImportResult", "InvalidArgument", "Log", "LogUnavailable",
    "Meeting", "MissingMember", "MissingSection", "PositionNotInLog", "Question", "QuestionValue", "Receipt", "Refused",
    "Result", "SectionResult", "Settlement", "Status", "Unavailable", "UnknownOutcome", "connect", "open_log",
]  # fmt: skip

# Commands do not pay for the interface. The keyword `lazy` would give an older Python a SyntaxError instead of advice.
__lazy_modules__ = ["aulario._library.client", "aulario._library.errors", "aulario._library.results"]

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
