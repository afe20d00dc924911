import asyncio

import pytest

from nodes.config.cluster import single_host_config
from ops.web.actions.commands import AT_ONCE, CommandSender, start_thread
from ops.web.live.log_follower import LogFollower


def test_commands_that_fail_free_their_slots(tmp_path):
    def fail():
        raise OSError("too many open files")

    async def scenario():
        config = single_host_config(tmp_path, cluster_id="campus", faculties=1)
        sender = CommandSender(config, LogFollower(config), wait_s=30)
        for key in range(AT_ONCE + 1):
            with pytest.raises(OSError, match="too many open files"):
                await sender._send_unless_in_flight(key, lambda: start_thread(fail), lambda: None)

    asyncio.run(scenario())


def test_every_command_of_a_rush_is_sent(tmp_path):
    async def scenario():
        config = single_host_config(tmp_path, cluster_id="campus", faculties=1)
        sender = CommandSender(config, LogFollower(config), wait_s=30)
        reply = asyncio.get_running_loop().create_future()
        commands = [sender._send_unless_in_flight(key, lambda: reply, lambda: None) for key in range(200)]
        results = asyncio.gather(*commands)
        asyncio.get_running_loop().call_soon(reply.set_result, "accepted")  # after all of them have started
        assert await results == ["accepted"] * 200

    asyncio.run(scenario())
