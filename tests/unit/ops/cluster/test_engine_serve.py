"""`aulario engine serve`."""

import socket
from urllib.parse import urlsplit

from ops.config.directory import prepare_cluster
from ops.lab.scratch_directory import find_free_base_port
from tests.unit.ops.command import aulario


def test_a_second_server_is_refused_before_it_opens_the_store(tmp_path):
    config = prepare_cluster(tmp_path, base_port=find_free_base_port(), faculties=1, engine=True, overrides={})
    url = urlsplit(config.engine.urls[0])
    with socket.create_server((url.hostname, url.port)):
        refused = aulario("engine", "serve", "--dir", tmp_path)
    assert refused.returncode == 1
    assert f"{url.netloc} is already in use" in refused.stderr
    assert not (tmp_path / "nats/jetstream").exists()
