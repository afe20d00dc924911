"""The types that the inputs and results of several use cases share. The HTTP API sends them as JSON."""

from typing import Annotated, Final

import msgspec
from msgspec import Meta

from nodes.rooms.wire import messages

INTEGER_MAX: Final = 2**53 - 1
"""The largest integer that every JSON parser reads exactly."""


class Input(msgspec.Struct, forbid_unknown_fields=True, omit_defaults=True):
    """Base class of all parameters and bodies, including nested objects.

    Defaults are omitted so that a new optional field does not change the digest of an earlier call.
    """


class Receipt(msgspec.Struct):
    """The event in the log that records a result."""

    epoch: int
    seq: int
    hash: str
    copies: Annotated[int, Meta(description="The number of servers that have the event on disk.")]


def to_api_receipt(receipt: messages.Receipt | None) -> Receipt | None:
    return None if receipt is None else Receipt(*receipt)
