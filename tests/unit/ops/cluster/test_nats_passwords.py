"""A password or token in a NATS URL is never printed or exported."""

from dataclasses import replace
from pathlib import Path

import pytest

from nodes.config.cluster import ConfigError, single_host_config
from nodes.config.file import load
from nodes.config.jetstream import JetStreamConfig
from ops.cluster import jetstream_setup
from ops.cluster.status_polling import build_cluster_status, urls_by_process_name
from ops.errors import OperationError
from ops.lab.scratch_directory import find_free_base_port
from tests.unit.ops.command import aulario

SECRET = "s3cret"


@pytest.mark.parametrize(
    ("url", "masked"),
    [
        ("nats://ana:s3cret@n:1", "nats://ana:***@n:1"),
        ("tls://ana:s3cret:a@b@[::1]:1", "tls://ana:***@[::1]:1"),
        ("nats://s3cret@n", "nats://***@n"),
        ("nats://n:1", "nats://n:1"),
    ],
)
def test_status_masks_passwords_and_tokens(tmp_path: Path, url: str, masked: str) -> None:
    config = replace(single_host_config(tmp_path, cluster_id="c"), engine=JetStreamConfig((url,), "s"))
    assert build_cluster_status(config, dict.fromkeys(urls_by_process_name(config)))["engine"]["urls"] == (masked,)
    assert SECRET not in repr(config)


@pytest.mark.parametrize(
    "urls",
    [
        '"nats://a:s3cret@n"',
        '["http://a:s3cret@n"]',
        '["a:s3cret@n"]',
        '["nats://a:[s3cret]@n"]',
        '["nats://a:s3cret/x@n"]',
    ],
)
def test_an_invalid_url_is_not_quoted(tmp_path: Path, urls: str) -> None:
    path = tmp_path / "aulario.toml"
    path.write_text(f"[engine]\nurls = {urls}\n")
    with pytest.raises(ConfigError, match=r"aulario\.toml:2: engine\.urls: must be a list") as error:
        load(path, {}, {})
    assert SECRET not in str(error.value)


@pytest.mark.slow
def test_commands_and_backups_mask_the_password(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    directory, port = tmp_path / "cluster", find_free_base_port()
    assert aulario("init", "--dir", directory, "--base-port", port, "--faculties", 0).returncode == 0
    with (directory / "aulario.toml").open("a") as file:
        file.write(f'\n[engine]\nurls = ["nats://ana:{SECRET}@127.0.0.1:{port + 190}"]\n')
    assert aulario("backup", tmp_path / "copy", "--dir", directory).returncode == 0
    outputs = [aulario("config", "show", "--dir", directory, "-o", kind).stdout for kind in ("toml", "json")]
    outputs.append((tmp_path / "copy/aulario.toml").read_text())
    config = load(directory / "aulario.toml", {}, {})
    monkeypatch.setattr(jetstream_setup, "ANSWERS_WITHIN_S", 0.1)
    with pytest.raises(OperationError) as error:
        jetstream_setup.copy_log_to_stream(config, config.engine)
    for output in [*outputs, str(error.value)]:
        assert "nats://ana:***@127.0.0.1" in output
        assert SECRET not in output
    assert aulario("restore", tmp_path / "copy", "--dir", tmp_path / "restored").returncode == 0
