"""Random corruptions of a log file."""

import mmap
import random
from collections.abc import Callable, Mapping, Sequence

PAGE_BYTES = min(mmap.PAGESIZE, 1 << 15)
"""LMDB's pages are as large as the system's, up to 32 KiB."""
SECTOR_BYTES = 512
META_PAGES = 2

Corruption = Callable[[random.Random, Sequence[bytes]], bytes]
"""Returns a corrupted file, given the file's content after each write, oldest first. The last version is
the current one."""


def flip_bits(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    """Flip one to four bits in regions that are not all zeros."""
    file = bytearray(versions[-1])
    used_offsets = [offset for offset in range(0, len(file), 64) if any(file[offset : offset + 64])]
    for _ in range(rng.randint(1, 4)):
        file[rng.choice(used_offsets) + rng.randrange(64)] ^= 1 << rng.randrange(8)
    return bytes(file)


def flip_a_meta_bit(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    """Flip one bit in the part of a meta page that LMDB reads: the 16-byte header and the next 136 bytes."""
    file = bytearray(versions[-1])
    file[rng.randrange(META_PAGES) * PAGE_BYTES + rng.randrange(152)] ^= 1 << rng.randrange(8)
    return bytes(file)


def scribble(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    """Overwrite a range with random bytes."""
    file = bytearray(versions[-1])
    length = rng.randint(1, 2 * SECTOR_BYTES)
    offset = rng.randrange(len(file) - length)
    file[offset : offset + length] = rng.randbytes(length)
    return bytes(file)


def truncate(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    """Truncate the file at a page boundary or at any offset."""
    file = versions[-1]
    length = rng.randrange(len(file))
    return file[: length - length % PAGE_BYTES if rng.random() < 0.5 else length]


def zero_a_page(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    return _with_page(versions[-1], _page(rng, versions[-1]), bytes(PAGE_BYTES))


def zero_a_sector(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    file = versions[-1]
    offset = rng.randrange(len(file) // SECTOR_BYTES) * SECTOR_BYTES
    return file[:offset] + bytes(SECTOR_BYTES) + file[offset + SECTOR_BYTES :]


def swap_pages(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    file = versions[-1]
    first_page, second_page = rng.sample(range(len(file) // PAGE_BYTES), 2)
    return _with_page(_with_page(file, first_page, _read(file, second_page)), second_page, _read(file, first_page))


def put_an_old_page_back(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    """Simulate a lost write by restoring an older version of one data page."""
    page = META_PAGES + _page(rng, versions[0][META_PAGES * PAGE_BYTES :])
    return _with_page(versions[-1], page, _read(rng.choice(versions[:-1]), page))


def put_an_old_meta_page_back(rng: random.Random, versions: Sequence[bytes]) -> bytes:
    """Restore an older version of one of LMDB's two meta pages. LMDB then opens an older state or the latest one."""
    page = rng.randrange(META_PAGES)
    return _with_page(versions[-1], page, _read(rng.choice(versions[:-1]), page))


CORRUPTIONS: Mapping[str, Corruption] = {
    corrupt.__name__.replace("_", " "): corrupt
    for corrupt in (
        flip_bits,
        flip_a_meta_bit,
        scribble,
        truncate,
        zero_a_page,
        zero_a_sector,
        swap_pages,
        put_an_old_page_back,
        put_an_old_meta_page_back,
    )
}


def _page(rng: random.Random, file: bytes) -> int:
    return rng.randrange(len(file) // PAGE_BYTES)


def _read(file: bytes, page: int) -> bytes:
    return file[page * PAGE_BYTES : (page + 1) * PAGE_BYTES]


def _with_page(file: bytes, page: int, content: bytes) -> bytes:
    return file[: page * PAGE_BYTES] + content + file[(page + 1) * PAGE_BYTES :]
