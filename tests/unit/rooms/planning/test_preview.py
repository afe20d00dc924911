"""Import previews, computed on a copy of the servers' state."""

from typing import Any

from ops.services.imports.bulk_submit import describe_result
from projections.rooms.commands import ACCEPTED, DENIED, Answer, Change, Correct, Release, Reserve
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.import_ids import TransactionIds
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview import ImportPreview
from projections.rooms.planning.preview_results import PreviewRow
from tests.unit.rooms.driver import Driver, replays

IDS = [f"{number:08}-0000-5000-8000-000000000000" for number in range(4)]
FACULTIES = {1: "Ingeniería", 2: "Artes"}


def preview_rows_of(driver: Driver, *requests: ImportedRequest, **options: Any) -> list[PreviewRow]:
    """Preview the requests on a copy of the driver's machine."""
    *_, machine = replays(driver.machine, driver.batches)
    preview = ImportPreview(machine, driver.batches[-1].last_seq, driver.now_us, FACULTIES)
    return list(preview.preview_rows(requests, "2025-2", **options))


def send(driver: Driver, request: ImportedRequest) -> None:
    """Reserve and accept a request, as its faculty would."""
    driver.do(Reserve(request.transaction_id, 1, "Ingeniería", 1, request.program, "2025-2", 1, 0, fit=request.fit))
    driver.do(Answer(request.transaction_id, 1, accept=True))


def test_preview_decides_rows_in_order_like_the_servers() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate("t1", 370, 0)
    requests = [
        ImportedRequest(2, IDS[0], 1, "Sistemas", 4, 1),
        ImportedRequest(3, IDS[1], 2, "Piano", 7, 0),
        ImportedRequest(4, IDS[2], 1, "SISTEMAS", 6, 0),
        ImportedRequest(5, IDS[3], 1, "Sistemas", 1, 0),
    ]
    preview_rows = preview_rows_of(driver, *requests)
    assert [preview_row.result.status for preview_row in preview_rows] == [ACCEPTED, DENIED, ACCEPTED, DENIED]
    assert [preview_row.had for preview_row in preview_rows] == [370, 0, 0, 375]
    assert [list(preview_row.alike) for preview_row in preview_rows] == [[], [], ["Sistemas"], ["SISTEMAS"]]
    assert not any(preview_row.is_known for preview_row in preview_rows)
    assert preview_rows[0].result == driver.allocate(IDS[0], 4, 1)


def test_already_imported_row_keeps_its_result_unless_the_again_option_is_set() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate("t1", 380, 0)
    driver.reserve(IDS[0], 2, 0)
    driver.do(Release("t1", 1, "operator:ana", "moved"))
    driver.allocate(IDS[1], 3, 0)
    requests = ImportedRequest(2, IDS[0], 1, "Sistemas", 2, 0), ImportedRequest(3, IDS[1], 1, "Sistemas", 3, 0)
    stored_rows = preview_rows_of(driver, *requests)
    assert [(preview_row.result.status, preview_row.is_known, preview_row.had) for preview_row in stored_rows] == [
        (DENIED, True, 3),
        (ACCEPTED, True, 0),
    ]
    retried_rows = preview_rows_of(driver, *requests, again=True)
    assert [(preview_row.result.status, preview_row.is_known, preview_row.had) for preview_row in retried_rows] == [
        (ACCEPTED, False, 3),
        (ACCEPTED, True, 2),
    ]
    assert (retried_rows[0].wish.transaction_id != IDS[0], retried_rows[1]) == (True, stored_rows[1]._replace(had=2))


def test_already_imported_row_shows_its_current_room_after_a_correction() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    [room] = driver.allocate(IDS[0], 1, 0, program="Sistemas").classrooms
    driver.do(Correct("c1", "2025-2", "operator:ana", "flood", changes=(Change(1, IDS[0], room, "B02-C03"),)))
    [preview_row] = preview_rows_of(driver, ImportedRequest(2, IDS[0], 1, "Sistemas", 1, 0))
    assert (preview_row.is_known, describe_result(preview_row.result)) == (True, "B02-C03")


def by_hours(line: int, hours: Hours, *wishes: str, group: str = "01") -> ImportedRequest:
    """Return a request whose id is derived from its contents, like that of an imported row."""
    content = 1, "Sistemas", 1, 0, Requirements(0, (), wishes, hours, group)
    return ImportedRequest(line, TransactionIds("2025-2").id_of(content), *content)


def test_changed_row_adds_an_allocation_or_replaces_its_sections_old_one() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    room = driver.machine.settings.catalog.ids[7]
    first, corrected, second = by_hours(2, (96, 120), room), by_hours(2, (108, 132)), by_hours(3, (96, 120), group="02")
    for request in first, second:
        send(driver, request)
    [added_row] = preview_rows_of(driver, corrected)
    assert [(preview_row.transaction_id, preview_row.hours, preview_row.rooms) for preview_row in added_row.former] == [
        (first.transaction_id, (96, 120), (room,))
    ]
    assert added_row.result.classrooms != (room,)
    [replaced_row] = preview_rows_of(driver, corrected, replaces=True)
    assert (replaced_row.is_amended, describe_result(replaced_row.result), replaced_row.request) == (True, room, first)


def test_preview_recognizes_a_row_that_an_earlier_release_replaced() -> None:
    """Earlier versions released the old room and then requested it again as a preference."""
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    room = driver.machine.settings.catalog.ids[7]
    first, corrected = by_hours(2, (96, 120), room), by_hours(2, (108, 132))
    send(driver, first)
    driver.do(Release(first.transaction_id, 1, "operator:ana", "changed"))
    send(driver, corrected._replace(fit=corrected.fit._replace(wishes=(room,))))
    [repeated_row] = preview_rows_of(driver, corrected)
    assert (repeated_row.is_known, repeated_row.former, repeated_row.result.classrooms) == (True, (), (room,))
    [reverted_row] = preview_rows_of(driver, first, replaces=True)
    assert (reverted_row.is_amended, reverted_row.wish.transaction_id) == (True, corrected.transaction_id), (
        "the change is undone"
    )


def test_preference_for_a_room_that_no_longer_exists_is_dropped() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    room = driver.machine.settings.catalog.ids[7]
    [preview_row] = preview_rows_of(driver, by_hours(2, (96, 120), "Z-99", room))
    assert (preview_row.gone, preview_row.result.classrooms) == (["Z-99"], (room,))
