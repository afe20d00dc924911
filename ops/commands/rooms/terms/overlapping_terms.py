"""Keep the rooms of overlapping terms alike, for the `term` commands."""

from collections.abc import Sequence
from contextlib import suppress

from es.errors import LogError
from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.rooms.clients.sender import Sender
from nodes.rooms.configured_machine import configured_calendars
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import OpenRequest, Res
from ops.commands.log.command_log import local_log
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import REFUSED, OperationError
from ops.services.plans import Actor, CommandPlan
from ops.services.server_requests import refusal_error
from ops.services.terms.name_conflicts import check_term_dates
from ops.services.terms.opening import TermRoomList, plan_opening
from ops.services.terms.renames import find_refused_step
from ops.services.terms.term_dates import find_term_calendar
from ops.services.terms.years import plan_year_additions
from ops.text.formatting import printable_text
from ops.text.refusals import rename_collision_in_words
from ops.text.translations import get_translations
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


def change_other_terms(
    cluster: ClusterOptions,
    config: ClusterConfig,
    steps: Sequence[TermRoomList],
    own_plan: CommandPlan[OpenRequest],
    retry_command: str,
) -> None:
    """Dry-run the steps and the term's own list, and then send the steps. Raises OperationError."""
    translate = get_translations("en")
    actor = Actor.with_key(own_plan.role)
    plans = [plan_opening(actor, step, may_release=False) for step in steps]
    [refused] = local_log(cluster).query_state(lambda state: [find_refused_step(state, [*plans, own_plan])])
    if refused is not None:
        problem = translate("room_names.step_refused", term=translate("room_names.term", term=refused.term))
        reason = refused.refusal.reason
        reason = rename_collision_in_words(reason, translate, for_command=True) or reason
        raise OperationError(printable_text(f"{problem} {reason}"), REFUSED)
    for plan in plans:
        term = printable_text(plan.command.term)
        answer = Sender(config).send(plan.command, plan.role)
        if isinstance(answer, Res):
            echo(f"The change is not finished. To finish it, run:\n  {retry_command}", err=True)
            raise refusal_error(f"change the rooms of term {term}", answer)
        echo(f"Changed the rooms of term {term}", err=True)


def add_rooms_to_years(config: ClusterConfig, history: RequestHistory | None, principal: Principal, term: str) -> None:
    """Add a term's new rooms to the years that it overlaps. A failure only warns, because the term was changed."""
    if history is None:
        echo(
            "note: without an up-to-date log, the rooms are neither compared with those of overlapping terms nor added "
            "to a year; to do both, repeat the command on a server",
            err=True,
        )
        return
    for plan in plan_year_additions(history, Actor.with_key(principal), term):
        answer = Sender(config).send(plan.command, plan.role)
        year = plan.command.term
        if isinstance(answer, Res):
            error = refusal_error(f"add the new rooms to {year}", answer)
            echo(printable_text(f"warning: {error}; to try again, repeat this command"), err=True)
        else:
            echo(f"note: added the new rooms to {year}", err=True)
