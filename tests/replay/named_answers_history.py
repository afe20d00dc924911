"""The part of the stored sample log that keeps answers under the names of lists, which needs format level 7."""

from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import ImportAnswersSaved
from tests.replay.table_history import SECTION_ANSWERS
from tests.replay.third_level_history import OPERATOR

NAMED_ANSWERS = (
    SECTION_ANSWERS._replace(list_name=""),
    SECTION_ANSWERS._replace(list_name="evening", week_numbers="teaching"),
    ImportAnswersSaved("rows", (1, 2), list_name="exams", week_numbers="2029-01-08"),
)


def add_named_answers_history(driver):
    for answers in NAMED_ANSWERS:
        assert driver.do(ChangeDirectory(f"answers of {answers.list_name}", answers, OPERATOR)).status == "ACCEPTED"
