"""A pytest plugin that fits the report of a failing replay test in 60 lines, with the command that repeats it."""

import os
import shlex
import sys
import traceback

import pytest

from tests.seeds import repeat_options

MESSAGE_LINES_MAX = 20
NOTE_LINES_MAX = 12
FRAMES_MAX = 7
OUTPUT_LINES_MAX = 5
LINE_WIDTH_MAX = 240

HASH_SEED = os.environ.get("PYTHONHASHSEED")
"""The Makefile chooses it, because Python does not reveal a seed of its own choice."""


def pytest_collection_finish():
    # The servers that tests start must each have their own hash seed, as they do in production.
    os.environ.pop("PYTHONHASHSEED", None)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    is_shortened = item.nodeid.startswith("tests/replay/") and item.config.getoption("tbstyle") == "short"
    if is_shortened and report.failed and call.excinfo is not None:
        lines = _describe_error(call.excinfo.value)
        if output := "".join(text for _, text in report.sections).splitlines():
            lines += ["last output:", *output[-OUTPUT_LINES_MAX:]]
        lines.append("to repeat it (--tb=long shows everything):")
        report.longrepr = "\n".join([*map(_truncate, lines), f"  {_repeat_command(item)}"])
        report.sections = []
    return report


def _describe_error(error):
    messages, notes, frames = [], [], []
    while error is not None:
        messages += f"{'caused by ' if messages else ''}{type(error).__name__}: {error}".splitlines()
        notes += "\n".join(getattr(error, "__notes__", ())).splitlines()
        frames += [frame for frame in traceback.extract_tb(error.__traceback__) if "-packages/" not in frame.filename]
        error = error.__cause__
    lines = [*messages[:MESSAGE_LINES_MAX], *notes[:NOTE_LINES_MAX], "last calls:"]
    for frame in frames[-FRAMES_MAX:]:
        lines += [f"  {os.path.relpath(frame.filename)}:{frame.lineno}: in {frame.name}", f"    {frame.line}"]
    return lines


def _repeat_command(item):
    words = [os.path.relpath(sys.executable), "-m", "pytest", item.nodeid, *repeat_options(item)]
    if item.config.getoption("replay_checks"):
        words.append("--replay-checks")
    if seed := item.config.getoption("randomly_seed", None):
        words.append(f"--randomly-seed={seed}")
    return (f"PYTHONHASHSEED={HASH_SEED} " if HASH_SEED else "") + shlex.join(words)


def _truncate(line):
    return line if len(line) <= LINE_WIDTH_MAX else line[: LINE_WIDTH_MAX - 1] + "…"
