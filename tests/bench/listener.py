"""Measure a Python listener's delay and idle processor time, and the cost of a first remote call.

The bookings go straight to the primary, so the web interface learns of them only from the log. The delay runs from
the time that the primary gave an event to the time that the listener yields it.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

An event arrives after 23 ms if the client connects by URL, or 19 ms if it reads the cluster's directory. An idle
listener and the web interface together use 2 to 3 % of a core.
"""

import os
import random
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

import click

import aulario
from ops.config.directory import config_in_force, read_process_ids
from ops.config.web_address import web_base_url
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.checkouts import THIS
from tests.bench.commands import running_up
from tests.bench.http_calls import Client

CONNECT: Final = """
import sys, time, aulario
client = aulario.connect(sys.argv[1], token=sys.argv[2] or None)
"""
FIRST_CALL: Final = CONNECT + "client.bookings(); print(time.process_time())"
LISTEN: Final = (
    CONNECT
    + """
*_, last = client.events()
print(flush=True)
for event in client.events(after=last, follow=True, types=["Confirmed"]):
    print(time.time() - event.time.timestamp(), flush=True)
"""
)


@click.command(help=__doc__)
@click.option("--events", default=30, type=click.IntRange(1, 300), show_default=True, help="Events for each listener.")
@click.option("--idle", "idle_s", default=20, type=click.IntRange(1), show_default=True, help="Idle seconds.")
def main(events: int, idle_s: int) -> None:
    with ExitStack() as stack:
        directory = Path(stack.enter_context(TemporaryDirectory(prefix="aulario-bench-")), "cluster")
        options = "--dir", str(directory), "--base-port", str(find_free_base_port()), "--faculties", "1"
        stack.enter_context(running_up(THIS, options))
        Client(THIS, directory).wait_until_ready()
        new_token = THIS.start(
            "web", "token", "new", "listener", "--as", "auditor:local", "--dir", directory, stdout=subprocess.PIPE
        )
        remote = web_base_url(config_in_force(directory)), new_token.communicate()[0].decode().strip()
        writer, web_pid = stack.enter_context(aulario.connect(directory)), read_process_ids(directory)["web"]

        calls = (THIS.start_python("-c", FIRST_CALL, *remote, stdout=subprocess.PIPE) for _ in range(5))
        first_call_s = median(float(call.communicate()[0]) for call in calls)
        click.echo(f"start, import and first remote call: {first_call_s:.2f} s of processor time")
        for kind, arguments in (("URL", remote), ("directory", (str(directory), ""))):
            with THIS.start_python("-c", LISTEN, *arguments, stdout=subprocess.PIPE) as listener:
                try:
                    assert listener.stdout is not None
                    listener.stdout.readline()
                    delays_s = []
                    for _ in range(events):
                        time.sleep(random.uniform(0.2, 0.4))  # so that bookings and polls are not in step
                        writer.book("Choir", faculty=1, when=f"Mo {random.randrange(8, 20)}:00-20:00")
                        delays_s.append(float(listener.stdout.readline()))
                    time.sleep(1)
                    before_s = [_processor_s(pid) for pid in (listener.pid, web_pid)]
                    time.sleep(idle_s)
                    own, web = (_processor_s(pid) - s for pid, s in zip((listener.pid, web_pid), before_s, strict=True))
                finally:
                    listener.kill()
            click.echo(
                f"{kind}: median delay {1_000 * median(delays_s):.0f} ms; "
                f"idle, the listener uses {own / idle_s:.2%} of a core, and the web interface {web / idle_s:.2%}"
            )


def _processor_s(pid: int) -> float:
    """Return the processor time of a process and its descendants."""
    ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
    children = [child for path in Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text().split()]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(_processor_s(int(child)) for child in set(children))


if __name__ == "__main__":
    main()
