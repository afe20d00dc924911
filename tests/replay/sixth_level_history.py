"""The part of the stored sample log that needs format level 6."""

from __future__ import annotations

from hashlib import sha256

from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised, ImportStarted
from tests.replay.third_level_history import OPERATOR, ROOT

FILE_IMPORT = ImportStarted("import 6", "2029-1", (1,), "d6" * 16, sha256(b"program\nAlgebra\n").hexdigest())


def add_sixth_level_history(driver):
    for change in (FormatLevelRaised(6), FILE_IMPORT):
        assert driver.do(ChangeDirectory("sixth level", change, OPERATOR, ROOT)).status == "ACCEPTED"
