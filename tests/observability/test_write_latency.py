"""With a real Prometheus, the counts and times of writes agree with what their clients sent and measured."""

import shutil
import signal
import time
from bisect import bisect_left
from statistics import median

import pytest

from nodes.process.histogram import LEG_BOUNDS_US
from tests.api.browser import Browser
from tests.api.client import running_api
from tests.configured_rooms import configured_rooms
from tests.observability.dashboard import RANGES_S, query, stat
from tests.observability.live_figures import count_headline_writes
from tests.observability.queries import ask, the_value
from tests.process.running_cluster import metrics, wait_for

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="not installed: apt-get install prometheus")

BOOKINGS = 15
ROUTE = "/api/faculties/{f}/requests/{id}"
PAUSE_S = 2


def test_panels_agree_with_the_clients(tmp_path):
    rooms = configured_rooms(tmp_path)["AULARIO_CATALOG"]
    with running_api(tmp_path / "c", "--faculties", 1, "--profile", "slow", "--observe", "--rooms", rooms) as api:
        url = api.cluster.ready["prometheus"]["url"]
        import_and_undo(api, tmp_path / "list.csv", url)
        wait_for(lambda: stat(url, "cluster", "Latency, median", RANGES_S[0]), "a latency after commands alone")
        api.run("term", "rules", "T", "--open-to", "everyone")
        api.run("room", "close", "B02-C01", "--term", "T", "--reason", "paint")
        coordinator, lecturer = api.token("faculty:1", "program:1/*"), api.token("requester", name="eva@example.edu")
        writes_before = count_headline_writes(url)

        api.run("request", "--faculty", 1, "Choir", 1, 0, "--term", "other")
        releases_s = write_through_api(api, coordinator, lecturer)
        api.run("term", "close", "T", "--drop-meetings", "--yes")
        Browser(api).page("/solicitudes")
        # Two commands, a retry, a request, its approval and the sign-in.
        assert count_headline_writes(url) - writes_before == 2 * BOOKINGS + 6

        bars = query(url, "cluster", "Writes at the primary", RANGES_S[0], steps_later=1)
        totals = ask(url, "sum by (operation) (aulario_write_seconds_count)")
        counts = {labels["operation"]: total for labels, total in totals}
        estimates = {labels["operation"]: sum(values) for labels, values in bars}
        assert estimates.keys() == counts.keys()
        assert sum(estimates.values()) > 0
        once = dict.fromkeys(("open", "dates", "rules", "correct", "reinstate", "request", "answer", "close"), 1)
        # The directory changes are three tokens, two tables of columns, and the starts of two imports and an undo.
        assert counts == {"import": 3, "book": BOOKINGS + 1, "release": BOOKINGS + 1, "directory": 8, **once}

        labels = f'{{method="DELETE", route="{ROUTE}"}}'
        assert the_value(url, f"aulario_http_response_seconds_count{labels}") == BOOKINGS
        assert the_value(url, 'aulario_http_response_seconds_count{route="/solicitudes"}') == 1
        shown_s = the_value(url, f"histogram_quantile(0.5, rate(aulario_http_response_seconds_bucket{labels}[5m]))")
        print(f"\nmedian release: client {median(releases_s):.4f} s, Prometheus {shown_s:.4f} s")  # noqa: T201
        assert abs(bucket_of(shown_s) - bucket_of(median(releases_s))) <= 1
        check_longest_pause(api.cluster)


def import_and_undo(api, path, url):
    path.write_text("Room;Seats\nB01-C01;30\nB02-C01;30\n")
    api.run("term", "open", "T", "--rooms", path, "--yes")
    api.run("term", "dates", "T", "2040-09-03", "2040-12-14")
    rows = ["Course;Students;Hours", "Algebra;10;Mo 8-10", "Biology;10;Tu 8-10", "Chemistry;10;We 8-10"]
    writes_before = count_headline_writes(url)
    for lines in (rows, rows[:-1]):
        path.write_text("\n".join(lines))
        api.run("import", path, "--faculty", 1, "--term", "T", "--yes", "--release-missing")
    [started] = api.rows("log", "tail", "--kind", "imports", "-n", 1)
    api.run("undo-import", started["body"]["import_id"], "--yes")
    assert count_headline_writes(url) - writes_before == 2, "an import counts once, however many rows it changes"


def write_through_api(api, coordinator, lecturer):
    """Return the seconds that each release took."""
    body, releases_s = {"program": "Talk", "term": "T", "room": "B01-C01", "dates": ["2040-09-07 10:00-11:00"]}, []
    for number in range(BOOKINGS):
        path = f"/faculties/1/requests/talk-{number}"
        assert api.call("PUT", path, body, token=coordinator).json["status"] == "ACCEPTED"
        began_s = time.monotonic()
        assert api.call("DELETE", path, token=coordinator).status == 200
        releases_s.append(time.monotonic() - began_s)
    path = "/faculties/1/requests/debate"
    assert api.call("PUT", path, body, token=lecturer).json["status"] == "HELD"
    for _ in range(2):
        assert api.call("PUT", f"{path}/answer", {"accept": True}, token=coordinator).json["status"] == "ACCEPTED"
    return releases_s


def bucket_of(seconds):
    return bisect_left(LEG_BOUNDS_US, seconds * 1e6)


def check_longest_pause(running):
    primary, began_s = running.active(), time.monotonic()
    before_s = metrics(primary["http"])["rsm_longest_pause_seconds"]
    running.kill(primary["pid"], signal.SIGSTOP)
    time.sleep(PAUSE_S)
    running.thaw()
    # An idle loop cannot notice the part of a pause in which it would have slept anyway.
    shortest_s = PAUSE_S - running.config.timing.hb_interval_ms / 1_000
    wait_for(lambda: metrics(primary["http"])["rsm_longest_pause_seconds"] >= shortest_s, "the pause")
    assert metrics(primary["http"])["rsm_longest_pause_seconds"] <= max(before_s, time.monotonic() - began_s)
