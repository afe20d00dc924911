"""`aulario room edit`: change one room's name, seats, features, reservations or departments."""

from collections.abc import Sequence
from functools import partial
from typing import Any, NamedTuple

import click

from nodes.rooms.principals import Principal
from ops.commands.log.command_log import local_log
from ops.commands.rooms.correction_submission import dry_run_option
from ops.commands.rooms.operator_requests import (
    FACULTY_ID,
    ReplyOptions,
    as_option,
    principal_retry_option,
)
from ops.commands.rooms.options.known_faculty import require_current_faculty
from ops.commands.rooms.terms.list_sending import RoomListSender
from ops.commands.rooms.terms.room_list_notes import note_ended_undos, print_later_changes, print_renames
from ops.commands.rooms.terms.room_list_prompts import ask_to_change_joined_rooms
from ops.commands.terminal.confirmation import yes_option
from ops.commands.terminal.options import NAME, NON_EMPTY_NAME, cluster_options
from ops.commands.terminal.output import output_option, print_json
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.services.logged_settings import current_configuration
from ops.services.terms.opening import preview_room_list
from ops.services.terms.room_edits import RoomEdit, TypedRoom, parse_room_edit, require_editable_room
from ops.services.terms.term_lists import plan_term_lists
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from ops.text.translations import get_translations
from projections.rooms.domain.catalog import SEATS_MAX, Room


class RoomOptions(NamedTuple):
    """The options with the room's new values. An omitted option leaves its value as it is."""

    name: str | None
    seats: int | None
    features: str | None
    departments: str | None
    kept_for: Sequence[int]
    for_everyone: bool

    def fill_in(self, room: Room) -> TypedRoom:
        shown = TypedRoom.of(room)
        changes_owners = self.kept_for or self.for_everyone
        return TypedRoom(
            name=shown.name if self.name is None else self.name,
            seats=shown.seats if self.seats is None else str(self.seats),
            features=shown.features if self.features is None else self.features,
            owner_ids=list(map(str, self.kept_for)) if changes_owners else shown.owner_ids,
            departments=shown.departments if self.departments is None else self.departments,
        )

    def pasteable(self) -> list[str]:
        values = [("--name", self.name), ("--seats", self.seats), ("--features", self.features)]
        values.append(("--departments", self.departments))
        values += [("--kept-for", faculty_id) for faculty_id in self.kept_for]
        options = [pasteable_option(option, value) for option, value in values if value is not None]
        return [*options, "--for-everyone"] if self.for_everyone else options

    def check(self, *, this_term: bool) -> None:
        """Raise click.UsageError if the options change nothing, or contradict each other."""
        if not self.pasteable():
            raise click.UsageError(
                "nothing to change: give --name, --seats, --features, --departments, --kept-for or --for-everyone"
            )
        if self.kept_for and self.for_everyone:
            raise click.UsageError("give either --kept-for or --for-everyone")
        if this_term and not self._replace(name=None).pasteable():
            raise click.UsageError("a room cannot be renamed in only one term: leave out --this-term")


@click.command()
@click.argument("room_name", metavar="ROOM", type=NAME)
@click.option("--name", type=NON_EMPTY_NAME, metavar="NEW", help="The new name.")
@click.option("--seats", type=click.IntRange(0, SEATS_MAX), metavar="N", help="The seats, or 0 if they are unknown.")
@click.option("--features", metavar="LIST", help='All the room\'s features, separated by commas, or "" for none.')
@click.option("--departments", metavar="LIST", help='The departments that get first call on it, or "" for none.')
@click.option(
    "--kept-for", type=FACULTY_ID, multiple=True, metavar="ID", help="Keep the room for this faculty. May be repeated."
)
@click.option("--for-everyone", is_flag=True, help="Let every faculty use the room.")
@click.option(
    "--change-joined/--keep-joined",
    default=None,
    help="Whether a joined room gains and loses seats and features with its part ROOM (default: ask).",
)
@click.option("--term", type=NON_EMPTY_NAME, help="The term (default: the current one).")
@click.option("--this-term", is_flag=True, help="Change no other term, except for a new name.")
@yes_option
@dry_run_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def edit(
    room_name: str,
    change_joined: bool | None,
    term: str | None,
    this_term: bool,
    yes: bool,
    is_dry_run: bool,
    principal: Principal,
    cluster: ClusterOptions,
    output: str,
    **values: Any,
) -> None:
    """Change a room's name, seats, features, departments or faculties. Needs an operator's key and an up-to-date log.

    A new name applies to the other terms and to the time between terms too. The room keeps its bookings and closures,
    and its joined rooms and the rules follow it. The other changes go to later terms, unless you pass --this-term.

    The command shows what changes in each term, and which classes then lack seats or a required feature.

    Exit status 0 if the room has these values, 1 if the change is refused, 3 if no primary was reached or the outcome
    is unknown, 130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario room edit A-101 --name "Curie Hall"
      aulario room edit A-101 --seats 35 --features "projector, wheelchair" --dry-run
      aulario room edit A-101 --kept-for 2 --term 2037-2 --this-term --yes
    """
    options = RoomOptions(**values)
    options.check(this_term=this_term)
    config = current_configuration(cluster, local_log(cluster))
    for faculty_id in options.kept_for:
        require_current_faculty(faculty_id, config)
    term = term or config.current_term
    history = local_log(cluster).current()
    room = require_editable_room(history, term, room_name)
    room_edit = RoomEdit(term, room, parse_room_edit(config, room, options.fill_in(room)))
    if change_joined is None and (joined_changes := room_edit.joined_changes(history)):
        change_joined = ask_to_change_joined_rooms(joined_changes, yes=yes, is_dry_run=is_dry_run)
    rooms = room_edit.room_list(history, changes_joined=bool(change_joined))
    plan_lists = partial(plan_term_lists, later_terms=not this_term)
    lists = plan_lists(history, config, rooms)

    translate = get_translations("en")
    for kind, lines in preview_room_list(history, lists.own, translate).lines_by_kind.items():
        heading = translate(f"terms.{kind}", count=len(lines))
        echo("\n  ".join([f"{heading}:", *map(printable_text, lines)]), err=output == JSON)
    print_renames(lists)
    print_later_changes(history, lists.others)
    note_ended_undos(history, lists.own, lists.others)
    sender = RoomListSender(cluster, config, principal, history, rooms, plan_lists)
    if is_dry_run:
        echo("DRY RUN: nothing was changed", err=True)
        if output == JSON:
            print_json({"semester": term, "dry_run": True})
        return
    retry_command = pasteable_command(
        "room edit",
        [room.id],
        *options.pasteable(),
        {True: "--change-joined", False: "--keep-joined", None: ""}[change_joined],
        pasteable_option("--term", term),
        "--this-term" if this_term else "",
        "--yes",
        cluster.cluster_flag,
        principal_retry_option(principal),
    )
    question = f"Change room {printable_text(room.id)}?"
    sender.confirm_and_send(question, yes, ReplyOptions(retry_command, cluster, output))
