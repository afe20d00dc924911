"""`aulario request`: request rooms from a faculty on behalf of a program."""

import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from random import Random
from typing import Any
from uuid import uuid4

import click

from es.errors import LogError
from nodes.config.cluster import ClusterConfig
from nodes.process.interrupts import interrupt_on_signals
from nodes.rooms import principals
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.program_client import NOT_LET_IN, random_request
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import NOT_ACTIVE, NOT_RETRIED, UNKNOWN, ProgramRequest, Res
from nodes.rooms.wire.schema import fields_of
from ops.cluster.outage_advice import unreachable_cluster_advice
from ops.commands.log.command_log import local_log
from ops.commands.rooms.bookings.request_prompts import resolve_mistake_warning
from ops.commands.rooms.bookings.similar_names import refuse_similar_name
from ops.commands.rooms.options.booking_fields import (
    field_retry_options,
    parse_day_options,
    parse_field_options,
    request_field_options,
)
from ops.commands.rooms.options.meeting_times import print_notes
from ops.commands.terminal.abbreviations import room_list
from ops.commands.terminal.exit_codes import INTERRUPTED, OK
from ops.commands.terminal.options import DATE, NAME, cluster_options
from ops.commands.terminal.outage import print_outage
from ops.commands.terminal.output import format_receipt, output_option, print_json
from ops.commands.terminal.streams import report_outcome_if_stdout_fails
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.time_zone import today
from ops.errors import REFUSED, UNREACHABLE, OperationError
from ops.services.bookings.book import DatesOutsideTerms, NewBooking, ended_term_warning, plan_booking
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.new_requests import booked_times
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from ops.text.translations import get_translations
from projections.rooms.commands import ACCEPTED, DENIED, UNAVAILABLE
from projections.rooms.domain.headcount import headcount_as_seats
from projections.rooms.domain.meeting_times import hour_texts
from projections.rooms.domain.requirements import ANY, WHOLE_TERM, Requirements, dated_span_text
lazy from ops.commands.rooms.bookings.denial import explain_denial
lazy from ops.commands.rooms.bookings.proposal_prompt import review_proposal
lazy from ops.commands.rooms.bookings.year_prompt import open_year_or_refuse
lazy from ops.commands.rooms.options.term_dates import read_calendar
lazy from ops.text.amendments import summarize_meetings
lazy from ops.text.instructors import clashes_in_words
lazy from projections.rooms.queries.clashes import clashes_of_booking

EXIT_CODES = {ACCEPTED: OK, UNAVAILABLE: UNREACHABLE, UNKNOWN: UNREACHABLE}


@click.command()
@click.argument("program", type=NAME, required=False)
@click.argument("classrooms", type=click.IntRange(0, 1_000), required=False)
@click.argument("labs", type=click.IntRange(0, 1_000), required=False)
@cluster_options
@click.option("--faculty", "faculty_id", type=int, metavar="ID", help="The program's faculty.")
@click.option("--term", type=NAME, help="The term (default: the current one, or the one with the dates).")
@click.option("--open-year", is_flag=True, help="For dates outside every term, open their year without asking.")
@click.option("--partial", is_flag=True, help="Accept fewer rooms if not all are available.")
@click.option("--spread", is_flag=True, help="Take as many classrooms as --seats people need.")
@request_field_options
@click.option("--from", "first", type=DATE, metavar="DATE", help="The first day (default: today).")
@click.option("--until", "last", type=DATE, metavar="DATE", help="The last day (default: the term's).")
@click.option("--on", type=DATE, metavar="DATE", help="Only this date.")
@click.option("--whole-term", is_flag=True, help="In a running term, include the days that are over.")
@click.option("--review", is_flag=True, help="Show the proposed rooms before accepting; needs the faculty's key.")
@click.option("--new", "is_new", is_flag=True, help="Skip the checks for a misspelled name or a duplicate request.")
@click.option("--random", "is_random", is_flag=True, help="Request 7 to 10 classrooms and 2 to 4 labs, at random.")
@click.option("--transaction-id", type=NAME, metavar="TX", help="Retry an earlier request, given its complete id.")
@output_option(TABLE, JSON)
def request(cluster: ClusterOptions, faculty_id: int | None, term: str | None, output: str, **values: Any) -> None:
    """Request CLASSROOMS classrooms and LABS labs for PROGRAM from its faculty.

    A LABEL is a piece of equipment, a building or any other attribute in the room list. --need and --prefer may be
    repeated. --seats, --need and --prefer apply to every room of the request, including labs. With --spread, --seats is
    a total, as for an exam; leave out CLASSROOMS and LABS.

    With --when, the rooms are booked only for those hours of each week, and others can use them at other times. Common
    notations such as "LMi 8-10" and "MWF 9:00 AM - 9:50 AM" are accepted, and their interpretation is printed. --weeks
    limits the booking to some weeks, counted from the start of the term. --from and --until give a series its first and
    last day. A series skips the term's breaks. In a running term it begins today, unless you pass --whole-term or
    state its weeks or first day.

    With dates, as in "Oct 14 10-12", "Jan 12-14 9-17" or "Jan 12 10-12, Jan 19 10-12", the rooms are booked for those
    meetings, even during a break. This needs a term with dates. Without a log on this machine, include the year.

    Without --term, dates outside the current term go to the first published term that contains them all, or else to
    their year, which ignores the terms' breaks. An operator is asked before a year is opened. This needs a log on this
    machine.

    If the program or term looks like a misspelling of an existing one, or the program already has rooms from an
    identical request, you are asked to confirm. Without a terminal, a note is printed instead.

    If this machine has an operator's key, the request goes straight to the primary when the faculty's process cannot be
    reached, and always in a term with rules, from which operators are exempt.

    With --class, an exam or a make-up class appears in the timetable of that class's students. N is the first event
    that `aulario explain` lists for the class. This needs a log on this machine.

    To book the rows of a file, use `aulario import`. To amend a booking, use `aulario change`.

    Exit status 0 if the rooms are granted and 1 if not; 3 if the cluster was not reached, the outcome is unknown or the
    result could not be printed; 130 after Ctrl-C. If the outcome is unknown, retry with the printed transaction id.

    \b
    Examples:
      aulario request --dir cluster --faculty 1 "Ingeniería de Sistemas" 7 2
      aulario request --faculty 2 Biología --random -o json
      aulario request --faculty 2 Biología 9 3 --term 2038-1 --partial
      aulario request --faculty 3 Medicina 1 0 --seats 120 --need accesible --prefer "Bloque A"
      aulario request --faculty 1 "Cálculo I" 1 0 --seats 45 --when "LMi 8-10" --group 02
      aulario request --faculty 1 Taller 1 0 --seats 20 --when "Vi 14-18" --weeks 1-7,9
      aulario request --faculty 1 "Guest lecture" 1 0 --seats 80 --when "Oct 14 10-12"
      aulario request --faculty 1 "Final exam" --spread --seats 450 --when "Dec 9 9-12"
      aulario request --faculty 1 Choir 1 0 --when "Tu 18-20" --from 2037-10-06 --until 2037-11-24
      aulario request --faculty 1 Workshop 1 0 --when "Oct 12-14 9-17" --detail title=Welding
    """
    program, counts, transaction_id = (
        values["program"],
        (values["classrooms"], values["labs"]),
        values["transaction_id"],
    )
    if program is None:
        raise click.UsageError("Missing argument 'PROGRAM'.")
    if faculty_id is None:
        raise click.UsageError("Missing option '--faculty'.")
    if values["spread"]:
        counts = counts[0] or 0, counts[1] or 0
    elif counts.count(None) != (2 if values["is_random"] else 0):
        raise click.UsageError("give either CLASSROOMS and LABS or --random")
    sample = random_request(Random(), program) if values["is_random"] else None
    classrooms, labs = counts if sample is None else (sample.classrooms, sample.labs)
    booking = NewBooking(
        id=str(uuid4()) if transaction_id is None else transaction_id,
        faculty=faculty_id,
        program=program,
        term=term,
        classrooms=classrooms,
        labs=labs,
        partial=values["partial"],
        spread=values["spread"],
        fields=parse_field_options(values),
        days=parse_day_options(values),
    )
    checks = not values["is_new"] and transaction_id is None
    if values["review"] and not sys.stdin.isatty():
        raise click.UsageError("--review requires a terminal")
    cluster = cluster.with_cached_configuration()
    config, program_request = _plan_request(cluster, booking, opens_year=values["open_year"])
    program_request = program_request._replace(checks=checks)
    _submit_request(cluster, config, booking, program_request, review=values["review"], output=output)


def _plan_request(
    cluster: ClusterOptions, booking: NewBooking, *, opens_year: bool
) -> tuple[ClusterConfig, ProgramRequest]:
    """Return the current configuration and the request, after opening the year that its dates may need."""
    config = current_configuration(cluster)
    actor = Actor.with_key(principals.program(booking.faculty))
    try:
        plan = plan_booking(lambda: local_log(cluster).current(), config, actor, booking)
    except DatesOutsideTerms as refusal:
        sender = Sender.for_command(config)
        _require_faculty(sender, booking.faculty)
        open_year_or_refuse(cluster, sender, refusal, agreed=opens_year)
        config = current_configuration(cluster)  # the year's rules decide which key sends the request
        plan = plan_booking(local_log(cluster).current, config, actor, booking)
    print_notes(plan.notes)
    return config, plan.command


def _submit_request(
    cluster: ClusterOptions,
    config: ClusterConfig,
    booking: NewBooking,
    request: ProgramRequest,
    *,
    review: bool,
    output: str,
) -> None:
    """Send the request to the faculty (with `review`, directly to the servers) and print the result.

    Raise click's Exit with the exit status, or OperationError, ConfigError or KeysError.
    """
    faculty_id = booking.faculty
    chosen_term = request.term if booking.term is None else None
    cluster_flags = cluster.cluster_flag
    sender = Sender.for_command(config)
    check_name = partial(refuse_similar_name, cluster, config, faculty_id)
    _require_faculty(sender, faculty_id)
    interrupt_on_signals()
    start_s = time.monotonic()
    next_request: ProgramRequest | None = request
    try:
        while next_request is not None:
            request = next_request
            if review:
                response = review_proposal(cluster, sender, booking, request)
            else:
                response = sender.request_rooms(faculty_id, request, check_name)
            next_request = resolve_mistake_warning(request, response)
        elapsed_us = sender.elapsed_us
        exit_code = _exit_code(response)
    except KeyboardInterrupt:
        response = Res(request.transaction_id or "", UNKNOWN, None, "interrupted while waiting for the faculty")
        elapsed_us = int((time.monotonic() - start_s) * 1_000_000)
        exit_code = INTERRUPTED
    if sender.was_faculty_unreachable:
        problem = f"could not connect to faculty {faculty_id} at {config.faculty(faculty_id).endpoint}"
        echo(f"note: {problem}; sent straight to the primary", err=True)
    elapsed_ms = round(elapsed_us / 1_000, 1)
    retry_command = _retry_command(request, config.current_term, faculty_id, cluster_flags)
    outcome = f"the outcome is {response.status}; retry with the same id to get the result: {retry_command}"
    with report_outcome_if_stdout_fails(outcome):
        dates = _describe_booked_dates(cluster, request, response)
        if output == JSON:
            retry_fields = {"again": retry_command} if response.status == UNKNOWN else {}
            date_fields = {"dates": dates} if dates else {}
            term_fields = {"term": chosen_term} if chosen_term else {}
            print_json(
                {
                    "faculty_id": faculty_id,
                    **fields_of(response),
                    **term_fields,
                    **date_fields,
                    **retry_fields,
                    "elapsed_ms": elapsed_ms,
                }
            )
        else:
            advice = _connection_advice(config, faculty_id, response, cluster)
            denial = _denial_lines(cluster, faculty_id, request, response)
            echo("\n".join((*_result_lines(response, elapsed_ms, retry_command, advice, dates, chosen_term), *denial)))
    if response.status == UNKNOWN and exit_code != INTERRUPTED and output != JSON:
        print_outage(cluster)
    is_in_current_term = response.status == ACCEPTED and request.term is None
    if is_in_current_term and (warning := ended_term_warning(config, config.current_term)):
        echo(f"warning: {printable_text(warning.text())}", err=True)
    if response.status == ACCEPTED and (request.fit or ANY).accounts:
        _print_clashes(cluster, faculty_id, response)
    raise click.exceptions.Exit(exit_code)


def _print_clashes(cluster: ClusterOptions, faculty_id: int, response: Res) -> None:
    if history := local_log(cluster).after(response.receipt):
        for booking in history.bookings_with_id(response.transaction_id, faculty_id)[-1:]:
            for text in clashes_in_words(clashes_of_booking(history, booking, today()), get_translations("en")):
                echo(printable_text(f"note: {text}"), err=True)


def _require_faculty(sender: Sender, faculty_id: int) -> None:
    """Raise ConfigError if there is no such faculty, or KeysError if its process has no allowed key."""
    if faculty_id not in sender.config.logged.faculties:
        sender.security_for_faculty(sender.config.faculty(faculty_id).id)


def _describe_booked_dates(cluster: ClusterOptions, request: ProgramRequest, response: Res) -> str:
    """Describe the dates of an accepted request, or return "" if it meets in every week of the term."""
    requirements = response.fit or ANY
    if response.status != ACCEPTED or not (requirements.weeks or requirements.schedule or requirements.first):
        return ""
    # The result must be printed even if there is no readable log, or the user will not wait for a long one.
    with suppress(OperationError, LogError, OSError, KeyboardInterrupt):
        times = booked_times(requirements, read_calendar(cluster, local_log(cluster).stored(), request.term))
        return "" if times is None else summarize_meetings(times, get_translations("en"))
    return requirements.times_suffix.strip()


def _denial_lines(cluster: ClusterOptions, faculty_id: int, request: ProgramRequest, response: Res) -> Iterable[str]:
    if response.status != DENIED:
        return ()
    return explain_denial(cluster, faculty_id, request, response)


def _exit_code(response: Res) -> int:
    """Return the exit status for a result. UNAVAILABLE counts as a refusal if retrying does not help."""
    return REFUSED if response.code in NOT_RETRIED else EXIT_CODES.get(response.status, REFUSED)


def _retry_command(request: ProgramRequest, faculty_term: str, faculty_id: int, cluster_flags: str) -> str:
    """Return the command line that retries a request. It names the term, since the faculty's default may change."""
    is_spread = not (request.classrooms or request.labs)
    return pasteable_command(
        "request",
        (request.program,) if is_spread else (request.program, request.classrooms, request.labs),
        cluster_flags,
        f"--faculty {faculty_id}",
        pasteable_option("--transaction-id", request.transaction_id),
        pasteable_option("--term", faculty_term if request.term is None else request.term),
        "--partial" if request.partial else "",
        "--spread" if is_spread else "",
        *_requirement_options(headcount_as_seats(request.fit or ANY) if is_spread else request.fit),
    )


def _requirement_options(requirements: Requirements | None) -> Iterator[str]:
    requirements = requirements or ANY
    times_text = ", ".join(map(dated_span_text, requirements.dates)) or ", ".join(hour_texts(requirements.hours))
    values = {name: value for name, value in (requirements._asdict() | {"when": times_text}).items() if value}
    yield from field_retry_options(request, BookingFields.from_mapping(values))
    yield f"--from {requirements.first}" if requirements.first else ""
    yield f"--until {requirements.last}" if requirements.last else ""
    yield "--whole-term" if requirements.since == WHOLE_TERM else ""


def _result_lines(
    response: Res,
    elapsed_ms: float,
    retry_command: str,
    advice: Iterable[str],
    dates: str = "",
    term: str | None = None,
) -> Iterator[str]:
    """Yield the lines of a result. Print them in one write: a reader such as `head` may exit after the first."""
    reason = f": {printable_text(response.reason)}" if response.reason else ""
    code = f" ({response.code})" if response.code else ""
    yield f"{response.status}{code} in {elapsed_ms} ms{reason}"
    yield f"transaction  {printable_text(response.transaction_id)}"
    for title, rooms in (
        ("classrooms", response.classrooms),
        ("labs", response.labs),
        ("mobile labs", response.mobile),
    ):
        if rooms:
            yield f"{title:<12} {len(rooms)}: {room_list(rooms)}"
    if response.now is not None:
        yield f"now          {len(response.now)}: {room_list(response.now)}"
    if term:
        yield f"term         {printable_text(term)}"
    if dates:
        yield f"dates        {dates}"
    if response.receipt is not None:
        yield format_receipt(response.receipt)
    if response.status == UNKNOWN:
        yield f"The request may have been processed. Retry with the same id:\n  {retry_command}"
    yield from advice


def _connection_advice(config: ClusterConfig, faculty_id: int, response: Res, cluster: ClusterOptions) -> Iterator[str]:
    if response.code in (NOT_REACHED, NOT_ACTIVE):
        needs_faculty = response.code == NOT_REACHED and any(faculty.id == faculty_id for faculty in config.faculties)
        yield from unreachable_cluster_advice(cluster, faculty_id if needs_faculty else None)
    if response.code == NOT_LET_IN:
        yield "Allow this public key on the faculty's machine (aulario keys allow). To find the key file, run:"
        yield f"  aulario keys list {cluster.cluster_flag}"
