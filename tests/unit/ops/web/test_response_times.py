"""The labels of HTTP response times."""

from __future__ import annotations

from ops.web.response_times import ResponseTimeMiddleware
from tests.unit.ops.web.test_dated_views import Site, set_clock  # noqa: F401
from tests.unit.rooms.decisions.test_dated_bookings import Campus


def test_labels_are_patterns(tmp_path):
    site = Site(Campus(), tmp_path)
    site.app = ResponseTimeMiddleware(site.app)
    for path in ("/solicitudes/998", "/solicitudes/999", "/mistyped"):
        site.get(path, 404)

    def scrape():
        family, _writes = site.app.collect()
        return {sample.labels["route"]: sample.value for sample in family.samples if sample.name.endswith("_count")}

    assert scrape() == {"/solicitudes/{number:int}": 2, "other": 1}
