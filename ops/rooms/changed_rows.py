"""Replace or keep the allocations of import rows that were edited after an earlier import."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from itertools import chain

import click

from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.operator_client import NoReply, ask_servers
from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import ReleaseRequest, Res
from nodes.transport.curve import security_of
from nodes.transport.sockets import context
from ops.rooms.stories import ROW_CHANGED
from ops.terminal.exits import REFUSED, UNREACHABLE, CommandExit
from ops.terminal.output import count, in_a_row, printable
from projections.rooms.commands import RELEASED
from projections.rooms.domain.meeting_times import hours_in_short
from projections.rooms.planning.preview import PreviewRow, SupersededAllocation


def former_of(trials: Sequence[PreviewRow]) -> list[SupersededAllocation]:
    """Return all earlier allocations that the import would supersede."""
    return list(chain.from_iterable(trial.former for trial in trials))


def asks_to_replace(trials: Sequence[PreviewRow], *, yes: bool) -> bool:
    """Ask whether changed rows replace their sections' rooms. Raise CommandExit with `yes` or without a terminal."""
    changed = [trial for trial in trials if trial.former]
    for trial in changed:
        had = "; ".join(f"{in_a_row(one.rooms)} at {hours_in_short(one.hours)}" for one in trial.former)
        group = f" {trial.wish.fit.group}" if trial.wish.fit and trial.wish.fit.group else ""
        click.echo(f"line {trial.wish.line}: {printable(trial.wish.program + group)} has {printable(had)}", err=True)
    groups = f"{count(len(changed), 'group')} of changed rows"
    if yes or not sys.stdin.isatty():
        raise CommandExit(f"{groups} have rooms: pass --replace to release them, or --add to keep them too", REFUSED)
    asked = f"{groups} have rooms: replace them, or add the new ones?"
    chosen: str = click.prompt(asked, type=click.Choice(["replace", "add"]), err=True)
    return chosen == "replace"


def give_back(
    former: Sequence[SupersededAllocation],
    config: ClusterConfig,
    speaker_of: Callable[[int], Principal],
    reason: str = ROW_CHANGED,
) -> None:
    """Release superseded allocations. `speaker_of` maps a faculty id to the principal to authenticate as.

    Raise CommandExit if a release fails, or KeysError.
    """
    servers = {server.name: server.requests for server in config.servers}
    with context() as sockets:
        for earlier in former:
            speaker = speaker_of(earlier.faculty_id)
            security = security_of(config, speaker)
            asked = ReleaseRequest(earlier.transaction_id, earlier.faculty_id, reason)
            reply = ask_servers(servers, asked, config.timing.answer_ms * 1_000, context=sockets, security=security)
            if isinstance(reply, NoReply):
                raise CommandExit(f"no primary answered {speaker}: run the same command again", UNREACHABLE)
            if not isinstance(reply.answer, Res) or reply.answer.code != RELEASED:
                raise CommandExit(f"could not release {earlier.transaction_id}: {reply.answer}", REFUSED)
