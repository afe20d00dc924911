"""Names with characters that have a meaning in URLs."""

from urllib.parse import parse_qs, urlencode, urlsplit

from tests.web.client import Upload

TERM, ROOM, BUILDING, COURSE = "Summer I & II #1+", "R&D #2+", "A&B #3+", "Q&A #4+"
NAMES = {"periodo": TERM, "aula": ROOM, "edificio": BUILDING, "programa": COURSE}


def test_redirects_and_links_keep_names_whole(site, browse):
    page = browse("/periodos", language="en")
    rooms = Upload("rooms.csv", f"Room,Building,Seats\n{ROOM},{BUILDING},30\n".encode())
    page.fill("#periodo", TERM)
    page.upload("#archivo", rooms)
    page.click("Preview")
    assert page.submit().status == 200
    assert parse_qs(urlsplit(page.url).query)["periodo"] == [TERM]

    site.run("term", "dates", TERM, "2026-08-03", "2026-11-28")
    site.run("request", COURSE, 1, 0, "--faculty", 1, "--term", TERM, "--when", "Mo-Su 10-12")
    waiting, visited, found = [f"/hoy?{urlencode({'periodo': TERM})}"], set(), set()
    waiting.append(f"/aulas/semana?{urlencode({'periodo': TERM, 'programa': COURSE})}")
    while waiting:
        url = waiting.pop()
        assert page.goto(url).status < 400, url
        for link in page.find_all("a[href^='/']"):
            path, query = urlsplit(link["href"])[2:4]
            fields = parse_qs(query)
            for name in fields.keys() & NAMES.keys():
                if NAMES[name].startswith(fields[name][0].strip()):  # a name that is not encoded is cut short
                    assert fields[name] == [NAMES[name]], (url, link)
                    found.add(name)
            kind = path, frozenset(fields)
            if kind not in visited and "." not in path and fields.get("periodo", [TERM]) == [TERM]:
                visited.add(kind)
                waiting.append(link["href"])
    assert found == NAMES.keys()
