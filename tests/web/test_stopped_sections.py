"""The upload page explains why a section is stopped, and lets a person apply its rows anyway."""

import pytest

from tests.web.client import Upload

DAYS = "09-07", "09-14", "09-21", "09-28", "10-05", "10-12"


@pytest.mark.parametrize(
    ("language", "button", "phrases"),
    [
        ("en", "Use the list's", ["Art 1 would meet", "September 21", "cancelled by hand", "press “{}”"]),
        ("es", "Usar lo de la lista", ["Art 1 tendría", "21 de septiembre", "canceló a mano", "pulse «{}»"]),
    ],
)
def test_conflict_names_a_button_that_applies_the_row(site, browse, tmp_path, language, button, phrases):
    term = f"Stopped-{language}"
    (tmp_path / "rooms.csv").write_text(f"Room,Seats\n{language}-1,40\n{language}-2,60\n")
    site.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", term, "2026-08-31", "2026-12-18")

    def listed(room):
        lines = [f"1,Art,1,20,2026-{day},8-10,{language}-{room if day == '09-21' else 1}\n" for day in DAYS]
        return "Faculty,Course,Section,Students,Date,Hours,Room\n" + "".join(lines)

    def allocations():
        return site.rows("allocations", "--term", term)

    (tmp_path / "list.csv").write_text(listed(1))
    site.run("import", tmp_path / "list.csv", "--term", term, "--keep-rooms", "--yes")
    booking_id = allocations()[0]["transaction_id"]
    site.run("release", booking_id, "--faculty", 1, "--on", "2026-09-21", "--reason", "ill")

    page = browse("/pedir/lista", language=language)
    page.select("#periodo", term)
    page.upload("#archivo", Upload("list.csv", listed(2).encode()))
    page.submit()
    assert [phrase for phrase in phrases if phrase.format(button) not in page.text("#changes")] == []
    page.click(page.find("#answers-1").buttons(button)[0])
    page.submit()
    assert sorted(row["classrooms"] for row in allocations()) == [[f"{language}-1"], [f"{language}-2"]]
