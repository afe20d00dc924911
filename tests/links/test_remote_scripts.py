"""The manual's sync and listener, on a machine that has only HTTPS to the web interfaces, outlast a lost primary."""

import json
from contextlib import contextmanager

import pytest
from cryptography.hazmat.primitives.serialization import Encoding

from tests.certificates import AUTHORITY, write_certificate
from tests.links import network
from tests.links.machines import ADDRESSES, INSTALL_WITH_HTTPS, machines_in
from tests.packaging.conftest import from_wheel as from_wheel
from tests.packaging.conftest import wheel as wheel
from tests.packaging.scripts import as_copied, copied_events, running_script, write_sections
from tests.process.running_cluster import wait_for

SECTIONS, FACULTIES = 3_000, 10
ONLY_HTTPS = """
table inet firewall {
    chain output {
        type filter hook output priority 0; policy drop
        ip daddr { 10.0.0.11, 10.0.0.12 } tcp dport 9680 accept
    }
}
"""


@contextmanager
def machine_with_only_https():
    network.ip(f"netns add {network.namespace('script')}")
    try:
        network.join_bridge("script", "data")
        network.ip("addr add 10.0.0.50/24 dev data", host="script")
        with network.inside("script"):
            network.run(["nft", "-f", "-"], ONLY_HTTPS)
        yield
    finally:
        network.ip(f"netns del {network.namespace('script')}")


@pytest.mark.prove
@pytest.mark.timeout(400)
def test_each_section_has_one_result_and_each_event_arrives_once(from_wheel, tmp_path):
    database, sections = tmp_path / "events.db", write_sections(tmp_path / "sections.csv", SECTIONS, FACULTIES)
    (tmp_path / "ca.pem").write_bytes(AUTHORITY.public_bytes(Encoding.PEM))
    with machines_in(tmp_path) as machines, machine_with_only_https():
        write_certificate(machines.home("a"), ADDRESSES["a"], ADDRESSES["b"])
        machines.follow(INSTALL_WITH_HTTPS)
        roles = " ".join(f"--as program:{number}/*" for number in range(1, FACULTIES + 1))
        token = machines.run("a", f"aulario web token new sync --as operator:local {roles}").strip()
        settings = {"ROOMS_TOKEN": token, "ROOMS_CA": str(tmp_path / "ca.pem")}
        servers = sorted(machines.status()["servers"], key=lambda server: not server["active"])
        primary, survivor = (server["name"] for server in servers)
        urls = [f"https://{ADDRESSES[name]}:9680" for name in (primary, survivor)]

        def reserved_count():
            return sum("deadline" in body for _, _, body in copied_events(database))

        with (
            network.inside("script"),
            running_script(from_wheel, "copy_events.py", database, *urls, **settings) as listener,
            running_script(from_wheel, "sync_sections.py", machines.config().term, sections, *urls, **settings) as sync,
        ):
            wait_for(lambda: reserved_count() or sync.poll() is not None, "the first sections", 200)
            machines.unplug(primary)
            machines.destroy(primary)
            output, _ = sync.communicate(timeout=200)
            assert sync.returncode == 0
            exported = list(map(json.loads, machines.run(survivor, "aulario log export -o json").splitlines()))
            wait_for(lambda: len(copied_events(database)) >= len(exported), "every event at the listener")
            assert listener.poll() is None
            listener.kill()
            assert listener.stdout.read() == "", "the listener must not have started again"
        assert copied_events(database)[: len(exported)] == as_copied(exported)

        results = [line.split() for line in output.splitlines()]
        assert [words[:2] for words in results] == [[f"CRN{number}", "ACCEPTED"] for number in range(SECTIONS)]
        confirmations = [event for event in exported if event["type"] == "Confirmed"]
        assert len(confirmations) == SECTIONS
        assert len({event["epoch"] for event in confirmations}) > 1, "the primary was lost too late"
        rooms = {(each["program"], each["group"]): each["classrooms"] for each in machines.allocations(survivor)}
        assert rooms == {(f"Course {n // 10}", str(n % 10)): words[2:] for n, words in enumerate(results)}
