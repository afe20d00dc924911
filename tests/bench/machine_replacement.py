"""`python -m tests.bench.machine_replacement`: measure how long bookings wait while each machine is replaced.

Three machines run in network namespaces with the default timing, so this needs root. A program books through the HTTP
API, and retries on the other machine after 1 s. The command fails if a confirmed booking was lost or duplicated.
"""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

import click

from ops.commands.terminal.output import output_option, print_rows
from ops.text.output_formats import JSON, TABLE
from tests.links.machines import machines_in
from tests.links.replacement_load import replace_under_load
from tests.process.running_cluster import wait_for


@click.command()
@output_option(TABLE, JSON)
def machine_replacement(output: str) -> None:
    """Print the longest wait of a booking, from before each machine is destroyed until its replacement is ready."""
    rows, confirmed = [], []
    with TemporaryDirectory() as root, machines_in(Path(root), profile="default") as machines:
        machines.install()
        token = machines.run("a", "aulario web token new sis --as 'program:1/*'").strip()
        for machine in ("a", "witness", "b"):
            was_primary = machines.status()["witness"]["primary"] == machine
            replacement = replace_under_load(machines, machine, token)
            confirmed += replacement.confirmed
            rows.append(
                {
                    "replaced": f"{machine} (primary)" if was_primary else machine,
                    "bookings": len(replacement.confirmed),
                    "longest_wait_ms": round(1000 * replacement.traffic.slowest_call_s),
                }
            )
        wait_for(
            lambda: sorted(row["program"] for row in machines.allocations("b")) == sorted(confirmed),
            "exactly the confirmed bookings in the log",
        )
    print_rows(rows, tuple(rows[0]), output)


if __name__ == "__main__":
    machine_replacement()
