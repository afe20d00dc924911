"""/ejemplos: example lists of rooms and courses, and an exam grid, in the reader's language."""

import csv
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Final

from starlette.requests import Request
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from ops.web.routes import Access, PageRoute
from ops.web.server import run_download_in_worker, translations_for
from ops.web.views.downloads import EXPORTS, table_download_response

_FOLDER: Final = Path(__file__).parents[4] / "data/examples"
_LISTS: Final = {"aulas": "rooms", "cursos": "courses", "examenes": "grid"}
"""The names of the files in `ops/data/examples`, by their names in a URL."""


def build_routes(config: ClusterConfig) -> Sequence[PageRoute]:
    """Return the routes of the example files."""

    def download_example(name: str, request: Request) -> Response:
        translate = translations_for(request)
        path = _FOLDER / f"{name}.{translate.language}.csv"
        headings, *rows = csv.reader(path.read_text(encoding="utf-8").splitlines())
        if name == "courses":
            _replace_faculty_ids_with_names(rows, config.faculty_names())
        typed_rows = []
        for row in rows:
            typed_rows.append([int(cell) if cell.isdecimal() else cell for cell in row])
        return table_download_response(translate(f"examples.file_names.{name}"), request.url.path, headings, typed_rows)

    return [
        PageRoute(
            f"/ejemplos/{url_name}.{suffix}", run_download_in_worker(partial(download_example, name)), Access.STAFF
        )
        for url_name, name in _LISTS.items()
        for suffix in EXPORTS
    ]


def _replace_faculty_ids_with_names(rows: Sequence[list[str]], faculties: Mapping[int, str]) -> None:
    """Replace the faculty id in each row's first cell with its name. The first faculty stands in for missing ones."""
    first_name = next(iter(faculties.values()), "")
    for row in rows:
        row[0] = faculties.get(int(row[0]), first_name)
