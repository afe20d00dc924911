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
)
from ops.commands.rooms.terms.side_effects import with_side_effects
from ops.commands.terminal.abbreviations import room_list
from ops.commands.terminal.confirmation import ask_confirmation, yes_option
from ops.commands.terminal.options import FILE_THERE, NAME, cluster_options
from ops.commands.terminal.output import output_option
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.time_zone import today
from ops.errors import REFUSED, OperationError
from ops.services.logged_settings import current_configuration
from ops.services.server_requests import send_directory_change
from ops.services.terms.later_terms import plan_later_terms
from ops.services.terms.lifecycle import should_become_current
from ops.services.terms.opening import (
    TermRoomList,
    allocations_released_by,
    preview_room_list,
)
from ops.services.terms.renames import RoomListChange
from ops.services.terms.term_lists import plan_term_lists
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import JSON, TABLE
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.catalog_preview import CatalogPreview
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
@click.option("--all-terms", is_flag=True, help="Give the rooms the file's names in overlapping terms too.")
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
    all_terms: bool,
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
    then lack seats or a required feature. It asks for confirmation, and also if an allocated room seems to have been
    renamed; with --yes, use --renamed instead.

    A room must have one name in terms that overlap, so a file that would give it another is refused. --all-terms
    renames it in each of those terms. New rooms are also added to the years that TERM overlaps. All terms change
    together, or none does. If someone else changes the rooms meanwhile, both changes are kept; if they concern the same
    room, the command asks again, or refuses with --yes.

    Changed seats, features and reservations are copied to the later terms and to the years, unless you pass
    --this-term. No room is removed from them. The command needs an up-to-date log on this machine.

    Exit status 0 if the term has these rooms, 1 if the file has a problem or the servers refuse, 3 if no primary was
    reached or the outcome is unknown, 130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario term open 2037-2 --rooms rooms.xlsx --dir cluster
      aulario term open 2037-2 --rooms rooms.csv --kind "Workshop=lab" --yes -o json
      aulario term open 2037-2 --rooms rooms.csv --renamed "Oak=Oak Hall" --all-terms
      aulario term open 2037-2 --rooms rooms.csv --this-term
    """
    config = current_configuration(cluster, local_log(cluster))
    faculties = config.faculty_names()
    room_import = read_room_file(file, faculties, ask=not yes, cluster=cluster, **read_options)
    if output != JSON:
        print_room_file_summary(file, room_import)
    if room_import.catalog is None:
        raise OperationError(f"{file}: {format_count(len(room_import.problems), 'problem')}; nothing was sent", REFUSED)
    rooms = TermRoomList(name, room_import.catalog, renamed)
    history = local_log(cluster).current()
    effects = preview_room_list(history, rooms, get_translations("en"))
    if effects.changes is not None and not effects.changes.is_sample:
        for kind, lines in effects.lines_by_kind.items():
            heading = get_translations("en")(f"terms.{kind}", count=len(lines))
            echo("\n  ".join([f"{heading}:", *map(printable_text, lines)]), err=output == JSON)
    if effects.changes is not None and not yes:
        if effects.changes.is_sample and not keep_allocations:
            _print_requests_losing_rooms(effects.losing, output)
            keep_allocations = not effects.losing  # the user is about to agree to a change that releases nothing
        renamed = (*renamed, *_confirm_renames(effects.changes))
    rooms = rooms._replace(renamed=renamed)
    common_options = cluster.cluster_flag, principal_retry_option(principal)
    rooms, steps = _compare_with_other_terms(RoomListChange(history, config, rooms), all_terms)
    if later_terms:
        steps = plan_later_terms(history, config, rooms, today(), steps)
        print_later_changes(history, steps)
    note_ended_undos(history, rooms, steps)
    note_removed_rooms(history, config, rooms, *common_options)
    is_first_term = should_become_current(history, config, name)
    plan_lists = partial(plan_term_lists, all_terms=all_terms, later_terms=later_terms)
    sender = RoomListSender(cluster, config, principal, history, rooms, plan_lists, may_release=not keep_allocations)
    retry_command = pasteable_command(
        "term open",
        [name],
        pasteable_option("--rooms", file),
        *pasteable_room_options(room_import, **read_options),
        *(pasteable_option("--renamed", f"{old}={new}") for old, new in renamed),
        "--all-terms" if all_terms else "",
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


def _compare_with_other_terms(change: RoomListChange, all_terms: bool) -> tuple[TermRoomList, Sequence[TermRoomList]]:
    """Return the term's list, and print and return the renames in other terms. Raises TwoRoomNames."""
    rooms, steps = change.plan(all_terms=all_terms)
    for step in steps:
        echo(printable_text(f"Also rename {step.describe(get_translations('en'), for_command=True)}"), err=True)
    for old, new in change.possible_renames().items():
        options = f"{pasteable_option('--renamed', f'{old}={new}')} --all-terms"
        note = f"note: an overlapping term still has {old}; if {new} is the same room, use {options}"
        echo(printable_text(note), err=True)
    return rooms, [step.rooms for step in steps]


def _print_requests_losing_rooms(lifecycles: Sequence[RequestLifecycle], output: str) -> None:
    loss_text = (
        f": {format_count(len(lifecycles), 'request')} {'loses its' if len(lifecycles) == 1 else 'lose their'} rooms"
    )
    echo(f"These rooms replace the sample rooms{loss_text if lifecycles else ''}.", err=True)
    for lifecycle in lifecycles:
        echo(f"  {describe_allocation(lifecycle)}", err=output == JSON)


def _confirm_renames(preview: CatalogPreview) -> Names:
    """Ask the user to confirm apparent room renames.

    Return the confirmed (old, new) names. Raise click.UsageError if there is no terminal to ask on.
    """
    questions = [(printable_text(old), printable_text(new)) for old, new in preview.questions.items()]
    if len(questions) == 1:
        [(old, new)] = questions
        ask_confirmation(f"Was the allocated room {old} renamed to {new}?", yes=False)
    elif questions:
        for old, new in questions:
            echo(f"  {old} -> {new}", err=True)
        ask_confirmation(f"Were these {len(questions)} allocated rooms renamed as shown?", yes=False)
    return tuple(preview.questions.items())


def describe_allocation(lifecycle: RequestLifecycle) -> str:
    """Return an allocation's program, rooms and transaction on one line."""
    transaction = f"transaction {lifecycle.transaction_id} of faculty {lifecycle.faculty_id}"
    return printable_text(f"{lifecycle.display_label}: {room_list(lifecycle.rooms)} ({transaction})")


def _allocation_json_fields(lifecycle: RequestLifecycle) -> dict[str, Any]:
    return {
        "transaction_id": lifecycle.transaction_id,
        "faculty_id": lifecycle.faculty_id,
        "program": lifecycle.program,
        "group": lifecycle.group or None,
        "rooms": list(lifecycle.rooms),
        "display_name": lifecycle.display_label,
    }
