"""Read a list for a term without dates."""

from typing import Any

from ops.lists.list_options import ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.requests import read_list
from projections.rooms.domain.meeting_times import hour_texts
from projections.rooms.domain.requirements import ANY


def read(text: str, **options: Any) -> RequestImport:
    return read_list(text.encode(), ListOptions("2026-2", {1: "Ingeniería"}, faculty_id=1, **options))


def sections(result: RequestImport) -> list[tuple[str, str, str]]:
    """Return the program, section and meeting times of each request."""
    requirements_list = [(request.program, request.fit or ANY) for request in result.requests]
    return [
        (program, requirements.group, ", ".join(hour_texts(requirements.hours)))
        for program, requirements in requirements_list
    ]


def read_file(data, **options):
    return read_list(data, ListOptions("2026-2", {1: "Ingeniería"}, faculty_id=1, **options))


def notes(result, code):
    return [note.lines for note in result.notes if note.code == code]
