"""One command changes the room lists of several terms, unless one of them is stale or refused."""

import pytest

from projections.rooms import events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import CloseTerm, OpenTerm, RoomListEdit, SetTermDates, TermChangeResult
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from projections.rooms.domain.catalog import Catalog, Room, default_catalog
from projections.rooms.domain.limits import ROOMS_MAX
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import event_of, with_moment
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

ANA = "operator:ana"
TERMS = "Fall", "Winter", "Spring"
OAK, ELM, CURIE, FIR = (Room(name, "classroom", "Main", 40) for name in ("Oak", "Elm", "Curie", "Fir"))
FIRST_LIST = Catalog.in_given_order((OAK, ELM)).catalog_id
RENAMED = (("Oak", "Curie"),)
WINTER, SPRING = (RoomListEdit(term, FIRST_LIST, (CURIE,), RENAMED) for term in TERMS[1:])
RENAME = OpenTerm("rename", "Fall", (CURIE, ELM), ANA, RENAMED, replaces=FIRST_LIST, other_terms=(WINTER, SPRING))


@pytest.fixture
def driver():
    return with_terms(Driver(RoomsMachine(default_catalog())))


def with_terms(driver, terms=TERMS):
    for term in terms:
        driver.do(OpenTerm(f"open {term}", term, (OAK, ELM), ANA))
        driver.do(SetTermDates(f"date {term}", term, ANA, "2035-09-03", "2035-12-14"))
    return driver


def book(driver, term, room, day="2035-09-10"):
    fit = Requirements(dates=((day, 480, 600),))
    assert driver.allocate(f"{term} {room}", 1, 0, term=term, planned=room, fit=fit).classrooms == (room,)


def names(driver):
    return [tuple(room.id for room in term.catalog.current_rooms) for term in driver.machine.inventory.terms.values()]


def refusal_of(driver, command):
    batch_count = len(driver.batches)
    answer = driver.do(command)
    assert len(driver.batches) == batch_count
    return answer


def renames_in(history, term):
    term = history.terms[term]
    return [dict(term.renames_at(seq)) for seq in term.catalog_change_seqs]


def test_all_terms_change_in_one_batch_and_a_retry_gets_its_receipt(driver):
    book(driver, "Fall", "Oak")
    book(driver, "Winter", "Oak", "2035-09-11")
    driver.do(RENAME)
    batch = driver.batches[-1]
    assert [entry.type for entry in batch.entries] == ["CatalogAdopted", *["TermRelisted"] * 3]
    assert names(driver) == [("Curie", "Elm")] * 3
    assert driver.decide(RENAME).seq == batch.last_seq
    assert refusal_of(driver, RENAME._replace(other_terms=(WINTER,))).code == "CONFLICT"
    assert check_rooms(driver.batches) == []


def test_a_retry_is_recognized_if_only_the_other_terms_changed(driver):
    command = RENAME._replace(rooms=(OAK, ELM), renamed=())
    driver.do(command)
    assert names(driver) == [("Oak", "Elm"), ("Curie", "Elm"), ("Curie", "Elm")]
    assert driver.decide(command).seq == driver.batches[-1].last_seq


def test_a_new_term_opens_together_with_the_changes_of_others(driver):
    edit = RoomListEdit("Fall", FIRST_LIST, (FIR,), removed=("Oak",))
    command = OpenTerm("open", "Summer", (FIR,), ANA, replaces="", other_terms=(edit,))
    driver.do(command)
    assert names(driver) == [("Elm", "Fir"), ("Oak", "Elm"), ("Oak", "Elm"), ("Fir",)]
    assert driver.decide(command).seq == driver.batches[-1].last_seq


@pytest.mark.parametrize("term", TERMS)
def test_one_stale_list_changes_no_term(driver, term):
    driver.do(OpenTerm("colleague", term, (OAK, ELM, FIR), ANA))
    refusal = refusal_of(driver, RENAME)
    assert (refusal.code, refusal.reason.code, refusal.reason.values) == ("OVERTAKEN", "LIST_CHANGED", {"term": term})


def test_a_term_that_was_closed_meanwhile_makes_the_command_stale(driver):
    driver.do(CloseTerm("Spring", ANA))
    assert refusal_of(driver, RENAME).code == "OVERTAKEN"


def test_a_term_that_was_opened_meanwhile_accepts_only_the_same_list(driver):
    assert refusal_of(driver, OpenTerm("late", "Fall", (FIR,), ANA, replaces="")).code == "OVERTAKEN"
    assert driver.do(OpenTerm("late", "Fall", (OAK, ELM), ANA, replaces="")) == TermChangeResult("late", "Fall")


def test_one_refused_list_changes_no_term(driver):
    book(driver, "Spring", "Elm")
    refusal = refusal_of(driver, RENAME._replace(other_terms=(WINTER, SPRING._replace(removed=("Elm",)))))
    assert (refusal.code, refusal.reason.startswith("term Spring: room Elm must stay")) == ("NOT_FREE", True)
    assert refusal_of(driver, RENAME._replace(other_terms=(WINTER, WINTER))).code == "BAD_FIELD"


def test_two_rooms_that_get_one_name_must_not_collide(driver):
    book(driver, "Fall", "Oak")
    book(driver, "Winter", "Elm")
    refusal = refusal_of(driver, RENAME._replace(other_terms=(WINTER._replace(renamed=(("Elm", "Curie"),)),)))
    assert refusal.reason == "cannot rename room Elm to Curie: term Fall also uses that on 2035-09-10"


@pytest.mark.parametrize(("term_count", "code"), [(14, None), (17, "LIMIT_REACHED")])
def test_the_largest_lists_of_many_terms_fit_into_a_batch_or_are_refused(term_count, code):
    driver = Driver(RoomsMachine(default_catalog()))
    rooms = tuple(Room(f"Lecture theatre no. {number:04}", "lab", "Main", 40, ()) for number in range(ROOMS_MAX))[::-1]
    catalog_id = Catalog.in_given_order(rooms).catalog_id
    edits = [RoomListEdit(f"T{n}", catalog_id, (rooms[0]._replace(seats=n),)) for n in range(term_count)]
    for edit in edits:
        driver.do(OpenTerm(edit.term, edit.term, rooms, ANA))
    answer = driver.do(OpenTerm("resize", "New", (OAK,), ANA, other_terms=tuple(edits)))
    assert getattr(answer, "code", None) == code


def test_a_term_without_bookings_records_a_rename_and_takes_the_order_of_the_list(driver):
    command = RENAME._replace(rooms=(FIR, CURIE._replace(labels=("piano",))))
    driver.do(command)
    assert driver.machine.inventory.terms["Fall"].catalog.rooms == command.rooms
    history = RequestHistory.of(driver.batches)
    restored = RequestHistory()
    restored.restore(history.to_plain())
    for each in (history, restored):
        assert renames_in(each, "Fall") == [{"Oak": "Curie"}, {}]
        assert renames_in(each, "Spring") == [{"Oak": "Curie"}]
    assert check_rooms(driver.batches) == []


def at_level_6():
    driver = Driver(RoomsMachine(default_catalog()))
    driver.format_level = SIXTH_LEVEL
    return with_terms(driver)


def test_level_6_changes_all_terms_but_records_a_rename_only_with_bookings():
    driver = at_level_6()
    book(driver, "Fall", "Oak")
    driver.do(RENAME)
    history = RequestHistory.of(driver.batches)
    assert names(driver) == [("Curie", "Elm")] * 3
    assert [renames_in(history, term) for term in TERMS] == [[{"Oak": "Curie"}], [{}], [{}]]
    assert check_rooms(driver.batches) == []


def rules_broken_by_rename(driver, rooms, positions):
    catalog = Catalog.in_given_order(rooms)
    adopted = events.CatalogAdopted(catalog.catalog_id, *catalog.rows)
    for record in (adopted, events.TermRelisted(1, catalog.catalog_id, catalog.catalog_id, positions)):
        driver.commit("rooms", with_moment(event_of(record, ANA, "faulty"), driver.machine.moment_at(driver.now_us)))
    return {violation.rule for violation in check_rooms(driver.batches)}


@pytest.mark.parametrize(("rooms", "positions"), [((ELM, CURIE), (0,)), ((CURIE, ELM), (0, 1)), ((CURIE,), (0,))])
def test_the_audit_finds_renames_that_do_not_match_the_catalogs(driver, rooms, positions):
    assert rules_broken_by_rename(driver, rooms, positions) == {"conservation"}


def test_the_audit_finds_a_rename_in_an_unused_term_before_level_7():
    assert rules_broken_by_rename(at_level_6(), (CURIE, ELM), (0,)) == {"activation"}
