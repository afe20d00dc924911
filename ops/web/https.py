"""The web interface's HTTPS listener and its certificate."""

import socket
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import ip_address
from pathlib import Path
from typing import Any, Final, NamedTuple

from nodes.config.cluster import HOST, ClusterConfig, ConfigError, http_address
from nodes.config.web_interfaces import WebInterfaceConfig, spans_machines
from nodes.process.jobs import JobStatus
from ops.cluster.listen_address import LOOPBACK, IpAddress, open_listener
from ops.config.certificate import load_certificate

CLOCK_SKEW_S: Final = 5
"""How far a proxy's clock may be behind this machine's."""


class ReloadingCertificate:
    """A certificate that follows its files, so that a renewal needs no restart.

    While the files are unusable, for example when only one has been replaced, the previous certificate stays in use.

    nginx resumes a TLS session even if it rejected the session's certificate, and then repeats the rejection. Only the
    context that created a session can resume it, so the context is replaced whenever a rejection may be outdated: when
    the files change, and when the certificate becomes valid.
    """

    def __init__(self, path: Path, key_path: Path, host: str | None) -> None:
        """Raises ConfigError."""
        self._path = path
        self._key_path = key_path
        self._host = host
        self._lock = threading.Lock()  # another thread serves the status
        self._contents = self._read_files()
        self._current = load_certificate(path, key_path, host)
        self._error: str | None = None
        self._job = JobStatus(last_success_s=time.time())
        self._was_premature = self._is_premature()

    def names(self) -> list[str]:
        return self._current.names

    def context(self) -> ssl.SSLContext:
        """Return the context for a new connection. An SNI callback would keep the first context's sessions."""
        self._reload_if_changed()
        return self._current.context

    def status(self) -> dict[str, Any]:
        self._reload_if_changed()
        return {
            "path": str(self._path),
            "key_path": str(self._key_path),
            "expires": self._current.expires.isoformat(),
            "expires_in_s": round(self._current.expires.timestamp() - time.time()),
            "needs_renewal": time.time() > self._current.renewal_deadline.timestamp(),
            "error": self._error,
        }

    def job(self) -> JobStatus:
        """Return the status of renewals. One that is overdue counts as an error."""
        if self.status()["needs_renewal"] and not self._job.failing:
            self._job.record_error(f"{self._path} is valid only until {self._current.expires.date()}")
        return self._job

    def _is_premature(self) -> bool:
        """Return whether a proxy may still reject the certificate as not yet valid."""
        return time.time() < self._current.valid_from.timestamp() + CLOCK_SKEW_S

    def _reload_if_changed(self) -> None:
        with self._lock:
            contents = self._read_files()
            has_become_valid = self._was_premature and not self._is_premature()
            if contents == self._contents and not has_become_valid:
                return
            self._contents = contents
            try:
                self._current = load_certificate(self._path, self._key_path, self._host)
                self._error = None
                self._job.record_success()
            except ConfigError as error:
                self._error = error.why
                self._job.record_error(error.why)
            self._was_premature = self._is_premature()

    def _read_files(self) -> tuple[bytes, bytes] | None:
        try:
            return self._path.read_bytes(), self._key_path.read_bytes()
        except OSError:
            return None


class HttpsListener(NamedTuple):
    socket: socket.socket
    certificate: ReloadingCertificate


@contextmanager
def open_https_listener(
    config: ClusterConfig, interface: WebInterfaceConfig, listen: IpAddress | None
) -> Iterator[HttpsListener | None]:
    """Listen on `listen`, or else on the machine's address. Raises ConfigError, OSError or OperationError.

    Yield None if there is no certificate, or if the address is 127.0.0.1, which stays plain HTTP for commands.
    """
    if config.web.certificate is None or config.web.key is None:
        yield None
        return
    host = http_address(config.server(interface.name).requests)[0]
    if host in (HOST, "localhost") and interface.https_host is not None:
        host = interface.https_host  # a cluster on one machine has no other address
    try:
        address = listen or ip_address(socket.gethostbyname(host))
    except OSError as error:
        raise ConfigError("", f"could not resolve {host}: {error.strerror}; give the address to listen on") from None
    if address.is_unspecified:
        raise ConfigError("", f"cannot serve HTTPS on {address}, because {LOOPBACK} stays plain HTTP; give one address")
    if address == LOOPBACK:
        yield None
        return
    certificate = ReloadingCertificate(config.web.certificate, config.web.key, interface.https_host)
    # While the interface starts, a refused connection sends a client to another machine at once.
    with open_listener("the web server", address, interface.port, listen_later=spans_machines(config)) as listener:
        yield HttpsListener(listener, certificate)
