"""The `aulario chat` command group, and the commands that run chat services."""

import time
from typing import Any

import click

from ops.chat.lock_standby import LOOK_S, LockServiceMonitor
from ops.commands.chat.administration import group, person
from ops.commands.chat.stored_messages import trace
from ops.commands.chat.terminal_clients import advertise, censor, user
from ops.commands.cluster.process_commands import initialize_process
from ops.commands.terminal.options import process_options
lazy from nodes.chat.process import run_service


@click.group()
def chat() -> None:
    """Send and moderate group messages, and manage groups and their members.

    Start a chat alongside a rooms cluster with `aulario up --dir campus --chat --guests`. GROUP arguments ignore case
    and accents, and any unique part of a group's name is enough.

    \b
    Examples:
      aulario chat user ana --dir campus
      aulario chat group list --dir campus
      aulario chat person add maria --group Biología --dir campus
    """


@chat.command()
@click.argument("name")
@process_options
def part(name: str, **options: Any) -> None:
    """Run one chat service: the binder (service registry), a message store or a lock service.

    The chat's servers and witness are run with `aulario server` and `aulario witness`.

    \b
    Example:
      aulario chat part store-1 --dir campus/chat
    """
    run_service(initialize_process("part", name, options), name)


@chat.command()
@click.argument("name")
@process_options
def standby(name: str, **options: Any) -> None:
    """Wait until no lock service is registered, then run the lock service NAME.

    Use this on a second machine. On a single machine, `aulario up` starts the standby automatically.

    \b
    Example:
      aulario chat standby lock-b --dir campus/chat
    """
    config = initialize_process("part", name, options)
    config.service_config(name)
    watch = LockServiceMonitor(config)
    while not watch.is_registration_overdue():
        time.sleep(LOOK_S)
    run_service(config, name)


for verb in (user, censor, advertise, group, person, trace):
    chat.add_command(verb)
