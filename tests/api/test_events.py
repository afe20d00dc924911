"""Reading the log through /events."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import islice

from ops.web.api.reading.events import STREAMS_MAX
from tests.api.client import event_stream, exported_events, streamed_events
from tests.process.running_cluster import wait_for


def book(api, term):
    api.run("request", "--term", term, "--new", "--faculty", 1, "Logic", 1, 0)


def newest_seq(api):
    return api.get("/events", limit=1)["last"]


def test_pages_contain_exactly_the_exported_events(api, term):
    book(api, term)
    exported, events, position = exported_events(api), [], {}
    while len(events) < len(exported):
        page = api.get("/events", limit=max(3, len(exported) // 5), **position)
        events += page["events"]
        position = {"after": page["after"], "hash": events[-1]["hash"]}
    assert events[: len(exported)] == exported


def test_event_cursor_that_does_not_match_the_log_gets_409(api):
    for query in ("after=999999999", f"after=1&hash={'0' * 64}"):
        reply = api.call("GET", f"/events?{query}")
        assert (reply.status, reply.json["code"]) == (409, "OTHER_LOG")


def test_a_long_poll_returns_the_next_event(api, term):
    last = newest_seq(api)
    with ThreadPoolExecutor() as pool:
        polled = pool.submit(api.get, "/events", after=last, wait=30)
        book(api, term)
    assert polled.result()["events"][0]["seq"] == last + 1


def test_event_stream_resumes_after_last_event_id_and_delivers_new_events(api, term):
    last = newest_seq(api)
    with event_stream(api, "after=0", headers={"Last-Event-ID": str(last)}) as response:
        book(api, term)
        expected = api.get("/events", after=last)["events"]
        assert len(expected) >= 2
        assert list(islice(streamed_events(response), len(expected))) == [(event["seq"], event) for event in expected]


def test_revoking_a_token_ends_its_stream_and_its_long_poll(api, term):
    token, last = api.token("auditor:local", name=term), newest_seq(api)
    with ThreadPoolExecutor() as pool:
        polled = pool.submit(api.call, "GET", f"/events?after={last}&wait=30", token=token)
        with event_stream(api, f"after={last}", token=token) as response:
            assert response.readline() == b": keep-alive\n"
            api.tokens.revoke(api.tokens.named(term))
            assert len(list(islice(response, 5))) < 5
    assert polled.result().status == 401


def test_number_of_open_event_streams_is_limited(api):
    query = f"after={newest_seq(api)}"

    def open_one():
        return streams.enter_context(event_stream(api, query))

    def is_accepted():
        return open_one().readline() == b": keep-alive\n"

    with ExitStack() as streams:
        for _ in range(STREAMS_MAX):
            wait_for(is_accepted, "a stream")
        refused = open_one()
        assert (refused.status, refused.headers["Retry-After"]) == (200, "1")
        assert refused.read() == b": 100 streams are already open; send the same request again\nretry: 1000\n\n"
        streams.close()
        wait_for(is_accepted, "a free slot")
