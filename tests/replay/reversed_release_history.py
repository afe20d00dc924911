"""The part of the stored sample log that has reversible releases. It needs format level 7."""

from projections.rooms.commands import (
    CorrectPlacements,
    OpenTerm,
    PlacementChange,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
)
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.replay.third_level_history import OPERATOR
from tests.unit.rooms.histories import LABELLED

TERM = "releases"


def add_reversed_releases(driver):
    """Release two bookings that each have a moved meeting, and reinstate the first under a room's new name."""
    first, second = rooms = LABELLED.rooms[:2]
    driver.do(OpenTerm("open releases", TERM, rooms, OPERATOR))
    driver.do(SetTermDates("dates of releases", TERM, OPERATOR, "2041-09-02", "2041-10-11"))
    released_seqs = {}
    for name, hours in ("reinstated", "MO 08:00-10:00"), ("reversible", "MO 10:00-12:00"):
        requirements = Requirements(hours=parse_meeting_times([hours]), group=name)
        driver.do(Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, False, requirements, planned=first.id, accept=True))
        move = CorrectPlacements(f"move {name}", TERM, OPERATOR, "guest", first="2041-09-09", last="2041-09-09")
        driver.do(move._replace(changes=(PlacementChange(1, name, first.id, second.id),)))
        driver.do(Release(name, 1, OPERATOR, "by mistake"))
        released_seqs[name] = driver.batches[-1].last_seq
    driver.do(
        OpenTerm("rename for releases", TERM, (first._replace(id="Curie"), second), OPERATOR, ((first.id, "Curie"),))
    )
    assert driver.do(Reinstate("reinstated", 1, OPERATOR, "undone", released_seqs["reinstated"])).term == TERM
    assert len(driver.machine.inventory.terms[TERM].released_splits) == 1
