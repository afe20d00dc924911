"""A snapshot changes the order of some dicts. These decisions name one of several entries, and must name the same."""

from projections.rooms.directory.events import FacultiesAdded
from tests.unit.rooms.directory.office import TERM, Office
from tests.unit.rooms.driver import request


def answers_before_and_after_a_restore(office, send):
    before = send()
    restored = office.machine.fresh()
    restored.restore(office.machine.to_plain())
    office.machine = restored
    return before, send()


def test_refusal_names_the_same_similar_program():
    office = Office()
    office.allocate("t1", 1, 0, program_id=9, program="SISTEMAS")
    office.allocate("t2", 1, 0, program_id=2, program="Sistemas")
    command = request("t3", 1, 0, program_id=5, program="sistemas", checks=True)
    before, after = answers_before_and_after_a_restore(office, lambda: office.do(command))
    assert before.code == "SIMILAR_NAME"
    assert before == after


def test_faculties_with_the_same_name_cause_the_same_answer():
    office = Office()
    office.allocate("t1", 1, 0, faculty_id=9, faculty="ARTS")
    office.allocate("t2", 1, 0, faculty_id=8, faculty="Arts")
    before, after = answers_before_and_after_a_restore(office, lambda: office.change(FacultiesAdded(((8, "Arts"),))))
    assert before == after == "CONFLICT"


def test_pending_proposals_are_listed_oldest_first():
    """A refusal names the first of them that is in the way."""
    office = Office()
    office.reserve("shared id", 1, 0, faculty_id=1)
    office.reserve("shared id", 1, 0, faculty_id=2)
    office.reserve("newer", 1, 0, faculty_id=2)
    office.reject("shared id", faculty_id=1)

    def pending_ids():
        state = office.machine.inventory
        return [allocation.request_id for allocation in state.allocations(state.terms[TERM])]

    assert answers_before_and_after_a_restore(office, pending_ids) == (["shared id", "newer"],) * 2
