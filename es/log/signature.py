"""Ed25519 signatures for a node's checkpoints and snapshots.

The data is prefixed with a `domain`, so a signature for one kind of data is never valid for another.
"""

from collections.abc import Iterable

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey


def signature_of(data: bytes, domain: bytes, seed: bytes) -> bytes:
    """Sign `domain` + `data` with an Ed25519 seed."""
    return Ed25519PrivateKey.from_private_bytes(seed).sign(domain + data)


def is_signature_of(signature: bytes, data: bytes, domain: bytes, public_keys: Iterable[bytes]) -> bool:
    """Return whether `signature` is a valid signature of `domain` + `data` by any of `public_keys`.

    Pass only the keys of the expected signer, because the result does not say which key matched.
    """
    for key in public_keys:
        try:
            Ed25519PublicKey.from_public_bytes(key).verify(signature, domain + data)
        except InvalidSignature, ValueError:
            continue
        return True
    return False
