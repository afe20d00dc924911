"""Draw histories in which a few exams compete for the rooms of one morning."""

from datetime import timedelta

from tests.laws.campus import LAST_DAY
from tests.laws.generator import Generator

WEIGHTS = {
    "import_list": 4, "book_exam": 2, "spread_exam": 3, "resize_exam": 2, "resize_spread": 2, "reschedule": 2,
    "move_room": 1, "cancel": 3, "restore": 6, "close_room": 4, "reopen_room": 3, "accept_offer": 4,
    "undo_correction": 1.5, "undo_import": 1,
}  # fmt: skip


class ExamGenerator(Generator):
    def __init__(self, seed):
        super().__init__(seed)
        self.weights, self.courses = WEIGHTS, ("Art", "Biology", "Civics")
        self.features = set()

    def _list(self, story):
        self.options = self._some(("--spread", "--release-missing"), 0.7) + self._some(("--move", "--again"), 0.2)
        return self._exam_list(story)

    def _when(self, _story):
        return f"{LAST_DAY - timedelta(4)} {self.random.choice(('8:00-10:00', '10:00-12:00', '14:00-16:00'))}"

    def _values(self, kind, story, targets):
        values = super()._values(kind, story, targets)
        # Only an exam that was cancelled on the page can be restored, so favor the page.
        values["by_page"] |= kind == "cancel" and self.random.random() < 0.7
        return values | {"size": self.random.choice((25, 45, 60, 75, 75, 100, 130, 160))}
