"""Store each term's latest import files in `web/lists/`, so that users can download them with their rooms.

A stored file is one line of JSON that describes it, followed by the uploaded bytes. The description ends with the
encoding, unless the file is Unicode or a workbook. The file `KEY.import` beside it holds the id of its import, which is
not known until sending has begun. No file replaces another, because its import may be undone.
"""

import json
import re
import secrets
import threading
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from datetime import date
from pathlib import Path
from typing import Final, NamedTuple

from nodes.keys.key_file import make_directory
from ops.cluster.sign_in_codes import web_directory
from ops.lists.files.tables import stored_file_encoding
from ops.services.imports.list_reader import ReadOptions

FILES_PER_TERM_MAX: Final = 20
FILES_MAX: Final = 60
VERSIONS_MAX: Final = 10
"""The versions of a file count as one toward the other limits, so that a list that is sent often evicts no other."""

_KEY: Final = re.compile(r"[0-9a-f]{32}")
_writing = threading.Lock()


class ImportFile(NamedTuple):
    """An uploaded file and the options with which it was read."""

    data: bytes
    options: ReadOptions
    encoding: str | None = None


class StoredFile(NamedTuple):
    """The description of a stored file. `faculty_ids` are the faculties that its rows name."""

    key: str
    term: str
    name: str
    faculty_ids: Sequence[int]
    stored_us: int
    import_id: str = ""


class FileStore:
    """The import files of one cluster. Its methods block, so call them in a worker."""

    def __init__(self, directory: Path) -> None:
        self._folder = web_directory(directory) / "lists"

    def save(self, term: str, name: str, faculty_ids: Collection[int], file: ImportFile) -> str:
        """Store a file, delete the oldest ones beyond the limits and return its key. Raise OSError."""
        identity = [term, name, sorted(faculty_ids)]
        key = secrets.token_hex(16)
        stored_options = file.options._asdict()
        del stored_options["week_numbers"]  # the log keeps it with the list's answers
        if file.options.duration is None:  # so that earlier releases can read the description
            del stored_options["duration"]
        options = list(stored_options.values())
        encodings = [file.encoding] if file.encoding else []
        description = json.dumps([*identity, options, *encodings], default=date.isoformat).encode()
        with _writing:
            make_directory(self._folder.parent, 0o700)
            make_directory(self._folder, 0o700)
            partial = self._folder / "upload.part"
            partial.write_bytes(description + b"\n" + file.data)
            partial.replace(self._folder / key)
            for stored_file in self._surplus_files(key):
                (self._folder / stored_file.key).unlink(missing_ok=True)
                self._import_id_path(stored_file.key).unlink(missing_ok=True)
        return key

    def record_import(self, key: str, import_id: str) -> None:
        """Record which import a stored file belongs to. If that fails, pages list the two separately."""
        with suppress(OSError):
            self._import_id_path(key).write_text(import_id)

    def list_files(self) -> list[StoredFile]:
        """Return the readable files, newest first."""
        return [stored_file for stored_file, _ in self._read_descriptions()]

    def load(self, key: str) -> tuple[StoredFile, ImportFile] | None:
        """Return a stored file, or None if it is missing or damaged."""
        return self._read_stored_file(key, with_data=True)

    def _read_descriptions(self) -> list[tuple[StoredFile, ImportFile]]:
        entries = (self._read_stored_file(path.name, with_data=False) for path in self._folder.glob("*"))
        return sorted(filter(None, entries), key=lambda entry: -entry[0].stored_us)

    def _surplus_files(self, new_key: str) -> Iterator[StoredFile]:
        """Yield the oldest files beyond the limits. Versions have the same term, name, faculties and sheets."""
        versions: dict[tuple[object, ...], list[StoredFile]] = {}
        # The new file comes first even if the clock was set back.
        for stored_file, file in sorted(self._read_descriptions(), key=lambda entry: entry[0].key != new_key):
            identity = stored_file.term, stored_file.name, tuple(stored_file.faculty_ids), tuple(file.options.sheets)
            versions.setdefault(identity, []).append(stored_file)
        counts_by_term = Counter[str]()
        for files in versions.values():
            term = files[0].term
            if counts_by_term[term] < FILES_PER_TERM_MAX and counts_by_term.total() < FILES_MAX:
                counts_by_term[term] += 1
                yield from files[VERSIONS_MAX:]
            else:
                yield from files

    def _import_id_path(self, key: str) -> Path:
        return self._folder / f"{key}.import"

    def _read_stored_file(self, key: str, *, with_data: bool) -> tuple[StoredFile, ImportFile] | None:
        if not _KEY.fullmatch(key):
            return None
        path = self._folder / key
        try:
            with path.open("rb") as file:
                term, name, faculty_ids, stored_options, *encodings = json.loads(file.readline())
                data = file.read() if with_data else b""
            faculty_id, columns, sheets, first, *others = stored_options
            encoding = encodings[0] if encodings else stored_file_encoding(data)
            options = ReadOptions(faculty_id, columns, sheets, first and date.fromisoformat(first), *others)
            id_path = self._import_id_path(key)
            stored_us = path.stat().st_mtime_ns // 1_000
            import_id = id_path.read_text() if id_path.exists() else ""
            return StoredFile(key, term, name, faculty_ids, stored_us, import_id), ImportFile(data, options, encoding)
        except OSError, ValueError, TypeError:
            return None
