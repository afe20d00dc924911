"""The chat pages with several users in one browser, and the announcements of allocations."""

import json
import re
import signal
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from io import BytesIO
from pathlib import Path

import pytest
from playwright.sync_api import Browser, BrowserContext, JSHandle, Page, expect
from python_calamine import CalamineWorkbook

from nodes.chat.wire import ShowGroup
from nodes.keys.principals import Principal
from nodes.replication.status_client import fetch_status
from ops.chat.bootstrap import locate_chat
from ops.chat.sign_in_links import create_sign_in_link
from ops.commands.chat.command_helpers import send_to_group_manager
from tests.process.running_cluster import aulario, wait_for
from tests.web.crowd import crowd
from tests.web.site import Site, Visitor, chromium_path, new_context

CLUSTER = ("--faculties", 1, "--profile", "slow", "--chat", "--guests")
PROGRAM = "Ingeniería de Sistemas"


@pytest.fixture
def window(site: Site, browser: Browser) -> Iterator[BrowserContext]:
    """Provide a browser once the users of earlier tests have left, so that it shows no notices of their departure."""
    location = locate_chat(site.cluster.directory)

    def is_empty() -> bool:
        with ThreadPoolExecutor() as pool:  # the request needs an event loop, and Playwright runs one in this thread
            [group] = pool.submit(send_to_group_manager, location, ShowGroup(PROGRAM)).result()
        return not group["here"]

    wait_for(is_empty, "a group without users")
    context = new_context(browser, locale="es-CO")
    yield context
    context.close()


def enter(site: Site, window: BrowserContext, person: str, group: str | None = PROGRAM) -> Page:
    """Open a person's chat page and select a group."""
    kind, name = person.split()
    page = window.new_page()
    page.goto(create_sign_in_link(locate_chat(site.cluster.directory), Principal(kind, name)))
    expect(page.locator("#state")).to_have_text("Conectado")
    if group is not None:
        page.locator("#filter").fill(group)
        page.locator("#groups").get_by_text(group, exact=True).click()
        expect(page.locator("h1")).to_have_text(group)
    return page


def write(page: Page, text: str) -> None:
    page.locator("#text").fill(text)
    page.locator("#text").press("Enter")


def expect_last(page: Page, *texts: str) -> None:
    """Expect the newest messages. Older ones may come from other tests."""
    for position, text in enumerate(reversed(texts), 1):
        expect(page.locator("#messages .said").nth(-position)).to_have_text(text)


def record_notices(page: Page) -> JSHandle:
    """Return the list of the notices that a page shows from now on. Each is visible for only five seconds."""
    return page.evaluate_handle("""() => {
        const notice = document.getElementById("notice"), texts = [];
        new MutationObserver(() => texts.push(notice.textContent)).observe(notice, { childList: true });
        return texts;
    }""")


def expect_notice(notices: JSHandle, text: str) -> None:
    wait_for(lambda: any(text in notice for notice in notices.json_value()), f"the notice {text!r}")


def test_users_censor_and_advertiser_exchange_messages_in_one_group(site: Site, window: BrowserContext) -> None:
    ana = enter(site, window, "user ana")
    eva = enter(site, window, "censor eva")
    books = enter(site, window, "advertiser libreria")
    expect(ana.locator("#here")).not_to_contain_text("luis")  # he may have been here in another test
    notices = record_notices(ana)
    luis = enter(site, window, "user luis")
    expect_notice(notices, "luis está aquí")
    texts = "Buenas", "¡Hola! <script>document.title = 'no'</script>", "Libros:\n20 %"
    write(luis, texts[0])
    write(luis, texts[1])
    expect_last(ana, *texts[:2])
    write(books, texts[2])
    for page in (ana, luis, eva):
        expect_last(page, *texts)
    # Windows that another test has just closed may still count.
    expect(books.locator("#messages")).to_contain_text(re.compile("Pantallas que lo muestran: [2-9]"))
    books.set_viewport_size({"width": 1280, "height": 400})  # too low for all groups
    books.locator("#filter").fill(PROGRAM)
    books.keyboard.press("Enter")
    expect(books.locator("#groups li")).not_to_have_count(1)
    expect(books.locator("#groups [aria-current]")).to_be_in_viewport(ratio=1)
    note = eva.locator("#messages > div", has_text="¡Hola!").get_by_role("button", name="Anotar una infracción")
    note.click()
    eva.get_by_role("button", name="Cancelar").click()
    note.click()
    eva.get_by_label("¿Qué norma incumple?").fill("ofensivo")
    eva.keyboard.press("Enter")
    expect(eva.locator("#messages")).to_contain_text("Anotado: ofensivo")
    assert "ofensivo" in (site.cluster.directory / "chat/notes/eva.jsonl").read_text()
    second_tab = window.new_page()
    second_tab.goto(eva.url)
    expect(second_tab.locator("h1")).to_have_text(PROGRAM)
    expect(second_tab.locator("#messages")).to_contain_text("Anotado: ofensivo")
    expect_last(second_tab, *texts)
    luis.get_by_role("button", name="Salir").click()
    expect(ana.locator("#notice")).to_contain_text("luis se fue")
    expect(luis.locator("#sign-in")).to_be_visible()


def test_reload_keeps_messages_and_causes_no_presence_notice(site: Site, window: BrowserContext) -> None:
    ana, luis = enter(site, window, "user ana"), enter(site, window, "user luis")
    write(ana, "sigue aquí")
    expect_last(ana, "sigue aquí")
    ana.reload()
    expect_last(ana, "sigue aquí")
    write(ana, "y escribe")
    expect_last(luis, "sigue aquí", "y escribe")
    expect(luis.locator("#notice")).not_to_contain_text("ana")


def test_reopened_tab_shows_unread_and_unsent_messages(site: Site, window: BrowserContext) -> None:
    ana, phone = enter(site, window, "user ana"), new_context(window.browser, locale="es-CO")
    luis = enter(site, phone, "user luis", "Avisos")
    for text in ("primera noticia", "segunda noticia"):
        write(ana, text)
    expect(luis).to_have_title(re.compile(r"^\(2\) luis"))
    phone.set_offline(offline=True)
    expect(luis.locator("#state")).to_have_text("Sin conexión")
    write(luis, "sin red")
    expect(luis.locator("#messages .unsure")).to_contain_text("No se envió")
    luis.locator("#text").fill("a medias")
    luis.close()
    phone.set_offline(offline=False)
    luis = phone.new_page()
    luis.goto(f"{site.url}/chat/luis/")
    expect(luis).to_have_title(re.compile(r"^\(2\) luis"))
    expect(luis.locator("#messages .unsure")).to_contain_text("sin red")
    expect(luis.locator("#text")).to_have_value("a medias")
    luis.locator("#groups").get_by_text(PROGRAM).click()
    expect_last(luis, "primera noticia", "segunda noticia")
    luis.get_by_role("button", name="Salir").click()
    expect(luis.locator("#sign-in")).to_be_visible()
    assert "a medias" not in luis.evaluate("JSON.stringify(localStorage)")
    phone.close()


def test_signed_out_chat_page_only_offers_sign_in(browse):
    page = browse("/chat/ana/")
    assert "enlace personal" in page.text("main")
    page.fill("#code", "0000-0000-0000-0000")
    page.press_enter("#code")
    assert page.text(".error")


def test_a_revoked_key_ends_the_session(site: Site, window: BrowserContext) -> None:
    chat = site.cluster.directory / "chat"
    process = aulario("chat", "person", "add", "maria", "--dir", chat)
    assert process.returncode == 0
    maria = enter(site, window, "user maria", None)
    assert aulario("keys", "revoke", "user:maria", "--dir", chat).returncode == 0
    expect(maria.locator("#over")).to_contain_text("La sesión caducó")
    maria.reload()
    expect(maria.locator("#sign-in")).to_be_visible()


def test_expired_session_redirects_room_and_chat_pages_to_sign_in(site: Site, window: BrowserContext) -> None:
    """The pages detect the expiry when they reconnect, for example after the computer has slept."""
    rooms = window.new_page()
    rooms.goto(site.new_link())
    rooms.wait_for_url("**/hoy")
    rooms.goto(f"{site.url}/aulas?aula=B01-C02")
    expect(rooms.locator("#live")).to_have_text("En vivo")
    ana = window.new_page()
    ana.goto(create_sign_in_link(locate_chat(site.cluster.directory), Principal("user", "ana")))
    expect(ana.locator("#chat")).to_be_visible()
    window.clear_cookies()
    site.cluster.kill(site.cluster.wait_alive(site.url)["pid"])
    site.restart_web_server()
    expect(ana.locator("#sign-in")).to_be_visible()
    rooms.get_by_label("Código").fill(site.new_link().partition("#")[2])
    rooms.keyboard.press("Enter")
    expect(rooms.locator("#detail h2")).to_have_text("B01-C02")


def test_chat_page_passes_layout_and_accessibility_checks_for_each_role(site: Site, visit: Visitor) -> None:
    location = locate_chat(site.cluster.directory)
    for kind, name in (("user", "ana"), ("censor", "eva"), ("advertiser", "libreria")):
        page = visit(create_sign_in_link(location, Principal(kind, name)), signed_in=False)
        expect(page.locator("#state")).to_have_text("Conectado")
        visit.check_look(page, f"chat-{kind}")


def test_allocations_are_announced_once_even_across_a_chat_outage(site: Site, window: BrowserContext) -> None:
    cluster = site.cluster
    chat = cluster.directory / "chat"
    ana = enter(site, window, "user ana")
    announcements = ana.locator("#messages .announced .said").filter(has_text="una vez tiene")

    def grant(rooms: int) -> None:
        options = "--group", "una vez", "--faculty", 1, "--dir", cluster.directory
        answer = aulario("request", PROGRAM, rooms, 0, *options)
        assert answer.returncode == 0, answer.stderr

    grant(1)
    expect(announcements).to_have_text([re.compile(r"^una vez tiene B\d\d-C\d\d, toda la semana$")])
    servers = locate_chat(chat).config.servers
    leader = wait_for(
        lambda: next((server for server in servers if (fetch_status(server.http) or {}).get("active")), None),
        "an active manager",
    )
    pids = [cluster.wait_alive(server.http)["pid"] for server in servers]
    for pid in pids:
        cluster.kill(pid, signal.SIGSTOP)
    grant(2)
    cluster.thaw()
    wait_for(lambda: (fetch_status(leader.http) or {}).get("active") is not None, "a manager again")
    expect(announcements).to_have_count(2)
    grant(3)
    expect(announcements).to_have_count(3)


def test_typed_messages_keep_their_order_and_drafts_stay_in_their_group(site: Site, window: BrowserContext) -> None:
    ana = enter(site, window, "user ana")
    for word in ("uno", "dos", "tres"):
        ana.locator("#text").type(word)
        ana.locator("#text").press("Enter")
    expect(ana.locator("#messages .said").filter(has_text="tres")).to_be_visible()
    assert [text for text in ana.locator("#messages .said").all_inner_texts() if text in ("uno", "dos", "tres")] == [
        "uno",
        "dos",
        "tres",
    ]
    ana.locator("#text").fill("x" * 2_001)
    ana.locator("#text").press("Enter")
    expect(ana.locator("#problem")).to_contain_text("tiene 2001 caracteres")
    ana.locator("#filter").fill("ninguno así")
    expect(ana.locator("#groups")).to_have_text("Ningún grupo se llama así.")
    ana.locator("#filter").fill("")
    ana.locator("#groups").get_by_text("Avisos").click()
    expect(ana.locator("#text")).to_have_value("")
    ana.locator("#groups").get_by_text(PROGRAM).click()
    expect(ana.locator("#text")).to_have_value("x" * 2_001)


def test_chat_group_shows_the_current_rooms_of_its_program(site: Site, window: BrowserContext, visit: Visitor) -> None:
    def do(*command: object) -> None:
        process = aulario(*command, "--dir", site.cluster.directory)
        assert process.returncode == 0, process.stderr

    program, when = "Ingeniería Civil", "Lu Ma Mi Ju Vi Sa Do 10-12"
    do("request", program, 1, 0, "--faculty", 1, "--when", when, "--group", "02", "--transaction-id", "civil")
    ana = enter(site, window, "user ana", program)
    first = ana.locator("#rooms .day").first
    expect(first.locator("li")).to_have_text(re.compile("^10:00–12:00 B01-C[0-9]+ grupo 02$"))
    visit.check_look(ana, "chat-rooms")
    room = first.locator("b").inner_text()
    expect(ana.locator("#messages")).to_be_empty()
    assert aulario("chat", "person", "join", "ana", program, "--dir", site.cluster.directory).returncode == 0
    expect(ana.locator("#here")).to_contain_text("En línea")
    expect(ana.locator("#messages .said").first).to_contain_text(f"{program} 02 tiene {room}")
    do("room", "move", room, "B02-C05", "--reason", "ruido")
    expect(first.locator("li")).to_have_text("10:00–12:00 B02-C05 grupo 02")
    message = ana.locator("#messages .said").last
    expect(message).to_have_text(f"{program} 02: B02-C05 en lugar de {room}")
    do("release", "civil", "--faculty", 1, "--reason", "ya no hace falta")
    expect(message).to_contain_text(f"{program} 02 ya no tiene B02-C05")
    expect(ana.locator("#rooms")).to_contain_text("no tiene aulas ahora")


def test_no_reason_reaches_a_group(site: Site, window: BrowserContext) -> None:
    program, reason = "Ingeniería Industrial", "diagnóstico reservado"
    site.run("chat", "person", "join", "luis", program)
    site.run("term", "dates", "2041-1", "2041-02-04", "2041-03-01")
    messages = enter(site, window, "user luis", program).locator("#messages .said")
    for group, room in (("01", "B03-C01"), ("02", "B03-C02")):
        options = "--when", "Mo 8-10", "--group", group, "--prefer", room, "--transaction-id", f"private{group}"
        site.run("request", program, 1, 0, "--faculty", 1, "--term", "2041-1", *options)
    expect(messages).to_have_count(2)
    changes = [
        ("room", "swap", "B03-C01", "B03-C02", "--term", "2041-1"),
        ("room", "close", "B03-C01", "--move", "--term", "2041-1"),
        ("release", "private01", "--faculty", 1, "--on", "2041-02-11"),
        ("release", "private02", "--faculty", 1),
    ]
    for count, change in enumerate(changes, 3):
        site.run(*change, "--reason", reason)
        expect(messages).to_have_count(count)
    stored = site.run("chat", "trace", program)
    assert stored.count("B03-C0") >= 6
    assert "reservado" not in stored + "".join(messages.all_inner_texts())


def test_two_devices_of_one_user_show_the_same_messages_in_their_own_languages(
    site: Site, window: BrowserContext
) -> None:
    ana, phone = enter(site, window, "user ana"), enter(site, window, "user luis")
    english_context = new_context(window.browser, locale="en-GB")
    computer = english_context.new_page()
    computer.goto(create_sign_in_link(locate_chat(site.cluster.directory), Principal("user", "luis")))
    expect(computer.locator("#state")).to_have_text("Connected")
    write(ana, "a los dos")
    for page in (phone, computer):
        expect(page.locator("#messages .said").last).to_have_text("a los dos")
    assert aulario("request", PROGRAM, 1, 0, "--faculty", 1, "--dir", site.cluster.directory).returncode == 0
    expect(phone.locator("#messages .said").last).to_contain_text("tiene")
    expect(computer.locator("#messages .said").last).to_contain_text("has")
    english_context.close()
    write(ana, "al teléfono")
    expect(phone.locator("#messages .said").last).to_have_text("al teléfono")
    expect(ana.locator("#notice")).not_to_contain_text("luis se fue")


def test_frozen_browser_goes_offline_and_catches_up_after_resuming(site: Site, window: BrowserContext) -> None:
    ana = enter(site, window, "user ana")
    write(ana, "antes")
    expect(ana.locator("#here")).not_to_contain_text("luis")  # he may have been here in another test
    notices = record_notices(ana)
    laptop = window.browser.browser_type.launch(executable_path=chromium_path())
    luis = enter(site, new_context(laptop, locale="es-CO"), "user luis")
    expect_notice(notices, "luis está aquí")
    write(ana, "visto")
    expect(luis.locator("#messages .said").last).to_have_text("visto")
    processes = laptop.new_browser_cdp_session().send("SystemInfo.getProcessInfo")["processInfo"]
    for process in processes:
        site.cluster.kill(process["id"], signal.SIGSTOP)
    expect(ana.locator("#notice")).to_contain_text("luis se fue")
    phone = enter(site, window, "user luis")
    write(phone, "del teléfono")
    expect(ana.locator("#messages .said").last).to_have_text("del teléfono")
    for number in range(12):
        write(ana, f"perdido {number}")
    expect(phone.locator("#messages .said").last).to_have_text("perdido 11")
    site.cluster.thaw()
    missed = [f"perdido {number}" for number in range(12)]
    expect_last(luis, "visto", "del teléfono", *missed)
    write(ana, "después")
    expect_last(luis, "visto", "del teléfono", *missed, "después")
    laptop.close()


def test_resending_a_message_with_unknown_outcome_stores_it_once(site: Site, window: BrowserContext) -> None:
    ana, luis = enter(site, window, "user ana"), enter(site, window, "user luis")
    parts = {part.name: part for part in locate_chat(site.cluster.directory).config.parts}
    pids = [site.cluster.wait_alive(parts[f"store-{number}"].http)["pid"] for number in range(1, 5)]
    for pid in pids:
        site.cluster.kill(pid, signal.SIGSTOP)
    write(ana, "¿llegó?")
    unsure = ana.locator("#messages .unsure")
    expect(unsure).to_contain_text("No se sabe si este mensaje se envió.")
    site.cluster.thaw()
    unsure.get_by_role("button", name="Enviar otra vez").click()
    for page in (ana, luis):
        expect(page.locator("#messages .said", has_text="¿llegó?")).to_have_count(1)
    expect(unsure).to_have_count(0)
    write(ana, "¿llegó?")
    expect(luis.locator("#messages .said", has_text="¿llegó?")).to_have_count(2)
    trace = aulario("chat", "trace", PROGRAM, "--dir", site.cluster.directory).stdout
    assert trace.count("¿llegó?") == 2


def test_offline_messages_are_kept_until_sent_or_discarded(site: Site, window: BrowserContext) -> None:
    luis, offline_context = enter(site, window, "user luis"), new_context(window.browser, locale="es-CO")
    ana = enter(site, offline_context, "user ana")
    offline_context.set_offline(offline=True)
    write(ana, "en el túnel")
    expect(ana.locator("#messages .sending")).to_contain_text(re.compile("Enviando…|No se envió"))
    expect(ana.locator("#state")).to_have_text("Sin conexión")
    expect(ana.locator("#here")).to_have_text(re.compile(r"^Sin actualizar desde las \d\d:\d\d\.$"))
    expect(ana.locator("#rooms h2")).to_have_text(re.compile(r"^Aulas a las \d\d:\d\d, "))
    write(ana, "todavía en el túnel")
    write(ana, "nada importante")
    write(luis, "mientras tanto")
    expect(luis.locator("#messages .said").last).to_have_text("mientras tanto")
    unsure = ana.locator("#messages .unsure")
    unsure.filter(has_text="nada importante").get_by_role("button", name="Descartar").click()
    ana.locator("#groups").get_by_text("Avisos").click()
    offline_context.set_offline(offline=False)
    expect(ana.locator("#state")).to_have_text("Conectado")
    ana.locator("#groups").get_by_text("sin enviar").click()
    expect(ana.locator("#here")).to_contain_text("En línea")
    expect(ana.locator("#rooms h2")).to_contain_text("Aulas actuales")
    expect(ana.locator("#messages .said").get_by_text("mientras tanto")).to_have_count(1)
    expect(unsure.filter(has_text="todavía en el túnel")).to_be_visible()
    # The browser may have sent the first one by now: then there is no button for it.
    ana.evaluate("document.querySelectorAll('.unsure button:not(.link)').forEach(button => button.click())")
    expect(unsure).to_have_count(0)
    for page in (ana, luis):
        for text in ("en el túnel", "todavía en el túnel"):
            expect(page.locator("#messages .said").get_by_text(text, exact=True)).to_have_count(1)
    trace = aulario("chat", "trace", PROGRAM, "--dir", site.cluster.directory).stdout
    assert (trace.count("en el túnel"), trace.count("nada importante")) == (2, 0)
    offline_context.close()


def test_newest_message_stays_in_view_on_a_phone(site: Site, window: BrowserContext) -> None:
    luis = enter(site, window, "user luis")
    site.run("request", PROGRAM, 1, 0, "--faculty", 1, "--when", "Lu Ma Mi Ju Vi Sa Do 10-12", "--group", "diario")
    # A late announcement would count as an unread message.
    expect(luis.locator("#messages .announced", has_text="diario")).to_be_visible()
    ana = enter(site, window, "user ana", None)
    ana.set_viewport_size({"width": 390, "height": 844})
    other_groups, groups, newest = (
        ana.locator(selector) for selector in ("#others", "#groups button", "#messages .said >> nth=-1")
    )
    other_groups.click()
    for group in groups.all():
        expect(group).to_be_in_viewport(ratio=1)
        assert group.evaluate("one => one.scrollWidth <= one.clientWidth")
    ana.locator("#filter").fill("avisos")
    ana.keyboard.press("Enter")
    expect(ana.locator("h1")).to_have_text("Avisos")
    for number in range(12):
        write(luis, f"mensaje {number}")
    expect(other_groups.locator(".unread")).to_have_text("12")
    other_groups.click()
    expect(ana.locator("#filter")).to_be_empty()
    groups.get_by_text(PROGRAM).click()
    expect(newest).to_have_text("mensaje 11")
    ana.get_by_text("Todas las demás clases").click()
    expect(ana.locator("#rooms .day").last).to_be_visible()
    expect(newest).to_be_in_viewport(ratio=1)
    window.set_offline(offline=True)
    write(ana, "sin red")
    unsure = ana.locator("#messages .unsure")
    expect(unsure).to_be_in_viewport(ratio=1)
    ana.set_viewport_size({"width": 390, "height": 500})  # its keyboard is open
    expect(ana.locator("#rooms .day").first).to_be_hidden()
    expect(unsure).to_be_in_viewport(ratio=0.9)


def test_open_page_follows_group_membership_changes(site: Site, window: BrowserContext) -> None:
    ana, group = enter(site, window, "user ana", None), "Ingeniería Electrónica"
    for act, count in (("join", 1), ("leave", 0)):
        assert aulario("chat", "person", act, "ana", group, "--dir", site.cluster.directory).returncode == 0
        expect(ana.locator("#groups").get_by_text(group, exact=True)).to_have_count(count)


def test_messages_show_author_links_and_text_direction(site: Site, window: BrowserContext) -> None:
    """Covers a non-member's message with a link, and the reader's own message in Arabic."""
    assert aulario("chat", "person", "add", "maría", "--dir", site.cluster.directory).returncode == 0
    ana, maria = enter(site, window, "user ana"), enter(site, window, "user maría")
    write(maria, "vean https://example.edu/plan?a=1, y opinen")
    message = ana.locator("#messages > div").last
    expect(message).to_contain_text("maría")
    assert ana.locator("#notice").inner_text() == "", "a non-member's login is not announced"
    expect(message).to_contain_text("de fuera del grupo")
    expect(message.get_by_role("link")).to_have_attribute("href", "https://example.edu/plan?a=1")
    write(ana, "مرحبا Aula B-101 في الساعة 10")
    expect(ana.locator("#messages > .own:not(.sending)").last).to_contain_text("10")
    expect(ana.locator("#messages .said").last).to_have_css("direction", "rtl")
    ana.locator("#filter").fill("")
    ana.locator("#groups").get_by_text("Avisos").click()
    write(maria, "otra vez")
    expect(ana).to_have_title(re.compile(r"^\(1\) ana"))


def test_a_censor_can_stop_following(site: Site, window: BrowserContext) -> None:
    eva, ana = enter(site, window, "censor eva"), enter(site, window, "user ana")
    site.run("request", PROGRAM, 1, 0, "--faculty", 1, "--group", "vigilado")
    announcement = eva.locator("#messages [data-author=aulario]").last
    expect(announcement).to_contain_text("vigilado tiene")  # not an announcement from another test
    expect(announcement.get_by_role("button")).to_have_count(0)
    eva.get_by_role("button", name="Dejar de seguir").click()
    expect(eva.locator("h1")).to_have_text("Elija un grupo para seguirlo")
    write(ana, "sin censura")
    expect(ana.locator("#messages .said").last).to_have_text("sin censura")
    expect(eva.locator("#messages")).to_be_empty()


def test_presence_in_a_large_group_is_shown_as_a_count_instead_of_names(
    site: Site, window: BrowserContext, tmp_path: Path
) -> None:
    directory, group = site.cluster.directory, "Ingeniería Mecatrónica"
    people = [f"estudiante {number}" for number in range(1, 26)]
    (tmp_path / "people.txt").write_text("\n".join(people))
    added = aulario("chat", "person", "add", "--list", tmp_path / "people.txt", "--group", group, "--dir", directory)
    assert added.returncode == 0, added.stderr
    ana = enter(site, window, "user ana", "Avisos")
    rows = map(json.loads, aulario("chat", "group", "list", "-o", "json", "--dir", directory).stdout.splitlines())
    count = next(row["members"] for row in rows if row["group"] == "Avisos") - 1  # Aulario itself is no person
    expect(ana.locator("#here")).to_have_text(f"En línea: 1 de {count} miembros.")  # those of other tests have left
    expect(ana.locator("#notice")).to_be_empty()
    with crowd(directory, people[:12]):
        expect(ana.locator("#notice")).to_have_text("Llegaron 12 personas")
        expect(ana.locator("#notice")).to_be_empty()
    expect(ana.locator("#notice")).to_have_text("Se fueron 12 personas")


def test_operators_make_links_that_open_a_session_of_30_days(browse, visit):
    operator = browse("/mensajes")
    visit.check_look(operator, "chat-people")
    operator.fill("[type=search]:not(#site-search)", "lui")
    operator.press_enter("[type=search]:not(#site-search)")
    assert operator.url.endswith("/mensajes?q=lui")
    operator.click("Crear enlace para luis")
    link = operator.text(".command")
    shown = visit.show(operator)  # loads the page again
    expect(shown.locator("#secret-gone")).to_be_visible()
    lead, link_box = (shown.locator(selector).bounding_box() for selector in (".lead", ".note"))
    assert link_box["y"] - lead["y"] - lead["height"] > 10, "the box of the link touches the text above it"

    luis = visit(link, signed_in=False)
    expect(luis.locator("#state")).to_have_text("Conectado")
    [session] = [cookie for cookie in luis.context.cookies() if cookie["name"].endswith("-luis")]
    assert session["expires"] - time.time() > 29 * 24 * 3600
    url, _, code = link.partition("#")
    second_use = browse(url, signed_in=False)
    second_use.fill("#code", code)
    second_use.submit()
    assert "ya se usó" in second_use.text(".error")

    download = operator.click("Descargar un enlace")
    rows = (
        CalamineWorkbook.from_filelike(BytesIO(download.content))
        .get_sheet_by_index(0, load_merged_cells=False)
        .to_python()
    )
    assert [row[0] for row in rows[1:]] == ["luis"]


def test_the_first_notice_to_a_new_group_is_stored_once(site: Site) -> None:
    def stored() -> list[str]:
        trace = aulario("chat", "trace", "Astrofísica", "-o", "json", "--dir", site.cluster.directory)
        return trace.stdout.splitlines()

    for group in ("first", "second"):
        site.run("request", "Astrofísica", 1, 0, "--group", group, "--faculty", 1)
    wait_for(lambda: any("second" in line for line in stored()), "the second notice")
    assert len(stored()) == 2
