"""The command `aulario`. Results on stdout, logs and errors on stderr; exit codes as in ops.terminal.exits."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from typing import NamedTuple

import click

from ops.terminal.exits import USAGE, Stopped, leave_with
from ops.terminal.lazy_group import LazyGroup
from ops.terminal.streams import ready_streams


class _Verb(NamedTuple):
    place: str
    summary: str


VERBS = {
    "allocations": _Verb("ops.rooms.allocations:allocations", "Show who has which rooms."),
    "audit": _Verb("ops.log.audit:audit", "Check what the logs say."),
    "backup": _Verb("ops.cluster.backup:backup", "Copy a cluster that may run, and check the copy."),
    "chat": _Verb("ops.chat.command:chat", "Send messages to groups, and say who is in which."),
    "config": _Verb("ops.cluster.configuration:config", "Show or validate a configuration."),
    "demo": _Verb("ops.lab.demo:demo", "Run a whole cluster and the reference load, then sum up."),
    "drill": _Verb("ops.lab.drills.command:drill", "Kill, freeze or cut off a primary under load; measure."),
    "engine": _Verb("ops.cluster.engine:engine", "Let a stream of NATS JetStream hold the log."),
    "explain": _Verb("ops.rooms.explain:explain", "Tell what became of a request, and why."),
    "faculty": _Verb("ops.cluster.processes:faculty", "Run one faculty."),
    "init": _Verb("ops.cluster.configuration:init", "Write a configuration and make the data directories."),
    "keys": _Verb("ops.cluster.keys:keys", "Make, list, allow, revoke and rotate keys."),
    "log": _Verb("ops.log.command:log", "Read a node's event log."),
    "program": _Verb("ops.rooms.programs:program", "Show what programs asked for, and what they have."),
    "prometheus": _Verb("ops.cluster.prometheus.command:prometheus", "Run Prometheus over a cluster."),
    "release": _Verb("ops.rooms.release_and_term:release", "Give the rooms of a confirmed transaction back."),
    "replace-witness": _Verb(
        "ops.cluster.replace_witness:replace_witness", "Make the directory of a new machine for a lost witness."
    ),
    "replay": _Verb("ops.rooms.replay:replay", "Replay and verify the log; show allocations at any point."),
    "report": _Verb("ops.lab.report.command:report", "Table 3, latencies, recovery: as tables, HTML, CSV, JSON."),
    "request": _Verb("ops.rooms.request:request", "Ask for rooms on behalf of one program."),
    "restore": _Verb("ops.cluster.backup:restore", "Make a new cluster of a backup."),
    "room": _Verb("ops.rooms.room:room", "Show a term's rooms, and check lists of rooms."),
    "server": _Verb("ops.cluster.processes:server", "Run one server (primary or backup)."),
    "sim": _Verb("ops.lab.sim.command:sim", "Run the cluster in one thread under faults drawn from seeds."),
    "status": _Verb("ops.cluster.status:status", "Show every process of a cluster."),
    "switchover": _Verb("ops.cluster.switchover:switchover", "Have another server lead, without a failed request."),
    "term": _Verb("ops.rooms.term:term", "List the terms, open and close them."),
    "up": _Verb("ops.cluster.up:up", "Run a whole cluster and stay."),
    "web": _Verb("ops.web.command:web", "Serve a cluster's pages to browsers."),
    "witness": _Verb("ops.cluster.processes:witness", "Run the witness."),
}


class _Aulario(LazyGroup):
    """Knows its commands' summaries without importing them."""

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Commands"):
            formatter.write_dl([(name, verb.summary) for name, verb in sorted(VERBS.items())])


def _print_version(context: click.Context, _: click.Parameter, wanted: bool) -> None:
    if wanted:
        from nodes.process.version import version

        click.echo(f"aulario {version()}")
        context.exit()


@click.group(cls=_Aulario, lazy={name: verb.place for name, verb in VERBS.items()},
             context_settings={"help_option_names": ["-h", "--help"]})  # fmt: skip
@click.option("--version", is_flag=True, expose_value=False, is_eager=True, callback=_print_version,
              help="Show the version and exit.")  # fmt: skip
def cli() -> None:
    """Allocate a university's classrooms and labs on a cluster that loses nothing it confirmed.

    \b
    Examples:
      aulario demo
      aulario up --dir cluster
      aulario request --dir cluster --faculty 1 "Ingeniería de Sistemas" 7 2
      aulario status --dir cluster

    Exit codes: 0 ok, 1 refused or denied, 2 usage, 3 unreachable (a peer, a port,
    or a stdout that does not take the output), 4 integrity.
    """


def _check_arguments(arguments: Sequence[str]) -> None:
    """Raises Stopped if one is no text: bytes that are no UTF-8 reach Python as half surrogate pairs."""
    for argument in arguments:
        try:
            argument.encode()
        except UnicodeEncodeError:
            raise Stopped(f"an argument is not UTF-8 text: {os.fsencode(argument)!r}", USAGE) from None


def main(arguments: Sequence[str] | None = None) -> None:
    """Run the command (by default the process's own arguments) and exit; an error raised on purpose becomes one
    sentence on stderr."""
    arguments = sys.argv[1:] if arguments is None else arguments
    ready_streams()
    leave_with(lambda: _run(arguments))


def _run(arguments: Sequence[str]) -> object:
    _check_arguments(arguments)
    return cli.main(arguments, prog_name="aulario", standalone_mode=False)


if __name__ == "__main__":
    main()
