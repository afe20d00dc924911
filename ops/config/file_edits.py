"""Change `aulario.toml` in place, and keep the operator's comments and layout."""

import re
import tomllib
from pathlib import Path
from stat import S_IMODE
from typing import Final

from es.atomic_files import write_file
from nodes.config.cluster import ConfigError, ServerConfig
from nodes.config.file import render_server
from nodes.config.text_encoding import decode_text
from ops.config.directory import config_path

_TABLE: Final = re.compile(r"^[ \t]*\[", re.MULTILINE)
_SERVER_TABLE: Final = re.compile(r"^[ \t]*\[\[ *servers *\]\]", re.MULTILINE)
_MIN_COPIES: Final = re.compile(r"^([ \t]*min_copies[ \t]*=[ \t]*)\d+", re.MULTILINE)


def edited_settings(directory: Path, *, min_copies: int, new_server: ServerConfig | None = None) -> str:
    """Return the text of a valid `aulario.toml` with these changes. Raise ConfigError if its syntax prevents them."""
    path = config_path(directory)
    text = decode_text(path.read_bytes())
    expected = tomllib.loads(text) | {"min_copies": min_copies}
    changes = f"min_copies = {min_copies}\n"

    text, count = _MIN_COPIES.subn(rf"\g<1>{min_copies}", text, count=1)
    if not count:
        text = changes + text
    if new_server is not None:
        table = render_server(new_server, directory)
        expected["servers"] += tomllib.loads(table)["servers"]
        changes += table
        text = _insert_after_servers(text, table)

    # TOML has other spellings, such as inline tables and quoted keys, which the patterns do not match.
    try:
        is_correct = tomllib.loads(text) == expected
    except tomllib.TOMLDecodeError:
        is_correct = False
    if not is_correct:
        raise ConfigError(
            "", f"could not edit {path}; add these settings yourself, and repeat this command:\n{changes}"
        )
    return text


def save_settings(directory: Path, text: str) -> None:
    """Replace `aulario.toml` atomically, or the file that it links to."""
    path = config_path(directory).resolve()
    mode = S_IMODE(path.stat().st_mode)
    write_file(path, text, mode)


def _insert_after_servers(text: str, table: str) -> str:
    # At the end of the file, the guide's edit for standby faculties would change the server's addresses too.
    last_server_end = max((match.end() for match in _SERVER_TABLE.finditer(text)), default=len(text))
    next_table = _TABLE.search(text, last_server_end)
    position = len(text) if next_table is None else next_table.start()
    return f"{text[:position].rstrip()}\n\n{table}\n{text[position:]}"
