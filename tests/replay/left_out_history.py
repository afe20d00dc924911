"""The part of the stored sample log that has the rows which an import left out. It needs format level 7."""

from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import RowsLeftOut
from projections.rooms.directory.left_out_rows import LeftOutRow, Remark
from tests.replay.third_level_history import OPERATOR

UNCLEAR_ROW = LeftOutRow(1, "Art 1", "Ma 8-10", remarks=(Remark("unclear_day", ("Ma", "Mo / Tu")),))
LEFT_OUT = RowsLeftOut("exams", 1, "evening", (UNCLEAR_ROW, LeftOutRow(0, "Law 1", "Mo 8-10", True, "released")), 3)


def add_left_out_history(driver):
    assert driver.do(ChangeDirectory("left out", LEFT_OUT, OPERATOR)).status == "ACCEPTED"
