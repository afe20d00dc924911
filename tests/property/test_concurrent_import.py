"""However the requests in flight are interleaved, an import gets the same results as when it is sent row by row."""

from copy import copy
from random import Random
from types import SimpleNamespace
from uuid import UUID

import pytest

from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.clients.send_queue import SendQueue
from nodes.rooms.wire.messages import ProgramRequest
from projections.rooms.commands import Proposal, SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview import ImportPreview
from tests.unit.rooms.dated_histories import HOURS, OPERATOR, TERM, WEEKS, DatedHistory

FACULTIES = {1: "F", 2: "F", 3: "F", 4: "F"}
REORDERING = 4
"""The faculty whose requests can overtake each other, as with the request-reply pattern."""

TIMES = [
    *HOURS,
    *(parse_meeting_times([f"{day} {start}:00-{start + 2}:00"]) for day in ("TU", "WE") for start in (10, 11, 12)),
]


def random_rows(random):
    faculty_ids = random.choices([*FACULTIES], k=3)
    for line in range(40):
        hours = random.choice([*TIMES * 3, ()])
        weeks = random.choice([0, random.choice(WEEKS)]) if hours else 0
        requirements = Requirements(random.choice([20, 25, 35, 45, 60]), hours=hours, weeks=weeks)
        requirements = requirements if hours else random.choice([requirements, None])
        counts = random.choice([(1, 0)] * 30 + [(0, 1)] * 3 + [(2, 0)])
        yield ImportedRequest(
            line, str(UUID(int=line)), random.choice(faculty_ids), f"Course {line}", *counts, requirements
        )


def forked(driver):
    fork = copy(driver)
    fork.machine, fork.batches = driver.machine.fresh(), list(driver.batches)
    fork.machine.restore(driver.machine.to_plain())
    return fork


def send(driver, preview, at_once, random):
    """Send the steps of an import and deliver their messages in a random order. Return the results as they arrive."""
    results = {}
    for step in (preview.first, preview.planned, preview.last):
        rows = [preview.rows[index] for index in step]
        requests = [
            RequestToSend(
                SimpleNamespace(id=row.wish.faculty_id),
                ProgramRequest("", 1, 0, TERM, row.wish.transaction_id, fit=row.wish.fit),
            )
            for row in rows
        ]
        queue = SendQueue(requests, at_once, lambda faculty: faculty.id != REORDERING)
        sent, proposed = [], []
        while (sent := [*sent, *queue.take_sendable()]) or proposed:
            position = random.choice(sent + proposed)
            faculty_id = rows[position].wish.faculty_id
            if position in proposed:
                proposed.remove(position)
                answer = driver.accept(rows[position].wish.transaction_id, faculty_id)
            else:
                if faculty_id != REORDERING:
                    position = next(index for index in sent if rows[index].wish.faculty_id == faculty_id)
                sent.remove(position)
                answer = reserve(driver, rows[position])
            if isinstance(answer, Proposal):
                proposed.append(position)
            else:
                results[rows[position].wish.line] = answer
                queue.finish(position)
    return results


def reserve(driver, row):
    request = row.wish
    return driver.reserve(
        request.transaction_id,
        request.classrooms,
        request.labs,
        term=TERM,
        faculty_id=request.faculty_id,
        program_id=100 + request.line,
        program=request.program,
        fit=request.fit,
        planned=row.planned,
    )


def check_import(seed, in_order):
    """Check one concurrent import. Return whether its requests were reordered, and whether they had planned rooms."""
    history, random = DatedHistory(seed).play(1 + seed % 6), Random(seed)
    driver = history.driver
    if seed % 2:
        history.do(SetTermDates("dates", TERM, OPERATOR, first="2026-08-31", last="2026-10-09"))
        history.do(SetTermDates("break", TERM, OPERATOR, pauses=(("2026-09-07", "2026-09-08", "Holiday"),)))
    rows = list(random_rows(random))
    dry_run = ImportPreview(forked(driver).machine, driver.batches[-1].last_seq, driver.now_us, FACULTIES)
    preview = dry_run.run(rows, TERM, ImportOptions(in_order=in_order, ignore_order=not in_order and seed % 4 < 2))
    is_outdated = seed % 3 == 0
    if is_outdated:  # other requests take rooms after the preview
        history.play(4)
    one_by_one, concurrent = (send(forked(driver), preview, at_once, random) for at_once in (1, 50))
    assert len(concurrent) == len(rows)
    assert concurrent == one_by_one, seed
    if not is_outdated:
        assert concurrent == {row.wish.line: row.result for row in preview.rows}, seed
    return list(concurrent) != list(one_by_one), bool(preview.planned)


@pytest.mark.slow
@pytest.mark.parametrize("in_order", [True, False])
@pytest.mark.parametrize("seeds", [range(12), pytest.param(range(12, 300), marks=pytest.mark.prove)], ids=len)
def test_concurrent_import_gives_the_same_results_as_a_sequential_import(seeds, in_order):
    reordered, planned = zip(*(check_import(seed, in_order) for seed in seeds), strict=True)
    assert sum(reordered) > len(seeds) / 2
    assert any(planned) != in_order
