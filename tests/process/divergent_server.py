"""Run an `aulario` process with frequent digests and snapshots, and optionally with a bug that makes its state diverge.

python -m tests.process.divergent_server healthy|divergent PYTHON -m ops.cli ARGUMENTS
"""

import sys

from es.replication import digests
from nodes.replication.digests import hashing_process
from ops import cli
from projections.rooms.machine import RoomsMachine

SNAPSHOT_EVENTS = 20


def with_bug(evolve):
    def evolve_wrongly(rooms, *arguments):
        result = evolve(rooms, *arguments)
        rooms.inventory.faculties.update({number: name.upper() for number, name in rooms.inventory.faculties.items()})
        return result

    return evolve_wrongly


def main(mode: str, *command: str) -> None:
    """Run the `aulario` arguments at the end of `command`."""
    digests.SMALL_LOG_INTERVAL_US = 500_000  # type: ignore[misc]
    digests.SNAPSHOT_EVENTS = SNAPSHOT_EVENTS  # type: ignore[misc]
    hashing_process.CONFIRMED_WITHIN_S = 5  # type: ignore[misc]
    if mode == "divergent":
        for name in ("evolve", "evolve_pair"):
            setattr(RoomsMachine, name, with_bug(getattr(RoomsMachine, name)))
    sys.argv = ["aulario", *command[command.index("ops.cli") + 1 :]]
    cli.main()


if __name__ == "__main__":
    main(*sys.argv[1:])
