"""A log with two closed terms and an open one."""

from projections.rooms.commands import Change, CloseTerm, Correct, Release, SetTermDates
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

OPERATOR = "operator:ana"
DATES = {
    "old": ("2030-01-14", "2030-05-10"),
    "summer": ("2030-06-03", "2030-08-30"),
    "fall": ("2030-08-19", "2030-12-13"),
}


def three_terms():
    """Build a log in which only the fall is open. It overlaps the summer, and repeats an id of the old term."""
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    seqs = {}
    for number, (term, dates) in enumerate(DATES.items(), 1):
        driver.do(SetTermDates(f"dates-{term}", term, OPERATOR, *dates))
        moved_id = "moved-summer" if term == "summer" else "moved"
        result = driver.allocate(moved_id, 1, 0, term=term, program_id=number, program=f"Algebra {term}")
        driver.allocate(f"released-{term}", 1, 0, term=term, program_id=9, program="Biology")
        move = Change(1, moved_id, result.classrooms[0], f"B09-C0{number}")
        driver.do(Correct(f"move-{term}", term, OPERATOR, "repair", (), (), (move,)))
        driver.do(Release(f"released-{term}", 1, OPERATOR, "cancelled"))
        seqs[term] = driver.batches[-1].last_seq
        if term == "old":
            driver.do(CloseTerm(term, OPERATOR, drops_meetings=True))
    driver.do(CloseTerm("summer", OPERATOR, drops_meetings=True))
    types = [entry.type for batch in driver.batches for entry in batch.entries]
    assert [types.count(name) for name in ("Confirmed", "Corrected", "Released", "TermClosed")] == [6, 3, 3, 2]
    return driver, seqs
