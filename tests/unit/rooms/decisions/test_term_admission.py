"""Once a cluster has real rooms, requests get no sample room and open no mistyped term."""

import pytest

from projections.rooms.commands import CloseTerm, OpenTerm, Proposal, SetTermDates, SetTermRules
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import CurrentTermChosen
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.histories import LABELLED

OPERATOR = "operator:ana"


def cluster(catalog=None, **settings):
    return Driver(RoomsMachine(catalog or default_catalog(), **settings))


def import_rooms(driver, term):
    driver.do(OpenTerm(f"open {term}", term, LABELLED.rooms, OPERATOR))


def ask(driver, term):
    return driver.reserve(f"request {len(driver.batches)}", 1, 0, term=term)


def refusal(driver, term):
    batch_count, answer = len(driver.batches), ask(driver, term)
    assert (answer.code, len(driver.batches)) == ("UNKNOWN_TERM", batch_count)
    return answer.reason


def test_new_cluster_with_sample_rooms_takes_any_term():
    driver = cluster()
    for term in ("Fall-2031", "fall-2031", "2013-1"):
        assert isinstance(ask(driver, term), Proposal)


def test_cluster_without_sample_rooms_takes_requests_only_after_a_room_list():
    driver = cluster(allows_sample_rooms=False)
    assert ask(driver, "2031-1").reason == "term 2031-1 is not open; import its rooms with `aulario term open`"
    driver.do(SetTermDates("dates", "2031-1", OPERATOR, "2031-02-03", "2031-05-30"))
    assert "import its rooms with `aulario term open`" in refusal(driver, "2031-1")
    import_rooms(driver, "2031-1")
    assert isinstance(ask(driver, "2031-1"), Proposal)


def test_unopened_term_is_refused_with_the_open_terms():
    driver = cluster()
    import_rooms(driver, "2031-1")
    import_rooms(driver, "2031-2")
    assert refusal(driver, "2013-1") == (
        "term 2013-1 is not open; import its rooms with `aulario term open`, or use one of these terms: 2031-2, 2031-1"
    )
    assert len(refusal(driver, "x" * 200)) <= 200


@pytest.mark.parametrize(
    "opening",
    [
        SetTermDates("dates", "next", OPERATOR, "2031-08-04", "2031-11-28"),
        SetTermRules("rules", "next", OPERATOR, lock_past=False),
        ChangeDirectory("use", CurrentTermChosen("next"), OPERATOR),
    ],
)
@pytest.mark.parametrize("terms", [None, frozenset({"2031-1", "next"})])
def test_term_takes_requests_only_once_it_has_real_rooms(opening, terms):
    driver = cluster(terms=terms)
    import_rooms(driver, "2031-1")
    driver.do(opening)
    assert "aulario term open" in refusal(driver, "next")
    import_rooms(driver, "next")
    assert isinstance(ask(driver, "next"), Proposal)


def test_trial_term_answers_retries_but_takes_no_new_request():
    driver = cluster()
    first_result = driver.allocate("trial", 1, 0, term="trial")
    import_rooms(driver, "2031-1")
    driver.do(CloseTerm("2031-1", OPERATOR, drops_meetings=True))
    assert driver.reserve("trial", 1, 0, term="trial") == first_result
    assert refusal(driver, "trial") == "term trial has only sample rooms; import its rooms with `aulario term open`"


@pytest.mark.parametrize("name", ["fall-2031-1", "Fall 2031.1", "Fall-2031-01", "FALL20311"])
@pytest.mark.parametrize("is_closed", [False, True])
def test_request_opens_no_term_that_resembles_another(name, is_closed):
    driver = cluster(LABELLED)
    driver.allocate("first", 1, 0, term="Fall-2031-1")
    if is_closed:
        driver.do(CloseTerm("Fall-2031-1", OPERATOR, drops_meetings=True))
    assert "use Fall-2031-1" in refusal(driver, name)
    assert isinstance(ask(driver, "Fall-2031-2"), Proposal)


def test_similar_term_opens_if_it_is_listed():
    driver = cluster(LABELLED, terms=frozenset({"Fall", "fall"}))
    assert all(isinstance(ask(driver, term), Proposal) for term in ("Fall", "fall"))


def test_misspelling_of_the_unopened_current_term_is_refused():
    driver = cluster(LABELLED)
    driver.do(ChangeDirectory("use", CurrentTermChosen("2031-1"), OPERATOR))
    assert "use 2031-1" in refusal(driver, "2031-01")
    assert isinstance(ask(driver, "2031-1"), Proposal)
