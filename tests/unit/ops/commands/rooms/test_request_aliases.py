"""`request --file` and `request --change` still run what `import` and `change` run."""

import shlex

import click
import pytest

from ops.cli import cli
from ops.commands.rooms.bookings.change import change
from ops.commands.rooms.imports.command import import_file

IMPORT_OPTIONS = (
    "--faculty 1 --term T --from 2030-01-07 --whole-term --columns a,b --sheet S --all-sheets --duration 50 --again "
    "--apart --cross-listed --add --release-missing --list L --keep-rooms --in-order --ignore-order --move "
    "--add-faculties --add-faculty Law --yes -o json --dir there"
)
CHANGE_OPTIONS = (
    "--seats 5 --when 8-9 --weeks 1 --need pc --no-needs --name N --detail a=b --from 2030-01-07 --until 2030-01-08 "
    "--on 2030-01-09 --during 9-10 --restore --whole-term --reason R --dry-run --faculty 1 --term T "
    "--transaction-id X --as faculty:1 -o json --config there.toml"
)


def run(line):
    return cli.main(shlex.split(line), standalone_mode=False)


@pytest.mark.parametrize(
    ("command", "alias", "options"),
    [
        (import_file, "--file", IMPORT_OPTIONS),
        (import_file, "--new --review --file", ""),
        (change, "--change", CHANGE_OPTIONS),
        (change, "--change", ""),
    ],
)
def test_old_spelling_passes_the_same_values(command, alias, options, monkeypatch):
    monkeypatch.setattr(command, "callback", lambda **values: values)
    values = run(f"{command.name} {__file__} {options}")
    assert __file__ in map(str, values.values())
    assert run(f"request {alias} {__file__} {options}") == values


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("Algebra 1 0 --faculty 1 --yes", "--yes does not apply to a new request; use it with aulario import"),
        ("Algebra 1 0 --faculty 1 --add", "--replace/--add does not apply"),
        ("Algebra 1 0 --faculty 1 --dry-run", "--dry-run does not apply to a new request; use it with aulario change"),
        (f"--file {__file__} Algebra", "--file cannot be combined with PROGRAM"),
        (f"--file {__file__} --seats 5", "--file cannot be combined with --seats"),
        (f"--file {__file__} --change x", "--change cannot be combined with --file"),
        ("--change x --seats 5 --partial", "--change cannot be combined with --partial"),
    ],
)
def test_option_of_another_job_is_refused(line, message):
    with pytest.raises(click.UsageError, match=message):
        run(f"request {line}")


def test_help_of_request_lists_only_its_own_options(capsys):
    run("request --help")
    text = capsys.readouterr().out
    assert "--partial" in text
    assert not [option for option in ("--file", "--change", "--yes", "--all-sheets", "--dry-run") if option in text]
