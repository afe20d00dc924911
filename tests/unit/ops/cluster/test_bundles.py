"""Bundles, and the commands that write and read them. No cluster runs; loopback addresses stand for the machines."""

import shutil
from contextlib import ExitStack, closing

import pytest

from es.log.lmdb_log import LmdbLog, has_log
from nodes.config.cluster import http_address
from nodes.process.exporter import HttpExporter, build_registry
from nodes.replication.datadir import load_rebuild_challenge
from ops.cluster.session_key import read_session_key
from ops.config.directory import load_next_start_config
from ops.config.sample_faculties import sample_faculty_names
from ops.lab.scratch_directory import find_free_base_port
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
from tests.unit.ops.command import aulario

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    home = tmp_path_factory.mktemp("installed")
    run(home, "init", A, B, WITNESS, "--faculties", 1)
    for name in ("a", "b", "witness"):
        run(home, "join", f"{name}.bundle", "--dir", name, "--systemd")
    return home


@pytest.fixture
def home(installed, tmp_path):
    """A directory with three bundles, and the cluster directories a, b and witness that were joined with them."""
    return shutil.copytree(installed, tmp_path / "home")


def test_each_machine_has_only_its_own_secrets_and_all_public_keys(installed):
    a, b, witness = (secrets_in(installed / name) for name in ("a", "b", "witness"))
    assert a.keys() == {"server:a", "web:a", "operator:local", "auditor:local", "program:1/*"}
    assert witness.keys() == {"server:reserve", "witness", "faculty:1", "program:1/*"}
    every_key = [*a.values(), *b.values(), *witness.values()]
    assert len(set(every_key)) == len(every_key)
    for name in ("a", "b", "witness"):
        assert allowed_in(installed / name) == set(every_key)
        assert (installed / f"{name}.bundle").stat().st_mode & 0o777 == 0o600


def test_cluster_on_several_machines_has_samples_only_on_request(installed, tmp_path):
    def samples(directory):
        config = load_next_start_config(directory)
        return config.sample_rooms, [(faculty.name, len(faculty.programs)) for faculty in config.faculties]

    assert samples(installed / "b") == (False, [("Facultad 1", 0)])
    run(tmp_path, "init", A, B, "--faculties", 1, "--sample-rooms")
    run(tmp_path, "join", "a.bundle")
    assert samples(tmp_path / "cluster") == (True, [(sample_faculty_names()[1].name, 5)])
    assert "sample_rooms" not in (tmp_path / "cluster/aulario.toml").read_text()  # as in release 0.11.0


def test_each_machine_gets_the_units_of_its_own_processes(installed):
    def units(name):
        return {path.stem.removeprefix("aulario-") for path in (installed / name / "systemd").iterdir()}

    assert units("b") == {"server-b", "web", "backup"}
    assert units("witness") == {"server-reserve", "witness", "faculties"}


def test_a_bundle_used_twice_gives_another_incarnation_and_no_register(home):
    def incarnation(directory):
        with closing(LmdbLog.open(home / directory / "server-a", readonly=True)) as log:
            return log.identity.incarnation

    run(home, "join", "a.bundle", "--dir", "again")
    assert incarnation("again") != incarnation("a")
    assert not (home / "witness/witness/register").exists()


@pytest.mark.parametrize("name", ["a", "witness"])
def test_init_on_a_joined_machine_creates_nothing_of_other_machines(home, name):
    before = files_in(home)
    run(home, "init", "--dir", name)
    assert files_in(home) == before


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (lambda data: data[:-1], "is damaged or incomplete"),
        (lambda data: data[:500] + bytes([data[500] ^ 1]) + data[501:], "is damaged or incomplete"),
        (lambda data: b"", "is not a bundle"),
        (lambda data: data.replace(b"aulario-bundle 4", b"aulario-bundle 9"), "newer version"),
    ],
)
def test_a_damaged_bundle_is_refused(home, damage, message):
    (home / "a.bundle").write_bytes(damage((home / "a.bundle").read_bytes()))
    assert_refused(home, ["join", "a.bundle"], message)


def test_a_bundle_for_another_machine_is_refused(tmp_path):
    run(tmp_path, "init", "--machine=a=192.0.2.11", "--machine=b=192.0.2.12", "--faculties", 0)
    assert_refused(tmp_path, ["join", "b.bundle"], "is for machine b at 192.0.2.12, which is not an address of this")


def test_a_directory_with_data_is_refused(home):
    assert_refused(home, ["join", "a.bundle", "--dir", "b"], "already has data")


def test_a_join_that_fails_halfway_leaves_nothing(home):
    (home / "empty").mkdir()
    before = files_in(home)
    # A log's file is larger than this limit, and the keys are smaller.
    result = aulario("join", "a.bundle", "--dir", "empty", cwd=home, started_with=["prlimit", "--fsize=20000"])
    assert "could not create a log" in result.stderr
    assert files_in(home) == before


def test_a_bundle_in_format_1_can_be_joined(tmp_path):
    run(tmp_path, "join", FORMAT_1)
    assert secrets_in(tmp_path / "cluster").keys() == {"witness", "faculty:1", "program:1/*"}
    assert (tmp_path / "cluster/faculty-1/programs.json").exists()


def test_a_bundle_in_format_2_gives_each_witness_the_generation_and_its_own_id(tmp_path):
    challenges = []
    for name in ("first", "second"):
        run(tmp_path, "join", FORMAT_1.with_name("format-2.bundle"), "--dir", name)
        challenges.append(load_rebuild_challenge(load_next_start_config(tmp_path / name)))
    assert [challenge.generation for challenge in challenges] == [2, 2]
    assert challenges[0].witness_id != challenges[1].witness_id


def test_a_bundle_in_format_3_passes_on_the_secrets_of_openid_connect(tmp_path):
    run(tmp_path, "join", FORMAT_1.with_name("format-3.bundle"), "--dir", "b")
    run(tmp_path, "replace-machine", "a", "--dir", "b")
    assert (tmp_path / "a.bundle").read_bytes().startswith(b"aulario-bundle 3 ")
    run(tmp_path, "join", "a.bundle", "--dir", "a")
    assert read_session_key(tmp_path / "a").secret == "5a" * 32
    assert load_next_start_config(tmp_path / "a").web.oidc.client_secret_file.read_text() == "sample\n"


def test_a_bundle_in_format_4_installs_the_reserve(tmp_path):
    run(tmp_path, "join", FORMAT_1.with_name("format-4.bundle"))
    config = load_next_start_config(tmp_path / "cluster")
    assert (config.reserve_name, config.min_copies) == ("reserve", 2)
    assert has_log(config.server("reserve").data)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ([A], "one address for each of the servers a, b"),
        ([A, "--machine=c=127.0.0.12"], "one address for each of the servers a, b"),
        ([A, "--machine=b=127.0.0.11"], "two servers have the same address"),
        ([A, "--machine=b=192.0.2.12"], "cannot reach a at 127.0.0.11"),
        (["--machine=a=one.example", "--machine=b=two.example", "--machine=witness=localhost"], "cannot reach witness"),
        ([A, A], "a is given twice"),
        ([A, "--machine=b=10.0.0.12:5555"], "expected a name and an IPv4 address"),
        ([A, "--machine=b=10.0.0.300"], "expected a name and an IPv4 address"),
        ([A, B, WITNESS, "--nats", "nats://127.0.0.1:4222"], "has no witness"),
        ([A, B, "--nats", "127.0.0.1"], "engine.urls"),
        ([A, B, "--servers", 3], "would run 2 servers, not 3"),
    ],
)
def test_unusable_addresses_are_refused(tmp_path, options, message):
    assert_refused(tmp_path, ["init", *options], message)


def test_init_does_not_overwrite_bundles(home):
    assert_refused(home, ["init", A, B], "a.bundle already exists")


def test_a_nats_cluster_has_no_witness_bundle(tmp_path):
    (tmp_path / "account.creds").write_text("credentials")
    run(tmp_path, "init", A, B, "--faculties", 1, "--nats", "nats://127.0.0.1:1", "--nats-credentials", "account.creds")
    assert {path.name for path in tmp_path.glob("*.bundle")} == {"a.bundle", "b.bundle"}
    run(tmp_path, "join", "b.bundle")
    config = load_next_start_config(tmp_path / "cluster")
    assert config.engine.credentials.read_text() == "credentials"
    assert (config.witness.data.exists(), config.faculty(1).data.exists()) == (False, True)


def test_a_replacement_changes_exactly_the_lost_machines_keys_everywhere(home):
    run(home, "keys", "new", "operator:visitor", "--dir", "b")
    [visitor] = (home / "b/keys/allowed").glob("operator-visitor.*")
    for name in ("a", "witness"):
        run(home, "keys", "allow", visitor, "--dir", name)
    kept = allowed_in(home / "a") - set(secrets_in(home / "b").values()) | {secrets_in(home / "b")["operator:visitor"]}

    assert "old machine: operator:visitor" in run(home, "replace-machine", "b", "--dir", "a").stdout
    run(home, "accept-machine", "b.keys", "--dir", "witness")
    run(home, "join", "b.bundle", "--dir", "new")

    for name in ("a", "witness", "new"):
        assert allowed_in(home / name) == kept | set(secrets_in(home / "new").values())


def test_a_replacement_is_refused_while_permissions_hide_a_key_to_revoke(home):
    run(home, "replace-machine", "b", "--dir", "a")
    for name, command in (("a", ["replace-machine", "b"]), ("witness", ["accept-machine", "b.keys"])):
        [path] = (home / name).glob("keys/allowed/web-b.*")
        path.chmod(0o664)
        assert_refused(home, [*command, "--dir", name], f"{path} is writable by other users")


def test_only_the_latest_keys_file_is_accepted(home):
    run(home, "replace-machine", "b", "--dir", "a")
    (home / "b.keys").rename(home / "first.keys")
    run(home, "replace-machine", "b", "--dir", "a")
    for _ in range(2):
        run(home, "accept-machine", "b.keys", "--dir", "witness")
        assert allowed_in(home / "witness") == allowed_in(home / "a")
    assert_refused(home, ["accept-machine", "first.keys", "--dir", "witness"], "is outdated")
    assert_refused(home, ["accept-machine", "b.bundle", "--dir", "witness"], "pass the .keys file")
    assert_refused(home, ["join", "b.keys"], "has only public keys")
    run(home, "init", "--dir", "other", "--faculties", 0)
    assert_refused(home, ["accept-machine", "b.keys", "--dir", "other"], "is for cluster")


@pytest.mark.parametrize(
    ("name", "directory", "message"),
    [
        ("a", "a", "this is machine a"),
        ("witness", "a", "could not get the status of server a"),
        ("d", "a", "there is no machine 'd'"),
        ("b", "witness", "run this command on another server's machine"),
    ],
)
def test_an_impossible_replacement_is_refused(home, name, directory, message):
    assert_refused(home, ["replace-machine", name, "--dir", directory], message)


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"epoch": 0, "in_sync": [], "witness_generation": 0}, "has never started"),
        ({"epoch": 4, "in_sync": ["b"], "witness_generation": 1}, "run this command on machine b"),
        ({"epoch": 4, "in_sync": ["a", "reserve"], "witness_generation": 1}, "run `aulario backup --final` on the"),
    ],
)
def test_the_witness_is_replaced_only_if_the_servers_can_answer(tmp_path, fields, message):
    run(tmp_path, "init", A, B, WITNESS, "--faculties", 0, "--base-port", find_free_base_port())
    run(tmp_path, "join", "a.bundle")
    config = load_next_start_config(tmp_path / "cluster")
    with ExitStack() as stack:
        for server in map(config.server, "ab"):
            status = {"kind": "server", "cluster_id": config.cluster_id, "name": server.name, **fields}
            exporter = HttpExporter(*http_address(server.http), status=status.copy, registry=build_registry())
            stack.callback(exporter.close)
        assert_refused(tmp_path, ["replace-machine", "witness"], message)


def test_losing_the_second_of_two_machines_calls_for_a_restore(tmp_path):
    run(tmp_path, "init", A, B, "--faculties", 0)
    run(tmp_path, "join", "a.bundle")
    assert_refused(tmp_path, ["replace-machine", "b"], "run `aulario backup --final` here")


def test_the_first_machine_of_a_cluster_installed_without_bundles_is_replaced(tmp_path):
    run(tmp_path, "init", "--faculties", 1)
    settings = tmp_path / "cluster/aulario.toml"
    before_b, _, rest = settings.read_text().partition('name = "b"')
    of_b, _, rest = rest.partition("[witness]")
    parts = [text.replace("127.0.0.1", f"127.0.0.{11 + number}") for number, text in enumerate((before_b, of_b, rest))]
    settings.write_text(f'{parts[0]}name = "b"{parts[1]}[witness]{parts[2]}')
    old_keys = secrets_in(tmp_path / "cluster")
    for name in ("server-a", "witness", "faculty-1"):
        shutil.rmtree(tmp_path / "cluster" / name)
    for path in (tmp_path / "cluster/keys/secret").iterdir():
        if path.name != "server-b.toml":
            path.unlink()

    run(tmp_path, "replace-machine", "a")
    run(tmp_path, "join", "a.bundle", "--dir", "new")

    revoked = {name for name, key in old_keys.items() if key not in allowed_in(tmp_path / "cluster")}
    assert revoked == {"server:a", "web:a", "operator:local", "auditor:local"}
    assert allowed_in(tmp_path / "new") == allowed_in(tmp_path / "cluster")
    assert (tmp_path / "new/aulario.toml").read_text() == settings.read_text()
