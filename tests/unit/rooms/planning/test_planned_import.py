"""Imports that plan room assignments: the preview, the order of requests, and results that differ from the preview."""

from uuid import NAMESPACE_OID, uuid5

from nodes.rooms.wire import result_message
from ops.commands.rooms.imports.import_output import print_room_plan
from ops.lists.request_import import RequestImport
from ops.services.imports.import_results import ImportReport
from ops.services.imports.preview_mismatches import PreviewMismatch, find_mismatch_cause
from ops.text.translations import get_translations
from projections.rooms.commands import CloseTerm, Correct, Release, Result
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview import ImportPreview
from tests.unit.rooms.driver import replays
from tests.unit.rooms.planning.campus import MONDAY, TERM, campus


def section(line, seats, *needs, rooms=1):
    transaction_id = str(uuid5(NAMESPACE_OID, str(line)))
    return ImportedRequest(line, transaction_id, 1, f"Course {line}", rooms, 0, Requirements(seats, needs, (), MONDAY))


def preview_of(driver, requests, earlier=None, **options):
    *_, machine = replays(driver.machine, driver.batches)
    dry_run = ImportPreview(machine, driver.batches[-1].last_seq, driver.now_us, {1: "Ingeniería"})
    return dry_run.run(requests, TERM, ImportOptions(**options), earlier=earlier)


def print_plan_of(preview):
    print_room_plan(
        ImportReport(RequestImport((), preview.imported_requests, (), ()), preview, get_translations("en")), preview
    )


def rooms_in(preview):
    return [" ".join(row.result.now or row.result.classrooms) for row in preview.rows]


def send(driver, request, planned=None):
    answer = driver.reserve(
        request.transaction_id,
        request.classrooms,
        0,
        program_id=request.line,
        program=request.program,
        fit=request.fit,
        planned=planned,
    )
    return answer if isinstance(answer, Result) else driver.accept(request.transaction_id)


def test_sending_rows_in_the_previewed_order_gives_the_previewed_results():
    driver, requests = campus(), [section(2, 20), section(3, 20, "pc"), section(4, 25, "pc"), section(5, 80)]
    assert rooms_in(preview_of(driver, requests, in_order=True)) == ["computers", "", "", "large"]
    preview = preview_of(driver, requests)
    assert rooms_in(preview) == ["plain", "computers", "", "large"]
    assert (preview.first, preview.planned, preview.last) == ([], [0, 1, 3], [2])
    for index in (*preview.planned, *preview.last):
        assert send(driver, preview.imported_requests[index], preview.rows[index].planned) == preview.rows[index].result
    second_preview = preview_of(driver, requests)
    assert (rooms_in(second_preview), second_preview.plan, all(row.is_known for row in second_preview.rows)) == (
        rooms_in(preview),
        None,
        True,
    )


def test_printed_plan_starts_with_the_summary_and_the_conflicts(capsys):
    print_plan_of(preview_of(campus(), [section(2, 20), section(3, 20, "pc"), section(4, 25, "pc")]))
    first_line, *other_lines = capsys.readouterr().out.splitlines()
    assert first_line.startswith(
        "2 of 3 sections get a room. No plan can assign more. Assigning row by row would leave one"
    )
    assert "  Monday 8:00–10:00: 2 sections compete for one room with at least 20 seats and pc." in other_lines
    assert "    Course 3 (line 3); Course 4 (line 4)" in other_lines
    assert other_lines[-2].startswith("    A room is free at: ") and "(computers)" in other_lines[-2]


def test_existing_allocations_move_only_on_request():
    driver, requests = campus(), [section(2, 20), section(3, 20, "pc")]
    send(driver, requests[0])
    assert rooms_in(preview_of(driver, requests)) == ["computers", ""]
    preview = preview_of(driver, requests, move=True)
    assert rooms_in(preview) == ["plain", "computers"]
    assert [(move.program, *move.change[2:]) for move in preview.moves] == [("Course 2", "computers", "plain")]


def rooms_after_plain_is_taken(requests):
    """Return the rooms in a repeated preview of two sections, after one of their planned rooms was taken.

    The rooms "large" and "plain" had been planned, and another section has since booked "plain".
    """
    driver = campus()
    earlier = preview_of(driver, requests)
    rows = [row._replace(planned=room) for row, room in zip(earlier.rows, ("large", "plain"), strict=True)]
    send(driver, section(9, 35))
    return rooms_in(preview_of(driver, requests, earlier._replace(rows=rows)))


def test_remaining_rows_keep_their_planned_rooms_if_still_free():
    assert rooms_after_plain_is_taken([section(2, 20), section(3, 20)]) == ["large", "computers"]


def test_remaining_rows_are_replanned_if_that_assigns_more_sections():
    assert rooms_after_plain_is_taken([section(2, 20), section(3, 35)]) == ["computers", "large"]


def test_a_later_request_for_several_rooms_does_not_take_the_room_of_an_earlier_row():
    preview = preview_of(campus(), [section(2, 20, "pc"), section(3, 20, rooms=2)])
    assert (rooms_in(preview), preview.is_plan_dropped) == (["computers", "plain large"], True)


def test_assigned_count_excludes_released_rooms_and_refused_requests(capsys):
    driver, requests = campus(), [section(2, 20), section(3, 20)]
    send(driver, requests[0])
    driver.do(Release(requests[0].transaction_id, 1, "operator:ana", "canceled"))
    assert preview_of(driver, requests).assigned_count == 1
    driver.do(CloseTerm(TERM, "operator:ana", drops_meetings=True))
    print_plan_of(preview_of(driver, requests))
    printed = capsys.readouterr().out
    assert printed.startswith("No section gets a room.\n") and "is closed" in printed


def test_log_explains_why_a_result_differs_from_the_preview():
    def cause_after(interfere):
        driver = campus()
        row = preview_of(driver, [section(2, 20), section(3, 20, "pc")]).rows[0]
        interfere(driver)
        result = send(driver, row.wish, row.planned)
        assert result.classrooms != row.result.classrooms
        mismatch = PreviewMismatch(row.wish, row.result, result_message(result, None))
        return find_mismatch_cause(RequestHistory.of(driver.batches), mismatch)

    taken_cause = cause_after(lambda driver: send(driver, section(9, 35)))
    closed_cause = cause_after(lambda driver: driver.do(Correct("c", TERM, "operator:ana", "leak", closes=("plain",))))
    assert (taken_cause, closed_cause) == (("taken", "plain", "Course 9"), ("closed", "plain", ""))


def test_explaining_a_difference_reads_only_the_bookings_of_the_previewed_room(monkeypatch):
    driver = campus()
    send(driver, section(7, 80))
    send(driver, section(8, 20, "pc"))
    row = preview_of(driver, [section(2, 20)]).rows[0]
    send(driver, section(9, 35))
    mismatch = PreviewMismatch(row.wish, row.result, result_message(send(driver, row.wish), None))
    history, examined = RequestHistory.of(driver.batches), []
    is_occupying = RequestHistory.is_occupying

    def record_occupant(self, holder, seq, hours):
        examined.append(self.booking(holder.row).program)
        return is_occupying(self, holder, seq, hours)

    monkeypatch.setattr(RequestHistory, "is_occupying", record_occupant)
    assert find_mismatch_cause(history, mismatch) == ("taken", "plain", "Course 9")
    assert examined == ["Course 9"]
