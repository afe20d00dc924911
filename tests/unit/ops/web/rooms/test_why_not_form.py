"""The form on a booking's page that asks about another room."""

from __future__ import annotations

from projections.rooms.history.store import RequestHistory
from tests.unit.ops.web.test_dated_views import Site, set_clock  # noqa: F401
from tests.unit.rooms.decisions.test_dated_bookings import Campus


def test_page_says_why_the_booking_did_not_get_a_room(tmp_path):
    campus = Campus()
    campus.book("choir", seats=50)
    [booking] = RequestHistory.of(campus.batches).bookings_with_id("choir")
    site, path = Site(campus, tmp_path), f"/solicitudes/{booking.number}"
    assert "A1 was too small: it had 20 seats, and 50 were needed." in site.text(f"{path}?otra=a1")
    assert "No room is named “Z9”." in site.text(f"{path}?otra=Z9")
