"""Decode untrusted msgpack, checking that all declared values are present before allocating any.

A five-byte header can declare four billion elements, and such headers can be nested. A decoder that preallocates for
each header would let a tiny frame exhaust memory.
"""

from typing import Any

import msgpack


def check_single_value(data: bytes) -> None:
    """Check that `data` is exactly one msgpack value, without decoding it. Raise `ValueError` otherwise."""
    unpacker = msgpack.Unpacker(max_buffer_size=max(len(data), 1))
    unpacker.feed(data)
    try:
        unpacker.skip()
    except msgpack.OutOfData:
        raise ValueError("truncated msgpack value") from None
    if unpacker.tell() != len(data):
        raise ValueError("trailing bytes after the msgpack value")


def unpack_single_value(data: bytes) -> Any:
    """Decode one msgpack value, with arrays as tuples. Only empty maps are allowed.

    Raise `ValueError`, and no other exception, for invalid input. The result may be nested as deeply as msgpack allows,
    so printing or comparing it can exceed Python's recursion limit.
    """
    check_single_value(data)
    return msgpack.unpackb(data, use_list=False, max_map_len=0)
