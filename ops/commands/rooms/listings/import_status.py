"""Print the lines of `aulario today` about unattended imports."""

import click

from ops.commands.rooms.options.default_term import find_config_for_log
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.text.formatting import printable_text
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory
lazy from ops.services.imports.status_lines import list_import_lines


def print_import_lines(
    cluster: ClusterOptions, history: RequestHistory, term: str | None, faculty_id: int | None
) -> None:
    """Print nothing for a log that was given by its directory, which may be a backup."""
    if cluster.data_dir is not None or (config := find_config_for_log(cluster, history)) is None:
        return
    translate = get_translations("en")
    lines = list_import_lines(config, history, translate, () if faculty_id is None else (faculty_id,), term)
    if lines:
        click.echo(f"\n{translate('import_status.title')}")
    for line in lines:
        echo(printable_text(f"  {line.subject}: {line.text}"))
