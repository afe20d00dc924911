"""People's roles and removal, with `aulario people` and on the page *People*."""

import pytest

from ops.cluster.grants.model import AccessGrant, hash_secret, now_us
from ops.errors import REFUSED, USAGE
from ops.log.reader import committed_batches, open_log_readonly
from ops.web.api.tokens import READ_ONLY
from projections.rooms.directory.grants import TOKEN
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.history.store import RequestHistory
from tests.api.feeds import grants_of
from tests.process.running_cluster import aulario, wait_for
from tests.web.requesters import OPERATOR, ProxyClient, ask, linked_requester, open_term, proxied_site

PEOPLE = "/sistema/accesos"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("c") / "c") as site:
        open_term(site)
        yield site
        site.run("audit", "check")


def listed(site, account):
    [row] = [row for row in site.rows("people", "list") if row["account"] == account]
    return row


def test_commands_set_roles_that_apply_to_the_next_page(site):
    rosa = ProxyClient(site, "rosa@example.edu")
    assert rosa.get(PEOPLE).status == 403
    site.run("people", "add", "Rosa@Example.edu", "--as", "operator")
    assert "aulario_" in rosa.post("/sistema/programas", {"nombre": "rosas-script", "como": "faculty:1"}).text
    assert "No longer: operator:local" in site.run("people", "add", "rosa@example.edu", "--as", "faculty:2")
    assert listed(site, "rosa@example.edu")["as"] == ["faculty:2", "program:2/*"]
    table = site.run("people", "list")
    assert "faculty:2" in table and "program:2" not in table
    assert (rosa.get(PEOPLE).status, rosa.get("/hoy").status) == (403, 200)

    site.run("people", "remove", "rosa@example.edu", "--keep-created")
    assert rosa.get("/sesion").status != 204
    assert "rosas-script" in site.run("web", "token", "list")
    assert "token rosas-script" in site.run("people", "remove", "rosa@example.edu")
    assert "rosas-script" not in site.run("web", "token", "list")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("add ana --as operator", "full address"),
        ("add a@example.edu --as coordinator", "faculty:1 (Ingeniería)"),
        ("add a@example.edu --as web:a", "is not a role"),
        ("add a@example.edu --as faculty:99", "unknown faculty"),
        ("add a@example.edu --as lecturer --as reader", "cannot be combined"),
        ("unbind", "ACCOUNT or --all"),
    ],
)
def test_a_wrong_argument_is_named(site, arguments, message):
    process = aulario("people", *arguments.split(), "--dir", site.cluster.directory)
    assert process.returncode == USAGE and message in " ".join(process.stderr.split())


def test_a_facultys_key_cannot_change_people(site):
    site.run("people", "add", "a@example.edu", "--as", "operator", "--key", "faculty:1", code=REFUSED)


def test_operator_adds_a_coordinator_of_two_faculties(site, check_look):
    # The log learns a faculty's name from its first request.
    site.run("request", "Choir", 1, 0, "--faculty", 1, "--when", "Fr 8-9")
    page = site.browse(PEOPLE, language="en")

    def add(name):
        page.goto(PEOPLE)
        page.fill("#nombre", name)
        page.select("#facultad", "1")
        page.press_enter("#nombre")

    add("Pablo Mora")
    assert "full address" in page.text("#nombre-error")
    add("Pablo@example.edu")
    assert page.text(".lead") == "Coordinator of Ingeniería"
    page.check("[name=facultad][value='2']")
    page.click("Save the role")
    page.check("[value=operador]")
    page.click("Save the role")
    assert "Only a coordinator" in page.text("#facultad-error")
    add("pablo@example.edu")
    assert "already has a role" in page.text("#nombre-error")
    assert listed(site, "pablo@example.edu")["as"] == ["faculty:1", "faculty:2", "program:1/*", "program:2/*"]
    page.goto("/registro?tipo=access")
    assert "The roles of pablo@example.edu were set to: Coordinator of Ingeniería" in page.text("main")
    check_look(site.browse(PEOPLE), "people-with-accounts")


def test_search_matches_names_and_roles_and_is_kept_on_the_next_page(site, monkeypatch):
    monkeypatch.setattr("ops.web.rooms.pages.administration.access.PEOPLE_PER_PAGE", 2)
    page = site.browse(PEOPLE, language="en")
    for name, role in (("Úrsula", "lector"), ("Zoe", "lector"), ("Abel", "lector"), ("Bea", "operador")):
        page.post(PEOPLE, {"nombre": f"{name} Ibáñez", "rol": role})
    page.reload()
    page.fill("[name=buscar]", "reader IBANEZ")
    page.click("Find people")
    assert page.texts("#people a") == ["Abel Ibáñez", "Úrsula Ibáñez"]
    page.click(page.find("[rel=next]"))
    assert page.texts("#people a") == ["Zoe Ibáñez"]

    page.goto(f"{PEOPLE}?buscar=Unlisted@example.edu")
    page.click("Open the page of unlisted@example.edu")
    page.click("Remove unlisted@example.edu")
    assert listed(site, "unlisted@example.edu")["blocked"]


def test_removal_withdraws_a_request_and_allowing_access_again_revives_no_session(site, check_look):
    account, path = "ines@example.edu", f"{PEOPLE}?persona=ines@example.edu"
    ines = linked_requester(site, account)
    ask(ines, "A-1", "Reading group")
    grants_of(site.cluster.directory).log.bind_subject(account, hash_secret("subject"))
    check_look(site.browse(path), "person")
    page = ProxyClient(site, OPERATOR, path)
    page.click(f"Remove {account}")
    page.click("Reading group")
    assert "its owner was removed" in page.text("#rejection")
    assert "was removed" in page.post(PEOPLE, {"nombre": account, "rol": "solicitante"}).text

    page.goto(path)
    page.click("Clear the binding")
    page.click("Allow access again")
    assert listed(site, account) == {"account": account, "as": [], "blocked": False, "bound": False}
    assert "/entrar" in ines.get("/sesion").url


def test_unbind_clears_one_binding_or_all(site):
    accounts = "one@example.edu", "two@example.edu"
    for account in accounts:
        grants_of(site.cluster.directory).log.bind_subject(account, hash_secret(account))
    site.run("people", "unbind", accounts[0])
    assert [listed(site, account)["bound"] for account in accounts] == [False, True]
    site.run("people", "unbind", "--all")
    site.run("people", "unbind", accounts[1], code=REFUSED)


def test_a_removed_persons_unlogged_token_is_dropped_and_their_revocation_is_forwarded(site):
    site.run("people", "remove", "gone@example.edu")
    store = grants_of(site.cluster.directory)
    token = AccessGrant(TOKEN, hash_secret("offline"), "offline", now_us(), {READ_ONLY: ""}, creator="gone@example.edu")
    store.files.add_revocation("0123456789", "revoked", Attribution("gone@example.edu", PROXY))
    store.files.write(token)
    assert store.find(TOKEN, token.hash) is None
    wait_for(lambda: not store.files.revocations() and not store.files.get(TOKEN, token.hash), "forwarded files")
    assert grants_of(site.cluster.directory).log.is_revoked("0123456789")


def test_a_persons_page_lists_their_classes_even_without_times_or_rooms(site):
    site.run("term", "open", "undated", "--rooms", site.cluster.directory / "rooms.csv", "--yes")
    options = "--faculty", 1, "--term", "undated", "--account", "teo@example.edu"
    site.run("request", "Algebra", 1, 0, *options)
    site.run("request", "Zoology", 900, 0, *options, code=REFUSED)
    page = site.browse(f"{PEOPLE}?persona=Teo@example.edu", language="en")
    assert page.texts("#bookings a") == ["Zoology", "Algebra"]
    assert page.texts("#bookings td:last-child") == ["Needs a room", "Booked"]
    page.goto(f"{PEOPLE}?buscar=teo")
    assert page.texts("#people a") == ["teo@example.edu"]


def test_future_classes_and_bookings_of_a_removed_person_need_a_decision(site, check_look):
    account, faculty = "emeritus@example.edu", ("--faculty", 1)
    for name, when in (("Weekly", "Th 8-9"), ("Ended today", "2026-08-24 8-9"), ("Later today", "2026-08-24 15-16")):
        site.run("request", name, 1, 0, *faculty, "--when", when, "--account", account, "--transaction-id", name)
    ask(ProxyClient(site, account), "Study", "Own booking", fecha="2026-09-02")

    def decisions():
        page = site.browse("/hoy?ver=removed_person", language="en")
        return sorted(
            row.partition(f" {account}")[0] for row in page.texts("#removed_person .rows p") if account in row
        )

    assert decisions() == []
    site.run("people", "remove", account)
    assert decisions() == ["Later today", "Own booking", "Weekly"]
    check_look(site.browse("/hoy?ver=removed_person"), "removed-person")
    assert {"Own booking", "Weekly"} <= {row["section"] for row in site.rows("today") if account in row["detail"]}
    site.run("change", "Weekly", *faculty, "--account", "successor@example.edu")
    assert decisions() == ["Later today", "Own booking"]


def test_people_lists_staff_first_and_lecturers_only_in_a_search(site):
    site.run("request", "Botany", 1, 0, "--faculty", 1, "--when", "Mo 8-9", "--account", "a.vega@example.edu")
    site.run("people", "add", "z.vega@example.edu", "--as", "reader")
    page = site.browse(PEOPLE, language="en")
    assert "z.vega" in page.text("#people") and "a.vega" not in page.text("#people")
    page.click(page.find("#lecturers a"))
    assert "a.vega" in page.text("#people") and "z.vega" not in page.text("#people")
    page.goto(f"{PEOPLE}?buscar=vega")
    assert page.texts("#people a") == ["z.vega@example.edu", "a.vega@example.edu"]


def test_people_shows_configured_roles_until_the_log_overrides_them(site):
    page = site.browse(f"{PEOPLE}?buscar=luis+coordinator", language="en")
    page.click("luis@example.edu")
    assert page.text(".lead") == "Coordinator of Ingeniería (aulario.toml)"
    for command in (["add", "--as", "reader"], ["remove"]):
        site.run("people", *command, "luis@example.edu")
        page.goto(f"{PEOPLE}?buscar=luis+coordinator")
        assert not page.count("#people")


@pytest.mark.parametrize(
    ("name", "action"), [("a@example.edu", "revoca"), ("b@example.edu", "retira"), ("c", "retira")]
)
def test_revocation_or_removal_ends_a_personal_feed(site, name, action):
    feed, path, _ = grants_of(site.cluster.directory).create_feed("person", name)
    page = site.browse(f"{PEOPLE}?persona={name}")
    assert page.get(path).status == 200
    assert page.post(PEOPLE, {action: feed.id if action == "revoca" else name}).status == 200
    assert page.get(path).status == 404


def test_restore_withdraws_the_requests_of_a_person_who_was_removed_later(site, tmp_path):
    ask(ProxyClient(site, "leaving@example.edu"), "A-2", "Farewell")
    ask(ProxyClient(site, "staying@example.edu"), "A-3", "Seminar")
    moment = site.cluster.active()["commit"]
    site.run("people", "remove", "leaving@example.edu")
    site.run("backup", tmp_path / "backup")
    restored = tmp_path / "restored"
    assert aulario("restore", tmp_path / "backup", "--at", moment, "--dir", restored).returncode == 0
    assert aulario("audit", "check", "--dir", restored).returncode == 0
    with open_log_readonly(restored / "server-a") as log:
        pending = RequestHistory.of(committed_batches(log)).pending_requests()
    assert [booking.owner for booking in pending] == ["staying@example.edu"]
