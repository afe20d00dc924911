"""Who teaches which meetings of a booking.

An instructor has a set of times, and teaches the meetings that begin within it. The set may reach beyond the meetings,
so that "from week 5 on" still applies if the series is extended.
"""

from collections.abc import Iterable, Mapping
from datetime import timedelta
from functools import lru_cache
from itertools import chain
from typing import TypeAlias

from projections.rooms.domain.date_scope import DateScope
from projections.rooms.domain.meeting_times import Span, spans_of
from projections.rooms.domain.periods import ALWAYS, NEVER, Period, Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.predecessors import Predecessors, begins_in, find_predecessors
from projections.rooms.domain.requested_dates import merged_spans, span_on_date
from projections.rooms.domain.requirements import Assignments, Requirements
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar

TimesByAccount: TypeAlias = dict[str, Times]


def instructor_times(requirements: Requirements) -> TimesByAccount:
    """Return the times of each instructor, including those who were replaced."""
    return dict.fromkeys(requirements.accounts, ALWAYS) | _assigned_times(requirements.assignments)


@lru_cache(maxsize=1_024)
def _assigned_times(assignments: Assignments) -> TimesByAccount:
    times: TimesByAccount = {}
    for account, hours, weeks in assignments:
        times[account] = times.get(account, NEVER) | Times.of(Period(hours, weeks).times)
    return times


def with_instructors(requirements: Requirements, times: Mapping[str, Times], current: Iterable[str]) -> Requirements:
    """Return requirements with these instructors. Those who are not `current` count as replaced."""
    accounts = sorted(account for account in set(current) if times.get(account))
    assignments = []
    for account in sorted(times):
        if times[account] != ALWAYS or account not in accounts:
            assignments += [(account, hours, weeks) for hours, weeks in times[account].periods()]
    return requirements._replace(accounts=tuple(accounts), assignments=tuple(assignments))


def combined_times(all_requirements: Iterable[Requirements]) -> TimesByAccount:
    """Return the times of each instructor of any of several sections."""
    combined: TimesByAccount = {}
    for requirements in all_requirements:
        for account, times in instructor_times(requirements).items():
            combined[account] = combined.get(account, NEVER) | times
    return combined


def meetings_beginning_in(requirements: Requirements, times: Times) -> Times:
    """Return the whole meetings that begin within `times`. A booking for all week is divided at any time."""
    if not requirements.hours or times == ALWAYS:
        return Times.of(requirements.times) & times
    spans = spans_of(requirements.times)
    return Times.of_spans((start, end, weeks & times.weeks_during(start, start + 1)) for start, end, weeks in spans)


def taught_meetings(requirements: Requirements, account: str) -> Times:
    return meetings_beginning_in(requirements, instructor_times(requirements).get(account, NEVER))


def instructors_of(requirements: Requirements, meeting: Occurrence, calendar: TermCalendar | None) -> tuple[str, ...]:
    """Return the accounts that teach a meeting, or would if it had not been cancelled."""
    if calendar is None or not requirements.assignments:
        return requirements.accounts
    span = span_on_date(*meeting, calendar)
    times = instructor_times(requirements)
    return tuple(account for account in sorted(times) if begins_in(span, times[account]))


def reassigned_meetings(old: Requirements, new: Requirements) -> Times:
    """Return the meetings of `new` whose time has other instructors in `old`."""
    old_times = instructor_times(old)
    new_times = instructor_times(new)
    differences = NEVER
    for account in old_times | new_times:
        before = old_times.get(account, NEVER)
        after = new_times.get(account, NEVER)
        differences |= (before - after) | (after - before)
    return meetings_beginning_in(new, differences)


def replace_instructors(old: Requirements, stated: Mapping[str, Times], scope: Times) -> TimesByAccount:
    """Return the times of each instructor after `stated` has taken the place of all others within `scope`."""
    times = {account: own_times - scope for account, own_times in instructor_times(old).items()}
    for account, stated_times in stated.items():
        times[account] = times.get(account, NEVER) | (stated_times & scope)
    return times


def with_successors(old: Requirements, former: str, successors: tuple[str, ...]) -> Requirements:
    """Return requirements in which `successors` also teach the meetings of `former`, and all others keep theirs."""
    times = instructor_times(old)
    vacated = times.pop(former)
    times |= {account: times.get(account, NEVER) | vacated for account in successors}
    return with_instructors(old, times, (*old.accounts, *successors))


def amend_instructors(
    old: Requirements,
    accounts: tuple[str, ...],
    assignments: Assignments | None,
    scope: DateScope,
    calendar: TermCalendar | None,
) -> Requirements:
    """Apply the `accounts` and `assignments` of an `Amendment` to the meetings in `scope`."""
    scope_times = scope.times | whole_meetings(old.times, scope.times)
    if assignments is not None:
        stated = instructor_times(Requirements(accounts=accounts, assignments=assignments))
    elif accounts == old.accounts:
        return old
    else:
        stated = _times_after_editing_accounts(old, accounts, scope_times)
    old_times = instructor_times(old)
    times = replace_instructors(old, stated, scope_times)
    # A change without a last day replaces the instructors to whom it leaves only earlier meetings.
    later_times = ALWAYS
    if calendar is not None and scope.first is not None and scope.last is None:
        later_times = scope_times | calendar.days(scope.first + timedelta(days=1))
    current = {*old.accounts, *accounts}
    for account in sorted(old_times.keys() - accounts):
        if times[account] != old_times[account] or scope.last is None:
            meetings = meetings_beginning_in(old, times[account])
            if not meetings:
                del times[account]
            elif not meetings.overlaps(later_times):
                current.discard(account)
    return with_instructors(old, times, sorted(current))


def _times_after_editing_accounts(old: Requirements, accounts: tuple[str, ...], scope: Times) -> TimesByAccount:
    """Interpret a new list of accounts, which does not say who teaches when. Those that stay keep their meetings."""
    kept = set(accounts).intersection(old.accounts)
    times = instructor_times(old)
    if not kept:
        return dict.fromkeys(accounts, ALWAYS)
    vacated = union(times.pop(account) for account in old.accounts if account not in kept)
    if added := sorted(set(accounts) - kept):
        # A new account succeeds the removed ones or, if no meeting is vacant, joins all meetings.
        return times | dict.fromkeys(added, vacated if meetings_beginning_in(old, vacated & scope) else ALWAYS)
    without_instructor = vacated - union(times.values())
    return times | {account: times[account] | without_instructor for account in sorted(kept)}


def carry_instructors(old: Requirements, new: Requirements, calendar: TermCalendar | None) -> Requirements:
    """Return `new` with the instructors of `old`, each of whom follows their meetings to the new times."""
    times = instructor_times(old)
    if old.assignments:
        for predecessors in find_predecessors(old, new, calendar):
            for account, old_times in instructor_times(old).items():
                times[account] = _follow(predecessors, old_times, times[account])
    if times == instructor_times(old):  # the same periods in another order would be logged as a change
        return new._replace(accounts=old.accounts, assignments=old.assignments)
    return with_instructors(new, times, old.accounts)


def with_instructors_for_added_meetings(
    old: Requirements, new: Requirements, calendar: TermCalendar | None
) -> Requirements:
    """Give the meetings that continue none of `old`, and that nobody teaches, to the instructors of their weeks."""
    times = instructor_times(new)
    pairs = chain.from_iterable(each.items() for each in find_predecessors(old, new, calendar))
    continued = Times.of_spans(merged_spans(meeting for meeting, source in pairs if meeting != source))
    vacant = Times.of(new.times) - Times.of(old.times) - continued - meetings_beginning_in(new, union(times.values()))
    if not vacant:
        return new
    for account in new.accounts:
        taught_weeks = 0
        for _, _, weeks in taught_meetings(new, account).spans:
            taught_weeks |= weeks
        times[account] |= Times.of_spans((start, end, weeks & taught_weeks) for start, end, weeks in vacant.spans)
    return with_instructors(new, times, new.accounts)


def handed_over_meetings(old: Requirements, new: Requirements, calendar: TermCalendar | None) -> Times:
    """Return the meetings of `new` that have other instructors than before. A meeting that only moved has not."""
    if (old.accounts, old.assignments) == (new.accounts, new.assignments):
        return NEVER
    return reassigned_meetings(carry_instructors(old, new, calendar), new)


def _follow(predecessors: Predecessors, old_times: Times, times: Times) -> Times:
    """Return `times` with each new meeting whose predecessor is in `old_times`, and without the other new ones."""
    gained = list[Span]()
    lost = list[Span]()
    for new_meeting, old_meeting in predecessors.items():
        is_taught = begins_in(old_meeting, old_times)
        if is_taught != begins_in(new_meeting, times):
            (gained if is_taught else lost).append(new_meeting)
    return (times - Times.of_spans(merged_spans(lost))) | Times.of_spans(merged_spans(gained))
