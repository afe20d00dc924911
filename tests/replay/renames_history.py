"""The part of the stored sample log that renames a room in two terms without bookings, which needs format level 7."""

from projections.rooms.commands import OpenTerm, RoomListEdit
from projections.rooms.domain.catalog import Room
from tests.replay.third_level_history import OPERATOR

RENAMING_TERMS = "2038-1", "2038-2"
OAK, ELM, CURIE = (Room(name, "classroom", "Main", 40) for name in ("Oak", "Elm", "Curie"))


def add_renames_history(driver):
    for term in RENAMING_TERMS:
        driver.do(OpenTerm(f"open {term}", term, (OAK, ELM), OPERATOR))
    term, other_term = RENAMING_TERMS
    catalog_id = driver.machine.inventory.terms[term].catalog.catalog_id
    renamed = (("Oak", "Curie"),)
    other_terms = (RoomListEdit(other_term, catalog_id, (CURIE,), renamed),)
    driver.do(
        OpenTerm("rename Oak", term, (ELM, CURIE), OPERATOR, renamed, replaces=catalog_id, other_terms=other_terms)
    )
