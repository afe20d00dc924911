"""The `[web]` table of `aulario.toml`: HTTPS, and the university's name and sign-in."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from nodes.config.oidc import OidcConfig


@dataclass(frozen=True, slots=True)
class WebConfig:
    """Settings for who reaches the web interface, and how.

    socket             the Unix socket that the university's proxy connects to; None if there is no proxy
    hosts              the host names under which browsers reach the proxy or the web interface
    people             the principals that each signed-in user may act as
    public_timetable   whether /horario is served, without sign-in
    certificate, key   the PEM files with which the web interface serves HTTPS; both or neither
    oidc               the built-in sign-in with OpenID Connect; None if it is turned off
    university         the name that pages and calendars show; empty if it is not set
    """

    socket: Path | None = None
    hosts: tuple[str, ...] = ()
    people: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    public_timetable: bool = False
    certificate: Path | None = None
    key: Path | None = None
    oidc: OidcConfig | None = None
    university: str = ""
