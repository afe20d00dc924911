"""Seeds that detect each mutant, and seeds that once exposed a bug.

Any change to the simulator's random draws invalidates the seeds. `aulario sim --mutants --seeds 1000` finds new ones.
"""

from typing import NamedTuple

from es.testing.directed_schedules import DIRECTED
from es.testing.reserve_schedules import RESERVE_SCHEDULES
from es.testing.scripted_scenario import play
from es.testing.takeover_schedules import TAKEOVER_SCHEDULES
from ops.lab.sim.suite import FACULTIES, LEDGER, ROOMS, TERMS, WITNESS, SeededSchedule, run_schedule

FOUND_AT: dict[str, SeededSchedule | str] = {
    "self-promotion": SeededSchedule(LEDGER, 0),
    "going alone without the witness": SeededSchedule(LEDGER, 14),  # this seed also shrinks quickly
    "reply before replication": SeededSchedule(LEDGER, 0),
    "commit before the own fsync": SeededSchedule(ROOMS, 0),
    "joining early": SeededSchedule(LEDGER, 1),
    "pending not required": SeededSchedule(LEDGER, 5),
    "pending given up without asking": "pending given up without asking",
    "compare-and-swap without compare": SeededSchedule(LEDGER, 19),
    "promotion from outside in_sync": SeededSchedule(ROOMS, 3),
    "late promise": "late promise",
    "promise not stored": "promise not stored",
    "resumed epoch": SeededSchedule(LEDGER, 0),
    "swap of an earlier life": "swap of an earlier life",
    "stale pending reply": SeededSchedule(LEDGER, 11),
    "copies assumed": SeededSchedule(LEDGER, 0),
    "early duplicate answer": SeededSchedule(LEDGER, 0),
    "unconfirmed read": SeededSchedule(LEDGER, 1),
    "late acknowledgement of a replaced disk": "late acknowledgement of a replaced disk",
    "hint believed": "hint believed",
    "unconfirmed beacon believed": "unconfirmed beacon believed",
    "swap that waited": "swap that waited",
    "counted in without a note": SeededSchedule(LEDGER, 201),
    "register not stored": "register not stored",
    "no start barrier": SeededSchedule(LEDGER, 0),
    "acknowledgement before fsync": SeededSchedule(LEDGER, 0),
    "no epoch fence": SeededSchedule(LEDGER, 21),
    "hash not checked": SeededSchedule(LEDGER, 5),
    "forgetful disk mended": SeededSchedule(ROOMS, 4),
    "acknowledgement of any epoch": "acknowledgement of any epoch",
    "late repair answer": SeededSchedule(LEDGER, 15),
    "cut batch read from the log": "cut batch read from the log",
    "write counted beyond a cut": "write counted beyond a cut",
    "partial batch applied": SeededSchedule(ROOMS, 0),
    "no grace after the own start": "no grace after the own start",
    "grant after the primary spoke": "grant after the primary spoke",
    "silence by the primary's clock": SeededSchedule(LEDGER, 20),
    "witness grants without silence": "witness grants without silence",
    "no start barrier of the witness": "no start barrier of the witness",
    "late acknowledgement confirms a read": "late acknowledgement confirms a read",
    "read without a pending backup": "read without a pending backup",
    "clock read once a turn": "clock read once a turn",
    "speaks while stalled": "speaks while stalled",
    "stall never noticed": "stall never noticed",
    **{name: name for name in TAKEOVER_SCHEDULES},
    **{name: name for name in RESERVE_SCHEDULES},
    "stopping backup not required": "stopping backup not required",
    "witness ignores its rollback": "witness ignores its rollback",
    "takeover by wall clock": "takeover by wall clock",
    "leaving of an older epoch": "leaving of an older epoch",
    "heir not asked again": "heir not asked again",
    "bootstrap without every server": "bootstrap without every server",
    "answer to an earlier challenge": "answer to an earlier challenge",
    "empty server in sync after a restore": "empty server in sync after a restore",
    "answer to a lower generation": SeededSchedule(WITNESS, 83),
    "answer to a second witness": "answer to a second witness",
    "register of the old witness adopted": SeededSchedule(WITNESS, 2),
    "answer to another witness counted": SeededSchedule(WITNESS, 400),
    "rebuild without every server": SeededSchedule(WITNESS, 513),
    "answer to an adopted generation": "answer to an adopted generation",
    "answer before the challenge is stored": "answer before the challenge is stored",
    "swap after answering": "swap after answering",
    "swap before the register is stored": "swap before the register is stored",
    "beacon of the old generation adopted": "beacon of the old generation adopted",
    "rebuild without a lost disk": "rebuild without a lost disk",
    "rebuild without a proposed member": "rebuild without a proposed member",
    "rebuilt register with an author": "rebuilt register with an author",
    "outage never extended": SeededSchedule(FACULTIES, 1),
    "time of a deposed primary": "time of a deposed primary",
    "expiry not logged": SeededSchedule(ROOMS, 0),
    "no duplicate table": SeededSchedule(ROOMS, 0),
    "conflict taken for a repetition": SeededSchedule(ROOMS, 0),
    "mobile lab counted twice": SeededSchedule(ROOMS, 0),
    "part of a joined room granted": SeededSchedule(TERMS, 27),
    "taken room closed": SeededSchedule(TERMS, 1),
    "taken hours not looked at": SeededSchedule(TERMS, 0),
    "shared room freed for all": SeededSchedule(TERMS, 0),
    "moved at whatever hour": SeededSchedule(TERMS, 1),
    "repeated change done twice": SeededSchedule(TERMS, 14),
    "deadline by wall clock": SeededSchedule(ROOMS, 3),
    "deadlines not extended": SeededSchedule(ROOMS, 0),
    "new id at a retry": SeededSchedule(FACULTIES, 0),
    "unknown told as denied": SeededSchedule(FACULTIES, 2),
    "epoch of a beat ignored": SeededSchedule(FACULTIES, 0),
    "doubt forgotten": SeededSchedule(FACULTIES, 9),
    "programs saved last": SeededSchedule(FACULTIES, 87),
    "expiry pushed to the oldest": SeededSchedule(FACULTIES, 29),
    "refusal of one attempt believed": SeededSchedule(FACULTIES, 44),
    "shrink below min_copies": "shrink below min_copies",
    "replaced disk counted": "replaced disk counted",
    "stuck primary kept": SeededSchedule(LEDGER, 114),
    "blocked commit ignored": SeededSchedule(LEDGER, 16),
}
"""A seed that detects each mutant, or a directed schedule if no low seed does."""


class Regression(NamedTuple):
    """A fault schedule that once exposed a bug.

    The original seed no longer produces the same faults, so `mutant` reintroduces the bug and FOUND_AT has a current
    seed that detects it. `mutant` is None if the bug was in the simulator.
    """

    schedule: SeededSchedule
    mutant: str | None
    sentence: str


_LATE_ANSWER = "a late reply on the repair channel was mistaken for the reply to the current fetch"
_EARLIER_LIFE = "a restarted primary mistook a swap from before its restart for its own"

REGRESSIONS: tuple[Regression, ...] = (
    Regression(SeededSchedule(LEDGER, 5), "late repair answer", _LATE_ANSWER),
    Regression(SeededSchedule(LEDGER, 1102), "late repair answer", _LATE_ANSWER),
    Regression(SeededSchedule(LEDGER, 133), "swap of an earlier life", _EARLIER_LIFE),
    Regression(SeededSchedule(LEDGER, 532), "swap of an earlier life", _EARLIER_LIFE),
    Regression(
        SeededSchedule(ROOMS, 400),
        "cut batch read from the log",
        "a truncated batch was still read from disk, and a late Mismatch was trusted",
    ),
    Regression(
        SeededSchedule(FACULTIES, 31),
        "refusal of one attempt believed",
        "a program treated UNAVAILABLE as final although an earlier, unanswered attempt had succeeded",
    ),
    Regression(
        SeededSchedule(ROOMS, 121),
        "replaced disk counted",
        "a receipt counted a pending disk as a copy while the disk it replaced was still in sync",
    ),
    Regression(
        SeededSchedule(ROOMS, 2481),
        None,
        "a disk that lost writes was replaced twice while its acknowledgement was in flight",
    ),
    Regression(
        SeededSchedule(ROOMS, 3884), None, "two batches of one microsecond were one microsecond apart in the log"
    ),
    Regression(
        SeededSchedule(ROOMS, 6748),
        None,
        "a batch had a timestamp from before a freeze that was too short to count as a stall",
    ),
    Regression(SeededSchedule(ROOMS, 23952), None, "the second batch after such a freeze had a shorter hold"),
    Regression(SeededSchedule(LEDGER, 3296), None, "a backup's disk faked an fsync just before promotion"),
    Regression(
        SeededSchedule(LEDGER, 4358),
        None,
        "a new disk was treated as in sync while the register still named the old one",
    ),
    Regression(
        SeededSchedule(LEDGER, 559),
        "blocked commit ignored",
        "a backup that could not compare its log in a new epoch never suspected the stuck primary",
    ),
)

COVERING = tuple(SeededSchedule(LEDGER, seed) for seed in (5, 9, 10, 13, 182))
"""Together these schedules cover every role transition and every kind of fault."""


def run_seed_or_script(schedule: SeededSchedule | str) -> None:
    if isinstance(schedule, str):
        play(DIRECTED[schedule])
    else:
        run_schedule(schedule)
