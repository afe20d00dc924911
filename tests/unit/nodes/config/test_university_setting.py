"""`[web] university`: validation, round trips, and compatibility with releases that do not know the key."""

from dataclasses import replace

import pytest

from nodes.config.cluster import ConfigError
from nodes.config.digests import web_digests
from nodes.config.file import load, render_toml
from nodes.config.web_proxy import WebConfig

DEFAULT = load(None, {}, {})


def read_web_table(directory, line):
    path = directory / "aulario.toml"
    path.write_text(f"[web]\n{line}\n", encoding="utf-8")
    return load(path, {}, {})


@pytest.mark.parametrize("name", ["""King's "Old" \\ <College> # 1""", "東京大学 𠮷", "دانش\u200cگاه تهران", "é" * 200])
def test_name_survives_a_rewrite_of_the_file(tmp_path, name):
    path = tmp_path / "aulario.toml"
    path.write_text(render_toml(replace(DEFAULT, web=WebConfig(university=name)), tmp_path), encoding="utf-8")
    assert load(path, {}, {}).web.university == name


@pytest.mark.parametrize("line", ["", 'university = ""'])
def test_unset_name_is_empty(tmp_path, line):
    config = read_web_table(tmp_path, f"public_timetable = true\n{line}")
    assert config.web.university == ""


@pytest.mark.parametrize("value", ["7", "false", r'"Two\nlines"', r'"Bell\u0007"', f'"{"x" * 201}"'])
def test_invalid_name_is_refused_with_its_line(tmp_path, value):
    with pytest.raises(ConfigError, match=r"aulario.toml:2: web.university.* 1 to 200 printable characters"):
        read_web_table(tmp_path, f"university = {value}")


def test_digest_without_a_name_is_that_of_release_0_10():
    assert web_digests(DEFAULT)["web"] == "0a18a6b0a71ccbcb"


def test_digests_of_different_names_differ():
    configs = [replace(DEFAULT, web=WebConfig(university=name)) for name in ("", "North", "South")]
    assert len({web_digests(config)["web"] for config in configs}) == 3
