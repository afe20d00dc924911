"""The stored form of transaction ids, and the keys used to look transactions up (requirement A10)."""

from collections.abc import Mapping
from hashlib import blake2b, sha256

KEY_BYTES = 16
_STRING_KEY = 1 << 32
_DIGEST_KEY = 2 << 32
ACT_KEY_PREFIX = b"\xff"
_TEXT_BYTES_MAX = 40
_DIGEST_BYTES = 20
"""Finding a collision takes 2⁸⁰ attempts, and would harm only the faculty that sends the two ids."""


def request_id_of(transaction_id: str) -> str | bytes:
    """Convert a transaction id to its stored form: 16 bytes for a lowercase UUID, otherwise the unchanged string.

    `transaction_id_of` is the exact inverse.
    """
    if len(transaction_id) != 36:
        return transaction_id
    digits = transaction_id.replace("-", "")
    try:
        raw = bytes.fromhex(digits)
    except ValueError:
        return transaction_id
    text = transaction_id
    is_canonical = len(raw) == 16 and raw.hex() == digits and text[8] == text[13] == text[18] == text[23] == "-"
    return raw if is_canonical else transaction_id


def transaction_id_of(request_id: str | bytes) -> str:
    """Convert a stored request id back to the transaction id that the client sent."""
    if isinstance(request_id, str):
        return request_id
    digits = request_id.hex()
    return f"{digits[:8]}-{digits[8:12]}-{digits[12:16]}-{digits[16:20]}-{digits[20:]}"


def request_id_key(request_id: str | bytes) -> bytes:
    """Return a transaction id's 16-byte lookup key: the UUID's bytes, or a truncated SHA-256 for any other id."""
    return request_id if isinstance(request_id, bytes) else sha256(request_id.encode()).digest()[:KEY_BYTES]


def admin_command_key(actor: str, request_id: str | bytes) -> bytes:
    """Return the key under which an operator's command, such as a correction, is stored to detect retries.

    It never collides with the key of a room request (`transaction_lookup_key`).
    """
    id_bytes = request_id if isinstance(request_id, bytes) else request_id.encode()
    return ACT_KEY_PREFIX + blake2b(actor.encode() + b"\0" + id_bytes, digest_size=_DIGEST_BYTES).digest()


def transaction_lookup_key(faculty_id: int, request_id: str | bytes) -> bytes:
    """Return the lookup key of a transaction, unique for each pair of faculty and request id.

    A key takes 21 bytes for a UUID and at most 45 for other ids. Long ids are replaced by a digest, because a faculty
    may have two million ids of up to 800 bytes each. `faculty_id` must not exceed `limits.ID_MAX`.
    """
    if isinstance(request_id, bytes):
        return faculty_id.to_bytes(5, "big") + request_id
    text = request_id.encode()
    if len(text) <= _TEXT_BYTES_MAX:
        return (_STRING_KEY | faculty_id).to_bytes(5, "big") + text
    return (_DIGEST_KEY | faculty_id).to_bytes(5, "big") + blake2b(text, digest_size=_DIGEST_BYTES).digest()


def decode_lookup_key(key: bytes, long_ids: Mapping[bytes, str]) -> tuple[int, str | bytes]:
    """Decode a `transaction_lookup_key` into its faculty id and request id.

    The key of a long request id contains only a digest; `long_ids` maps such keys to their ids.
    """
    faculty_id = int.from_bytes(key[1:5], "big")
    id_bytes = key[5:]
    if not key[0]:
        return faculty_id, id_bytes
    return faculty_id, long_ids[key] if has_digest(key) else id_bytes.decode()


def has_digest(key: bytes) -> bool:
    """Return whether a `transaction_lookup_key` contains a digest instead of the request id itself."""
    return key[0] == _DIGEST_KEY >> 32
