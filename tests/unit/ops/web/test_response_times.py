"""The labels of HTTP response times."""

from ops.web.response_times import ResponseTimeMiddleware
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import SpringCampus


def test_labels_are_patterns(tmp_path):
    site = Site(SpringCampus(), tmp_path)
    site.app = ResponseTimeMiddleware(site.app)
    for path in ("/solicitudes/998", "/solicitudes/999", "/mistyped"):
        site.get(path, 404)

    def scrape():
        family, _writes = site.app.collect()
        return {sample.labels["route"]: sample.value for sample in family.samples if sample.name.endswith("_count")}

    assert scrape() == {"/solicitudes/{number:int}": 2, "other": 1}
