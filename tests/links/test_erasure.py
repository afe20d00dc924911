"""docs/operate/personal-data.md on three machines with mail and sign-in."""

import json
import re
import shutil
from contextlib import ExitStack, closing, suppress

import httpx2
import pytest

from es.log.lmdb_log import LmdbLog
from projections.rooms.history.store import RequestHistory
from tests.certificates import write_certificate
from tests.links.machines import machines_in
from tests.mail_campus import MAIL_SETTINGS, SCIENCE
from tests.mail_server import MailServer
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.unit.ops.services.erasure.campus import ANA, JUANA, NOTE, files_with_traces
from tests.unit.ops.services.erasure.rewriting import allocations_by_event
from tests.web.certified_provider import CLIENT_SECRET, certified_provider, claims_of
from tests.web.client import Client

MACHINES = ("a", "b", "witness")
SERVER_ON = {"a": "a", "b": "b", "witness": "reserve"}
ISSUER, SITE = "https://10.0.0.1:8443", "http://127.0.0.1:9680"
OIDC = f"""
[web.oidc]
issuer = "{ISSUER}"
client_id = "aulario"
url = "{SITE}"
domains = ["example.edu"]
requester_claims = {{ groups = "lecturers" }}
"""
ROOMS = "room,building,seats\nA-1,Aula,40\nA-2,Aula,40\nA-3,Aula,40\n"
COURSES = f"""program,title,instructor,instructor email,hours
ANA-101,Anatomy,Ana Muñoz,{ANA};{JUANA},Mo 8-10
BIO-101,Biology,Juana Gil,{JUANA},Tu 8-10
"""


def start(machines, names=MACHINES):
    for name in names:
        machines.run(name, "aulario up")


def stop(machines, names=MACHINES):
    for name in filter(machines.is_running, names):
        machines.stop(name)


def order_erasure(machines):
    output = machines.run("a", f"aulario people erase {ANA} --name 'Ana Muñoz' --yes")
    return int(re.search(r"aulario erase (\d+)", " ".join(output.split()))[1]), output


def read_history(machines, name):
    with closing(LmdbLog.open(machines.home(name) / f"cluster/server-{SERVER_ON[name]}", readonly=True)) as log:
        return RequestHistory.of(log.batches())


def warning_codes(machines):
    status = json.loads(machines.run("a", "aulario status --wait -o json"))
    return [cause["code"] for cause in status["diagnosis"]["causes"]]


def sign_in(name):
    page = Client(SITE, "en")
    with httpx2.Client(verify=False, trust_env=False, timeout=WITHIN_S) as http:
        redirect = http.get(f"{SITE}/entrar/oidc")
        page.cookies.update(redirect.cookies)
        form = http.get(redirect.headers["Location"], follow_redirects=True)
        answer = http.get(form.url, params={"claims": claims_of(name, groups="lecturers")})
        page.goto(http.send(answer.next_request).headers["Location"])
    assert page.get("/sesion").status == 204
    return page


def ask(page, room, title, note):
    """Request a room, and return the request's number."""
    page.goto(f"/pedir/aula?aula={room}&fecha=2026-08-26&desde=14:00&hasta=15:00&facultad=1")
    page.fill("#titulo", title)
    page.fill("#nota", note)
    page.submit()
    assert note in page.text()
    return re.search(r"/solicitudes/(\d+)", page.url)[1]


def install_with_mail_and_sign_in(stack, machines, front):
    """Give each server's machine its own relay, and return the list of all messages."""
    write_certificate(front, "10.0.0.1")
    stack.enter_context(certified_provider(front, ISSUER, SITE))
    machines.install()
    messages, port = [], MailServer().port
    for name in "ab":
        relay = MailServer()
        relay.messages, relay.port = messages, port
        with machines.on(name):
            relay.start()
        stack.callback(relay.stop)
        with (machines.home(name) / "cluster/aulario.toml").open("a") as file:
            file.write(relay.settings(*MAIL_SETTINGS, f'faculties.1 = "{SCIENCE}"'))
            file.write(f'{OIDC}ca = "{front}/rooms.pem"\n')
    (machines.home("a") / "cluster/oidc").mkdir()
    (machines.home("a") / "cluster/oidc/client-secret").write_text(CLIENT_SECRET)
    machines.run("a", "aulario web oidc")
    machines.run("a", "scp -r cluster/oidc 10.0.0.12:cluster/oidc")
    return messages


@pytest.mark.timeout(400)
def test_lecturer_is_erased_from_every_machine_and_the_cluster_goes_on(tmp_path, monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", "2026-08-24 10:00")
    with machines_in(tmp_path) as machines, ExitStack() as stack:
        messages, run = install_with_mail_and_sign_in(stack, machines, tmp_path / "front"), machines.run
        (machines.home("a") / "rooms.csv").write_text(ROOMS)
        (machines.home("a") / "courses.csv").write_text(COURSES)
        run("a", "aulario term open 2026-2 --rooms rooms.csv --yes")
        run("a", "aulario term dates 2026-2 2026-08-03 2026-11-28")
        run("a", "aulario term rules 2026-2 --open-to everyone")
        run("a", "aulario import courses.csv --faculty 1 --term 2026-2 --yes")
        token = {"Authorization": f"Bearer {run('a', 'aulario web token new sis --as auditor:local').strip()}"}
        feed = re.search(r"/calendario/\S+", run("a", "aulario web calendar new A-2"))[0]
        with machines.on("a"):
            ana = sign_in("ana")
            numbers = [ask(ana, "A-1", "Talk by Ana Muñoz", NOTE)]
        with machines.on("b"):
            sign_in("ana")
            juana = sign_in("juana")
            numbers.append(ask(juana, "A-2", "Anatomy review", f"With ANA MUÑOZ, {ANA}"))
        run("a", f"aulario approve {' '.join(numbers)}")
        wait_for(lambda: {ANA, JUANA} <= {message["To"] for message in messages}, "mail to both lecturers")
        run("a", "aulario backup backup")
        (machines.home("a") / "saved.json").write_text(run("a", "aulario log checkpoint"))

        order_seq, preview = order_erasure(machines)
        assert "With ANA MUÑOZ" in preview and "Anatomy" not in preview
        assert "erasure_pending" in warning_codes(machines)
        assert "stop the cluster" in machines.attempt("a", f"aulario erase {order_seq}").stderr
        stop(machines, "b")
        receipt = run(
            "a", f"aulario request Late 1 0 --faculty 1 --term 2026-2 --when 'Fr 8-10' --account {ANA} -o json"
        )
        (machines.home("a") / "receipts.jsonl").write_text(receipt)
        stop(machines)

        before = {name: read_history(machines, name) for name in MACHINES}
        assert order_seq <= before["b"].seq < before["a"].seq
        for name in MACHINES:
            assert len(files_with_traces(machines.home(name) / "cluster")) >= (1 if name == "witness" else 2)
            run(name, f"aulario erase {order_seq} --yes")
            assert files_with_traces(machines.home(name) / "cluster") == []
            assert allocations_by_event(read_history(machines, name)) == allocations_by_event(before[name])
        export = run("a", "aulario log export")
        assert all(text in export for text in (JUANA, "Juana Gil", "Anatomy review", "ANA-101", "With *, *"))

        start(machines)
        assert "erasure_pending" not in warning_codes(machines)
        assert "logs equal" in run("b", "aulario audit check") and "ok: " in run("b", "aulario log verify")
        for command in ("log verify --against saved.json", "audit check --receipts receipts.jsonl", "backup backup"):
            result = machines.attempt("a", f"aulario {command}")
            assert result.returncode == 4
            assert f"erasure order {order_seq} rewrote" in " ".join((result.stdout + result.stderr).split())
        run("a", "aulario backup new-backup")
        assert files_with_traces(machines.home("a") / "new-backup") == []

        machines.kill("a")
        messages.clear()
        run("b", "aulario room swap A-1 A-2 --term 2026-2 --reason flood")
        wait_for(lambda: JUANA in {message["To"] for message in messages}, "mail after the failover")
        assert all(message["To"] in (JUANA, SCIENCE) for message in messages)
        with machines.on("b"):
            assert "/entrar" in ana.get("/sesion").url and juana.get("/sesion").status == 204
            assert "BEGIN:VCALENDAR" in Client(SITE).get(feed).text
            assert "ANA-101" in Client(SITE).get("/api/requests?term=2026-2", token).text
        for name in MACHINES:
            assert files_with_traces(machines.home(name) / "cluster") == []


def book(machines, machine, program):
    machines.run(machine, f"aulario request {program} 1 0 --faculty 1 --when 'Fr 8-10' --account {ANA}")


def finish_and_check(machines, order_seq, programs):
    for name in MACHINES:
        machines.run(name, f"aulario erase {order_seq} --yes")
    start(machines)
    assert "erasure_pending" not in warning_codes(machines)
    for name in MACHINES:
        assert [row["program"] for row in machines.allocations(name)] == programs
        machines.run(name, "aulario log verify")
        assert files_with_traces(machines.home(name) / "cluster") == []


@pytest.mark.timeout(400)
@pytest.mark.parametrize("forgotten", MACHINES)
def test_forgotten_machine_loses_nothing_and_the_error_names_the_remedy(tmp_path, forgotten):
    with machines_in(tmp_path) as machines:
        machines.install()
        book(machines, "a", "First")
        order_seq, _ = order_erasure(machines)
        machines.run("a", "aulario status --wait")
        stop(machines)
        for name in set(MACHINES) - {forgotten}:
            machines.run(name, f"aulario erase {order_seq} --yes")
        for name in MACHINES:
            with suppress(AssertionError):  # `up` may end at once
                machines.run(name, "aulario up")

        def read_logs():
            return "".join(path.read_text() for path in tmp_path.glob("*/cluster/logs/server-*.log"))

        wait_for(lambda: f"run `aulario erase {order_seq}` on each" in read_logs(), "the remedy")
        assert "aulario init" not in read_logs()
        for name in MACHINES:
            machines.kill(name)
        finish_and_check(machines, order_seq, ["First"])


@pytest.mark.timeout(400)
def test_server_that_lacks_the_order_is_emptied_and_refilled(tmp_path):
    with machines_in(tmp_path) as machines:
        machines.install()
        book(machines, "a", "First")
        stop(machines, "b")
        book(machines, "a", "Second")
        order_seq, _ = order_erasure(machines)
        stop(machines)

        refusal = machines.attempt("b", f"aulario erase {order_seq} --yes")
        assert refusal.returncode == 1
        shutil.move(machines.home("b") / "cluster/server-b", tmp_path / "old")
        machines.run("b", re.search(r"`(aulario init.*?)`", " ".join(refusal.stderr.split()))[1])
        finish_and_check(machines, order_seq, ["First", "Second"])
