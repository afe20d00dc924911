"""Read the grid that a command names."""

from collections.abc import Sequence
from pathlib import Path

from ops.commands.rooms.options.import_files import refuse_file
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import read_candidate_tables, read_content
from ops.services.grids.grid_list import GridList, HistoryQuery, read_grid_list


def read_grid_file(
    path: Path,
    query: HistoryQuery,
    term: str,
    *,
    encoding: str | None,
    list_name: str = "",
    left_out: Sequence[str] = (),
    included: Sequence[str] = (),
) -> GridList:
    """Return the list that a grid gives a term. Raises OperationError."""
    try:
        with path.open("rb") as file:
            source = read_candidate_tables(read_content(file), encoding=encoding)
        return read_grid_list(query, term, source, list_name).with_named_choices(left_out, included)
    except InvalidImportFile as error:
        refuse_file(path, error)
