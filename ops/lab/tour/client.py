"""Send the tour's messages to its cluster."""

from collections.abc import Sequence
from typing import Final

from nodes.process.interrupts import defer_interrupts
from nodes.rooms import principals
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import DatesRequest, PlacementsRequest, ProgramRequest, ReleaseRequest, Res, RulesRequest
from ops.errors import UNREACHABLE, OperationError
from ops.lab.report.load_driver import LoadDriver
from ops.lab.tour.term import RULES, InventedSection, InventedTerm
from ops.services.bookings.room_requests import build_room_request
from projections.rooms.commands import ACCEPTED, DENIED, Reserve
from projections.rooms.domain.attribution import PROXY, Attribution

IN_FLIGHT_MAX: Final = 50


class TourClient:
    """A client that acts as the cluster's operator, its faculties, their programs and some lecturers."""

    def __init__(self, driver: LoadDriver) -> None:
        self._load_driver = driver
        self._config = driver.config
        self._sender = Sender(driver.config)

    def populate_term(self, term: InventedTerm) -> int:
        """Open the term and fill it. Return the number of the closure's event. Raise `OperationError` on failure."""
        self._send_term_change(term.build_term_dates_request())
        self._request_sections(term.sections, expected_status=ACCEPTED)
        self._request_sections([term.section_to_be_denied()], expected_status=DENIED)
        self._send_term_change(term.build_instructor_request())
        self._send_term_change(term.build_cancellation_request())
        closure_seq = self._send_term_change(term.build_room_closure_request())
        self._send_term_change(RulesRequest("rules", term.name, **RULES._asdict()))
        self._ask_for_rooms(term)
        return closure_seq

    def send(self, faculty_id: int, message: ProgramRequest | Reserve | ReleaseRequest) -> None:
        """Send a message of a faculty or its program, and wait for the reply or a timeout. Replies are not kept."""
        if isinstance(message, ProgramRequest):
            self._sender.request_rooms(faculty_id, message)
        else:
            self._sender.send(message, principals.faculty(faculty_id))

    def close(self) -> None:
        """Close the connections. They watch the key files, so call this before deleting the cluster."""
        self._sender.close_connections()

    def _request_sections(self, sections: Sequence[InventedSection], expected_status: str) -> None:
        """Request rooms concurrently. The order does not matter, because every section names its planned room."""
        requests = [RequestToSend(self._config.faculty(item.faculty_id), item.to_request()) for item in sections]
        with defer_interrupts():
            results = self._load_driver.send_requests(requests, IN_FLIGHT_MAX)
        for result in results:
            if result.status != expected_status:
                raise _term_loading_error(f"the result for {result.program} is {result.status}")

    def _ask_for_rooms(self, term: InventedTerm) -> None:
        """Send the lecturers' requests as the web interface would."""
        config = self._config
        web_key = principals.web(self._config.servers[0].name)
        for requester, faculty_id, title, room, requirements in term.pending_requests():
            request = build_room_request(config, faculty_id, term.name, room, title, requirements, requester)
            request = request._replace(attribution=Attribution(requester, PROXY, role=str(principals.REQUESTER)))
            reply = self._sender.send(request, web_key)
            if isinstance(reply, Res):
                raise _term_loading_error(reply.reason or reply.status)

    def _send_term_change(self, request: DatesRequest | PlacementsRequest | RulesRequest) -> int:
        reply = self._sender.send(request, OPERATOR)
        if isinstance(reply, Res):
            raise _term_loading_error(reply.reason or reply.status)
        assert reply.receipt is not None, "every request changes the term"
        return reply.receipt.seq


def _term_loading_error(reason: str) -> OperationError:
    remedy = "on a slow machine, set AULARIO_TIMING_PROFILE=slow"
    return OperationError(f"could not fill the invented term: {reason}; {remedy}", UNREACHABLE)
