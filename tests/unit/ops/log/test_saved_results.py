"""`aulario audit check --receipts` compares every field of a saved result with the log."""

import json
from collections.abc import Iterator
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from nodes.rooms.wire import admin_reply, result_message
from nodes.rooms.wire.messages import Receipt
from nodes.rooms.wire.schema import fields_of
from ops.errors import OperationError
from ops.log.audit import check_logs
from ops.log.saved_results import read_saved_results
from projections.rooms.commands import Change, CloseTerm, Correct, Release, TermChangeResult, TermResult
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import aulario, json_lines
from tests.unit.rooms.driver import Driver

pytestmark = pytest.mark.slow

NOT_IN_THE_LOG = {"copias", "reason", "elapsed_ms", "tipo"}
"""Fields that the log cannot confirm. `tipo` only selects how a line is parsed."""

COUNTS = {"aulas": "salones_propuestos", "laboratorios": "laboratorios_propuestos", "moviles": "aulas_moviles"}

Line = dict[str, Any]


class SavedResults:
    """A log, and one saved result of each kind that its clients received."""

    def __init__(self, data_dir: Path) -> None:
        self.data_dir = data_dir
        self._driver = driver = Driver(RoomsMachine(default_catalog()))
        self.lines: dict[str, Line] = {}
        driver.begin_epoch()
        self._keep("accepted", driver.allocate("t1", 7, 62))
        driver.reserve("t2", 1, 0)
        self._keep("rejected", driver.reject("t2"))
        driver.reserve("t3", 1, 0)
        driver.now_us += 60_000_000
        driver.expire()
        self._keep("expired", driver.accept("t3"))
        self._keep("denied", driver.reserve("t4", 400, 0))
        driver.allocate("t5", 2, 0)
        self._keep("released", driver.do(Release("t5", 1, "operator:local", "gotera")))
        moved = Change(1, "t1", "B01-C01", "B05-C01"), Change(1, "t1", "B01-C02", "")
        self._keep("settled", driver.do(Correct("c1", "2025-2", "operator:local", "gotera", changes=moved)))
        driver.reserve("t6", 4, 0)
        self._keep("closed", driver.do(CloseTerm("2025-2", "operator:local", drops_meetings=True)))
        log = LmdbLog.create(data_dir, NodeIdentity("campus", "a", "7f3e"))
        log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
        log.close()

    def _keep(self, name: str, answer: Any) -> None:
        batch = self._driver.batches[-1]
        kinds = ("Confirmed", "Rejected", "Expired", "Denied", "Released", "Corrected", "TermClosed")
        [offset] = [entry.offset for entry in batch.entries if entry.type in kinds]
        receipt = Receipt(batch.epoch, batch.first_seq + offset, batch.hash.hex(), 2)
        if isinstance(answer, TermResult | TermChangeResult):
            fields = {"semester": answer.term} | fields_of(admin_reply("q1", answer, receipt))
        else:
            fields = {"faculty_id": 1} | fields_of(result_message(answer, receipt))
        self.lines[name] = json.loads(json.dumps({**fields, "elapsed_ms": 3.5}))

    def check(self, *lines: Line, not_here: tuple[str, ...] = ()) -> dict[str, Any]:
        """Check the lines against the log, and return the findings."""
        file = self.data_dir / "results.jsonl"
        file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        return check_logs((self.data_dir,), read_saved_results(file), not_here)


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> SavedResults:
    return SavedResults(tmp_path_factory.mktemp("log"))


def test_audit_accepts_a_results_file_with_every_kind_of_reply(results: SavedResults) -> None:
    for line in results.lines.values():
        assert results.check(line)["ok"], line
    findings = results.check(*results.lines.values(), {"faculty_id": 1, "transaction_id": "t9", "status": "UNKNOWN"})
    assert findings["ok"]
    assert findings["receipts"] == {
        "accepted": 1,
        "refused": 3,
        "released": 1,
        "closed": 1,
        "settled": 1,
        "without_receipt": 0,
        "passed_over": 1,
        "beyond": 0,
        "violations": [],
    }


def forgeries(results: SavedResults, line: Line) -> Iterator[tuple[str, Line]]:
    """Yield copies of a line with one field changed to another valid value."""
    for field, value in line.items():
        if field in NOT_IN_THE_LOG or (field, line["tipo"]) in (("transaction_id", "CER"), ("transaction_id", "HEC")):
            continue
        if field == "recibo":
            for part in value.keys() - NOT_IN_THE_LOG:
                for other_value in ("0" * 64,) if part == "hash" else (value[part] + 1, 999_999):
                    yield part, {**line, "recibo": {**value, part: other_value}}
            continue
        if field == "cambios":
            for changes in (value[1:], value[::-1], [value[0] | {"a": "X"}, value[1]]):
                yield field, {**line, field: changes}
            continue
        other_values: list[Any] = [value + 1] if isinstance(value, int) else ["never-existed"]
        if isinstance(value, list):
            other_values = [
                [*value[:-1], "B99-C99"] if value else ["B01-C01"],
                value[::-1] if len(value) > 1 else ["X"],
            ]
            fewer = value[1:] or ["X"]
            yield field, {**line, field: fewer, COUNTS[field]: len(fewer)}
            yield field, {**line, field: fewer}
        if field == "code":
            other_values = [
                other_line["code"] for other_line in results.lines.values() if other_line.get("code", value) != value
            ] + [None]
        if field == "status":
            other_values = [
                status for status in ("DENIED", "CANCELED", "UNKNOWN", "INVALID", "UNAVAILABLE") if status != value
            ]
        for other_value in other_values:
            yield field, {**line, field: other_value}


@pytest.mark.parametrize("name", ["accepted", "rejected", "expired", "denied", "released", "closed", "settled"])
def test_audit_reports_any_altered_field_of_a_saved_result(results: SavedResults, name: str) -> None:
    line = results.lines[name]
    altered_fields = set()
    for field, forged in forgeries(results, deepcopy(line)):
        findings = results.check(*results.lines.values(), forged)
        assert not findings["ok"], (field, forged)
        assert findings["receipts"]["violations"] and not findings["logs"][0]["violations"]
        altered_fields.add(field)
    expected = {*line, *line["recibo"]} - NOT_IN_THE_LOG - {"recibo"}
    assert altered_fields == expected - ({"transaction_id"} if name in ("closed", "settled") else set())


@pytest.mark.parametrize("name", ["rejected", "expired", "denied", "released"])
def test_refusal_without_a_receipt_is_matched_by_transaction_id(results: SavedResults, name: str) -> None:
    line = {field: value for field, value in results.lines[name].items() if field != "recibo"}
    findings = results.check(line)
    assert (findings["ok"], findings["receipts"]["without_receipt"]) == (True, 1)
    forged = {**line, "transaction_id": "never-existed"}
    [violation] = results.check(forged)["receipts"]["violations"]
    assert "never-existed" in violation
    assert results.check(forged, not_here=("server-b",))["ok"], "the log that is elsewhere may have it"


@pytest.mark.parametrize("name", ["accepted", "closed"])
def test_acceptance_or_closing_without_a_receipt_is_a_usage_error(results: SavedResults, name: str) -> None:
    results.check()
    line = {field: value for field, value in results.lines[name].items() if field != "recibo"}
    file = results.data_dir / "results.jsonl"
    file.write_text(json.dumps(line))
    process = aulario("audit", "check", results.data_dir, "--receipts", file)
    assert (process.returncode, "line 1: not a result of" in process.stderr) == (2, True), process.stderr


def test_raw_reply_without_faculty_id_is_a_usage_error(results: SavedResults) -> None:
    results.check({field: value for field, value in results.lines["accepted"].items() if field != "elapsed_ms"})
    raw = {field: value for field, value in results.lines["accepted"].items() if field != "faculty_id"}
    with pytest.raises(OperationError, match="line 1: this result lacks faculty_id: add the id of the faculty"):
        results.check(raw)


def test_summary_counts_receipts_by_kind_and_a_forged_release_exits_4(results: SavedResults) -> None:
    file = results.data_dir / "results.jsonl"
    results.check(*results.lines.values())
    check = ("audit", "check", results.data_dir, "--receipts", file)
    process = aulario(*check)
    assert process.returncode == 0
    assert process.stdout.endswith(
        "7 receipts (1 accepted, 3 refused, 1 released, 1 closed, 1 settled) checked, 0 other results skipped, "
        "no violations\n"
    )
    released = results.lines["released"]
    results.check({**released, "recibo": {**released["recibo"], "seq": 999_999}})
    forged = aulario(*check, "-o", "json")
    [findings] = json_lines(forged.stdout)
    assert (forged.returncode, findings["receipts"]["beyond"]) == (4, 1)
    [violation] = findings["receipts"]["violations"]
    assert "a client saw transaction t5 of faculty 1 CANCELED (RELEASED) there; no log is committed beyond" in violation


def test_line_with_a_duplicate_key_is_a_usage_error(results: SavedResults) -> None:
    """Another reader might use the first value, which was not checked."""
    file = results.data_dir / "results.jsonl"
    line = json.dumps(results.lines["released"])
    file.write_text('{"transaction_id": "t1", ' + line[1:])
    process = aulario("audit", "check", results.data_dir, "--receipts", file)
    assert (process.returncode, "line 1: not a result of" in process.stderr) == (2, True), process.stderr
