"""`python -m tests.docs.configuration_page`: write the tables of docs/reference/configuration.md from the schema.

Each table is between two marker comments; the text around them is written by hand.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

from nodes.config import schema
from nodes.config.cluster import PROFILES, TIMING_ORDERS, ServiceConfig, default_faculty
from nodes.config.file import load
from nodes.config.jetstream import JetStreamConfig
from nodes.config.mail import MailConfig
from nodes.config.oidc import CLIENT_SECRET_FILE, OidcConfig

PAGE: Final = Path(__file__).parents[2] / "docs/reference/configuration.md"
ROOT: Final = Path("/")
DEFAULT: Final = load(None, {}, {}, root=ROOT)
TIMING_RANGE: Final = schema.TIMING["grace_ms"].allowed_values
"""The range of all timing values, which the page states once above their table."""

_WEB_DEFAULTS: Final = {
    "web_http": "the host of `http`, port 9681",
    "web_port": "`9680`",
    "web_socket": "",
    "web_host": "the host of `requests`",
}


def rewritten(page: str) -> str:
    """Return the page with each table regenerated from the schema. Raises KeyError for an unknown table."""
    return re.sub(
        r"(?<=<!-- table )(\w+)( -->\n).*?(?=<!-- end -->)",
        lambda match: f"{match[1]}{match[2]}{TABLES[match[1]]()}",
        page,
        flags=re.DOTALL,
    )


def _top() -> str:
    return _part(
        DEFAULT,
        schema.TOP_SCALARS,
        terms="any term",
        min_copies="`1`; `2` with three or more servers and no `[engine]`",
        catalog="sample rooms: 380 classrooms, 60 labs",
        time_zone="the machine's",
        base_port="the ports below",
    )


def _timing() -> str:
    profiles = {name: {"profile": name, **asdict(timing)} for name, timing in PROFILES.items()}
    keys = {
        name: key._replace(allowed_values=_order(name)) if key.allowed_values == TIMING_RANGE else key
        for name, key in schema.TIMING.items()
    }
    heads = " | ".join(f"`{name}`" for name in profiles)
    return _table(heads, keys, lambda name: " | ".join(_format_value(values[name]) for values in profiles.values()))


def _order(name: str) -> str:
    """Describe the timing settings that are upper bounds for the setting `name`."""
    return "; ".join(
        f"{'≤' if order.equal_allowed else '<'} `{order.greater}_ms`"
        for order in TIMING_ORDERS
        if name == f"{order.lesser}_ms"
    )


def _limits() -> str:
    return _part(DEFAULT.limits, schema.LIMITS)


def _servers() -> str:
    return _part(DEFAULT.servers[0], schema.SERVER, name="", data="`server-NAME`", **_WEB_DEFAULTS)


def _witness() -> str:
    return _part(DEFAULT.witness, schema.WITNESS)


def _engine() -> str:
    described_defaults = {"urls": "", "stream": "`cluster_id`", "credentials": "", "ca": ""}
    return _part(JetStreamConfig((), ""), schema.ENGINE, **described_defaults)


def _faculties() -> str:
    return _part(
        default_faculty(1, ROOT),
        schema.FACULTY,
        id="",
        name="`Facultad ID`",
        pattern="`async` for odd ids, `lbb` for even ones",
        data="`faculty-ID`",
        programs="",
    )


def _dates() -> str:
    return _table("default", schema.DATES, lambda _: "")


def _web() -> str:
    return _part(
        DEFAULT.web, schema.WEB, socket="", hosts="", people="", university="", certificate="", key="", oidc=""
    )


def _oidc() -> str:
    without_default = ("issuer", "client_id", "url", "domains", "ca", "required_claims", "requester_claims")
    defaults = OidcConfig("", "", "", (), ROOT / CLIENT_SECRET_FILE)
    return _part(defaults, schema.OIDC, **dict.fromkeys(without_default, ""))


def _mail() -> str:
    without_default = ("relay", "sender", "url", "user", "password_file", "ca", "domain", "language", "faculties")
    return _part(MailConfig("", "", ""), schema.MAIL, **dict.fromkeys(without_default, ""))


def _parts() -> str:
    return _part(ServiceConfig("", "", ""), schema.PART, name="", endpoint="", http="", data="")


def _part(part: Any, keys: Mapping[str, schema.ConfigKey], **described_defaults: str) -> str:
    """Return the table of a configuration section. `described_defaults` replaces defaults that are not one value."""
    values = asdict(part)
    return _table(
        "default",
        keys,
        lambda name: described_defaults[name] if name in described_defaults else _format_value(values[name]),
    )


def _format_value(value: object) -> str:
    if isinstance(value, bool):
        return f"`{str(value).lower()}`"
    return f"`{value.relative_to(ROOT) if isinstance(value, Path) else value}`"


def _table(default_heads: str, keys: Mapping[str, schema.ConfigKey], default: Callable[[str], str]) -> str:
    head = f"| key | {default_heads} | values | meaning |"
    rows = (f"| `{name}` | {default(name)} | {key.allowed_values} | {key.description} |" for name, key in keys.items())
    return "\n".join([head, "|---" * (head.count("|") - 1) + "|", *rows, ""])


TABLES: Final[Mapping[str, Callable[[], str]]] = {
    "top": _top, "timing": _timing, "limits": _limits,
    "servers": _servers, "witness": _witness, "engine": _engine, "faculties": _faculties, "dates": _dates,
    "web": _web, "oidc": _oidc, "mail": _mail, "parts": _parts,
}  # fmt: skip


if __name__ == "__main__":
    PAGE.write_text(rewritten(PAGE.read_text(encoding="utf-8")), encoding="utf-8")
