"""Probes of the rooms that terms share. `ExpectedOccupancy` predicts their outcomes, and the read model's answers."""

from dataclasses import replace
from datetime import date, timedelta

from projections.rooms import commands
from projections.rooms.commands import Change, CorrectPlacements, OpenTerm, Reserve, SetTermDates
from projections.rooms.domain.attribution import COMMAND, PROXY, Attribution
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.limits import WEEKS_MAX
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_rules import OPERATORS
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.other_closures import closures_of_other_terms
from projections.rooms.queries.years import gaps_between_terms, is_year
from tests.naive_calendar import naive_calendar
from tests.property.bookings.campus import OPERATOR, to_dates, to_hours
from tests.replay.differences import assert_equal
from tests.replay.expected_occupancy import Meeting
from tests.replay.probes import Probe, parts_of

ROOT = Attribution("root", COMMAND, role=OPERATOR)
FACULTY = 50
SAMPLES = 2
"""The number of uses, and of changed uses, that each term is asked about."""


class OverlapProbes:
    """`earlier` is the occupancy at the previous probes. What has changed since is where stale data would show."""

    def __init__(self, history, occupancy, earlier, today, random):
        self._history, self._occupancy, self._today, self._random = history, occupancy, today, random
        self._uses = [use for uses in occupancy.uses.values() for use in uses]
        earlier_uses = [use for uses in earlier.uses.values() for use in uses]
        self._changed_uses = sorted(set(self._uses) ^ set(earlier_uses), key=lambda use: use[:3])
        calendars = *occupancy.calendars.values(), *earlier.calendars.values()
        self._boundary_days = sorted({day for each in calendars for day in (each.first, each.last)})

    def __iter__(self):
        for term, calendar in self._occupancy.calendars.items():
            others = [use for use in self._uses if use.term != term and use.meeting.day in calendar]
            changed = [use for use in self._changed_uses if use.meeting.day in calendar]
            uses = *self._sample_by_user(others), *self._sample_by_user(changed)
            days = self._sample([day for day in self._boundary_days if day in calendar])
            days += self._sample([day for day in self._occupancy.exchanged_days if day in calendar])
            self._check_closures_of_other_terms(term)
            yield from self._request_probes(term, [use.meeting for use in uses], days)
            yield from self._closure_probes(term, uses)
            yield from self._move_probes(term)
            yield from self._date_probes(term)
            yield from self._rename_probes(term)
            if is_year(self._history, term):
                yield from self._gap_probes(term)

    def _sample(self, values):
        return self._random.sample(values, min(SAMPLES, len(values)))

    def _sample_by_user(self, uses):
        """Sample bookings and closures equally, although a closure of a whole year has hundreds of uses."""
        uses_by_user = {}
        for use in uses:
            uses_by_user.setdefault((use.term, use.room, use.booking), []).append(use)
        return [self._random.choice(each) for each in self._sample(list(uses_by_user.values()))]

    def _request_probes(self, term, meetings, days):
        """Ask for all rooms that are free at single meetings, on whole days, and every week."""
        calendar = self._occupancy.calendars[term]
        availability = Availability.of(self._history, term)
        catalog = availability.catalog
        singles = [*meetings, *(Meeting(day, 0, 1_440) for day in days)]
        requests = [(Requirements(dates=to_dates([meeting])), [meeting]) for meeting in singles]
        for day, start, end in meetings[:1]:
            model = naive_calendar(calendar)
            weekday = model.weekday_on(day)
            class_days = [each for each in model.days_like(weekday) if each not in model.holidays]
            if weekly := [Meeting(each, start, end) for each in class_days]:
                requests.append((Requirements(hours=to_hours([(weekday, start, end)])), weekly))

        for requirements, wanted in requests:
            free_rooms = self._occupancy.free_rooms(term, wanted)
            mask = catalog.every
            for meeting in wanted:
                mask &= availability.free_for_meeting(_times_of(meeting, calendar))
            answers = {"the read model": set(catalog.names(positions_in(mask))), "the model": free_rooms}
            assert_equal(f"the free rooms of {term} for {wanted}", answers)
            request = _request(term, requirements)._replace(classrooms=catalog.total, labs=catalog.labs_total)
            yield Probe(request, {"single_rooms": parts_of(free_rooms)})

    def _closure_probes(self, term, uses):
        """Close a room that only other terms use. Their bookings prevent that, but not their closures or requests."""
        calendar = self._occupancy.calendars[term]
        for use in uses:
            users = self._occupancy.uses_during(term, use.room, use.meeting)
            if use.room in self._occupancy.single_rooms(term) and all(user.term != term for user in users):
                is_booked = any(user.booking and not user.is_pending_request for user in users)
                periods = _times_of(use.meeting, calendar).periods()
                yield Probe(_correction(term, closes=(use.room,), at=periods), _refusal_if(is_booked))

    def _move_probes(self, term):
        """Move a meeting into a room that another term uses then."""
        calendar = self._occupancy.calendars[term]
        for use in self._sample([use for use in self._occupancy.uses[term] if use.booking]):
            for room in self._occupancy.single_rooms(term):
                users = self._occupancy.uses_during(term, room, use.meeting)
                if users and all(user.term != term for user in users):
                    changes = (Change(*use.booking, use.room, room),)
                    periods = _times_of(use.meeting, calendar).periods()
                    yield Probe(_correction(term, changes=changes, at=periods), {"is_logged": False})

    def _date_probes(self, term):
        """Extend the term at either end, and remove a break, so that its weekly uses gain dates."""
        calendar = self._occupancy.calendars[term]
        command = SetTermDates("probe", term, OPERATOR, attribution=ROOT)
        changes = []
        if not is_year(self._history, term) and calendar.week_count + 4 <= WEEKS_MAX:
            last = calendar.last + timedelta(self._random.choice([1, 2, 7, 21]))
            changes.append((command._replace(last=str(last)), replace(calendar, last=last)))
        if (first := calendar.week_one_start) < calendar.first:
            changes.append((command._replace(first=str(first)), replace(calendar, first=first)))
        # The end of an exchange has further reasons to be refused. `ExchangeHistory` checks its effect.
        if calendar.breaks and not calendar.breaks[0].classes_meet_on:
            dropped, *kept = calendar.breaks
            changes.append((command._replace(drops=(str(dropped.first),)), replace(calendar, breaks=tuple(kept))))
        for change, new_calendar in changes:
            new_uses = self._occupancy.new_uses_with(term, new_calendar)
            if self._occupancy.find_collision(new_uses):
                yield Probe(change, _refusal_if(True))
            else:  # collisions within the term are not predicted
                yield Probe(change, {} if self._may_collide_within_term(new_uses) else _refusal_if(False))

    def _may_collide_within_term(self, new_uses):
        has_shared_day = len({(use.room, use.meeting.day) for use in new_uses}) < len(new_uses)
        return has_shared_day or any(self._occupancy.uses_during(*use[:3]) for use in new_uses)

    def _rename_probes(self, term):
        """Give a room the name that another term uses, which makes them the same room."""
        rooms = self._history.terms[term].catalog.current_rooms
        known_names = set(self._history.terms[term].catalog.ids)
        new_names = sorted({use.room for use in self._uses if use.room.startswith("R")} - known_names)
        old_names = sorted({use.room for use in self._occupancy.uses[term] if use.room.startswith("R")})
        for old, new in zip(self._sample(old_names), self._sample(new_names), strict=False):
            new_rooms = tuple(room._replace(id=new) if room.id == old else room for room in rooms)
            uses = [use._replace(room=new) for use in self._occupancy.uses[term] if use.room == old]
            command = OpenTerm("probe", term, new_rooms, OPERATOR, ((old, new),), attribution=ROOT)
            yield Probe(command, _refusal_if(self._occupancy.find_collision(uses)))

    def _gap_probes(self, year):
        """Send a faculty's requests for the days around each end of a term."""
        calendar = self._occupancy.calendars[year]
        rules = self._history.rules(year)
        gaps = gaps_between_terms(self._history, self._today)
        days = sorted({day + timedelta(offset) for day in self._boundary_days for offset in (-1, 0, 1)})
        for day in days:
            is_in_gap = self._occupancy.is_in_gap(day, self._today)
            answers = {"the read model": any(first <= day <= last for first, last in gaps), "the model": is_in_gap}
            assert_equal(f"whether {day} is between terms", answers)
        if rules is None or rules.open_to == OPERATORS or rules.hours:
            return
        yield from self._approval_probes(year)
        for day in self._sample([day for day in days if day in calendar and day > self._today]):
            request = _request(year, Requirements(dates=((str(day), 600, 660),)))._replace(attribution=None)
            is_allowed = self._occupancy.is_in_gap(day, self._today)
            yield Probe(request, {"is_logged": is_allowed}, moment=Moment(self._today, 0))

    def _approval_probes(self, year):
        """Let a faculty approve each pending request, whose gap may have ended since it was sent."""
        days_by_request = {}
        for use in self._occupancy.uses[year]:
            if use.is_pending_request:
                days_by_request.setdefault(use.booking, []).append(use.meeting.day)
        for (faculty_id, transaction_id), days in days_by_request.items():
            if min(days) <= self._today:  # it is too late for an approval
                continue
            coordinator = Attribution("carla", PROXY, role=f"faculty:{faculty_id}")
            is_allowed = all(self._occupancy.is_in_gap(day, self._today) for day in days)
            approval = commands.Answer(transaction_id, faculty_id, True, coordinator)
            yield Probe(approval, {"is_logged": is_allowed}, moment=Moment(self._today, 0))

    def _check_closures_of_other_terms(self, term):
        """Compare the closures that a term's pages list for other terms."""
        calendar = self._occupancy.calendars[term]
        listed = set()
        expected = set()
        for other, closure in closures_of_other_terms(self._history, term, date.min):
            listed.update((other, closure.room, day) for day, *_ in closure.when.occurrences() if day in calendar)
        for use in self._uses:
            if use.term != term and not use.booking and use.meeting.day in calendar:
                for room in self._occupancy.single_rooms(term):
                    if self._occupancy.is_same_room(term, room, use):
                        expected.add((use.term, room, use.meeting.day))
        assert_equal(f"the closures of other terms in {term}", {"the read model": listed, "the model": expected})


def _request(term, requirements):
    return Reserve("probe", FACULTY, f"F{FACULTY}", 99, "Probe", term, 1, 0, True, requirements, attribution=ROOT)


def _correction(term, **fields):
    return CorrectPlacements("probe", term, OPERATOR, "probe", attribution=ROOT, **fields)


def _times_of(meeting, calendar):
    return Times((naive_calendar(calendar).span_of(*meeting),))


def _refusal_if(is_refused):
    return {"code": commands.NOT_FREE if is_refused else None}
