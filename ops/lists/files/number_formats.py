"""Display numbers as a spreadsheet does, so that room `1.10` and section `01` keep their zeros.

Supported formats consist of digit placeholders and literal text: `0.00`, `000`, `"A-"000`, `00\\-00`. The decimal
separator is always a point and thousands are not grouped, because both depend on the viewer's locale.
"""

import re
from decimal import ROUND_HALF_UP, Context, Decimal
from typing import Final, NamedTuple

BUILT_IN_FORMATS: Final = {"1": "0", "2": "0.00", "3": "#,##0", "4": "#,##0.00"}

_TOKEN: Final = re.compile(r'"[^"]*"|[\\_*].|\[[^\]<>=]*\]|.')
_PLACEHOLDERS: Final = ("0", "#", "?")
_UNQUOTED_LITERALS: Final = frozenset("-+() :$")
_DECIMAL_COMMA: Final = re.compile(r"-?\d+,\d+")
_ROUNDING: Final = Context(prec=1_000, rounding=ROUND_HALF_UP)


class NumberFormat(NamedTuple):
    """The tokens before and after the decimal point. Each is a placeholder, or literal text after a `"`."""

    integer: tuple[str, ...]
    fraction: tuple[str, ...]


def parse_format(code: str) -> NumberFormat | None:
    """Parse the first section of a format code. Return None for dates, percentages and other unsupported formats."""
    parts: list[list[str]] = [[]]
    for token in _TOKEN.findall(code):
        if token == ";":
            break
        if token == "." and len(parts) == 1:
            parts.append([])
        elif token in _PLACEHOLDERS:
            parts[-1].append(token)
        elif token[0] in '"\\' or token in _UNQUOTED_LITERALS:
            parts[-1].append('"' + (token[1:] if token[0] == "\\" else token.strip('"')))
        elif token != "," and len(token) == 1:  # longer tokens are padding and colors
            return None
    if not any(token in _PLACEHOLDERS for token in parts[0]):
        return None
    return NumberFormat(tuple(parts[0]), tuple(parts[1]) if len(parts) > 1 else ())


def format_plain_number(value: float) -> str:
    """Format a number without a number format. Spreadsheets show 15 digits, which hides rounding errors."""
    return str(int(value)) if value == int(value) else f"{value:.15g}"


def format_as_displayed(value: float, number_format: NumberFormat | str | None) -> str:
    """Return the text that a cell displays, given its format or the localized text that an ODS file stores."""
    general_text = format_plain_number(value)
    if isinstance(number_format, NumberFormat):
        return _apply_format(number_format, Decimal(general_text))
    if not number_format or re.sub(r"[\s.,']", "", number_format) == general_text.replace(".", ""):
        return general_text
    return number_format.replace(",", ".") if _DECIMAL_COMMA.fullmatch(number_format) else number_format


def _apply_format(number_format: NumberFormat, value: Decimal) -> str:
    places = [token for token in number_format.fraction if token in _PLACEHOLDERS]
    rounded = abs(value).quantize(Decimal(1).scaleb(-len(places)), context=_ROUNDING)
    integer_part, _, decimals = f"{rounded:f}".partition(".")
    digits = list(integer_part.lstrip("0"))
    first = next(index for index, token in enumerate(number_format.integer) if token in _PLACEHOLDERS)
    text = ""
    for index, token in reversed(list(enumerate(number_format.integer))):
        if token not in _PLACEHOLDERS:
            text = token[1:] + text
        elif digits:
            text = ("".join(digits) if index == first else digits.pop()) + text
        elif token == "0":
            text = "0" + text
    decimals = decimals.rstrip("0").ljust(places.count("0"), "0")
    suffix = "".join(token[1:] for token in number_format.fraction)
    return f"{'-' if value < 0 else ''}{text}{'.' if decimals else ''}{decimals}{suffix}".strip()
