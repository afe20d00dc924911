"""The commands of docs/reference/http-api.md work as printed."""

import json
import re
import shlex
import shutil
import subprocess
import sys

import pytest

from tests.api.client import NOW, running_api
from tests.process.running_cluster import WITHIN_S, environ
from tests.unit.ops.command import REPOSITORY

SEPARATOR = "-- next command --"
PRELUDE = f"""
set -euo pipefail
aulario() {{ {shlex.quote(sys.executable)} -m aulario "$@"; }}
curl() {{ command curl --fail-with-body --noproxy '*' --retry 30 "$@"; }}
"""


def examples():
    """Return each `$ ` command with its continuation lines, and the output that is printed below it."""
    blocks = re.findall(
        r"^```\n(.*?)^```", (REPOSITORY / "docs/reference/http-api.md").read_text(), re.MULTILINE | re.DOTALL
    )
    pairs = []
    for example in (text for block in blocks for text in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]):
        command, _, output = example.partition("\n")
        while command.endswith(("\\", "|")) or command.count("'") % 2:
            line, _, output = output.partition("\n")
            assert line, f"incomplete command: {command}"
            command += f"\n{line}"
        pairs.append((command, output))
    return pairs


def comparable(output):
    """Return the field names of each JSON object, whose values depend on the cluster, and other text as it is."""
    decoder, field_names = json.JSONDecoder(), []
    while (output := output.strip()).startswith("{"):
        value, end = decoder.raw_decode(output)
        field_names.append(list(value))
        output = output[end:]
    return field_names, output


@pytest.fixture
def api(tmp_path_factory, monkeypatch):
    """Run `aulario up`, so that reads, bookings, imports and corrections are also tested with real processes."""
    monkeypatch.setenv("AULARIO_NOW", NOW.isoformat())
    with running_api(tmp_path_factory.mktemp("c") / "c", "--faculties", 2, "--profile", "slow") as running:
        yield running


@pytest.mark.skipif(
    not (shutil.which("curl") and shutil.which("jq")), reason="curl or jq is missing: apt-get install curl jq"
)
def test_every_example_runs_and_prints_what_the_manual_shows(api, tmp_path):
    api.get("/rooms")  # waits until the log is read
    (tmp_path / "cluster").symlink_to(api.directory)
    commands, expected_outputs = zip(*examples(), strict=True)
    process = subprocess.run(
        ["bash", "-c", PRELUDE + f"\necho '{SEPARATOR}'\n".join(commands)],
        cwd=tmp_path,
        env=environ({"API": f"{api.url}/api"}),
        capture_output=True,
        text=True,
        timeout=5 * WITHIN_S,
        check=False,
    )
    assert process.returncode == 0, process.stdout + process.stderr
    assert list(map(comparable, process.stdout.split(SEPARATOR))) == list(map(comparable, expected_outputs))
