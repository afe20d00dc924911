"""The remedy for a lost register depends on which servers share the witness's machine."""

import pytest

from nodes.config.cluster import single_host_config
from nodes.replication.witness_advice import witness_remedy
from ops.config.machines import config_with_hosts


@pytest.mark.parametrize(
    ("hosts", "command"),
    [
        (None, "aulario witness --rebuild"),
        ({"a": "10.0.0.11", "b": "10.0.0.12"}, "aulario replace-witness new"),
        ({"a": "10.0.0.11", "b": "10.0.0.12", "witness": "10.0.0.13"}, "aulario replace-machine witness"),
    ],
    ids=["one machine", "two machines", "three machines"],
)
def test_remedy_suits_the_machines(tmp_path, hosts, command):
    config = single_host_config(tmp_path, cluster_id="campus")
    if hosts is not None:
        config = config_with_hosts(config, hosts)
    assert witness_remedy(config).split("`")[1] == command
