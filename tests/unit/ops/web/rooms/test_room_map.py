"""Which term the web pages show by default."""

from dataclasses import replace
from pathlib import Path

from nodes.config.cluster import single_host_config
from ops.web.live.log_follower import LogFollower
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import CloseTerm
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver


def test_default_term_is_the_configured_term_until_it_is_closed(tmp_path: Path) -> None:
    config = replace(single_host_config(tmp_path, cluster_id="campus"), term="2026-1")
    follower, driver = LogFollower(config), Driver(RoomsMachine(default_catalog()))
    map_builder = RoomMapBuilder(follower, config)

    def default_term() -> str:
        for batch in driver.batches:
            if batch.first_seq > follower.history.seq:
                follower.history.apply(batch)
        return map_builder.default_term

    driver.begin_epoch()
    driver.allocate("old", 1, 0, term="2025-2")
    assert default_term() == "2026-1", "it has no event yet"
    driver.allocate("new", 1, 0, term="2026-1")
    driver.allocate("next", 1, 0, term="2026-2")
    assert default_term() == "2026-1"
    driver.do(CloseTerm("2026-1", "operator:ana", drops_meetings=True))
    assert default_term() == "2026-2"
