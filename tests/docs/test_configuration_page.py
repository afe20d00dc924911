"""The tables in docs/reference/configuration.md match the schema, and its examples are valid."""

import re
from dataclasses import fields
from pathlib import Path

import pytest

from nodes.config.cluster import ConfigError, RateLimits, TimingConfig
from nodes.config.file import load
from nodes.config.schema import LIMITS, TIMING
from tests.docs.configuration_page import PAGE, TABLES, TIMING_RANGE, rewritten

TEXT = PAGE.read_text(encoding="utf-8")


def test_page_tables_match_the_schema() -> None:
    assert rewritten(TEXT) == TEXT, "run `python -m tests.docs.configuration_page`"
    assert f"every number ranges from {TIMING_RANGE}." in TEXT


def test_configuration_page_documents_every_toml_table() -> None:
    assert re.findall(r"<!-- table (\w+) -->\n\| key \|", TEXT) == list(TABLES)


def test_schema_has_a_key_for_every_timing_and_limit() -> None:
    assert {"profile", *(time.name for time in fields(TimingConfig))} == TIMING.keys()
    assert {limit.name for limit in fields(RateLimits)} == LIMITS.keys()


def test_every_example_is_a_valid_configuration(tmp_path: Path) -> None:
    examples = re.findall(r"```toml\n(.*?)```", TEXT, re.DOTALL)
    assert examples
    for example in examples:
        (tmp_path / "aulario.toml").write_text(example, encoding="utf-8")
        load(tmp_path / "aulario.toml", {}, {})


def test_example_error_matches_the_real_message(tmp_path: Path) -> None:
    pattern = r"```toml\n(.*?)```.*?With `(\S+ = \d+)` instead of the last.*?^Error: (.*?)$"
    ((example, invalid_line, documented_error),) = re.findall(pattern, TEXT, re.DOTALL | re.MULTILINE)
    file = tmp_path / "aulario.toml"
    file.write_text("\n".join([*example.splitlines()[:-1], invalid_line]), encoding="utf-8")
    with pytest.raises(ConfigError) as raised:
        load(file, {}, {})
    assert str(raised.value).replace(str(tmp_path), "/srv/aulario/cluster") == documented_error
