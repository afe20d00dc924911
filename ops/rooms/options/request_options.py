"""The options of `aulario request` that describe a request."""

from __future__ import annotations

import random
from collections.abc import Sequence
from contextlib import suppress
from datetime import date, datetime
from typing import NamedTuple
from uuid import uuid4

import click

from nodes.rooms.clients.program_client import random_request
from nodes.rooms.wire.schema import ProgramRequest
from ops.rooms.options.booking_times import parse_dates_option
from ops.rooms.options.meeting_times import parse_hours_option, parse_weeks_option
from ops.services.new_requests import apply_date_range, validate_details
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions, require_valid_name
from ops.terminal.output import printable_text
from projections.rooms.domain.instructor_accounts import InvalidAccounts, parse_accounts
from projections.rooms.domain.limits import LABELS_ASKED_MAX
from projections.rooms.domain.requirements import NamedTexts, Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar


class DayOptions(NamedTuple):
    """The days that --from, --until, --on and --whole-term select. --on is both the first and the last day."""

    first: date | None = None
    last: date | None = None
    whole_term: bool = False

    @staticmethod
    def from_options(
        first: datetime | None, last: datetime | None, on: datetime | None, *, whole_term: bool
    ) -> DayOptions:
        """Combine the options. Raise UsageError if they contradict each other."""
        if on and (first or last):
            raise click.UsageError("--on cannot be combined with --from or --until")
        first, last = first or on, last or on
        if first and last and last < first:
            raise click.UsageError(f"--until {last.date()} is before --from {first.date()}")
        return DayOptions(first.date() if first else None, last.date() if last else None, whole_term)


def parse_detail_options(values: Sequence[str]) -> NamedTexts:
    """Parse the values of --detail. An empty text is kept, because it removes a detail. Raise UsageError."""
    pairs = []
    for value in values:
        name, separator, text = value.partition("=")
        if not separator:
            raise click.UsageError(f"--detail {printable_text(value)} must be NAME=TEXT, such as title=Midterm")
        pairs.append((name, text))
    try:
        return validate_details(pairs)
    except ValueError as error:
        raise click.UsageError(f"--detail: {printable_text(str(error))}") from None


def parse_account_options(values: Sequence[str]) -> tuple[str, ...]:
    try:
        return parse_accounts(*values)
    except InvalidAccounts as error:
        raise click.UsageError(f"--account: {error}") from None


class RequestOptions(NamedTuple):
    """The arguments and options that describe a single request."""

    program: str | None
    classrooms: int | None
    labs: int | None
    partial: bool
    seats: int | None
    needs: tuple[str, ...]
    wishes: tuple[str, ...]
    when: str | None
    weeks: str | None
    group: str | None
    details: NamedTexts
    transaction_id: str | None
    review: bool = False
    is_new: bool = False
    is_random: bool = False
    accounts: tuple[str, ...] = ()

    @property
    def has_requirements(self) -> bool:
        has_times = self.when is not None or self.weeks is not None
        return has_times or bool(self.seats or self.needs or self.wishes or self.group or self.details or self.accounts)

    def build_request(self, cluster: ClusterOptions, term: str | None, days: DayOptions) -> ProgramRequest:
        """Return the request that the options describe. Raise UsageError if they are invalid."""
        assert self.program is not None, "the command requires PROGRAM"
        if self.is_random == (self.classrooms is not None) or (self.classrooms is None) != (self.labs is None):
            raise click.UsageError("give either CLASSROOMS and LABS or --random")
        if self.classrooms == self.labs == 0:
            raise click.UsageError("CLASSROOMS and LABS must not both be 0")
        if days.whole_term and days.first:
            raise click.UsageError("--whole-term cannot be combined with --from or --on")
        names = {
            "PROGRAM": self.program,
            "--term": term,
            "--transaction-id": self.transaction_id,
            "--group": self.group,
        }
        for name, text in names.items():
            if text is not None:
                require_valid_name(name, text)
        request = ProgramRequest(self.program, self.classrooms or 0, self.labs or 0, term)
        if self.is_random:
            request = random_request(random.Random(), self.program, term)
        return request._replace(
            partial=self.partial,
            fit=self._build_requirements(cluster, term, days)
            if self.has_requirements or days != DayOptions()
            else None,
            transaction_id=self.transaction_id or str(uuid4()),
            checks=not self.is_new and self.transaction_id is None,
        )

    def _validate_requirements(self, days: DayOptions) -> None:
        for name, labels in (("--need", self.needs), ("--prefer", self.wishes)):
            if len(labels) > LABELS_ASKED_MAX:
                raise click.UsageError(f"{name} may be given at most {LABELS_ASKED_MAX} times")
            for label in labels:
                require_valid_name(name, label)
        if self.weeks is not None and self.when is None:
            raise click.UsageError("--weeks requires --when")
        if (days.first or days.last) and self.when is None:
            raise click.UsageError("--from, --until and --on require --when")

    def _build_requirements(self, cluster: ClusterOptions, term: str | None, days: DayOptions) -> Requirements:
        self._validate_requirements(days)
        times_text, weeks = self.when or "", parse_weeks_option(self.weeks)
        if days.first and days.first == days.last and _starts_with_time(times_text):
            times_text, days = f"{days.first} {times_text}", DayOptions()
        dates, calendar = (
            parse_dates_option(times_text, weeks, lambda: _read_term_calendar(cluster, term))
            if times_text
            else ((), None)
        )
        hours = () if dates else parse_hours_option(self.when, weeks, is_quiet=bool(days.first or days.last))
        requirements = Requirements(
            seats=self.seats or 0,
            needs=self.needs,
            wishes=self.wishes,
            hours=hours,
            group=self.group or "",
            weeks=weeks,
            dates=dates,
            details=self.details,
            accounts=parse_account_options(self.accounts),
        )
        if days.first or days.last:
            with suppress(CommandExit):  # without a log on this machine, only the primary checks the days
                calendar = _read_term_calendar(cluster, term)
        cluster.load_configuration()  # sets the time zone, on which today's date depends
        try:
            return apply_date_range(requirements, calendar, days.first, days.last, whole_term=days.whole_term)
        except InvalidDates as error:
            options = [name for name, day in (("--from", days.first), ("--until", days.last)) if day]
            raise click.UsageError(f"{' and '.join(options) or '--when'}: {error}") from None


def _starts_with_time(times_text: str) -> bool:
    from nodes.imports.times.time_parser import starts_with_time  # slow to import

    return starts_with_time(times_text)


def _read_term_calendar(cluster: ClusterOptions, term: str | None) -> TermCalendar | None:
    from ops.rooms.options.term_dates import read_calendar  # reading a log is slow to import

    return read_calendar(cluster, term)
