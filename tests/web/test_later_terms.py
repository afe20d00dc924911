"""A room's changed seats, features and reservations go to later terms, and to the time between terms."""

import asyncio
import shlex

import pytest

from nodes.rooms.wire.messages import OpenRequest
from ops.web.actions.commands import CommandSender
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from tests.process.running_cluster import aulario
from tests.web.room_lists import JUNE, edit_form, open_year, room_in_terms, room_list, seats, term_open, upload
from tests.web.two_terms import SETTINGS as SETTINGS
from tests.web.two_terms import YEAR, import_courses, open_term, site_with_two_terms

NEXT_YEAR = "Year 2027-08-30"


@pytest.fixture
def site(tmp_path):
    with site_with_two_terms(tmp_path) as site:
        yield site


@pytest.fixture
def site_before_upgrade(tmp_path, monkeypatch):
    """At format level 6, a new room list makes the releases of imports irreversible."""
    monkeypatch.setattr("nodes.rooms.server.frontend.NEWEST_LEVEL", SIXTH_LEVEL)
    with site_with_two_terms(tmp_path) as site:
        yield site


def test_only_the_changed_values_are_copied(site, check_look):
    open_year(site)
    term_open(site, "Spring", room_list(Ash="40,piano,", Elm="35,,"), "--this-term")
    page = upload(site, "Fall", room_list(Ash="20,projector,1", Fir=None, Yew="15,,"), language="es")
    assert page.texts("#later-terms li > b") == ["Spring", "Entre periodos"]
    assert "Chemistry A" in page.find("#later-terms li", "Spring").text()
    assert "Year" not in page.text("main")
    check_look(page, "later-terms")
    page.select("#renombra-1", "no")
    for _ in ("preview with the answer", "save"):
        page.submit()
    ash = room_in_terms(site, "Ash")
    assert [ash[term].labels for term in ("Spring", YEAR)] == [("piano", "projector"), ("projector",)]
    assert {(room.seats, room.kept_for[0].faculty_id) for room in ash.values()} == {(20, 1)}
    assert seats(site) == {"Fall": 40, "Spring": 35, YEAR: 40}
    assert set(seats(site, "Fir")) == {"Spring", YEAR}
    assert set(seats(site, "Yew")) == {"Fall", YEAR}


def test_earlier_and_ended_terms_keep_their_rooms(site):
    open_year(site)
    open_term(site, "Summer", "2026-06-01", "2026-07-31")
    term_open(site, "Undated", room_list())
    upload(site, "Spring", room_list(Elm="20,,")).submit()
    assert seats(site) == {"Summer": 40, "Fall": 40, "Spring": 20, "Undated": 20, YEAR: 20}
    site.cluster.set_time("2027-01-05 09:00")
    upload(site, "Summer", room_list(Elm="30,,")).submit()
    assert seats(site) == {"Summer": 30, "Fall": 40, "Spring": 30, "Undated": 30, YEAR: 30}


def test_a_new_term_is_compared_with_the_newest_one(site):
    open_year(site)
    page = upload(site, "Next", room_list(Elm="20,,"))
    assert "from the rooms of Spring" in page.text("#later-terms")
    page.submit()
    assert seats(site) == {"Fall": 40, "Spring": 40, "Next": 20, YEAR: 20}


def test_an_unticked_checkbox_changes_only_the_term(site):
    page = upload(site, "Fall", room_list(Elm="20,,"))
    page.uncheck("[name=posteriores]")
    page.submit()
    assert seats(site) == {"Fall": 20, "Spring": 40}


def test_a_refused_list_changes_no_term(site):
    page = upload(site, "Fall", room_list(Ash=None, Elm="20,,"))
    assert "Ash" in page.text("#occupied")
    refusal = page.post(page.url, {"posteriores": "1"})  # as from a preview that is older than Ash's bookings
    assert "rechazo=NOT_FREE" in refusal.url and "Nothing was changed" in refusal.text
    code, errors = term_open(site, "Fall", room_list(Ash=None, Elm="20,,"), "--later-terms")
    assert (code, "--renamed" in errors) == (1, True)
    assert seats(site) == {"Fall": 40, "Spring": 40}


def test_an_open_preview_keeps_a_colleagues_changes_and_asks_about_the_same_room(site, check_look):
    page = upload(site, "Fall", room_list(Elm="20,,"))
    term_open(site, "Fall", room_list(Oak="50,,", Yew="15,,"))
    page.submit()
    assert (seats(site), seats(site, "Oak")) == ({"Fall": 20, "Spring": 20}, {"Fall": 50, "Spring": 50})
    assert seats(site, "Yew") == {"Fall": 15}

    page = upload(site, "Fall", room_list(Elm="25,,", Oak="50,,", Yew="15,,"))
    term_open(site, "Spring", room_list(Elm="30,,", Oak="50,,"))
    page.submit()
    assert "the same rooms in term Spring: Elm" in page.text("[role=alert]")
    assert ("30 → 25" in page.text("#later-terms"), seats(site)) == (True, {"Fall": 20, "Spring": 30})
    check_look(page, "room-list-changed")
    page.submit()
    assert seats(site) == {"Fall": 25, "Spring": 25}


def test_a_preview_is_shown_again_if_a_new_class_would_lose_its_seats(site):
    page = upload(site, "Fall", room_list(Elm="20,,"))
    import_courses(site, "Spring", "Chemistry,A,30,Tu 8-10,Ash", "Logic,A,30,We 8-10,Elm")
    page.submit()
    assert ("since the preview" in page.text("[role=alert]"), "Logic" in page.text("#later-terms")) == (True, True)
    assert seats(site) == {"Fall": 40, "Spring": 40}


def test_an_upload_for_a_term_that_was_opened_meanwhile_is_shown_again(site):
    page = upload(site, "Next", room_list(Yew="15,,"))
    term_open(site, "Next", room_list(Teak="70,,"))
    page.submit()
    assert ("has just opened term Next" in page.text("[role=alert]"), seats(site, "Yew")) == (True, {})
    page.submit()
    assert (seats(site, "Yew"), seats(site, "Teak")) == ({"Next": 15}, {"Next": 70})


def test_a_list_that_is_overtaken_on_its_way_to_the_primary_is_sent_again(site, monkeypatch):
    send = CommandSender.send_admin_command
    colleagues_lists = [room_list(Oak="50,,")]

    async def overtake(sender, role, request, *arguments):
        if isinstance(request, OpenRequest) and colleagues_lists:
            await asyncio.to_thread(term_open, site, "Spring", colleagues_lists.pop())
        return await send(sender, role, request, *arguments)

    page = upload(site, "Fall", room_list(Elm="20,,"))
    monkeypatch.setattr(CommandSender, "send_admin_command", overtake)
    page.submit()
    assert (seats(site), seats(site, "Oak")) == ({"Fall": 20, "Spring": 20}, {"Fall": 40, "Spring": 50})


def test_the_command_copies_changes_unless_it_is_limited_to_one_term(site):
    open_year(site)
    assert term_open(site, "Fall", room_list(Elm="30,,"), "--this-term")[0] == 0
    assert seats(site) == {"Fall": 30, "Spring": 40, YEAR: 40}

    renamed = room_list(Fir=None, Curie="12,,")
    code, errors = term_open(site, "Fall", renamed, "--all-terms", "--renamed", "Fir=Curie")
    assert (code, "Also change in term Spring: Curie: seats 10 → 12" in errors) == (0, True)
    assert seats(site, "Curie") == {"Fall": 12, "Spring": 12, YEAR: 12}


def test_a_year_that_is_opened_later_has_the_newest_values(site):
    term_open(site, "Spring", room_list(Elm="20,,"))
    term_open(site, "Fall", room_list(Oak="50,,"))
    term_open(site, "Next", room_list(Oak="50,,", Fir="12,,"))
    open_year(site)
    assert [seats(site, room)[YEAR] for room in ("Elm", "Oak", "Fir")] == [20, 50, 10]  # Fir grows only after the year
    term_open(site, YEAR, room_list(Elm="25,,", Oak="50,,", Fir="12,,"))
    open_year(site, "2028-01-11")
    assert [seats(site, room)[NEXT_YEAR] for room in ("Elm", "Oak", "Fir")] == [25, 50, 12]


@pytest.mark.parametrize(("years", "last"), [((), "2027-08-29"), ((JUNE, "2028-01-11"), "2028-08-27")])
def test_a_removed_room_can_be_closed_between_terms(site, check_look, years, last):
    for day in years:
        open_year(site, day)
    page = upload(site, "Spring", room_list(Oak=None), language="es")
    url = page.find("#removed-rooms a")["href"]
    page.submit()
    assert page.find("#removed-rooms a")["href"] == url
    check_look(page, "removed-rooms")
    page.goto(url)
    assert (page.value("#desde"), page.value("#hasta")) == ("2027-01-18", last)
    page.fill("#motivo", "now an office")
    page.submit()
    page.submit()
    assert "now an office" in site.browse(f"/aulas/semana?aula=Oak&fecha={JUNE}").text("#schedule")


def test_the_command_prints_the_closure_of_a_removed_room(site):
    open_year(site)
    _, errors = term_open(site, "Spring", room_list(Oak=None))
    command = shlex.split(errors.split("`")[1])
    assert aulario(*command[1:], "--yes").returncode == 0
    assert "no longer in use" in site.browse(f"/aulas/semana?aula=Oak&fecha={JUNE}").text("#schedule")


def test_the_end_of_an_undo_is_named_only_where_an_import_released_bookings(site_before_upgrade, tmp_path):
    site = site_before_upgrade
    import_courses(site, "Spring", "Chemistry,A,30,Tu 8-10,Ash", "Logic,A,30,We 8-10,Ash")
    assert "undoing" not in upload(site, "Fall", room_list(Elm="20,,")).text("main")
    courses = tmp_path / "courses.csv"
    courses.write_text("Course,Section,Students,Hours,Room\nChemistry,A,30,Tu 8-10,Ash")
    site.run("import", courses, "--term", "Spring", "--faculty", 1, "--keep-rooms", "--release-missing", "--yes")
    page = upload(site, "Fall", room_list(Elm="20,,"))
    assert (page.count("#ends-undo"), "undoing" in page.text("#later-terms")) == (0, True)
    assert upload(site, "Spring", room_list()).count("#ends-undo") == 0
    assert upload(site, "Spring", room_list(Elm="20,,")).count("#ends-undo") == 1
    assert "undoing an import in term Spring" in term_open(site, "Fall", room_list(Elm="20,,"), "--later-terms")[1]
    assert upload(site, "Spring", room_list()).count("#ends-undo") == 0


def test_new_rooms_and_names_end_an_undo_between_terms(site_before_upgrade, tmp_path):
    site = site_before_upgrade
    open_year(site)
    resits = tmp_path / "resits.csv"
    for rows in ("Logic,A,30,2027-01-11,8-10\nLaw,A,30,2027-01-12,8-10", "Logic,A,30,2027-01-11,8-10"):
        resits.write_text(f"Course,Section,Students,Date,Hours\n{rows}")
        site.run("import", resits, "--term", YEAR, "--faculty", 1, "--release-missing", "--yes")
    assert upload(site, "Spring", room_list(Yew="15,,")).count("#ends-undo-between") == 1
    assert "undoing" in upload(site, "Spring", room_list(Oak=None, OAK="40,,")).text("#other-terms")


@pytest.mark.parametrize(
    ("day", "changed_terms"),
    [("2026-11-04", {"Fall", "Spring", YEAR}), ("2027-01-06", {"Spring", YEAR}), (JUNE, {YEAR})],
)
def test_a_room_is_edited_from_its_week(site, check_look, day, changed_terms):
    open_year(site)
    page = edit_form(site, "Elm", day, language="es")
    assert page.value("#puestos") == "40"
    page.fill("#caracteristicas", "projector, Projector")
    page.check("[name=facultad]")
    check_look(page, "room-edit")
    page.submit()
    assert "Year" not in page.text("main")
    check_look(page, "room-edit-preview")
    page.submit()
    assert (page.text("h1"), page.value("[name=fecha]")) == ("Elm", day)
    rooms = room_in_terms(site, "Elm")
    for term in ("Fall", "Spring", YEAR):
        expected = (("projector",), 1) if term in changed_terms else ((), 0)
        assert (rooms[term].labels, len(rooms[term].kept_for)) == expected


def test_an_edit_keeps_what_was_typed_and_what_others_saved(site):
    page = edit_form(site, "Elm", "2026-11-04")
    page.fill("#puestos", "many")
    page.fill("#caracteristicas", "piano")
    assert page.submit().status == 400
    assert ("whole number" in page.text("#puestos-error"), page.value("#caracteristicas")) == (True, "piano")
    page.fill("#puestos", "20")
    page.submit()
    page.click("Back")
    assert page.value("#puestos") == "20"
    page.submit()
    term_open(site, "Fall", room_list(Oak="50,,"), "--this-term")
    page.reload()
    page.submit()
    assert (seats(site), seats(site, "Oak")) == ({"Fall": 20, "Spring": 20}, {"Fall": 50, "Spring": 40})


def test_a_joined_room_follows_the_reservations_of_its_parts(site):
    for term in ("Fall", "Spring"):
        term_open(site, term, room_list(**{"Oak+Fir": "50,,"}))
    assert edit_form(site, "Oak%2BFir", "2026-11-04").count("[name=facultad]") == 0
    page = edit_form(site, "Oak", "2026-11-04")
    page.check("[name=facultad]")
    page.submit()
    page.submit()
    assert [len(room.kept_for) for room in room_in_terms(site, "Oak+Fir").values()] == [1, 1]


def test_only_operators_are_offered_the_edit_of_an_open_term(site):
    week = "/aulas/semana?aula=Elm&periodo=Spring"
    for url in (week, f"{week}&vista=tipica"):
        assert site.browse(url, language="en").links("Edit the room")
        assert not site.browse(url, "faculty:1", language="en").links("Edit the room")
    site.run("term", "close", "Spring", "--drop-meetings", "--yes")
    assert not site.browse(week, language="en").links("Edit the room")


def test_pages_do_not_name_the_year_that_has_a_rooms_other_name(site):
    open_year(site)
    page = upload(site, "Spring", room_list(Oak=None, OAK="40,,"))
    assert "In Between terms (" in page.text("#other-terms")
    assert "calendar" not in page.text("main")
