"""Draw random closures and reopenings across terms, and plan their steps as the pages and commands do."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from nodes.config.cluster import single_host_config
from nodes.rooms.principals import principal
from nodes.rooms.wire.request_types import REQUEST_TYPES
from ops.services.bookings.correct import TermCorrection
from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.closures.closing import plan_closure
from ops.services.closures.lifting import ClosureChoice
from ops.services.closures.reopening import plan_reopening
from ops.services.closures.steps import StepPlan, dry_run_steps
from ops.services.days import DayRange
from ops.services.errors import InvalidInput
from ops.services.plans import Actor
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.years import first_day_in_name
from tests.property.bookings.campus import OPERATOR
from tests.property.bookings.operations import NotApplicable
from tests.replay.directory_operations import RandomCommands

WEIGHTS = {"close_across_terms": 6, "reopen_across_terms": 4}
ACTOR = Actor.with_key(principal(OPERATOR))
CONFIG = single_host_config(Path("unused"), cluster_id="campus", faculties=0)


class ClosureOperations(RandomCommands):
    """Each method named in WEIGHTS returns the request, and its commands after a successful dry run."""

    def close_across_terms(self, occupancy):
        term = self._pick(term for term in occupancy.calendars if not first_day_in_name(term))
        use = self._pick(use for use in occupancy.uses[term] if use.booking)
        rooms = {use.room, *self._some(occupancy.single_rooms(term), 0, 1)}
        others = [each for name, uses in occupancy.uses.items() if name != term for each in uses]
        days = [each.meeting.day for each in others if each.booking and each.room == use.room]
        nearest_day = min(days, key=lambda day: abs(day - use.meeting.day), default=use.meeting.day)
        first, last = sorted([use.meeting.day, nearest_day])
        last += timedelta(self._choice([0, 3, 20]))
        correction = TermCorrection(term=term, days=DayRange(first, last), closes=tuple(sorted(rooms)), move=True)
        correction = replace(correction, allow_unplaced=self._happens(0.7))
        return correction, self._commands_of(self._plan(plan_closure, correction, self._now()))

    def reopen_across_terms(self, occupancy):
        closure = self._pick(use for uses in occupancy.uses.values() for use in uses if not use.booking)
        terms = [term for term in occupancy.calendars if closure.room in occupancy.single_rooms(term)]
        term = self._pick(term for term in terms if not first_day_in_name(term))
        first = closure.meeting.day - timedelta(self._choice([0, 7, 40]))
        last = closure.meeting.day + timedelta(self._choice([0, 7, 40]))
        correction = TermCorrection(term=term, days=DayRange(first, last), reopens=(closure.room,), returns=True)
        correction = replace(correction, lifts=ClosureChoice(is_all=True))
        plan = self._plan(plan_reopening, correction, self._campus.today)
        assert plan or closure.term == term, f"{correction} overlooks {closure}"
        return correction, self._commands_of(plan)

    def _now(self):
        return Moment(self._campus.today, 0)

    def _plan(self, planner, correction, now):
        """Return None if the correction is invalid, or concerns only its own term."""
        try:
            return planner(self._history, replace(CONFIG, term=correction.term), ACTOR, correction, "new roof", now)
        except InvalidCorrection, InvalidInput:
            return None

    def _commands_of(self, plan):
        plan = plan and dry_run_steps(self._campus.restored(), plan, self._now())
        if not isinstance(plan, StepPlan):
            raise NotApplicable
        commands = []
        for opening in plan.openings:
            for request in opening.requests:
                commands.append(REQUEST_TYPES[type(request)].command(**request._asdict(), actor=OPERATOR))
        commands += [step.command for step in plan.corrections]
        # The planners' ids are random, and a history must be repeatable.
        return [command._replace(transaction_id=self._campus.new_id()) for command in commands]
