"""The console output of `aulario up`.

In a terminal, long lines are broken to fit. In a pipe or file they stay whole, because scripts read them.
"""

import re
import select
import sys
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import click

from nodes.config.cluster import CHAT
from ops.commands.cluster.prometheus import GRAFANA_URL, grafana_command, grafana_prerequisites
from ops.commands.terminal.wrapping import echo, terminal_width
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.machines import ClusterMachine
from ops.config.time_zone import local_datetime
from ops.text.formatting import format_count

INDENT: Final = "  "

_OPTION_WITH_VALUES: Final = re.compile(r"""((?:'[^']*'|"[^"]*"|.)+?)(?: (?=-)|$)""")
"""A part of a command, up to the next option. A line break inside quotes would become part of the argument."""


def print_ready_cluster(ready_status: Mapping[str, Any], directory: Path) -> None:
    """Print the addresses and links of a cluster that has become ready."""
    width = terminal_width()
    click.echo(wrap_list(_format_ready_line(ready_status), width))
    if "term" in ready_status:
        echo(_format_term_line(ready_status["term"], directory))
    _print_links(ready_status, width)


def print_started_machine(machine: ClusterMachine, status: Mapping[str, Any], directory: Path) -> None:
    """Print the processes and links of a joined machine. Its cluster may still be waiting for other machines."""
    command = pasteable_command("status", [], "--wait", pasteable_option("--dir", directory))
    echo(f"started: {machine.description} on {machine.host}; check the whole cluster with `{command}`")
    _print_links(status, terminal_width())


def _print_links(ready_status: Mapping[str, Any], width: int | None) -> None:
    if "prometheus" in ready_status:
        url = ready_status["prometheus"]["url"]
        click.echo(f"prometheus: {url}")
        click.echo(f"dashboards: {GRAFANA_URL}, after you start Grafana with:")
        print_grafana_command(url, width)
    if "web" in ready_status:
        click.echo(f"rooms: {ready_status['web']['url']}")
    if CHAT in ready_status:
        _print_chat_details(ready_status[CHAT])


def print_grafana_command(prometheus_url: str, width: int | None) -> None:
    click.echo(wrap_command(INDENT + grafana_command(prometheus_url), width))
    for note in grafana_prerequisites():
        echo(INDENT + note)


def _format_ready_line(ready_status: Mapping[str, Any]) -> str:
    servers = ", ".join(
        f"{server['name']} {server['requests']} ({server['role'] or 'down'})" for server in ready_status["servers"]
    )
    faculties = ready_status["faculties"]
    endpoints = dict.fromkeys([faculties[0]["endpoint"], faculties[-1]["endpoint"]] if faculties else [])
    summary = " ".join([format_count(len(faculties), "faculty", "faculties"), *filter(None, [" … ".join(endpoints)])])
    coordinator = (
        f"witness {ready_status['witness']['endpoint']}"
        if "witness" in ready_status
        else f"log in {ready_status['engine']['urls'][0]}"
    )
    return f"ready: servers {servers}; {coordinator}; {summary}"


def _format_term_line(term: Mapping[str, Any], directory: Path) -> str:
    if not term["sample_rooms"]:
        return f"term: {term['name']}"
    command = pasteable_command("term open", [term["name"]], "--rooms FILE", pasteable_option("--dir", directory))
    return f"term: {term['name']}, with sample rooms; load yours: `{command}`"


def _print_chat_details(chat: Mapping[str, Any]) -> None:
    if "trouble" in chat:
        echo(f"chat: not ready: {chat['trouble']}")
        return
    click.echo(
        f"chat: {format_count(chat['groups'], 'group')}{'. Open two of these side by side:' if chat['links'] else ''}"
    )
    for person, url in chat["links"].items():
        click.echo(f"  {person:<20} {url}")


def warn(message: str) -> None:
    """Print to stderr. A full disk or a closed pipe does not stop the cluster."""
    with suppress(OSError):
        echo(message, err=True)


def print_event(text: str, ts_us: int | None) -> None:
    """Print an event to stderr after its time of day, which defaults to now.

    The line is dropped if stderr is a full pipe, since waiting for a reader would stop the supervision of processes.
    """
    timestamp = local_datetime(time.time_ns() // 1_000 if ts_us is None else ts_us)
    with suppress(OSError):
        _, writable, _ = select.select([], [sys.stderr], [], 0)
        if writable:
            echo(f"{timestamp:%H:%M:%S} {text}", err=True)


def wrap_list(text: str, width: int | None) -> str:
    """Break text only after commas and semicolons, so that each address stays next to its name."""
    if width is None:
        return text
    return "\n".join(_wrap_pieces(re.split(r"(?<=[,;]) ", text), width))


def wrap_command(command: str, width: int | None) -> str:
    """Break a shell command before its options, with backslashes."""
    if width is None:
        return command
    continuation = " \\"
    return f"{continuation}\n".join(_wrap_pieces(_OPTION_WITH_VALUES.findall(command), width - len(continuation)))


def _wrap_pieces(pieces: Iterable[str], width: int) -> list[str]:
    first, *other_pieces = pieces
    lines = [first]
    for piece in other_pieces:
        if len(lines[-1]) + 1 + len(piece) <= width:
            lines[-1] += f" {piece}"
        else:
            lines.append(INDENT + piece)
    return lines
