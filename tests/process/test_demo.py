"""`aulario demo` describes the actual events, fails on an unexpected outcome, and fits on one screen."""

import re
import subprocess
import sys

import click
import pytest

from tests.fork_server import command_prefix
from tests.process.running_cluster import environ
from tests.unit.ops.command import aulario, json_lines
from tests.waiting import WITHIN_S

SLOW = {"AULARIO_TIMING_PROFILE": "slow"}
STEPS = {
    "expiry": "reserve Reserved proposal request Denied result Expired late_answer reply Reserved Confirmed result",
    "cp5": "frozen request killed failover server_changed Reserved Confirmed result restarted InSyncChanged",
    "cp10": "replies_held request Reserved cut restored Confirmed result",
    "cp11": f"unknown_key {'refused ' * 7} allowed_key request Reserved Confirmed result",
}


@pytest.mark.parametrize("scenario", STEPS)
def test_demo_prints_its_steps_in_order_and_cites_events_from_the_log(scenario, tmp_path):
    process = aulario("demo", scenario, "--dir", tmp_path, "--language", "es", "-o", "json", environ=SLOW)
    assert process.returncode == 0, process.stdout + process.stderr
    [narration] = json_lines(process.stdout)
    steps = narration["steps"]
    remaining = iter(step["step"] for step in steps)
    assert all(name in remaining for name in STEPS[scenario].split()), steps
    assert max(len(f"  0.00 s  servidor a  {step['text']}") for step in steps) <= 100
    assert len(narration["observed"]) <= 100

    events = json_lines(aulario("log", "export", tmp_path / "server-b").stdout)
    logged = {f"log-{event['seq']}": event["type"] for event in events}
    for step in steps:
        if step["actor"].startswith("log-"):
            assert step["text"].startswith(f"{logged[step['actor']]}: ")


@pytest.mark.parametrize(
    ("scenario", "settings", "observed"),
    [
        ("expiry", {"AULARIO_TIMING_ACK_TIMEOUT_MS": "1"}, "Other program: "),
        ("cp11", {"AULARIO_SECURITY": "none"}, "does not check keys"),
    ],
)
def test_demo_exits_with_1_if_the_outcome_differs_from_the_expected_one(scenario, settings, observed, tmp_path):
    process = aulario("demo", scenario, "--dir", tmp_path, environ=SLOW | settings)
    assert process.returncode == 1, process.stdout + process.stderr
    assert observed in process.stdout
    assert process.stdout.endswith("Result: NOT as expected.\n")


def test_summary_of_the_reference_load_fits_one_screen_and_agrees_with_the_log(tmp_path):
    command = [*command_prefix(), "demo", "--seed", "7", "--dir", "new"]
    in_terminal = [sys.executable, "-c", "import pty, sys; sys.exit(pty.spawn(sys.argv[1:]) != 0)", *command]
    process = subprocess.run(
        in_terminal,
        cwd=tmp_path,
        env=environ(SLOW | {"COLUMNS": "100"}),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=WITHIN_S,
        check=False,
    )
    assert process.returncode == 0, process.stdout
    *summary, _command_with_long_path = click.unstyle(process.stdout).splitlines()
    assert len(summary) < 24
    assert max(map(len, summary)) <= 100

    events = json_lines(aulario("log", "export", tmp_path / "new/server-b").stdout)
    confirmed = sum(event["type"] == "Confirmed" for event in events)
    assert f"50 programs: {confirmed} accepted" in process.stdout
    assert "ask for more rooms than the campus has" in process.stdout
    assert sum(map(int, re.findall(r"(\d) of 5", process.stdout))) == confirmed
