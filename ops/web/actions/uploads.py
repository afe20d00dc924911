"""In-memory storage for form data that is too large for a URL: uploaded files and room selections."""

import secrets
from collections import OrderedDict
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import WARNINGS
from ops.text.diagnostics import diagnostics_in_words
from ops.text.translations import get_translations

UPLOADS_MAX: Final = 50
"""Beyond this number the oldest entry is evicted, and its file must be uploaded again."""

MEMORY_BYTES_MAX: Final = 500_000_000
"""The same for the estimated memory of a store's entries. The newest entry is kept whatever its size."""

_BYTES_PER_FILE_BYTE: Final = 25  # a short cell becomes a string object
_BYTES_PER_ROW: Final = 4_000  # a request with its preview and result


def estimate_parsed_bytes(data: bytes, row_count: int) -> int:
    """Estimate the memory of a parsed file. The size alone says little about a spreadsheet, which is compressed."""
    return len(data) * _BYTES_PER_FILE_BYTE + row_count * _BYTES_PER_ROW


class Uploads[Upload]:
    """A bounded store of uploads, keyed by a random token that appears in the URL of the next page."""

    def __init__(self, limit: int = UPLOADS_MAX) -> None:
        self._max_uploads = limit
        self._uploads: OrderedDict[str, Upload] = OrderedDict()
        self._bytes_by_key: dict[str, int] = {}

    def store(self, upload: Upload, memory_bytes: int = 0) -> str:
        """Store an upload and return its key. Small entries may omit `memory_bytes`."""
        key = secrets.token_hex(12)
        self._uploads[key] = upload
        self._bytes_by_key[key] = memory_bytes
        while len(self._uploads) > 1 and self._is_over_limit():
            oldest_key, _ = self._uploads.popitem(last=False)
            del self._bytes_by_key[oldest_key]
        return key

    def _is_over_limit(self) -> bool:
        return len(self._uploads) > self._max_uploads or sum(self._bytes_by_key.values()) > MEMORY_BYTES_MAX

    def get(self, key: str) -> Upload | None:
        """Return the upload with this key, or None if it is unknown or was evicted."""
        return self._uploads.get(key)


class FileReview(NamedTuple):
    """What the top of a preview shows about its file.

    upload_url: The address to which the upload form posts.
    columns_url: The address of the page for choosing the file's columns and sheets.
    all_sheets_form: The form fields that read the other sheets with the same columns too; empty if there are none.
    same_file_form: The form fields that read the file again in the same way.
    """

    upload_url: str
    columns_url: str
    notes: Sequence[Diagnostic]
    all_sheets_form: Mapping[str, str]
    same_file_form: Mapping[str, str]

    def for_preview(self, key: str) -> FileReview:
        """Return the review whose forms and link name their preview, so that the next preview keeps its choices."""
        fields = {"anterior": key, "pendientes": ""}
        return self._replace(
            columns_url=f"{self.columns_url.partition('?')[0]}?anterior={key}",
            all_sheets_form=self.all_sheets_form and {**self.all_sheets_form, **fields},
            same_file_form={**self.same_file_form, **fields},
        )

    def warnings(self, language: str) -> Sequence[str]:
        """Return the translated notes that the user should see first."""
        sentences = diagnostics_in_words(
            [note for note in self.notes if note.code in WARNINGS], get_translations(language)
        )
        return [f"{sentence[:1].upper()}{sentence[1:]}" for sentence in sentences]
