"""Keep the rooms of overlapping terms alike, for the `term` commands."""

from contextlib import suppress

from es.errors import LogError
from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.rooms.clients.sender import Sender
from nodes.rooms.configured_machine import configured_calendars
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import Res
from ops.commands.log.command_log import local_log
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import OperationError
from ops.services.plans import Actor
from ops.services.server_requests import refusal_error
from ops.services.terms.concurrent_lists import ATTEMPTS_MAX
from ops.services.terms.list_commands import is_stale_list
from ops.services.terms.name_conflicts import check_term_dates
from ops.services.terms.term_dates import find_term_calendar
from ops.services.terms.years import plan_year_additions
from ops.text.formatting import printable_text
from projections.rooms.commands import SetTermDates
from projections.rooms.decisions.term_dates import changed_calendar
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.history.store import RequestHistory


def read_current_history(cluster: ClusterOptions) -> RequestHistory | None:
    """Return None unless this machine has a readable log that is up to date."""
    try:
        return local_log(cluster).current()
    except OperationError, LogError, PermissionError:
        return None


def check_room_names(cluster: ClusterOptions, term: str, dates: SetTermDates | None = None) -> None:
    """Raise TwoRoomNames unless a term can get these dates, or be opened."""
    # Only a new first or last day can make two terms overlap.
    history = local_log(cluster).current() if dates and dates.first else read_current_history(cluster)
    if history is None:
        return
    config = cluster.load_configuration()
    # The primary reports invalid dates, and only the servers need the configured room list.
    with suppress(InvalidDates, ConfigError):
        old_calendar = find_term_calendar(history, term, configured_calendars(config))
        check_term_dates(history, config, term, dates and changed_calendar(old_calendar, dates))


def add_rooms_to_years(
    cluster: ClusterOptions, config: ClusterConfig, history: RequestHistory | None, principal: Principal, term: str
) -> None:
    """Add a term's new rooms to the years that it overlaps. A failure only warns, because the term was changed."""
    if history is None:
        echo(
            "note: without an up-to-date log, the rooms are neither compared with those of overlapping terms nor added "
            "to a year; to do both, repeat the command on a server",
            err=True,
        )
        return
    for _ in range(ATTEMPTS_MAX):
        plan = plan_year_additions(history, Actor.with_key(principal), term)
        if plan is None:
            return
        answer = Sender(config).send(plan.command, plan.role)
        if not is_stale_list(answer):
            break
        history = read_current_history(cluster) or history
    assert plan is not None
    years = ", ".join([plan.command.term, *(edit.term for edit in plan.command.other_terms)])
    if isinstance(answer, Res):
        error = refusal_error(f"add the new rooms to {years}", answer)
        echo(printable_text(f"warning: {error}; to try again, repeat this command"), err=True)
    else:
        echo(f"note: added the new rooms to {years}", err=True)
