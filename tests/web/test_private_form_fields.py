"""The booking form keeps a note through every redirect, but never puts it in a URL."""

import re

import pytest
from playwright.sync_api import expect

from tests.web.requesters import ProxyClient, linked_requester, open_term, proxied_site

NOTE = "Ramp, please: 車椅子"
FORM = "/pedir/aula?titulo=Talk&fecha=2026-08-26&desde=14:00&hasta=15:00&facultad=1"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("c")) as running:
        open_term(running)
        yield running


def test_a_note_survives_errors_updates_and_a_withdrawal(site, monkeypatch):
    lecturer, urls = ProxyClient(site, "ana@example.edu", FORM), []
    send = lecturer.request

    def record_url(method, url, body=None, headers=None):
        urls.append(url)
        return send(method, url, body, headers)

    monkeypatch.setattr(lecturer, "request", record_url)
    lecturer.fill("#nota", NOTE)
    lecturer.submit()  # without a room
    assert "revisar=1" in lecturer.url and lecturer.value("#nota") == NOTE
    lecturer.fill("#hasta", "16:00")
    lecturer.click(lecturer.find("#refresh"))
    assert (lecturer.value("#hasta"), lecturer.value("#nota")) == ("16:00", NOTE)
    form_url = lecturer.url
    assert NOTE in lecturer.get(form_url.replace("/aula?", "/aula/espera?")).text

    next_user = ProxyClient(site, "bo@example.edu")
    next_user.cookies = dict(lecturer.cookies)
    assert NOTE not in next_user.get(form_url).text

    lecturer.goto(f"{form_url}&aula=A-1")
    lecturer.submit()
    assert NOTE in lecturer.text() and "aulario-draft" not in lecturer.cookies
    lecturer.click("Withdraw and edit")
    assert lecturer.value("#nota") == NOTE
    assert len(urls) > 8 and not any("Ramp" in url for url in urls)


def test_the_stored_cookie_fills_in_the_note(site):
    """This is the cookie as 0.6.0 sets it. Never change it."""
    lecturer = ProxyClient(site, "ana@example.edu", FORM)
    lecturer.cookies["aulario-draft"] = "6d1557e5e93f0c96.U2luIGVzY2Fsb25lcywgwr9zw60_.ZXh0LiAxMg"
    lecturer.goto(f"{FORM}&id=f1")
    assert lecturer.value("#nota") == "Sin escalones, ¿sí?"


def test_the_forms_script_leaves_the_note_out_of_its_urls(site, visit):
    lecturer = linked_requester(site, "eva@example.edu")
    lecturer.goto(FORM)
    page, urls = visit.show(lecturer), []
    page.on("request", lambda request: urls.append(request.url))
    page.fill("#nota", NOTE)
    page.fill("#personas", "7")
    expect(page).to_have_url(re.compile("personas=7"))
    expect(page.locator("#announcement")).not_to_be_empty()
    assert not any("Ramp" in url for url in (page.url, *urls))
    expect(page.locator("#nota")).to_have_value(NOTE)
    visit.check_look(page, "note")
