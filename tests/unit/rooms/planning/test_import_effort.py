"""A preview and an undo spend their time only on work that can change their result."""

from datetime import date
from pathlib import Path
from unittest.mock import patch

import pytest

from ops.services.imports.import_preview import PLANNING_LIMIT_S
from projections.rooms.domain.moment import Moment
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.queries import import_changes
from tests.laws.campus import opened_campus, run_command
from tests.unit.rooms.planning.registrar import Registrar

HEADER = "Course,Section,Students,Hours,Room\n"


@pytest.mark.parametrize("move", [False, True])
def test_row_that_keeps_its_room_is_decided_once(move):
    registrar = Registrar()
    rows = "Art,A,20,Mo 8-10,plain\nBio,A,20,Tu 8-10,large\nLaw,A,80,Tu 8-10,\n"
    with patch.object(DryRun, "reserve", autospec=True, side_effect=DryRun.reserve) as reserve:
        preview = registrar.preview(rows, HEADER, keeps_rooms=True, move=move)
    assert [call.args[1].program for call in reserve.call_args_list].count("Art") == 1
    assert preview.rows[0].result.classrooms == ("plain",)
    assert preview.rows[1].result.now == (("computers",) if move else None)


@pytest.mark.parametrize(("day", "ended_count"), [(1, 0), (30, 0), (31, 1)])
def test_undo_searches_for_ended_meetings_only_once_the_term_has_begun(day, ended_count):
    registrar = Registrar(has_dates=True)  # the term begins on Monday, 31 August
    registrar.send("Art,A,20,Mo 8-10,\n")
    now = Moment(date(2026, 8, day), 10 * 60)
    with patch.object(import_changes, "effect_between", wraps=import_changes.effect_between) as compare:
        [change] = import_changes.import_changes(registrar.history, registrar.import_id, now, whole_term=True).changes
    assert len(change.past) == compare.call_count == ended_count


def test_slow_comparison_leaves_the_planner_its_time():
    def send(rows):
        Path("list.csv").write_text(HEADER + rows)
        return run_command("import", "list.csv", "--faculty", 1, "--yes", "--move")

    with (
        opened_campus(),
        patch("projections.rooms.planning.preview.ListComparison", wraps=ListComparison) as compare,
        patch("time.process_time", lambda: 2 * PLANNING_LIMIT_S * compare.call_count),
    ):
        send("Art,A,25,Mo 8-10,\nBio,A,80,Mo 8-10,\n")
        outcome = send("Art,A,70,Mo 8-10,\nBio,A,20,Mo 8-10,\n")
    assert outcome.status == 0
    assert "over capacity" not in " ".join(outcome.stdout.split())
