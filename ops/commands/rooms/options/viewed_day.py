"""The option that makes a listing describe a running term from its first day."""

import click

whole_term_option = click.option(
    "--whole-term", is_flag=True, help="In a running term, also show the rooms and times of past meetings."
)
