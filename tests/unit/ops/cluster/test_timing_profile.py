"""A timing profile in aulario.toml takes effect, or a warning explains why it does not."""

import re
from dataclasses import replace

import pytest
from structlog.testing import capture_logs

from nodes.config.cluster import PROFILES, TimingConfig, single_host_config
from nodes.config.file import load, render_toml, unused_profile_warning
from ops.commands.cluster import process_commands
from ops.config.directory import config_path, prepare_cluster
from tests.unit.ops.command import aulario


def file_with(directory, timing, profile, *, for_editing):
    config = single_host_config(directory, cluster_id="c", faculties=0, timing=timing)
    text = render_toml(config, directory, for_editing=for_editing)
    config_path(directory).write_text(text.replace("[timing]\n", f"[timing]\n{profile}\n"))
    return config_path(directory)


def test_a_profile_that_is_added_to_a_new_file_takes_effect(tmp_path):
    prepare_cluster(tmp_path, faculties=0, overrides={})
    path = config_path(tmp_path)
    path.write_text(path.read_text().replace("[timing]\n", '[timing]\nprofile = "slow"\n'))
    assert (load(path, {}, {}).timing, unused_profile_warning(path, {})) == (PROFILES["slow"], None)


@pytest.mark.parametrize("timing", [*PROFILES.values(), *(replace(timing, retry_ms=5) for timing in PROFILES.values())])
def test_timings_round_trip_through_a_generated_config_file(tmp_path, timing):
    assert load(file_with(tmp_path, timing, "", for_editing=True), {}, {}).timing == timing


def test_the_commented_timings_are_the_defaults(tmp_path):
    path = file_with(tmp_path, TimingConfig(), "", for_editing=True)
    text, uncommented = re.subn(r"^# (\w+ = \d)", r"\1", path.read_text(), flags=re.MULTILINE)
    path.write_text(text)
    assert (uncommented, load(path, {}, {}).timing) == (10, TimingConfig())


@pytest.mark.parametrize(("values", "profile"), [("default", "slow"), ("slow", "default")])
def test_explicit_timings_in_an_older_config_override_the_profile_with_a_warning(tmp_path, values, profile):
    path = file_with(tmp_path, PROFILES[values], f'profile = "{profile}"', for_editing=False)
    line = path.read_text().splitlines().index("[timing]") + 2
    assert load(path, {}, {}).timing == PROFILES[values]
    assert unused_profile_warning(path, {}).startswith(f'{path}:{line}: timing.profile: "{profile}" has no effect')


def test_a_profile_with_one_adjusted_value_gets_no_warning(tmp_path):
    path = file_with(tmp_path, TimingConfig(), 'profile = "slow"\ngrace_ms = 2000', for_editing=True)
    assert unused_profile_warning(path, {}) is None


def test_warning_names_the_environment_variable_that_overrides_the_profile(tmp_path):
    path = file_with(tmp_path, PROFILES["slow"], "", for_editing=True)
    assert unused_profile_warning(path, {"AULARIO_TIMING_PROFILE": "slow"}) is None
    assert "AULARIO_TIMING_PROFILE=default overrides it" in unused_profile_warning(
        path, {"AULARIO_TIMING_PROFILE": "default"}
    )


def test_config_validate_and_process_startup_warn_about_an_ineffective_profile(tmp_path, monkeypatch):
    file_with(tmp_path, TimingConfig(), 'profile = "slow"', for_editing=False)
    validated = aulario("config", "validate", "--dir", tmp_path)
    assert (validated.returncode, "has no effect" in validated.stderr) == (0, True)

    monkeypatch.setattr(process_commands.logs, "configure", lambda **_: None)  # it would replace `capture_logs`
    # These would outlast the test.
    monkeypatch.setattr(process_commands, "ignore_hangup_without_terminal", lambda: None)
    monkeypatch.setattr("nodes.process.exporter._describe_settings", None)
    options = {
        "parent": None,
        "directory": tmp_path,
        "config_file": None,
        "log_file": None,
        "log_level": "info",
        "log_text": False,
    }
    with capture_logs() as lines:
        process_commands.initialize_process("witness", "witness", options)
    assert ["has no effect" in line["event"] for line in lines] == [True]
