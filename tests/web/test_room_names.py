"""A room has one name in terms that overlap."""

import shutil
from dataclasses import replace
from datetime import date

import pytest

from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import DatesRequest, OpenRequest, Res
from ops.services.errors import InvalidInput
from ops.services.plans import Actor
from ops.services.terms.opening import TermRoomList
from ops.services.terms.renames import RoomListChange
from ops.services.terms.room_names import RoomNames
from ops.services.terms.years import Year, merge_room_lists, plan_year_opening
from ops.text.translations import get_translations
from projections.rooms.domain.catalog import Catalog, Room, default_catalog
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import last_day_of_year
from tests.process.running_cluster import aulario
from tests.web.registrar import FALL, OCTOBER, SPRING, Registrar


@pytest.fixture
def registrar(site, tmp_path):
    registrar = Registrar(site, tmp_path)
    yield registrar
    registrar.close_all()


def catalog_of(*names):
    rooms = []
    for name in names:
        parts = tuple(name.split("+"))
        is_joined = len(parts) > 1 and set(parts) <= set(names)
        rooms.append(Room(name, "classroom", "Campus", 40, parts=parts if is_joined else ()))
    return Catalog.in_given_order(rooms)


def open_with_two_names(registrar, name, other_name):
    """Return two overlapping terms with a room each, as an earlier release could leave them."""
    fall = registrar.open([name], FALL)
    short = registrar.open([other_name])
    assert not isinstance(registrar.send_unchecked(DatesRequest(f"dates {short}", short, *OCTOBER)), Res)
    return fall, short


@pytest.mark.parametrize(
    ("rooms", "other_rooms"),
    [
        (["Álamo"], ["ALAMO"]),
        (["A-01"], ["a - 1"]),
        (["Main/101"], ["Main/Main 101"]),
        (["Main/102"], ["Main 102"]),
        (["J1", "J2", "J1+J2"], ["j1", "J2", "j1+J2"]),
        (["K1+K2"], ["K2+K1"]),
        (["L1", "L2"], ["L1+L2"]),
    ],
)
def test_dates_that_would_give_a_room_two_names_are_refused(registrar, rooms, other_rooms):
    fall = registrar.open(rooms, FALL)
    short = registrar.open(other_rooms)
    for options in ((), ("--dry-run",)):
        refused = registrar.attempt("term", "dates", short, *OCTOBER, *options)
        assert refused.returncode == 1
        assert f"in term {fall} and" in " ".join(refused.stderr.split())
    assert registrar.history().terms[short].date_change_seqs == []
    assert registrar.attempt("term", "dates", short, *SPRING).returncode == 0


@pytest.mark.parametrize(
    ("rooms", "other_rooms"),
    [
        (["Ash", "ASH"], ["ASH"]),
        (["Main/Main 103"], ["Annex/Annex 103"]),
        (["M1", "M2", "M1+M2"], ["M1", "M2", "M2+M1"]),
        (["N1", "N2", "N1+N2"], ["N1+N2"]),
    ],
)
def test_different_or_shared_rooms_are_accepted(site, registrar, rooms, other_rooms):
    registrar.open(rooms, FALL)
    short = registrar.open(other_rooms)
    assert site.rows("term", "dates", short, *OCTOBER)[0]["warnings"] == []


def test_a_third_list_shows_that_two_rooms_differ(registrar):
    registrar.open(["Bay"], FALL)
    short = registrar.open(["BAY"])
    assert registrar.attempt("term", "dates", short, *OCTOBER).returncode == 1
    registrar.open(["Bay", "BAY"])
    assert registrar.attempt("term", "dates", short, *OCTOBER).returncode == 0


@pytest.mark.parametrize(("old", "new", "is_booked"), [("Beech", "Darwin", True), ("Birch", "Birch Hall", False)])
def test_an_earlier_rename_is_remembered(registrar, old, new, is_booked):
    registrar.open([old], FALL)
    short = registrar.open([old])
    if is_booked:
        registrar.book(short, "Logic")
    renamed = ((old, new),) if is_booked else ()
    registrar.send_unchecked(OpenRequest(f"rename {old}", short, catalog_of(new).rooms, renamed))
    page = registrar.site.browse(f"/periodos/fechas?periodo={short}", language="en")
    page.fill("#desde", OCTOBER[0])
    page.fill("#hasta", OCTOBER[1])
    assert page.click("Save dates").status == 400
    assert f"“{new}” in term {short} are one room" in page.text("[role=alert]")


def test_a_rename_goes_to_the_year_and_to_all_later_terms(registrar):
    rooms = ["Oak", "Elm", "Oak+Elm"]
    terms = fall, _, spring = registrar.open(rooms, FALL), registrar.open_year(rooms), registrar.open(rooms, SPRING)
    distant = registrar.open(rooms, ("2029-01-08", "2029-03-02"))
    registrar.book(spring, "Logic")
    registrar.book(spring, "Ethics")
    new_rooms = ["Curie", "Elm", "Curie+Elm"]
    result = registrar.send_rooms(fall, new_rooms, "--renamed", "Oak=Curie")
    assert result.returncode == 0, result.stderr
    assert [registrar.rooms(term) for term in (*terms, distant)] == [new_rooms] * 4


def test_a_repeat_finishes_an_interrupted_rename(registrar):
    terms = registrar.open(["Fir"], FALL), registrar.open_year(["Fir"]), registrar.open(["Fir"], SPRING)
    registrar.send_unchecked(OpenRequest("first step", terms[1], catalog_of("Noether").rooms, (("Fir", "Noether"),)))
    assert registrar.send_rooms(terms[0], ["Noether"], "--renamed", "Fir=Noether", "--all-terms").returncode == 0
    assert [registrar.rooms(term) for term in terms] == [["Noether"]] * 3


def test_a_collision_is_named_before_any_term_changes(registrar, check_look):
    unused = registrar.open(["PINE"], ("2026-12-01", "2026-12-04"))
    fall, short = registrar.open(["Pine"]), registrar.open(["PINE"], OCTOBER)
    registrar.send_unchecked(DatesRequest("pine", fall, *FALL))
    registrar.book(fall, "Logic")
    registrar.book(short, "Ethics")
    refused = registrar.send_rooms(fall, ["Pine"], "--all-terms")
    assert (refused.returncode, "2026-10-12" in refused.stdout, "--renamed" in refused.stderr) == (1, True, False)
    page = registrar.upload(fall, ["Pine"], language="es")
    page.check("[name=todos]")
    assert page.submit().status == 400
    assert f"el periodo {fall} usa esa aula a la misma hora el 2026-10-12" in page.text("[role=alert]")
    check_look(page, "rename-collision")
    assert registrar.rooms(unused) == ["PINE"]


def test_an_existing_pair_only_warns_and_can_be_repaired(site, registrar, tmp_path):
    fall, short = open_with_two_names(registrar, "Yew", "YEW")
    registrar.book(short, "Logic")
    warning = f"“Yew” in term {fall} and “YEW” in term {short} are one room"
    assert registrar.send_rooms(fall, ["Yew", "Lime"]).returncode == 0
    assert warning in site.rows("term", "dates", short, OCTOBER[0], "2026-11-06")[0]["warnings"][0]
    assert warning in site.rows("room", "check", tmp_path / "rooms.csv")[0]["warnings"][0]
    assert site.browse("/periodos", language="en").text("main").count(warning) == 1

    page = registrar.upload(fall, ["Yew", "Lime"])
    assert f"In term {short}: YEW → Yew" in page.text("#other-terms")
    page.check("[name=todos]")
    page.submit()
    assert site.rows("room", "check", tmp_path / "rooms.csv")[0]["warnings"] == []
    assert registrar.rooms(short) == ["Yew"]


def test_today_warns_only_operators_of_two_names(site, registrar, check_look):
    open_with_two_names(registrar, "Spruce", "SPRUCE")
    page = site.browse("/hoy")
    assert "«SPRUCE»" in page.text("#room-names")
    check_look(page, "today-two-names")
    assert site.browse("/hoy", "faculty:1").count("#room-names") == 0


def test_the_page_asks_about_a_room_that_only_another_term_has_booked(registrar, check_look):
    fall, short = registrar.open(["Cedar"], FALL), registrar.open(["Cedar"], OCTOBER)
    registrar.book(fall, "Logic")
    page = registrar.upload(short, ["Gauss"], language="es")
    page.select("#renombra-1", "Gauss es el nuevo nombre de Cedar")
    check_look(page, "rename-in-all-terms")
    page.submit()
    assert registrar.rooms(fall) == registrar.rooms(short) == ["Gauss"]


def test_new_rooms_are_added_to_the_year(site, registrar):
    year = registrar.open_year(["Hazel"])
    fall = registrar.open(["Hazel", "By dates"], FALL)
    registrar.send_rooms(fall, ["Hazel", "By command"])
    registrar.upload(fall, ["Hazel", "By dates", "By command", "By page"]).submit()
    spring = registrar.open(["P1", "P2", "P1+P2"])
    page = site.browse(f"/periodos/fechas?periodo={spring}")
    page.fill("#desde", SPRING[0])
    page.fill("#hasta", SPRING[1])
    page.click("Guardar fechas")
    assert registrar.rooms(year) == ["Hazel", "By dates", "By command", "By page", "P1", "P2", "P1+P2"]


def test_configured_dates_count_for_a_new_term(site, registrar):
    registrar.open(["Larch"], FALL)
    config = replace(site.cluster.config, dates={"Configured": (*OCTOBER, ())})
    change = RoomListChange(registrar.history(), config, TermRoomList("Configured", catalog_of("LARCH")))
    with pytest.raises(InvalidInput, match="“LARCH” in term Configured"):
        change.plan(all_terms=False)


def test_a_machine_without_a_log_refuses_new_rooms_and_dates(site, registrar, tmp_path):
    registrar.open(["Alder"], FALL)
    short = registrar.open(["ALDER"])
    laptop = tmp_path / "laptop"
    shutil.copytree(site.cluster.directory, laptop, ignore=shutil.ignore_patterns("server-[ab]", "witness"))
    seq = registrar.history().seq
    for words in (("open", short, "--rooms", tmp_path / "rooms.csv", "--yes"), ("dates", short, *OCTOBER)):
        refused = aulario("term", *words, "--dir", laptop)
        assert (refused.returncode, "on a server" in " ".join(refused.stderr.split())) == (3, True)
    assert registrar.history().seq == seq


def test_a_year_is_not_opened_over_two_names(site, registrar):
    fall, spring = registrar.open(["Maple"], FALL), registrar.open(["MAPLE"], SPRING)
    first = date(2026, 8, 31)
    year = Year(TermCalendar(first, last_day_of_year(first)), fall)
    with pytest.raises(InvalidInput) as refusal:
        plan_year_opening(registrar.history(), site.cluster.config, Actor.with_key(OPERATOR), year)
    assert f"«Maple» en el periodo {fall} y «MAPLE» en el periodo {spring}" in refusal.value.text(
        get_translations("es")
    )


def test_a_year_takes_the_names_of_the_terms_that_it_overlaps(site, registrar):
    source = registrar.open(["Rowan", "Teak"], ("2026-01-12", "2026-05-08"))
    registrar.open(["ROWAN"], FALL)
    first = date(2026, 8, 31)
    year = Year(TermCalendar(first, last_day_of_year(first)), source)
    opening, *_ = plan_year_opening(registrar.history(), site.cluster.config, Actor.with_key(OPERATOR), year)
    assert [room.id for room in opening.command.rooms] == ["ROWAN", "Teak"]


@pytest.mark.parametrize(
    ("rooms", "other_rooms", "merged"),
    [
        (["A"], ["a", "B", "a+B"], ("A", "B")),
        (["A+B"], ["A", "B", "A+B"], ("A+B",)),
        (["A", "B"], ["A+B"], ("A", "B")),
    ],
)
def test_a_merged_list_has_each_space_once(rooms, other_rooms, merged):
    assert merge_room_lists([catalog_of(*rooms), catalog_of(*other_rooms)], RoomNames()).ids == merged


def test_a_merged_list_never_mixes_sample_rooms_with_real_ones():
    assert merge_room_lists([default_catalog(), catalog_of("A")], RoomNames()).ids == ("A",)
