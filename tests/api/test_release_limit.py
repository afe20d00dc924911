"""The API and the Python clients take a release limit, and the servers report a refusal as a failing job."""

import pytest

import aulario
from tests.api.writing import RELEASE, row
from tests.api.writing import writer as writer
from tests.process.running_cluster import metrics, wait_for

ROWS = [
    row(f"Art {100 + number}", f"{['Mo', 'Tu', 'We'][number % 3]} {8 + number // 3}:00-{8 + number // 3}:50")
    for number in range(24)
]
LIMITED = f"{RELEASE}&release_limit=25"
CAUSE = "would release 21 of the list's 24 sections"


def failing(api):
    return {metrics(server.http)['rsm_job_failing{name="import"}'] for server in api.cluster.config.servers}


def warnings(api):
    [status] = api.rows("status")
    return [cause["message"] for cause in status["diagnosis"]["causes"] if "import" in cause["message"]]


def test_refusal_is_a_failing_job_until_the_next_success_or_the_end_of_the_term(api, writer):
    writer.send_list(ROWS, LIMITED)
    seq = writer.last_seq()
    assert CAUSE in writer.send_list(ROWS[:3], f"{LIMITED}%25&plan=true")["warning"]
    assert (failing(api), warnings(api)) == ({0}, [])

    problem = writer.send_list(ROWS[:3], LIMITED, status=409)
    assert (problem["code"], CAUSE in problem["detail"], writer.last_seq()) == ("LIMIT_REACHED", True, seq)
    [warning] = warnings(api)
    assert (failing(api), "would release 21 of 24 sections" in warning) == ({1}, True)

    writer.send_list(ROWS, LIMITED)
    assert (failing(api), warnings(api)) == ({0}, [])

    writer.send_list(ROWS[:3], LIMITED, status=409)
    assert failing(api) == {1}
    api.run("term", "close", writer.term, "--drop-meetings", "--yes")
    wait_for(lambda: failing(api) == {0}, "both servers to have closed the term")


def test_nonsense_is_refused_with_the_cause(writer):
    problem = writer.send_list(ROWS, f"{RELEASE}&release_limit=0.25", status=422)
    assert (problem["field"], "write 25% or 0.25%" in problem["detail"]) == ("release_limit", True)


@pytest.mark.parametrize("is_remote", [False, True])
def test_python_clients(api, writer, is_remote):
    writer.send_list(ROWS)
    with (
        aulario.connect(api.url, token=writer.token) if is_remote else aulario.connect(api.cluster.directory) as client
    ):

        def send(limit, **options):
            return client.import_sections(writer.term, ROWS[:3], release_missing=True, release_limit=limit, **options)

        assert CAUSE in send("25%", plan=True).warning
        with pytest.raises(aulario.InvalidArgument, match=r"release_limit.*not a percentage"):
            send(True)
        with pytest.raises(aulario.Refused, match=CAUSE) as refusal:
            send(25)
        assert (refusal.value.code, failing(api)) == ("LIMIT_REACHED", {1})
        assert sum(section.released for section in send(87.5, force=True).missing) == 21
        assert failing(api) == {0}
