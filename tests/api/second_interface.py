"""A second web interface of an in-process cluster, as on another machine: it shares the log, but no file in `web/`."""

import asyncio
from contextlib import contextmanager
from copy import copy

import pytest

from nodes.config.web_interfaces import WebInterfaceConfig
from nodes.replication.status_client import fetch_status
from ops.config.web_address import local_web_interface
from ops.lab.scratch_directory import find_free_base_port
from ops.web.live.log_follower import LogFollower
from tests.process.running_cluster import wait_for
from tests.web.in_process import web_server


@contextmanager
def second_interface(api, directory):
    """Run the interface of server b, and yield a client of it."""
    config, port = api.cluster.config, find_free_base_port()
    interface = local_web_interface(config)._replace(name="b", port=port, http=f"http://127.0.0.1:{port + 1}")
    other = copy(api)
    other.directory, other.port, other.url = directory, port, interface.url
    with web_server(directory, config, interface):
        wait_for(lambda: other.send("GET", "/readyz").status == 200, "a second interface that is ready")
        yield other


@contextmanager
def second_interface_behind():
    """Keep the second interface from applying events."""
    apply_update, is_paused = LogFollower._on_update, True

    async def apply_later(follower, *update):
        while is_paused and follower.primary.name == "b":
            await asyncio.sleep(0.01)
        await apply_update(follower, *update)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LogFollower, "_on_update", apply_later)
        try:
            yield
        finally:
            is_paused = False


@contextmanager
def second_writer(writer, config=None):
    """Run server b's web interface, and yield a writer that uses it and the interface's addresses."""
    api, port = writer.api, find_free_base_port(2)
    interface = WebInterfaceConfig("b", f"http://127.0.0.1:{port + 1}", port, None, is_required=True)
    other = copy(writer)
    other.api = copy(api)
    other.api.port, other.api.url = port, interface.url
    with web_server(api.directory, config or api.cluster.config, interface):
        wait_for(lambda: (fetch_status(interface.http) or {}).get("ready"), "a ready interface")
        yield other, interface
