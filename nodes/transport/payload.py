"""The type of a raw message payload received from a socket."""

from __future__ import annotations

from typing import Final, TypeAlias

Payload: TypeAlias = bytes | memoryview
"""One frame. A large frame is a memoryview, so that it is not copied before it is decoded."""

SMALL_BYTES: Final = 8 << 10
"""Payloads up to this size are copied, because a view would keep libzmq's whole receive buffer alive.

Such a payload is parsed within a millisecond, about the cost of one request. A larger one can take 100 ms.
"""
