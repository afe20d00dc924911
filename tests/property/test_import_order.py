"""A planned import serves every row that importing in file order would, and gets the rooms that it previewed."""

from random import Random
from uuid import UUID

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Correct, Proposal
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview import ImportPreview
from tests.unit.rooms.dated_histories import HOURS, OPERATOR, TERM, WEEKS, DatedHistory


def random_rows(random):
    for line in range(random.randint(2, 14)):
        hours = random.choice([*HOURS * 6, ()])
        weeks = random.choice([0, 0, random.choice(WEEKS)]) if hours else 0
        requirements = Requirements(random.choice([20, 25, 35, 45, 60]), hours=hours, weeks=weeks)
        counts = random.choice([(1, 0)] * 20 + [(0, 1)] * 3 + [(2, 0)])
        yield ImportedRequest(line, str(UUID(int=line)), random.choice([1, 2]), f"Course {line}", *counts, requirements)


def preview_of(driver, rows, **options):
    machine = driver.machine.fresh()
    machine.restore(driver.machine.to_plain())
    dry_run = ImportPreview(machine, driver.batches[-1].last_seq, driver.now_us, {1: "F", 2: "F"})
    return dry_run.run(rows, TERM, ImportOptions(**options))


def send(driver, preview, indexes):
    for row in (preview.rows[index] for index in indexes):
        line, transaction_id, faculty_id, program, classrooms, labs, requirements, *_ = row.wish
        answer = driver.reserve(
            transaction_id,
            classrooms,
            labs,
            term=TERM,
            faculty_id=faculty_id,
            program_id=100 + line,
            program=program,
            fit=requirements,
            planned=row.planned,
        )
        result = driver.accept(transaction_id, faculty_id) if isinstance(answer, Proposal) else answer
        assert result == row.result._replace(now=None)


def check_import(seed):
    """Import a list into a term with a random history. Return how many more rows the plan serves than file order."""
    driver, random = DatedHistory(seed).play(1 + seed % 12).driver, Random(seed)
    rows = list(random_rows(random))
    in_order, planned = preview_of(driver, rows, in_order=True), preview_of(driver, rows, move=seed % 3 == 0)
    assert all(row.has_room for row, served in zip(planned.rows, in_order.rows, strict=True) if served.has_room)
    send(driver, planned, planned.first)
    if changes := tuple(move.change for move in planned.moves):
        assert driver.do(Correct("moves", TERM, OPERATOR, "plan", changes=changes)).changes == changes
    send(driver, planned, (*planned.planned, *planned.last))
    assert check_rooms(driver.batches) == []
    return planned.assigned_count - in_order.assigned_count


@pytest.mark.slow
def test_planner_assigns_every_row_that_a_file_order_import_assigns():
    assert sum(map(check_import, range(40))) > 0


@pytest.mark.prove
def test_planner_assigns_every_row_that_a_file_order_import_assigns_for_many_seeds():
    assert sum(map(check_import, range(40, 1_000))) > 0
