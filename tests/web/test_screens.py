"""Layout, accessibility and translation of every screen, in both languages, themes and widths (R29 to R31)."""

import re
import tomllib
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final

import pytest
from playwright.sync_api import expect

import ops
from ops.errors import REFUSED
from tests.web.site import Site, Visitor

SCREENS: Final = {
    "today": "/hoy",
    "free": "/aulas?desde=8:00&edificio=B02",
    "rooms": "/aulas?vista=mapa",
    "day": "/aulas?edificio=B02",
    "room": "/aulas?aula=B01-C01",
    "then": "/aulas?aula=B02-C01&cuando=Lu+8-10",
    "week": "/aulas/semana?aula=B02-C01",
    "building": "/aulas/semana?edificio=B02&dia=MO",
    "table": "/aulas/tabla",
    "requests": "/solicitudes",
    "granted": "/solicitudes/{granted}",
    "denied": "/solicitudes/{denied}",
    "undated": "/pedir/aula?aula=B02-C01&fecha=2026-10-14",
    "ask": "/pedir",
    "mistaken": "/pedir?id=1&salones=x&laboratorios=x&revisar=1",
    "log": "/registro?evento=7",
    "system": "/sistema",
    "tokens": "/sistema/programas",
    "nothing": "/nada",
}
SIGNED_OUT: Final = {"sign-in": "/entrar"}
QUICK: Final = {
    "es": (
        "today",
        "rooms",
        "day",
        "week",
        "table",
        "requests",
        "granted",
        "ask",
        "log",
        "system",
        "nothing",
        "sign-in",
    ),
    "en": ("rooms", "ask"),
}
"""The screens that `make test-system` checks in each language. `make prove` checks the others."""

FIELDS: Final = re.compile(r"{\w+}")


@pytest.fixture(scope="module", autouse=True)
def numbers(site: Site) -> Mapping[str, int]:
    """Book one section, and return the numbers of a granted and a denied request."""
    by_hour = ("Danza", 1, 0, "--when", "LMi 8-10", "--group", "02", "--seats", 30, "--need", "B02-C01")
    site.run("request", "--faculty", 1, *by_hour)
    request_numbers = {}
    for name, classrooms, code in (("granted", 7, 0), ("denied", 400, REFUSED)):
        site.run("request", "--faculty", 1, "Biología", classrooms, 2, "--transaction-id", name, code=code)
        request_numbers[name] = site.rows("explain", name)[0]["number"]
    return request_numbers


@cache
def texts(language: str) -> Mapping[str, str]:
    """Return every text of a language by its dotted key."""
    tables = tomllib.loads((Path(ops.__file__).parent / f"data/web.{language}.toml").read_text())
    return dict(_leaves(tables, ""))


def _leaves(table: Mapping[str, Any], prefix: str) -> Iterator[tuple[str, str]]:
    for key, value in table.items():
        if isinstance(value, dict):
            yield from _leaves(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value


def words(text: str) -> set[str]:
    """Return the words that have at least three letters."""
    return set(re.findall(r"[^\W\d_]{3,}", FIELDS.sub("", text).lower()))


@pytest.mark.parametrize(
    ("name", "path", "language"),
    [
        pytest.param(name, path, language, marks=() if name in quick else pytest.mark.prove)
        for name, path in {**SCREENS, **SIGNED_OUT}.items()
        for language, quick in QUICK.items()
    ],
)
def test_screen_is_accessible_fits_its_window_and_is_translated(
    site: Site, visit: Visitor, numbers: Mapping[str, int], name: str, path: str, language: str
) -> None:
    page = visit.show(site.browse(path.format_map(numbers), language=language, signed_in=name in SCREENS))
    if name in SCREENS:
        expect(page.locator("#live")).to_have_class("state live")
    visit.check_look(page, name)

    page_words = words(
        page.evaluate("""() => {
        for (const one of document.querySelectorAll(".code, [lang]:not(html)")) one.remove();
        return document.body.innerText;
    }""")
    )
    own_words, foreign_words = (
        words(" ".join(texts(code).values())) for code in (language, "en" if language == "es" else "es")
    )
    assert page_words & (foreign_words - own_words) == set()


def test_waiting_page_has_a_manual_retry_button(visit: Visitor) -> None:
    page = visit("about:blank")
    page.route("**/waiting.js", lambda route: route.fulfill(content_type="text/javascript", body=""))
    page.goto("/pedir/espera")
    expect(page.get_by_role("button", name="Consultar de nuevo")).to_be_visible()
    visit.check_look(page, "waiting")


def test_texts_have_the_same_keys_and_fields_in_every_language() -> None:
    spanish, english = texts("es"), texts("en")
    assert spanish.keys() == english.keys()
    for key, text in spanish.items():
        assert sorted(FIELDS.findall(text)) == sorted(FIELDS.findall(english[key])), key


def test_switching_the_language_keeps_the_url(browse):
    page = browse("/registro?evento=3", language="en")
    assert page.text("h1") == "Log"
    page.click("Español")
    assert page.text("h1") == "Registro"
    assert page.url.endswith("/registro?evento=3")
