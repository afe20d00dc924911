"""Load and validate the certificate with which the web interface serves HTTPS."""

import ssl
from datetime import datetime, timedelta
from pathlib import Path
from typing import NamedTuple

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from nodes.config.cluster import ConfigError


class Certificate(NamedTuple):
    """A certificate with its private key. `names` are the host names and IP addresses for which it is valid."""

    context: ssl.SSLContext
    names: list[str]
    valid_from: datetime
    expires: datetime

    @property
    def renewal_deadline(self) -> datetime:
        """When to warn. The share of its lifetime matters for certificates that last only a few days."""
        return self.expires - min(timedelta(days=14), (self.expires - self.valid_from) / 4)

    def is_valid_for(self, host: str) -> bool:
        host = host.lower()
        return host in self.names or f"*.{host.partition('.')[2]}" in self.names


def load_certificate(path: Path, key_path: Path, host: str | None = None) -> Certificate:
    """Load a certificate chain and its key, for `host` if given. Raise ConfigError, but not if it has expired."""
    try:
        chain_pem = path.read_bytes()
        key_pem = key_path.read_bytes()
    except OSError as error:
        raise ConfigError("", f"could not read {error.filename}: {error.strerror}") from None
    try:
        leaf = x509.load_pem_x509_certificates(chain_pem)[0]
    except ValueError:
        raise ConfigError("", f"{path} has no certificate in PEM format; give a file with BEGIN CERTIFICATE") from None
    try:
        key = load_pem_private_key(key_pem, password=None)
    except TypeError:
        remedy = "decrypt it with `openssl pkey`, because the web interface starts unattended"
        raise ConfigError("", f"the private key in {key_path} is encrypted; {remedy}") from None
    except ValueError, UnsupportedAlgorithm:
        raise ConfigError("", f"{key_path} has no private key in PEM format; give the certificate's key") from None
    if key.public_key() != leaf.public_key():
        remedy = "give the matching key, and put the server's certificate before those of its issuers"
        raise ConfigError("", f"the key in {key_path} does not match the first certificate in {path}; {remedy}")

    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    try:
        context.load_cert_chain(path, key_path, password="")  # without a password, OpenSSL might prompt for one
    except OSError as error:
        raise ConfigError("", f"could not use {path}: {error.strerror}; get a new certificate") from None
    names = _subject_alternative_names(leaf, path)
    certificate = Certificate(context, names, valid_from=leaf.not_valid_before_utc, expires=leaf.not_valid_after_utc)
    if host is not None and not certificate.is_valid_for(host):
        remedy = "get one that is, or set this server's web_host in aulario.toml"
        raise ConfigError("", f"{path} is not valid for {host}, only for {', '.join(certificate.names)}; {remedy}")
    return certificate


def _subject_alternative_names(leaf: x509.Certificate, path: Path) -> list[str]:
    try:
        extension = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        raise ConfigError("", f"{path} has no subjectAltName, which browsers require; get a new certificate") from None
    names = [*extension.get_values_for_type(x509.DNSName), *extension.get_values_for_type(x509.IPAddress)]
    return [str(name).lower() for name in names]
