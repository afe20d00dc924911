"""With a real Prometheus, the tiles agree with what the users of each front end did."""

import shutil
from contextlib import ExitStack
from uuid import uuid4

import pytest

import aulario
from tests.api.client import running_api
from tests.api.front_ends import ADMIN, FRONT_ENDS, Commands, Pages, Python
from tests.api.writing import ROOMS, Writer
from tests.observability.dashboard import RANGES_S, query
from tests.observability.live_figures import await_scrapes_and_rules, count_headline_writes
from tests.observability.queries import the_value

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="not installed: apt-get install prometheus")


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with running_api(
        tmp_path_factory.mktemp("figures") / "c", "--faculties", 2, "--profile", "slow", "--observe"
    ) as api:
        yield api


@pytest.fixture
def url(api):
    return api.cluster.ready["prometheus"]["url"]


@pytest.fixture
def writer(api, tmp_path):
    term, rooms = uuid4().hex[:8], tmp_path / "rooms.csv"
    rooms.write_text("Room;Seats\n" + "".join(f"{room.id};{room.seats}\n" for room in ROOMS))
    api.run("term", "open", term, "--rooms", rooms, "--yes")
    api.run("term", "dates", term, "2040-09-03", "2040-09-28")  # four weeks
    yield Writer(api, term)
    api.run("term", "close", term, "--drop-meetings", "--yes")


@pytest.mark.parametrize(("front_end", "role"), [*((each, ADMIN) for each in FRONT_ENDS), (Python, "faculty:1")])
def test_each_write_counts_once(api, url, writer, front_end, role, tmp_path):
    with ExitStack() as resources, front_end(api, role, tmp_path, resources).in_term(writer, tmp_path) as user:
        # Signing in and creating a token are writes too.
        assert (user.book("first", when="FR 08:00-10:00"), user.rooms_of("first")) == ("ACCEPTED", ["A-1"])
        before, outcomes = count_headline_writes(url), []
        for name in "abc":
            outcomes.append(user.book(name, when="MO 08:00-10:00"))
            outcomes += [user.change(name, seats=35), user.release(name, on="2040-09-10"), user.release(name)]
        expected = ["ACCEPTED", "CHANGED", "CHANGED", "RELEASED"] * 3
        if front_end is not Commands:
            outcomes += [user.hold("d", when="TU 08:00-10:00"), user.answer("d", accept=True)]
            expected += ["HELD", "ACCEPTED"]
        if front_end is not Pages:
            assert user.read_events(0) == "READ"
        assert outcomes == expected
        assert count_headline_writes(url) - before == len(outcomes)


def test_reads_previews_and_refusals_do_not_count(api, url, writer):
    writer.request("a")
    rows = [{"faculty": 1, "program": "Botany", "hours": "Tu 8-10"}]
    before = count_headline_writes(url)
    with aulario.connect(api.url, token=writer.token) as client:
        assert client.bookings(term=writer.term)
        assert client.meetings(f"{writer.term}-a", faculty=1)
    writer.send_list(rows, "?plan=true")
    writer.request("a", seats=55, status=409)
    assert count_headline_writes(url) == before
    writer.send_list(rows)
    assert count_headline_writes(url) == before + 1


def test_free_classrooms_are_averaged_over_the_working_hours(api, url, writer):
    for name in "abc":
        writer.request(name, hours=["MO 06:00-14:00", "SA 08:00-20:00"])
    writer.call("DELETE", f"{writer.path('a')}?on=2040-09-10")
    await_scrapes_and_rules(url)
    tiles = query(url, "allocation", "Free classrooms, weekday average", RANGES_S[0])
    [shown] = [values[-1] for labels, values in tiles if labels["term"] == writer.term]
    # Eleven meetings each take six of the 240 working hours of a room.
    expected = 3 - 11 * 6 / 240
    assert shown == round(expected, 1)
    exact = the_value(url, f'max(aulario_average_free_rooms{{term="{writer.term}", kind="classroom"}})')
    assert exact == pytest.approx(expected)
