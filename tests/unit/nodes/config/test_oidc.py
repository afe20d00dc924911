"""The table `[web.oidc]`."""

import re

import pytest

from nodes.config.cluster import ConfigError
from nodes.config.file import load, render_toml
from tests.unit.ops.command import REPOSITORY

REQUIRED = """issuer = "https://login.example.edu"
client_id = "aulario"
url = "https://rooms.example.edu/"
domains = ["example.edu"]
"""


def load_table(tmp_path, lines):
    """Load the required settings, with `lines` added or in place of those with the same key."""
    by_key = {line.split()[0]: line for line in (REQUIRED + lines).splitlines()}
    (tmp_path / "aulario.toml").write_text("\n".join(["[web.oidc]", *by_key.values()]))
    return load(tmp_path / "aulario.toml", {}, {})


def test_the_manuals_providers_are_valid_and_survive_rendering(tmp_path):
    manual = (REPOSITORY / "docs/operate/sign-in.md").read_text(encoding="utf-8")
    examples = re.findall(r"^```toml\n(.*?)^```", manual, re.DOTALL | re.MULTILINE)
    assert len(examples) == 6
    for example in examples:
        config = load_table(tmp_path, example)
        assert config.web.oidc.redirect_url == "https://rooms.example.edu/entrar/oidc/callback"
        (tmp_path / "copy.toml").write_text(render_toml(config, tmp_path))
        assert load(tmp_path / "copy.toml", {}, {}) == config


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ('issuer = "http://login.example.edu"', "begins with https://"),
        ('issuer = "https://login.example.edu/.well-known/openid-configuration"', "without /.well-known"),
        ('issuer = "https://login.microsoftonline.com/common/v2.0"', "must name your tenant"),
        ('issuer = "https://accounts.google.com"', "must name your Google Workspace"),
        ('url = "http://rooms.example.edu"', "begins with https://"),
        ('domains = ["@example.edu"]', "list of domains"),
        ('scope = "email"', "includes openid"),
        ("requester_claims = { groups = [] }", "table of claims"),
        ('requester_claims = { attributes.groups = "staff" }', "nested claim in quotes"),
        ('client_secret = "hunter2"', "did you mean client_secret_file"),
    ],
)
def test_wrong_setting_is_named_with_its_line(tmp_path, line, message):
    with pytest.raises(ConfigError, match=rf"aulario.toml:\d: web\.oidc\..*{message}") as error:
        load_table(tmp_path, line)
    assert "hunter2" not in str(error.value)
