"""A view of the past lists the rooms' occupants in the order that it had at the time."""

from projections.rooms.commands import Change
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import Registrar


def test_later_request_for_a_room_does_not_reorder_earlier_occupants():
    registrar = Registrar()
    for name, hours, room in (("Art A", "MO 08:00-10:00", "plain"), ("Law A", "TU 08:00-10:00", "large")):
        registrar.correct("move", changes=(Change(1, registrar.book(name, 20, hours), "computers", room),))
    term, seq = registrar.history.terms[TERM], registrar.seq
    before = list(registrar.history.room_occupants(term, seq))
    registrar.book("Biology A", 80, "WE 08:00-10:00")
    assert list(registrar.history.room_occupants(term, seq)) == before and len(before) == 2
