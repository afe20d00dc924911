"""Which requests of an import may be sent concurrently."""

from types import SimpleNamespace
from uuid import uuid4

import pytest

from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.clients.send_queue import LOOKAHEAD, SendQueue
from nodes.rooms.wire.messages import ProgramRequest
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements

EARLY, MIDDLE, LATE, TUESDAY = "MO 08:00-10:00", "MO 09:00-11:00", "MO 10:00-12:00", "TU 08:00-10:00"


def request(faculty_id, *hours, **fields):
    requirements = Requirements(hours=parse_meeting_times(hours))
    fields = {"transaction_id": str(uuid4()), "fit": requirements} | fields
    return RequestToSend(SimpleNamespace(id=faculty_id), ProgramRequest("Physics", 1, 0, **fields))


def rounds(requests, in_flight_max=50, keeps_order=True):
    queue, positions_by_round = SendQueue(requests, in_flight_max, lambda _: keeps_order), []
    while positions := queue.take_sendable():
        assert not queue.take_sendable()
        positions_by_round.append(positions)
        for position in positions:
            queue.finish(position)
    return positions_by_round


def test_requests_that_do_not_overlap_go_to_several_faculties_at_once():
    assert rounds([request(1, EARLY), request(2, LATE), request(3, TUESDAY)]) == [[0, 1, 2]]


def test_request_waits_for_earlier_requests_with_overlapping_hours():
    assert rounds([request(1, EARLY), request(2, MIDDLE), request(3, LATE), request(4, TUESDAY)]) == [[0, 3], [1], [2]]


def test_overlapping_requests_are_sent_concurrently_only_to_an_order_preserving_faculty():
    requests = [request(1, EARLY), request(1, EARLY), request(1, TUESDAY)]
    assert rounds(requests) == [[0, 1, 2]]
    assert rounds(requests, keeps_order=False) == [[0, 2], [1]]


@pytest.mark.parametrize("other_request", [request(2), request(2, fit=None), request(2, LATE, checks=True)])
def test_request_without_hours_or_with_prechecks_is_never_sent_concurrently(other_request):
    assert rounds([request(1, EARLY), other_request, request(3, TUESDAY)]) == [[0], [1], [2]]


@pytest.mark.parametrize(("in_flight_max", "expected"), [(1, [[0], [1], [2]]), (2, [[0, 1], [2]])])
def test_requests_are_sent_in_order_within_the_concurrency_limit(in_flight_max, expected):
    assert rounds([request(1, EARLY), request(2, LATE), request(3, TUESDAY)], in_flight_max) == expected


def test_send_queue_looks_ahead_only_a_limited_number_of_requests():
    requests = [request(1, EARLY), *(request(2, EARLY) for _ in range(LOOKAHEAD)), request(3, TUESDAY)]
    assert rounds(requests)[0] == [0]
    assert rounds(requests[:1] + requests[2:])[0] == [0, LOOKAHEAD]


def test_dated_request_waits_for_a_weekly_request_at_the_same_hours_of_any_weekday():
    """The exam's date may have Tuesday's classes."""
    monday_exam = request(2, fit=Requirements(dates=(("2027-03-15", 9 * 60, 10 * 60),)))
    assert rounds([request(1, EARLY), monday_exam, request(3, TUESDAY), request(4, LATE)]) == [[0, 3], [1], [2]]
    tuesday_exam = request(3, fit=Requirements(dates=(("2027-03-16", 9 * 60, 10 * 60),)))
    assert rounds([monday_exam, tuesday_exam]) == [[0, 1]]
