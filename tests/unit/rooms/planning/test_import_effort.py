"""A preview and an undo spend their time only on work that can change their result."""

from datetime import date
from unittest.mock import patch

import pytest

from projections.rooms.domain.moment import Moment
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.queries import import_changes
from tests.unit.rooms.planning.registrar import Registrar

HEADER = "Course,Section,Students,Hours,Room\n"


@pytest.mark.parametrize("move", [False, True])
def test_row_that_keeps_its_room_is_decided_once(move):
    registrar = Registrar(is_activated=True)
    rows = "Art,A,20,Mo 8-10,plain\nBio,A,20,Tu 8-10,large\nLaw,A,80,Tu 8-10,\n"
    with patch.object(DryRun, "reserve", autospec=True, side_effect=DryRun.reserve) as reserve:
        preview = registrar.preview(rows, HEADER, keeps_rooms=True, move=move)
    assert [call.args[1].program for call in reserve.call_args_list].count("Art") == 1
    assert preview.rows[0].result.classrooms == ("plain",)
    assert preview.rows[1].result.now == (("computers",) if move else None)


@pytest.mark.parametrize(("day", "ended_count"), [(1, 0), (30, 0), (31, 1)])
def test_undo_searches_for_ended_meetings_only_once_the_term_has_begun(day, ended_count):
    registrar = Registrar(has_dates=True, is_activated=True)  # the term begins on Monday, 31 August
    registrar.send("Art,A,20,Mo 8-10,\n")
    now = Moment(date(2026, 8, day), 10 * 60)
    with patch.object(import_changes, "effect_between", wraps=import_changes.effect_between) as compare:
        [change] = import_changes.import_changes(registrar.history, registrar.import_id, now, whole_term=True).changes
    assert len(change.past) == compare.call_count == ended_count
