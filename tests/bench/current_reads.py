"""Count stale and failed reads on three machines: after a write on the other interface, and during failovers.

It needs root for network namespaces. `tests.bench.http_calls` measures what a read costs.
"""

from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from tests.links.cross_reads import Interfaces
from tests.links.machines import machines_in


@click.command(help=__doc__)
@click.option("--reads", default=1_000, show_default=True)
@click.option("--failovers", default=3, show_default=True, help="Failovers of each kind.")
@click.option("--profile", default="default", show_default=True, help="The timing profile.")
def main(reads: int, failovers: int, profile: str) -> None:
    with TemporaryDirectory(prefix="aulario-bench-") as root, machines_in(Path(root), profile) as machines:
        interfaces = Interfaces(machines)
        interfaces.roles()
        _print_outcomes("after a write on the other interface", interfaces.read_after_writes(reads))
        for _ in range(failovers):
            primary, _ = interfaces.roles()
            _print_outcomes("while the primary is cut off", interfaces.read_during_failover(machines.unplug))
            machines.plug_in(primary)
            primary, _ = interfaces.roles()
            _print_outcomes("while the primary is killed", interfaces.read_during_failover(machines.kill))
            machines.run(primary, "aulario up")


def _print_outcomes(situation: str, outcomes: Counter[str]) -> None:
    click.echo(f"{outcomes.total()} reads {situation}: {outcomes['stale']} stale, {outcomes['failed']} failed")


if __name__ == "__main__":
    main()
