"""`--add-faculties` and `--add-faculty`: decide in the terminal what to do about the unknown faculties of an import."""

import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from shlex import quote
from typing import Any, Final, NoReturn

import click

from nodes.config.cluster import ClusterConfig
from nodes.rooms.principals import OPERATOR
from ops.commands.log.command_log import local_log
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import REFUSED, OperationError
from ops.lists.files.tables import read_candidate_tables
from ops.lists.request_import import RequestImport
from ops.services.imports.new_faculties import FacultyOffer, plan_new_faculties
from ops.services.server_requests import send_directory_change
from ops.text.formatting import format_count, printable_text

_LISTED_NAMES_MAX: Final = 12


class FacultiesToAdd:
    """The faculties that one import adds. They are planned for the preview, and created only when it is confirmed.

    `config` includes the planned faculties. Without the options, a user at a terminal is asked, unless `yes` is set.
    """

    def __init__(
        self,
        cluster: ClusterOptions,
        config: ClusterConfig,
        is_requested: bool,
        confirmed_names: Sequence[str],
        *,
        yes: bool,
    ) -> None:
        self.config = self._current_config = config
        self._cluster = cluster
        self._is_adding_requested = is_requested or bool(confirmed_names)
        self._confirmed_names = confirmed_names
        self._may_prompt = not yes and sys.stdin.isatty()
        self._offer = FacultyOffer((), {})
        self._is_offer_accepted = False

    def read(
        self, read: Callable[..., RequestImport], data: bytes, *, encoding: str | None, **options: Any
    ) -> RequestImport:
        """Parse a file with `read`, including the rows of its unknown faculties if those are to be added.

        Raise OperationError if they were requested but cannot be added.
        """
        self.config = self._current_config
        source = read_candidate_tables(data, encoding=encoding)
        parsed_file = read(source, faculties=self.config.faculty_names(), **options)
        unknown_names = parsed_file.unknown_faculties
        used_ids = self._used_faculty_ids() if unknown_names else []
        self._offer = plan_new_faculties(self.config, used_ids, unknown_names, self._confirmed_names)
        self._is_offer_accepted = bool(self._offer.names) and self._confirm_offer()
        if not self._is_offer_accepted:
            return parsed_file
        faculties = {**self.config.logged.faculties, **self._offer.names_by_new_id}
        self.config = replace(self.config, logged=self.config.logged._replace(faculties=faculties))
        return read(source, faculties=self.config.faculty_names(), **options)

    def _used_faculty_ids(self) -> list[int]:
        return list(local_log(self._cluster).current().faculties)

    @property
    def confirmation_prompt_prefix(self) -> str:
        """The first words of the confirmation prompt."""
        return f"Add {_format_faculty_count(self._offer)} and send" if self._is_offer_accepted else "Send"

    def print_offer(self) -> None:
        """Print to stderr which names look like typos, and which faculties will or could be added."""
        for line in self._offer_lines():
            echo(line, err=True)

    def refuse_file(self, file: Path, parsed_file: RequestImport) -> NoReturn:
        """Raise OperationError for a file that names only unknown faculties. Its preview would repeat that."""
        for line in self._obstacle_lines():
            echo(line, err=True)
        names = list(map(repr, parsed_file.unknown_faculties))
        if names[_LISTED_NAMES_MAX:]:
            names[_LISTED_NAMES_MAX:] = ["…"]
        known_names = ", ".join(self.config.faculty_names().values())
        problem = f"{file}: no faculty named {', '.join(names)} (known: {known_names}); nothing was sent"
        addition = "--add-faculties, " if self._offer.can_add else ""
        remedy = f"Correct the file, or use {addition}--column or --faculty ID"
        raise OperationError(printable_text(f"{problem}. {remedy}"), REFUSED)

    def add_accepted_faculties(self) -> None:
        """Add the accepted faculties, if any. Raise OperationError or KeysError."""
        if not self._is_offer_accepted:
            return
        send_directory_change(self.config, self._offer.to_directory_change, OPERATOR, "add the faculties")
        echo(f"added {_format_faculty_count(self._offer)} to the cluster", err=True)

    def _confirm_offer(self) -> bool:
        offer = self._offer
        if self._is_adding_requested and not offer.can_add:
            self.print_offer()
            raise OperationError("no faculty was added, and nothing was sent", REFUSED)
        if self._is_adding_requested or not (offer.can_add and self._may_prompt):
            return self._is_adding_requested
        question = (
            f"The cluster lacks {_format_faculty_count(offer)}: {printable_text(', '.join(offer.names))}. "
            "Add to the cluster?"
        )
        return click.confirm(question, err=True)

    def _obstacle_lines(self) -> Iterator[str]:
        offer = self._offer
        for name, suggestion in offer.typos.items():
            remedy = f"correct the file, or create it with --add-faculty {quote(name)}"
            yield printable_text(f"faculty {name} looks like a typo of {suggestion}: {remedy}")
        if offer.error is not None:
            yield printable_text(f"cannot add the file's unknown faculties: {offer.error}")

    def _offer_lines(self) -> Iterator[str]:
        offer = self._offer
        yield from self._obstacle_lines()
        if self._is_offer_accepted:
            labels = [f"{name} (id {number})" for number, name in offer.names_by_new_id.items()]
            yield printable_text(f"faculties to add: {', '.join(labels)}")
        elif offer.can_add:
            yield printable_text(f"the cluster lacks {_format_faculty_count(offer)}: {', '.join(offer.names)}")
            yield "to create the missing faculties and import their rows, run again with --add-faculties"


def _format_faculty_count(offer: FacultyOffer) -> str:
    return format_count(len(offer.names), "faculty", "faculties")
