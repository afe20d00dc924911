"""Print what `term open` does, or leaves undone, in other terms."""

from collections.abc import Sequence

from nodes.config.cluster import ClusterConfig
from ops.commands.terminal.wrapping import echo
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.time_zone import today
from ops.services.terms.opening import TermRoomList, ends_import_undo, preview_room_list
from ops.services.terms.removed_rooms import find_removed_rooms, propose_closures
from ops.services.terms.term_lists import TermLists
from ops.services.terms.years import find_year_additions
from ops.text.formatting import printable_text
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory


def print_renames(lists: TermLists) -> None:
    translate = get_translations("en")
    for old, new in lists.former_names:
        echo(printable_text(f"note: {translate('room_names.former', old=old, now=new)}"), err=True)
    for step in lists.renames:
        echo(printable_text(f"Also rename {step.describe(translate, for_command=True)}"), err=True)


def print_later_changes(history: RequestHistory, steps: Sequence[TermRoomList]) -> None:
    translate = get_translations("en")
    for step in steps:
        lines = preview_room_list(history, step, translate).lines_by_kind
        if "changed" in lines:
            _print_list(f"Also change in term {step.term}", lines["changed"])
        if "unsuited" in lines:
            _print_list(translate("terms.unsuited", count=len(lines["unsuited"])), lines["unsuited"])


def _print_list(heading: str, lines: Sequence[str]) -> None:
    echo("\n  ".join(map(printable_text, (f"{heading}:", *lines))), err=True)


def note_ended_undos(history: RequestHistory, rooms: TermRoomList, steps: Sequence[TermRoomList]) -> None:
    lists = [rooms, *steps, *find_year_additions(history, rooms)]
    for term in dict.fromkeys(each.term for each in lists if ends_import_undo(history, each)):
        note = f"note: undoing an import in term {term} will no longer reinstate the bookings that it released"
        echo(printable_text(note), err=True)


def note_removed_rooms(history: RequestHistory, config: ClusterConfig, rooms: TermRoomList, *options: str) -> None:
    """Print the commands that close the removed rooms between terms. `options` select the cluster and the key."""
    for closure in propose_closures(history, config, rooms.term, find_removed_rooms(history, rooms), today()):
        command = pasteable_command(
            "room close",
            closure.rooms,
            pasteable_option("--term", closure.term),
            f"--from {closure.first} --until {closure.last} --move --across-terms",
            pasteable_option("--reason", "no longer in use"),
            *options,
        )
        note = f"note: removed rooms can still be booked between terms; to close them, run `{command}`"
        echo(printable_text(note), err=True)
