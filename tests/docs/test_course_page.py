"""docs/curso.es.md covers both assignments, and the commands and tests that it names exist."""

import re
import shlex
from pathlib import Path

import click
import pytest

from es.log.lmdb_log import DATA_FILE
from ops.cli import cli

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/curso.es.md").read_text(encoding="utf-8")
COMMANDS = sorted(set(re.findall(r"(?:`|^\$ |^)((?:aulario|python) [^`\n]+)", PAGE, re.MULTILINE)))


def selected_tests(file: str, keyword: str) -> list[str]:
    names = re.findall(r"^def (test_\w+)", (ROOT / file).read_text(encoding="utf-8"), re.MULTILINE)
    return [name for name in names if keyword in name]


@pytest.mark.parametrize(("prefix", "count"), [("CP", 11), ("OP", 6)])
def test_course_page_gives_a_command_for_every_case_and_operation(prefix, count):
    numbers = re.findall(rf"^\| {prefix}(\d+) .+ \| `(?:aulario|python) .+ \|$", PAGE, re.MULTILINE)
    assert list(map(int, numbers)) == list(range(1, count + 1))


def test_every_exercise_question_cites_the_test_with_the_same_number():
    rows = re.findall(r"^\| (\d+) \| ¿.+ \| `(test_\w+)` \|$", PAGE, re.MULTILINE)
    assert [int(number) for number, _ in rows] == list(range(1, 21))
    for number, keyword in rows:
        [name] = selected_tests("tests/acceptance/test_chat_exercise.py", keyword)
        first, last = re.match(r"test_(\d+)(?:_to_(\d+))?_", name).groups()
        assert int(first) <= int(number) <= int(last or first)


@pytest.mark.parametrize("line", [line for line in COMMANDS if line.startswith("aulario ")])
def test_every_aulario_command_parses(line, tmp_path, monkeypatch):
    (tmp_path / "cluster/server-a").mkdir(parents=True)
    (tmp_path / "cluster/server-a" / DATA_FILE).touch()
    monkeypatch.chdir(tmp_path)
    command, arguments = cli, shlex.split(line)[1:]
    while isinstance(command, click.Group):
        _, command, arguments = command.resolve_command(click.Context(command), arguments)
    command.make_context(command.name, arguments)  # raises UsageError for a wrong option, value or argument


@pytest.mark.parametrize("line", [line for line in COMMANDS if line.startswith("python ")])
def test_every_python_command_names_a_script_or_selects_tests(line):
    if selection := re.fullmatch(r"python -m pytest (\S+) -v -k (\w+)", line):
        assert selected_tests(*selection.groups())
    else:
        assert (ROOT / line.split()[1]).is_file()
