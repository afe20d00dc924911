"""Convert a request's parameters and body to an endpoint's types, or refuse them with the name of the bad field."""

import re
from codecs import BOM_UTF8
from collections.abc import Mapping
from email.message import Message
from typing import Any, Final
from urllib.parse import parse_qsl

import msgspec

from ops.services.json_types import Input
from ops.web.api.endpoints import Endpoint
from ops.web.api.problems import ApiError, invalid_field_error

_LOCATED: Final = re.compile(r"(?P<reason>.*?)(?: - at `\$\.?(?P<path>[^`]*)`)?", re.DOTALL)
_NAMED: Final = re.compile(r"Object (?P<fault>contains unknown|missing required) field `(?P<name>.*)`", re.DOTALL)
_SURROGATE: Final = re.compile("[\ud800-\udfff]")
_JSON_START: Final = re.compile(rb"(?:\xef\xbb\xbf)?\s*(?:\{|\[\s*[]{])")
_NAME_SHOWN_MAX: Final = 100

OBJECTS_MAX: Final = 100_000
VALUES_MAX: Final = 1_000_000
"""Limits of a JSON body. A section list of the maximum length has up to 60 000 objects and 750 000 fields."""


def parse_parameters(endpoint: Endpoint, path_values: Mapping[str, str], query: bytes) -> Input | None:
    """Return the path and query parameters, or None if the endpoint has none. Raises ApiError."""
    texts = dict(path_values)
    pairs = parse_qsl(query.decode(errors="surrogateescape"), keep_blank_values=True, errors="surrogateescape")
    for name, text in pairs:
        if name not in endpoint.fields or name in path_values:
            accepted_names = (
                ", ".join(field_name for field_name in endpoint.fields if field_name not in path_values) or "none"
            )
            raise invalid_field_error(
                _sanitize_field_name(name), f"unknown parameter; this route accepts {accepted_names}"
            )
        if name in texts and endpoint.fields[name].type != list[str]:
            raise invalid_field_error(name, "the parameter is repeated")
        texts[name] = text
    values = {}
    for name, field in endpoint.fields.items():
        if field.type == list[str]:
            values[field.name] = [_convert_parameter(name, text, str) for key, text in pairs if key == name]
        elif name in texts:
            values[field.name] = _convert_parameter(name, texts[name], field.type)
        elif field.required:
            raise invalid_field_error(name, "the parameter is required")
    return endpoint.parameters(**values) if endpoint.parameters else None


def parse_body(endpoint: Endpoint, content: bytes, content_type: str = "") -> Input | bytes | None:
    """Return the JSON body or the file, or None if the endpoint has none. Raises ApiError."""
    if endpoint.body is None:
        if content:
            raise invalid_field_error("body", "this route takes no body")
        return None
    if endpoint.accepts_file and _is_file(content, content_type):
        return content
    # msgspec checks the length of an array only after it has built every item, so estimate the size first.
    if content.count(b"{") > OBJECTS_MAX or content.count(b",") > VALUES_MAX:
        raise invalid_field_error(
            "body", f"more than {OBJECTS_MAX:,} objects or {VALUES_MAX:,} values; send a shorter list"
        )
    try:
        return msgspec.json.decode(content.removeprefix(BOM_UTF8), type=endpoint.body)
    except msgspec.ValidationError as error:
        raise _invalid_body_error(str(error)) from None
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        remedy = "; send a file with Content-Type: application/octet-stream" if endpoint.accepts_file else ""
        raise invalid_field_error("body", f"expected JSON in UTF-8 ({error}){remedy}") from None


def parse_content_type(content_type: str) -> Message:
    header = Message()
    header["Content-Type"] = content_type
    return header


def _is_file(content: bytes, content_type: str) -> bool:
    """Return False if the body is meant as JSON. By default, clients send no type or that of a form."""
    header = parse_content_type(content_type)
    if _JSON_START.match(content) or header.get_content_subtype().endswith("json"):
        return False
    if header.get_content_maintype() == "multipart":
        remedy = "send the file itself as the body, as with curl -T or --data-binary"
        raise invalid_field_error("body", f"a multipart form is not accepted; {remedy}")
    return True


def _convert_parameter(name: str, text: str, kind: Any) -> Any:
    if _SURROGATE.search(text):
        raise invalid_field_error(name, "expected text in UTF-8")
    try:
        value = msgspec.convert(text, kind, strict=False)
    except msgspec.ValidationError as error:
        raise invalid_field_error(name, _lowercase_first_letter(str(error).replace(" | null", ""))) from None
    if value is None:  # msgspec reads "null" as None, which would drop the filter
        raise invalid_field_error(name, "expected a value; omit the parameter instead")
    return value


def _invalid_body_error(message: str) -> ApiError:
    """Extract the field from msgspec's message, which is the only place that has it."""
    located = _LOCATED.fullmatch(message)
    assert located is not None, "the pattern matches any text"
    reason, path = located["reason"], located["path"]
    if match := _NAMED.fullmatch(reason):
        field = ".".join(filter(None, (path, _sanitize_field_name(match["name"]))))
        return invalid_field_error(field, "unknown field" if "unknown" in match["fault"] else "the field is required")
    return invalid_field_error(path or "body", _lowercase_first_letter(reason))


def _sanitize_field_name(name: str) -> str:
    return _SURROGATE.sub("?", name[:_NAME_SHOWN_MAX])


def _lowercase_first_letter(sentence: str) -> str:
    return sentence[:1].lower() + sentence[1:]
