"""A starting web interface reports no outage."""

import asyncio

from nodes.config.cluster import single_host_config
from nodes.rooms.outage_reasons import NO_PRIMARY
from ops.web.live.log_follower import LogFollower
from ops.web.monitoring import _WebMetrics


def test_unconfirmed_time_is_absent_until_the_first_question_has_ended(tmp_path):
    config = single_host_config(tmp_path, cluster_id="c")
    follower = LogFollower(config)

    def is_exported():
        return "aulario_web_unconfirmed_seconds" in {family.name for family in _WebMetrics(config, follower).collect()}

    async def start_and_fail():
        follower.positions.start()  # its task cannot run before this function awaits
        assert not is_exported()
        follower.positions.failure = NO_PRIMARY
        assert is_exported()
        await follower.positions.stop()

    asyncio.run(start_and_fail())
