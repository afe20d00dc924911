"""The public timetable shows titles, times and rooms, and leads to nothing else."""

from html import unescape

import pytest

from nodes.config.file import load, render_toml
from ops.cluster.sign_in_codes import create_sign_in_code
from projections.rooms.domain.meeting_times import parse_meeting_times
from tests.api.page_routes import routes_of, urls_of
from tests.unit.rooms.spring_campus import TODAY, SpringCampus
from tests.web.public_site import DAY, PublicSite, campus_with, crawl, targets_in

WITHOUT_SIGN_IN = {"/entrar", "/entrar/oidc", "/entrar/oidc/callback", "/salir", "/idioma", "/calendario/{code}.ics"}
"""The routes outside /horario that need no session, whether or not the timetable is public."""


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")


@pytest.fixture
def site(tmp_path):
    return PublicSite(campus_with("Zebra", 7), tmp_path)


def test_visitor_sees_courses_titles_times_and_rooms(site):
    day = unescape(site.send(f"/horario?fecha={DAY}").text)
    for summary in (
        "Algebra 01, 8:00–10:00, Rings <i>",
        "Botany, 8:00–10:00, Moved to A3, Ferns",
        "Chess, 12:00–13:00, Cancelled, Openings",
        "Closed, all day",
    ):
        assert f'title="{summary}"' in day
    assert "Open day" in site.send(f"/horario/semana?aula=A1&fecha={DAY}").text
    assert "programa=Botany" in site.send("/horario/semana?de=fern").text
    assert site.send("/horario/").text.count("room-row") == site.send("/horario").text.count("room-row") == 3


def test_pages_and_searches_do_not_depend_on_hidden_details(site, tmp_path):
    other = PublicSite(campus_with("Yak", 3), tmp_path / "other")
    searches = ["Zebra", "Dr Zebra", "School of Zebra", "Zebra held", "Zebra denied", "Zebra-algebra", "77", "e"]
    probes = [
        f"{path}?fecha={DAY}&{name}={text}"
        for path, names in (
            ("/horario", ["q"]),
            ("/horario/buscar", ["q"]),
            ("/horario/semana", ["de", "programa", "docente"]),
            ("/horario/semana.ics", ["programa", "grupo"]),
        )
        for name in names
        for text in searches
    ]
    probes += [f"/horario?fecha={DAY}&{query}" for query in ("", "puestos=7", "desde=8", "desde=10", "vista=mapa")]
    probes += [f"/horario/semana?fecha={DAY}&grupo=Algebra+01&grupo=Chess&grupo=Zebra+held&grupo=Zebra+denied"]
    replies = crawl(site, probes)
    assert len(replies) > len(probes)
    assert any("BEGIN:VEVENT" in reply.text for reply in replies.values())
    for url, reply in replies.items():
        assert other.send(url) == reply, url
        assert all(target.startswith("/horario") for target in targets_in(reply)), url
        assert "Zebra" in url or "zebra" not in reply.text.lower(), url


def test_page_is_the_same_for_a_user_who_has_signed_in(site, tmp_path):
    cookie = f"aulario-http={site.people.sign_in(create_sign_in_code(tmp_path))}"
    assert "Dr Zebra" in site.send(f"/aulas?fecha={DAY}", cookie=cookie).text
    uncached = PublicSite(site.campus, tmp_path)
    assert site.send(f"/horario?fecha={DAY}", cookie=cookie) == uncached.send(f"/horario?fecha={DAY}")


@pytest.mark.parametrize("is_public", [True, False])
def test_every_other_route_needs_a_sign_in(tmp_path, is_public):
    site = PublicSite(campus_with("Zebra", 7), tmp_path, is_public=is_public)
    values = {"number": [3], "seq": [3], "key": ["x"], "code": ["x"], "name": ["aulas"], "format": ["csv"]}
    values["import_id"] = ["x"]
    routes = [(method, path) for method, path in routes_of(site.parts) if not path.startswith("/horario")]
    assert len(routes) > 50
    for method, path in [*routes, ("GET", "/"), ("GET", "/horarios")]:
        for url in () if path in WITHOUT_SIGN_IN else urls_of(path, values):
            assert site.send(url, method).location.startswith("/entrar?"), (method, url)
    assert site.send("/api/rooms").status == 401


def test_no_timetable_route_answers_unless_the_setting_is_on(site, tmp_path):
    private = PublicSite(site.campus, tmp_path, is_public=False)
    routes = set(routes_of(site.parts)) - set(routes_of(private.parts))
    assert {path for _, path in routes} > {"/horario", "/horario/semana"}
    for method, path in routes:
        assert path.startswith("/horario") and (method == "GET" or path in ("/horario/idioma", "/horario/guardado"))
        for url in urls_of(path, {"rest": ["static/style.css"], "name": ["use/student.md"]}):
            reply = private.send(url, method)
            assert (reply.status, reply.location.startswith("/entrar?"), reply.text) == (303, True, "")


def test_odd_addresses_get_a_public_error_page_or_the_sign_in(site):
    for url, status in (
        ("/horario/../aulas", 404),
        ("/horario/%2e%2e/registro", 404),
        ("/horario/semana.xlsx", 404),
        ("/horario/static/../../hoy", 404),
        ("/horario?fecha=2027-02-30", 400),
        ("/horario?periodo=none", 404),
    ):
        reply = site.send(url)
        assert (reply.status, "Back to the timetable" in reply.text) == (status, True), url
    assert site.send("/aulas", host="localhost:80/horario?").status in (303, 400)


def test_files_and_language_choice_are_under_the_same_path(site):
    page = site.send("/horario")
    files = [url for url in targets_in(page) if "/static/" in url]
    assert [site.send(url).status for url in files] == [200] * 5
    assert site.send("/horario/idioma", "POST", "language=es&to=/horario").location == "/horario"
    assert '<html lang="es">' in site.send("/horario", cookie="aulario-language=es").text


def test_new_booking_appears_at_once(site):
    assert "Juggling" not in site.send(f"/horario?fecha={DAY}").text
    site.campus.book("Juggling", hours=parse_meeting_times(["MO 16:00-17:00"]))
    assert "Juggling" in site.send(f"/horario?fecha={DAY}").text


def test_term_without_dates_or_meeting_times_has_public_pages_too(tmp_path):
    campus = SpringCampus()
    campus.reserve("all-week", 1, 0, term="undated", accept=True)
    site = PublicSite(campus, tmp_path)
    for path in ("/horario?", "/horario/semana?aula=A1&", "/horario/semana?programa=Sistemas&"):
        assert "Sistemas, all day" in site.send(f"{path}periodo=undated").text


def test_setting_is_off_by_default_and_survives_a_rewrite_of_the_file(tmp_path):
    file = tmp_path / "aulario.toml"
    for web, is_public in (('hosts = ["rooms.example.edu"]', False), ("public_timetable = true", True)):
        file.write_text(f"[web]\n{web}\n")
        file.write_text(render_toml(load(file, {}, {}), tmp_path))
        assert load(file, {}, {}).web.public_timetable == is_public


def test_free_now_is_about_today_also_between_terms(site, monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", "2027-05-03 09:00")
    assert "<h1>Friday, April 9</h1>" in site.send("/horario").text
    assert "<h1>Monday, May 3</h1>" in site.send("/horario?desde=ahora").text
