"""Programs that name no term: the command, the API and both Python clients choose it by the same rule."""

import os
import pty
import subprocess
import sys

import pytest

import aulario
from tests.api.client import Api
from tests.process.running_cluster import aulario as run_command
from tests.waiting import WITHIN_S
from tests.web.fall_and_spring import YEAR, add_term, fall_and_spring, terms_of

OPERATOR = "operator:local", "faculty:1", "program:1/*"
GAP = "2027-01-06 10:00-12:00"


@pytest.fixture
def site(tmp_path_factory):
    with fall_and_spring(tmp_path_factory.mktemp("c")) as running:
        yield running


def request_arguments(site, *options):
    return ["request", "Talk", "1", "0", "--faculty", "1", "--new", "--dir", str(site.cluster.directory), *options]


def request(site, *options):
    return run_command(*request_arguments(site, *options))


def put(site, name, *principals, **fields):
    api = Api(site.cluster)
    token = api.token(*principals or OPERATOR)
    return api.call("PUT", f"/faculties/1/requests/{name}", {"program": "Talk"} | fields, token=token)


def term_of(site, name):
    with aulario.connect(site.cluster.directory) as client:
        return [term for term in terms_of(site) if name in [booking.id for booking in client.bookings(term=term)]]


def test_year_opens_beside_a_current_term_that_is_far_ahead(tmp_path):
    with fall_and_spring(tmp_path, fall_dates=("2037-08-31", "2037-12-18")) as site:
        assert request(site, "--when", "2038-01-06 10-12", "--open-year").returncode == 0
        assert "Year 2037-08-31" in terms_of(site)
        assert "more than 5 years ahead" in request(site, "--when", "2047-01-07 10-12", "--open-year").stderr


def test_every_front_end_books_and_holds_in_the_term_that_contains_the_dates(site):
    assert request(site, "--when", "Jan 5 10-12", "--open-year").returncode == 0
    token = Api(site.cluster).token(*OPERATOR)
    with aulario.connect(site.cluster.directory) as local, aulario.connect(site.url, token=token) as remote:
        for day, term in (("2026-11-04", "Fall"), ("2027-02-03", "Spring"), ("2027-01-06", YEAR)):
            names = [f"command-{day}", f"api-{day}"]
            assert request(site, "--when", f"{day} 8-9", "--transaction-id", names[0]).returncode == 0
            assert put(site, names[1], dates=[f"{day} 09:00-10:00"]).json["term"] == term
            held = put(site, f"held-{day}", hours=["WE 10:00-11:00"], on=day, hold=True).json
            assert (held["status"], held["term"]) == ("HELD", term)
            for kind, client in (("local", local), ("remote", remote)):
                names += [f"{kind}-{day}", f"{kind}-held-{day}"]
                client.book("Talk", faculty=1, id=names[-2], when=f"{day} 11-12")
                client.hold("Talk", faculty=1, id=names[-1], when=f"{day} 12-13")
                client.confirm(names[-1], faculty=1)
            assert set(names) <= {booking.id for booking in local.bookings(term=term)}


def test_only_an_operator_who_agrees_opens_a_year(site):
    refused = request(site, "--when", GAP)
    assert refused.returncode == 2
    assert "is not within the term" in refused.stderr and "--open-year" in refused.stderr
    reply = put(site, "talk", dates=[GAP])
    assert reply.status == 422 and "after opening the year from 2026-08-31" in reply.json["detail"]
    with aulario.connect(site.cluster.directory) as client, pytest.raises(aulario.InvalidArgument, match="operator"):
        client.book("Talk", faculty=1, when=GAP)
    for options, message in (
        (("--when", "Mo 10-12", "--on", "2027-01-06"), "is a Wednesday"),
        (("--when", "Mo 10-12", "--from", "2027-08-02", "--until", "2027-09-27"), "End it by 2027-08-29"),
        (("--when", "Mo 10-12", "--whole-term", "--until", "2027-01-11"), "is not within the term"),
        (("--when", GAP, "--term", "Fall"), "is not within the term"),
    ):
        refused = request(site, *options, "--open-year")
        assert refused.returncode == 2 and message in " ".join(refused.stderr.split())

    def answer(text):
        keyboard, terminal = pty.openpty()
        os.write(keyboard, text)
        command = [sys.executable, "-m", "ops.cli", *request_arguments(site, "--when", GAP)]
        try:
            return subprocess.run(
                command, stdin=terminal, capture_output=True, text=True, timeout=WITHIN_S, check=False
            )
        finally:
            os.close(keyboard)
            os.close(terminal)

    assert answer(b"n\n").returncode == 2
    assert terms_of(site) == ["Fall", "Spring"]
    assert f"term         {YEAR}" in answer(b"y\n").stdout
    assert put(site, "faculty", "program:1/*", dates=[GAP]).json["code"] == "RULE_VIOLATION"
    assert put(site, "weekly", hours=["MO 08:00-10:00"]).json["term"] == "Fall"


def test_draft_is_never_chosen_and_a_retry_keeps_its_term(site):
    add_term(site, "Summer", "2027-06-07", "2027-07-30")
    site.run("term", "rules", "Summer", "--open-to", "operators", "--no-publish")
    command = "--when", "Jun 15 10-12", "--transaction-id", "command", "--open-year", "-o", "json"
    first = request(site, *command)
    assert f'"term": "{YEAR}"' in first.stdout.replace('":"', '": "')
    dated = put(site, "dated", dates=["2027-06-15 14:00-15:00"]).json
    weekly = put(site, "weekly", hours=["MO 08:00-10:00"]).json

    site.run("term", "rules", "Summer", "--publish")
    site.run("term", "use", "Spring")
    site.cluster.set_time("2027-06-20 09:00")
    assert request(site, *command).returncode == 0
    assert term_of(site, "command") == [YEAR]
    assert put(site, "dated", dates=["2027-06-15 14:00-15:00"]).json == dated
    assert put(site, "weekly", hours=["MO 08:00-10:00"]).json["receipt"] == weekly["receipt"]


def test_ended_current_term_warns_and_a_closed_one_gives_way_to_a_published_term(site):
    add_term(site, "Summer", "2027-06-07", "2027-07-30")
    site.run("term", "rules", "Summer", "--open-to", "operators", "--no-publish")
    assert "warning" not in request(site, "--when", "Mo 8-9").stderr
    site.cluster.set_time("2027-01-27 09:00")
    late = request(site, "--when", "Mo 9-10")
    assert late.returncode == 0 and "warning: term Fall ended on 2026-12-18" in late.stderr
    assert "warning" not in request(site, "--when", "Mo 10-11", "--term", "Fall").stderr
    reply = put(site, "late", hours=["TU 08:00-10:00"]).json
    assert reply["status"] == "ACCEPTED" and "Fall ended" in reply["warning"]

    site.run("term", "close", "Fall", "--drop-meetings", "--yes")
    reply = put(site, "next", hours=["TU 08:00-10:00"]).json
    assert (reply["term"], reply["warning"]) == ("Spring", None)


def test_own_term_of_52_weeks_keeps_its_bookings(tmp_path_factory):
    with fall_and_spring(tmp_path_factory.mktemp("c"), fall_dates=("2026-08-31", "2027-08-29")) as site:
        assert put(site, "talk", dates=["2027-02-03 10:00-12:00"]).json["term"] == "Fall"
        assert request(site, "--when", "Feb 3 14-16", "--transaction-id", "command").returncode == 0
        assert term_of(site, "command") == ["Fall"]


def test_current_term_without_dates_keeps_its_refusal(tmp_path_factory):
    with fall_and_spring(tmp_path_factory.mktemp("c"), fall_dates=()) as site:
        for when in (GAP, "2027-02-03 10-12"):
            refused = request(site, "--when", when, "--open-year")
            assert refused.returncode == 2 and "no dates yet" in " ".join(refused.stderr.split())
        assert put(site, "weekly", hours=["MO 08:00-10:00"]).json["term"] == "Fall"
        assert terms_of(site) == ["Fall", "Spring"]


def test_series_cannot_be_extended_beyond_its_term(site):
    assert request(site, "--when", "Tu 18-20", "--until", "2026-11-24", "--transaction-id", "choir").returncode == 0
    refused = run_command("change", "choir", "--faculty", 1, "--until", "2027-03-30", "--dir", site.cluster.directory)
    assert refused.returncode == 1 and "book the later meetings separately" in " ".join(refused.stderr.split())
