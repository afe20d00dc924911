"""Lazy loading of click subcommands."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

import click

from nodes.process.preloading import import_and_freeze
from ops.commands.terminal.help_text import put_examples_first

_TYPED_ARGUMENTS: Final = "aulario.arguments"


class LazyGroup(click.Group):
    """A group that imports a subcommand on first use. `lazy` maps command names to "MODULE:ATTRIBUTE"."""

    def __init__(self, *arguments: Any, lazy: Mapping[str, str], **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._command_import_paths = lazy

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        ctx.meta.setdefault(_TYPED_ARGUMENTS, tuple(args))  # the outermost group receives all of them
        return super().parse_args(ctx, args)

    def list_commands(self, ctx: click.Context) -> list[str]:
        return sorted(self._command_import_paths)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if (import_path := self._command_import_paths.get(cmd_name)) is None:
            return None
        module, _, attribute = import_path.partition(":")
        command = getattr(import_and_freeze(module), attribute)
        assert isinstance(command, click.Command)
        put_examples_first(command)
        return command


def typed_arguments() -> Sequence[str]:
    """Return the arguments of the running command as the user gave them, without the program's name."""
    arguments: Sequence[str] = click.get_current_context().meta[_TYPED_ARGUMENTS]
    return arguments
