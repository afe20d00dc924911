"""The settings `reserve` and `min_copies` in `aulario.toml`."""

from dataclasses import replace

import pytest

from nodes.config.cluster import ConfigError
from nodes.config.digests import server_digests
from nodes.config.file import load, render_toml

NATS = '[engine]\nurls = ["nats://127.0.0.1:4222"]\n'


def servers(names, reserves=""):
    return "".join(f'[[servers]]\nname = "{name}"\n' + "reserve = true\n" * (name in reserves) for name in names)


def load_text(directory, text):
    path = directory / "aulario.toml"
    path.write_text(text, encoding="utf-8")
    return load(path, {}, {})


@pytest.mark.parametrize(
    ("text", "min_copies"),
    [
        (servers("ab"), 1),
        (servers("abc"), 2),
        (servers("abc", reserves="c"), 2),
        (servers("abc") + NATS, 1),
        ("min_copies = 1\n" + servers("abc", reserves="c"), 1),
    ],
)
def test_min_copies_defaults_to_two_from_three_servers_and_survives_rendering(tmp_path, text, min_copies):
    config = load_text(tmp_path, text)
    assert config.min_copies == min_copies
    assert load_text(tmp_path, render_toml(config, tmp_path)) == config


def test_only_the_reserve_has_the_key_in_a_rendered_file(tmp_path):
    config = load_text(tmp_path, servers("abc", reserves="c"))
    assert config.reserve_name == "c"
    lines = render_toml(config, tmp_path).splitlines()
    assert [line for line in lines if line.startswith("reserve")] == ["reserve = true"]


def test_digests_differ_if_servers_disagree_about_the_reserve(tmp_path):
    config = load_text(tmp_path, servers("abc", reserves="c"))
    without_reserve = replace(config, servers=tuple(replace(server, reserve=False) for server in config.servers))
    assert server_digests(config) != server_digests(without_reserve)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (servers("ab", reserves="b"), r"toml:5: servers\[1\].reserve: a reserve needs 2 other servers"),
        (servers("abcd", reserves="cd"), r"servers\[3\].reserve: only one server can be the reserve"),
        ("min_copies = 3\n" + servers("abc", reserves="c"), "min_copies: must not exceed the number of servers other"),
        (servers("abc", reserves="a"), "preferred: 'a' is the reserve"),
        (servers("abc", reserves="c") + NATS, r"servers\[2\].reserve: cannot be used with NATS"),
    ],
)
def test_invalid_reserve_is_refused(tmp_path, text, message):
    with pytest.raises(ConfigError, match=message):
        load_text(tmp_path, text)
