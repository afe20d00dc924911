"""The `[mail]` table of `aulario.toml`, for sending notices through an SMTP relay."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

MAIL_SECURITY: Final = ("starttls", "tls", "none")
MAIL_LANGUAGES: Final = ("es", "en")
MISSING_LANGUAGE: Final = 'is missing; add language = "en" or language = "es" to [mail] in aulario.toml'

_LABEL: Final = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
DOMAIN_PATTERN: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
_ADDRESS_PATTERN: Final = re.compile(rf"[\w+'-]+(?:\.[\w+'-]+)*@{DOMAIN_PATTERN.pattern}", re.ASCII)


@dataclass(frozen=True, slots=True)
class MailConfig:
    """Settings for mail. `nodes.config.schema.MAIL` describes each; `faculties` has the mailboxes by faculty id."""

    relay: str
    sender: str
    url: str
    security: str = "starttls"
    user: str | None = None
    password_file: Path | None = None
    ca: Path | None = None
    domain: str | None = None
    language: str | None = None
    faculties: Mapping[int, str] = field(default_factory=dict)
    enabled: bool = True
    quiet_ms: int = 60_000
    takeover_ms: int = 300_000


def is_mail_address(text: str) -> bool:
    """Return whether a text is one plain address, which needs no quoting or encoding in a header or an envelope."""
    return _ADDRESS_PATTERN.fullmatch(text) is not None


def split_sender(text: str) -> tuple[str, str]:
    """Return the display name, which may be empty, and the address of `Rooms <rooms@example.edu>`."""
    match = re.fullmatch(r"([^<>]*)<(.*)>", text)
    return ("", text) if match is None else (match[1].strip().strip('"'), match[2])
