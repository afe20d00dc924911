"""`--column` and `--value`, which say what a file's columns and values mean."""

from collections.abc import Callable
from typing import Any

import click

lazy from ops.lists.answers import meanings
lazy from ops.lists.request_rows import SECTIONS
lazy from ops.lists.tables.columns import ROOMS


def answer_options[Command: Callable[..., Any]](*, for_rooms: bool) -> Callable[[Command], Command]:
    """Add the options to a command that reads a list of rooms or of requests, as `roles` and `meanings`."""

    def parse(_context: click.Context, option: click.Parameter, texts: tuple[str, ...]) -> tuple[Any, ...]:
        if not texts:
            return ()
        roles, kinds = (
            (ROOMS.roles, meanings.ROOM_MEANINGS) if for_rooms else (SECTIONS.roles, meanings.REQUEST_MEANINGS)
        )
        try:
            if option.name == "roles":
                return tuple(meanings.parse_column_option(text, roles) for text in texts)
            return tuple(meanings.parse_value_option(text, kinds) for text in texts)
        except ValueError as error:
            raise click.BadParameter(str(error)) from None

    column_option = click.option(
        "--column",
        "roles",
        multiple=True,
        callback=parse,
        metavar="TITLE=ROLE",
        help="Say what a column holds. May be repeated.",
    )
    value_option = click.option(
        "--value",
        "meanings",
        multiple=True,
        callback=parse,
        metavar="COLUMN:VALUE=MEANING",
        help="Say what a value means. May be repeated.",
    )
    return lambda command: column_option(value_option(command))
