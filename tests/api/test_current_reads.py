"""A web interface confirms its reads with the primary."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from email.utils import parsedate_to_datetime
from threading import Event

from ops.web.live.position_tracker import BACKGROUND_S, PositionTracker
from tests.api.browser import Browser
from tests.api.second_interface import second_interface, second_interface_behind
from tests.api.writing import writer as writer
from tests.process.running_cluster import metrics, wait_for
from tests.waiting import WITHIN_S


def test_reader_does_not_use_the_answer_to_an_earlier_question(writer, tmp_path, monkeypatch):
    ask, confirm, held, has_second_reader = PositionTracker._ask, PositionTracker.confirm, [], Event()

    async def delay_answer(tracker, deadline_s):
        position = await ask(tracker, deadline_s)
        if tracker._primary.name == "b" and not held:
            held.append(position)
            await asyncio.to_thread(has_second_reader.wait, WITHIN_S)
        return position

    async def report_reader(tracker):
        has_second_reader.set()
        is_current = await confirm(tracker)
        confirmed_seqs.append(tracker.primary_seq)
        return is_current

    confirmed_seqs = []
    with second_interface(writer.api, tmp_path) as other, ThreadPoolExecutor(1) as pool:
        monkeypatch.setattr(PositionTracker, "_ask", delay_answer)
        first = pool.submit(other.get, "/rooms")
        wait_for(lambda: held, "an answer on its way")
        writer.request("art")
        monkeypatch.setattr(PositionTracker, "confirm", report_reader)
        reply = other.call("GET", "/rooms")
        first.result(WITHIN_S)
    assert confirmed_seqs == [int(reply.headers["Aulario-Position"])] == [writer.last_seq()]


def test_pollers_cause_no_questions(api, writer, monkeypatch):
    ask, questions = PositionTracker._ask, []
    api.get("/rooms")
    monkeypatch.setattr(PositionTracker, "_ask", lambda *arguments: questions.append(arguments) or ask(*arguments))
    started_s = time.monotonic()
    for _ in range(10):
        assert api.call("GET", f"/day?room=A-1&term={writer.term}").status == 200
        for path in ("/readyz", "/calendario/any.ics", "/entrar"):
            api.send("GET", path)
    assert len(questions) <= 1 + (time.monotonic() - started_s) / BACKGROUND_S


def test_interface_on_one_machine_says_that_it_is_behind_and_plans_no_change(api, writer, tmp_path, monkeypatch):
    writer.request("art")
    started_s = int(time.time())
    with second_interface(api, tmp_path) as other:
        console = Browser(other, "operator:local")
        assert "Aulario-Unconfirmed-Since" not in other.call("GET", "/rooms").headers
        with second_interface_behind(), monkeypatch.context() as patch:
            read_seq = writer.last_seq()
            writer.request("botany")
            last_seq, written_s = writer.last_seq(), time.time()
            patch.setattr(type(api.cluster.config.timing), "position_wait_s", 1)
            reply = other.call("GET", "/rooms")
            assert (reply.status, int(reply.headers["Aulario-Position"])) == (200, read_seq)
            since_s = parsedate_to_datetime(reply.headers["Aulario-Unconfirmed-Since"]).timestamp()
            assert started_s <= since_s <= written_s
            before_s, values = time.time(), metrics(f"http://127.0.0.1:{other.port + 1}")
            assert values["aulario_web_lag_events"] == last_seq - read_seq
            assert before_s - written_s <= values["aulario_web_unconfirmed_seconds"] <= time.time() - started_s

            assert other.call("GET", f"/events?after={last_seq}").status == 503, "409 would mean a restored cluster"
            assert "This page may be outdated" in console.page("/solicitudes")
            assert "note warning" not in console.page("/ayuda/use/registrar.md"), "the manual shows no bookings"
            assert other.call("DELETE", writer.path("art"), token=writer.token).status == 503
            assert console.post("/periodos/cerrar", periodo=writer.term).status == 503
            assert console.post("/mensajes").status == 404, "not refused: the chat, absent here, has its own log"
            assert writer.last_seq() == last_seq
        wait_for(lambda: "Aulario-Unconfirmed-Since" not in other.call("GET", "/rooms").headers, "a current answer")
