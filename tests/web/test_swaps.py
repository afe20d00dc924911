"""Swap the rooms of two classes from the forms that move one."""

from itertools import count

import pytest

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}
NUMBERS = count(1)
ROOMS = "Room,Building,Seats,Equipment\n{0}-A,{0},30,\n{0}-B,{0},50,projector\n{0}-C,{0},90,\n"


class Term:
    """A running term with the rooms A, B and C. It has one past Tuesday, and three to come."""

    def __init__(self, site, directory, *, has_dates=True):
        self.site, self.name, self.urls = site, f"S{next(NUMBERS)}", {}
        (directory / "rooms.csv").write_text(ROOMS.format(self.name))
        site.run("term", "open", self.name, "--rooms", directory / "rooms.csv", "--yes")
        if has_dates:
            site.run("term", "dates", self.name, "2026-10-12", "2026-11-13", "--pause", "2026-11-03 Holiday")

    def book(self, name, when="Tue 10-12", *options, faculty=1, seats=20):
        """Book the smallest suitable room."""
        options += ("--seats", seats) if seats else ()
        options += "--faculty", faculty, "--term", self.name, "--transaction-id", self.name + name, "--whole-term"
        [result] = self.site.rows("request", name, 1, 0, "--when", when, *options)
        self.urls[name] = f"/solicitudes/{result['recibo']['seq'] - 1}"

    def rooms(self, name):
        """Return the room of each meeting that the booking's page lists, such as `ABAA`."""
        page = self.site.browse(self.urls[name], language="en")
        return "".join(text[-1] for text in page.texts(".meeting-list a"))

    def meeting_form(self, *roles, series=False):
        page = self.site.browse(self.urls["Algebra"], *roles, language="en")
        if series:
            page.check("This and all later meetings")
        page.click("Move to another room")
        return page

    def room_form(self, *roles, series=False):
        url = f"/aulas/corregir?periodo={self.name}&accion=mover&aula={self.name}-A&cuando=Tue 10-12"
        return self.site.browse(url if series else f"{url}&desde=2026-10-20&hasta=2026-10-20", *roles, language="en")


@pytest.fixture
def term(site, tmp_path):
    term = Term(site, tmp_path)
    term.book("Algebra")
    return term


@pytest.fixture(params=["meeting_form", "room_form"])
def open_form(request, term):
    return getattr(term, request.param)


def offered(page):
    return [button["value"][-1] for button in page.find_all("#swaps button")]


def choose(page):
    page.click(page.find("#swaps button", "Biology"))


def confirm(page):
    page.submit()
    assert page.text("#summary").startswith("Done.")


@pytest.mark.parametrize(
    ("series", "algebra", "biology"),
    [(False, "ABAA", "BBABBB"), (True, "ABBB", "BBABAB")],
    ids=["date", "series"],
)
def test_coordinator_swaps_only_colliding_meetings_and_undoes_both_moves(term, open_form, series, algebra, biology):
    term.book("Biology", "Tue Thu 11-13")
    page = open_form("faculty:1", series=series)
    choose(page)
    effects = page.text("#effects, #placed")
    assert "Algebra" in effects and "Biology" in effects
    assert term.rooms("Algebra") == "AAAA"
    confirm(page)
    assert (term.rooms("Algebra"), term.rooms("Biology")) == (algebra, biology)
    page.click("Undo")
    confirm(page)
    assert (term.rooms("Algebra"), term.rooms("Biology")) == ("AAAA", "BBBBBB")


def test_longer_meeting_must_not_hit_a_third_class(term, open_form):
    term.book("Biology", "Tue 11-13")
    term.book("Talk", "Oct 27 12-13")
    assert (offered(open_form()), offered(open_form(series=True))) == (["B"], [])


def test_room_that_two_bookings_block_is_not_offered(term, open_form):
    term.book("Biology", "Tue 10-11")
    term.book("Talk", "Oct 27 11-12")
    assert (offered(open_form()), offered(open_form(series=True))) == (["B"], [])


@pytest.mark.parametrize(("seats", "options"), [(31, ()), (0, ()), (20, ("--need", "projector"))])
def test_both_classes_must_fit_their_new_rooms(term, seats, options):
    term.book("Biology", "Tue 10-12", *options, seats=seats)
    assert offered(term.meeting_form()) == []
    term.urls["Algebra"] = term.urls["Biology"]
    assert offered(term.meeting_form()) == []


def test_only_an_operator_swaps_classes_of_two_faculties(term, open_form):
    term.book("Biology", faculty=2)
    term.book("Chemistry")
    operator, coordinator = open_form(), open_form("faculty:1")
    assert (offered(operator), offered(coordinator)) == (["B", "C"], ["C"])
    button = coordinator.find("#swaps button")
    button.node.attrs["value"] = operator.find("#swaps button", "Biology")["value"]
    coordinator.click(button)
    assert coordinator.count("[role=alert]") == 1 and coordinator.count("#summary") == 0
    choose(operator)
    assert coordinator.get(operator.url).status == 403
    confirm(operator)
    assert coordinator.get(operator.link("Undo")["href"]).status == 403


def test_outdated_form_or_preview_does_not_move_a_new_occupant(site, term, open_form):
    term.book("Biology")
    form, preview = open_form(), open_form()
    choose(preview)
    site.run("change", f"{term.name}Biology", "--when", "Wed 10-12", "--whole-term")
    term.book("Chemistry")
    choose(form)
    preview.submit()
    assert form.count("[role=alert]") == preview.count("[role=alert]") == 1
    assert (term.rooms("Algebra"), term.rooms("Chemistry")) == ("AAAA", "BBBB")


def test_nothing_moves_if_a_third_class_takes_the_vacated_room_first(term, open_form):
    term.book("Biology", "Tue 11-13")
    choose(page := open_form())
    term.book("Talk", "Oct 20 12-13")
    page.submit()
    assert "Talk" in page.text("[role=alert]")
    assert (term.rooms("Algebra"), term.rooms("Biology")) == ("AAAA", "BBBB")


def test_swapped_series_stay_swapped_in_a_longer_term(site, term, open_form):
    term.book("Biology")
    choose(page := open_form(series=True))
    confirm(page)
    site.run("term", "dates", term.name, "2026-10-12", "2026-11-20")
    assert (term.rooms("Algebra")[-1], term.rooms("Biology")[-1]) == ("B", "A")
    site.run("audit", "check")


def test_classes_swap_in_a_term_without_dates(site, tmp_path):
    term = Term(site, tmp_path, has_dates=False)
    term.book("Algebra")
    term.book("Biology")
    choose(page := term.room_form("faculty:1", series=True))
    confirm(page)
    page.goto(term.urls["Biology"])
    assert page.text("h1") == f"Biology in {term.name}-A"


def test_swaps_fit_a_phone_and_are_accessible(term, open_form, browse, check_look):
    term.book("Biology")
    check_look(browse(open_form().url, language="es"), f"swaps-{open_form.__name__}")


def test_five_best_fits_come_first_with_their_sizes(site, term, open_form, check_look, tmp_path):
    more_rooms = "".join(f"{term.name}-{number},{term.name},{30 + number},\n" for number in range(1, 7))
    (tmp_path / "rooms.csv").write_text(ROOMS.format(term.name) + more_rooms)
    site.run("term", "open", term.name, "--rooms", tmp_path / "rooms.csv", "--yes")
    for number, size in enumerate((5, 30, 10, 28, 20, 26), 1):
        term.book(f"Class{number}", seats=size)
    page = open_form()
    assert offered(page) == list("246531")
    assert page.texts("#swaps details:not([open]) button b") == ["Class1 5 students"]
    check_look(site.browse(page.url.removeprefix(site.url)), f"swaps-{open_form.__name__}")
