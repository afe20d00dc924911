"""The certificate for HTTPS: its validation, and its way through bundles, backups and restores. No cluster runs."""

import shutil
import socket
from dataclasses import replace
from ipaddress import ip_address

import pytest
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, Encoding

from nodes.config.cluster import ConfigError, single_host_config
from nodes.config.web_interfaces import web_interfaces
from ops.commands.machines.https import config_with_certificate
from ops.config.certificate import load_certificate
from ops.config.directory import load_next_start_config
from ops.config.machines import config_with_hosts
from ops.web.https import ReloadingCertificate, open_https_listener
from tests.certificates import write_certificate
from tests.unit.ops.cluster.machine_homes import FORMAT_1, WITNESS, A, B, assert_refused, files_in, run

HOSTS = "127.0.0.11", "127.0.0.12"
HTTPS = "--certificate", "rooms.pem", "--key", "rooms.key"


@pytest.mark.parametrize(
    ("certificate", "key", "message"),
    [
        ("missing.pem", "rooms.key", "could not read .*missing.pem: No such file"),
        ("rooms.der", "rooms.key", "rooms.der has no certificate in PEM format"),
        ("rooms.key", "rooms.pem", "rooms.key has no certificate in PEM format"),
        ("rooms.pem", "rooms.pem", "rooms.pem has no private key"),
        ("encrypted/rooms.pem", "encrypted/rooms.key", "is encrypted; decrypt it"),
        ("rooms.pem", "other/rooms.key", "does not match the first certificate"),
        ("unnamed/rooms.pem", "unnamed/rooms.key", "has no subjectAltName"),
        ("other/rooms.pem", "other/rooms.key", r"not valid for a.rooms.example.edu, only for \*.example.edu"),
    ],
)
def test_unusable_files_are_refused_with_the_cause(tmp_path, certificate, key, message):
    (tmp_path / "rooms.der").write_bytes(write_certificate(tmp_path, *HOSTS).public_bytes(Encoding.DER))
    write_certificate(tmp_path / "encrypted", *HOSTS, encryption=BestAvailableEncryption(b"secret"))
    write_certificate(tmp_path / "other", "*.example.edu")
    write_certificate(tmp_path / "unnamed")
    with pytest.raises(ConfigError, match=message):
        load_certificate(tmp_path / certificate, tmp_path / key, "a.rooms.example.edu")


def test_one_file_from_windows_may_hold_the_key_and_the_certificate(tmp_path):
    certificate = write_certificate(tmp_path, "*.Example.edu")
    text = "Bag Attributes\n" + (tmp_path / "rooms.key").read_text() + (tmp_path / "rooms.pem").read_text()
    (tmp_path / "both.pem").write_text(text, encoding="utf-8-sig", newline="\r\n")
    loaded = load_certificate(tmp_path / "both.pem", tmp_path / "both.pem", "Rooms.example.edu")
    assert loaded.expires == certificate.not_valid_after_utc


def config_on_two_machines(directory, *names):
    write_certificate(directory, *names)
    config = config_with_hosts(single_host_config(directory, cluster_id="test"), dict(zip("ab", HOSTS, strict=True)))
    return config_with_certificate(config, directory, directory / "rooms.pem", directory / "rooms.key")


def test_links_use_the_name_in_the_certificate_that_belongs_to_the_machine(tmp_path, monkeypatch):
    dns = {"rooms.example.edu": list(HOSTS), "one.example.edu": [HOSTS[0]], "two.example.edu": [HOSTS[1]]}
    monkeypatch.setattr(socket, "gethostbyname_ex", lambda name: (name, [], dns.get(name, [name])))
    urls = [interface.browser_url for interface in web_interfaces(config_on_two_machines(tmp_path, *dns))]
    assert urls == ["https://one.example.edu:9680", "https://two.example.edu:9680"]


def test_the_listener_refuses_all_addresses_and_leaves_127_0_0_1_unencrypted(tmp_path):
    config = config_on_two_machines(tmp_path, *HOSTS)
    interface = web_interfaces(config)[0]._replace(port=0)
    with open_https_listener(config, interface, ip_address("127.0.0.2")) as https:
        assert https.socket.getsockname()[0] == "127.0.0.2"
    with pytest.raises(ConfigError, match="give one address"), open_https_listener(config, interface, ip_address("::")):
        pass

    rehearsal = replace(single_host_config(tmp_path, cluster_id="test"), web=config.web)
    [interface] = web_interfaces(rehearsal)
    with open_https_listener(rehearsal, interface, None) as https:
        assert (https, interface.browser_url) == (None, "http://127.0.0.1:9680")


def test_a_cluster_on_one_machine_listens_on_its_web_host(tmp_path):
    write_certificate(tmp_path, HOSTS[0])
    (tmp_path / "aulario.toml").write_text(
        f'servers = [{{name = "a", web_host = "{HOSTS[0]}"}}, {{name = "b"}}]\n'
        '[web]\ncertificate = "rooms.pem"\nkey = "rooms.key"\n'
    )
    config = load_next_start_config(tmp_path)
    [interface] = web_interfaces(config)
    with open_https_listener(config, interface._replace(port=0), None) as https:
        assert (https.socket.getsockname()[0], interface.browser_url) == (HOSTS[0], f"https://{HOSTS[0]}:9680")
        socket.create_connection(https.socket.getsockname()).close()  # there is no other machine to try


def test_with_peers_the_port_refuses_connections_until_it_is_served(tmp_path):
    config = config_on_two_machines(tmp_path, *HOSTS)
    interface = web_interfaces(config)[0]._replace(port=0)
    with open_https_listener(config, interface, None) as https, pytest.raises(ConnectionRefusedError):
        socket.create_connection(https.socket.getsockname()).close()


@pytest.mark.slow
def test_init_writes_nothing_unless_the_certificate_names_every_server(tmp_path):
    write_certificate(tmp_path, HOSTS[0])
    assert_refused(tmp_path, ["init", A, B, *HTTPS], "not valid for machine b (127.0.0.12), only for 127.0.0.11")
    assert_refused(tmp_path, ["init", A, B, *HTTPS[:2]], "give both --certificate and --key")
    assert_refused(tmp_path, ["init", *HTTPS], "--certificate requires --machine")


@pytest.mark.slow
def test_only_servers_get_the_key_and_a_restore_needs_it_again(tmp_path):
    write_certificate(tmp_path, *HOSTS)
    run(tmp_path, "init", A, B, WITNESS, "--servers", 2, "--faculties", 1, *HTTPS)  # a reserve would need format 4
    for name in ("a", "witness"):
        assert (tmp_path / f"{name}.bundle").read_bytes().startswith(b"aulario-bundle 2 ")
        run(tmp_path, "join", f"{name}.bundle", "--dir", name)
    assert (tmp_path / "a/tls/key.pem").stat().st_mode & 0o777 == 0o600
    assert "127.0.0.12,9680,web-b,https" in run(tmp_path, "config", "ports", "--dir", "a", "-o", "csv").stdout
    run(tmp_path, "backup", "backup", "--dir", "a")
    key = (tmp_path / "rooms.key").read_bytes()
    assert key not in (files_in(tmp_path / "witness") | files_in(tmp_path / "backup")).values()

    assert "restoring without HTTPS" in run(tmp_path, "restore", "backup", "--dir", "plain").stderr
    assert load_next_start_config(tmp_path / "plain").web.certificate is None
    restore = ["restore", "backup", "--dir", "restored", *HTTPS]
    assert_refused(tmp_path, [*restore, A, "--machine=b=127.0.0.14"], "not valid for machine b")
    run(tmp_path, *restore)
    run(tmp_path, "join", "restored/b.bundle", "--dir", "b")
    assert load_next_start_config(tmp_path / "b").web.key.read_bytes() == key

    write_certificate(tmp_path, HOSTS[0])
    shutil.copy(tmp_path / "rooms.pem", tmp_path / "a/tls/certificate.pem")
    shutil.copy(tmp_path / "rooms.key", tmp_path / "a/tls/key.pem")
    assert "is not valid for 127.0.0.12" in run(tmp_path, "replace-machine", "b", "--dir", "a").stderr


def test_a_stored_bundle_with_a_certificate_is_joined(tmp_path):
    run(tmp_path, "join", FORMAT_1.with_name("format-2-https.bundle"))
    config = load_next_start_config(tmp_path / "cluster")
    assert load_certificate(config.web.certificate, config.web.key).names == list(HOSTS)
    assert web_interfaces(config)[0].browser_url == "https://127.0.0.11:9680"


def test_certificate_job_fails_while_a_renewal_is_overdue_or_unusable(tmp_path):
    write_certificate(tmp_path, HOSTS[0], days=10)
    certificate = ReloadingCertificate(tmp_path / "rooms.pem", tmp_path / "rooms.key", None)
    assert "is valid only until" in certificate.job().last_error
    write_certificate(tmp_path, HOSTS[0])
    assert not certificate.job().failing
    (tmp_path / "rooms.key").unlink()
    assert certificate.job().failing and "could not read" in certificate.job().last_error


@pytest.mark.parametrize(
    ("lifetime_days", "days", "is_due"),
    [(6, 5, False), (6, 1.6, False), (6, 1.4, True), (90, 15, False), (90, 13, True)],
)
def test_renewal_is_due_after_three_quarters_of_a_short_lifetime(tmp_path, lifetime_days, days, is_due):
    write_certificate(tmp_path, HOSTS[0], days=days, lifetime_days=lifetime_days)
    certificate = ReloadingCertificate(tmp_path / "rooms.pem", tmp_path / "rooms.key", None)
    assert (certificate.status()["needs_renewal"], certificate.job().failing) == (is_due, is_due)
