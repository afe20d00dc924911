"""Ask for a room list when a command shows sample rooms that cannot be booked."""

from ops.commands.rooms.options.default_term import find_config_for_log
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.text.formatting import printable_text
from projections.rooms.history.store import RequestHistory


def print_sample_room_note(cluster: ClusterOptions, history: RequestHistory, term_name: str) -> None:
    """Print the command that loads a room list to stderr, if `sample_rooms = false` leaves the term without rooms."""
    term = history.terms.get(term_name)
    if term is not None and (term.closed_seq is not None or not term.catalog.is_sample):
        return
    config = find_config_for_log(cluster, history)
    if config is None or config.sample_rooms:
        return
    if term is None and config.catalog is not None:  # the term will open with the configured rooms
        return
    command = pasteable_command("term open", [term_name], "--rooms FILE", cluster.cluster_flag)
    note = f"note: term {term_name} has only sample rooms, which cannot be booked; first load yours: `{command}`"
    echo(printable_text(note), err=True)
