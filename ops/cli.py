"""The top-level `aulario` command.

Results go to stdout, logs and errors to stderr. Exit statuses are defined in `ops.commands.terminal.exit_codes`.
"""

import os
import sys
from collections.abc import Sequence
from typing import NamedTuple

import click

from ops.commands.terminal.exit_codes import run_and_exit
from ops.commands.terminal.help_text import put_examples_first
from ops.commands.terminal.lazy_group import LazyGroup
from ops.commands.terminal.streams import install_safe_streams
from ops.errors import USAGE, OperationError
lazy from nodes.process.version import describe_version, version


class _LazyCommand(NamedTuple):
    place: str
    summary: str


VERBS = {
    "accept-machine": _LazyCommand(
        "ops.commands.backups.replace_machine:accept_machine",
        "Allow a replacement machine's keys and revoke the old ones.",
    ),
    "add-reserve": _LazyCommand(
        "ops.commands.machines.add_reserve:add_reserve", "Add a reserve server beside the witness of a pair."
    ),
    "allocations": _LazyCommand(
        "ops.commands.rooms.listings.allocations:allocations", "Show the rooms allocated to each program."
    ),
    "audit": _LazyCommand("ops.commands.log.audit:audit", "Check the logs for rule violations."),
    "backup": _LazyCommand(
        "ops.commands.backups.backup:backup", "Make a verified backup of a running or stopped cluster."
    ),
    "change": _LazyCommand(
        "ops.commands.rooms.bookings.change:change", "Change a booking's seats, times, name or details."
    ),
    "chat": _LazyCommand("ops.commands.chat.command:chat", "Send group messages and manage group membership."),
    "config": _LazyCommand("ops.commands.cluster.configuration:config", "Show or validate a configuration."),
    "demo": _LazyCommand("ops.lab.demo:demo", "Run the reference load, or a narrated failure, on a new cluster."),
    "undo-import": _LazyCommand(
        "ops.commands.rooms.imports.undo_import:undo_import", "Take back what an import changed."
    ),
    "approve": _LazyCommand("ops.commands.rooms.bookings.answer:approve", "Approve lecturers' pending requests."),
    "reject": _LazyCommand("ops.commands.rooms.bookings.answer:reject", "Reject pending requests, with a reason."),
    "settle": _LazyCommand(
        "ops.commands.rooms.imports.settle:settle", "Decide about a row that an import did not apply."
    ),
    "dismiss": _LazyCommand(
        "ops.commands.rooms.bookings.dismiss:dismiss", "Remove a denied request from the pending decisions."
    ),
    "drill": _LazyCommand("ops.lab.drills.command:drill", "Inject a failure under load and measure the recovery."),
    "engine": _LazyCommand("ops.commands.cluster.engine:engine", "Store the log in a NATS JetStream stream."),
    "erase": _LazyCommand("ops.commands.cluster.erase:erase", "Carry out a person's erasure on a stopped machine."),
    "explain": _LazyCommand("ops.commands.rooms.bookings.explain:explain", "Explain the result of a request."),
    "faculty": _LazyCommand("ops.commands.cluster.process_commands:faculty", "Run one faculty."),
    "import": _LazyCommand("ops.commands.rooms.imports.command:import_file", "Request rooms for every row of a file."),
    "init": _LazyCommand(
        "ops.commands.cluster.configuration:init", "Write a configuration and create the data directories."
    ),
    "join": _LazyCommand("ops.commands.machines.join:join", "Set up this machine from its bundle."),
    "keys": _LazyCommand("ops.commands.cluster.keys:keys", "Create, list, allow, revoke and rotate keys."),
    "log": _LazyCommand("ops.commands.log.command:log", "Read a node's event log."),
    "mail": _LazyCommand("ops.commands.web.mail:mail", "Check the settings for mail."),
    "metrics": _LazyCommand("ops.commands.cluster.metrics:metrics", "Serve a cluster's metrics on one port."),
    "people": _LazyCommand("ops.commands.rooms.people:people", "Give people roles, list them and remove them."),
    "program": _LazyCommand(
        "ops.commands.rooms.listings.program_list:program", "Show each program's requests and rooms."
    ),
    "prometheus": _LazyCommand("ops.commands.cluster.prometheus:prometheus", "Run Prometheus for a cluster."),
    "release": _LazyCommand(
        "ops.commands.rooms.bookings.release:release", "Release the rooms of a confirmed transaction."
    ),
    "replace-machine": _LazyCommand(
        "ops.commands.backups.replace_machine:replace_machine",
        "Write a bundle for a machine that replaces a lost server.",
    ),
    "replace-witness": _LazyCommand(
        "ops.commands.cluster.replace_witness:replace_witness", "Prepare a new machine to replace a lost witness."
    ),
    "replay": _LazyCommand(
        "ops.commands.rooms.listings.replay:replay", "Replay and verify the log; show allocations at any point."
    ),
    "report": _LazyCommand("ops.lab.report.command:report", "Measure Table 3, latencies and recovery times."),
    "request": _LazyCommand("ops.commands.rooms.bookings.request:request", "Request rooms for a program."),
    "restore": _LazyCommand("ops.commands.backups.restore:restore", "Create a new cluster from a backup."),
    "room": _LazyCommand(
        "ops.commands.rooms.catalog.room_command_group:room", "List, move and close rooms; validate room files."
    ),
    "server": _LazyCommand("ops.commands.cluster.process_commands:server", "Run one server (primary or backup)."),
    "sim": _LazyCommand("ops.lab.sim.command:sim", "Simulate a cluster with seeded random faults."),
    "status": _LazyCommand("ops.commands.cluster.status:status", "Show the status of every process of a cluster."),
    "switchover": _LazyCommand(
        "ops.commands.cluster.switchover:switchover", "Hand the primary role to another server."
    ),
    "term": _LazyCommand("ops.commands.rooms.terms.term_command_group:term", "List, open, choose and close terms."),
    "today": _LazyCommand(
        "ops.commands.rooms.listings.today:today", "Show what needs a decision, or the free rooms by hour."
    ),
    "tour": _LazyCommand("ops.lab.tour.command:tour", "Explore a throwaway cluster with a full term and failovers."),
    "up": _LazyCommand("ops.launch.up:up", "Run a cluster, or this machine's part of one."),
    "upgrade": _LazyCommand("ops.launch.upgrade:upgrade", "Finish an upgrade from the previous release."),
    "web": _LazyCommand("ops.commands.web.command:web", "Serve a cluster's web interface."),
    "witness": _LazyCommand("ops.commands.cluster.process_commands:witness", "Run the witness."),
}

SECTIONS = {
    "Get started": ("tour", "demo", "up", "web"),
    "Allocate rooms": (
        "today",
        "term",
        "request",
        "approve",
        "reject",
        "change",
        "import",
        "undo-import",
        "release",
        "dismiss",
        "settle",
        "room",
    ),
    "Look up and audit": ("allocations", "program", "explain", "replay", "audit", "log"),
    "Set up a cluster": (
        "init",
        "join",
        "add-reserve",
        "config",
        "keys",
        "mail",
        "engine",
        "server",
        "witness",
        "faculty",
    ),
    "Operate a cluster": ("status", "people", "erase", "prometheus", "metrics", "switchover", "upgrade"),
    "Back up and recover": ("backup", "restore", "replace-machine", "accept-machine", "replace-witness"),
    "Test and measure": ("drill", "sim", "report"),
}
"""The headings of `aulario --help`. The remaining commands are listed under "Other commands"."""


class _RootCommandGroup(LazyGroup):
    """The top-level group, which lists its subcommands by purpose without importing them."""

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        other_commands = sorted(set(VERBS).difference(*SECTIONS.values()))
        width = max(map(len, VERBS))
        for heading, names in (*SECTIONS.items(), ("Other commands", other_commands)):
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), VERBS[name].summary) for name in names])


def _print_version(context: click.Context, _: click.Parameter, is_requested: bool) -> None:
    if is_requested:
        click.echo(f"aulario {describe_version(version())}")
        context.exit()


@click.group(
    cls=_RootCommandGroup,
    lazy={name: verb.place for name, verb in VERBS.items()},
    context_settings={"help_option_names": ["-h", "--help"]},
)
@click.option(
    "--version",
    is_flag=True,
    expose_value=False,
    is_eager=True,
    callback=_print_version,
    help="Show the version and exit.",
)
def cli() -> None:
    """Allocate a university's classrooms and labs on a replicated cluster.

    \b
    Examples:
      aulario tour
      aulario up --dir cluster
      aulario request --dir cluster --faculty 1 "Ingeniería de Sistemas" 7 2
      aulario status --dir cluster

    Exit codes: 0 ok, 1 refused or denied, 2 usage, 3 unreachable (a peer or port,
    or stdout cannot be written), 4 integrity.
    """


put_examples_first(cli)


def _check_arguments(arguments: Sequence[str]) -> None:
    """Raise OperationError if an argument is not valid UTF-8. Python decodes invalid bytes to lone surrogates."""
    for argument in arguments:
        try:
            argument.encode()
        except UnicodeEncodeError:
            raise OperationError(f"an argument is not UTF-8 text: {os.fsencode(argument)!r}", USAGE) from None


def main(arguments: Sequence[str] | None = None) -> None:
    """Run the command and exit. `arguments` defaults to `sys.argv`; expected errors are printed to stderr."""
    arguments = sys.argv[1:] if arguments is None else arguments
    install_safe_streams()
    run_and_exit(lambda: _run_cli(arguments))


def _run_cli(arguments: Sequence[str]) -> object:
    _check_arguments(arguments)
    return cli.main(arguments, prog_name="aulario", standalone_mode=False)


if __name__ == "__main__":
    main()
