"""The message catalogs and options of the narrated scenarios."""

import re

import pytest

from ops.lab.scenarios.timeline import load_demo_translations
from tests.unit.ops.command import aulario


def placeholders(texts):
    if isinstance(texts, str):
        return set(re.findall(r"\{.*?\}", texts))
    return {key: placeholders(text) for key, text in texts.items()}


def test_both_languages_have_the_same_keys_and_placeholders():
    assert placeholders(load_demo_translations("es")) == placeholders(load_demo_translations("en"))


@pytest.mark.parametrize(
    ("arguments", "error"),
    [(["cp5", "--seed", "1"], "--seed is for"), (["--language", "es"], "requires a scenario"), (["cp6"], "'cp10'")],
)
def test_options_that_would_have_no_effect_are_refused(arguments, error):
    refused = aulario("demo", *arguments)
    assert (refused.returncode, error in refused.stderr) == (2, True)
