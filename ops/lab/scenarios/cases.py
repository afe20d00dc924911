"""The scenarios of `aulario demo`. CP5, CP10 and CP11 run the same code as the report's acceptance cases."""

import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple
from uuid import uuid4

from nodes.rooms import principals
from nodes.rooms.clients.operator_client import ProposalReply, ServerReply, ask_servers
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.wire.messages import UNKNOWN, ProgramRequest, Res
from nodes.transport.curve import security_of
from ops.config.catalog_file import configured_catalog
from ops.lab.consistency_check import poll_until
from ops.lab.report import acceptance_runner, unknown_key_check
from ops.lab.report.load_driver import LoadDriver
from ops.lab.scenarios.timeline import Timeline
from projections.rooms.commands import ACCEPTED, CANCELED, DENIED, Answer, Reserve

REPLY_WITHIN_US: Final = 10_000_000
EXPIRY_SEEN_WITHIN_S: Final = 10.0
POLL_S: Final = 0.1


class Outcome(NamedTuple):
    """Whether the expected thing happened, with the key and values of the catalog's summary of what was observed."""

    passed: bool
    summary: str
    values: Mapping[str, Any]


def run_expiry_scenario(driver: LoadDriver, timeline: Timeline, _directory: Path) -> Outcome:
    """Hold every classroom and never answer the proposal. Another program asks before and after the deadline."""
    config, faculty = driver.config, driver.config.faculties[0]
    program = next(iter(faculty.programs.values()))
    catalog = configured_catalog(config)
    classrooms = catalog.total - catalog.labs_total
    request = Reserve(
        transaction_id=str(uuid4()),
        faculty_id=faculty.id,
        faculty=faculty.name,
        program_id=1,
        program=program,
        term=config.term,
        classrooms=classrooms,
        labs=0,
    )

    timeline.record_action("reserve", faculty=faculty.id, classrooms=classrooms)
    _send_as_faculty(driver, timeline, request)
    during = _request_rooms(driver)
    timeline.flush()

    def has_expired() -> bool:
        time.sleep(POLL_S)
        timeline.flush()
        return timeline.count("Expired") > 0

    poll_until(has_expired, config.timing.ack_timeout_ms / 1_000 + EXPIRY_SEEN_WITHIN_S)
    timeline.record_action("late_answer")
    late_reply = _send_as_faculty(driver, timeline, Answer(request.transaction_id, faculty.id, accept=True))
    status_after = _request_rooms(driver)
    timeline.flush()

    times = timeline.count("Expired")
    is_met = (during, times, late_reply, status_after) == (DENIED, 1, CANCELED, ACCEPTED)
    return Outcome(is_met, "expiry", {"during": during, "times": times, "late": late_reply, "after": status_after})


def run_failover_scenario(driver: LoadDriver, timeline: Timeline, _directory: Path) -> Outcome:
    result = acceptance_runner.check_primary_failover(driver, timeline.record_action)
    timeline.flush()
    return Outcome(bool(result.is_met), "cp5", result.told)


def run_lost_reply_scenario(driver: LoadDriver, timeline: Timeline, directory: Path) -> Outcome:
    result = acceptance_runner.check_lost_reply(driver, directory, timeline.record_action)
    timeline.flush()
    return Outcome(bool(result.is_met), "cp10", result.told)


def run_unknown_key_scenario(driver: LoadDriver, timeline: Timeline, _directory: Path) -> Outcome:
    """Probe the ports with an unknown key, then show that an allowed key still works."""
    timeline.record_action("unknown_key")
    result = unknown_key_check.check_unknown_key_rejected(driver)
    if result.is_met is None:
        return Outcome(False, "unencrypted", {})
    timeline.record_action("allowed_key")
    allowed = _request_rooms(driver)
    timeline.flush()
    logged_count = timeline.count("refused")
    is_met = result.is_met and logged_count == result.told["sockets"] and allowed == ACCEPTED
    return Outcome(is_met, "cp11", {**result.told, "logged": logged_count, "allowed": allowed})


SCENARIOS: Final[Mapping[str, Callable[[LoadDriver, Timeline, Path], Outcome]]] = {
    "expiry": run_expiry_scenario,
    "cp5": run_failover_scenario,
    "cp10": run_lost_reply_scenario,
    "cp11": run_unknown_key_scenario,
}


def _request_rooms(driver: LoadDriver) -> str:
    """Request 7 classrooms and 2 labs for a program of the last faculty, and return the status of the result."""
    faculty = driver.config.faculties[-1]
    program = next(iter(faculty.programs.values()))
    [reply] = driver.send_requests([RequestToSend(faculty, ProgramRequest(program, 7, 2))], 1)
    return reply.status


def _send_as_faculty(driver: LoadDriver, timeline: Timeline, message: Reserve | Answer) -> str:
    """Send one message with the first faculty's key, record the reply, and return its status.

    A real faculty always answers a proposal, so the demo has to play one that does not.
    """
    config = driver.config
    security = security_of(config, principals.faculty(config.faculties[0].id))
    servers = {server.name: server.requests for server in config.servers}
    reply = ask_servers(servers, message, REPLY_WITHIN_US, context=driver.sockets, security=security)
    if isinstance(reply, ProposalReply):
        timeline.record_action("proposal", classrooms=len(reply.proposal.classrooms))
    elif isinstance(reply, ServerReply) and isinstance(reply.answer, Res):
        timeline.record_action("reply", status=reply.answer.status, code=reply.answer.code or "-")
        return reply.answer.status
    return UNKNOWN
