"""`aulario request --file` and `--change`, the released spellings of `aulario import` and `aulario change`."""

from copy import copy
from typing import Any, Final

import click
from click.core import ParameterSource

from ops.commands.rooms.bookings.change import change
from ops.commands.rooms.imports.command import import_file
from ops.commands.terminal.options import FILE_THERE, NAME

_ALIASES: Final = {
    click.Option(["--change", "change_id"], type=NAME, hidden=True, help="Run `aulario change`."): change,
    click.Option(["--file"], type=FILE_THERE, hidden=True, help="Run `aulario import`."): import_file,
}
"""The command that each option runs. The option has the name of the command's argument."""

_IGNORED_WITH_FILE: Final = ("--new", "--review")
"""Released versions accept these with --file, where they have no effect."""


class RequestCommand(click.Command):
    """A command that also takes the options of `import` and `change`, without listing them in its help."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._own_names = _parameter_names(self)
        self.params += _ALIASES
        for command in _ALIASES.values():
            for option in command.params:
                if isinstance(option, click.Option) and option.name not in _parameter_names(self):
                    hidden_option = copy(option)
                    hidden_option.hidden = True
                    self.params.append(hidden_option)

    def invoke(self, ctx: click.Context) -> Any:
        given = [one for one in self.params if ctx.get_parameter_source(one.name or "") is ParameterSource.COMMANDLINE]
        alias = next((option for option in _ALIASES if option in given), None)
        command = self if alias is None else _ALIASES[alias]
        names = self._own_names if alias is None else _parameter_names(command)
        for parameter in given:
            is_ignored = command is import_file and parameter.opts[0] in _IGNORED_WITH_FILE
            if parameter.name not in names and not is_ignored:
                raise click.UsageError(_misplaced_parameter_message(parameter, alias))
        assert command.callback is not None
        return ctx.invoke(command.callback, **{name: value for name, value in ctx.params.items() if name in names})


def _parameter_names(command: click.Command) -> set[str | None]:
    return {parameter.name for parameter in command.params}


def _misplaced_parameter_message(parameter: click.Parameter, alias: click.Option | None) -> str:
    is_option = isinstance(parameter, click.Option)
    name = "/".join(parameter.opts + parameter.secondary_opts) if is_option else parameter.human_readable_name
    if alias is not None:
        return f"{alias.opts[0]} cannot be combined with {name}"
    owner = next(command for command in _ALIASES.values() if parameter.name in _parameter_names(command))
    return f"{name} does not apply to a new request; use it with aulario {owner.name}"
