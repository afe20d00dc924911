"""`aulario term open`: open a term with the rooms in a file, or replace the rooms of an open term."""

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

import click

from es.name_validation import normalize_nfc
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import Receipt
from ops.commands.log.command_log import local_log
from ops.commands.rooms.operator_requests import (
    ReplyDetails,
    ReplyOptions,
    as_option,
    principal_retry_option,
)
from ops.commands.rooms.options.import_files import (
    pasteable_room_options,
    print_room_file_summary,
    read_room_file,
    room_list_options,
)
from ops.commands.rooms.terms.list_sending import RoomListSender
from ops.commands.rooms.terms.room_list_notes import (
    note_ended_undos,
    note_removed_rooms,
    print_later_changes,
    print_renames,
)
from ops.commands.rooms.terms.room_list_prompts import ask_about_renames, ask_to_keep_joined_rooms
from ops.commands.rooms.terms.side_effects import with_side_effects
from ops.commands.terminal.abbreviations import room_list
from ops.commands.terminal.confirmation import yes_option
from ops.commands.terminal.options import FILE_THERE, NAME, cluster_options
from ops.commands.terminal.output import output_option
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.errors import REFUSED, OperationError
from ops.services.logged_settings import current_configuration
from ops.services.server_requests import send_directory_change
from ops.services.terms.joined_rooms import find_outdated_joined_rooms
from ops.services.terms.lifecycle import should_become_current
from ops.services.terms.opening import (
    TermRoomList,
    allocations_released_by,
    preview_room_list,
)
from ops.services.terms.rename_questions import find_rename_questions
from ops.services.terms.renames import RoomListChange
from ops.services.terms.term_lists import plan_term_lists
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import JSON, TABLE
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.requests import RequestLifecycle

Names = tuple[tuple[str, str], ...]


def _describe_change(history: RequestHistory | None, term: str, receipt: Receipt | None) -> ReplyDetails:
    """Describe what a successful command released or affected. In JSON, `released` is null if that is unknown."""
    if history is None and receipt is not None:
        list_command = pasteable_command("allocations", (), pasteable_option("--term", term), "--all")
        echo(
            "note: if the term had sample rooms, their allocations were released; this machine has no up-to-date log, "
            f"so list them on a server with `{list_command}`",
            err=True,
        )
        return ReplyDetails({"released": None}, ())
    released_requests = allocations_released_by(receipt.seq, history) if history and receipt else ()
    lines = [f"released     {describe_allocation(lifecycle)}" for lifecycle in released_requests]
    details = ReplyDetails({"released": list(map(_allocation_json_fields, released_requests))}, lines)
    return details if history is None else with_side_effects(details, history, term, receipt)


def _parse_rename(value: str) -> tuple[str, str]:
    """Parse a room rename, `--renamed OLD=NEW`. Raise click.BadParameter."""
    old, _, new = map(str.strip, normalize_nfc(value).partition("="))
    if not (old and new):
        raise click.BadParameter(f"{value!r} must be OLD=NEW")
    return old, new


@click.command("open")
@click.argument("name", metavar="TERM", type=NAME)
@click.option("--rooms", "file", type=FILE_THERE, required=True, metavar="FILE", help="A CSV file or spreadsheet.")
@room_list_options
@click.option("--forget-answers", is_flag=True, help="Drop the kept meanings and columns.")
@click.option(
    "--renamed",
    type=_parse_rename,
    multiple=True,
    metavar="OLD=NEW",
    help="The room OLD is named NEW in the file. May be repeated.",
)
@click.option("--not-renamed", is_flag=True, help="The other rooms that the file lacks were removed, not renamed.")
@click.option("--all-terms", is_flag=True, help="Give the file's names to the rooms that other terms name differently.")
@click.option("--keep-joined", is_flag=True, help="Accept joined rooms that keep seats or features that a part loses.")
@click.option(
    "--later-terms/--this-term",
    default=True,
    help="Copy changed seats, features and reservations to later terms (the default), or change only TERM.",
)
@click.option("--keep-allocations", is_flag=True, help="Refuse rather than release allocations of sample rooms.")
@yes_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def open_term(
    name: str,
    file: Path,
    renamed: Names,
    not_renamed: bool,
    all_terms: bool,
    keep_joined: bool,
    later_terms: bool,
    keep_allocations: bool,
    yes: bool,
    principal: Principal,
    cluster: ClusterOptions,
    output: str,
    **read_options: Any,
) -> None:
    """Open TERM with the rooms in a file. Requires an operator's key.

    If the term is already open, its rooms are replaced. The file must then include every allocated room, except sample
    rooms, whose allocations are released and listed (in JSON, under `released`).

    The command shows how the file is interpreted, as `aulario room check` does, which rooms change, and which classes
    then lack seats or a required feature. It asks for confirmation. If the file removes a room and adds a similar one,
    it also asks whether that is a rename; with --yes, pass --renamed or --not-renamed.

    A rename applies to the other terms and to the time between terms too, even with --this-term. A file is refused if
    it names a room differently from an overlapping term, unless you pass --all-terms. New rooms are also added to the
    years that TERM overlaps.

    Changed seats, features and reservations are copied to the later terms and to the years, unless you pass
    --this-term. No room is removed from them. The command needs an up-to-date log on this machine.

    Exit status 0 if the term has these rooms, 1 if the file has a problem or the servers refuse, 3 if no primary was
    reached or the outcome is unknown, 130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario term open 2037-2 --rooms rooms.xlsx --dir cluster
      aulario term open 2037-2 --rooms rooms.csv --kind "Workshop=lab" --yes -o json
      aulario term open 2037-2 --rooms rooms.csv --renamed "Oak=Oak Hall"
      aulario term open 2037-2 --rooms rooms.csv --this-term
    """
    config = current_configuration(cluster, local_log(cluster))
    faculties = config.faculty_names()
    room_import = read_room_file(file, faculties, ask=not yes, cluster=cluster, **read_options)
    if output != JSON:
        print_room_file_summary(file, room_import)
    if room_import.catalog is None:
        raise OperationError(f"{file}: {format_count(len(room_import.problems), 'problem')}; nothing was sent", REFUSED)
    history = local_log(cluster).current()
    rooms = TermRoomList(name, room_import.catalog, renamed)
    if not not_renamed:
        known_rooms = RoomListChange(history, config, rooms).own_rooms(all_terms=all_terms)
        questions = find_rename_questions(history, known_rooms)
        confirmed = ask_about_renames(questions, yes=yes)
        renamed = (*renamed, *confirmed)
        not_renamed = len(confirmed) < len(questions)
    rooms = rooms._replace(renamed=renamed)
    plan_lists = partial(plan_term_lists, all_terms=all_terms, later_terms=later_terms)
    lists = plan_lists(history, config, rooms)
    rooms, steps = lists.own, lists.others
    effects = preview_room_list(history, rooms, get_translations("en"))
    if effects.changes is not None and not effects.changes.is_sample:
        for kind, lines in effects.lines_by_kind.items():
            heading = get_translations("en")(f"terms.{kind}", count=len(lines))
            echo("\n  ".join([f"{heading}:", *map(printable_text, lines)]), err=output == JSON)
    elif effects.changes is not None and not yes and not keep_allocations:
        _print_requests_losing_rooms(effects.losing, output)
        keep_allocations = not effects.losing  # the user is about to agree to a change that releases nothing
    if not keep_joined and (joined_changes := find_outdated_joined_rooms(history, rooms)):
        ask_to_keep_joined_rooms(joined_changes, yes=yes)
        keep_joined = True
    common_options = cluster.cluster_flag, principal_retry_option(principal)
    print_renames(lists)
    print_later_changes(history, steps)
    note_ended_undos(history, rooms, steps)
    note_removed_rooms(history, config, rooms, *common_options)
    is_first_term = should_become_current(history, config, name)
    sender = RoomListSender(cluster, config, principal, history, rooms, plan_lists, may_release=not keep_allocations)
    retry_command = pasteable_command(
        "term open",
        [name],
        pasteable_option("--rooms", file),
        *pasteable_room_options(room_import, **read_options),
        *(pasteable_option("--renamed", f"{old}={new}") for old, new in renamed),
        "--not-renamed" if not_renamed else "",
        "--all-terms" if all_terms else "",
        "--keep-joined" if keep_joined else "",
        "" if later_terms else "--this-term",
        "--keep-allocations" if keep_allocations else "",
        "--forget-answers" if read_options["forget_answers"] else "",
        "--yes",
        *common_options,
    )

    def finish(receipt: Receipt | None) -> ReplyDetails:
        if room_import.answers_to_save is not None:
            try:
                send_directory_change(config, room_import.answers_to_save, principal, "keep the answers")
            except OperationError as error:  # the term has its rooms, which the exit status reports
                echo(f"warning: {error}; to keep the answers, run `{retry_command}`", err=True)
        new_history = local_log(cluster).after(receipt)
        if is_first_term:  # only a note, because a script may open a later term first
            use_command = pasteable_command("term use", [name], *common_options)
            note = f"note: the current term has sample rooms; to use this one instead, run `{use_command}`"
            echo(printable_text(note), err=True)
        return _describe_change(new_history, name, receipt)

    question = f"Give term {printable_text(name)} these {format_count(len(room_import.rooms), 'room')}?"
    sender.confirm_and_send(question, yes, ReplyOptions(retry_command, cluster, output), finish)


def _print_requests_losing_rooms(lifecycles: Sequence[RequestLifecycle], output: str) -> None:
    loss_text = (
        f": {format_count(len(lifecycles), 'request')} {'loses its' if len(lifecycles) == 1 else 'lose their'} rooms"
    )
    echo(f"These rooms replace the sample rooms{loss_text if lifecycles else ''}.", err=True)
    for lifecycle in lifecycles:
        echo(f"  {describe_allocation(lifecycle)}", err=output == JSON)


def describe_allocation(lifecycle: RequestLifecycle) -> str:
    """Return an allocation's program, rooms and transaction on one line."""
    transaction = f"transaction {lifecycle.transaction_id} of faculty {lifecycle.faculty_id}"
    return printable_text(f"{lifecycle.display_label}: {room_list(lifecycle.rooms, err=True)} ({transaction})")


def _allocation_json_fields(lifecycle: RequestLifecycle) -> dict[str, Any]:
    return {
        "transaction_id": lifecycle.transaction_id,
        "faculty_id": lifecycle.faculty_id,
        "program": lifecycle.program,
        "group": lifecycle.group or None,
        "rooms": list(lifecycle.rooms),
        "display_name": lifecycle.display_label,
    }
