"""Make forks of this process cheaper. The kernel copies and frees one entry per page, so fewer pages take less time."""

import ctypes
from pathlib import Path

MADV_COLLAPSE = 25
"""The module `mmap` can give this advice only about its own mappings."""


def move_heap_to_huge_pages() -> None:
    """Do nothing if the kernel cannot, as before Linux 6.1."""
    madvise = ctypes.CDLL(None).madvise
    for mapping in Path("/proc/self/maps").read_text().splitlines():
        addresses, permissions, _offset, _device, inode, *name = mapping.split()
        if permissions == "rw-p" and inode == "0" and name != ["[stack]"]:
            start, end = (int(address, 16) for address in addresses.split("-"))
            madvise(ctypes.c_void_p(start), ctypes.c_size_t(end - start), MADV_COLLAPSE)
