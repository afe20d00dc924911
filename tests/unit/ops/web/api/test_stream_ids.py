"""The ids of server-sent events, with which a reader resumes a stream."""

import asyncio
import re
from contextlib import closing

import pytest
from starlette.requests import Request

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.config.directory import config_in_force
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError
from ops.web.api.reading.events import EventQuery, EventReaders, list_events
from ops.web.api.tokens import READ_ONLY, create_token
from ops.web.live.log_follower import LogFollower
from tests.unit.ops.command import aulario
from tests.unit.rooms.fall_campus import MO_WE, FallCampus
from tests.waiting import WITHIN_S


def batches_with(second_course):
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.book(second_course, *MO_WE)
    return campus.batches


def hashed_ids_of(batches):
    return [f"{seq}:{batch.hash.hex()}" for batch in batches for seq in range(batch.first_seq, batch.last_seq + 1)]


BATCHES = batches_with("Botany")
IDS = hashed_ids_of(BATCHES)
LOST_IDS = hashed_ids_of(batches_with("Zoology"))
"""The ids that a reader received before the cluster was restored from a backup that had only Algebra."""


@pytest.fixture(scope="module")
def stream_ids(tmp_path_factory):
    """Return a function that opens a stream, and returns the ids of the events that it starts with."""
    directory = tmp_path_factory.mktemp("cluster")
    assert aulario("init", "--dir", directory, "--faculties", 1).returncode == 0
    with closing(LmdbLog.open(directory / "server-a")) as log:
        log.write(LogWrite(BATCHES, commit_seq=len(IDS)))
    config = config_in_force(directory)
    api = ApiContext(config, directory, LogFollower(config))
    api.get_service(EventReaders)
    create_token(api.sessions, "reader", [READ_ONLY])
    [token] = api.sessions.grants.list_valid_grants()

    async def follow_log():
        await api.follower.start(lambda update: None)
        async with asyncio.timeout(WITHIN_S):
            while api.history.seq < len(IDS) or not api.follower.has_caught_up():
                await asyncio.sleep(0.02)

    async def read_ids(last_event_id="", **parameters):
        headers = [(b"accept", b"text/event-stream"), (b"last-event-id", last_event_id.encode())]
        request = Request({"type": "http", "method": "GET", "headers": headers})
        response = await list_events(Call(api, request, token), EventQuery(**parameters))
        return re.findall("(?m)^id: (.*)", (await anext(response.body_iterator)).decode())

    with asyncio.Runner() as runner:
        try:
            runner.run(follow_log())
            yield lambda *arguments, **parameters: runner.run(read_ids(*arguments, **parameters))
        finally:
            runner.run(api.follower.stop())


def test_ids_are_numbers_unless_the_reader_opts_in(stream_ids):
    assert stream_ids() == [str(seq) for seq in range(1, len(IDS) + 1)]
    assert stream_ids(hashed_ids=True) == IDS


@pytest.mark.parametrize("last_event_id", ["3", IDS[2], LOST_IDS[2]], ids=["number", "hashed", "before the backup"])
def test_stream_resumes_after_an_event_of_this_history(stream_ids, last_event_id):
    assert stream_ids(last_event_id, hashed_ids=True) == IDS[3:]


@pytest.mark.parametrize(
    ("last_event_id", "status", "code"),
    [
        (LOST_IDS[-2], 409, "OTHER_LOG"),
        ("3:", 422, "BAD_FIELD"),
        ("3:abc", 422, "BAD_FIELD"),
    ],
)
def test_id_from_another_history_or_with_a_malformed_hash_is_refused(stream_ids, last_event_id, status, code):
    with pytest.raises(ApiError) as refusal:
        stream_ids(last_event_id, hashed_ids=True)
    problem = refusal.value.problem
    assert (problem.status, problem.code, problem.field) == (status, code, "Last-Event-ID")
