"""The route that keeps a copy of a student's timetable in a cookie."""

import json
import zlib
from base64 import urlsafe_b64encode
from hashlib import shake_128
from http.cookies import SimpleCookie
from urllib.parse import urlencode

import pytest

from tests.unit.rooms.spring_campus import SpringCampus
from tests.web.public_site import PublicSite

PATH, NAME = "/horario/guardado", "aulario-http-timetable"


@pytest.fixture
def site(tmp_path):
    return PublicSite(SpringCampus(), tmp_path)


def post(site, sections, **headers):
    return site.send(PATH, "POST", urlencode({"grupo": sections}, doseq=True), **headers)


def cookie_header(reply):
    return dict(reply.headers).get(b"set-cookie", b"").decode()


def restore(site, value):
    return json.loads(site.send(PATH, cookie=f"{NAME}={value}").text)


def twenty_keys(name_length):
    names = (shake_128(bytes([number])).hexdigest(name_length // 2) for number in range(20))
    return [f"{name}~2027-1~1" for name in names]


@pytest.mark.parametrize("sections", [["Cálculo; I~2027-1~1", '"物理" 01'], twenty_keys(200)], ids=["odd", "long"])
def test_cookie_restores_the_sections_and_is_sent_only_to_its_route(site, sections):
    header = cookie_header(post(site, sections))
    cookie = SimpleCookie(header)[NAME]
    assert len(header) <= 4_096
    assert (cookie["path"], cookie["httponly"], cookie["samesite"]) == (PATH, True, "lax")
    assert restore(site, cookie.value) == sections
    assert (b"cache-control", b"no-store") in site.send(PATH).headers


@pytest.mark.parametrize("sections", [[], twenty_keys(400)], ids=["empty", "too-large"])
def test_timetable_that_is_not_stored_deletes_the_earlier_one(site, sections):
    assert SimpleCookie(cookie_header(post(site, sections)))[NAME]["max-age"] == "0"


def test_refused_post_leaves_the_cookie(site):
    replies = [post(site, ["Algebra A"], **{"sec-fetch-site": origin}) for origin in ("cross-site", "same-site")]
    replies.append(post(site, [*twenty_keys(10), "Algebra A"]))
    assert [(reply.status, cookie_header(reply)) for reply in replies] == [(403, ""), (403, ""), (400, "")]


def test_damaged_cookie_is_an_empty_timetable(site):
    whole = SimpleCookie(cookie_header(post(site, twenty_keys(10))))[NAME].value
    oversized, binary = (urlsafe_b64encode(zlib.compress(data)).decode() for data in (b"a" * 100_000, b"\xff"))
    for value in ("", "a", "é", whole[:-20], oversized, binary):
        assert restore(site, value) == []
