"""Play histories, shrink one that fails, and write the commands that repeat it."""

import shlex
import traceback
from collections import Counter
from random import Random
from typing import NamedTuple

from tests.laws.campus import ID_SOURCE, OPENING_TIME, ROOM_LIST, SETTINGS, SETUP
from tests.laws.check_law import stops_are_needed
from tests.laws.exceptions import EXCEPTIONS
from tests.laws.exceptions.case import Case
from tests.laws.exchange_law import exchange_moves_only_weekly_meetings
from tests.laws.generator import Generator
from tests.laws.laws import LAWS
from tests.laws.sampled_laws import SAMPLED_LAWS
from tests.laws.story import Change, Story
from tests.laws.use_cases import NoSuchMeeting

ALL_LAWS = {"exchange": exchange_moves_only_weekly_meetings} | LAWS | {"check": stops_are_needed} | SAMPLED_LAWS
SAMPLED_SHARE = 0.3
ON_EXCHANGED_DAY = "changes a meeting on an exchanged day"
PROGRESS_LAWS = "effect", "conflict", "last_list"
"""The laws that demand that a section follows its rows."""

_SCRIPT_START = f"""\
export {" ".join(f"{name}={value}" for name, value in SETTINGS.items())}
aulario init --faculties 2 "$@"
stop() {{ if [ -n "$up" ]; then kill $up; wait $up; fi; }}; trap stop EXIT
at() {{ stop; export AULARIO_NOW="$1"; aulario up > up.log 2>&1 & up=$!; aulario status --wait > status.log; }}
cat > rooms.csv <<'END'
{ROOM_LIST}END
at '{OPENING_TIME}'
"""


class Failure(NamedTuple):
    law: str
    text: str
    is_crash: bool = False

    def __str__(self):
        return f"a crash: {self.text}" if self.is_crash else f"the law {self.law!r} is violated: {self.text}"

    def is_like(self, other):
        return (self.law, self.is_crash) == (other.law, other.is_crash)


class History:
    """Steps and their checks, up to the first `failure`.

    `accepted` counts the steps that logged something, and `stopped_count` the sections that an import's check stopped.
    """

    def __init__(self, empty_campus):
        ID_SOURCE.seed("steps")
        self.story, self.steps, self.failure, self._is_over = Story(empty_campus), [], None, False
        self.tried, self.accepted, self.exceptions = Counter(), Counter(), Counter()
        self.shell_lines = []
        self.laws = ALL_LAWS
        self.stopped_count = 0
        self._skipped = set()

    def play_random(self, seed, generator_class=Generator):
        generator, sampler = generator_class(seed), Random(seed)
        while len(self.steps) < generator.step_count and not self._is_over:
            self.story.advance(generator.next_time())
            laws = [law for law in self.laws if law not in SAMPLED_LAWS or sampler.random() < SAMPLED_SHARE]
            self._play(generator.next_step(self.story, is_last=len(self.steps) == generator.step_count - 1), laws)
        return self

    def replay(self, steps, laws=None):
        for step in steps:
            if not self._is_over:
                self.story.advance(step["at"])
                self._play(step, self.laws if laws is None else laws)
        return self

    @property
    def script(self):
        """The shell script that takes these steps on a real cluster, in an empty directory."""
        return _SCRIPT_START + "\n".join([*(shlex.join(("aulario", *words)) for words in SETUP), *self.shell_lines])

    def shrink(self):
        """Return the smallest history found in which the same law fails, with fewer steps, rows, columns or options."""
        smallest, law, position = self, self.failure.law, 0
        # After a success the search continues where it was. It ends after a whole round without one.
        remaining = len(candidates := list(_smaller_histories(self.steps)))
        while remaining:
            steps = candidates[position % len(candidates)]
            # One law is quick to check, but an exception to another may end the history before the failure.
            other = self._fail_again(steps, {law}) and self._fail_again(steps, {law, "twice", "effect"})
            if other:
                smallest = other
                remaining = len(candidates := list(_smaller_histories(smallest.steps)))
            else:
                position, remaining = position + 1, remaining - 1
        return smallest

    def _fail_again(self, steps, laws):
        """Return the history of these steps if it fails like this one."""
        other = type(self)(self.story.empty_campus)
        other.replay(steps, [law for law in self.laws if law in laws])
        return other if other.failure and other.failure.is_like(self.failure) else None

    def _play(self, step, laws):
        try:
            change = Change(self.story, step)
        except NoSuchMeeting:
            return
        self.steps.append(step)
        self.shell_lines += [f"at '{step['at']}'", change.action.shell_line]
        law = "no crash"
        try:
            change.run()
            self.stopped_count += len(change.stops)
            for law in laws:
                self.story.campus.connect()  # the previous law may have worked on a copy
                for violation in self.laws[law](change):
                    self._judge(law, Case(change, violation, law))
                    if self._is_over:
                        return
        except Exception:  # noqa: BLE001 - any exception is a finding
            self.failure, self._is_over = Failure(law, traceback.format_exc(-4), is_crash=True), True
            return
        self.tried[change.kind] += 1
        self.accepted[change.kind] += bool(change.events)
        if change.kind != "exchange_days":
            changed_days = {each.day for each in change.differences}
            self.accepted[ON_EXCHANGED_DAY] += not changed_days.isdisjoint(self.story.calendar.exchanged_days)
        self.story.record(change)

    def _judge(self, law, case):
        if not case.shares_room and case.sections & self._skipped:
            return
        if law in PROGRESS_LAWS and case.is_stopped:  # the law `check` decides whether that was right
            return
        for exception in EXCEPTIONS:
            if law in exception.laws and exception.applies(case):
                self.exceptions[exception.reason] += 1
                self._is_over = exception.ends_history
                if exception.skips_section and case.section:
                    course = case.section.removesuffix(" exam")
                    self._skipped.update((course, f"{course} exam"))
                return
        self.failure, self._is_over = Failure(law, case.text), True


def _smaller_histories(steps):
    for index in reversed(range(len(steps) - 1)):
        yield steps[:index] + steps[index + 1 :]

    lists = [step for step in steps if "rows" in step]
    courses = {row["Course"] for step in lists for row in step["rows"]}
    for prefix in sorted({course[:3] for course in courses}):
        smaller = _without(
            steps, "rows", [row for step in lists for row in step["rows"] if row["Course"][:3] == prefix]
        )
        if all(step.get("rows", True) for step in smaller):
            yield smaller
    required = {"Faculty", "Course", "Section", "Hours", "Date", "Title"}
    if any(course.endswith("istry") for course in courses):
        required.add("CRN")  # it identifies a renamed course
    for name in ("columns", "options"):
        for value in sorted({each for step in lists for each in step[name]} - required):
            yield _without(steps, name, [value])
    for index, step in enumerate(steps):
        rows = step.get("rows", [])
        for row in range(len(rows)) if rows[1:] else ():
            yield [*steps[:index], step | {"rows": rows[:row] + rows[row + 1 :]}, *steps[index + 1 :]]


def _without(steps, name, values):
    return [
        step | {name: [each for each in step[name] if each not in values]} if name in step else step for step in steps
    ]
