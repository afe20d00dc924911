"""Validate and normalize names, so that each name has one spelling and no invisible characters.

The rules apply only to new input. Names already in a log are accepted as they are.
"""

import re
from itertools import dropwhile
from typing import Final
from unicodedata import category, combining, is_normalized, name, normalize

from es.limits import NAME_CHARS_MAX

TEXT_CHARS_MAX: Final = 200
"""Maximum length of a name, id or reason, in characters."""

ID_MAX: Final = (1 << 31) - 1
"""Highest allowed faculty or program id."""

NAME_RULE: Final = f"must be 1 to {TEXT_CHARS_MAX} printable characters without a space at either end"
_SPELLING_RULE: Final = "must be composed (Unicode NFC), so that identical-looking names have the same spelling"

_INVISIBLE: Final = re.compile(
    "[\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u3164\ufe00-\ufe0f\uffa0\U000e0000-\U000e0fff"
    "\u2800\U00013441\U00013442\U00016fe4\U0001d159]"
)
"""Characters that `str.isprintable` accepts but that render as nothing.

The first line is Unicode's Default_Ignorable_Code_Point (UAX #44, DerivedCoreProperties.txt) minus the categories Cc,
Cf and Cn: Hangul fillers, Khmer inherent vowels, variation selectors and the grapheme joiner. The second line lists
blank characters that are not classified as ignorable: the Braille, Egyptian and Khitan fillers and the null notehead.
"""

_ABOVE_LATIN: Final = re.compile("[^\x00-\u02ff]")
"""Text below U+0300 is always in NFC and has no invisible printable characters, so it needs no further checks.

The class is negated because the equivalent positive range takes 9 ms to compile at every process start.
"""


_JOINER: Final = "(?<=[\u0620-\u065f\u066e-\u06d3\u06d5-\u06ef\u06fa-\u0dff])[\u200c\u200d]"
"""A zero-width joiner or non-joiner after a letter of an Arabic or Indic script, where it is part of the spelling.

This and the next pattern are compiled on first use, because most processes never need them.
"""

_PASTED: Final = f"({_JOINER})|[\u00ad\u061c\u200b-\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]"


def without_joiners(text: str) -> str:
    """Remove the zero-width joiners that names may contain, which `str.isprintable` rejects."""
    return re.sub(_JOINER, "", text) if "\u200c" in text or "\u200d" in text else text


def without_invisible(text: str) -> str:
    """Remove soft hyphens, zero-width spaces, direction marks and stray joiners, as found in text from web pages."""
    return text if text.isprintable() else re.sub(_PASTED, r"\1", text)


def clean_text(text: str) -> str:
    """Return typed or pasted text without the characters that a name may not have. The result may be empty or too long.

    Line breaks and special spaces become plain spaces, and invisible characters are dropped.
    """
    text = normalize_nfc(text).strip()
    if is_name(text):
        return text
    line = _INVISIBLE.sub("", " ".join(text.split()))
    visible = without_invisible("".join(char for char in line if char.isprintable() or char in "\u200c\u200d"))
    # An accent needs a letter before it.
    return normalize_nfc("".join(dropwhile(lambda char: category(char)[0] in "MZ", visible))).strip()


def is_name(value: str) -> bool:
    """Return whether `value` is a valid name. `find_name_error` explains why a name is invalid."""
    if not value.isprintable():
        return find_name_error(value) is None
    is_plain = 0 < len(value) <= TEXT_CHARS_MAX and value.strip(" ") == value
    return is_plain and (value.isascii() or not _ABOVE_LATIN.search(value) or _find_spelling_error(value) is None)


def find_name_error(value: str) -> str | None:
    """Return why `value` is not a valid name, or None if it is. The message is meant to follow a field name.

    A valid name is not empty, too long or padded with spaces, does not start with a combining mark, and is in
    Normalization Form C. It has no invisible or formatting characters: Unicode categories Cc, Cf, Cs, Co, Cn, Zl and
    Zp, spaces other than U+0020, and characters that render as nothing. Zero-width joiners are allowed in Arabic
    and Indic words. Look-alike letters from different alphabets count as different letters.
    """
    if not 0 < len(value) <= TEXT_CHARS_MAX or value.strip(" ") != value:
        return NAME_RULE
    invisible = next((char for char in without_joiners(value) if not char.isprintable()), None)
    if invisible is not None:
        return f"{NAME_RULE} ({_describe_char(invisible)} is not printable)"
    return _find_spelling_error(value)


def _find_spelling_error(value: str) -> str | None:
    """Return why a printable string is still not a valid name, or None if it is valid."""
    if invisible := _INVISIBLE.search(value):
        return f"{NAME_RULE} ({_describe_char(invisible.group())} is not printable)"
    if category(value[0]).startswith("M"):
        return f"{NAME_RULE} ({_describe_char(value[0])} needs a letter before it)"
    return None if is_normalized("NFC", value) else _SPELLING_RULE


def _describe_char(char: str) -> str:
    return f"U+{ord(char):04X} {name(char, '')}".rstrip()


def is_filename_safe(value: str) -> bool:
    """Return whether a name is safe in file names, endpoints and commands.

    It may contain only ASCII letters, digits and `-_.`, and must not start with a dot.
    """
    return (
        0 < len(value) <= NAME_CHARS_MAX
        and not value.startswith(".")
        and all(character.isascii() and (character.isalnum() or character in "-_.") for character in value)
    )


def normalize_nfc(text: str) -> str:
    """Normalize user input to NFC, as required for new names. Keyboards and files may produce other forms."""
    return text if text.isascii() else normalize("NFC", text)


def fold_for_search(text: str) -> str:
    """Return `text` case-folded and without accents, for searching."""
    if text.isascii():
        return text.lower()
    return "".join(char for char in normalize("NFKD", without_joiners(text).casefold()) if not combining(char))
