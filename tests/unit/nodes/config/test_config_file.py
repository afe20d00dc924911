"""aulario.toml: precedence, error locations and round trips."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from unicodedata import normalize

import pytest
from hypothesis import given
from hypothesis import strategies as st

from es.name_validation import is_name, normalize_nfc
from nodes.config.cluster import (
    PROFILES,
    SECURITY,
    TIMING_ORDERS,
    ClusterConfig,
    ConfigError,
    FacultyName,
    TimingConfig,
    single_host_config,
)
from nodes.config.file import load, render_toml
from nodes.config.jetstream import JetStreamConfig


def read(
    directory: Path, text: str, environ: Mapping[str, str] | None = None, overrides: Mapping[str, object] | None = None
) -> ClusterConfig:
    path = directory / "aulario.toml"
    path.write_text(text, encoding="utf-8")
    return load(path, environ or {}, overrides or {})


def refusal(
    directory: Path, text: str, environ: Mapping[str, str] | None = None, overrides: Mapping[str, object] | None = None
) -> str:
    with pytest.raises(ConfigError) as caught:
        read(directory, text, environ, overrides)
    return str(caught.value).removeprefix(f"{directory}/")


def test_empty_file_gives_a_valid_cluster_with_default_ports(tmp_path: Path) -> None:
    config = read(tmp_path, "")
    first, second = config.servers
    assert (first.requests, first.heartbeats) == ("tcp://127.0.0.1:5555", "tcp://127.0.0.1:7000")
    assert (first.batches, first.beacons, first.repair) == (
        "tcp://127.0.0.1:5556",
        "tcp://127.0.0.1:5557",
        "tcp://127.0.0.1:5558",
    )
    assert (second.requests, second.heartbeats) == ("tcp://127.0.0.1:5565", "tcp://127.0.0.1:7010")
    assert config.witness.endpoint == "tcp://127.0.0.1:5560"
    assert config.faculties[2].endpoint == "tcp://127.0.0.1:6002"
    assert [faculty.pattern for faculty in config.faculties] == ["async", "lbb"] * 5
    assert first.data == tmp_path / "server-a"


def test_precedence_is_command_line_then_environment_then_file_then_default(tmp_path: Path) -> None:
    file = 'term = "file"\n'
    environ = {"AULARIO_TERM": "environment", "HOME": "/root"}
    assert read(tmp_path, "").term == "2025-2"
    assert read(tmp_path, file).term == "file"
    assert read(tmp_path, file, environ).term == "environment"
    assert read(tmp_path, file, environ, {"term": "option"}).term == "option"


def test_error_for_unknown_variable_names_the_variable_instead_of_the_file(tmp_path: Path) -> None:
    with pytest.raises(ConfigError) as refused:
        read(tmp_path, "", {"AULARIO_TERN": "x"})
    assert str(refused.value) == "environment variable AULARIO_TERN: unknown setting; did you mean AULARIO_TERM?"


def test_timing_profile_overrides_lower_config_layers_but_not_values_in_its_own(tmp_path: Path) -> None:
    file = "[timing]\nbeacon_ms = 40\nretry_ms = 900\n"
    assert read(tmp_path, file).timing == TimingConfig(beacon_ms=40, retry_ms=900)
    assert read(tmp_path, file, overrides={"timing.profile": "slow"}).timing.beacon_ms == 100
    assert read(tmp_path, file, overrides={"timing.profile": "slow"}).timing.retry_ms == 1_000
    refined = read(tmp_path, '[timing]\nprofile = "slow"\nbeacon_ms = 90\n').timing
    assert (refined.beacon_ms, refined.grace_ms) == (90, 1_500)


def test_terms_are_read_from_file_or_environment_and_round_trip(tmp_path: Path) -> None:
    assert read(tmp_path, "").terms is None
    config = read(tmp_path, 'term = "2025-1"\nterms = ["2025-1", "2025, \\"2\\""]')
    assert config.terms == ("2025-1", '2025, "2"')
    assert read(tmp_path, render_toml(config, tmp_path)) == config
    assert read(tmp_path, "", {"AULARIO_TERMS": "2025-1,2025-2"}).terms == ("2025-1", "2025-2")


def test_names_are_normalized_to_nfc(tmp_path: Path) -> None:
    """A file in decomposed Unicode must give the same configuration."""
    text = """term = "Otoño"
terms = ["Otoño", "Oton\u0303o", "Primavera"]
[[faculties]]
id = 1
name = "Educación"
programs = {1 = "Biología"}
"""
    decomposed = read(tmp_path, normalize("NFD", text))
    assert decomposed == read(tmp_path, text)
    assert (decomposed.term, decomposed.terms) == ("Oto\u00f1o", ("Oto\u00f1o", "Primavera"))
    assert (decomposed.faculty(1).name, decomposed.faculty(1).programs) == ("Educaci\u00f3n", {1: "Biolog\u00eda"})


def test_numeric_variables_are_parsed_or_rejected(tmp_path: Path) -> None:
    assert read(tmp_path, "", {"AULARIO_WORKERS": "4"}).workers == 4
    assert "AULARIO_WORKERS: workers: must be a whole number, not 'four'" in refusal(
        tmp_path, "", {"AULARIO_WORKERS": "four"}
    )


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("\nworkrs = 3", "aulario.toml:2: workrs: unknown key; did you mean workers?"),
        ("\n[timing]\nbeacn_ms = 4", "aulario.toml:3: timing.beacn_ms: unknown key; did you mean beacon_ms?"),
        ("term = 3", "aulario.toml:1: term: must be a string of 1 to 200 printable characters, not 3"),
        ('term = "a "', "aulario.toml:1: term: must be 1 to 200 printable characters without a space at"),
        ('terms = ["2025-1"]', "aulario.toml:1: term: '2025-2' is not listed in terms"),
        ("terms = []", 'aulario.toml:1: terms: must be a list of 1 to 1000 terms such as ["2025-1", "2025-2"], not []'),
        ('terms = ["2025-2", " "]', "aulario.toml:1: terms: each term must be 1 to 200 printable"),
        (
            'terms = ["\u2615\ufe0f"]',
            "aulario.toml:1: terms: each term must be 1 to 200 printable characters without a space at either end "
            "(U+FE0F VARIATION SELECTOR-16 is not printable), not ['\u2615\ufe0f']",
        ),
        ('time_zone = "Bogota"', "aulario.toml:1: time_zone: must be the IANA name of a time zone, such as Am"),
        ("terms = [3]", "aulario.toml:1: terms: each term must be a string of 1 to 200 printable"),
        ("workers = true", "aulario.toml:1: workers: must be a whole number, not True"),
        ("workers = 0", "aulario.toml:1: workers: must be between 1 and 64, not 0"),
        ('security = "tls"', "aulario.toml:1: security: must be curve or none or none-exposed, not 'tls'"),
        (
            'security = "none"\n[witness]\nendpoint = "tcp://10.0.0.4:5560"',
            "aulario.toml:1: security: 'none' would expose witness.endpoint at 10.0.0.4:5560 without authentication; "
            "use 'curve' to require keys, or 'none-exposed' to accept the risk",
        ),
        ('keys = "server-a"', "aulario.toml:1: keys: "),
        ("[timing]\ngrace_ms = 0.5", "aulario.toml:2: timing.grace_ms: must be a whole number of milliseconds, not"),
        ("x = = 1", "aulario.toml:1: Invalid value"),
        ("servers = 3", "aulario.toml:1: servers: must be a list of tables: [[servers]]"),
        ('[[servers]]\nname = "a"\n\n[[servers]]\nhttp = "http://h:1"', "aulario.toml:4: servers[1].name: is missing"),
        ('[[servers]]\nname = "a"\n[[servers]]\nname = "a"', "aulario.toml:4: servers[1].name: a is already"),
        ('[[servers]]\nname = "a"', "aulario.toml:1: servers: must list 2 to 7 servers, not 1"),
        ('preferred = "z"', "aulario.toml:1: preferred: 'z' is not a server of this cluster (a, b)"),
        (
            '[witness]\nendpoint = "tcp://127.0.0.1:5555"',
            "aulario.toml:2: witness.endpoint: 127.0.0.1:5555 is already used by servers[0].requests",
        ),
        (
            '[witness]\nendpoint = "localhost"',
            "aulario.toml:2: witness.endpoint: must be an endpoint such as tcp://127.0.0.1:5555 (port 1 to 65535), "
            "not 'localhost'",
        ),
        ('[engine]\nstream = "s"', "aulario.toml:1: engine.urls: is missing"),
        ('[engine]\nurls = ["http://h:1"]', 'aulario.toml:2: engine.urls: must be a list of URLs such as ["nats://'),
        ('[engine]\nurls = ["nats://h"]\nreplicas = 2', "aulario.toml:3: engine.replicas: must be 1 or 3 or 5, not 2"),
        ("[[faculties]]\nid = 0", "aulario.toml:2: faculties[0].id: must be between 1 and 2147483647, not 0"),
        ("[[faculties]]\nid = 5000", "aulario.toml:1: faculties[0].endpoint: set both `endpoint` and `http`"),
        ('[[faculties]]\nid = 1\n[faculties.programs]\none = "x"', "aulario.toml:3: faculties[0].programs: 'one' is"),
        (
            f'[[faculties]]\nid = 1\nprograms = {{{"9" * 5_000} = "x"}}',
            f"aulario.toml:3: faculties[0].programs: '{'9' * 78}… is not a program id: use a code like CIT1000 or a",
        ),
        ('"a\\nb" = 1', "aulario.toml: 'a\\nb': unknown key"),
        ("base_port = 70000", "aulario.toml:1: base_port: must be between 1 and 65336, not 70000"),
        (
            "base_port = 20000\n[[faculties]]\nid = 88",
            "aulario.toml:2: faculties[0].endpoint: set both `endpoint` and `http` for this faculty: "
            "faculty 88 does not fit the 200 ports",
        ),
        (
            '[witness]\nendpoint = "tcp://h:70000"',
            "aulario.toml:2: witness.endpoint: must be an endpoint such as tcp://127.0.0.1:5555 (port 1 to 65535), not",
        ),
        ('[witness]\nendpoint = "tcp://h:55\\n55"', "aulario.toml:2: witness.endpoint: must be an endpoint"),
        ('term = """\n\n"""', "aulario.toml:1: term: must be 1 to 200 printable characters without a space"),
        ("[timing]\r\nbeacon_ms = 1\r\ngrace_ms = 9\r\n", "aulario.toml:3: timing.lease_ms: must be < grace_ms"),
    ],
)
def test_config_error_names_the_file_line_key_and_cause(tmp_path: Path, text: str, expected: str) -> None:
    assert refusal(tmp_path, text).startswith(expected)


@pytest.mark.parametrize(
    ("timing", "expected"),
    [
        ({"beacon_ms": 300}, "timing.beacon_ms: must be < lease_ms, but 300 is not < 300"),
        ({"lease_ms": 500}, "timing.lease_ms: must be < grace_ms, but 500 is not < 500"),
        ({"shrink_ms": 501}, "timing.shrink_ms: must be <= grace_ms, but 501 is not <= 500"),
        ({"shrink_ms": 50}, "timing.beacon_ms: must be < shrink_ms, but 50 is not < 50"),
        ({"stall_ms": 500}, "timing.stall_ms: must be < grace_ms, but 500 is not < 500"),
        ({"retry_ms": 10_000}, "timing.retry_ms: must be < answer_ms, but 10000 is not < 10000"),
        ({"hb_liveness": 11}, "timing.hb_liveness: hb_interval_ms x hb_liveness is 550 ms"),
        ({"hb_interval_ms": 0}, "timing.hb_interval_ms: must be between 1 and 3600000, not 0"),
    ],
)
def test_timings_are_checked_against_each_other(timing: dict[str, int], expected: str) -> None:
    with pytest.raises(ConfigError) as caught:
        TimingConfig(**timing)
    assert str(caught.value).startswith(expected)


def test_error_names_the_variable_or_option_that_caused_it(tmp_path: Path) -> None:
    assert refusal(tmp_path, "", {"AULARIO_TIMING_BEACON_MS": "4000"}).startswith(
        "environment variable AULARIO_TIMING_BEACON_MS: timing.beacon_ms: must be < lease_ms"
    )
    assert refusal(tmp_path, "", {"AULARIO_TIMING_GRACE_MS": "100"}).startswith(
        "environment variable AULARIO_TIMING_GRACE_MS: timing.lease_ms: must be < grace_ms, but 300 is not < 100"
    )
    assert "AULARIO_TIMING_BEACON_MS: timing.beacon_ms: must be between 1 and 3600000, not -1" in refusal(
        tmp_path, "", {"AULARIO_TIMING_BEACON_MS": "-1"}
    )
    assert "AULARIO_WORKERS: workers: must be a whole number, not '9999" in refusal(
        tmp_path, "", {"AULARIO_WORKERS": "9" * 5_000}
    )
    assert refusal(tmp_path, "", overrides={"timing.profile": "fast"}).startswith(
        "command line: timing.profile: must be default or slow, not 'fast'"
    )
    assert "AULARIO_TIMING_BECON_MS: unknown setting; did you mean AULARIO_TIMING_BEACON_MS?" in refusal(
        tmp_path, "", {"AULARIO_TIMING_BECON_MS": "4"}
    )


def test_error_names_a_missing_or_undecodable_file(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"missing\.toml: No such file"):
        load(tmp_path / "missing.toml", {}, {})
    (tmp_path / "latin.toml").write_bytes(b'term = "x"\nsecurity = "\xf1"\n')
    with pytest.raises(ConfigError, match=r"latin.toml:2: invalid text encoding; save the file as UTF-8"):
        load(tmp_path / "latin.toml", {}, {})


def test_byte_order_mark_is_ignored(tmp_path: Path) -> None:
    assert read(tmp_path, '\ufeffterm = "2031-1"\n').term == "2031-1"


def test_protocol_timing_orders_are_enforced_and_hold_in_every_profile() -> None:
    for order in TIMING_ORDERS:
        lesser, greater = f"{order.lesser}_ms", f"{order.greater}_ms"
        for timing in PROFILES.values():
            assert order.holds(getattr(timing, lesser), getattr(timing, greater))
            with pytest.raises(ConfigError, match="timing"):
                replace(timing, **{lesser: getattr(timing, greater) + 1})


def test_omitted_endpoints_are_derived_from_the_base_port(tmp_path: Path) -> None:
    config = read(tmp_path, 'base_port = 20000\n[witness]\nhttp = "http://h:1"\n')
    assert config == replace(
        single_host_config(tmp_path, cluster_id="aulario", base_port=20_000),
        witness=replace(config.witness, endpoint="tcp://127.0.0.1:20026", http="http://h:1"),
    )
    explicit_endpoints = '[[faculties]]\nid = 5000\nendpoint = "tcp://h:1"\nhttp = "http://h:2"\n'
    assert (
        read(tmp_path, 'security = "none-exposed"\nbase_port = 20000\n' + explicit_endpoints).faculty(5_000).endpoint
        == "tcp://h:1"
    )


@given(
    faculties=st.integers(0, 12),
    base_port=st.none() | st.integers(1, 65_336),
    pattern=st.sampled_from([None, "async", "lbb"]),
    name=st.text(st.characters(categories=["L", "N", "P", "S"]), min_size=1, max_size=40)
    .map(normalize_nfc)
    .filter(is_name),
    catalog=st.sampled_from([None, Path("/rooms.csv")]),
    engine=st.sampled_from(
        [None, JetStreamConfig(("tls://n:1", "tls://m:1"), "s", 5, Path("/nats.creds"), Path("/ca"))]
    ),
)
def test_rendered_configuration_round_trips(
    tmp_path_factory: pytest.TempPathFactory,
    faculties: int,
    base_port: int | None,
    pattern: str | None,
    name: str,
    catalog: Path | None,
    engine: JetStreamConfig | None,
) -> None:
    directory = tmp_path_factory.mktemp("config")
    config = single_host_config(
        directory,
        cluster_id="c-1",
        faculties=faculties,
        base_port=base_port,
        pattern=pattern,
        names={1: FacultyName(name, {7: name})},
    )
    config = replace(config, catalog=catalog, engine=engine, keys=Path("/elsewhere/keys"))
    config = replace(config, witness=replace(config.witness, data=Path("/elsewhere/w")))
    assert read(directory, render_toml(config, directory)) == config


def test_programs_can_be_keyed_by_course_code(tmp_path: Path) -> None:
    table = '[faculties.programs]\nCIT1000 = "Física"\n"MAT 2" = "MAT 2 Álgebra"\n7 = "Derecho"\n'
    config = read(tmp_path, f"[[faculties]]\nid = 1\n{table}")
    assert config.faculty(1).programs == {"CIT1000": "CIT1000 Física", "MAT 2": "MAT 2 Álgebra", 7: "Derecho"}
    assert read(tmp_path, render_toml(config, tmp_path)) == config


def test_data_paths_follow_a_moved_cluster_directory(tmp_path: Path) -> None:
    config = single_host_config(tmp_path / "here", cluster_id="c")
    moved = tmp_path / "there"
    moved.mkdir()
    assert read(moved, render_toml(config, tmp_path / "here")).servers[0].data == moved / "server-a"


def test_keys_directory_defaults_to_the_configurations_directory(tmp_path: Path) -> None:
    assert read(tmp_path, "").keys == tmp_path / "keys"
    assert read(tmp_path, 'keys = "../our-keys"').keys == tmp_path / "../our-keys"
    assert read(tmp_path, "", {"AULARIO_KEYS": "/etc/aulario/keys"}).keys == Path("/etc/aulario/keys")


@pytest.mark.parametrize(
    ("host", "is_exposed"),
    [("127.0.0.1", False), ("127.9.9.9", False), ("localhost", False), ("LOCALHOST", False),
     ("10.0.0.1", True), ("0.0.0.0", True), ("localhost.example", True), ("lo", True), ("128.0.0.1", True)],
)  # fmt: skip
def test_security_none_is_refused_for_endpoints_that_other_hosts_can_reach(
    tmp_path: Path, host: str, is_exposed: bool
) -> None:
    for table in (f'[witness]\nendpoint = "tcp://{host}:1"', f'[[faculties]]\nid = 1\nendpoint = "tcp://{host}:1"'):
        for security in SECURITY:
            text = f'security = "{security}"\n{table}'
            if is_exposed and security == "none":
                assert refusal(tmp_path, text).startswith("aulario.toml:1: security: 'none' would expose")
            else:
                assert read(tmp_path, text).security == security
    assert read(tmp_path, f'security = "none"\n[witness]\nhttp = "http://{host}:1"').security == "none"
    if is_exposed:
        assert refusal(tmp_path, table, overrides={"security": "none"}).startswith("command line: security: 'none'")


def test_base_port_keeps_all_endpoints_within_200_ports(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=87, base_port=20_000)
    ports = [int(endpoint.rpartition(":")[2]) for _, endpoint in config.endpoints()]
    assert len(set(ports)) == len(ports)
    assert min(ports) == 20_000
    assert max(ports) <= 20_199
    assert [server.requests for server in config.servers] == ["tcp://127.0.0.1:20000", "tcp://127.0.0.1:20001"]
    assert [server.heartbeats for server in config.servers] == ["tcp://127.0.0.1:20010", "tcp://127.0.0.1:20011"]
    assert config.faculty(3).endpoint == "tcp://127.0.0.1:20103"


@pytest.mark.parametrize(("base_port", "faculties"), [(20_000, 88), (0, 1), (65_337, 1)])
def test_base_port_or_faculty_count_out_of_range_is_refused(tmp_path: Path, base_port: int, faculties: int) -> None:
    with pytest.raises(ConfigError, match=r"base_port: must be|faculty 88 does not fit the 200 ports"):
        single_host_config(tmp_path, cluster_id="c", faculties=faculties, base_port=base_port)


def test_error_for_unknown_server_or_faculty_lists_the_known_ones(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=2)
    assert config.server("b").name == "b"
    with pytest.raises(ConfigError, match=r"no server 'c' \(known: a, b\)"):
        config.server("c")
    with pytest.raises(ConfigError, match=r"no faculty 3 \(known: 1, 2\)"):
        config.faculty(3)
