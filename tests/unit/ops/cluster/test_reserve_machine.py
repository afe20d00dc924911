"""Which clusters get a reserve, what its machine receives, and how a pair gains one. No cluster runs."""

import shutil
import tomllib
from contextlib import ExitStack

import pytest

from nodes.config.cluster import ConfigError, default_server, http_address, single_host_config
from nodes.config.digests import process_digests
from nodes.config.web_interfaces import web_interfaces
from nodes.process.exporter import HttpExporter, build_registry
from ops.cluster.machines.bundle import unpack_bundle
from ops.cluster.machines.bundle_contents import write_bundles
from ops.cluster.prometheus.configuration import list_scrape_targets
from ops.cluster.session_key import generate_session_key
from ops.config.directory import load_next_start_config
from ops.config.file_edits import edited_settings
from ops.config.machines import config_with_hosts, list_machines
from ops.lab.scratch_directory import find_free_base_port
from tests.certificates import write_certificate
from tests.unit.ops.cluster.machine_homes import (
    FORMAT_1,
    WITNESS,
    A,
    B,
    allowed_in,
    assert_refused,
    files_in,
    run,
    secrets_in,
)

pytestmark = pytest.mark.slow

MACHINES = ("a", "b", "witness")
SECRET_SETTINGS = """
[web.oidc]
issuer = "https://id.example.edu"
client_id = "aulario"
url = "https://rooms.example.edu"
domains = ["example.edu"]

[mail]
relay = "mail.example.edu:587"
sender = "rooms@example.edu"
url = "https://rooms.example.edu"
user = "rooms"
password_file = "mail-password"
"""


def place(config, **numbers):
    return config_with_hosts(config, {name: f"10.0.0.{number}" for name, number in numbers.items()})


@pytest.mark.parametrize(
    ("numbers", "reserve", "min_copies", "machines", "pages"),
    [
        ({"a": 1, "b": 2, "witness": 3}, "reserve", 2, "a b witness", "a b"),
        ({"a": 1, "b": 2, "c": 3}, "c", 2, "a b c", "a b"),
        ({"a": 1, "b": 2, "c": 3, "witness": 1}, "a", 2, "a b c", "b c"),
        ({"a": 1, "b": 2}, None, 1, "a b", "a b"),
        ({"a": 1, "b": 2, "witness": 1}, None, 1, "a b", "a b"),
    ],
)
def test_server_beside_the_witness_is_the_reserve(tmp_path, numbers, reserve, min_copies, machines, pages):
    config = single_host_config(tmp_path, cluster_id="campus", servers=len(numbers.keys() - {"witness"}))
    config = place(config, **numbers)
    assert (config.reserve_name, config.min_copies) == (reserve, min_copies)
    assert [machine.name for machine in list_machines(config)] == machines.split()
    assert [interface.name for interface in web_interfaces(config)] == pages.split()


def test_restore_to_other_machines_moves_or_drops_the_reserve(tmp_path):
    config = place(single_host_config(tmp_path, cluster_id="campus"), a=1, b=2, witness=3)
    assert place(config, a=4, b=5, witness=6).server("reserve").requests == "tcp://10.0.0.6:5575"
    pair = place(config, a=4, b=5)
    assert ([server.name for server in pair.servers], pair.min_copies) == (["a", "b"], 1)


def test_prometheus_scrapes_the_reserve_and_no_pages_beside_it(tmp_path):
    config = place(single_host_config(tmp_path, cluster_id="campus", faculties=0), a=1, b=2, witness=3)
    targets = {target.instance for target in list_scrape_targets([config]) if "10.0.0.3" in target.url}
    assert targets == {"server-reserve", "witness"}


def test_reserve_gets_no_secret_of_the_pages_or_of_mail(tmp_path):
    write_certificate(tmp_path, "127.0.0.11", "127.0.0.12")
    run(tmp_path, "init", A, B, WITNESS, "--faculties", 1, "--certificate", "rooms.pem", "--key", "rooms.key")
    run(tmp_path, "join", "a.bundle", "--dir", "a")
    source = tmp_path / "a"
    with (source / "aulario.toml").open("a") as file:
        file.write(SECRET_SETTINGS)
    generate_session_key().save(source)
    (source / "oidc/client-secret").write_text("secret")
    (source / "mail-password").write_text("secret")
    write_bundles(load_next_start_config(source), source, tmp_path, {})

    def list_files(directory):
        return {str(path.relative_to(directory)) for path in directory.rglob("*") if path.is_file()}

    for name in ("b", "witness"):
        unpack_bundle(tmp_path / f"{name}.bundle", tmp_path / f"bundle-{name}")
    secrets = {"tls/key.pem", "oidc/client-secret", "oidc/session-key.toml", "mail-password"}
    assert secrets <= list_files(tmp_path / "bundle-b/cluster")
    assert list_files(tmp_path / "bundle-witness/cluster") == {"aulario.toml", "machine"}

    run(tmp_path, "join", "witness.bundle")
    assert secrets_in(tmp_path / "cluster").keys() == {"server:reserve", "witness", "faculty:1", "program:1/*"}
    web_commands = ("web", "web link", "web oidc", "web token list", "web calendar revoke 3f9a1c07be")
    for command in (*web_commands, "mail test ana@example.edu"):
        assert_refused(tmp_path, command.split(), "has no web interface; run this command on machine a or b")
    names = {path.name for path in (tmp_path / "cluster").iterdir()}
    assert names == {"aulario.toml", "machine", "keys", "server-reserve", "witness", "faculty-1"}


def test_rotated_key_of_the_reserve_is_recorded_for_its_machine(tmp_path):
    run(tmp_path, "join", FORMAT_1.with_name("format-4.bundle"))
    rotation = run(tmp_path, "keys", "rotate", "server:reserve")
    assert "--machine witness" in rotation.stdout
    # No web interface here would forward a revocation, so the command must not promise that.
    assert "forward" not in run(tmp_path, "keys", "revoke", "faculty:1").stderr


@pytest.fixture(scope="module")
def installed_pair(tmp_path_factory):
    home = tmp_path_factory.mktemp("pair")
    run(home, "init", A, B, WITNESS, "--servers", 2, "--faculties", 0, "--base-port", find_free_base_port())
    for name in MACHINES:
        run(home, "join", f"{name}.bundle", "--dir", name)
    return home


@pytest.fixture
def pair(installed_pair, tmp_path):
    return shutil.copytree(installed_pair, tmp_path / "home")


def test_pair_gains_a_reserve_and_loses_no_key(pair):
    old_keys = allowed_in(pair / "a")
    assert_refused(pair, ["add-reserve", "--dir", "a"], "this is not the witness's machine")
    assert_refused(pair, ["add-reserve", "--finish", "--dir", "a"], "has no reserve")
    assert "add-reserve --finish" in " ".join(run(pair, "add-reserve", "--dir", "witness").stderr.split())
    run(pair, "add-reserve", "reserve.keys", "--dir", "a")
    assert_refused(pair, ["accept-machine", "reserve.keys", "--dir", "b"], "pass it to `aulario add-reserve`")
    assert_refused(pair, ["add-reserve", "b.bundle", "--dir", "b"], "does not have the key of a new reserve")
    assert_refused(pair, ["add-reserve", FORMAT_1.with_name("format-4.keys"), "--dir", "b"], "is for cluster")

    new_key = secrets_in(pair / "witness")["server:reserve"]
    for name in ("a", "witness"):
        config = load_next_start_config(pair / name)
        assert (config.reserve_name, config.min_copies) == ("reserve", 1)
        assert allowed_in(pair / name) == old_keys | {new_key}
        assert config.server("reserve").data.exists() == (name == "witness")
    before = files_in(pair / "witness")
    run(pair, "add-reserve", "--dir", "witness")
    assert files_in(pair / "witness") == before


def test_keys_file_is_refused_on_the_witnesss_machine(pair):
    shutil.copytree(pair / "witness", pair / "replaced")
    run(pair, "add-reserve", "--dir", "witness")
    before = files_in(pair / "replaced")
    assert_refused(pair, ["add-reserve", "reserve.keys", "--dir", "replaced"], "this is the witness's machine")
    assert files_in(pair / "replaced") == before


def test_two_copies_are_required_only_once_the_reserve_could_serve(pair):
    old_digests = process_digests(load_next_start_config(pair / "witness"))
    run(pair, "add-reserve", "--dir", "witness")
    config = load_next_start_config(pair / "witness")
    finish = ["add-reserve", "--finish", "--dir", "witness"]
    assert_refused(pair, finish, "could not get the status of server-a")

    common = {"cluster_id": config.cluster_id, "configuration_digests": process_digests(config)}
    statuses = {server.http: {**common, "kind": "server", "name": server.name} for server in config.servers}
    statuses[config.witness.http] = {**common, "kind": "witness", "configuration_digests": old_digests}
    reserve = statuses[config.server("reserve").http]
    reserve["reserve_state"] = "lagging"
    with ExitStack() as stack:
        for url, status in statuses.items():
            stack.callback(HttpExporter(*http_address(url), status=status.copy, registry=build_registry()).close)
        assert_refused(pair, finish, "witness does not know the reserve yet; run `aulario add-reserve` on")
        statuses[config.witness.http].update(common)
        statuses[config.server("b").http]["configuration_digests"] = old_digests
        assert_refused(pair, finish, "server-b does not know the reserve yet; run `aulario add-reserve reserve.keys`")
        statuses[config.server("b").http].update(common)
        assert_refused(pair, finish, "does not have the log yet")
        reserve["reserve_state"] = "resting"
        run(pair, *finish)
    run(pair, "add-reserve", "--dir", "witness")
    assert load_next_start_config(pair / "witness").min_copies == 2


def test_reserve_needs_a_third_machine(tmp_path):
    run(tmp_path, "join", FORMAT_1)
    settings = tmp_path / "cluster/aulario.toml"
    config = load_next_start_config(tmp_path / "cluster")
    witness_host, host_of_b = (http_address(process.http)[0] for process in (config.witness, config.server("b")))
    settings.write_text(settings.read_text().replace(f"//{host_of_b}:", f"//{witness_host}:"))
    assert_refused(tmp_path, ["add-reserve"], "the witness shares a machine with server b")


@pytest.mark.parametrize("first_line", ["", "min_copies = 2  # ours\n"])
@pytest.mark.parametrize("last_table", ["", "[witness]\n"])
def test_edit_keeps_comments_and_adds_the_server_after_the_others(tmp_path, first_line, last_table):
    text = f'{first_line}[[servers]]\nname = "a"\n# the annex\n[[servers]]\nname = "b"\n{last_table}'
    (tmp_path / "aulario.toml").write_text(text)
    edited = edited_settings(tmp_path, min_copies=1, new_server=default_server(2, "c", tmp_path, None))
    assert tomllib.loads(edited)["min_copies"] == 1
    assert [server["name"] for server in tomllib.loads(edited)["servers"]] == ["a", "b", "c"]
    assert edited.count("#") == text.count("#")
    assert edited.endswith(last_table)


def test_settings_that_cannot_be_edited_are_printed(tmp_path):
    (tmp_path / "aulario.toml").write_text('servers = [{name = "a"}, {name = "b"}]\n')
    with pytest.raises(ConfigError, match=r'(?s)add these settings yourself.*name = "c"'):
        edited_settings(tmp_path, min_copies=1, new_server=default_server(2, "c", tmp_path, None))
