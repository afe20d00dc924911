"""Saved links name a dashboard's uid and a panel's id, so both stay the same in every release."""

import json
from pathlib import Path

import pytest

from grafana.source.build import to_json
from grafana.source.cluster import CLUSTER_BOARD
from tests.observability.queries import BOARDS

PUBLISHED = Path(__file__).with_name("published_panels.txt")
"""The uid, id and title of every panel and row. Add lines and correct titles, but never change an id."""


def list_panels(dashboard_json):
    document = json.loads(dashboard_json)
    nested = [inner for panel in document["panels"] for inner in panel.get("panels", [])]
    return {f"{document['uid']} {panel['id']} {panel['title']}" for panel in (*document["panels"], *nested)}


def test_panels_keep_their_published_ids():
    current = set().union(*(list_panels(board.read_text(encoding="utf-8")) for board in BOARDS))
    published = set(PUBLISHED.read_text(encoding="utf-8").splitlines())
    assert not published - current, "links to these panels would break; restore their ids"
    assert not current - published, f"these panels are new; add them to {PUBLISHED.name}"


def test_ids_do_not_depend_on_the_order_of_panels():
    reordered = CLUSTER_BOARD._replace(overview=CLUSTER_BOARD.overview[::-1], rows=CLUSTER_BOARD.rows[::-1])
    assert list_panels(to_json(reordered)) == list_panels(to_json(CLUSTER_BOARD))


def test_panel_without_an_id_is_refused():
    panel = CLUSTER_BOARD.overview[0]._replace(title="Uptime")
    with pytest.raises(LookupError, match=r'"Uptime" has no id; add it to .*panel_ids\.toml'):
        to_json(CLUSTER_BOARD._replace(overview=(panel,)))
