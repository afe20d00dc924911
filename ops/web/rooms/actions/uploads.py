"""In-memory storage for form data that is too large for a URL: uploaded files and room selections."""

from __future__ import annotations

import secrets
from collections import OrderedDict
from typing import Final, Generic, TypeVar

UPLOADS_MAX: Final = 50
"""Beyond this number the oldest entry is evicted, and its file must be uploaded again."""

Upload = TypeVar("Upload")


class Uploads(Generic[Upload]):
    """A bounded store of uploads, keyed by a random token that appears in the URL of the next page."""

    def __init__(self) -> None:
        self._kept: OrderedDict[str, Upload] = OrderedDict()

    def keep(self, upload: Upload) -> str:
        """Store an upload and return its key."""
        key = secrets.token_urlsafe(12)
        self._kept[key] = upload
        if len(self._kept) > UPLOADS_MAX:
            self._kept.popitem(last=False)
        return key

    def get(self, key: str) -> Upload | None:
        """Return the upload with this key, or None if it is unknown or was evicted."""
        return self._kept.get(key)
