"""`python -m tests.bench.machine_loss`: measure how long people and programs wait when a machine loses power.

Three machines run in network namespaces behind nginx, with the default timing, so this needs root. Each is destroyed
in turn during an import. The command fails if a confirmed booking was lost or duplicated.
"""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

import click

from ops.commands.terminal.output import output_option, print_rows
from ops.text.output_formats import JSON, TABLE
from tests.links.campus import SERVERS, campus_in


@click.command()
@output_option(TABLE, JSON)
def machine_loss(output: str) -> None:
    """Print the longest time without a result, for each lost machine and kind of user.

    The slowest call may have been in progress on the lost machine; it then includes its client's timeout of 5 s.
    """
    rows = []
    with TemporaryDirectory() as root, campus_in(Path(root), profile="default") as campus:
        for machine in (*SERVERS, "witness"):
            was_primary = campus.machines.status()["witness"]["primary"] == machine
            outage = campus.lose(machine, call_interval_s=0.25)
            campus.check_replay(machine)
            for user, traffic in outage.traffic.items():
                rows.append(
                    {
                        "lost": f"{machine} (primary)" if was_primary else machine,
                        "user": user,
                        "calls": len(traffic.calls),
                        "longest_pause_ms": round(1000 * traffic.longest_pause_s),
                        "slowest_call_ms": round(1000 * traffic.slowest_call_s),
                    }
                )
            if machine in SERVERS:
                campus.replace(machine)
    print_rows(rows, tuple(rows[0]), output)


if __name__ == "__main__":
    machine_loss()
