"""Calendar applications accept a changed event only if its SEQUENCE rises."""

import re

from icalendar import Calendar

from tests.web.requesters import linked_requester

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}


def test_new_time_zone_revises_every_event_of_every_kind_of_calendar(site, tmp_path):
    site.run("term", "dates", site.cluster.config.term, "2026-10-19", "2026-11-13")
    site.run("term", "rules", site.cluster.config.term, "--open-to", "everyone")
    (tmp_path / "list.csv").write_text("Faculty,Course,Hours,Accounts\n1,Algebra,Tu 10-12,ana@example.edu")
    site.run("import", tmp_path / "list.csv", "--yes")
    site.run("room", "move", "B01-C01", "B01-C02", "--on", "2026-10-27", "--reason", "leak")
    lecturer = linked_requester(site, "ana@example.edu")
    lecturer.click("Add to my calendar")
    urls = [lecturer.value("#enlace"), "/mi-semana.ics", "/aulas/semana.ics?programa=Algebra"]
    for subject in (("B01-C01",), ("--building", "B01"), ("--program", "Algebra")):
        urls += re.findall(r"/calendario/\S+\.ics", site.run("web", "calendar", "new", *subject))

    def events_in_zone(zone):
        site.run("term", "zone", zone)
        site.wait_for_newest_event()
        calendars = {url: Calendar.from_ical(lecturer.get(url).text) for url in urls}
        return {(url, event["UID"]): event for url in urls for event in calendars[url].walk("VEVENT")}

    before, after = events_in_zone("Asia/Tokyo"), events_in_zone("America/Bogota")
    assert len({url for url, _ in before}) == 6
    for key, event in before.items():
        assert after[key]["DTSTART"] != event["DTSTART"], key
        assert after[key]["SEQUENCE"] == event["SEQUENCE"] + 1, key
