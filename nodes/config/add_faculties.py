"""Add faculties to the text of an `aulario.toml`, keeping its comments, layout and encoding."""

from __future__ import annotations

import re
import tomllib
from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Sequence
from pathlib import Path

from nodes.config.cluster import ConfigError, FacultyConfig
from nodes.config.file import render_faculties

_EMPTY_LIST = re.compile(r"^faculties[ \t]*=[ \t]*\[[ \t]*\][ \t]*", re.MULTILINE)


def with_faculties(
    data: bytes, existing_faculties: Sequence[FacultyConfig], added_faculties: Sequence[FacultyConfig], root: Path
) -> bytes:
    """Return the content of a valid configuration file with a `[[faculties]]` table for each new faculty at its end.

    If the file lists no faculties and relies on the defaults, `existing_faculties` are written out first. Raise
    ConfigError if the file lists its faculties in a form that cannot be extended.
    """
    encoding = {BOM_UTF16_LE: "utf-16-le", BOM_UTF16_BE: "utf-16-be"}.get(data[:2], "utf-8")
    text = data.decode(encoding)
    bom, text = ("\ufeff", text[1:]) if text.startswith("\ufeff") else ("", text)
    faculty_tables = tomllib.loads(text).get("faculties")
    if faculty_tables == []:
        text = _EMPTY_LIST.sub("", text, count=1)
    tables = render_faculties(
        [*existing_faculties, *added_faculties] if faculty_tables is None else added_faculties, root
    )
    if text and not text.endswith("\n"):
        tables = f"\n{tables}"
    text += tables.replace("\n", "\r\n") if "\r\n" in text else tables
    try:
        tomllib.loads(text)
    except tomllib.TOMLDecodeError:
        raise ConfigError("faculties", "cannot add to an inline array; rewrite it as [[faculties]] tables") from None
    return (bom + text).encode(encoding)
