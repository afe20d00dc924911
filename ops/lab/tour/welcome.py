"""The text with which the tour introduces itself."""

import shlex
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import click

from ops.commands.cluster.prometheus import GRAFANA_URL
from ops.commands.terminal.wrapping import echo, terminal_width
from ops.lab.tour.term import CLOSED_ROOM, CURRENT_WEEK, WEEKS, InventedTerm
from ops.launch.console import INDENT, print_grafana_command, wrap_command

DASHBOARD_URL: Final = f"{GRAFANA_URL}/d/aulario-cluster?from=now-5m&to=now"
"""The dashboard's default range would squeeze the tour's first minutes against its right edge."""

WIDTH_MAX: Final = 100


def print_welcome(
    ready_status: Mapping[str, Any],
    directory: Path,
    term: InventedTerm,
    closure_seq: int,
    lecturer_link: str,
    *,
    has_gateway: bool,
) -> None:
    """Describe the term, and print the link and commands to try."""
    echo(
        f"\nTerm {term.name} is in week {CURRENT_WEEK} of {WEEKS}, with {len(term.sections)} sections.\n"
        f"Today {CLOSED_ROOM} is closed, a meeting is cancelled, and a section has no room."
    )
    if "web" in ready_status:
        echo("\nSign in to see what to try. A link works once, within ten minutes; the command prints another:")
        click.echo(INDENT + ready_status["web"]["url"])
        _print_command(_aulario_command("web", "link", "--dir", str(directory)))
        echo("\nTo see a lecturer's week and ask for a room, open this link in a private window:")
        click.echo(INDENT + lecturer_link)

    echo("\nIn another terminal, replay the log to see where the closed room's sections went:")
    since = str(closure_seq - 1)
    _print_command(_aulario_command("replay", "--since", since, "--room", CLOSED_ROOM, "--dir", str(directory)))

    if "prometheus" in ready_status:
        url = ready_status["prometheus"]["url"]
        echo(f"\nPrometheus is at {url}. Start Grafana with this command:")
        print_grafana_command(url, _width())
        click.echo(f"Then open {DASHBOARD_URL}")
    elif not has_gateway:
        echo("\nFor the Grafana dashboards, run `apt-get install prometheus` and start the tour again.")

    echo(
        "\nThe library's rooms are being booked and released.\n"
        "The primary is killed in 20 seconds, and then every two minutes. Press Ctrl-C to end the tour.\n"
    )


def _aulario_command(*arguments: str) -> str:
    """Return a command with an absolute path, because another terminal may not have the virtual environment active."""
    script = Path(sys.argv[0]).absolute()
    program = [str(script)] if script.name == "aulario" else [sys.executable, "-m", "aulario"]
    return shlex.join([*program, *arguments])


def _print_command(command: str) -> None:
    click.echo(wrap_command(INDENT + command, _width()))


def _width() -> int:
    return min(terminal_width() or WIDTH_MAX, WIDTH_MAX)
