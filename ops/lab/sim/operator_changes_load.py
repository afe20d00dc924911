"""Simulated rooms workload with room requirements, meeting times and concurrent operator changes.

An operator replaces catalogs, changes term dates, closes rooms, and moves and amends allocations while clients send
requests. Operator commands are retried and duplicated too.
"""

from datetime import timedelta
from typing import Any, Final

from es.testing.cluster import SimulatedCluster
from ops.lab.sim.client_journal import OperatorCommand
from ops.lab.sim.rooms_load import REGISTRAR, RETRY_US, RoomsLoad, SimulatedClient
from ops.lab.sim.small_rooms_config import JOINED, MONDAY
from projections.rooms import commands
from projections.rooms.commands import (
    Amendment,
    Change,
    Correct,
    CorrectPlacements,
    OpenTerm,
    Release,
    Reserve,
    SetTermDates,
    TermChangeResult,
)
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import NO_SUCH_ROOM, Requirements

CORRECTION_US: Final = (20_000, 80_000)
DAYS: Final = tuple(str(MONDAY + timedelta(weekday, weeks=week)) for week in range(2, 8) for weekday in (0, 2))
"""Mondays and Wednesdays that lie within every term."""

MAKE_UP_DAYS: Final = tuple(str(MONDAY + timedelta(days)) for days in (28, 36, 37, 89))
"""The dates on which a holiday's classes may meet: an earlier Monday, the next days, and a much later Saturday."""

TODAY: Final = DAYS[4]
_SERIES: Final = Requirements(hours=parse_meeting_times(["MO 08:00-09:50", "WE 08:00-09:50"]), term_start=str(MONDAY))
REQUIREMENTS: Final = (
    None,
    Requirements(25),
    Requirements(50),
    Requirements(0, ("beamer",)),
    Requirements(20, (), ("B1",)),
    Requirements(20, hours=parse_meeting_times(["MO 08:00-09:50"])),
    Requirements(hours=parse_meeting_times(["MO 09:50-11:40"]), group="02"),
    Requirements(hours=parse_meeting_times(["MO 08:00-09:50", "WE 08:00-09:50"])),
    Requirements(hours=parse_meeting_times(["WE 09:00-10:50"])),
    Requirements(hours=parse_meeting_times(["MO 08:00-09:50"]), weeks=parse_week_ranges(["1-7"])),
    Requirements(20, hours=parse_meeting_times(["MO 09:00-10:50"]), weeks=parse_week_ranges(["7-9", "12"])),
    _SERIES._replace(since=TODAY, details=(("title", "Genetics"),)),
    _SERIES._replace(first=DAYS[1], last=DAYS[8]),
    _SERIES._replace(weeks=parse_week_ranges(["2-6"]), skips_breaks=True),
    _SERIES._replace(hours=(), dates=((DAYS[2], 8 * 60, 10 * 60), (DAYS[9], 9 * 60, 12 * 60))),
    _SERIES._replace(seats=500, origin=(("row", "7"),)),
)
AMENDMENTS: Final[tuple[dict[str, Any], ...]] = (
    {"seats": 30},
    {"hours": parse_meeting_times(["WE 09:00-10:50"])},
    {"last": DAYS[9]},
    {"cancels": True},
    {"dates": ((DAYS[7], 14 * 60, 16 * 60),)},
    {"details": (("note", "Quiz"),)},
    {"needs": ("beamer",)},
    {"name": "Genetics II"},
)


class OperatorChangesLoad(RoomsLoad):
    """A rooms workload that adds room requirements to requests, and an operator who changes open terms."""

    def __init__(self, seed: int, *, one_round_trip: bool = False) -> None:
        super().__init__(seed, one_round_trip=one_round_trip)
        self._operator_command_count = 0

    def start(self, cluster: SimulatedCluster) -> None:
        """Start the clients and schedule the operator's first command."""
        super().start(cluster)
        activation = ChangeDirectory("activate", FormatLevelRaised(NEWEST_LEVEL), REGISTRAR)
        cluster.call_later(0, self._issue_command, self.registrar, activation)
        cluster.call_later(self.random.randint(*CORRECTION_US), self._send_random_operator_command)

    def _issue_command(self, client: SimulatedClient, command: commands.Command) -> None:
        if isinstance(command, Reserve) and client.command is None and command.fit is None:
            original = self.journal.reserves.get((command.faculty_id, command.transaction_id))
            if original is None:
                command = command._replace(fit=self.random.choice(REQUIREMENTS))
        super()._issue_command(client, command)

    def _send_random_operator_command(self) -> None:
        if self.stopped:
            return
        self.cluster.call_later(self.random.randint(*CORRECTION_US), self._send_random_operator_command)
        if self.registrar.command is None:
            self._operator_command_count += 1
            makers = (
                self._random_open_term_command,
                self._random_term_dates_command,
                self._random_correction,
                self._random_dated_correction,
            )
            [make_command] = self.random.choices(makers, (2, 1, 4, 8))
            self._issue_command(self.registrar, make_command())

    def _random_open_term_command(self) -> OpenTerm:
        """Return a command that opens a term, omitting two random rooms and any combined rooms that include them."""
        missing_rooms = {room.id for room in self.random.sample(JOINED.rooms, 2)}
        rooms = tuple(room for room in JOINED.rooms if not missing_rooms & {room.id, *room.parts})
        return OpenTerm(f"open-{self._operator_command_count}", self.random.choice(self.terms), rooms, REGISTRAR)

    def _random_correction(self) -> Correct:
        """Return a random correction that moves or releases allocated rooms and closes or reopens rooms."""
        rng, journal = self.random, self.journal
        allocations = [
            (transaction, result)
            for transaction, (result, _) in journal.results.items()
            if result.status == commands.ACCEPTED
            and transaction not in journal.release_seqs
            and journal.reserves[transaction].term in self.terms
        ]
        # The term of a recent allocation, because in an empty term a correction has nothing to change.
        term = journal.reserves[rng.choice(allocations[-3:])[0]].term if allocations else rng.choice(self.terms)
        possible_changes = [
            Change(*transaction, room, rng.choice((None, "", rng.choice(JOINED.ids))))
            for transaction, result in allocations
            if journal.reserves[transaction].term == term
            for room in (*result.classrooms, *result.labs, *result.mobile)
        ]
        rooms_to_close = tuple(rng.sample(JOINED.ids, rng.random() < 0.3))
        reopens = tuple(rng.sample(JOINED.ids, rng.randint(0, 4)))
        changes = tuple(rng.sample(possible_changes[-6:], min(len(possible_changes), rng.choice((0, 1, 1, 2)))))
        transaction_id = f"correct-{self._operator_command_count}"
        return Correct(
            transaction_id, term, REGISTRAR, "flood", closes=rooms_to_close, reopens=reopens, changes=changes
        )

    def _random_dated_correction(self) -> CorrectPlacements:
        """Return a random correction that applies from a day on or on one day. Some amend instead of moving."""
        rng = self.random
        correction = CorrectPlacements(**self._random_correction()._asdict())
        day = rng.choice(DAYS)
        first, last = rng.choice((("", ""), ("", ""), (day, ""), (day, day)))
        if correction.changes and rng.random() < 0.6:
            change = correction.changes[0]
            amendment = Amendment(change.faculty_id, change.transaction_id, **rng.choice(AMENDMENTS))
            correction = correction._replace(changes=(), closes=(), amendments=(amendment,))
        return correction._replace(since=TODAY, first=first, last=last, allow_unplaced=rng.random() < 0.5)

    def _random_term_dates_command(self) -> SetTermDates:
        """Return a command that adds or removes a holiday, moves its classes, or moves a term's last day."""
        rng = self.random
        holiday = rng.choice(DAYS[5:7])
        make_up_day = rng.choice(MAKE_UP_DAYS)
        command = SetTermDates(f"dates-{self._operator_command_count}", rng.choice(self.terms), REGISTRAR)
        return rng.choice(
            (
                command._replace(pauses=((holiday, holiday, "Holiday"),)),
                command._replace(
                    pauses=((holiday, holiday, "Holiday", make_up_day),), drops=rng.choice(((), (holiday,)))
                ),
                command._replace(drops=(holiday,)),
                command._replace(last=str(MONDAY + timedelta(weeks=rng.randint(13, 16)))),
            )
        )

    def _advance_transaction(self, client: SimulatedClient, command: commands.Command, answer: Any) -> None:
        if not isinstance(command, OperatorCommand):
            super()._advance_transaction(client, command, answer)
            return
        client.command = None
        if isinstance(answer, TermChangeResult) and self.random.random() < 0.8:
            self.cluster.call_later(self.random.randint(*RETRY_US), self._send_duplicate, client, command)

    def _send_duplicate(self, client: SimulatedClient, command: commands.Command) -> None:
        if client.command is None and not self.stopped:
            self._issue_command(client, command)

    def _choose_next_command(
        self, client: SimulatedClient, command: commands.Command, answer: Any
    ) -> commands.Command | None:
        """Return a client's next command, or None to start a new transaction.

        A request refused with NO_SUCH_ROOM gets no follow-up, because the server keeps a record only of a list row.
        """
        if getattr(answer, "code", None) == NO_SUCH_ROOM:
            return None
        step = super()._choose_next_command(client, command, answer)
        return step._replace(since=TODAY) if isinstance(step, Release) and self.random.random() < 0.5 else step
