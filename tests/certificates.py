"""Certificates for tests of HTTPS, issued by one throwaway authority.

Python's default context requires key identifiers, and an authority's key usage and critical constraints.
"""

import ssl
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

VALIDITY_DAYS = 365
_AUTHORITY_KEY = ec.generate_private_key(ec.SECP256R1())
_AUTHORITY_NAME = x509.Name.from_rfc4514_string("CN=Test authority")
_AUTHORITY_USAGE = x509.KeyUsage(
    digital_signature=False,
    content_commitment=False,
    key_encipherment=False,
    data_encipherment=False,
    key_agreement=False,
    key_cert_sign=True,
    crl_sign=False,
    encipher_only=False,
    decipher_only=False,
)


def _sign(subject, key, days, extensions, signing_key=_AUTHORITY_KEY, lifetime_days=VALIDITY_DAYS):
    expires = datetime.now(UTC) + timedelta(days=days)
    valid_from = expires - timedelta(days=lifetime_days)
    builder = x509.CertificateBuilder(
        _AUTHORITY_NAME, subject, key.public_key(), x509.random_serial_number(), valid_from, expires
    )
    key_identifiers = [
        x509.SubjectKeyIdentifier.from_public_key(key.public_key()),
        x509.AuthorityKeyIdentifier.from_issuer_public_key(_AUTHORITY_KEY.public_key()),
    ]
    for extension in (*extensions, *key_identifiers):
        builder = builder.add_extension(extension, critical=isinstance(extension, x509.BasicConstraints))
    return builder.sign(signing_key, hashes.SHA256())


AUTHORITY = _sign(
    _AUTHORITY_NAME, _AUTHORITY_KEY, 300, [x509.BasicConstraints(ca=True, path_length=None), _AUTHORITY_USAGE]
)


def write_certificate(
    directory, *hosts, days=90, lifetime_days=VALIDITY_DAYS, encryption=None, is_trusted=True
) -> x509.Certificate:
    """Write rooms.pem, with its issuer, and rooms.key to `directory`, and return the certificate.

    It expires in `days`, after a validity of `lifetime_days`.
    """
    key = ec.generate_private_key(ec.SECP256R1())
    names = [x509.IPAddress(ip_address(host)) if host[0].isdigit() else x509.DNSName(host) for host in hosts]
    extensions = [x509.SubjectAlternativeName(names)] if names else []
    signing_key = _AUTHORITY_KEY if is_trusted else key
    certificate = _sign(x509.Name.from_rfc4514_string("CN=Rooms"), key, days, extensions, signing_key, lifetime_days)
    directory.mkdir(exist_ok=True)
    (directory / "rooms.pem").write_bytes(certificate.public_bytes(Encoding.PEM) + AUTHORITY.public_bytes(Encoding.PEM))
    key_pem = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, encryption or NoEncryption())
    (directory / "rooms.key").write_bytes(key_pem)
    return certificate


def client_context() -> ssl.SSLContext:
    """Return a context that checks host names, and trusts only the test authority."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=AUTHORITY.public_bytes(Encoding.DER))
    return context
