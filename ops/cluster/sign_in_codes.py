"""One-time sign-in codes. Commands with access to the cluster directory create them, and the web server redeems them.

    web/codes/HASH    a code that expires, named by its SHA-256; lists the principals that it is restricted to
    web/links/HASH    the same for a code that stays valid until it is used

Commands that do not serve pages import this module, so it must not depend on the web libraries.
"""

import os
import secrets
import time
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Final

from es.atomic_files import replace_file
from es.durable_files import flush_directory
from nodes.keys.key_file import chown_like_directory, make_directory
from ops.config.command_lines import pasteable_command, pasteable_option

VALID_S: Final = 600
_LETTERS: Final = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
"""Crockford's Base32 alphabet, which omits easily confused letters."""

_LENGTH: Final = 16
_GROUP: Final = 4
_NORMALIZATION: Final = str.maketrans("OIL", "011", "- ")


def web_directory(directory: Path) -> Path:
    """Return the web server's private directory inside a cluster directory. Only its owner may read it."""
    return directory / "web"


def create_sign_in_code(directory: Path, alone: str = "", *, expires: bool = True) -> str:
    """Create and return a sign-in code for the cluster in `directory`, deleting expired codes.

    If `alone` names principals, one on each line, the session can act only as those. Raises OSError.
    """
    folder = _code_directory(directory, expires)
    make_directory(web_directory(directory), 0o700)
    make_directory(folder, 0o700)
    if expires:
        for path in folder.iterdir():
            with suppress(FileNotFoundError):  # redeemed concurrently
                if not _is_code_unexpired(path.stat()):
                    path.unlink()
    code = random_code()
    with replace_file(folder / hash_sign_in_code(code), 0o600) as file:
        chown_like_directory(folder, file.fileno())
        file.write(alone.encode())
    return code


def random_code(length: int = _LENGTH) -> str:
    """Return a code with five random bits for each of its `length` letters."""
    letters = "".join(secrets.choice(_LETTERS) for _ in range(length))
    return "-".join(letters[i : i + _GROUP] for i in range(0, length, _GROUP))


def hash_sign_in_code(code_text: str) -> str:
    """Return the name under which a code is stored. Case, spaces, hyphens and look-alike letters do not matter."""
    return sha256(code_text.upper().translate(_NORMALIZATION).encode()).hexdigest()


def redeem_sign_in_code(directory: Path, code_text: str, *, expires: bool = True) -> str | None:
    """Redeem a code, so that it cannot be used again.

    Return the principals that it is restricted to, an empty string if it is unrestricted, or None if it is invalid or
    expired. Raises OSError.
    """
    path = _code_directory(directory, expires) / hash_sign_in_code(code_text)
    try:
        status = path.stat()
        alone = path.read_text(encoding="utf-8")
        path.unlink()
    except FileNotFoundError:
        return None
    flush_directory(path.parent)
    return alone if not expires or _is_code_unexpired(status) else None


def _code_directory(directory: Path, expires: bool) -> Path:
    return web_directory(directory) / ("codes" if expires else "links")


def _is_code_unexpired(status: os.stat_result) -> bool:
    return time.time() - status.st_mtime < VALID_S


def sign_in_link_command(directory: Path) -> str:
    """Return the shell command that prints a sign-in link."""
    return pasteable_command("web link", (), pasteable_option("--dir", directory))
