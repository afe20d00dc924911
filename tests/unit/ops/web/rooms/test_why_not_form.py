"""The form on a booking's page that asks about another room."""

from projections.rooms.history.store import RequestHistory
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import SpringCampus


def test_page_says_why_the_booking_did_not_get_a_room(tmp_path):
    campus = SpringCampus()
    campus.book("choir", seats=50)
    [booking] = RequestHistory.of(campus.batches).bookings_with_id("choir")
    site, path = Site(campus, tmp_path), f"/solicitudes/{booking.number}"
    assert "A1 was too small: it had 20 seats, and 50 were needed." in site.text(f"{path}?otra=a1")
    assert "No room is named “Z9”." in site.text(f"{path}?otra=Z9")
