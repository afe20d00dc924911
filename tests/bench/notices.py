"""Measure the processor time to find the notices of imports into a large term.

One section in 20 has no room. Changed sections get new hours, and one in 10 of them needs a new request.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

Finding whom to mail about an import that moves a tenth of 30 000 sections takes 1.1 s, in a worker process.
"""

import pickle
from collections import defaultdict
from pathlib import Path
from random import Random
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any, Final

import click

from es.codec import Batch
from nodes.rooms.wire.messages import ProgramRequest
from projections.rooms.commands import Amendment, Release
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import CLASSROOM, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from tests.bench.checkouts import against_option, alternating
from tests.bench.large_term import SECTIONS_PER_ROOM, lecturer_account, room_id
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, Registrar

MEASUREMENT: Final = """
import gc, pickle, sys, time
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.notices import find_notices
batches, ranges = pickle.load(open(sys.argv[1], "rb"))
history = RequestHistory()
for first, last in ranges:
    for batch in batches:
        if history.seq < batch.first_seq <= last:
            history.apply(batch)
    gc.freeze()
    start = time.process_time()
    notices = find_notices(history, first, last)
    print(time.process_time() - start, sum(len(own) for name, own in notices.items() if "@" in name))
"""
CHANGED_SHARES: Final = {"first import": 1.0, "1 % changed": 0.01, "10 % changed": 0.1}


@click.command(help=__doc__)
@click.option("--sections", default=30_000, type=click.IntRange(150, 30_000), show_default=True)
@against_option
def measure(sections: int, against: Path | None) -> None:
    times, counts = defaultdict(list), {}
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        Path(root, "log").write_bytes(pickle.dumps(_import_lists(sections)))
        for checkout in alternating(against, 5):
            lines = checkout.python("-c", MEASUREMENT, Path(root, "log")).splitlines()
            for name, line in zip(CHANGED_SHARES, lines, strict=True):
                seconds, counts[name, checkout.name] = line.split()
                times[name, checkout.name].append(float(seconds))
    for key in sorted(times):
        click.echo(f"{key[0]:<14}{key[1]:<20}{1_000 * median(times[key]):6.0f} ms {counts[key]:>6} notices")


def _import_lists(sections: int) -> tuple[list[Batch], list[tuple[int, int]]]:
    """Return the log's batches, and the first and last event of each import."""
    rooms = tuple(Room(room_id(number), CLASSROOM, "B", 40, ()) for number in range(sections // SECTIONS_PER_ROOM))
    registrar: Any = Registrar(has_dates=True, rooms=rooms)  # type: ignore[no-untyped-call]
    random, ranges, requests = Random(0), [], dict[int, tuple[str, tuple[int, ...]]]()
    for name, share in CHANGED_SHARES.items():
        first = registrar.seq + 1
        with registrar.attributed(Attribution(import_id=name)):
            for number in random.sample(range(sections), int(sections * share)):
                days, hour = random.choice((("MO", "WE"), ("TU", "TH"), ("FR",))), random.randrange(7, 21)
                hours = parse_meeting_times(f"{day} {hour:02}:00-{hour:02}:50" for day in days)
                old_id, replaces = requests.get(number, ("", ()))
                faculty_id = 1 + number // 4 % 10
                if old_id and number % 10:
                    registrar.correct("list", amendments=(Amendment(faculty_id, old_id, hours=hours),))
                    continue
                accounts = (lecturer_account(number // 10),)
                fit = Requirements(20 if number % 20 else 500, hours=hours, group="ABCD"[number % 4], accounts=accounts)
                fit = fit._replace(origin=Origin.of(fit)._replace(replaces=replaces).to_stored())
                request = ProgramRequest(f"Course {number // 4}", 1, 0, TERM, f"{first}-{number}", fit=fit)
                result = registrar.submit(request, faculty_id)
                assert (result.status == "ACCEPTED") == bool(number % 20), result
                requests[number] = f"{first}-{number}", (registrar.seq,)
                if old_id and number % 20:
                    registrar.driver.do(Release(old_id, faculty_id, OPERATOR, "list", by_import=True))
        ranges.append((first, registrar.seq))
    return registrar.driver.batches, ranges


if __name__ == "__main__":
    measure()
