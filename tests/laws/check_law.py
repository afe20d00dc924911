"""The law for the product's own check of each import: it stops no section without need."""

from copy import copy

from tests.laws.exceptions import EXCEPTIONS
from tests.laws.exceptions.case import Case
from tests.laws.laws import LAWS, Violation
from tests.laws.stops import without_check
from tests.laws.story import Change


def stops_are_needed(change):
    """If the check stops a section, the same import without the check must violate another law for its class."""
    # The check protects the rest of today too, which the other laws do not compare.
    stops = {section: stop for section, stop in change.stops.items() if stop.meeting.day > change.story.today}
    if not stops:
        return
    story = copy(change.story)
    story.campus = change.campus_before()
    unchecked = Change(story, change.step)
    with without_check():
        unchecked.run()
        harmed = {section for case in _unexcused_cases(unchecked) for section in case.sections}
    # Rows that exchange meetings are stopped together, for the same reason.
    needed = {stop for section, stop in stops.items() if section in harmed}
    for section, stop in sorted(stops.items()):
        if stop not in needed:
            yield Violation(
                f"{section} is stopped for {stop.rule} on {stop.meeting.day}, but no law needs that", section
            )


def _unexcused_cases(change):
    for law, find_violations in LAWS.items():
        for violation in find_violations(change):
            case = Case(change, violation, law)
            if not any(_excuses(exception, case) for exception in EXCEPTIONS):
                yield case


def _excuses(exception, case):
    """A result that the tester cannot follow may well be stopped."""
    is_right = not (exception.ends_history or exception.skips_section)
    return is_right and case.law in exception.laws and exception.applies(case)
