"""The rows of `aulario status` for each kind of process."""

from contextlib import ExitStack
from pathlib import Path

import pytest

from ops.commands.cluster.status import _role_csv_field, _table_rows
from tests.unit.es.log.lock_holder import held
from tests.unit.ops.command import aulario


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        ({"role": "backup"}, "backup"),
        ({"primary": "a", "in_sync": ["a", "b"]}, "names a"),
        ({"follows": "b"}, "follows b"),
        ({"follows": None}, None),
        ({"role": None, "active": None}, None),
    ],
)
def test_csv_role_column_of_a_witness_or_faculty_names_the_primary(
    status: dict[str, object], expected: str | None
) -> None:
    assert _role_csv_field(status) == expected


@pytest.mark.parametrize("field", ["primary", "follows"])
def test_table_has_the_primary_in_its_own_column(field: str) -> None:
    [row] = _table_rows([{"kind": "witness", "name": "witness", "alive": True, field: "a"}])
    assert (row["role"], row["primary"]) == (None, "a")


@pytest.mark.slow
def test_unresponsive_process_that_holds_its_data_lock_is_shown_as_silent(history: Path) -> None:
    (history / "faculty-1").mkdir(exist_ok=True)
    names = "server-a", "witness", "faculty-1"
    with ExitStack() as holders:
        pids = [str(holders.enter_context(held(history / name, *name.split("-")))) for name in names]
        holders.enter_context(held(history / "server-b", "log", "verify"))
        process = aulario("status", "--dir", history, "-o", "csv")
    states = {line.split(",")[0]: line.split(",")[1:3] for line in process.stdout.splitlines()}
    assert [states[name] for name in names] == [["silent", pid] for pid in pids]
    assert states["server-b"] == states["faculty-2"] == ["dead", ""]
