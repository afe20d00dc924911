"""The state machine of the rooms application: it decides commands and applies events on each replica."""

from collections.abc import Callable, Mapping, Sequence
from copy import copy
from dataclasses import replace
from datetime import UTC, date, datetime, tzinfo
from functools import partial
from typing import Any
from zoneinfo import ZoneInfo

from es.codec import Plain
from es.machine import Accepted, Decision, Event
from projections.rooms.commands import (
    Answer,
    CloseTerm,
    Correct,
    CorrectPlacements,
    OpenTerm,
    RaiseAlert,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.decisions import (
    administration,
    between_terms,
    close_term,
    corrections,
    open_term,
    reinstatement,
    reserve,
    term_dates,
    term_rules,
)
from projections.rooms.decisions.attributed_commands import decide_attributed
from projections.rooms.decisions.callers import identify_caller
from projections.rooms.decisions.configured_breaks import refuse_misnamed_breaks
from projections.rooms.decisions.directory_changes import decide_directory_change
from projections.rooms.decisions.expected_values import refuse_unexpected_values
from projections.rooms.decisions.reserve import DecisionSettings
from projections.rooms.decisions.results import expiry_event
from projections.rooms.decisions.rule_enforcement import decide_under_rules, find_term_with_rules
from projections.rooms.decisions.time_zone import refuse_dates_without_zone, with_chosen_zone
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import TimeZoneChosen
from projections.rooms.directory.format_levels import MOMENTS_LEVEL
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.moment import Moment, date_of, log_time_in, zone_name_of
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.term_rules import OPERATOR_ROLE, REQUESTER_ROLE
from projections.rooms.event_encoding import with_moment
from projections.rooms.events import NAME
from projections.rooms.policies.base import POLICIES, WHOLE_THEN_MOBILE
from projections.rooms.state import snapshot
from projections.rooms.state.write_model import WriteModel

HOLD_MS = 5_000
"""The default time after which an unanswered proposal expires (A9)."""


class RoomsMachine:
    """The `es.machine.Machine` that allocates rooms.

    Terms opened by a request use `catalog`. `terms` lists the terms that requests may name; None allows any.
    `calendars` holds the dates that terms get when they are opened. `today` converts a log time to the date in the
    cluster's time zone, and `local_time` to the time that events record; by default, that is UTC. Once the log has a
    time zone, `time_in_zone` replaces both. Until then, `is_zone_unknown` makes the primary refuse terms' dates.
    """

    name = NAME
    layout = snapshot.LAYOUT

    def __init__(
        self,
        catalog: Catalog,
        *,
        hold_ms: int = HOLD_MS,
        policy: str = WHOLE_THEN_MOBILE,
        bounds: Quotas = Quotas(),  # noqa: B008 - immutable
        terms: frozenset[str] | None = None,
        calendars: Mapping[str, TermCalendar] | None = None,
        allows_sample_rooms: bool = True,
        today: Callable[[int], date] | None = None,
        local_time: Callable[[int], datetime] | None = None,
        time_in_zone: Callable[[tzinfo, int], datetime] = log_time_in,
        is_zone_unknown: bool = False,
    ) -> None:
        assert hold_ms > 0, "hold_ms must be positive"
        self.settings = DecisionSettings(
            catalog,
            hold_ms,
            POLICIES[policy],
            bounds,
            terms,
            calendars=calendars,
            today=today,
            local_time=local_time,
            is_zone_unknown=is_zone_unknown,
            allows_sample_rooms=allows_sample_rooms,
        )
        self._time_in_zone = time_in_zone
        self.inventory = WriteModel()

    @property
    def settings(self) -> DecisionSettings:
        """The configured settings, with the log's time zone if it has one."""
        zone = self.inventory.directory.time_zone
        if zone not in self._settings_by_zone:
            assert zone is not None
            local_time = partial(self._time_in_zone, ZoneInfo(zone))
            configured = self._settings_by_zone[None]
            today = partial(date_of, local_time)
            self._settings_by_zone[zone] = replace(
                configured, today=today, local_time=local_time, is_zone_unknown=False
            )
        return self._settings_by_zone[zone]

    @settings.setter
    def settings(self, settings: DecisionSettings) -> None:
        self._settings_by_zone: dict[str | None, DecisionSettings] = {None: settings}

    def fresh(self) -> RoomsMachine:
        """Return a machine with the same configuration and an empty state."""
        machine = copy(self)
        machine.inventory = WriteModel()
        return machine

    def decide(self, command: Any, now_us: int) -> Decision:
        """Decide a command without modifying the state. Invalid values are refused, never raised."""
        state = self.inventory
        kind = type(command)
        # Programs send these by the thousand. Without rules to check, their events need no stamp and stay short.
        is_plain = (kind is Reserve or kind is Answer) and command.attribution is None
        if is_plain and not (state.terms_with_rules and find_term_with_rules(state, command)):
            return self._decide(command, now_us)
        return self.decide_at(command, now_us, None)

    def moment_at(self, now_us: int) -> Moment:
        return Moment.of(self._local_time_at(now_us))

    def _local_time_at(self, now_us: int) -> datetime:
        local_time = self.settings.local_time
        return log_time_in(UTC, now_us) if local_time is None else local_time(now_us)

    def decide_at(self, command: Any, now_us: int, moment: Moment | None) -> Decision:
        """Like `decide`, but at a given local time instead of that of `now_us`. Previews have no log time."""
        state = self.inventory
        attribution = getattr(command, "attribution", None)
        moment = moment or self.moment_at(now_us)
        term = find_term_with_rules(state, command) if state.terms_with_rules else None
        decide: Callable[[Any, int], Decision] = partial(self._decide, moment=moment)
        stamp_fields = {}
        if term is not None or (attribution is not None and attribution.role == REQUESTER_ROLE):
            caller = identify_caller(state.directory, command)
            decide = partial(decide_under_rules, state, self.settings, term, caller, moment, decide)
            if term is not None and caller.role != OPERATOR_ROLE and between_terms.is_year(state, term):
                decide = partial(between_terms.decide_within_gaps, state, term, moment.day, decide)
            stamp_fields = {"role": caller.role, "owner": caller.owner}
        if attribution is None:
            decision = decide(command, now_us)
        else:
            decision = decide_attributed(state.directory, command, now_us, decide)
        # The event that raises an old log's level must not get a moment, which that level does not allow.
        if state.directory.format_level < MOMENTS_LEVEL or not isinstance(decision, Accepted):
            return decision
        stamped_events = [with_moment(event, moment, **stamp_fields) for event in decision.events]
        return Accepted(stamped_events, decision.answer, decision.reports)

    def _decide(self, command: Any, now_us: int, moment: Moment | None = None) -> Decision:
        decision = self._dispatch(command, now_us, moment)
        if type(command) in (SetTermDates, SetTermRules, ChangeDirectory):
            decision = refuse_unexpected_values(self.inventory, command, decision)
        if self.settings.calendars:
            decision = refuse_misnamed_breaks(self.inventory, command, decision)
        return refuse_dates_without_zone(command, decision) if self.settings.is_zone_unknown else decision

    def _dispatch(self, command: Any, now_us: int, moment: Moment | None) -> Decision:
        match command:
            case Reserve():
                return reserve.decide_reserve(self.inventory, self.settings, command, now_us)
            case Answer():
                return reserve.decide_answer(self.inventory, command, now_us)
            case Release():
                today = (
                    self.settings.today(now_us) if self.settings.today and (command.since or command.first) else None
                )
                return administration.decide_release(self.inventory, command, today)
            case Reinstate():
                return reinstatement.decide_reinstatement(self.inventory, self.settings.bounds, command)
            case CloseTerm():
                return close_term.decide_close_term(self.inventory, command, self.moment_at(now_us))
            case OpenTerm():
                return open_term.open_term(self.inventory, self.settings, command)
            case Correct() | CorrectPlacements():
                return corrections.decide_correction(self.inventory, self.settings, command, now_us)
            case SetTermDates():
                day = (moment or self.moment_at(now_us)).day
                decision = term_dates.set_term_dates(self.inventory, self.settings, command, day)
                previous = zone_name_of(self._local_time_at(now_us))
                return with_chosen_zone(self.inventory.directory, command, decision, previous)
            case SetTermRules():
                return term_rules.set_term_rules(self.inventory, self.settings, command, self.moment_at(now_us).day)
            case ChangeDirectory():
                if isinstance(command.change, TimeZoneChosen):
                    previous = zone_name_of(self._local_time_at(now_us))
                    command = command._replace(change=command.change._replace(previous=previous))
                return decide_directory_change(self.inventory, self.settings.bounds, command, now_us)
            case RaiseAlert():
                return administration.raise_alert(self.inventory, command)
        raise AssertionError(f"not a command of the rooms application: {command!r}")

    def evolve(self, event: Event, seq: int, ts_us: int) -> None:
        """Apply an event to the state, asserting that no room is lost or allocated twice (requirement A14)."""
        self.inventory.apply_event(event, seq, ts_us)

    def evolve_pair(self, first: Event, second: Event, seq: int, _ts_us: int) -> bool:
        """Apply a proposal and its immediate confirmation in one step. See `es.machine.get_evolve_pair`."""
        return self.inventory.apply_event_pair(first, second, seq)

    def next_deadline(self) -> int | None:
        """Return the log time (µs) at which the next unanswered proposal expires, or None."""
        return self.inventory.holds.next_deadline_us()

    def has_short_deadlines(self) -> bool:
        """Return whether a hold other than a pending request is waiting. See `es.machine.has_short_deadlines`."""
        return len(self.inventory.holds) > self.inventory.holds.request_count

    def due(self, now_us: int, events_max: int) -> Sequence[Event]:
        """Return up to `events_max` Expired events for overdue proposals, earliest deadline first (requirement A9)."""
        return [expiry_event(hold) for hold in self.inventory.holds.overdue_holds(now_us, events_max)]

    def extend(self, by_us: int) -> None:
        """Postpone the deadlines of all pending proposals by `by_us` after a server outage (replication rule R13)."""
        self.inventory.holds.extend(by_us)

    def to_plain(self) -> Plain:
        """Return the state as plain data. Equal histories produce equal data regardless of the hash seed."""
        return snapshot.save(self.inventory)

    def restore(self, plain: Any) -> None:
        """Replace the state with the output of `to_plain`."""
        self.inventory = snapshot.load(plain)
