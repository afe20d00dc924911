"""The Prometheus job that probes a cluster's public address through the blackbox exporter."""

from typing import Final, NamedTuple
from urllib.parse import SplitResult, urlsplit

PROBE_JOB: Final = "aulario-probe"
EXPORTER_ADDRESS: Final = "127.0.0.1:9115"
EXPORTER_MODULE: Final = "http_2xx"
"""The exporter's default configuration has this module."""

PROBE_INTERVAL_S_MIN: Final = 5
"""The interval also limits a probe's duration, and nginx needs a few seconds to leave a lost machine."""

DEFAULT_PATH: Final = "/status"
"""It needs neither a sign-in nor a primary, whose absence other alerts report."""


class Probe(NamedTuple):
    """A cluster's public URL, and the host:port of the blackbox exporter that requests it."""

    cluster: str
    url: str
    exporter: str

    @property
    def labels(self) -> dict[str, str]:
        # As a label instead of a job's parameter, the target lets several clusters share the job.
        return {"cluster": self.cluster, "instance": self.url, "__param_target": self.url}


def parse_probe_url(text: str) -> str:
    """Return the URL to probe, with the default path if it has none. Raises ValueError."""
    parts = _split_url(text)
    if parts is None or parts.scheme not in ("http", "https"):
        raise ValueError("not an HTTP address; give a URL such as https://rooms.example.edu")
    if parts.username is not None:
        raise ValueError("a password in the URL would appear in alerts; give a URL that needs no sign-in")
    if parts.path in ("", "/"):
        parts = parts._replace(path=DEFAULT_PATH)
    return parts.geturl()


def parse_exporter_address(text: str) -> str:
    """Return `text` if it is a host and a port. Raises ValueError."""
    parts = _split_url(f"//{text}")
    if parts is None or parts.port is None or parts.netloc != text or parts.username is not None:
        raise ValueError(f"not a host and a port; give an address such as {EXPORTER_ADDRESS}")
    return text


def _split_url(text: str) -> SplitResult | None:
    """Return the parts of a URL, or None if its host or port is invalid."""
    try:
        parts = urlsplit(text)
        is_valid = bool(parts.hostname) and parts.port != 0 and " " not in parts.netloc
    except ValueError:
        return None
    return parts if is_valid else None
