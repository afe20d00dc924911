"""A cluster with two published terms and a gap between them. It is Wednesday, October 14, 2026."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from uuid import uuid4

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import DatesRequest, OpenRequest
from projections.rooms.domain.catalog import CLASSROOM, Room
from tests.web.in_process import in_process_cluster
from tests.web.site import Site

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00", "AULARIO_TERM": "Fall"}
ROOMS = tuple(Room(name, CLASSROOM, "Main", 40) for name in ("Ash", "Elm", "Oak"))
YEAR = "Year 2026-08-31"
"""The year that contains both terms. It ends on August 29, 2027."""


def add_term(site: Site, name: str, *dates: str) -> None:
    sender = Sender(site.cluster.config)
    assert sender.send(OpenRequest(str(uuid4()), name, ROOMS), OPERATOR).receipt
    assert not dates or sender.send(DatesRequest(str(uuid4()), name, *dates), OPERATOR).receipt


def terms_of(site: Site) -> list[str]:
    """Return the terms that the log has opened."""
    return [row["term"] for row in site.rows("term", "list")]


@contextmanager
def fall_and_spring(directory: Path, *, fall_dates: tuple[str, ...] = ("2026-08-31", "2026-12-18")) -> Iterator[Site]:
    """Start a cluster for one test, because a year changes where every later booking goes."""
    with in_process_cluster(directory / "c", settings=SETTINGS) as cluster:
        site = Site(cluster)
        add_term(site, "Fall", *fall_dates)
        add_term(site, "Spring", "2027-01-18", "2027-05-07")
        yield site
