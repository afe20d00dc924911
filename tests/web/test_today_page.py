"""Today shows today, in a term and between terms, and `aulario today` lists the same decisions."""

import pytest

from tests.web.requesters import COORDINATOR, OPERATOR, TERM, ProxyClient, ask_through_api, proxied_site

pytestmark = pytest.mark.slow

YEAR = "Year 2026-08-03"
IN_TERM, BETWEEN_TERMS, BEFORE_THE_YEAR = "2026-11-04 09:30", "2027-01-06 09:30", "2026-07-15 09:30"
BOOKINGS = (
    (TERM, "Algebra", "We 9-11"),
    (TERM, "Exam", "2026-11-04 12-13"),
    *((TERM, f"Viva {hour}", f"2026-11-05 {hour}:00-{hour + 1}:00") for hour in range(8, 20)),
    (YEAR, "Talk", "2027-01-06 9-11"),
    (YEAR, "Workshop", "2027-01-06 9-10"),
    (YEAR, "Choir", "We 18-19"),
)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Ash is closed on January 6, so the gala has no room, and the conference only two of its three."""
    directory = tmp_path_factory.mktemp("c")
    rooms = directory / "rooms.csv"
    rooms.write_text("Room,Seats\nOak,30\nElm,40\nAsh,50\n")
    with proxied_site(directory / "c") as site:
        for term, first, last in (
            (TERM, "2026-08-03", "2026-11-27"),
            ("Spring", "2027-01-20", "2027-05-07"),
            (YEAR, "2026-08-03", "2027-08-01"),
            ("Year 2027-08-02", "2027-08-02", "2028-07-30"),
        ):
            site.run("term", "open", term, "--rooms", rooms, "--yes")
            site.run("term", "dates", term, first, last)
            site.run("term", "rules", term, "--open-to", "everyone")
        for term, name, when in BOOKINGS:
            site.run("request", name, 1, 0, "--faculty", 1, "--when", when, "--seats", 20, "--term", term)
        site.run("request", "Gala", 1, 0, "--faculty", 1, "--when", "2027-01-06 12-13", "--seats", 50, "--term", YEAR)
        site.run("request", "Conference", 3, 0, "--faculty", 1, "--when", "2027-01-06 14-17", "--term", YEAR)
        site.run(
            "room", "close", "Ash", "--term", YEAR, "--on", "2027-01-06", "--reason", "pipe", "--move",
            "--allow-unplaced", "--yes",
        )  # fmt: skip
        site.run("request", "Crowd", 4, 0, "--faculty", 2, "--when", "Mo 8-9", "--term", "Spring", code=1)
        yield site


def today_page(site, now, query="", language="en"):
    site.cluster.set_time(now)
    return site.browse(f"/hoy{query}", language=language)


def cells_by_hour(page):
    return dict(enumerate(page.find_all(".hourly tbody tr")[0].find_all("td"), 8))


def test_between_terms_the_grid_and_the_calendar_show_today(site, check_look):
    page = today_page(site, BETWEEN_TERMS)
    assert page.text("#summary") == (
        "Term Spring begins in 14 days, on January 20. From 9:00 to 10:00, 2 of 3 rooms are in use."
    )
    assert page.text("#free .days span") == "Wednesday, January 6"
    assert page.text("#months") == "December 2026 – January 2027"
    assert page.find("#dates [aria-current]")["href"] == "/aulas?fecha=2027-01-06"
    assert page.link("Book a room")["href"] == "/pedir/aula"
    assert cells_by_hour(page)[8].find("a")["href"] == "/aulas?fecha=2027-01-06&desde=08:00"
    check_look(today_page(site, BETWEEN_TERMS, language="es"), "today-in-january")


def test_color_is_strongest_when_no_room_is_free(site):
    cells = cells_by_hour(today_page(site, BETWEEN_TERMS))
    colors = [(cells[hour].text(), cells[hour]["class"]) for hour in (8, 10, 9)]
    assert colors == [("2", "scarce-0"), ("1", "scarce-1"), ("0", "scarce-3")]


def test_arrows_lead_from_a_term_into_the_days_after_it_unless_the_address_names_the_term(site):
    page = today_page(site, IN_TERM, "?fecha=2026-11-27")
    page.click("Next day")
    assert page.text("#free .days span") == "Saturday, November 28"
    assert not today_page(site, IN_TERM, f"?periodo={TERM}&fecha=2026-11-27").count("#after")


def test_term_in_the_address_keeps_its_own_grid(site):
    page = today_page(site, BETWEEN_TERMS, "?periodo=Spring")
    assert page.text("#free .days span") == "Wednesday, January 20"
    assert page.link("Book a room")["href"] == "/pedir/aula?periodo=Spring"


def test_without_a_term_or_year_nothing_is_booked_today(site):
    page = today_page(site, BEFORE_THE_YEAR)
    assert page.text("#events .lead") == "Nothing is booked today."
    assert page.text("#free .days span") == "Monday, August 3"
    assert page.text("#months") == "August 2026"


def test_events_of_the_term_and_the_year_are_listed_without_weekly_classes(site):
    page = today_page(site, IN_TERM)
    assert page.texts("#events li > *") == ["12:00–13:00", "Exam", "Oak", "18:00–19:00", "Choir", "Oak"]
    page.click("Exam")
    assert "Oak" in page.text("h1")


def test_event_has_one_row_with_all_its_rooms_or_a_warning(site):
    page = today_page(site, BETWEEN_TERMS)
    assert page.find("#events li", "Conference").text() == "14:00–17:00 Conference Oak, Elm"
    assert page.find("#events li", "Gala").text(".problem") == "No room"


@pytest.mark.parametrize(("time", "first"), [("07:00", 8), ("09:30", 9), ("21:00", 10)])
def test_long_list_of_events_drops_those_that_have_ended_first(site, time, first):
    page = today_page(site, f"2026-11-05 {time}")
    assert page.texts("#events li a") == [f"Viva {hour}" for hour in range(first, first + 10)]
    assert page.link("2 more in the calendar")["href"] == "/aulas?fecha=2026-11-05"


@pytest.mark.parametrize(
    ("user", "now", "day"),
    [
        (COORDINATOR, IN_TERM, 11),
        (COORDINATOR, BETWEEN_TERMS, 12),
        (OPERATOR, IN_TERM, 13),
        (OPERATOR, BETWEEN_TERMS, 14),
    ],
)
def test_request_between_terms_is_approved_on_today_and_then_listed_as_an_event(site, user, now, day):
    site.cluster.set_time(now)
    ask_through_api(site, f"lecturer{day}@example.edu", "Elm", f"Defense {day}", f"2027-01-{day}")
    page = ProxyClient(site, user, "/hoy")
    assert f"January {day}" in page.find("#approvals li", f"Defense {day}").text()
    assert f"Defense {day}" not in today_page(site, f"2027-01-{day} 08:00").text("#events")

    site.cluster.set_time(now)
    page.check(f"Defense {day}")
    page.click("Approve selected")
    assert page.text("#answers.done") == f"Defense {day}: approved in Elm."
    assert f"Defense {day}" in today_page(site, f"2027-01-{day} 08:00").text("#events")


@pytest.mark.parametrize(("day", "further"), [("2026-11-04", []), ("2027-01-05", [("Spring", "Crowd")])])
def test_command_lists_what_the_page_lists(site, day, further):
    rows = [(row["term"], row["section"] or row["room"]) for row in site.rows("today", "--on", day)]
    assert rows == [*further, (YEAR, "Gala"), (YEAR, "Conference"), (YEAR, "Ash")]
    page = today_page(site, f"{day} 09:00")
    assert all(name in page.text("#decide") + page.text("#decided") for _, name in rows)

    table = site.run("today", "--on", day)
    assert "Conference" in table
    assert "Nothing needs a decision" not in table
    assert "Year 2027" not in table


def test_command_with_a_term_lists_only_that_term(site):
    assert site.rows("today", "--term", TERM, "--on", "2026-11-04") == []
