"""Internal: the names with which earlier releases read a list."""

from collections.abc import Mapping
from typing import Any, Final

from ops.lists.answers.meanings import Answers
from ops.lists.files.diagnostics import TERMINAL_TEMPLATES
from ops.lists.files.tables import DecodedFile
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import RequestImport, read_list
from ops.message_catalog import load_catalog

SENTENCES: Final = {
    code: template.replace("{a", "{0").replace("{b", "{1").replace("{c", "{2")
    for code, template in (load_catalog("en")["lists"]["remarks"] | TERMINAL_TEMPLATES).items()
}


def read_requests(
    data: bytes | DecodedFile,
    term: str,
    faculties: Mapping[int, str],
    *,
    details: TermDetails | None = None,
    answers: Answers | None = None,
    **options: Any,
) -> RequestImport:
    """Call `read_list` with the fields of `ListOptions` as separate arguments."""
    return read_list(data, ListOptions(term, faculties, details=details or TermDetails(), **options), answers)
