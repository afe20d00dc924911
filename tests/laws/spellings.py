"""The law `spelling`: a weekly row, a range and single dates merge with cancellations and moves in the same way.

A history with weekly rows is repeated in each other spelling, and must give the same coming meetings and conflicts.
Ids, rooms and past meetings may differ. The law assumes a fixed calendar, no `--apart`, no exams, no dates in breaks
and at most 100 dates, so it has its own generator.
"""

from tests.laws.course_list import RANGE, SINGLE_DATES, with_dates
from tests.laws.generator import Generator
from tests.laws.histories import History
from tests.laws.laws import Violation
from tests.laws.story import Change, Story
from tests.laws.timetable import differences

WEIGHTS = {"import_list": 5, "cancel": 2, "reschedule": 2, "move_meeting": 1}
CELLS = {
    "Hours": ("Mo 8-10", "Mo 9-11", "Mo 10-12", "We 8-10", "Mo We 8-10", "Mo We 8-11"),
    "Weeks": ("1-6", "1-5", "2-6"),
    "Students": (20, 25, 45),
    "Faculty": (1, 2),
}


class SpellingGenerator(Generator):
    """Draws lists in which one class changes. Another class of each faculty makes a list cover both."""

    step_count = 6

    def __init__(self, seed):
        super().__init__(seed)
        self.weights = WEIGHTS
        self.features = set(self._some(["holiday"], 0.4))
        self.options = self._some(["--release-missing"], 0.5)
        self.cells = dict(CELLS)
        if "holiday" not in self.features:  # with one, these could meet in only three weeks, and count as exams
            self.cells["Weeks"] += "1-4", "3-6"
        self.row = {"Course": "Art", "Section": "01", "CRN": 50_001}
        self.row |= {column: self.random.choice(values) for column, values in self.cells.items()}
        self.other_rows = [
            self.row | {"Course": "Biology", "CRN": 50_011, "Faculty": 1, "Hours": "Tu 18-20", "Weeks": "1-6"},
            self.row | {"Course": "Civics", "CRN": 50_021, "Faculty": 2, "Hours": "Th 18-20", "Weeks": "1-6"},
        ]

    def _list(self, _story):
        self.row = self.row | {column: self.random.choice(self.cells[column]) for column in self._some(CELLS, 0.4)}
        return {"rows": [self.row, *self.other_rows], "columns": list(self.row), "options": self.options}

    def _targets(self, kind, story, _is_last):
        meetings = [each for each in story.timetable if each.section == "Art 01" and each.day > story.today]
        return meetings if kind != "import_list" else True

    def _when(self, story):
        while True:
            when = super()._when(story)
            if when.split()[0] not in map(str, story.holidays):
                return when


class SpellingHistory(History):
    def __init__(self, empty_campus, **options):
        super().__init__(empty_campus, **options)
        self.laws = {"spelling": self._spellings_agree}
        self._stories = {spelling: Story(empty_campus) for spelling in (RANGE, SINGLE_DATES)}

    def _spellings_agree(self, weekly):
        for spelling, story in self._stories.items():
            story.advance(weekly.step["at"])
            dated = Change(story, _respell(weekly.step, spelling, story.holidays))
            dated.run()
            for difference in differences(_comparable_meetings(weekly), _comparable_meetings(dated)):
                yield Violation(f"with {spelling}, {difference}", difference.section, difference)
            if _conflicts(weekly).keys() != _conflicts(dated).keys():
                yield Violation(f"with {spelling}, the conflicts are {_conflicts(dated)}, not {_conflicts(weekly)}")
            story.record(dated)


def _respell(step, spelling, holidays):
    if "rows" not in step:
        return step
    rows = [{column: row[column] for column in step["columns"]} for row in step["rows"]]
    columns = [column for column in step["columns"] if column != "Weeks"]
    return step | {"rows": [with_dates(row, spelling, holidays) for row in rows], "columns": [*columns, "Dates"]}


def _comparable_meetings(change):
    return [each._replace(rooms=()) for each in change.coming(change.after)]


def _conflicts(change):
    return change.sent_list.conflicts_in(change.outcome) if change.sent_list else {}
